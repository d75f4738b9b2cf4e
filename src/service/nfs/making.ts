/**
 * Procedures that make files: CREATE, MKDIR, SYMLINK, MKNOD, LINK (RFC 1813 §3.3.8 to §3.3.11, §3.3.15). What they made is on stable storage before
 * they answer, and nothing of it is left if they fail.
 */
import { type BigIntStats, constants } from 'node:fs'
import { type FileCall, fileCalls, nullIf, OWN_IDENTITY } from '../../host/file-calls.ts'
import type { RpcContext } from '../../rpc/stub-types.ts'
import { NO_ATTRIBUTES } from './attributes.ts'
import { NfsFailure } from './failure.ts'
import { syncPlace } from './host-files.ts'
import type * as nfs from './protocol/nfs3-types.ts'
import { Createmode3, Ftype3, Nfsstat3, TimeHow } from './protocol/nfs3-types.ts'
import { NOTHING_SET, setAttributes } from './set-attributes.ts'
import { NO_WCC, type Site, type Target } from './site.ts'

const OK = Nfsstat3.NFS3_OK
const NEW_FILE = constants.O_CREAT | constants.O_EXCL | constants.O_RDONLY
const SETGID = 0o2000
const DEFAULT_ACL = 'system.posix_acl_default'
const SPECIAL_TYPES = new Map<Ftype3, number>([
  [Ftype3.NF3CHR, constants.S_IFCHR],
  [Ftype3.NF3BLK, constants.S_IFBLK],
  [Ftype3.NF3SOCK, constants.S_IFSOCK],
  [Ftype3.NF3FIFO, constants.S_IFIFO],
])
/** Some file systems keep no more of a time. */
const TIME_MASK = 0x7fff_ffff

interface Made {
  readonly obj: nfs.PostOpFh3
  readonly objAttributes: nfs.PostOpAttr
  readonly dirWcc: nfs.WccData
}
/** What the procedures of this file answer, but for LINK. */
type MakeResult =
  | { readonly status: typeof OK; readonly resok: Made }
  | { readonly status: Exclude<Nfsstat3, typeof OK>; readonly resfail: { readonly dirWcc: nfs.WccData } }

export class Making {
  private readonly site: Site

  constructor(site: Site) {
    this.site = site
  }

  create({ where, how }: nfs.CREATE3args, context: RpcContext): Promise<nfs.CREATE3res> {
    const { name } = where
    const wanted = how.mode === Createmode3.EXCLUSIVE ? timesOf(how.verf) : how.objAttributes
    return this.make(where, context, async directory => {
      const open = fileCalls.open(directory.caller, directory.fd, name, NEW_FILE, modeOf(wanted, 0o600))
      const fd = await open.later().catch(nullIf('EEXIST'))
      if (fd !== null) {
        const made = directory.child(directory.exported.tree.adopt(directory.file, name, fd))
        return complete(directory, name, made, wanted)
      }
      if (how.mode === Createmode3.GUARDED) throw new NfsFailure(Nfsstat3.NFS3ERR_EXIST)
      return (await directory.lookUp(name)).during(async found => {
        const { stats } = found.file
        // An exclusive call that comes again finds the file that it made.
        if (!stats.isFile() || (how.mode === Createmode3.EXCLUSIVE && !hasTimes(stats, wanted)))
          throw new NfsFailure(Nfsstat3.NFS3ERR_EXIST)
        // As open(2) with O_CREAT and O_TRUNC.
        if (wanted.size.setIt) {
          found.needChangeable()
          found.begin()
          await setAttributes(found, { ...NOTHING_SET, size: wanted.size })
          await syncPlace(found.fd)
        }
        return describe(found)
      })
    })
  }

  mkdir({ where, attributes }: nfs.MKDIR3args, context: RpcContext): Promise<nfs.MKDIR3res> {
    return this.makeBy(where, context, attributes, ({ caller, fd }) =>
      fileCalls.mkdir(caller, fd, where.name, modeOf(attributes, 0o700)),
    )
  }

  symlink({ where, symlink }: nfs.SYMLINK3args, context: RpcContext): Promise<nfs.SYMLINK3res> {
    const { symlinkData, symlinkAttributes } = symlink
    return this.makeBy(where, context, symlinkAttributes, ({ caller, fd }) => {
      if (symlinkData === '' || symlinkData.includes('\0')) throw new NfsFailure(Nfsstat3.NFS3ERR_INVAL)
      return fileCalls.symlink(caller, fd, where.name, symlinkData)
    })
  }

  mknod({ where, what }: nfs.MKNOD3args, context: RpcContext): Promise<nfs.MKNOD3res> {
    const device = 'device' in what ? what.device : null
    const wanted = 'pipeAttributes' in what ? what.pipeAttributes : (device?.devAttributes ?? NOTHING_SET)
    return this.makeBy(where, context, wanted, ({ caller, fd }) => {
      const type = SPECIAL_TYPES.get(what.type)
      if (type === undefined) throw new NfsFailure(Nfsstat3.NFS3ERR_BADTYPE)
      const mode = type | modeOf(wanted, 0o600)
      return fileCalls.mknod(caller, fd, where.name, mode, device?.spec.specdata1, device?.spec.specdata2)
    })
  }

  link({ file, link: where }: nfs.LINK3args, context: RpcContext): Promise<nfs.LINK3res> {
    return this.site.answer<nfs.LINK3res>(
      file,
      context,
      async source => {
        await source.locate()
        const made = await this.make(where, context, async directory => {
          if (source.exported !== directory.exported) throw new NfsFailure(Nfsstat3.NFS3ERR_XDEV)
          source.needChangeable()
          await fileCalls.link(source.caller, source.fd, directory.fd, where.name).later()
          return (await directory.lookUp(where.name)).during(describe)
        })
        const fileAttributes = source.attributes()
        if (made.status === OK)
          return { status: OK, resok: { fileAttributes, linkdirWcc: made.resok.dirWcc } }
        return { status: made.status, resfail: { fileAttributes, linkdirWcc: made.resfail.dirWcc } }
      },
      (status, source) => ({
        status,
        resfail: { fileAttributes: source?.attributes() ?? NO_ATTRIBUTES, linkdirWcc: NO_WCC },
      }),
    )
  }

  private makeBy(
    where: nfs.Diropargs3,
    context: RpcContext,
    wanted: nfs.Sattr3,
    call: (directory: Target) => FileCall,
  ): Promise<MakeResult> {
    return this.make(where, context, async directory => {
      await call(directory).later()
      const made = await directory.lookUp(where.name)
      return complete(directory, where.name, made, { ...wanted, size: NOTHING_SET.size })
    })
  }

  /** @param act - makes the file, or finds the right one there */
  private make(
    { dir, name }: nfs.Diropargs3,
    context: RpcContext,
    act: (directory: Target) => Promise<Described>,
  ): Promise<MakeResult> {
    return this.site.answer<MakeResult>(
      dir,
      context,
      async directory => {
        directory.needName(name, Nfsstat3.NFS3ERR_EXIST, false)
        directory.begin()
        const made = await act(directory)
        await syncPlace(directory.fd)
        return { status: OK, resok: { ...made, dirWcc: directory.wcc } }
      },
      (status, directory) => ({ status, resfail: { dirWcc: directory?.wcc ?? NO_WCC } }),
    )
  }
}

type Described = Omit<Made, 'dirWcc'>

function describe(file: Target): Described {
  return { obj: { handleFollows: true, handle: file.handle }, objAttributes: file.attributes() }
}

const modeOf = ({ mode }: nfs.Sattr3, otherwise: number): number =>
  mode.setIt ? mode.mode & 0o7777 : otherwise

/** Gives a new file the attributes that it could not be made with, or removes it. @param made - released */
function complete(directory: Target, name: string, made: Target, wanted: nfs.Sattr3): Promise<Described> {
  const { caller, file } = made
  return made.during(async () => {
    try {
      await undoUmask(directory, made, modeOf(wanted, 0))
      // Some clients always send an owner. It counts only from root.
      const { uid, gid } = caller[0] === 0 ? wanted : NOTHING_SET
      // A new owner clears the set-ID bits of a file, so the mode is set again.
      const mode = (uid.setIt || gid.setIt) && file.stats.isFile() ? wanted.mode : NOTHING_SET.mode
      const size = wanted.size.setIt && wanted.size.size > 0 ? wanted.size : NOTHING_SET.size
      await setAttributes(made, { ...wanted, uid, gid, size, mode })
      await syncPlace(made.fd)
      return describe(made)
    } catch (error) {
      const remove = fileCalls.unlink(caller, directory.fd, name, file.stats.isDirectory())
      await remove.later().catch(() => {})
      throw error
    }
  })
}

/** The kernel has applied the umask of this process, unless the directory has a default access control list. */
async function undoUmask(directory: Target, { caller, fd, file }: Target, wanted: number): Promise<void> {
  const mode = Number(file.stats.mode) & 0o7777
  const missing = wanted & 0o777 & ~mode
  if (missing === 0) return
  const list = fileCalls.getAttribute(directory.fd, DEFAULT_ACL)
  if ((await list.later().catch(nullIf('ENODATA', 'ENOTSUP', 'EACCES'))) !== null) return
  // A directory inherits the set-group-ID bit, which chmod(2) clears for callers outside its group.
  const needsGroup = caller !== OWN_IDENTITY && (mode & SETGID) !== 0 && file.stats.isDirectory()
  const user = needsGroup ? Uint32Array.of(...caller, Number(file.stats.gid)) : caller
  await fileCalls.chmod(user, fd, mode | missing).later()
}

/** The verifier of an exclusive CREATE is kept in the times of the file (RFC 1813 §3.3.8), so it outlives a restart. */
function timesOf(verifier: Uint8Array): nfs.Sattr3 {
  const view = new DataView(verifier.buffer, verifier.byteOffset, verifier.byteLength)
  const time = (at: number): nfs.Nfstime3 => ({ seconds: view.getUint32(at) & TIME_MASK, nseconds: 0 })
  const setIt = TimeHow.SET_TO_CLIENT_TIME
  return { ...NOTHING_SET, atime: { setIt, atime: time(0) }, mtime: { setIt, mtime: time(4) } }
}

function hasTimes({ atimeNs, mtimeNs }: BigIntStats, { atime, mtime }: nfs.Sattr3): boolean {
  const isAt = (ns: bigint, { seconds }: nfs.Nfstime3): boolean => ns === BigInt(seconds) * 1_000_000_000n
  return 'atime' in atime && 'mtime' in mtime && isAt(atimeNs, atime.atime) && isAt(mtimeNs, mtime.mtime)
}
