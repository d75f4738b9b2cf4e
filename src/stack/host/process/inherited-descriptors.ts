/** The descriptors that a process has from its parent. @see proc(5) */
import { readdirSync, readlinkSync } from 'node:fs'
import { tryShim } from '../shim.ts'

const STDERR = 2

/**
 * Keeps inherited descriptors from leaking to children. Call it before starting a process that outlives this one, or
 * that process would hold on to a flock(1) lock or a pipe whose reader waits for EOF. Node itself withholds only the
 * first few descriptors.
 */
export function withholdDescriptors(): void {
  const shim = tryShim()
  for (const fd of numbersIn('/proc/self/fd')) if (fd > STDERR) shim?.closeOnExec(fd)
}

/** The numbered entries of a folder of /proc; none if it is missing. */
export function numbersIn(directory: string): number[] {
  try {
    return readdirSync(directory).map(Number).filter(Number.isInteger)
  } catch {
    return []
  }
}

/** The descriptors of a process's sockets, by names such as `socket:[4711]`. */
export function socketsOf(pid: number | 'self'): Map<string, number> {
  const sockets = new Map<string, number>()
  for (const fd of numbersIn(`/proc/${pid}/fd`)) {
    try {
      const name = readlinkSync(`/proc/${pid}/fd/${fd}`)
      if (name.startsWith('socket:')) sockets.set(name, fd)
    } catch {
      // It has been closed meanwhile, like the descriptor of the listing itself.
    }
  }
  return sockets
}
