/** The members whose calls a member admits. */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import type { Clock } from '../../../stack/base/time.ts'
import type { LeaderReply, MembersReply } from '../protocol/store-types.ts'
import { MEMBERS } from '../raft/raft-types.ts'

/** Least time between two rounds of questions, in µs. */
const QUERY_INTERVAL_US = 2_000_000
/** How long the answers count, in µs. */
const REPORT_TTL_US = 60_000_000

/**
 * A member that was down may not know its leader, and cannot learn of it from the log while it refuses that
 * leader. So it asks the members that it knows for theirs.
 */
export class KnownMembers {
  private readonly clock: Clock
  private readonly query: (member: LeaderReply) => Promise<MembersReply>
  /** The last list of this member's own log, which also counts while that is being reopened. */
  private own: MembersReply | null = null
  private readonly reports = new Map<bigint, { readonly at: number; readonly report: MembersReply }>()
  /** The address from which each member last called. */
  private readonly senders = new BoundedMap<bigint, { readonly at: number; readonly address: string }>(
    2 * MEMBERS,
  )
  private queriedAt = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, query: (member: LeaderReply) => Promise<MembersReply>) {
    this.clock = clock
    this.query = query
  }

  /** @param report - from this member's log; null while that is closed */
  update(report: MembersReply | null): MembersReply | null {
    return (this.own = report ?? this.own)
  }

  addresses(): string[] {
    const now = this.clock.now()
    for (const [id, { at }] of this.reports) if (now > at + REPORT_TTL_US) this.reports.delete(id)
    const reported = [...this.reports.values()].flatMap(({ report }) => addressesIn(report))
    for (const [id, { at }] of this.senders)
      if (now > at + REPORT_TTL_US && !this.own?.members.some(one => one.id === id)) this.senders.delete(id)
    return [
      ...addressesIn(this.own),
      ...reported,
      ...[...this.senders.values()].map(({ address }) => address),
    ]
  }

  /**
   * A member with several links may call from another address than the log has. That one counts while the sender is a
   * member, or for a minute.
   */
  noteAddress(member: bigint, address: string): void {
    this.senders.setNewest(member, { at: this.clock.now(), address })
  }

  /** A member's place in this member's log, or else in another's. */
  endpointOf(member: bigint): LeaderReply | undefined {
    const lists = [this.own, ...[...this.reports.values()].map(({ report }) => report)]
    return lists.flatMap(report => report?.members ?? []).find(({ id }) => id === member)
  }

  /** Call it when a caller was refused. The answers come in time for a member's next attempt. */
  queryPeers(): void {
    const { own } = this
    const at = this.clock.now()
    if (own === null || at < this.queriedAt + QUERY_INTERVAL_US) return
    this.queriedAt = at
    for (const member of own.members.filter(({ id }) => id !== own.self))
      this.query(member).then(
        report => report.cluster === own.cluster && this.reports.set(member.id, { at, report }),
        () => {},
      )
  }
}

const addressesIn = (report: MembersReply | null): string[] =>
  report?.members.map(({ address }) => address) ?? []
