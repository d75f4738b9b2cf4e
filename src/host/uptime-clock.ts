/** The host's clock without the shim. Node's own stops while the machine sleeps; the uptime shows how long that was. */
import { uptime } from 'node:os'
import { type Clock, type Instant, instant } from '../base/time.ts'

/** The uptime is no more exact than that on some systems, and takes a system call. */
const SLEPT_MS_MIN = 2_000

export class UptimeClock implements Clock {
  private readonly awakeMs: () => number
  private readonly upSeconds: () => number
  private readonly beforeMs: number
  private sleptMs = 0

  /** @param awakeMs - Node's clock @param upSeconds - the machine's */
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

  /** Makes up for the time that the machine has slept. To be called now and then. */
  catchUp(): void {
    const sleptMs = this.aheadMs - this.beforeMs
    if (sleptMs > this.sleptMs + SLEPT_MS_MIN) this.sleptMs = sleptMs
  }
}
