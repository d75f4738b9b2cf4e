/**
 * A client's link to the current leader of a store or a state machine. If the leader does not answer while a caller
 * waits, the link asks the other members which one leads now. On a switch, calls in progress fail, and their callers
 * send them again. If only the client cannot reach the leader, another member relays its connection.
 *
 * The link knows its group by id, and each connection is checked against it.
 */

import { delay } from '../../../stack/base/delay.ts'
import { callGuarded } from '../../../stack/base/rethrow.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { asOldPeerError } from '../../rpc/unknown-procedure.ts'
import type { GroupWording } from '../protocol/group-wording.ts'
import { MemberStage, type MembersReply, StoreV1Client } from '../protocol/store-types.ts'
import type { GroupApi } from '../replication/group-api.ts'
import { formatEndpoint, kindOf, type MemberAddress, OtherStore, usedAfterMove } from './identity.ts'
import { type LeaderlessReason, LeaderlessTracker } from './leaderless.ts'
import { type GroupProgram, keyOfEndpoint, type LineOwner, MemberConnection } from './member-connection.ts'
import { Detour } from './relay-route.ts'
import { SuccessorSearch } from './successor-search.ts'
import { inStoreWording } from './unanswered.ts'

export type { MemberAddress }

/**
 * Least time without a reply from the leader before the other members are asked, in ms, by what the caller waits for:
 * an answer or a watched change. It is at least two round trips. It doubles each time the leader turns out to be
 * unchanged, so that clients do not burden a slow store with these queries.
 */
const REPLY_TIMEOUT_MS = { answer: 10, change: 1_000 } as const
const REPLY_TIMEOUT_MS_MAX = 2_000
/** Interval between queries for the leader while there is none. */
const REQUERY_MS = 4
/** Delay between attempts to reach the only member, or an address that has none, in ms. */
const RETRY_MS = 100
/** Interval at which the leader is asked for the members, so that an idle client keeps up with their changes, in ms. */
const REFRESH_MS = 2_000
/** Delay of an answer after which the round trip to a store on one node is measured again, in ms. */
const LATE_MS = 100
/** Time for which the leader must answer only at another of its addresses before the link moves there, in ms. */
const OTHER_ADDRESS_MS = 1_000
/** Most addresses besides the given ones. */
const LEARNED_MAX = 128

export type WaitsFor = keyof typeof REPLY_TIMEOUT_MS

export interface LeaderLinkOptions {
  /** Timeout of the first connection and its calls, in ms. */
  readonly timeoutMs?: number
  /** Id of the only store to use. Without it, the link uses the first store that answers, and its successors. */
  readonly cluster?: bigint
  /** Never moves to a successor of the first store. */
  readonly staysWithFirst?: boolean
}

const STORE_PROGRAM: GroupProgram<StoreV1Client> = {
  apiOf: rpc => new StoreV1Client(rpc),
  kindOf,
  reword: error => inStoreWording(error, 'read'),
}

export class LeaderLink<Api extends GroupApi = StoreV1Client> implements LineOwner<Api> {
  readonly program: GroupProgram<Api>
  /** The member that led at the last query. */
  current: MemberConnection<Api>
  usedClusters: readonly bigint[]
  /** Number of times the link has switched to another member. */
  moves = 0
  /** Called after the link has moved to a successor. */
  readonly onReplaced = new Set<() => void>()
  /** The leader's term. A member that claims to lead in an earlier term has not yet noticed that it was replaced. */
  private term = 0
  /** The member that led at the current address, and since when it has answered only at another. */
  private leader: { readonly id: bigint; elsewhereSince: Instant | null } | null = null
  private readonly host: SocketHost
  private readonly search: SuccessorSearch<Api>
  private readonly relayRoute: Detour<Api>
  private readonly connections = new Map<string, MemberConnection<Api>>()
  private readonly pinnedConnections = new Set<MemberConnection<Api>>()
  /** The addresses that the link was made with. They are never forgotten. */
  readonly seeds: readonly MemberConnection<Api>[]
  /** The members in the leader's last answer, or in a follower's before that. */
  private members: MembersReply['members'] = []
  private readonly waiting: Record<WaitsFor, number> = { answer: 0, change: 0 }
  private repliedAt: Instant
  /** Timeout multiplier. Doubles each time the member is slow to answer but is still the leader. */
  private timeoutFactor = 1
  private leaderless = new LeaderlessTracker()
  /** Whether the current member has led since the last refresh. */
  private isConfirmed = true
  private readonly timer = new Timer(() => this.check())
  private readonly refreshTimer = new Timer(() => this.refresh())
  private finding: Promise<boolean> | null = null
  private onFound: (isFound: boolean) => void = () => {}
  isClosed = false
  /** Whether the last member contacted belongs to no store yet. */
  isWaiting = false

  private constructor(
    host: SocketHost,
    program: GroupProgram<Api>,
    endpoints: readonly MemberAddress[],
    options: LeaderLinkOptions,
  ) {
    const { cluster, staysWithFirst = false } = options
    this.host = host
    this.program = program
    this.usedClusters = cluster === undefined ? [] : [cluster]
    this.search = new SuccessorSearch(this.connections, cluster === undefined && !staysWithFirst)
    this.relayRoute = new Detour(host, this)
    this.seeds = [...new Set(endpoints.map(endpoint => this.connectionTo(endpoint)))]
    this.current = this.seeds[0]!
    this.repliedAt = this.now
  }

  /** {@link connectTo} for a store. */
  static connect(
    host: SocketHost,
    endpoints: readonly MemberAddress[],
    options: LeaderLinkOptions = {},
  ): Promise<LeaderLink> {
    return LeaderLink.connectTo(host, STORE_PROGRAM, endpoints, options)
  }

  /**
   * @param endpoints - addresses of some members; the others are discovered from them
   * @throws RpcError if none of them is reachable; StoreRefusal `other-store` if none serves `cluster`, but one answers
   */
  static async connectTo<Api extends GroupApi>(
    host: SocketHost,
    program: GroupProgram<Api>,
    endpoints: readonly MemberAddress[],
    options: LeaderLinkOptions = {},
  ): Promise<LeaderLink<Api>> {
    const { timeoutMs, cluster } = options
    const link = new LeaderLink(host, program, endpoints, options)
    const reach = (connection: MemberConnection<Api>): Promise<MemberConnection<Api>> =>
      connection.connect(timeoutMs).then(() => connection)
    const [first, ...others] = link.seeds
    try {
      // Without an id, the order of the addresses decides which store is used.
      link.current = await (cluster === undefined
        ? others.reduce((before, connection) => before.catch(() => reach(connection)), reach(first!))
        : Promise.any(link.seeds.map(reach)))
    } catch (error) {
      const other = link.otherStore(link.repliedAt, true, false)
      link.close()
      const failure = error instanceof AggregateError ? error.errors[0] : error
      throw other ?? program.reword?.(failure) ?? failure
    }
    for (const connection of link.seeds) if (connection !== link.current) connection.drop()
    await link.find()
    return link
  }

  private get now(): Instant {
    return this.host.runtime.clock.now()
  }

  /** Id of the store; 0 until one has answered. */
  get cluster(): bigint {
    return this.usedClusters[0] ?? 0n
  }

  get endpoint(): MemberAddress {
    return this.current.endpoint
  }

  /** The store's members, as far as they are known, the current one first. */
  get endpoints(): readonly MemberAddress[] {
    const others = this.members.filter(one => keyOfEndpoint(one) !== keyOfEndpoint(this.endpoint))
    return [this.endpoint, ...others.map(({ address, port }) => ({ address, port }))]
  }

  get roundTripMs(): number {
    return this.current.roundTripMs
  }

  /** Why no leader serves this client; null if one may. */
  get leaderlessReason(): LeaderlessReason | null {
    return this.leaderless.reasonAt(this.now) ?? (this.relayRoute.isNeeded ? 'out-of-reach' : null)
  }

  /** True if the last query of each address found no member of the store. */
  get isMissing(): boolean {
    return this.search.isMissingSince(0 as Instant)
  }

  /** Adds an address at which a member may be. It is forgotten when a leader does not list it. */
  learn(endpoint: MemberAddress): void {
    if (this.isClosed) return
    this.connectionTo(endpoint)
    if (this.connections.size > this.seeds.length + LEARNED_MAX) this.dropConnection(this.learned[0]!)
  }

  private connectionTo({ address, port }: MemberAddress): MemberConnection<Api> {
    const key = keyOfEndpoint({ address, port })
    let connection = this.connections.get(key)
    if (connection === undefined)
      this.connections.set(key, (connection = new MemberConnection(this.host, { address, port }, this)))
    return connection
  }

  /** The lines that may be forgotten, the oldest first. */
  private get learned(): MemberConnection<Api>[] {
    return [...this.connections.values()].filter(
      connection => connection !== this.current && !this.seeds.includes(connection),
    )
  }

  private dropConnection(connection: MemberConnection<Api>): void {
    this.connections.delete(keyOfEndpoint(connection.endpoint))
    connection.close()
  }

  /** Calls the member that leads. */
  async call<T>(waitsFor: WaitsFor, action: (api: Api) => Promise<T>): Promise<T> {
    const { current, now: startedAt } = this
    if (this.waiting.answer + this.waiting.change === 0) this.repliedAt = startedAt
    this.waiting[waitsFor]++
    if (this.connections.size > 1) this.arm()
    try {
      const reply = await action(current.api)
      this.repliedAt = this.now
      this.timeoutFactor = 1
      this.search.end()
      current.missedAt = null
      this.recordLatency(current, waitsFor, (this.repliedAt - startedAt + 1) / 1_000)
      return reply
    } catch (error) {
      throw asOldPeerError(error, `the member at ${formatEndpoint(current.endpoint)}`)
    } finally {
      this.waiting[waitsFor]--
    }
  }

  /** Calls the member that leads now, on a connection that a switch to another leader does not end. */
  async callPinned<T>(action: (api: Api) => Promise<T>): Promise<T> {
    const connection = new MemberConnection(this.host, this.endpoint, this, this.current.relay)
    if (this.isClosed) connection.close()
    this.pinnedConnections.add(connection)
    try {
      return await action(connection.api)
    } finally {
      this.pinnedConnections.delete(connection)
      connection.close()
    }
  }

  /** A call's time includes the store's work, so only a query can show that the round trip has grown. */
  private recordLatency(connection: MemberConnection<Api>, waitsFor: WaitsFor, elapsedMs: number): void {
    connection.roundTripMs = Math.min(connection.roundTripMs, elapsedMs)
    const isLate = waitsFor === 'answer' && elapsedMs > LATE_MS + 2 * connection.roundTripMs
    if (isLate && !this.refreshTimer.armed) void connection.poll()
  }

  private get replyTimeoutMs(): number {
    const baseMs = this.waiting.answer > 0 ? REPLY_TIMEOUT_MS.answer : REPLY_TIMEOUT_MS.change
    return Math.max(2 * this.roundTripMs, Math.min(REPLY_TIMEOUT_MS_MAX, baseMs * this.timeoutFactor))
  }

  private arm(): void {
    if (this.isClosed || (this.timer.armed && this.waiting.answer === 0)) return
    const at = after(this.now, milliseconds(this.replyTimeoutMs))
    if (!this.timer.armed || at < this.timer.at) this.host.runtime.timers.arm(this.timer, at)
  }

  private check(): void {
    if (this.isClosed || this.waiting.answer + this.waiting.change === 0) return
    const dueAt = after(this.repliedAt, milliseconds(this.replyTimeoutMs))
    if (this.now < dueAt) return this.host.runtime.timers.arm(this.timer, dueAt)
    void this.find()
    this.arm()
  }

  private refresh(): void {
    if (this.isConfirmed) void this.current.poll()
    else void this.find()
    if (this.current.relay !== null) void this.connectionTo(this.endpoint).poll()
    this.isConfirmed = false
    this.armRefresh()
  }

  private armRefresh(): void {
    if (!this.refreshTimer.armed)
      this.host.runtime.timers.arm(this.refreshTimer, after(this.now, milliseconds(REFRESH_MS)))
  }

  /**
   * Looks for the member that leads. Asks all known members concurrently, so a dead one causes no delay; the first that
   * claims to lead is the leader. A late answer still counts.
   * @returns whether there is one
   */
  find(): Promise<boolean> {
    this.finding ??= new Promise<boolean>(resolve => {
      this.onFound = resolve
      for (const connection of this.connections.values()) void connection.poll()
      if (this.current.relay !== null) void this.current.poll()
      void delay(this.host.runtime, REQUERY_MS).then(() => resolve(false))
    }).finally(() => {
      this.finding = null
    })
    return this.finding
  }

  isForeign({ cluster, stage, self }: MembersReply): boolean | null {
    if (this.usedClusters.length === 0) return null
    if (cluster !== 0n) return cluster !== this.cluster
    if (stage === MemberStage.WAITING) return true
    // After a restart, a member learns the id of its store only when a leader commits its log.
    return this.members.some(({ id }) => id === self) ? false : null
  }

  onReply(connection: MemberConnection<Api>, reply: MembersReply): void {
    const { members, stage, term } = reply
    if (this.isClosed) return
    this.search.end()
    if (this.usedClusters.length === 0 && reply.cluster !== 0n) this.pinCluster(reply.cluster, connection)
    if (connection === this.current) {
      this.isWaiting = stage === MemberStage.WAITING
      this.leader = null
    }
    this.leaderless.record(reply, this.now)
    if (this.usedClusters.length > 0 && this.isForeign(reply) === null) return
    const leads = stage === MemberStage.ALONE || (stage === MemberStage.LEADING && term >= this.term)
    if (leads || (this.members.length === 0 && reply.cluster !== 0n)) this.members = members
    for (const member of members) this.learn(member)
    if (members.length > 0) this.armRefresh()
    if (!leads) return this.tryRelay(connection, reply)
    if (this.staysAtAddress(connection, reply)) return
    this.relayRoute.end(connection)
    this.term = term
    this.isConfirmed = true
    if (connection !== this.current) this.follow(connection)
    else if (this.waiting.answer > 0 || this.finding !== null) this.timeoutFactor *= 2
    if (stage === MemberStage.LEADING) this.leader = { id: reply.self, elsewhereSince: null }
    const listed = new Set(members.map(keyOfEndpoint))
    for (const one of this.learned) if (!listed.has(keyOfEndpoint(one.endpoint))) this.dropConnection(one)
    this.onFound(true)
  }

  private tryRelay(follower: MemberConnection<Api>, { members, self, term, cluster }: MembersReply): void {
    const leader = members.find(({ leads, id }) => leads && id !== self)
    if (leader === undefined || term < this.term || follower.relay !== null || cluster === 0n) return
    const connection =
      this.leader?.id === leader.id ? this.current : this.connections.get(keyOfEndpoint(leader))
    if (connection !== undefined) this.relayRoute.tryVia(follower, leader, connection)
  }

  /**
   * Whether the reply comes from the current leader at another address, such as its IPv6 one, while the current address
   * may still work. A move would end the calls in progress, and cost the leader a handshake whenever it is late.
   */
  private staysAtAddress(connection: MemberConnection<Api>, { self }: MembersReply): boolean {
    const { leader, now } = this
    if (this.current.relay !== null && connection.relay === null) return false
    if (leader?.id !== self || !this.current.isMember) return false
    leader.elsewhereSince ??= now
    return now < after(leader.elsewhereSince, milliseconds(OTHER_ADDRESS_MS))
  }

  /** Fixes the link's store, unless it has one. @param line - where that store has just answered */
  pinCluster(cluster: bigint, connection: MemberConnection<Api> = this.current): void {
    if (this.usedClusters.length > 0) return
    this.usedClusters = [cluster]
    // The current connection was not checked.
    if (connection !== this.current) this.follow(connection)
  }

  private follow(connection: MemberConnection<Api>): void {
    const before = this.current
    this.current = connection
    this.leader = null
    this.moves++
    this.repliedAt = this.now
    this.timeoutFactor = 1
    if (before === connection) return
    if (before.relay === null) before.drop()
    else before.close()
  }

  onMiss(missed: MemberConnection<Api>): void {
    const successor =
      this.isClosed || missed.relay !== null ? null : this.search.successorAfterMiss(missed, this.now)
    if (successor === null) return
    if (successor === 'undecided') return this.armRefresh()
    this.usedClusters = usedAfterMove(this.usedClusters, successor.foreign!.cluster)
    this.term = 0
    this.members = []
    this.leaderless = new LeaderlessTracker()
    this.relayRoute.end(null)
    this.follow(successor)
    for (const connection of this.connections.values()) connection.reset()
    this.host.runtime.event(
      'warn',
      'store.succeeded',
      `the store ${this.usedClusters[1]} was restored as ${this.cluster}`,
    )
    for (const listener of [...this.onReplaced]) callGuarded(listener)
  }

  /**
   * Returns the error for a failed call if only other stores answer; otherwise null, and the call may be retried.
   * @param since - when the call began
   * @param isLast - the call has no time left, so addresses that are silent and stores that are empty count too
   */
  otherStore(
    since: Instant,
    isLast: boolean,
    mayHaveRun: boolean,
    wording?: GroupWording,
  ): OtherStore | null {
    const foreign = this.search.foreignStoreInstead(since, isLast)
    return foreign && new OtherStore(this.cluster, foreign, mayHaveRun, wording)
  }

  /**
   * Pauses after a failed call, until the leader has been looked up.
   * @param moves - the link's `moves` before that call
   */
  async backOff(moves = this.moves): Promise<void> {
    // Another leader was found meanwhile.
    if (moves !== this.moves) return
    const { current } = this
    // Look for the leader even if only one member is known: it may not have named the others yet.
    const isFound = await this.find()
    if (this.current !== current) return
    // Pause before retrying the same member, which needs time to give a different answer.
    if (current.isRefused && this.isMissing) await delay(this.host.runtime, current.backOffMs)
    else if (this.connections.size === 1 || current.isRefused) await delay(this.host.runtime, RETRY_MS)
    else if (this.relayRoute.isNeeded) await delay(this.host.runtime, RETRY_MS)
    else if (isFound) await delay(this.host.runtime, REQUERY_MS)
  }

  close(): void {
    this.isClosed = true
    this.host.runtime.timers.cancel(this.timer)
    this.host.runtime.timers.cancel(this.refreshTimer)
    this.relayRoute.end(null)
    for (const connection of [this.current, ...this.connections.values(), ...this.pinnedConnections])
      connection.close()
  }
}
