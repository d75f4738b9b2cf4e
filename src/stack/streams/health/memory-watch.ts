/**
 * Detects that a stack's memory stays full, and names its main holder. Otherwise packets would stop without
 * explanation.
 */
import type { Arena } from '../mblk/arena.ts'

const POLL_EVERY_US = 1_000_000
/** How long memory must stay full before it is reported, in µs. Anything shorter counts as a burst. */
const BURST_US = 5_000_000
/** Minimum interval between reports, in µs. */
const QUIET_US = 60_000_000
/** Usage in percent from which programs get no more memory; see {@link Arena.spares}. */
const FULL_PERCENT = 87

export class MemoryWatch {
  /** Time of the next check. */
  checkAt = 0
  private readonly arena: Arena
  /** Since when memory has been full at every check; null if it was not full at the last one. */
  private fullSince: number | null = null
  private quietUntil = 0

  constructor(arena: Arena) {
    this.arena = arena
  }

  /** @returns a message for the user, or null */
  check(now: number): string | null {
    this.checkAt = now + POLL_EVERY_US
    if (this.arena.fullness < FULL_PERCENT) {
      this.fullSince = null
      return null
    }
    this.fullSince ??= now
    if (now - this.fullSince < BURST_US || now < this.quietUntil) return null
    this.quietUntil = now + QUIET_US
    const { name, percent } = this.arena.mainHolder()
    return `memory is full, so packets are lost: ${name} holds ${percent} % of the blocks that have run out`
  }
}
