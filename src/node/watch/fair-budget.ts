/**
 * A budget that flows share. A flow may spend only while it has spent less than is left for all: the dynamic threshold
 * of Choudhury and Hahne. So one busy flow gets half, two get a third each, and a quiet one always finds room.
 */

/** Fixed-point value of one item. Spending fades by fractions. */
const ITEM = 256
/** Shortest time between two refills, in µs. */
const REFILL_US = 20_000

export interface BudgetSize {
  /** Items that all flows together can spend at once. */
  readonly burst: number
  /** Items that come back in a second while all is spent. */
  readonly perSecond: number
}

export class FairBudget {
  private readonly size: BudgetSize
  private readonly spent: Int32Array
  private left: number
  private refilledUs: number

  constructor(size: BudgetSize, flows: number, nowUs: number) {
    this.size = size
    this.spent = new Int32Array(flows)
    this.left = size.burst * ITEM
    this.refilledUs = nowUs
  }

  /** Spends one item. @returns false if the flow has had its share */
  admits(flow: number): boolean {
    if (this.spent[flow]! + ITEM > this.left) return false
    this.spent[flow]! += ITEM
    this.left -= ITEM
    return true
  }

  /** Lets the spending of all flows fade, by the time since the last refill. */
  refill(nowUs: number): void {
    if (nowUs - this.refilledUs < REFILL_US) return
    const { spent, size } = this
    const kept = size.burst / (size.burst + ((nowUs - this.refilledUs) / 1e6) * size.perSecond)
    this.refilledUs = nowUs
    this.left = size.burst * ITEM
    for (let flow = 0; flow < spent.length; flow++) {
      if (spent[flow] === 0) continue
      spent[flow]! *= kept
      this.left -= spent[flow]!
    }
  }
}
