/** Memory that other processes can map, once they are given its descriptor. */
import { closeSync, constants, fstatSync, ftruncateSync, openSync } from 'node:fs'
import { StackError } from '../base/errors.ts'
import { hostError, orThrow } from './host-error.ts'
import type { Shim } from './shim.ts'

/** Linux's in-memory file system for all users; see shm_overview(7). */
export const MEMORY_DIRECTORY = '/dev/shm'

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
  const mapped = shim.memoryMap(fd, size)
  if (typeof mapped === 'number') throw hostError('map shared memory', -mapped)
  return new Uint8Array(mapped)
}

/**
 * Maps a file that other processes map too. The first process creates it.
 * @param path - in a folder whose other users are trusted, and best on a file system in memory
 * @throws StackError
 */
function mapSharedFile(shim: Shim, path: string, size: number): Uint8Array {
  let fd: number
  try {
    fd = openSync(path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW, 0o600)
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
  map(path: string, size: number): Uint8Array
  /** This process's id. */
  readonly own: number
  isAlive(process: number): boolean
}

export const sharedFiles = (shim: Shim): SharedFiles => ({
  map: (path, size) => mapSharedFile(shim, path, size),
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
