/** Decides when a watched lab's nodes report their plumbing, so that past moments have it, too. */

/** Shortest interval between two reports of one node, in µs. */
const ROUND_US_MIN = 1_000_000
/** Shortest mean interval between two reports of the whole lab, in µs. */
const SLOT_US_MIN = 100_000

export class PlumbingSchedule {
  private readonly nodes: readonly string[]
  private readonly slotUs: number
  /** Number of the last turn that was taken; null before the first. */
  private last: number | null = null

  constructor(nodes: readonly string[]) {
    this.nodes = nodes
    this.slotUs = Math.max(SLOT_US_MIN, ROUND_US_MIN / Math.max(1, nodes.length))
  }

  /** @returns the nodes whose turn has come since the last call, each once at most */
  due(nowUs: number): string[] {
    const { nodes } = this
    const turn = Math.floor(nowUs / this.slotUs)
    const count = Math.min(nodes.length, turn - (this.last ?? turn - ROUND_US_MIN / SLOT_US_MIN))
    this.last = turn
    return Array.from({ length: count }, (_, back) => nodes.at((turn - back) % nodes.length)!)
  }
}
