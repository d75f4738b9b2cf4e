/** Memory that other processes can map, once they are given its descriptor. */
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  linkSync,
  openSync,
  rmSync,
  statfsSync,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { StackError } from '../base/errors.ts'
import { hostError, orThrow } from './host-error.ts'
import type { Shim } from './shim.ts'

/** Linux's in-memory file system for all users; see shm_overview(7). */
export const MEMORY_DIRECTORY = '/dev/shm'
/** Shared files leave half of their file system to other programs, but no more than this many bytes. */
const HEADROOM_BYTES_MAX = 256 * 2 ** 20
const OPEN = constants.O_RDWR | constants.O_NOFOLLOW

export interface SharedMemory {
  /** Descriptor to pass to other processes. Close it with the shim's `fdClose`. */
  readonly fd: number
  readonly bytes: Uint8Array
}

/** Makes memory of `size` bytes, zeroed. @throws StackError */
export function makeSharedMemory(shim: Shim, size: number): SharedMemory {
  const fd = orThrow(shim.memoryMake(size), 'make memory to be shared')
  try {
    return { fd, bytes: mapSharedMemory(shim, fd, size) }
  } catch (error) {
    shim.fdClose(fd)
    throw error
  }
}

/** Maps memory that another process made. @throws StackError, also if it is smaller than `size` */
export function mapSharedMemory(shim: Shim, fd: number, size: number): Uint8Array {
  if (shim.mapForNode !== undefined) return shim.mapForNode(fd, size)
  const mapped = shim.memoryMap(fd, size)
  if (typeof mapped === 'number') throw hostError('map shared memory', -mapped)
  return new Uint8Array(mapped)
}

/**
 * Gives memory to a range of a file by writing zeros to it. A mapped page without memory would end the process with
 * SIGBUS on a full file system.
 * @returns false if that would take the room that is left to other programs
 */
function reserve(path: string, flags: number, offset: number, size: number): boolean {
  const { blocks, bavail, bsize } = statfsSync(dirname(path))
  // A file system without a limit reports no blocks.
  if (blocks > 0 && bavail * bsize - size < Math.min((blocks * bsize) / 2, HEADROOM_BYTES_MAX)) return false
  const fd = openSync(path, OPEN | flags, 0o600)
  try {
    return writeSync(fd, new Uint8Array(size), 0, size, offset) === size
  } finally {
    closeSync(fd)
  }
}

/** Makes the file under another name first, because the zeros must not overwrite a file that is in use. */
function create(path: string, reservedBytes: number): void {
  const draft = `${path}.${process.pid}`
  try {
    if (reserve(draft, constants.O_CREAT, 0, reservedBytes)) linkSync(draft, path)
  } catch (error) {
    if (!['EEXIST', 'ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code!)) throw error
  } finally {
    rmSync(draft, { force: true })
  }
}

function mapSharedFile(shim: Shim, path: string, size: number, reservedBytes: number): Uint8Array | null {
  let fd: number
  try {
    if (!existsSync(path)) create(path, reservedBytes)
    if (!existsSync(path)) return null
    fd = openSync(path, OPEN)
  } catch (error) {
    throw new StackError('ERR_ACCESS', `cannot open ${path}: ${(error as Error).message}`, { cause: error })
  }
  try {
    if (fstatSync(fd).size < size) ftruncateSync(fd, size)
    return mapSharedMemory(shim, fd, size)
  } finally {
    closeSync(fd)
  }
}

/** Files that processes map, and the identity of those processes. */
export interface SharedFiles {
  /**
   * Maps a file that other processes map too. The first process creates it.
   * @param path - in a folder whose other users are trusted, and best on a file system in memory
   * @param reservedBytes - length of the part that can be used at once. The rest needs {@link reserve} first
   * @returns null if there is no room for that part
   * @throws StackError
   */
  map(path: string, size: number, reservedBytes: number): Uint8Array | null
  /** Zeroes a range of a mapped file, and so gives it memory. @returns false if there is no room */
  reserve(path: string, offset: number, size: number): boolean
  /** This process's id. */
  readonly own: number
  isAlive(process: number): boolean
}

export const sharedFiles = (shim: Shim): SharedFiles => ({
  map: (path, size, reservedBytes) => mapSharedFile(shim, path, size, reservedBytes),
  reserve(path, offset, size) {
    try {
      return reserve(path, 0, offset, size)
    } catch {
      return false
    }
  },
  own: process.pid,
  isAlive,
})

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
