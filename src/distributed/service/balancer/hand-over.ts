/**
 * Failover between balancers with the same farms. The lease holder answers for the virtual addresses, and stores the
 * state that its successor cannot derive from its own table. That state is stored under the lease's number, so late
 * writes by a former holder are harmless.
 */

import type { PacketBalancer } from '../../../node/network/packet-balancer.ts'
import { delay } from '../../../stack/base/delay.ts'
import type { XdrBytes } from '../../rpc/xdr/bytes.ts'
import type { StoreClient } from '../../store/client/client.ts'
import type { Lease, LeaseTime } from '../../store/lease/lease.ts'
import { Leases } from '../../store/lease/leases.ts'
import { leaseMarkName } from '../../store/lease/marks.ts'
import { takeTurns } from '../../store/lease/turns.ts'
import { flowPageXdr, type SharedFlow } from './farm-types.ts'

/** Format version of a stored page of connections, in its first four bytes. */
const FORMAT = 2
/** Interval between checks for connections to share with other balancers, in ms. */
const SHARE_MS = 100
/** Maximum pages written in one batch. Packets wait while a batch is written. */
const PAGES_AT_ONCE = 8
/** Pause between batches, in ms, so that packets are processed. */
const BATCH_PAUSE_MS = 5
/**
 * Pages per batch for connections that the next balancer could route by itself. Their clients are served even if these
 * pages are missing.
 */
const PLACED_PAGES_AT_ONCE = 2
/** Delay between attempts to queue for the lease, in ms. */
const RETRY_MS = 500

export interface HandOverOptions {
  /** The virtual addresses. One balancer holds all of them. */
  readonly addresses: readonly string[]
  /** Takes over a virtual address. */
  readonly hold: (address: string) => void
  readonly release: (address: string) => void
  /** Lease duration in ms. Another balancer takes over if the lease is not renewed within it. */
  readonly ttlMs: number
  readonly onEvent: (level: 'info' | 'warn', event: string, text: string) => void
}

export class HandOver {
  /** Whether this balancer holds the virtual addresses. */
  holds = false
  private readonly packets: PacketBalancer
  private readonly store: StoreClient
  private readonly time: LeaseTime
  private readonly xdr: XdrBytes
  private readonly options: HandOverOptions
  private readonly closing = new AbortController()
  private readonly prefix: string
  private readonly ended: Promise<void>

  constructor(
    packets: PacketBalancer,
    store: StoreClient,
    time: LeaseTime,
    xdr: XdrBytes,
    options: HandOverOptions,
  ) {
    this.packets = packets
    this.store = store
    this.time = time
    this.xdr = xdr
    this.options = options
    this.prefix = `farm/${options.addresses.join(',')}/flows/`
    this.ended = this.run()
  }

  private run(): Promise<void> {
    const { signal } = this.closing
    const { addresses, onEvent, ttlMs } = this.options
    const leases = new Leases(this.store, this.time)
    return takeTurns(this.time, {
      isOver: () => signal.aborted,
      acquire: () => leases.acquire(`farm/${addresses.join(',')}`, { ttlMs, signal }),
      serve: lease => this.serve(lease),
      onTrouble(error) {
        onEvent(
          'warn',
          'farm.no-store',
          `no turn to serve ${addresses.join(', ')}: ${(error as Error).message}`,
        )
        return RETRY_MS
      },
    })
  }

  private async serve(lease: Lease): Promise<void> {
    const { closing, options } = this
    const { addresses, onEvent } = options
    const own = `${this.prefix}${lease.number.toString(16)}/`
    const { values } = await lease.store.list(this.prefix)
    let count = 0
    for (const { value } of values) count += this.adopt(value)
    lease.check()
    const end = (): void => this.stop(addresses)
    lease.signal.addEventListener('abort', end, { once: true })
    closing.signal.addEventListener('abort', end, { once: true })
    try {
      for (const address of addresses) this.options.hold(address)
      this.holds = true
      this.time.markRole?.({
        kind: 'service',
        text: `answers for ${addresses.join(', ')}, with ${count} connections from another balancer`,
        because: [leaseMarkName(lease.holder.lease, 'held')],
        role: ['balancer', 'active'],
      })
      onEvent(
        'info',
        'farm.serves',
        `answers for ${addresses.join(', ')}; ${count} connections from another balancer`,
      )
      await this.share(
        lease,
        own,
        values.map(({ key }) => key).filter(key => !key.startsWith(own)),
      )
    } finally {
      end()
      lease.signal.removeEventListener('abort', end)
      closing.signal.removeEventListener('abort', end)
    }
  }

  private stop(addresses: readonly string[]): void {
    if (!this.holds) return
    this.holds = false
    for (const address of addresses) this.options.release(address)
    this.packets.forgetFlows()
    this.time.markRole?.({
      kind: 'service',
      text: `no longer answers for ${addresses.join(', ')}`,
      role: ['balancer', null],
    })
    if (!this.closing.signal.aborted)
      this.options.onEvent(
        'warn',
        'farm.lost',
        `answers no longer for ${addresses.join(', ')}: its lease has ended`,
      )
  }

  private adopt(value: Uint8Array): number {
    const format = value.length < 4 ? 0 : new DataView(value.buffer, value.byteOffset).getUint32(0)
    return format === FORMAT ? this.packets.adoptFlows(this.xdr.decode(flowPageXdr, value).flows) : 0
  }

  /**
   * Writes connection state to the store until the lease ends.
   * @param old - keys of earlier holders, obsolete once all pages are written
   */
  private async share(lease: Lease, own: string, old: readonly string[]): Promise<void> {
    const { packets, xdr } = this
    const { store } = lease
    const shared = new Pages(store, xdr, own, page => packets.sharedFlows(page))
    const placed = new Pages(store, xdr, `${own}+`, page => packets.placedFlows(page))
    let left = old
    while (!lease.signal.aborted && !this.closing.signal.aborted) {
      for (const page of packets.takeChangedPages()) {
        shared.changed.add(page)
        placed.changed.add(page)
      }
      try {
        await shared.write(PAGES_AT_ONCE)
        if (shared.changed.size > 0) {
          await delay(this.time, BATCH_PAUSE_MS)
          continue
        }
        await placed.write(PLACED_PAGES_AT_ONCE)
        await Promise.all(left.slice(0, PAGES_AT_ONCE).map(key => store.remove(key)))
        left = left.slice(PAGES_AT_ONCE)
      } catch {
        // Retry the unwritten pages later. If the store stays unavailable for too long, the lease ends.
      }
      await delay(this.time, SHARE_MS)
    }
  }

  /** Releases the addresses, so that the next balancer can take over immediately. */
  async close(): Promise<void> {
    this.closing.abort()
    await this.ended
  }
}

/** Writes pages of connections to the store. */
class Pages {
  /** Pages that may have to be rewritten. */
  readonly changed = new Set<number>()
  private readonly written = new Set<number>()
  private readonly store: StoreClient
  private readonly xdr: XdrBytes
  private readonly prefix: string
  private readonly flowsOf: (page: number) => readonly SharedFlow[]

  constructor(
    store: StoreClient,
    xdr: XdrBytes,
    prefix: string,
    flowsOf: (page: number) => readonly SharedFlow[],
  ) {
    this.store = store
    this.xdr = xdr
    this.prefix = prefix
    this.flowsOf = flowsOf
  }

  /** Writes some of the changed pages. Pages without connections cost nothing. @param most - maximum number of pages */
  async write(most: number): Promise<void> {
    const writing: Promise<unknown>[] = []
    const done: number[] = []
    for (const page of this.changed) {
      if (writing.length === most) break
      const flows = this.flowsOf(page)
      if (flows.length > 0 || this.written.has(page)) writing.push(this.put(page, flows))
      done.push(page)
    }
    await Promise.all(writing)
    for (const page of done) this.changed.delete(page)
  }

  private async put(page: number, flows: readonly SharedFlow[]): Promise<void> {
    const key = this.prefix + page.toString(16)
    this.written.add(page)
    if (flows.length > 0) await this.store.put(key, this.xdr.encode(flowPageXdr, { format: FORMAT, flows }))
    else {
      await this.store.remove(key)
      this.written.delete(page)
    }
  }
}
