/**
 * The output of `lab up` while nodes start: a line for each in a small lab, a count in a large one, and the nodes that
 * it waits for.
 */

/** Up to here each node has a line of its own. */
const SMALL_LAB = 12
/** A count comes no more often than this. */
const COUNT_EVERY_MS = 1_000
/** Silence lasts no longer than this. */
const SILENCE_MS = 5_000
const NAMED_MAX = 4

export class LabProgress {
  private readonly total: number
  private readonly say: (text: string) => void
  private readonly now: () => number
  /** By node: what is waited for, in the order of its beginning. */
  private readonly waiting = new Map<string, string>()
  private done = 0
  private saidAt: number

  /** @param now - milliseconds */
  constructor(total: number, say: (text: string) => void, now: () => number = () => performance.now()) {
    this.total = total
    this.say = say
    this.now = now
    this.saidAt = now()
  }

  private report(text: string): void {
    this.saidAt = this.now()
    this.say(text)
  }

  private get count(): string {
    return `${this.done} of ${this.total} nodes answer`
  }

  /** @param what - as `n1 to answer` */
  begin(node: string, what: string): void {
    this.waiting.set(node, what)
  }

  /** @param text - said of this node in a small lab */
  ready(node: string, text: string): void {
    this.waiting.delete(node)
    this.done++
    if (this.total <= SMALL_LAB) this.report(text)
    else if (this.done === this.total || this.now() - this.saidAt >= COUNT_EVERY_MS) this.report(this.count)
  }

  /** To be called now and then. */
  tick(): void {
    if (this.now() - this.saidAt < SILENCE_MS || this.waiting.size === 0) return
    const named = [...this.waiting.values()].slice(0, NAMED_MAX)
    const more = this.waiting.size - named.length
    this.report(`${this.count}; waiting for ${named.join(', ')}${more > 0 ? ` and ${more} more` : ''}`)
  }
}
