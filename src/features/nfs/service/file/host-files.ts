/** Helpers for open files. They use numeric descriptors, since most come from the shim. */
import { type BigIntStats, closeSync, constants, fdatasync, fstatSync, fsync, openSync } from 'node:fs'
import { type FileCall, fileCalls, hasCode, O_PATH, OWN_IDENTITY } from '../../../../stack/host/file/calls.ts'

/** Flags that open a file of any type without side effects. A symbolic link is opened itself, not followed. */
export const PATH_FLAGS = O_PATH | constants.O_NOFOLLOW
/**
 * Flags for reading. Opening fails instead of blocking the node if a local program holds a lease on the file
 * (fcntl(2)).
 */
export const READ_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK
export const WRITE_FLAGS = constants.O_WRONLY | constants.O_NONBLOCK
const OWNER_READS_AND_WRITES = 0o600

/** Returns a path to an open file that works even after a rename. */
export const procPath = (fd: number): string => `/proc/self/fd/${fd}`

/** Returns an open file's attributes. Synchronous, since they are in memory and need no disk access. */
export const statsOf = (fd: number): BigIntStats => fstatSync(fd, { bigint: true })

/** Opens a file again with the server's own rights. A server without root can still open its own files, whatever their mode. */
export function reopen(fd: number, flags: number): number {
  const open: FileCall = fileCalls.open(OWN_IDENTITY, fd, '', flags)
  try {
    return open.runSync()
  } catch (error) {
    const { uid, mode } = fstatSync(fd)
    if (!hasCode(error, 'EACCES') || uid !== process.geteuid!()) throw error
    fileCalls.chmod(OWN_IDENTITY, fd, mode | OWNER_READS_AND_WRITES).runSync()
    try {
      return open.runSync()
    } finally {
      fileCalls.chmod(OWN_IDENTITY, fd, mode).runSync()
    }
  }
}

/** Closes a descriptor after its use. */
export async function withFile<T>(fd: number, use: (fd: number) => Promise<T>): Promise<T> {
  try {
    return await use(fd)
  } finally {
    closeSync(fd)
  }
}

const runSync = (call: typeof fsync | typeof fdatasync, fd: number): Promise<void> =>
  new Promise((resolve, reject) => call(fd, error => (error === null ? resolve() : reject(error))))

/** Writes a file to stable storage, with all attributes. */
export const sync = (fd: number): Promise<void> => runSync(fsync, fd)
export const syncPath = async (path: string): Promise<void> => withFile(openSync(path, 'r'), sync)
/** Writes a file's data to stable storage, with only the metadata needed to read it. */
export const syncData = (fd: number): Promise<void> => runSync(fdatasync, fd)

/**
 * Like `sync`, for an `O_PATH` descriptor. Skips links, sockets and devices, which cannot be opened for syncing; the
 * kernel writes them soon anyway.
 */
export async function syncPathDescriptor(fd: number): Promise<void> {
  const stats = fstatSync(fd)
  if (stats.isFile() || stats.isDirectory()) await withFile(reopen(fd, READ_FLAGS), sync)
}
