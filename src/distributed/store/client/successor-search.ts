/**
 * Judges the other stores that a link finds while its own does not answer. The link moves to one only if that succeeds
 * its own, and none of the addresses that it knows has had a member of its own for a while.
 */
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { GroupApi } from '../replication/group-api.ts'
import { ABSENT_MS, type ForeignStore } from './identity.ts'
import type { MemberConnection } from './member-connection.ts'

/** Time without an answer of the successor after which a search begins anew, in ms. */
const SEARCH_GAP_MS = 6_000

export class SuccessorSearch<Api extends GroupApi> {
  private readonly connections: ReadonlyMap<string, MemberConnection<Api>>
  private readonly followsSuccessors: boolean
  /** Since when a successor has answered and no member has, and when the successor last did. */
  private seen: { readonly since: Instant; readonly at: Instant } | null = null

  /** @param connections - the link's own table, which changes */
  constructor(connections: ReadonlyMap<string, MemberConnection<Api>>, followsSuccessors: boolean) {
    this.connections = connections
    this.followsSuccessors = followsSuccessors
  }

  /** Call when a member of the link's store has answered. */
  end(): void {
    this.seen = null
  }

  /**
   * Call when a line has found no member.
   * @returns the line of the successor to move to; `undecided` if one answers, but members may yet return
   */
  successorAfterMiss(
    missed: MemberConnection<Api>,
    now: Instant,
  ): MemberConnection<Api> | 'undecided' | null {
    const { seen } = this
    const connections = [...this.connections.values()]
    const successor = [missed, ...connections].find(connection => connection.foreign?.kind === 'successor')
    if (successor === undefined || !this.followsSuccessors) return null
    // The results of an earlier search say nothing about the members now.
    const isSameSearch = seen !== null && now < after(seen.at, milliseconds(SEARCH_GAP_MS))
    if (!isSameSearch && successor !== missed) return null
    const since = isSameSearch ? seen.since : successor.missedAt!
    this.seen = { since, at: successor.missedAt! }
    // Members that restart refuse connections for a moment, and there is no way back from a successor.
    const isGone = (connection: MemberConnection<Api>): boolean =>
      connection.foreign?.cluster === successor.foreign!.cluster || connection.absentMs >= ABSENT_MS
    if (!this.isMissingSince(since) || !connections.every(isGone)) return 'undecided'
    this.end()
    return successor
  }

  /** True if each address was queried at or after `since`, and none had a member of the store. */
  isMissingSince(since: Instant): boolean {
    return [...this.connections.values()].every(({ missedAt }) => missedAt !== null && missedAt >= since)
  }

  /**
   * Returns one of the other stores if only such answer, and the link will not move to any of them.
   * @param since - when the call began
   * @param isLast - the call has no time left, so addresses that are silent and stores that are empty count too
   */
  foreignStoreInstead(since: Instant, isLast: boolean): ForeignStore | null {
    const connections = [...this.connections.values()]
    const foreignStores = connections.flatMap(({ foreign, missedAt }) =>
      foreign && missedAt! >= since ? [foreign] : [],
    )
    const awaits = (awaitedKind: ForeignStore['kind']): boolean =>
      this.followsSuccessors && foreignStores.some(({ kind }) => kind === awaitedKind)
    if (foreignStores.length === 0 || awaits('successor') || awaits('loading')) return null
    const isLost = isLast
      ? connections.every(({ repliedAt: answeredAt }) => answeredAt === null || answeredAt < since)
      : !awaits('unloaded') && this.isMissingSince(since)
    return isLost ? foreignStores[0]! : null
  }
}
