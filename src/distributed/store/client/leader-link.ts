/**
 * A client's link to the current leader of a store. If the leader does not answer while a caller waits, the link asks
 * the other members which one leads now. On a switch, calls in progress fail, and their callers send them again.
 */
import { delay } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import { MemberStage, type MembersTold, StoreV1Client } from '../protocol/store-types.ts'
import { inWordsOfStore } from './unanswered.ts'

export interface MemberAddress {
  readonly address: string
  readonly port: number
}

/**
 * Time without a reply from the leader before the other members are asked, in ms, by what the caller waits for: an
 * answer or a watched change. It doubles each time the leader turns out to be unchanged, so that clients do not burden
 * a slow store with these queries.
 */
const SILENCE_MS = { answer: 10, change: 1_000 } as const
const SILENCE_MS_MAX = 2_000
/** Interval between queries for the leader while there is none. */
const ASK_AGAIN_MS = 4
/** Delay between attempts to reach the only member, in ms. */
const RETRY_MS = 100
/** Timeout for asking one member who the leader is, in ms. */
const ASK_MS = 250

export type WaitsFor = keyof typeof SILENCE_MS

interface Known {
  readonly place: MemberAddress
  client: RpcClient | null
  isAsked: boolean
}

export class LeaderLink {
  /** Client of the member that led at the last query. */
  private api: StoreV1Client
  place: MemberAddress
  /** Number of times the link has switched to another member. */
  moves = 0
  /** The leader's term. A member that claims to lead in an earlier term has not yet noticed that it was replaced. */
  private term = 0
  private readonly host: SocketHost
  private readonly known = new Map<string, Known>()
  private readonly waiting: Record<WaitsFor, number> = { answer: 0, change: 0 }
  private repliedAt: Instant
  /** Timeout multiplier. Doubles each time the member is slow to answer but is still the leader. */
  private slowness = 1
  /** When a member last answered that it knows no leader; null if any member has named a leader after that. */
  private leaderlessAt: Instant | null = null
  private readonly timer = new Timer(() => this.look())
  private finding: Promise<boolean> | null = null
  isClosed = false
  /** Whether the last member contacted belongs to no store yet. */
  isWaiting = false

  private constructor(host: SocketHost, places: readonly MemberAddress[], client: RpcClient) {
    this.host = host
    for (const place of places) this.learn(place)
    this.place = places[0]!
    this.known.get(keyOf(this.place))!.client = client
    this.api = new StoreV1Client(client)
    this.repliedAt = this.now
  }

  /**
   * @param places - addresses of some members; the others are discovered from them
   * @throws RpcError if none of them is reachable
   */
  static async connect(
    host: SocketHost,
    places: readonly MemberAddress[],
    timeoutMs?: number,
  ): Promise<LeaderLink> {
    let failure: unknown
    for (const [at, place] of places.entries())
      try {
        const client = await RpcClient.connect(host, {
          address: place.address,
          port: place.port,
          transport: 'tcp',
          serverRule: RAFT_RULE,
          ...(timeoutMs === undefined ? {} : { timeoutMs }),
        })
        const others = places.filter((_, i) => i !== at)
        const link = new LeaderLink(host, [place, ...others], client)
        await link.find().catch(() => false)
        return link
      } catch (error) {
        failure = error
      }
    throw inWordsOfStore(failure, 'read')
  }

  private get now(): Instant {
    return this.host.runtime.clock.now()
  }

  /** Whether the members that answer have no leader. */
  get isLeaderless(): boolean {
    return this.leaderlessAt !== null && this.now < after(this.leaderlessAt, milliseconds(2 * SILENCE_MS_MAX))
  }

  private learn(place: MemberAddress): Known {
    const key = keyOf(place)
    let known = this.known.get(key)
    if (known === undefined) this.known.set(key, (known = { place, client: null, isAsked: false }))
    return known
  }

  /** Calls the member that leads. */
  async call<T>(waitsFor: WaitsFor, act: (api: StoreV1Client) => Promise<T>): Promise<T> {
    if (this.waiting.answer + this.waiting.change === 0) this.repliedAt = this.now
    this.waiting[waitsFor]++
    if (this.known.size > 1) this.arm()
    try {
      const answer = await act(this.api)
      this.repliedAt = this.now
      this.slowness = 1
      return answer
    } finally {
      this.waiting[waitsFor]--
    }
  }

  private get patienceMs(): number {
    const silenceMs = this.waiting.answer > 0 ? SILENCE_MS.answer : SILENCE_MS.change
    return Math.min(SILENCE_MS_MAX, silenceMs * this.slowness)
  }

  private arm(): void {
    if (this.isClosed || (this.timer.armed && this.waiting.answer === 0)) return
    const at = after(this.now, milliseconds(this.patienceMs))
    if (!this.timer.armed || at < this.timer.at) this.host.runtime.timers.arm(this.timer, at)
  }

  private look(): void {
    if (this.isClosed || this.waiting.answer + this.waiting.change === 0) return
    if (this.now >= after(this.repliedAt, milliseconds(this.patienceMs))) void this.find()
    this.arm()
  }

  /** Looks for the member that leads. @returns whether there is one */
  find(): Promise<boolean> {
    this.finding ??= this.ask().finally(() => {
      this.finding = null
    })
    return this.finding
  }

  /**
   * Asks all known members concurrently; the first that claims to lead is the leader. So a dead member causes no delay.
   * A late answer still counts.
   */
  private ask(): Promise<boolean> {
    return new Promise(resolve => {
      for (const known of this.known.values())
        if (!known.isAsked)
          void this.membersAt(known).then(reply => {
            if (reply !== null && this.leads(reply)) {
              if (known.place === this.place) this.slowness *= 2
              else this.follow(known)
              resolve(true)
            }
          })
      void delay(this.host.runtime, ASK_AGAIN_MS).then(() => resolve(false))
    })
  }

  private leads({ members, stage, term }: MembersTold): boolean {
    for (const { address, port } of members) this.learn({ address, port })
    if (stage === MemberStage.ALONE) return true
    this.leaderlessAt = stage === MemberStage.WAITING || members.some(one => one.leads) ? null : this.now
    if (stage !== MemberStage.LEADING || term < this.term) return false
    this.term = term
    return true
  }

  private async membersAt(known: Known): Promise<MembersTold | null> {
    known.isAsked = true
    try {
      known.client ??= await RpcClient.connect(this.host, {
        ...known.place,
        transport: 'tcp',
        lazy: true,
        persistent: false,
        serverRule: RAFT_RULE,
      })
      const reply = await new StoreV1Client(known.client).members({ timeoutMs: ASK_MS })
      if (known.place === this.place) this.isWaiting = reply.stage === MemberStage.WAITING
      return reply
    } catch {
      // Drop the connection, since TCP's retransmission backoff would keep growing.
      if (known.place !== this.place) this.drop(known)
      return null
    } finally {
      known.isAsked = false
    }
  }

  private follow(known: Known): void {
    if (known.place === this.place || known.client === null || this.isClosed) return
    const before = this.known.get(keyOf(this.place))!
    this.place = known.place
    this.moves++
    this.api = new StoreV1Client(known.client)
    this.repliedAt = this.now
    this.slowness = 1
    this.drop(before)
  }

  private drop(known: Known): void {
    known.client?.close()
    known.client = null
  }

  /**
   * Pauses after a failed call, until the leader has been looked up.
   * @param moves - the link's `moves` before that call
   */
  async back(moves = this.moves): Promise<void> {
    // Another leader was found meanwhile.
    if (moves !== this.moves) return
    const { place } = this
    // Look for the leader even if only one member is known: it may not have named the others yet.
    const isFound = await this.find()
    const isAlone = this.known.size === 1
    // Pause before retrying the same member, which needs time to give a different answer.
    if (isAlone || (isFound && this.place === place))
      await delay(this.host.runtime, isAlone ? RETRY_MS : ASK_AGAIN_MS)
  }

  close(): void {
    this.isClosed = true
    this.host.runtime.timers.cancel(this.timer)
    for (const known of this.known.values()) this.drop(known)
  }
}

const keyOf = ({ address, port }: MemberAddress): string => `${address} ${port}`
