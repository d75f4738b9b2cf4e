/** Waits until this member has applied the changes that the leader has acknowledged. */

import type { LeaseTime } from '../../../../distributed/store/lease/lease.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'

/**
 * Polling interval in ms, for changes that are not signalled by an applied command: new members, or a reopened store.
 */
const POLL_MS = 1
/** Maximum wait, in ms. A member that needs longer is partitioned, or is receiving the whole store. */
const TIMEOUT_MS = 1_000

interface Waiter {
  readonly exists: () => boolean
  readonly until: Instant
  readonly settle: (exists: boolean) => void
}

/** @returns false while the store is being reopened */
export function holds(exists: () => boolean): boolean {
  try {
    return exists()
  } catch (error) {
    if (error instanceof StoreRefusal) return false
    throw error
  }
}

export class CatchUpWaiters {
  private readonly time: LeaseTime
  private waiting: Waiter[] = []
  private readonly check = (): void => this.poll()
  private readonly timer = new Timer(this.check)
  private readonly onApplied: (check: () => void) => void

  /** @param onApplied - makes the store call `check` whenever it has applied commands */
  constructor(time: LeaseTime, onApplied: (check: () => void) => void) {
    this.onApplied = onApplied
    this.time = time
  }

  /** @returns false if it took too long */
  until(exists: () => boolean): Promise<boolean> | true {
    if (holds(exists)) return true
    this.onApplied(this.check)
    const until = after(this.time.clock.now(), milliseconds(TIMEOUT_MS))
    return new Promise(settle => {
      this.waiting.push({ exists, until, settle })
      this.arm()
    })
  }

  private arm(): void {
    const { clock, timers } = this.time
    if (!this.timer.armed) timers.arm(this.timer, after(clock.now(), milliseconds(POLL_MS)))
  }

  private poll(): void {
    if (this.waiting.length === 0) return
    const now = this.time.clock.now()
    this.waiting = this.waiting.filter(({ exists, until, settle }) => {
      const isDone = holds(exists)
      if (isDone || now >= until) settle(isDone)
      return !isDone && now < until
    })
    if (this.waiting.length > 0) this.arm()
  }

  close(): void {
    this.time.timers.cancel(this.timer)
    for (const { settle } of this.waiting.splice(0)) settle(false)
  }
}
