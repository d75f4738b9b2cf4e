/**
 * Detects that this member was removed from its store. The leader sends nothing to a removed member, so the member has
 * to ask the others.
 */

import { RpcClient, type SocketHost } from '../../../../distributed/rpc/index.ts'
import { RAFT_RULE } from '../../../../distributed/store/protocol/port.ts'
import {
  type MemberInfo,
  MemberStage,
  type MembersReply,
  StoreV1Client,
} from '../../../../distributed/store/protocol/store-types.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'

/** Interval between checks for a leader, in ms. */
const CHECK_MS = 200
/** Longest wait for another member, in ms. It includes the four round trips of a new connection with TLS. */
const QUERY_MS = 5_000

export class RemovalCheck {
  /**
   * Whether this member was removed. Cleared if it sees a leader again, since the removal may never have been
   * committed.
   */
  isRemoved = false
  onRemoved: () => void = () => {}
  private readonly host: SocketHost
  private readonly members: () => MembersReply
  private readonly timer = new Timer(() => this.check())
  private readonly querying = new Set<bigint>()
  private wasLeaderless = false

  /** @param members - returns this member's view of the members; throws while its store is being reopened */
  constructor(host: SocketHost, members: () => MembersReply) {
    this.host = host
    this.members = members
    this.arm()
  }

  private arm(): void {
    const { clock, timers } = this.host.runtime
    timers.arm(this.timer, after(clock.now(), milliseconds(CHECK_MS)))
  }

  /** @returns this member's member list if that shows no leader; otherwise null */
  private withoutLeader(): MembersReply | null {
    try {
      const own = this.members()
      if (!own.members.some(({ leads }) => leads)) return own
      this.isRemoved = false
    } catch {
      // The store is being reopened.
    }
    return null
  }

  private check(): void {
    this.arm()
    const own = this.withoutLeader()
    // Wait for a second leaderless check. By then most elections are over, and a leader that removed itself has
    // answered.
    if (own !== null && this.wasLeaderless && !this.isRemoved)
      for (const other of own.members)
        if (other.id !== own.self && !this.querying.has(other.id)) void this.query(other)
    this.wasLeaderless = own !== null
  }

  private async query({ id, address, port }: MemberInfo): Promise<void> {
    this.querying.add(id)
    let client: RpcClient | null = null
    try {
      const endpoint = { address, port, timeoutMs: QUERY_MS, serverRule: RAFT_RULE }
      client = await RpcClient.connect(this.host, {
        ...endpoint,
        transport: 'tcp',
        lazy: true,
        persistent: false,
      })
      this.evaluate(await new StoreV1Client(client).members())
    } catch {
      // Retry at the next check.
    } finally {
      client?.close()
      this.querying.delete(id)
    }
  }

  /**
   * Decides from another member's member list whether this member was removed. Ignores followers, and leaders of
   * earlier terms: they may not know yet that this member was added.
   */
  private evaluate({ stage, cluster, term, members }: MembersReply): void {
    const own = this.withoutLeader()
    if (own === null || this.isRemoved || !this.timer.armed) return
    // After a restart without a leader, this member may not know its cluster ID.
    const isSameStore = own.cluster === 0n || own.cluster === cluster
    if (stage !== MemberStage.LEADING || !isSameStore || term < own.term) return
    this.isRemoved = members.every(({ id }) => id !== own.self)
    if (this.isRemoved) this.onRemoved()
  }

  close(): void {
    this.host.runtime.timers.cancel(this.timer)
  }
}
