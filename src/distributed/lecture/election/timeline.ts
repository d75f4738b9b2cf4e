/** Merges the steps of several members into causal order, from answers that arrive piecemeal. */
import type { ProgressReply, ProgressRequest, Step } from './election-types.ts'

export class ElectionTimeline {
  /** The largest time that any member reported. */
  private time = 0
  private asked = 0
  private readonly last = new Map<string, number>()
  private waiting: Step[] = []

  /**
   * Begins a round of queries, one per member. After receiving its query, a member stamps all new steps with a later
   * time.
   */
  ask(): (member: string) => ProgressRequest {
    this.asked = this.time
    return member => ({ time: this.asked, after: this.last.get(member) ?? 0 })
  }

  /** @returns the steps whose order is final, unless a member that did not answer has earlier ones */
  take(answers: ReadonlyMap<string, ProgressReply>): readonly Step[] {
    for (const [member, { steps }] of answers) {
      const last = steps.at(-1)
      if (last === undefined) continue
      this.waiting.push(...steps)
      this.last.set(member, last.time)
      this.time = Math.max(this.time, last.time)
    }
    this.waiting.sort((a, b) => a.time - b.time || a.member - b.member)
    const known = this.waiting.filter(({ time }) => time <= this.asked)
    this.waiting = this.waiting.slice(known.length)
    return known
  }

  /** Whether some steps are held back until the members are queried again. */
  get isWaiting(): boolean {
    return this.waiting.length > 0
  }
}
