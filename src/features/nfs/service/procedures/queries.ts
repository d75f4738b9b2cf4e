/** Procedures that report on files: GETATTR, LOOKUP, ACCESS, READLINK, FSSTAT, FSINFO, PATHCONF (RFC 1813 §3.3). */
import { constants } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { ServerCall } from '../../../../distributed/rpc/server/call.ts'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { fileCalls } from '../../../../stack/host/file/calls.ts'
import { attributesOf } from '../attributes.ts'
import { mayAccess } from '../caller.ts'
import { NfsFailure } from '../failure.ts'
import { procPath } from '../file/host-files.ts'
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
  type NfsFh3,
  Nfsstat3,
  type NfsV3Service,
} from '../protocol/nfs3-types.ts'
import { attributesIn, type CallTarget, type NfsSite } from '../site.ts'

/** Largest READ or WRITE, in bytes; larger ones would keep others waiting for blocks. */
const TRANSFER_BYTES_MAX = 1024 * 1024
/** Maximum transfer size over UDP: the largest power of two that fits in a datagram. */
const DATAGRAM_TRANSFER_BYTES_MAX = 32 * 1024
/** Size of a call or reply that carries the largest transfer, in bytes. */
export const RECORD_BYTES_MAX = TRANSFER_BYTES_MAX + 4_096
const LISTING_BYTES = 64 * 1024
const NAME_BYTES_MAX = 255
const LINKS_MAX = 32_000
/** Largest file size: the largest safe integer of JavaScript. */
const FILE_BYTES_MAX = BigInt(Number.MAX_SAFE_INTEGER)

/** Returns the maximum bytes of file or listing data that a call's reply can carry. */
export function transferBytesOf(context: RpcContext): number {
  const isDatagram = context instanceof ServerCall && context.envelope !== null
  return isDatagram ? DATAGRAM_TRANSFER_BYTES_MAX : TRANSFER_BYTES_MAX
}

/** Returns a symbolic link's target. @throws NfsFailure NFS3ERR_INVAL for any other file */
export function readLinkTarget({ file, fd }: CallTarget): Promise<string> {
  if (!file.stats.isSymbolicLink()) throw new NfsFailure(Nfsstat3.NFS3ERR_INVAL)
  return fileCalls.readlink(fd).runAsync()
}

type Procedure = 'getattr' | 'lookup' | 'access' | 'readlink' | 'fsstat' | 'fsinfo' | 'pathconf'

export function queryProcedures(site: NfsSite): Pick<NfsV3Service, Procedure> {
  /** Adds the file's attributes to a result. */
  const report = <T>(file: NfsFh3, context: RpcContext, action: (target: CallTarget) => Promise<T> | T) => {
    const objectAttributes = (target: CallTarget | null) => ({ objAttributes: attributesIn(target) })
    return site.result(
      file,
      context,
      async target => ({ ...(await action(target)), ...objectAttributes(target) }),
      objectAttributes,
    )
  }
  return {
    getattr: ({ object }, context) =>
      site.result(
        object,
        context,
        ({ file, exported }) => ({ objAttributes: attributesOf(file.stats, exported.fsidOf(file.stats)) }),
        () => undefined,
      ),
    lookup: ({ what }, context) =>
      site.result(
        what.dir,
        context,
        async directory =>
          (await directory.lookUp(what.name)).runAndRelease(found => ({
            object: found.handle,
            objAttributes: found.attributes(found.file.stats),
            dirAttributes: directory.attributes(),
          })),
        directory => ({ dirAttributes: attributesIn(directory) }),
      ),
    readlink: ({ symlink }, context) =>
      site.result(
        symlink,
        context,
        async link => ({ data: await readLinkTarget(link), symlinkAttributes: link.attributes() }),
        link => ({ symlinkAttributes: attributesIn(link) }),
      ),
    access: ({ object, access }, context) =>
      report(object, context, file => ({ access: grantedAccess(file, access) })),
    fsstat: ({ fsroot }, context) =>
      report(fsroot, context, async ({ fd }) => {
        const { bsize, blocks, bfree, bavail, files, ffree } = await statfs(procPath(fd))
        const bytes = { tbytes: blocks * bsize, fbytes: bfree * bsize, abytes: bavail * bsize }
        return { ...bytes, tfiles: files, ffiles: ffree, afiles: ffree, invarsec: 0 }
      }),
    fsinfo: ({ fsroot }, context) => {
      const max = transferBytesOf(context)
      return report(fsroot, context, () => ({
        rtmax: max,
        rtpref: max,
        rtmult: 4_096,
        wtmax: max,
        wtpref: max,
        wtmult: 4_096,
        dtpref: Math.min(max, LISTING_BYTES),
        maxfilesize: FILE_BYTES_MAX,
        timeDelta: { seconds: 0, nseconds: 1 },
        properties: FSF3_LINK | FSF3_SYMLINK | FSF3_HOMOGENEOUS | FSF3_CANSETTIME,
      }))
    },
    pathconf: ({ object }, context) =>
      report(object, context, () => ({
        linkmax: LINKS_MAX,
        nameMax: NAME_BYTES_MAX,
        noTrunc: true,
        chownRestricted: true,
        caseInsensitive: false,
        casePreserving: true,
      })),
  }
}

/** Asks the kernel which of the wanted rights the caller has. */
function grantedAccess(
  { exported, file, fd, caller, isInSnapshot: isFrozen }: CallTarget,
  wanted: number,
): number {
  const { R_OK, W_OK, X_OK } = constants
  const isDirectory = file.stats.isDirectory()
  const probe = (rights: number, mode: number): number =>
    (wanted & rights) !== 0 && mayAccess(caller, fd, mode) ? wanted & rights : 0
  const reading = probe(ACCESS3_READ, R_OK) | probe(isDirectory ? ACCESS3_LOOKUP : ACCESS3_EXECUTE, X_OK)
  if (exported.isReadOnly || isFrozen) return reading
  return reading | probe(ACCESS3_MODIFY | ACCESS3_EXTEND | (isDirectory ? ACCESS3_DELETE : 0), W_OK)
}
