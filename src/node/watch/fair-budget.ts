/**
 * A budget that flows share. A flow may spend only while it has spent less than is left for all: the dynamic threshold
 * of Choudhury and Hahne. So one busy flow gets half, two get a third each, and a quiet one always finds room.
 */

/** Fixed-point value of one item. Spending fades by fractions. */
const ITEM = 256
/** Shortest time between two refills, in µs. */
const REFILL_US = 20_000
/** A flood gets its items back this many times more slowly. Its samples tell little, and each takes the node's time. */
const FLOOD_SLOWDOWN = 5

export interface BudgetSize {
  /** Items that all flows together can spend at once. */
  readonly burst: number
  /** Items that come back in a second while all is spent. */
  readonly perSecond: number
}

export class FairBudget {
  private readonly size: BudgetSize
  private readonly spent: Int32Array
  /** Items that each flow was refused since the last refill. More than half a burst is a flood. */
  private readonly refused: Int32Array
  /** The flows that have spent something are the first `activeCount`. */
  private readonly active: Int32Array
  private activeCount = 0
  private remaining: number
  private refilledUs: number

  constructor(size: BudgetSize, flows: number, nowUs: number) {
    this.size = size
    this.spent = new Int32Array(flows)
    this.refused = new Int32Array(flows)
    this.active = new Int32Array(flows)
    this.remaining = size.burst * ITEM
    this.refilledUs = nowUs
  }

  /** Spends one item. @returns false if the flow has had its share */
  admits(flow: number): boolean {
    if (this.spent[flow]! + ITEM > this.remaining) {
      this.refused[flow]!++
      return false
    }
    if (this.spent[flow] === 0) this.active[this.activeCount++] = flow
    this.spent[flow]! += ITEM
    this.remaining -= ITEM
    return true
  }

  /** Lets the spending of all flows fade, by the time since the last refill. */
  refill(nowUs: number): void {
    if (nowUs - this.refilledUs < REFILL_US) return
    const { spent, refused, active, activeCount, size } = this
    const back = ((nowUs - this.refilledUs) / 1e6) * size.perSecond
    this.refilledUs = nowUs
    this.remaining = size.burst * ITEM
    this.activeCount = 0
    for (let at = 0; at < activeCount; at++) {
      const flow = active[at]!
      spent[flow]! *=
        size.burst / (size.burst + (refused[flow]! > size.burst / 2 ? back / FLOOD_SLOWDOWN : back))
      this.remaining -= spent[flow]!
      if (spent[flow] !== 0) active[this.activeCount++] = flow
    }
    refused.fill(0)
  }
}
