/**
 * Remembers how streams were closed, which decides what a late frame means (RFC 9113 §5.1). A stream that ends normally
 * needs no entry.
 */

/** Maximum number of our own resets to remember. */
const RESETS_MAX = 1_024
/** Maximum remembered ranges of IDs that the peer skipped. IDs in older ranges count as ended normally. */
const GAPS_MAX = 16

/**
 * How a stream was closed. `reset`: we reset it, and the peer may not know yet. `skipped`: it was never opened.
 * `ended`: the peer ended or reset it.
 */
export type CloseCause = 'reset' | 'skipped' | 'ended'

export class ClosedStreams {
  private readonly resets = new Set<number>()
  /** Highest ID evicted from `resets`. Any stream up to this ID may have been reset by us. */
  private evictedId = 0
  private readonly gaps: (readonly [below: number, above: number])[] = []

  addReset(id: number): void {
    this.resets.add(id)
    if (this.resets.size <= RESETS_MAX) return
    const oldest = this.resets.values().next().value!
    this.resets.delete(oldest)
    this.evictedId = Math.max(this.evictedId, oldest)
  }

  /** Records that the peer skipped the IDs between `below` and `above`. */
  addGap(below: number, above: number): void {
    if (this.gaps.push([below, above]) > GAPS_MAX) this.gaps.shift()
  }

  closeCause(id: number): CloseCause {
    if (id <= this.evictedId || this.resets.has(id)) return 'reset'
    return this.gaps.some(([below, above]) => below < id && id < above) ? 'skipped' : 'ended'
  }
}
