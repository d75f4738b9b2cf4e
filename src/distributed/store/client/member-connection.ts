/** A client's connection to one address of a group, and its queries for the members there. */
import { parseAddress } from '../../../stack/base/address/address.ts'
import { backoff } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { checkedClient } from '../../rpc/client/checked-client.ts'
import { type RpcClient, RpcError, type SocketHost } from '../../rpc/index.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import { MemberStage, type MembersReply, type StoreV1Client } from '../protocol/store-types.ts'
import type { GroupApi, GroupApiOf } from '../replication/group-api.ts'
import { type ForeignStore, type MemberAddress, notMember } from './identity.ts'

/** Least time after which an unanswered query is repeated on a new connection, in ms. */
const REDIAL_MS = 250
/** Round trips that a query may take: TCP, the probe for TLS, TLS and the answer, with room to spare. */
const REDIAL_ROUND_TRIPS = 6
/** Longest wait before a new connection to a member that has proved slow, and how long that proof counts, in ms. */
const SLOW_REDIAL_MS_MAX = 4_000
const SLOW_FOR_MS = 10_000
/** First and longest pause between connections to an address that serves another store or none, in ms. */
const BACKOFF_MS = 100
const BACKOFF_MS_MAX = 1_000
/** Longest time without a query that does not interrupt an absence, in ms. A member may have run meanwhile. */
const QUERY_GAP_MS = 6_000
/** Interval at which a name is resolved again while the member there knows no leader, in ms. */
const RESOLVE_MS = 5_000

/** The RPC program of a group. */
export interface GroupProgram<Api extends GroupApi> {
  readonly apiOf: GroupApiOf<Api>
  /** Asks another group how it is related to the client's. Without it, no group has a successor. */
  kindOf?(api: Api, used: readonly bigint[]): Promise<ForeignStore['kind']>
  /** Rewords the error of a first connection. */
  readonly reword?: (error: unknown) => unknown
}

/** The link that a line belongs to. */
export interface LineOwner<Api extends GroupApi> {
  readonly program: GroupProgram<Api>
  /** Ids of the stores that it has used, the present one first; empty until it has found one. */
  readonly usedClusters: readonly bigint[]
  readonly current: MemberConnection<Api>
  /** True if the reply comes from another store, false if from this one, and null if it does not say. */
  isForeign(reply: MembersReply): boolean | null
  /** Called with each answer to a query that does not come from another store. */
  onReply(connection: MemberConnection<Api>, reply: MembersReply): void
  /** Called when a line has found no member of the store. */
  onMiss(connection: MemberConnection<Api>): void
}

/** A member that relays a line's connections. */
interface ConnectionRelay {
  readonly endpoint: MemberAddress
  /** Id of the member at the far end. */
  readonly member: bigint
}

interface Connection<Api> {
  readonly client: RpcClient
  readonly api: Api
  readonly openedAt: Instant
  /** The answer that passed the last check. */
  membersReply: MembersReply | null
}

export class MemberConnection<Api extends GroupApi = StoreV1Client> {
  readonly endpoint: MemberAddress
  /** Null for a direct line. */
  readonly relay: ConnectionRelay | null
  /** Estimated round trip, in ms; 0 before the first answer. */
  roundTripMs = 0
  /** When the address last turned out to have no member of the store; null if it has answered since, or may be one. */
  missedAt: Instant | null = null
  /** The other store that answered then. */
  foreign: ForeignStore | null = null
  /** When a server that may be a member last answered here. */
  repliedAt: Instant | null = null
  /** Whether that server was certainly a member. */
  isMember = false
  /** When the first of the queries began that have found no member, up to `missedAt`. */
  private absentSince = 0 as Instant
  /** When the first query since the last answer began. */
  private unansweredSince: Instant | null = null
  private readonly host: SocketHost
  private readonly owner: LineOwner<Api>
  private connection: Connection<Api> | null = null
  /** The connection with the pending query. */
  private queried: Connection<Api> | null = null
  /** An earlier connection whose query is still awaited, since the member may be slow or distant. */
  private overdue: Connection<Api> | null = null
  private readonly redial = new Timer(() => this.markOverdue())
  /** Failed checks in a row, and when the last one failed. */
  private refusals = 0
  private refusedAt = 0 as Instant
  /** The time that the previous query took, in ms. */
  private queryMs = Number.POSITIVE_INFINITY
  /** The wait before a new connection that late answers call for, and when it lapses. */
  private slow = { redialMs: 0, until: 0 as Instant }
  private isClosed = false

  constructor(
    host: SocketHost,
    endpoint: MemberAddress,
    owner: LineOwner<Api>,
    relay: ConnectionRelay | null = null,
  ) {
    this.relay = relay
    this.host = host
    this.endpoint = endpoint
    this.owner = owner
  }

  private get now(): Instant {
    return this.host.runtime.clock.now()
  }

  /** Calls through it reach only the owner's store, once the owner has one. */
  get api(): Api {
    return this.open().api
  }

  /** Whether the last connection failed its check. */
  get isRefused(): boolean {
    return this.refusals > 0
  }

  /** How long the address is known to have had no member, in ms. */
  get absentMs(): number {
    return this.missedAt === null ? 0 : (this.missedAt - this.absentSince) / 1_000
  }

  /** How long queries have gone without an answer, in ms. */
  get unansweredMs(): number {
    return this.unansweredSince === null ? 0 : (this.now - this.unansweredSince) / 1_000
  }

  /** Pause before the next connection, in ms. It grows with each failed check. */
  get backOffMs(): number {
    return this.refusals === 0 ? 0 : backoff(BACKOFF_MS, BACKOFF_MS_MAX, this.refusals - 1)
  }

  /** Makes the link's first connection, whose calls wait for a server that restarts. @throws RpcError */
  async connect(timeoutMs: number | undefined): Promise<void> {
    const startedAt = this.now
    const connection = this.open({ persistent: true, ...(timeoutMs === undefined ? {} : { timeoutMs }) })
    await connection.client.ready()
    this.roundTripMs ||= (this.now - startedAt) / 1_000
  }

  private open(options?: { readonly persistent: boolean; readonly timeoutMs?: number }): Connection<Api> {
    if (this.connection !== null && (this.isClosed || !this.connection.client.isClosed))
      return this.connection
    const { relay, endpoint, owner } = this
    const { address, port } = relay?.endpoint ?? endpoint
    const relayedTo =
      relay === null
        ? undefined
        : { address: endpoint.address, group: owner.usedClusters[0]!, member: relay.member }
    const { apiOf } = this.owner.program
    const settings = { address, port, relayedTo, persistent: false, serverRule: RAFT_RULE, ...options }
    const client = checkedClient(this.host, settings, async server => {
      if (this.owner.usedClusters.length > 0) opened.membersReply = await this.check(apiOf(server))
    })
    const opened: Connection<Api> = { client, api: apiOf(client), openedAt: this.now, membersReply: null }
    if (this.isClosed) client.close()
    return (this.connection = opened)
  }

  /** @throws StackError unless the server is a member of the owner's store */
  private async check(api: Api): Promise<MembersReply> {
    const reply = await this.query(api)
    const isOther = this.owner.isForeign(reply)
    if (isOther !== true) this.recordReply(isOther === false)
    if (isOther === false) return reply
    const { cluster } = reply
    const { program, usedClusters: used } = this.owner
    const kind = isOther && cluster !== 0n ? ((await program.kindOf?.(api, used)) ?? 'unrelated') : null
    this.refusals++
    this.refusedAt = this.now
    if (isOther) this.recordMiss(kind === null ? null : { endpoint: this.endpoint, cluster, kind })
    else this.owner.onReply(this, reply)
    throw notMember(reply, REFUSED)
  }

  private recordReply(isMember: boolean): void {
    this.repliedAt = this.now
    this.unansweredSince = null
    this.isMember = isMember
    this.missedAt = this.foreign = null
    if (isMember) this.refusals = 0
  }

  /** @param sentAt - since when the address has been silent */
  private recordMiss(foreign: ForeignStore | null, sentAt = this.now): void {
    const isNew = this.missedAt === null || sentAt > after(this.missedAt, milliseconds(QUERY_GAP_MS))
    if (isNew || sentAt < this.absentSince)
      this.absentSince = Math.max(sentAt, this.repliedAt ?? 0) as Instant
    this.missedAt = this.now
    this.isMember = false
    this.foreign = foreign
    this.owner.onMiss(this)
  }

  private async query(api: Api): Promise<MembersReply> {
    const startedAt = this.now
    const reply = await api.members()
    const ms = Math.max(1, this.now - startedAt) / 1_000
    // A member holds its answer back during an election.
    if (this.roundTripMs > 0 && isLeaderless(reply)) return reply
    // One late answer must not delay the next failover, but two show that the link has become slow.
    this.roundTripMs = Math.min(ms, this.queryMs)
    this.queryMs = ms
    return reply
  }

  /** Asks for the members, unless a query is pending. The owner gets the result. */
  async poll(): Promise<void> {
    const { backOffMs: restMs, now: sentAt } = this
    if (this.queried !== null || this.isClosed || this.now < after(this.refusedAt, milliseconds(restMs)))
      return
    this.unansweredSince ??= sentAt
    const before = this.connection
    const connection = (this.queried = this.open())
    const roundTripMs = Math.max(this.roundTripMs, this.owner.current.roundTripMs)
    const redialMs = Math.max(REDIAL_MS, REDIAL_ROUND_TRIPS * roundTripMs, this.slowRedialMs)
    this.host.runtime.timers.arm(this.redial, after(this.now, milliseconds(redialMs)))
    try {
      // The check of a new connection is itself a query.
      if (connection !== before) await connection.client.ready()
      const reply = (connection !== before && connection.membersReply) || (await this.query(connection.api))
      const elapsedMs = (this.now - sentAt) / 1_000
      if (elapsedMs > REDIAL_MS) this.recordSlowReply(elapsedMs)
      this.onReply(connection, reply)
    } catch (error) {
      this.onError(connection, error, sentAt)
    }
  }

  private get slowRedialMs(): number {
    return this.now < this.slow.until ? this.slow.redialMs : 0
  }

  /**
   * A late answer shows that the connection works, and that the member may be overloaded. New connections would add
   * handshakes to its load. Prompt answers in between do not count, since a member that lacks CPU time runs in bursts.
   */
  private recordSlowReply(elapsedMs: number): void {
    const redialMs = Math.min(SLOW_REDIAL_MS_MAX, 2 * elapsedMs)
    if (2 * redialMs < this.slowRedialMs) return
    const until = after(this.now, milliseconds(SLOW_FOR_MS))
    this.slow = { redialMs: Math.max(redialMs, this.slowRedialMs), until }
  }

  /** Lets the next query take a new connection, since TCP's retransmission backoff keeps growing on this one. */
  private markOverdue(): void {
    if (this.queried === null || this.owner.current === this) return
    if (this.overdue === null) this.overdue = this.queried
    else this.queried.client.close()
    this.connection = this.queried = null
  }

  private onReply(connection: Connection<Api>, reply: MembersReply): void {
    if (connection !== this.connection && connection !== this.overdue) return
    for (const other of [this.connection, this.overdue]) if (other !== connection) other?.client.close()
    this.connection = connection
    this.overdue = this.queried = null
    this.host.runtime.timers.cancel(this.redial)
    // The connection was made before the owner had a store. The next one is checked.
    const isOther = this.owner.isForeign(reply)
    if (isOther === true) return this.drop()
    this.recordReply(isOther === false || reply.cluster !== 0n)
    this.owner.onReply(this, reply)
    if (isLeaderless(reply) && this.mayHaveMoved(connection)) this.drop()
  }

  /** Whether to resolve the name again. The server may be a removed member, and the name that of its replacement. */
  private mayHaveMoved({ client, openedAt }: Connection<Api>): boolean {
    const isOld = this.now > after(openedAt, milliseconds(RESOLVE_MS))
    return isOld && client.outstanding === 0 && parseAddress(this.endpoint.address) === null
  }

  private onError(connection: Connection<Api>, error: unknown, sentAt: Instant): void {
    if (connection === this.overdue) this.overdue = null
    else if (connection !== this.queried) return
    else {
      this.queried = null
      this.host.runtime.timers.cancel(this.redial)
    }
    if (connection !== this.connection || this.owner.current !== this) connection.client.close()
    const causes = causeChain(error)
    if (causes.includes(REFUSED)) return
    // A server that fails or denies the query may be a member.
    const isAlive = causes.some(
      one => one instanceof RpcError && (one.outcome === 'answered' || one.code === 'ERR_ACCESS'),
    )
    this.refusals = 0
    if (isAlive) this.recordReply(false)
    else this.recordMiss(null, sentAt)
  }

  /** Ends the connections, and with them the calls in progress. */
  drop(): void {
    const connections = [this.connection, this.overdue]
    this.connection = this.overdue = this.queried = this.unansweredSince = null
    this.host.runtime.timers.cancel(this.redial)
    for (const connection of connections) connection?.client.close()
  }

  /** Drops what was found here, because the owner has moved to another store. */
  reset(): void {
    this.drop()
    this.refusals = 0
    this.missedAt = this.foreign = null
  }

  close(): void {
    this.isClosed = true
    this.drop()
  }
}

export const keyOfEndpoint = ({ address, port }: MemberAddress): string => `${address} ${port}`

const isLeaderless = ({ stage, members }: MembersReply): boolean =>
  stage === MemberStage.FOLLOWING && !members.some(one => one.leads)

/** Marks the failure of a check that has recorded its result. */
const REFUSED = new Error('not a member of this store')

const causeChain = (error: unknown): unknown[] =>
  error instanceof Error ? [error, ...causeChain(error.cause)] : []
