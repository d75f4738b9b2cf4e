/**
 * The addresses at which a store has seen members of other stores. They are only hints: a link checks which store
 * answers. They are written to the log, so that they outlast a restart and a change of the leader.
 */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import type { StorePlace } from '../protocol/store-types.ts'
import type { Store } from '../server/store.ts'

/** Maximum stores, since clients supply the addresses. A further store displaces the oldest. */
export const STORES_MAX = 256
/** Maximum addresses of one store. A further address displaces the oldest. */
const ADDRESSES_MAX = 32

const keyOf = ({ address, port }: StorePlace): string => `${address} ${port}`
/** A text that is equal for equal sets of addresses. */
export const addressSetKey = (stores: readonly StorePlace[]): string => stores.map(keyOf).sort().join()

const lacksAny = (known: readonly StorePlace[], stores: readonly StorePlace[]): boolean =>
  stores.some(({ address, port }) => !known.some(one => one.address === address && one.port === port))

const mergeAddresses = (newer: readonly StorePlace[], older: readonly StorePlace[]): StorePlace[] =>
  [...new Map([...newer, ...older].map(storeAddress => [keyOf(storeAddress), storeAddress])).values()].slice(
    0,
    ADDRESSES_MAX,
  )

export class AddressBook {
  private readonly store: () => Store
  private readonly isReplicated: boolean
  private readonly learned = new BoundedMap<bigint, readonly StorePlace[]>(STORES_MAX)
  private isTrimming = false

  /** @param store - throws StoreRefusal unless this member leads, and so does each method */
  constructor(store: () => Store, isReplicated: boolean) {
    this.store = store
    this.isReplicated = isReplicated
  }

  get clusters(): Set<bigint> {
    return new Set([...this.store().joint.knownStores, ...this.learned.keys()])
  }

  /** The newest address comes first. */
  addressesOf(cluster: bigint): readonly StorePlace[] {
    const logged = this.store().joint.addressesOf(cluster)
    const learned = this.learned.get(cluster) ?? []
    if (logged.length === 0) return learned
    return lacksAny(logged, learned) ? mergeAddresses(learned, logged) : logged
  }

  /** @param stores - addresses of that store @returns whether any is new */
  learn(cluster: bigint, stores: readonly StorePlace[]): boolean {
    const known = this.addressesOf(cluster)
    if (!lacksAny(known, stores)) return false
    this.learned.setNewest(cluster, mergeAddresses(stores, known))
    return true
  }

  /** Makes new addresses of a store durable. */
  async save(cluster: bigint): Promise<void> {
    const { joint, cluster: own } = this.store()
    const stores = this.addressesOf(cluster)
    // A transaction's own records have one address of each store, and only a replicated store announces its members.
    const isNeeded = cluster !== own && (stores.length > 1 || this.isReplicated)
    if (!isNeeded || !lacksAny(joint.addressesOf(cluster), stores)) return
    await joint.saveAddresses(cluster, stores)
    if (!lacksAny(stores, this.addressesOf(cluster))) this.learned.delete(cluster)
    this.trim().catch(() => {})
  }

  /** Forgets the oldest stores beyond the limit, also those that concurrent saves displace. */
  private async trim(): Promise<void> {
    if (this.isTrimming) return
    this.isTrimming = true
    try {
      for (;;) {
        const { joint } = this.store()
        const excess = joint.knownStores.slice(0, -STORES_MAX)
        if (excess.length === 0) return
        await Promise.all(excess.map(cluster => joint.forgetAddresses(cluster)))
      }
    } finally {
      this.isTrimming = false
    }
  }
}
