/** Procedures that tell of files: GETATTR, LOOKUP, ACCESS, READLINK, FSSTAT, FSINFO, PATHCONF (RFC 1813 §3.3). */
import { constants } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { fileCalls } from '../../host/file-calls.ts'
import { ServerCall } from '../../rpc/server-call.ts'
import type { RpcContext } from '../../rpc/stub-types.ts'
import { attributesOf, NO_ATTRIBUTES } from './attributes.ts'
import { mayAccess } from './caller.ts'
import { NfsFailure } from './failure.ts'
import { itself } from './host-files.ts'
import type * as nfs from './protocol/nfs3-types.ts'
import {
  ACCESS3_DELETE,
  ACCESS3_EXECUTE,
  ACCESS3_EXTEND,
  ACCESS3_LOOKUP,
  ACCESS3_MODIFY,
  ACCESS3_READ,
  FSF3_CANSETTIME,
  FSF3_HOMOGENEOUS,
  FSF3_LINK,
  FSF3_SYMLINK,
  Nfsstat3,
} from './protocol/nfs3-types.ts'
import type { Site, Target } from './site.ts'

/** Of one READ or WRITE; larger ones would keep others waiting for blocks. */
const TRANSFER_BYTES_MAX = 1024 * 1024
/** The same over UDP: the largest power of two that fits into a datagram. */
const DATAGRAM_TRANSFER_BYTES_MAX = 32 * 1024
/** Of a call or an answer that has so much. */
export const RECORD_BYTES_MAX = TRANSFER_BYTES_MAX + 4_096
const LISTING_BYTES = 64 * 1024
const NAME_BYTES_MAX = 255
const LINKS_MAX = 32_000
/** What a number of JavaScript can say. */
const FILE_BYTES_MAX = BigInt(Number.MAX_SAFE_INTEGER)

const OK = Nfsstat3.NFS3_OK
const attributesIn = (target: Target | null): nfs.PostOpAttr => target?.attributes() ?? NO_ATTRIBUTES

/** Most bytes of a file or listing that the answer to a call can carry. */
export function transferBytesOf(context: RpcContext): number {
  const isDatagram = context instanceof ServerCall && context.envelope !== null
  return isDatagram ? DATAGRAM_TRANSFER_BYTES_MAX : TRANSFER_BYTES_MAX
}

/** The text of a symbolic link. @throws NfsFailure NFS3ERR_INVAL for any other file */
export function targetOf({ file, fd }: Target): Promise<string> {
  if (!file.stats.isSymbolicLink()) throw new NfsFailure(Nfsstat3.NFS3ERR_INVAL)
  return fileCalls.readlink(fd).later()
}

export class Looking {
  private readonly site: Site

  constructor(site: Site) {
    this.site = site
  }

  getattr({ object }: nfs.GETATTR3args, context: RpcContext): Promise<nfs.GETATTR3res> {
    return this.site.answer<nfs.GETATTR3res>(
      object,
      context,
      target => {
        const { stats } = target.file
        return {
          status: OK,
          resok: { objAttributes: attributesOf(stats, target.exported.fsidOf(stats)) },
        }
      },
      status => ({ status }),
    )
  }

  lookup({ what }: nfs.LOOKUP3args, context: RpcContext): Promise<nfs.LOOKUP3res> {
    return this.site.answer<nfs.LOOKUP3res>(
      what.dir,
      context,
      async target =>
        (await target.lookUp(what.name)).during(found => {
          const objAttributes = found.attributes(found.file.stats)
          return {
            status: OK,
            resok: { object: found.handle, objAttributes, dirAttributes: target.attributes() },
          }
        }),
      (status, target) => ({ status, resfail: { dirAttributes: attributesIn(target) } }),
    )
  }

  access({ object, access }: nfs.ACCESS3args, context: RpcContext): Promise<nfs.ACCESS3res> {
    return this.site.answer<nfs.ACCESS3res>(
      object,
      context,
      target => ({
        status: OK,
        resok: { objAttributes: target.attributes(), access: allowed(target, access) },
      }),
      (status, target) => ({ status, resfail: { objAttributes: attributesIn(target) } }),
    )
  }

  readlink({ symlink }: nfs.READLINK3args, context: RpcContext): Promise<nfs.READLINK3res> {
    return this.site.answer<nfs.READLINK3res>(
      symlink,
      context,
      async target => {
        const data = await targetOf(target)
        return { status: OK, resok: { symlinkAttributes: target.attributes(), data } }
      },
      (status, target) => ({ status, resfail: { symlinkAttributes: attributesIn(target) } }),
    )
  }

  fsstat({ fsroot }: nfs.FSSTAT3args, context: RpcContext): Promise<nfs.FSSTAT3res> {
    return this.site.answer<nfs.FSSTAT3res>(
      fsroot,
      context,
      async target => {
        const { bsize, blocks, bfree, bavail, files, ffree } = await statfs(itself(target.fd))
        const resok = {
          objAttributes: target.attributes(),
          ...{ tbytes: blocks * bsize, fbytes: bfree * bsize, abytes: bavail * bsize },
          ...{ tfiles: files, ffiles: ffree, afiles: ffree, invarsec: 0 },
        }
        return { status: OK, resok }
      },
      (status, target) => ({ status, resfail: { objAttributes: attributesIn(target) } }),
    )
  }

  fsinfo({ fsroot }: nfs.FSINFO3args, context: RpcContext): Promise<nfs.FSINFO3res> {
    return this.site.answer<nfs.FSINFO3res>(
      fsroot,
      context,
      target => {
        const most = transferBytesOf(context)
        const resok = {
          objAttributes: target.attributes(),
          ...{ rtmax: most, rtpref: most, rtmult: 4_096 },
          ...{ wtmax: most, wtpref: most, wtmult: 4_096 },
          ...{ dtpref: Math.min(most, LISTING_BYTES), maxfilesize: FILE_BYTES_MAX },
          timeDelta: { seconds: 0, nseconds: 1 },
          properties: FSF3_LINK | FSF3_SYMLINK | FSF3_HOMOGENEOUS | FSF3_CANSETTIME,
        }
        return { status: OK, resok }
      },
      (status, target) => ({ status, resfail: { objAttributes: attributesIn(target) } }),
    )
  }

  pathconf({ object }: nfs.PATHCONF3args, context: RpcContext): Promise<nfs.PATHCONF3res> {
    return this.site.answer<nfs.PATHCONF3res>(
      object,
      context,
      target => {
        const resok = {
          objAttributes: target.attributes(),
          ...{ linkmax: LINKS_MAX, nameMax: NAME_BYTES_MAX, noTrunc: true, chownRestricted: true },
          ...{ caseInsensitive: false, casePreserving: true },
        }
        return { status: OK, resok }
      },
      (status, target) => ({ status, resfail: { objAttributes: attributesIn(target) } }),
    )
  }
}

/** Asks the kernel which of the wanted rights the caller has. */
function allowed({ exported, file, fd, caller, isFrozen }: Target, wanted: number): number {
  const { R_OK, W_OK, X_OK } = constants
  const isDirectory = file.stats.isDirectory()
  const ask = (rights: number, mode: number): number =>
    (wanted & rights) !== 0 && mayAccess(caller, fd, mode) ? wanted & rights : 0
  const reading = ask(ACCESS3_READ, R_OK) | ask(isDirectory ? ACCESS3_LOOKUP : ACCESS3_EXECUTE, X_OK)
  if (exported.isReadOnly || isFrozen) return reading
  return reading | ask(ACCESS3_MODIFY | ACCESS3_EXTEND | (isDirectory ? ACCESS3_DELETE : 0), W_OK)
}
