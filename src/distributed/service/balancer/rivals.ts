/**
 * Orders the balancers that share a virtual address, although their lists of addresses differ.
 *
 * Each balancer queues for the lease that is named after its list. Balancers with overlapping lists are rivals, and
 * serve in the order in which they queued. A balancer of 0.5.0 knows only its own queue. To make it wait, the holder of
 * a lease adds a guard, a further entry of that lease, to every overlapping queue that it knows. Every wait is for an
 * earlier entry, so there is no deadlock.
 */

import type { StoreClient } from '../../store/client/client.ts'
import type { Lease } from '../../store/lease/lease.ts'
import { Leases } from '../../store/lease/leases.ts'
import { prefixEnd } from '../../store/protocol/bytes.ts'
import { entryKey, leaseIn } from '../../store/protocol/queue.ts'

const QUEUES = 'lease/farm%2F'
/** Values of entries. The entries of 0.5.0 are empty. */
const MEMBER = 'member'
const GUARD = 'guard'
/** Value of the key that records a list. */
const SEEN = '{"version":1}'
/** Most lists that the store remembers for one list's addresses. */
const LISTS_MAX = 16
/** Longest wait of one request for changes, in ms. */
const WAIT_MS = 30_000

export class FarmLeases extends Leases {
  protected override readonly entryValue = MEMBER
}

interface QueueEntry {
  /** The addresses in the lease's name, with commas. */
  readonly list: string
  readonly lease: bigint
  readonly number: bigint
  readonly value: string
}

/** `clear`: the holder may serve. `behind`: a rival came first. `overtaken`: a later rival of 0.5.0 will not wait. */
export type RivalStanding = 'clear' | 'behind' | 'overtaken'

/** The rivals of one lease's holder. */
export class Rivals {
  /** The lists of the rivals, as last read. */
  lists: readonly string[] = []
  private readonly lease: Lease
  private readonly store: StoreClient
  private readonly addresses: readonly string[]
  /** Lists whose queues need a guard. */
  private readonly known: Set<string>
  private recorded: readonly string[] = []
  private entries: readonly QueueEntry[] = []
  private revision = 0n

  constructor(lease: Lease, addresses: readonly string[]) {
    this.lease = lease
    this.store = lease.store
    this.addresses = addresses
    this.known = new Set([addresses.join(','), ...addresses])
  }

  private overlaps(list: string): boolean {
    return list.split(',').some(address => this.addresses.includes(address))
  }

  /** Reads the lists of earlier balancers, which may come back. @returns those that have stored connections */
  async recall(): Promise<string[]> {
    const { values } = await this.store.list('farm/', { keysOnly: true })
    const found = values
      .toSorted((a, b) => Number(b.modRevision - a.modRevision))
      .map(({ key }) => key.split('/'))
      .filter(([, list]) => this.overlaps(list!))
    const listsWith = (kind: string): string[] => [
      ...new Set(found.flatMap(([, list, each]) => (each === kind ? list! : []))),
    ]
    const seen = listsWith('seen')
    this.recorded = seen.slice(0, LISTS_MAX)
    for (const list of this.recorded) this.known.add(list)
    await Promise.all(seen.slice(LISTS_MAX).map(list => this.store.remove(`farm/${list}/seen`)))
    return listsWith('flows')
  }

  async read(): Promise<RivalStanding> {
    const { revision, range } = await this.store.look({ key: QUEUES, end: prefixEnd(QUEUES) })
    this.revision = revision
    this.entries = range.values.flatMap(({ key, value, createRevision: number }): QueueEntry[] => {
      const list = key.slice(QUEUES.length, key.lastIndexOf('/'))
      const lease = leaseIn(key)
      return lease !== null && this.overlaps(list)
        ? [{ list, lease, number, value: Buffer.from(value).toString() }]
        : []
    })
    const rivals = this.entries.filter(
      ({ lease, value }) => lease !== this.lease.holder.lease && value !== GUARD,
    )
    this.lists = rivals.map(({ list }) => list)
    for (const list of this.lists) this.known.add(list)
    const { number: own } = this.lease
    const waits = ({ list, number, value }: QueueEntry): boolean =>
      value === MEMBER || (this.entryIn(list)?.number ?? number) < number
    if (rivals.some(rival => rival.number > own && !waits(rival))) return 'overtaken'
    return rivals.some(({ number }) => number < own) ? 'behind' : 'clear'
  }

  private entryIn(list: string): QueueEntry | undefined {
    return this.entries.find(each => each.list === list && each.lease === this.lease.holder.lease)
  }

  /** Adds the missing guards. @returns whether there were any, so that the standing must be read again */
  async guard(): Promise<boolean> {
    const { lease } = this.lease.holder
    const missing = [...this.known].filter(list => this.entryIn(list) === undefined)
    // A list of one address needs no record, because it is always guarded.
    const unrecorded = [...this.known].filter(list => list.includes(',') && !this.recorded.includes(list))
    await Promise.all([
      ...missing.map(list => this.store.put(entryKey(`${QUEUES}${list}/`, lease), GUARD, { lease })),
      ...unrecorded.map(list => this.store.put(`farm/${list}/seen`, SEEN)),
    ])
    this.recorded = [...this.recorded, ...unrecorded]
    return missing.length > 0
  }

  /** Waits until a queue may have changed since {@link read}. */
  async changed(): Promise<void> {
    const since = this.revision + 1n
    await this.store.changes({ key: QUEUES, end: prefixEnd(QUEUES), since, skip: 0, waitMs: WAIT_MS })
  }
}
