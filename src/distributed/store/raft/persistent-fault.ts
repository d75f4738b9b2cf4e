/** Distinguishes a lasting fault from a brief one, so that the log gets one line for its start and one for its end. */
import { after, type Duration, type Instant } from '../../../stack/base/time.ts'

export class PersistentFault {
  private readonly minDuration: Duration
  private since: Instant | null = null
  private isReported = false

  /** @param least - how long a fault lasts before it is reported */
  constructor(least: Duration) {
    this.minDuration = least
  }

  /** Notes that the fault is present. @returns true once, when it has lasted */
  persists(now: Instant): boolean {
    this.since ??= now
    if (this.isReported || now < after(this.since, this.minDuration)) return false
    this.isReported = true
    return true
  }

  /** Notes that the fault is over. @returns whether it was reported */
  clear(): boolean {
    const { isReported } = this
    this.since = null
    this.isReported = false
    return isReported
  }
}
