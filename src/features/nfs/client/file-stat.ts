/** The attributes of a file, as programs see them. */
import { type Fattr3, Ftype3, type Nfstime3 } from '../service/protocol/nfs3-types.ts'

/** The kind of a file. `link` is a symbolic link. */
export type FileType = 'file' | 'directory' | 'link' | 'device' | 'socket' | 'pipe'

/** The attributes of a file on an NFS server. */
export interface FileStat {
  readonly type: FileType
  /** Size in bytes. */
  readonly size: number
  /** Permissions, as `0o644`. */
  readonly mode: number
  readonly uid: number
  readonly gid: number
  /** Number of hard links. */
  readonly links: number
  /** File ID (inode number), unique within the file system. */
  readonly id: bigint
  /** Access time, in ms since 1970. */
  readonly accessedMs: number
  readonly modifiedMs: number
  readonly changedMs: number
}

const TYPES: Readonly<Record<Ftype3, FileType>> = {
  [Ftype3.NF3REG]: 'file',
  [Ftype3.NF3DIR]: 'directory',
  [Ftype3.NF3LNK]: 'link',
  [Ftype3.NF3BLK]: 'device',
  [Ftype3.NF3CHR]: 'device',
  [Ftype3.NF3SOCK]: 'socket',
  [Ftype3.NF3FIFO]: 'pipe',
}

export function toFileStat({
  type,
  size,
  mode,
  uid,
  gid,
  nlink,
  fileid,
  atime,
  mtime,
  ctime,
}: Fattr3): FileStat {
  return {
    type: TYPES[type],
    size,
    mode: mode & 0o7777,
    uid,
    gid,
    links: nlink,
    id: fileid,
    accessedMs: millisecondsOf(atime),
    modifiedMs: millisecondsOf(mtime),
    changedMs: millisecondsOf(ctime),
  }
}

const millisecondsOf = ({ seconds, nseconds }: Nfstime3): number =>
  seconds * 1_000 + Math.floor(nseconds / 1e6)

/** Whether a file was not written between two sets of attributes. Ignores `ctime`, which a rename changes. */
export const isUnwritten = (before: Fattr3, now: Fattr3): boolean =>
  before.fileid === now.fileid &&
  before.size === now.size &&
  before.mtime.seconds === now.mtime.seconds &&
  before.mtime.nseconds === now.mtime.nseconds

/** A version string that changes whenever the file's bytes are changed, or another file replaces it. */
export function fileVersion({ fileid, size, mtime, ctime }: Fattr3): string {
  return `${fileid} ${size} ${mtime.seconds}.${mtime.nseconds} ${ctime.seconds}.${ctime.nseconds}`
}
