/**
 * Procedures that create files: CREATE, MKDIR, SYMLINK, MKNOD, LINK (RFC 1813 §3.3.8 to §3.3.11, §3.3.15). The new file
 * is on stable storage before they answer. Nothing of it is left if they fail, except after NFS3ERR_IO.
 */
import { type BigIntStats, constants } from 'node:fs'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { type FileCall, fileCalls, nullIf, OWN_IDENTITY } from '../../../../stack/host/file/calls.ts'
import { afterChange, NfsFailure } from '../failure.ts'
import { syncPathDescriptor } from '../file/host-files.ts'
import type * as nfs from '../protocol/nfs3-types.ts'
import { Createmode3, Ftype3, Nfsstat3, type NfsV3Service, TimeHow } from '../protocol/nfs3-types.ts'
import { attributesIn, type CallTarget, type NfsSite, wccOf } from '../site.ts'
import { NOTHING_SET, setAttributes } from './set-attributes.ts'

const NEW_FILE = constants.O_CREAT | constants.O_EXCL | constants.O_RDONLY
const SETGID = 0o2000
const DEFAULT_ACL = 'system.posix_acl_default'
const SPECIAL_TYPES = new Map<Ftype3, number>([
  [Ftype3.NF3CHR, constants.S_IFCHR],
  [Ftype3.NF3BLK, constants.S_IFBLK],
  [Ftype3.NF3SOCK, constants.S_IFSOCK],
  [Ftype3.NF3FIFO, constants.S_IFIFO],
])
/** Limits a time to 31 bits, since some file systems store no more. */
const TIME_MASK = 0x7fff_ffff

type CreatedObject = Pick<nfs.CREATE3resok, 'obj' | 'objAttributes'>

export function creatingProcedures(
  site: NfsSite,
): Pick<NfsV3Service, 'create' | 'mkdir' | 'symlink' | 'mknod' | 'link'> {
  /** @param action - creates the file, or finds the matching existing one */
  const make = <T>(
    { dir, name }: nfs.Diropargs3,
    context: RpcContext,
    action: (directory: CallTarget) => Promise<T>,
  ) => {
    const change = async (directory: CallTarget): Promise<T & { dirWcc: nfs.WccData }> => {
      directory.requireValidName(name, Nfsstat3.NFS3ERR_EXIST, false)
      directory.begin()
      const created = await action(directory)
      await afterChange(syncPathDescriptor(directory.fd))
      return { ...created, dirWcc: directory.wcc }
    }
    return site.result(dir, context, change, directory => ({ dirWcc: wccOf(directory) }))
  }
  const makeBy = (
    where: nfs.Diropargs3,
    context: RpcContext,
    wanted: nfs.Sattr3,
    call: (dir: CallTarget) => FileCall,
  ) =>
    make(where, context, async directory => {
      await call(directory).runAsync()
      const created = await afterChange(directory.lookUp(where.name))
      return complete(directory, where.name, created, { ...wanted, size: NOTHING_SET.size })
    })
  return {
    create: ({ where, how }, context) =>
      make(where, context, directory => create(directory, where.name, how)),
    mkdir: ({ where, attributes }, context) =>
      makeBy(where, context, attributes, ({ caller, fd }) =>
        fileCalls.mkdir(caller, fd, where.name, modeOf(attributes, 0o700)),
      ),
    symlink: ({ where, symlink: { symlinkData, symlinkAttributes } }, context) =>
      makeBy(where, context, symlinkAttributes, ({ caller, fd }) => {
        if (symlinkData === '' || symlinkData.includes('\0')) throw new NfsFailure(Nfsstat3.NFS3ERR_INVAL)
        return fileCalls.symlink(caller, fd, where.name, symlinkData)
      }),
    mknod: ({ where, what }, context) => {
      const device = 'device' in what ? what.device : null
      const wanted = 'pipeAttributes' in what ? what.pipeAttributes : (device?.devAttributes ?? NOTHING_SET)
      return makeBy(where, context, wanted, ({ caller, fd }) => {
        const type = SPECIAL_TYPES.get(what.type)
        if (type === undefined) throw new NfsFailure(Nfsstat3.NFS3ERR_BADTYPE)
        const mode = type | modeOf(wanted, 0o600)
        return fileCalls.mknod(caller, fd, where.name, mode, device?.spec.specdata1, device?.spec.specdata2)
      })
    },
    link: ({ file, link: where }, context) => {
      const linkResult = (source: CallTarget | null, linkdirWcc: nfs.WccData) => ({
        fileAttributes: attributesIn(source),
        linkdirWcc,
      })
      const action = async (source: CallTarget): Promise<nfs.LINK3res> => {
        await source.locate()
        const created = await make(where, context, directory => link(source, directory, where.name))
        if ('resok' in created)
          return { status: created.status, resok: linkResult(source, created.resok.dirWcc) }
        return { status: created.status, resfail: linkResult(source, created.resfail.dirWcc) }
      }
      return site.answer(file, context, action, (status, source) => ({
        status,
        resfail: linkResult(source, wccOf(null)),
      }))
    },
  }
}

async function create(
  directory: CallTarget,
  name: string,
  how: nfs.CREATE3args['how'],
): Promise<CreatedObject> {
  const wanted = how.mode === Createmode3.EXCLUSIVE ? verifierTimes(how.verf) : how.objAttributes
  const open = fileCalls.open(directory.caller, directory.fd, name, NEW_FILE, modeOf(wanted, 0o600))
  const fd = await open.runAsync().catch(nullIf('EEXIST'))
  if (fd !== null) {
    const created = directory.child(directory.exported.tree.adopt(directory.file, name, fd))
    return complete(directory, name, created, wanted)
  }
  if (how.mode === Createmode3.GUARDED) throw new NfsFailure(Nfsstat3.NFS3ERR_EXIST)
  return (await directory.lookUp(name)).runAndRelease(async found => {
    const { stats } = found.file
    // A retransmitted exclusive CREATE finds the file that it created.
    if (!stats.isFile() || (how.mode === Createmode3.EXCLUSIVE && !hasTimes(stats, wanted)))
      throw new NfsFailure(Nfsstat3.NFS3ERR_EXIST)
    // As open(2) with O_CREAT and O_TRUNC.
    if (wanted.size.setIt) {
      found.requireChangeable()
      found.begin()
      await setAttributes(found, { ...NOTHING_SET, size: wanted.size })
      await afterChange(syncPathDescriptor(found.fd))
    }
    return describe(found)
  })
}

async function link(source: CallTarget, directory: CallTarget, name: string): Promise<CreatedObject> {
  if (source.exported !== directory.exported) throw new NfsFailure(Nfsstat3.NFS3ERR_XDEV)
  source.requireChangeable()
  await fileCalls.link(source.caller, source.fd, directory.fd, name).runAsync()
  return (await afterChange(directory.lookUp(name))).runAndRelease(describe)
}

function describe(file: CallTarget): CreatedObject {
  return { obj: { handleFollows: true, handle: file.handle }, objAttributes: file.attributes() }
}

const modeOf = ({ mode }: nfs.Sattr3, otherwise: number): number =>
  mode.setIt ? mode.mode & 0o7777 : otherwise

/**
 * Sets the attributes that could not be set at creation, and removes the new file if that fails.
 * @param created - released
 */
function complete(
  directory: CallTarget,
  name: string,
  created: CallTarget,
  wanted: nfs.Sattr3,
): Promise<CreatedObject> {
  const { caller, file } = created
  return created.runAndRelease(async () => {
    try {
      await undoUmask(directory, created, modeOf(wanted, 0))
      // Some clients always send an owner. Honour it only from root.
      const { uid, gid } = caller[0] === 0 ? wanted : NOTHING_SET
      // A new owner clears the set-ID bits of a file, so the mode is set again.
      const mode = (uid.setIt || gid.setIt) && file.stats.isFile() ? wanted.mode : NOTHING_SET.mode
      const size = wanted.size.setIt && wanted.size.size > 0 ? wanted.size : NOTHING_SET.size
      await setAttributes(created, { ...wanted, uid, gid, size, mode })
      await syncPathDescriptor(created.fd)
      return describe(created)
    } catch (error) {
      const remove = fileCalls.unlink(caller, directory.fd, name, file.stats.isDirectory())
      await remove.runAsync().catch(() => {})
      throw error
    }
  })
}

/**
 * Restores the mode bits that the kernel cleared with this process's umask. No umask applies if the directory has a
 * default ACL.
 */
async function undoUmask(
  directory: CallTarget,
  { caller, fd, file }: CallTarget,
  wanted: number,
): Promise<void> {
  const mode = Number(file.stats.mode) & 0o7777
  const missing = wanted & 0o777 & ~mode
  if (missing === 0) return
  const list = fileCalls.getAttribute(directory.fd, DEFAULT_ACL)
  if ((await list.runAsync().catch(nullIf('ENODATA', 'ENOTSUP', 'EACCES'))) !== null) return
  // A directory inherits the set-group-ID bit, which chmod(2) clears for callers outside its group.
  const needsGroup = caller !== OWN_IDENTITY && (mode & SETGID) !== 0 && file.stats.isDirectory()
  const user = needsGroup ? Uint32Array.of(...caller, Number(file.stats.gid)) : caller
  await fileCalls.chmod(user, fd, mode | missing).runAsync()
}

/** The verifier of an exclusive CREATE is kept in the times of the file (RFC 1813 §3.3.8), so it outlives a restart. */
function verifierTimes(verifier: Uint8Array): nfs.Sattr3 {
  const view = new DataView(verifier.buffer, verifier.byteOffset, verifier.byteLength)
  const time = (at: number): nfs.Nfstime3 => ({ seconds: view.getUint32(at) & TIME_MASK, nseconds: 0 })
  const setIt = TimeHow.SET_TO_CLIENT_TIME
  return { ...NOTHING_SET, atime: { setIt, atime: time(0) }, mtime: { setIt, mtime: time(4) } }
}

function hasTimes({ atimeNs, mtimeNs }: BigIntStats, { atime, mtime }: nfs.Sattr3): boolean {
  const isAt = (ns: bigint, { seconds }: nfs.Nfstime3): boolean => ns === BigInt(seconds) * 1_000_000_000n
  return 'atime' in atime && 'mtime' in mtime && isAt(atimeNs, atime.atime) && isAt(mtimeNs, mtime.mtime)
}
