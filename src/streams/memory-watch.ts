/**
 * Detects that a stack's memory stays full, and names the holder. Nothing else would explain why packets no longer
 * pass.
 */
import type { Arena } from './mblk/arena.ts'

const LOOK_EVERY_US = 1_000_000
/** Full for this long is no burst. */
const BURST_US = 5_000_000
/** Between two reports. */
const QUIET_US = 60_000_000
/** Per cent, from which on programs get no more memory, see {@link Arena.spares}. */
const FULL = 87

export class MemoryWatch {
  /** When to look again. */
  lookAt = 0
  private readonly arena: Arena
  /** Since when it has been full at every look; null if it was not at the last. */
  private fullSince: number | null = null
  private quietUntil = 0

  constructor(arena: Arena) {
    this.arena = arena
  }

  /** @returns a message for the user, or null */
  look(now: number): string | null {
    this.lookAt = now + LOOK_EVERY_US
    if (this.arena.fullness < FULL) {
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
