/** Finds a way to the leader through another member, for a client whose own link to the leader is broken. */
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { SocketHost } from '../../rpc/index.ts'
import type { MemberInfo } from '../protocol/store-types.ts'
import type { GroupApi } from '../replication/group-api.ts'
import { type LineOwner, MemberConnection } from './member-connection.ts'

/**
 * Least time for which a member is silent while another names it as the leader, in ms and in round trips. The members
 * notice a dead leader sooner.
 */
const UNRESPONSIVE_MS = 1_500
const UNRESPONSIVE_ROUND_TRIPS = 12
/** Least time between two attempts, in ms. */
const RETRY_MS = 250
/** How long the leader counts as unreachable after a member has named it, in ms. */
const LEADER_HINT_MS = 4_000

export class Detour<Api extends GroupApi> {
  private readonly host: SocketHost
  private readonly owner: LineOwner<Api>
  /** The way that is being tried. */
  private candidate: MemberConnection<Api> | null = null
  private triedAt = 0 as Instant
  private neededUntil = 0 as Instant

  constructor(host: SocketHost, owner: LineOwner<Api>) {
    this.host = host
    this.owner = owner
  }

  /** True while the group has a leader that answers by no way. */
  get isNeeded(): boolean {
    return this.host.runtime.clock.now() < this.neededUntil
  }

  /**
   * Call it when a follower names its leader. The owner gets the leader's reply, as from any line.
   * @param connection - the line that should reach the leader
   */
  tryVia(follower: MemberConnection<Api>, leader: MemberInfo, connection: MemberConnection<Api>): void {
    const now = this.host.runtime.clock.now()
    const timeoutMs = Math.max(
      UNRESPONSIVE_MS,
      UNRESPONSIVE_ROUND_TRIPS * Math.max(follower.roundTripMs, connection.roundTripMs),
    )
    if (connection.unansweredMs < timeoutMs) return
    this.neededUntil = after(now, milliseconds(LEADER_HINT_MS))
    if (now < after(this.triedAt, milliseconds(RETRY_MS))) return
    const { candidate: trial } = this
    const isSameRelay = trial?.relay?.endpoint === follower.endpoint
    if (trial?.relay?.member !== leader.id || (!isSameRelay && trial.unansweredMs >= timeoutMs)) {
      trial?.close()
      const { address, port, id: member } = leader
      this.candidate = new MemberConnection(this.host, { address, port }, this.owner, {
        endpoint: follower.endpoint,
        member,
      })
    } else if (!isSameRelay) return
    this.triedAt = now
    void this.candidate!.poll()
  }

  /** Ends the search. @param found - the line on which the leader has answered; it is the owner's from now on */
  end(found: MemberConnection<Api> | null): void {
    if (this.candidate !== found) this.candidate?.close()
    this.candidate = null
    this.neededUntil = 0 as Instant
  }
}
