/**
 * Callers waiting for keys that a transaction over several stores has locked, until it is decided. They hold no locks
 * meanwhile, so they cannot deadlock.
 */
import type { TimeSource } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { StoreRefusal } from '../protocol/refusal.ts'

/** Maximum wait for locked keys, in ms. Shorter than a client's call timeout. */
const WAIT_MS = 8_000
/** Maximum waiting callers. More are refused immediately, or they would crowd out the calls that bring decisions. */
const WAITING_MAX = 128

export const isLocked = (error: unknown): boolean =>
  error instanceof StoreRefusal && error.reason === 'locked'

export class LockWaits {
  private readonly time: TimeSource
  private readonly waiting = new Set<() => void>()
  private readonly flushNow: () => void
  /** Number of transactions decided so far. */
  private wakes = 0

  /** @param flushNow - called when a caller begins to wait, to apply decisions that were received but not yet applied */
  constructor(time: LockWaits['time'], flushNow: () => void) {
    this.time = time
    this.flushNow = flushNow
  }

  /**
   * Retries an operation that was refused for locked keys, each time a transaction is decided.
   * @throws StoreRefusal `locked` on timeout
   */
  async retry<T>(refusal: unknown, action: () => Promise<T>): Promise<T> {
    const { clock } = this.time
    const deadline = after(clock.now(), milliseconds(WAIT_MS))
    for (let last = refusal, { wakes } = this; ;) {
      if (!isLocked(last) || clock.now() >= deadline) throw last
      // Do not pause if a decision came since the refusal: no further wake-up may follow.
      if (wakes === this.wakes) {
        if (this.waiting.size >= WAITING_MAX) throw last
        this.flushNow()
        await this.pause(deadline)
      }
      wakes = this.wakes
      try {
        return await action()
      } catch (error) {
        last = error
      }
    }
  }

  private pause(deadline: Instant): Promise<void> {
    return new Promise(resolve => {
      const { timers } = this.time
      const wake = (): void => {
        timers.cancel(timer)
        this.waiting.delete(wake)
        resolve()
      }
      const timer = new Timer(wake)
      timers.arm(timer, deadline)
      this.waiting.add(wake)
    })
  }

  /** Wakes the waiting callers after a transaction was decided. */
  wake(): void {
    this.wakes++
    for (const wake of [...this.waiting]) wake()
  }
}
