/** Lets the faults of a lab take turns, within one process and among several. Each reads a state, waits, and changes it. */
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../stack/base/errors.ts'
import { ERRNO, orThrow } from '../../stack/host/host-error.ts'
import type { RunningLab } from './running-lab.ts'

/** Longest wait for another process, which may be waiting for a node's servers, and the pause between two tries, in ms. */
const [WAIT_MS, POLL_MS] = [180_000, 2]

/**
 * In the order in which they are taken. No wait for a user's program happens in the turn `faults`, since that program
 * may need a repair, or the start of another node.
 */
export type LabLockName = 'reset' | `start.${string}` | 'faults'

/** The last caller of each turn in this process, by the path of its lock. */
const lastCallers = new Map<string, Promise<unknown>>()

async function lock(lab: RunningLab, fd: number, signal: AbortSignal | undefined): Promise<void> {
  const deadline = performance.now() + WAIT_MS
  let result = lab.site.shim.fileLock(fd)
  for (; result === -ERRNO.EAGAIN; result = lab.site.shim.fileLock(fd)) {
    if (performance.now() > deadline)
      throw new StackError('ERR_BUSY', `another process has not finished its fault in ${lab.name}`, {
        hint: 'resume or end the stopped "putnext" command of this lab',
      })
    await delay(POLL_MS)
    signal?.throwIfAborted()
  }
  orThrow(result, `lock the faults of ${lab.name}`)
}

/** Runs `act` once the earlier callers with this turn have ended. The lock ends with its process. */
export function withLabLock<T>(
  lab: RunningLab,
  turn: LabLockName,
  signal: AbortSignal | undefined,
  act: () => Promise<T>,
): Promise<T> {
  const path = join(lab.directory.path, `turn.${turn}`)
  const run = async (): Promise<T> => {
    // The fault itself says that the lab is gone.
    if (!lab.directory.exists) return await act()
    const fd = openSync(path, 'a', 0o600)
    try {
      await lock(lab, fd, signal)
      return await act()
    } finally {
      closeSync(fd)
    }
  }
  const outcome: Promise<T> = (lastCallers.get(path) ?? Promise.resolve()).then(run, run).finally(() => {
    if (lastCallers.get(path) === outcome) lastCallers.delete(path)
  })
  lastCallers.set(path, outcome)
  return outcome
}
