/**
 * On-demand links from one store to others, by their ids. A link follows the leader of a replicated store.
 *
 * A transaction names one address of each store, which may be gone by the time that an answer is needed. So before a
 * store asks for a vote, it introduces the members of all stores in the transaction. And a replicated store announces
 * its members to every store in its address book, whenever they or its leader change.
 */
import { isLoopback, parseAddress } from '../../../stack/base/address/address.ts'
import { backoff } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { SocketHost } from '../../rpc/index.ts'
import { LeaderLink } from '../client/leader-link.ts'
import { refuseIf, StoreRefusal } from '../protocol/refusal.ts'
import type { StorePlace } from '../protocol/store-types.ts'
import type { Store } from '../server/store.ts'
import { AddressBook, addressSetKey, STORES_MAX } from './address-book.ts'
import { LinkedPeer, TIMEOUT_MS } from './linked-peer.ts'
import type { StorePeer } from './store-peer.ts'

export interface CommitPeersOptions {
  /** Throws StoreRefusal unless this member leads. */
  readonly store: () => Store
  /** This store's members; null if it is not replicated. */
  readonly members: (() => readonly Omit<StorePlace, 'cluster'>[]) | null
  /** Whether clients reach this store on the kernel's sockets. */
  readonly isOnKernel: boolean
}

/**
 * First and longest pause between announcements to a store that does not answer, in calls of {@link CommitPeers.tick}.
 * They never stop: that store may be in doubt about a transaction of which this one has no record.
 */
const BACKOFF_TICKS = 2
const BACKOFF_TICKS_MAX = 60

/** Timeout of the second attempt to reach a store that did not answer in time, in ms. No caller waits for it. */
const DISTANT_MS = 20_000

interface Announcement {
  failures: number
  /** The turn of the next attempt; infinite while one is under way, and after it has succeeded. */
  dueTurn: number
}

export class CommitPeers {
  private readonly host: SocketHost
  private readonly options: CommitPeersOptions
  private readonly book: AddressBook
  private readonly peers = new Map<bigint, Promise<LinkedPeer>>()
  /** The stores for which such a second attempt is under way. */
  private readonly distant = new Set<bigint>()
  /** The announcements of the current members, by store. */
  private announced = { members: '', to: new Map<bigint, Announcement>() }
  private ticks = 0
  private isClosed = false

  constructor(host: SocketHost, options: CommitPeersOptions) {
    this.host = host
    this.options = options
    this.book = new AddressBook(options.store, options.members !== null)
  }

  /** @throws StoreRefusal `no-link` if the address is one of the kernel's; any other error if no member answers */
  async peerAt(storeAddress: StorePlace): Promise<StorePeer> {
    this.learn([storeAddress])
    try {
      return await this.peerOf(storeAddress.cluster)
    } catch (error) {
      const address = parseAddress(storeAddress.address)
      const { code } = error as StackError
      const hasNoRoute = code === 'ERR_NETWORK_UNREACHABLE'
      if (code === 'ERR_TIMED_OUT') void this.connectDistant(storeAddress.cluster)
      refuseIf(
        this.options.isOnKernel && (hasNoRoute || (address !== null && isLoopback(address))),
        'no-link',
      )
      throw error
    }
  }

  private async peerOf(cluster: bigint): Promise<LinkedPeer> {
    const existing = this.peers.get(cluster)
    // An attempt that began earlier may lack an address that is known now.
    return existing?.catch(() => this.peers.get(cluster) ?? this.connect(cluster)) ?? this.connect(cluster)
  }

  private connect(cluster: bigint): Promise<LinkedPeer> {
    if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', 'this store is closed')
    const peer = this.open(cluster, TIMEOUT_MS)
    this.add(cluster, peer)
    peer.catch(() => this.peers.get(cluster) === peer && this.peers.delete(cluster))
    return peer
  }

  /** A store that is silent may be far away. If so, later transactions use this link. */
  private async connectDistant(cluster: bigint): Promise<void> {
    if (this.isClosed || this.distant.has(cluster)) return
    this.distant.add(cluster)
    const peer = await this.open(cluster, DISTANT_MS).catch(() => null)
    this.distant.delete(cluster)
    if (peer === null) return
    if (this.isClosed) return peer.close()
    const preferOther = (other: LinkedPeer): LinkedPeer => {
      peer.close()
      return other
    }
    this.add(cluster, this.peers.get(cluster)?.then(preferOther, () => peer) ?? Promise.resolve(peer))
  }

  private async open(cluster: bigint, timeoutMs: number): Promise<LinkedPeer> {
    const link = await LeaderLink.connect(this.host, this.addressesOf(cluster), { cluster, timeoutMs })
    return new LinkedPeer(link, this.host.runtime, {
      hints: () => this.addressesOf(cluster),
      introduction: clusters => this.introduction(cluster, clusters),
    })
  }

  private add(cluster: bigint, peer: Promise<LinkedPeer>): void {
    this.peers.set(cluster, peer)
    const [oldest] = this.peers.keys()
    if (this.peers.size > STORES_MAX) this.drop(oldest!)
  }

  private addressesOf(cluster: bigint): readonly StorePlace[] {
    const { store, members } = this.options
    if (members === null || cluster !== store().cluster) return this.book.addressesOf(cluster)
    return members().map(({ name, address, port }) => ({ cluster, name, address, port }))
  }

  /** The addresses to send to a store, for each of `clusters` that has more than a transaction names. */
  private async introduction(to: bigint, clusters: readonly bigint[]): Promise<(readonly StorePlace[])[]> {
    const { store, members } = this.options
    // Later leaders must know that store, to announce new members to it.
    await this.book.save(to)
    return clusters
      .filter(cluster => cluster !== to)
      .map(cluster => this.addressesOf(cluster))
      .filter(stores => stores.length > 1 || (members !== null && stores[0]?.cluster === store().cluster))
  }

  /** Notes addresses of any stores. @throws StoreRefusal unless this member leads */
  learn(stores: readonly StorePlace[]): void {
    for (const cluster of new Set(stores.map(storeAddress => storeAddress.cluster))) {
      const some = stores.filter(store => store.cluster === cluster)
      if (this.book.learn(cluster, some)) this.withPeer(cluster, peer => peer.learn(some))
    }
  }

  /**
   * Like {@link learn}, but resolves when the addresses are durable.
   * @param given - the store at an address with the cluster 0 is asked for its id
   */
  async keep(given: readonly StorePlace[]): Promise<void> {
    const stores: StorePlace[] = []
    for (const storeAddress of given)
      stores.push(storeAddress.cluster === 0n ? await this.identify(storeAddress) : storeAddress)
    this.learn(stores)
    await Promise.all([...new Set(stores.map(({ cluster }) => cluster))].map(one => this.book.save(one)))
  }

  /** @throws StoreRefusal `store-missing`, `not-awaited` */
  private async identify(storeAddress: StorePlace): Promise<StorePlace> {
    let link: LeaderLink | null = null
    let found: StorePlace
    try {
      link = await LeaderLink.connect(this.host, [storeAddress], { timeoutMs: TIMEOUT_MS })
      const { cluster, name } = await link.call('answer', api => api.members({ timeoutMs: TIMEOUT_MS }))
      found = { ...storeAddress, cluster, name }
    } catch {
      throw new StoreRefusal('store-missing')
    } finally {
      link?.close()
    }
    refuseIf(!this.options.store().joint.involves(found.cluster), 'not-awaited')
    return found
  }

  /** Saves the members that links have found, and announces this store's own. Called periodically while leading. */
  tick(): void {
    const store = this.options.store()
    for (const cluster of this.peers.keys())
      this.withPeer(cluster, peer => {
        if (peer.isAbandoned) return this.drop(cluster)
        const name = this.addressesOf(cluster)[0]?.name ?? ''
        this.book.learn(
          cluster,
          peer.endpoints.map(endpoint => ({ ...endpoint, cluster, name })),
        )
      })
    const { clusters } = this.book
    clusters.delete(store.cluster)
    for (const cluster of clusters) this.book.save(cluster).catch(() => {})
    if (this.options.members !== null) this.announce(store.cluster, clusters)
  }

  private announce(own: bigint, clusters: ReadonlySet<bigint>): void {
    const members = addressSetKey(this.addressesOf(own))
    if (members !== this.announced.members) this.announced = { members, to: new Map() }
    const { to } = this.announced
    for (const cluster of to.keys()) if (!clusters.has(cluster)) to.delete(cluster)
    this.ticks++
    for (const cluster of clusters) {
      const sent = to.get(cluster) ?? { failures: 0, dueTurn: 0 }
      if (this.ticks < sent.dueTurn) continue
      sent.dueTurn = Number.POSITIVE_INFINITY
      to.set(cluster, sent)
      this.peerOf(cluster)
        .then(peer => peer.introduce([own]))
        .catch(() => {
          sent.dueTurn = this.ticks + backoff(BACKOFF_TICKS, BACKOFF_TICKS_MAX, sent.failures++)
        })
    }
  }

  /** Does nothing if the link fails, or this member stops leading meanwhile. */
  private withPeer(cluster: bigint, action: (peer: LinkedPeer) => void): void {
    this.peers
      .get(cluster)
      ?.then(action)
      .catch(() => {})
  }

  private drop(cluster: bigint): void {
    this.withPeer(cluster, peer => peer.close())
    this.peers.delete(cluster)
  }

  close(): void {
    this.isClosed = true
    for (const cluster of [...this.peers.keys()]) this.drop(cluster)
  }
}
