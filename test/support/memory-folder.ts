/** A place for tests that write and remove thousands of files. On a disk, the file system takes much of their CPU time. */
import { readFileSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'

const IN_MEMORY = '/dev/shm'
/** Free space that the folder needs, in bytes. A test takes up to a quarter of it, and several run at once. */
const FREE_BYTES_MIN = 4 * 2 ** 30

function isUsable(): boolean {
  try {
    const { bavail, bsize } = statfsSync(IN_MEMORY)
    const mounts = readFileSync('/proc/self/mounts', 'utf8').split('\n')
    const isBarred = mounts.some(line => line.includes(` ${IN_MEMORY} `) && line.includes('noexec'))
    return bavail * bsize >= FREE_BYTES_MIN && !isBarred
  } catch {
    return false
  }
}

/** Like `tmpdir()`, but in memory if the machine has room there and can run programs from it. */
export const memoryFolder = (): string => (isUsable() ? IN_MEMORY : tmpdir())

/** Moves all temporary files there, such as the data of PostgreSQL. Not for unit tests, which share their process. */
export function useMemoryFolder(): void {
  process.env['TMPDIR'] = memoryFolder()
}
