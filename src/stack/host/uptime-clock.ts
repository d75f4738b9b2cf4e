/**
 * The host's clock without the shim. Node's clock stops while the machine is suspended, so the suspended time is
 * derived from the system uptime.
 */
import { uptime } from 'node:os'
import { type Clock, type Instant, instant } from '../base/time.ts'

/** Shortest suspend that is detected, in ms. Uptime is this coarse on some systems. */
const SUSPEND_MS_MIN = 2_000
/** Reading the uptime costs three system calls, so it is read again only when a clock has moved this far, in ms. */
const REREAD_MS = 100

export class UptimeClock implements Clock {
  private readonly monotonicMs: () => number
  private readonly upSeconds: () => number
  private readonly wallMs: () => number
  private readonly initialOffsetMs: number
  private suspendedMs = 0
  /** Node's clock and the wall clock when the uptime was last read. */
  private lastMonotonicMs = Number.NEGATIVE_INFINITY
  private lastWallMs = 0

  /**
   * @param monotonicMs - reads Node's clock
   * @param upSeconds - reads the machine's uptime
   * @param wallMs - reads the wall clock, which jumps after a suspend, but also when it is set
   */
  constructor(
    monotonicMs = (): number => performance.now(),
    upSeconds: () => number = uptime,
    wallMs: () => number = Date.now,
  ) {
    this.wallMs = wallMs
    this.monotonicMs = monotonicMs
    this.upSeconds = upSeconds
    this.initialOffsetMs = this.uptimeOffsetMs
  }

  private get uptimeOffsetMs(): number {
    return this.upSeconds() * 1_000 - this.monotonicMs()
  }

  now(): Instant {
    return instant((this.monotonicMs() + this.suspendedMs) * 1_000)
  }

  /** Adds the time that the machine was suspended. Call it periodically. */
  catchUp(): void {
    const monotonicMs = this.monotonicMs()
    const wallMs = this.wallMs()
    if (Math.max(monotonicMs - this.lastMonotonicMs, Math.abs(wallMs - this.lastWallMs)) < REREAD_MS) return
    this.lastMonotonicMs = monotonicMs
    this.lastWallMs = wallMs
    const sleptMs = this.uptimeOffsetMs - this.initialOffsetMs
    if (sleptMs > this.suspendedMs + SUSPEND_MS_MIN) this.suspendedMs = sleptMs
  }
}
