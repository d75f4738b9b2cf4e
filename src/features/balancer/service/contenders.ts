/**
 * Orders the balancers that share a virtual address, although their lists of addresses differ.
 *
 * Each balancer queues for the lease that is named after its list. Balancers with overlapping lists contend, and
 * serve in the order in which they queued. Every wait is for an earlier entry, so there is no deadlock.
 */

import type { StoreClient } from '../../../distributed/store/client/client.ts'
import type { Lease } from '../../../distributed/store/lease/lease.ts'
import { Leases } from '../../../distributed/store/lease/leases.ts'
import { prefixEnd } from '../../../distributed/store/protocol/bytes.ts'
import { parseLeaseId } from '../../../distributed/store/protocol/queue.ts'

const QUEUES = 'lease/farm%2F'
/** Value of a balancer's entry. */
const MEMBER = 'member'
/** Value of the further entries that balancers of 0.7.0 add to their contenders' queues. They stand for no balancer. */
const GUARD = 'guard'
/** Longest wait of one request for changes, in ms. */
const WAIT_MS = 30_000

export class FarmLeases extends Leases {
  protected override readonly entryValue = MEMBER
}

/**
 * `clear`: the holder may serve. `behind`: a contender came first. `overtaken`: a later one is too old to wait, so the
 * holder must queue again behind it.
 */
export type ContenderState = 'clear' | 'behind' | 'overtaken'

/** The contenders of one lease's holder. */
export class Contenders {
  /** The lists of the contenders, as last read. */
  lists: readonly string[] = []
  /** The list of a contender that runs a release that is too old, as last read. */
  oldList: string | null = null
  private readonly lease: Lease
  private readonly store: StoreClient
  private readonly addresses: readonly string[]
  private revision = 0n

  constructor(lease: Lease, addresses: readonly string[]) {
    this.lease = lease
    this.store = lease.store
    this.addresses = addresses
  }

  private overlaps(list: string): boolean {
    return list.split(',').some(address => this.addresses.includes(address))
  }

  /** @returns the lists of earlier balancers that have stored connections */
  async storedLists(): Promise<string[]> {
    const { values } = await this.store.list('farm/', { keysOnly: true })
    const lists = values.flatMap(({ key }) => {
      const [, list = '', kind] = key.split('/')
      return kind === 'flows' && this.overlaps(list) ? list : []
    })
    return [...new Set(lists)]
  }

  async read(): Promise<ContenderState> {
    const { revision, range } = await this.store.look({ key: QUEUES, end: prefixEnd(QUEUES) })
    this.revision = revision
    const contenders = range.values.flatMap(({ key, value, createRevision: number }) => {
      const list = key.slice(QUEUES.length, key.lastIndexOf('/'))
      const [lease, kind] = [parseLeaseId(key), Buffer.from(value).toString()]
      const isContender = lease !== null && lease !== this.lease.holder.lease && kind !== GUARD
      return isContender && this.overlaps(list) ? { list, number, isOld: kind !== MEMBER } : []
    })
    this.lists = contenders.map(({ list }) => list)
    this.oldList = contenders.find(({ isOld }) => isOld)?.list ?? null
    const { number: own } = this.lease
    if (contenders.some(({ number, isOld }) => isOld && number > own)) return 'overtaken'
    return contenders.some(({ number }) => number < own) ? 'behind' : 'clear'
  }

  /** Waits until a queue may have changed since {@link read}. */
  async changed(): Promise<void> {
    const since = this.revision + 1n
    await this.store.changes({ key: QUEUES, end: prefixEnd(QUEUES), since, skip: 0, waitMs: WAIT_MS })
  }
}
