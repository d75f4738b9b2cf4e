/**
 * The host's clock without the shim. Node's clock stops while the machine is suspended, so the suspended time is
 * derived from the system uptime.
 */
import { uptime } from 'node:os'
import { type Clock, type Instant, instant } from '../base/time.ts'

/**
 * Shortest suspend that is detected, in ms. Uptime is this coarse on some systems, and reading it costs a system call.
 */
const SLEPT_MS_MIN = 2_000

export class UptimeClock implements Clock {
  private readonly awakeMs: () => number
  private readonly upSeconds: () => number
  private readonly beforeMs: number
  private sleptMs = 0

  /** @param awakeMs - reads Node's clock @param upSeconds - reads the machine's uptime */
  constructor(awakeMs = (): number => performance.now(), upSeconds: () => number = uptime) {
    this.awakeMs = awakeMs
    this.upSeconds = upSeconds
    this.beforeMs = this.aheadMs
  }

  private get aheadMs(): number {
    return this.upSeconds() * 1_000 - this.awakeMs()
  }

  now(): Instant {
    return instant((this.awakeMs() + this.sleptMs) * 1_000)
  }

  /** Adds the time that the machine was suspended. Call it periodically. */
  catchUp(): void {
    const sleptMs = this.aheadMs - this.beforeMs
    if (sleptMs > this.sleptMs + SLEPT_MS_MIN) this.sleptMs = sleptMs
  }
}
