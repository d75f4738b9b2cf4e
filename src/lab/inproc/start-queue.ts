/**
 * Lets the supervised nodes of one process start one after the other. A start is followed by several TLS handshakes. If a
 * hundred nodes began theirs together, all would finish last, and on a slow machine all would time out and begin again.
 */

import { Semaphore } from '../../stack/base/delay.ts'
import { untilIdle } from '../../stack/host/idle.ts'

/** Longest time for which one start holds up the next, in ms. A node may hang, and a busy lab is never idle. */
const TURN_MS_MAX = 1_000

export class StartQueue {
  private readonly semaphore = new Semaphore(1)
  private readonly turnMs: number

  constructor(turnMs = TURN_MS_MAX) {
    this.turnMs = turnMs
  }

  /**
   * Resolves when the node before has started and the process has done the work that followed, or when `signal` aborts.
   * @returns a function to call when this node has started or failed
   */
  wait(signal: AbortSignal): Promise<() => void> {
    return new Promise(resolve => {
      const leave = (): void => resolve(() => {})
      if (signal.aborted) return leave()
      signal.addEventListener('abort', leave, { once: true })
      void this.semaphore.take(async () => {
        signal.removeEventListener('abort', leave)
        let hasStarted = false
        resolve(() => {
          hasStarted = true
        })
        await untilIdle(() => hasStarted, this.turnMs, signal)
      })
    })
  }
}
