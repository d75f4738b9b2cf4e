/**
 * The time that a leader gives its entries. It advances with the monotonic clock, and never goes back. It jumps forward
 * only to a time that the wall clocks of a majority have reached, so one wrong clock neither stops it nor moves it.
 *
 * Every method takes `atMs`, a reading of the member's monotonic clock.
 */

/** Rate while the time is, or may be, ahead of the wall clocks. It makes up for a monotonic clock that runs fast. */
const SLEW_RATE = 0.99
/** A greater lead does not come from drift. Slewing would take too long to remove it, and delay timers meanwhile. */
const SLEW_MS_MAX = 60_000
/** A wall clock that gains more than this between two readings was set. */
const STEP_MS = 1_000
/** Time for which a clock must keep a step forward before it counts. */
const STEP_CONFIRM_MS = 60_000

/** A wall clock without its brief steps forward. It protects a group of one, which has no other clock to ask. */
export class SteadyClock {
  /** The wall clock minus the monotonic one, when it was last believed. */
  private offsetMs = Number.POSITIVE_INFINITY
  private steppedAtMs: number | null = null

  /** Call it a few times a second. */
  read(wallMs: number, atMs: number): number {
    if (wallMs - atMs > this.offsetMs + STEP_MS) {
      this.steppedAtMs ??= atMs
      if (atMs - this.steppedAtMs < STEP_CONFIRM_MS) return atMs + this.offsetMs
    }
    this.steppedAtMs = null
    this.offsetMs = wallMs - atMs
    return wallMs
  }
}

/** Followers keep one too, so that the time since the last entry is not lost when they come to lead. */
export class GroupClock {
  private timeMs = 0
  private atMs = 0
  /** The members' agreed time minus the monotonic clock; null while this member does not know it. */
  private agreedOffsetMs: number | null = null

  /** @param logMs - the latest time in the log @returns ms since 1970, as a whole number */
  read(logMs: number, atMs: number): number {
    const elapsedMs = this.timeMs === 0 ? 0 : atMs - this.atMs
    const agreedMs = this.agreedOffsetMs === null ? null : atMs + this.agreedOffsetMs
    const rate = agreedMs !== null && this.timeMs - agreedMs > SLEW_MS_MAX ? 1 : SLEW_RATE
    this.timeMs = Math.max(this.timeMs + rate * elapsedMs, logMs, agreedMs ?? 0)
    this.atMs = atMs
    return Math.floor(this.timeMs)
  }

  /** @param offsetMs - see {@link agreedOffset}; null when this member stops leading */
  follow(offsetMs: number | null): void {
    this.agreedOffsetMs = offsetMs
  }
}

/**
 * @param offsetsMs - for each voter that answered, its wall clock minus the leader's monotonic one
 * @param quorum - how many clocks must have reached a time; at most as many as there are offsets
 */
export const agreedOffset = (offsetsMs: readonly number[], quorum: number): number =>
  offsetsMs.toSorted((one, other) => other - one)[quorum - 1]!

/** Whether a quorum shows the same time, so that the other clocks cannot change {@link agreedOffset} by much. */
export function isUnanimous(offsetsMs: readonly number[], quorum: number): boolean {
  const isNear = (low: number) => (other: number) => other >= low && other - low <= STEP_MS
  return offsetsMs.some(low => offsetsMs.filter(isNear(low)).length >= quorum)
}
