/** Decides whether a member of a group does its job: it has a leader, and has caught up. */
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'

/** Election timeouts for which a problem must last, and the least time in ms. An ordinary election is over sooner. */
const GRACE_TIMEOUTS = 4
const GRACE_MS_MIN = 2_000

export const MEMBER_PROBLEMS = {
  waiting: (noun: string) =>
    `it belongs to no ${noun} yet: run "putnext cluster add" with it, or "putnext cluster found" for a new ${noun}`,
  removed: (noun: string) =>
    `it was removed from its ${noun}: stop it, or delete its directory and add it again`,
  'no-leader': (noun: string) =>
    `the ${noun} has no leader: this member reaches no majority, or was removed; see "putnext cluster members"`,
  behind: () => 'it has not caught up with its leader; see "putnext cluster members"',
} as const

export type MemberProblem = keyof typeof MEMBER_PROBLEMS

export interface HealthSample {
  readonly isWaiting: boolean
  /** Whether the latest membership in its log has it, with or without a vote. */
  readonly isListed: boolean
  readonly hasLeader: boolean
  /** Whether its disk has lost entries or votes that no leader has restored yet. */
  readonly hasLost: boolean
  readonly applied: number
  /** The highest commit index that it has received. */
  readonly committed: number
}

export class MemberHealth {
  private readonly graceMs: number
  /** The commit index at the last two samples. A member has caught up if it has applied the earlier one. */
  private due: readonly [earlier: number, later: number] | null = null
  /** When a problem begins to count; null while there is none. A member that has just started gets no grace. */
  private graceEndsAt: Instant | null = 0 as Instant

  constructor(electionMs: number) {
    this.graceMs = Math.max(GRACE_MS_MIN, GRACE_TIMEOUTS * electionMs)
  }

  /** Call it about once a second. @param sample - null while the member reopens its log */
  sample(sample: HealthSample | null, now: Instant): void {
    if (sample !== null && sample.committed > 0)
      this.due = [this.due?.[1] ?? sample.committed, sample.committed]
    this.problemAt(sample, now)
  }

  problemAt(sample: HealthSample | null, now: Instant): MemberProblem | null {
    const problem = sample === null ? 'behind' : this.problemIn(sample)
    this.graceEndsAt = problem === null ? null : (this.graceEndsAt ?? after(now, milliseconds(this.graceMs)))
    return this.graceEndsAt !== null && now >= this.graceEndsAt ? problem : null
  }

  private problemIn(sample: HealthSample): MemberProblem | null {
    const { isWaiting, isListed, hasLeader, hasLost, applied, committed } = sample
    if (isWaiting) return 'waiting'
    if (!hasLeader) return isListed || hasLost || applied === 0 ? 'no-leader' : 'removed'
    return !isListed || hasLost || applied < (this.due?.[0] ?? committed) ? 'behind' : null
  }
}
