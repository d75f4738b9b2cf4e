/** Merges the steps of several members into causal order, from answers that arrive piecemeal. */
import type { ProgressReply, ProgressRequest, Step } from './election-types.ts'

export class ElectionTimeline {
  /** The largest time that any member reported. */
  private time = 0
  private queryTime = 0
  private readonly last = new Map<string, number>()
  private waiting: Step[] = []

  /**
   * Begins a round of queries, one per member. After receiving its query, a member stamps all new steps with a later
   * time.
   */
  beginQuery(): (member: string) => ProgressRequest {
    this.queryTime = this.time
    return member => ({ time: this.queryTime, after: this.last.get(member) ?? 0 })
  }

  /** @returns the steps whose order is final, unless a member that did not answer has earlier ones */
  merge(replies: ReadonlyMap<string, ProgressReply>): readonly Step[] {
    for (const [member, { steps }] of replies) {
      const last = steps.at(-1)
      if (last === undefined) continue
      this.waiting.push(...steps)
      this.last.set(member, last.time)
      this.time = Math.max(this.time, last.time)
    }
    this.waiting.sort((a, b) => a.time - b.time || a.member - b.member)
    const known = this.waiting.filter(({ time }) => time <= this.queryTime)
    this.waiting = this.waiting.slice(known.length)
    return known
  }

  /** Whether some steps are held back until the members are queried again. */
  get isWaiting(): boolean {
    return this.waiting.length > 0
  }
}
