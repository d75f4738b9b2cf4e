/**
 * The output of `lab up` while nodes start: one line per node in a small lab, a count in a large one, and the pending
 * nodes.
 */

/** Largest lab in which each node gets its own progress line. */
const SMALL_LAB = 12
/** Minimum interval between count updates, in ms. */
const COUNT_EVERY_MS = 1_000
/** Longest time without any output, in ms. */
const PROGRESS_MS = 5_000
const NAMED_MAX = 4

export class LabProgress {
  private readonly total: number
  private readonly log: (text: string) => void
  private readonly now: () => number
  /** Description of each node's pending step, in start order. */
  private readonly waiting = new Map<string, string>()
  private done = 0
  private reportedAt: number

  /** @param now - returns the time in milliseconds */
  constructor(total: number, report: (text: string) => void, now: () => number = () => performance.now()) {
    this.total = total
    this.log = report
    this.now = now
    this.reportedAt = now()
  }

  private report(text: string): void {
    this.reportedAt = this.now()
    this.log(text)
  }

  private get count(): string {
    return `${this.done} of ${this.total} nodes answer`
  }

  /** @param step - the awaited step, such as `n1 to answer` */
  begin(node: string, step: string): void {
    this.waiting.set(node, step)
  }

  /** @param text - the line printed for this node in a small lab */
  ready(node: string, text: string): void {
    this.waiting.delete(node)
    this.done++
    if (this.total <= SMALL_LAB) this.report(text)
    else if (this.done === this.total || this.now() - this.reportedAt >= COUNT_EVERY_MS)
      this.report(this.count)
  }

  /** Reports the pending nodes after a long silence. Call it periodically. */
  tick(): void {
    if (this.now() - this.reportedAt < PROGRESS_MS || this.waiting.size === 0) return
    const named = [...this.waiting.values()].slice(0, NAMED_MAX)
    const more = this.waiting.size - named.length
    this.report(`${this.count}; waiting for ${named.join(', ')}${more > 0 ? ` and ${more} more` : ''}`)
  }
}
