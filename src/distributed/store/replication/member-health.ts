/** Decides whether a member of a group does its job: it has a leader, and has caught up. */
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'

/** Election timeouts for which a trouble must last, and the least time in ms. An ordinary election is over sooner. */
const GRACE_TIMEOUTS = 4
const GRACE_MS_MIN = 2_000

export const MEMBER_TROUBLES = {
  waiting: (noun: string) =>
    `it belongs to no ${noun} yet: run "putnext cluster add" with it, or "putnext cluster found" for a new ${noun}`,
  removed: (noun: string) =>
    `it was removed from its ${noun}: stop it, or delete its directory and add it again`,
  'no-leader': (noun: string) =>
    `the ${noun} has no leader: this member reaches no majority, or was removed; see "putnext cluster members"`,
  behind: () => 'it has not caught up with its leader; see "putnext cluster members"',
} as const

export type MemberTrouble = keyof typeof MEMBER_TROUBLES

export interface MemberFacts {
  readonly isWaiting: boolean
  /** Whether the latest membership in its log has it, with or without a vote. */
  readonly isListed: boolean
  readonly hasLeader: boolean
  /** Whether its disk has lost entries or votes that no leader has restored yet. */
  readonly hasLost: boolean
  readonly applied: number
  /** The highest commit index that it has heard of. */
  readonly committed: number
}

export class MemberHealth {
  private readonly graceMs: number
  /** The commit index at the last two samples. A member has caught up if it has applied the earlier one. */
  private due: readonly [earlier: number, later: number] | null = null
  /** When a trouble begins to count; null while there is none. A member that has just started gets no grace. */
  private countsAt: Instant | null = 0 as Instant

  constructor(electionMs: number) {
    this.graceMs = Math.max(GRACE_MS_MIN, GRACE_TIMEOUTS * electionMs)
  }

  /** Call it about once a second. @param facts - null while the member reopens its log */
  sample(facts: MemberFacts | null, now: Instant): void {
    if (facts !== null && facts.committed > 0) this.due = [this.due?.[1] ?? facts.committed, facts.committed]
    this.problemAt(facts, now)
  }

  problemAt(facts: MemberFacts | null, now: Instant): MemberTrouble | null {
    const trouble = facts === null ? 'behind' : this.problemIn(facts)
    this.countsAt = trouble === null ? null : (this.countsAt ?? after(now, milliseconds(this.graceMs)))
    return this.countsAt !== null && now >= this.countsAt ? trouble : null
  }

  private problemIn(facts: MemberFacts): MemberTrouble | null {
    const { isWaiting, isListed, hasLeader, hasLost, applied, committed } = facts
    if (isWaiting) return 'waiting'
    if (!hasLeader) return isListed || hasLost || applied === 0 ? 'no-leader' : 'removed'
    return !isListed || hasLost || applied < (this.due?.[0] ?? committed) ? 'behind' : null
  }
}
