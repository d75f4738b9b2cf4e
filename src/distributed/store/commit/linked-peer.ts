/** Another store, behind a link to its leader. All calls are idempotent, so they are repeated at a new leader. */

import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import type { TimeSource } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { PeerTooOldError } from '../../../stack/base/too-old.ts'
import type { LeaderLink, MemberAddress } from '../client/leader-link.ts'
import { isTemporary } from '../client/unanswered.ts'
import { throwIfTemporary } from '../client/unavailable.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import type {
  Decide,
  Outcome,
  OutcomeRequest,
  Prepare,
  SiteMessage,
  StorePlace,
  StoreV1Client,
} from '../protocol/store-types.ts'
import { addressSetKey, STORES_MAX } from './address-book.ts'
import type { StorePeer } from './store-peer.ts'

/** Timeout for connecting to another store, in ms. A call also gets the round trips of a new connection with TLS. */
export const TIMEOUT_MS = 5_000
const CALL_ROUND_TRIPS = 5
/** Time for finding a new leader: an election, in ms, and the round trips of two connections with TLS. */
const ELECTION_MS = 5_000
const SEARCH_ROUND_TRIPS = 10
/** Time after its last use for which a link keeps looking for a store that is gone, in ms. */
const UNUSED_MS = 30_000

export interface PeerAddresses {
  /** All addresses that are known of this peer. */
  hints(): readonly StorePlace[]
  /** The addresses that this peer needs of these stores, store by store. */
  introduction(clusters: readonly bigint[]): Promise<(readonly StorePlace[])[]>
}

export class LinkedPeer implements StorePeer {
  private readonly link: LeaderLink
  private readonly time: TimeSource
  private readonly addresses: PeerAddresses
  /** The addresses last sent, by store. */
  private readonly introduced = new BoundedMap<bigint, string>(STORES_MAX)
  private usedAt: Instant

  constructor(link: LeaderLink, time: TimeSource, addresses: PeerAddresses) {
    this.link = link
    this.time = time
    this.addresses = addresses
    this.usedAt = time.clock.now()
  }

  /** Whether no member answers, and nothing has needed one for a while. */
  get isAbandoned(): boolean {
    return this.link.isMissing && this.time.clock.now() >= after(this.usedAt, milliseconds(UNUSED_MS))
  }

  get endpoints(): readonly MemberAddress[] {
    return this.link.endpoints
  }

  private get callOptions(): { readonly timeoutMs: number } {
    return { timeoutMs: TIMEOUT_MS + CALL_ROUND_TRIPS * this.link.roundTripMs }
  }

  learn(endpoints: readonly MemberAddress[]): void {
    for (const endpoint of endpoints) this.link.learn(endpoint)
  }

  private async call<T>(action: (api: StoreV1Client) => Promise<T>): Promise<T> {
    const { link, time } = this
    const startedAt = time.clock.now()
    for (;;) {
      const { moves } = link
      this.usedAt = time.clock.now()
      try {
        return throwIfTemporary(await link.call('answer', action))
      } catch (error) {
        const hints = this.addresses.hints()
        this.learn(hints)
        const hasAlternatives = hints.length > 1 || link.endpoints.length > 1
        const isElecting = error instanceof StoreRefusal && error.reason === 'not-leader'
        const deadline = after(startedAt, milliseconds(ELECTION_MS + SEARCH_ROUND_TRIPS * link.roundTripMs))
        if (
          !(hasAlternatives || isElecting) ||
          !isTemporary(error) ||
          link.isClosed ||
          time.clock.now() >= deadline
        )
          throw error
        await link.backOff(moves)
      }
    }
  }

  /** Sends the addresses of these stores, unless the peer has them. @throws if it has not saved them */
  async introduce(clusters: readonly bigint[]): Promise<void> {
    const { introduced } = this
    this.usedAt = this.time.clock.now()
    const all = await this.addresses.introduction(clusters)
    const stores = all.filter(stores => introduced.get(stores[0]!.cluster) !== addressSetKey(stores))
    if (stores.length === 0) return
    const reply = await this.call(api => api.introduce(stores.flat(), this.callOptions))
    if (reply.refusal !== '') throw new StoreRefusal(reply.refusal)
    for (const storeAddresses of stores)
      introduced.set(storeAddresses[0]!.cluster, addressSetKey(storeAddresses))
  }

  /** A store that refuses the introduction gives its reason when it votes. */
  private async introduceForVote(stores: readonly StorePlace[]): Promise<void> {
    await this.introduce(stores.map(({ cluster }) => cluster)).catch(error => {
      if (isTemporary(error) || error instanceof PeerTooOldError) throw error
    })
  }

  async prepare(prepare: Prepare): Promise<string> {
    await this.introduceForVote([prepare.coordinator, ...prepare.others])
    return this.call(api => api.prepare(prepare, this.callOptions))
  }

  check(prepare: Prepare): Promise<string> {
    return this.call(api => api.check(prepare, this.callOptions))
  }

  decide(decide: Decide): Promise<string> {
    return this.call(api => api.decide(decide, this.callOptions))
  }

  outcome(request: OutcomeRequest): Promise<Outcome> {
    return this.call(api => api.outcome(request, this.callOptions))
  }

  async site(message: SiteMessage): Promise<string> {
    if (message.change !== null) await this.introduceForVote(message.sites)
    return this.call(api => api.site(message, this.callOptions))
  }

  status(): Promise<unknown> {
    return this.call(api => api.status(this.callOptions))
  }

  close(): void {
    this.link.close()
  }
}
