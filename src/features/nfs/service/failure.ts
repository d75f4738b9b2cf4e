/** Maps errno names to NFS statuses (RFC 1813 §2.6). */
import { Nfsstat3 } from './protocol/nfs3-types.ts'

export type FailedStatus = Exclude<Nfsstat3, typeof Nfsstat3.NFS3_OK>

/** Thrown to refuse a call with a status. */
export class NfsFailure extends Error {
  override readonly name: string = 'NfsFailure'
  readonly status: FailedStatus

  constructor(status: FailedStatus) {
    super(`NFS status ${status}`)
    this.status = status
  }
}

const STATUS_OF_ERRNO: Readonly<Record<string, FailedStatus>> = {
  EPERM: Nfsstat3.NFS3ERR_PERM,
  ENOENT: Nfsstat3.NFS3ERR_NOENT,
  EIO: Nfsstat3.NFS3ERR_IO,
  ENXIO: Nfsstat3.NFS3ERR_NXIO,
  EACCES: Nfsstat3.NFS3ERR_ACCES,
  EEXIST: Nfsstat3.NFS3ERR_EXIST,
  EXDEV: Nfsstat3.NFS3ERR_XDEV,
  ENODEV: Nfsstat3.NFS3ERR_NODEV,
  ENOTDIR: Nfsstat3.NFS3ERR_NOTDIR,
  EISDIR: Nfsstat3.NFS3ERR_ISDIR,
  EINVAL: Nfsstat3.NFS3ERR_INVAL,
  // A symbolic link, where O_NOFOLLOW asked for a file.
  ELOOP: Nfsstat3.NFS3ERR_INVAL,
  EFBIG: Nfsstat3.NFS3ERR_FBIG,
  ENOSPC: Nfsstat3.NFS3ERR_NOSPC,
  EROFS: Nfsstat3.NFS3ERR_ROFS,
  EMLINK: Nfsstat3.NFS3ERR_MLINK,
  ENAMETOOLONG: Nfsstat3.NFS3ERR_NAMETOOLONG,
  ENOTEMPTY: Nfsstat3.NFS3ERR_NOTEMPTY,
  EDQUOT: Nfsstat3.NFS3ERR_DQUOT,
  ESTALE: Nfsstat3.NFS3ERR_STALE,
  ENOTSUP: Nfsstat3.NFS3ERR_NOTSUPP,
  EOPNOTSUPP: Nfsstat3.NFS3ERR_NOTSUPP,
  ENOSYS: Nfsstat3.NFS3ERR_NOTSUPP,
  // Out of file descriptors or memory: a retry may succeed later.
  EMFILE: Nfsstat3.NFS3ERR_JUKEBOX,
  ENFILE: Nfsstat3.NFS3ERR_JUKEBOX,
  ENOMEM: Nfsstat3.NFS3ERR_JUKEBOX,
  EAGAIN: Nfsstat3.NFS3ERR_JUKEBOX,
  EBUSY: Nfsstat3.NFS3ERR_ACCES,
  ETXTBSY: Nfsstat3.NFS3ERR_ACCES,
}

/**
 * Waits for a step that follows a change which cannot be undone. Any other status than NFS3ERR_IO would make the client
 * conclude that nothing was changed, or send the call again.
 */
export const afterChange = <T>(step: Promise<T>): Promise<T> =>
  step.catch(error => {
    throw nfsStatusOf(error) === null ? error : new NfsFailure(Nfsstat3.NFS3ERR_IO)
  })

/** @returns null if `error` is a fault of this program, which the caller gets as SYSTEM_ERR */
export function nfsStatusOf(error: unknown): FailedStatus | null {
  if (error instanceof NfsFailure) return error.status
  const code = (error as NodeJS.ErrnoException | null)?.code
  if (typeof code !== 'string' || !/^E[A-Z0-9]+$/.test(code)) return null
  return STATUS_OF_ERRNO[code] ?? Nfsstat3.NFS3ERR_IO
}
