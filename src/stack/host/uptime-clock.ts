/**
 * The host's clock without the shim. Node's clock stops while the machine is suspended, so the suspended time is
 * derived from the system uptime.
 */
import { uptime } from 'node:os'
import { type Clock, type Instant, instant } from '../base/time.ts'

/** Shortest suspend that is detected, in ms. Uptime is this coarse on some systems. */
const SLEPT_MS_MIN = 2_000
/** Reading the uptime costs three system calls, so it is read again only when a clock has moved this far, in ms. */
const READ_AGAIN_MS = 100

export class UptimeClock implements Clock {
  private readonly awakeMs: () => number
  private readonly upSeconds: () => number
  private readonly wallMs: () => number
  private readonly beforeMs: number
  private sleptMs = 0
  /** Node's clock and the wall clock when the uptime was last read. */
  private readAwakeMs = Number.NEGATIVE_INFINITY
  private readWallMs = 0

  /**
   * @param awakeMs - reads Node's clock
   * @param upSeconds - reads the machine's uptime
   * @param wallMs - reads the wall clock, which jumps after a suspend, but also when it is set
   */
  constructor(
    awakeMs = (): number => performance.now(),
    upSeconds: () => number = uptime,
    wallMs: () => number = Date.now,
  ) {
    this.wallMs = wallMs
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
    const awakeMs = this.awakeMs()
    const wallMs = this.wallMs()
    if (Math.max(awakeMs - this.readAwakeMs, Math.abs(wallMs - this.readWallMs)) < READ_AGAIN_MS) return
    this.readAwakeMs = awakeMs
    this.readWallMs = wallMs
    const sleptMs = this.aheadMs - this.beforeMs
    if (sleptMs > this.sleptMs + SLEPT_MS_MIN) this.sleptMs = sleptMs
  }
}
