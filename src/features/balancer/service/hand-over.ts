/**
 * Failover between balancers with the same farms. The lease holder answers for the virtual addresses, and stores the
 * state that its successor cannot derive from its own table. That state is stored under the lease's number, so late
 * writes by a former holder are harmless.
 */

import { within } from '../../../distributed/base/serial-task.ts'
import type { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import { Standby } from '../../../distributed/serving/standby.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import type { Lease, LeaseTime } from '../../../distributed/store/lease/lease.ts'
import { leaseMarkName } from '../../../distributed/store/lease/marks.ts'
import type { PacketBalancer } from '../../../node/base/packet-balancer.ts'
import { anyAborted, pause } from '../../../stack/base/delay.ts'
import { tooOldText, UPGRADE_HINT } from '../../../stack/base/too-old.ts'
import { type ContenderState, Contenders, FarmLeases } from './contenders.ts'
import { flowPageXdr, type SharedFlow } from './farm-types.ts'

/** Format version of a stored page of connections, in its first four bytes. */
const FORMAT = 2
/** Interval between checks for connections to share with other balancers, in ms. */
const SHARE_MS = 100
/** Maximum pages written in one batch. Packets wait while a batch is written. */
const BATCH_PAGES = 8
/** Pause between batches, in ms, so that packets are processed. */
const BATCH_PAUSE_MS = 5
/**
 * Pages per batch for connections that the next balancer could route by itself. Their clients are served even if these
 * pages are missing.
 */
const PLACED_BATCH_PAGES = 2
/** Delay between attempts to queue for the lease, in ms. */
const RETRY_MS = 500
/** Longest wait for the last pages of a balancer that gives up its addresses, in ms. */
const LAST_PAGES_MS = 1_000

const flowsPrefix = (list: string): string => `farm/${list}/flows/`

interface StoredPage {
  readonly key: string
  readonly value: Uint8Array
}

export interface HandOverOptions {
  /** The virtual addresses. One balancer holds all of them. */
  readonly addresses: readonly string[]
  /** Takes over a virtual address. */
  readonly hold: (address: string) => void
  readonly release: (address: string) => void
  /** Takes the addresses again that are no longer on their links. */
  readonly reacquire: () => void
  /** Returns a sentence while this balancer could not serve; otherwise null. */
  readonly problem: () => string | null
  /** Lease duration in ms. Another balancer takes over if the lease is not renewed within it. */
  readonly ttlMs: number
  readonly onEvent: (level: 'info' | 'warn', event: string, text: string) => void
}

export class HandOver {
  /** Whether this balancer holds the virtual addresses. */
  isActive = false
  private readonly packets: PacketBalancer
  private readonly time: LeaseTime
  private readonly xdr: XdrBytes
  private readonly options: HandOverOptions
  private readonly standby: Standby
  private contenders: Contenders | null = null

  constructor(
    packets: PacketBalancer,
    store: StoreClient,
    time: LeaseTime,
    xdr: XdrBytes,
    options: HandOverOptions,
  ) {
    this.packets = packets
    this.time = time
    this.xdr = xdr
    this.options = options
    const { addresses, onEvent, ttlMs } = options
    const leases = new FarmLeases(store, time)
    const name = `farm/${addresses.join(',')}`
    this.standby = new Standby(time, {
      problem: options.problem,
      acquire: signal => leases.acquire(name, { ttlMs, signal }),
      serve: (lease, signal) => this.serve(lease, signal),
      isServing: () => this.isActive,
      afterCheck: () => {
        options.reacquire()
        return null
      },
      hasSuccessor: async () => this.contenders!.lists.length > 0,
      probe: () => store.get(name),
      onHealth: problem =>
        problem === null
          ? onEvent('info', 'farm.healthy', `can serve ${addresses.join(', ')} again`)
          : onEvent('warn', options.problem() === null ? 'farm.no-store' : 'farm.link', problem),
      onError: ({ message }) => {
        onEvent('warn', 'farm.no-store', `no turn to serve ${addresses.join(', ')}: ${message}`)
        return RETRY_MS
      },
    })
  }

  /** The addresses that this balancer holds, and for which no other balancer waits. */
  get unbackedAddresses(): string[] {
    const awaited = this.contenders?.lists.flatMap(list => list.split(',')) ?? []
    return this.isActive ? this.options.addresses.filter(address => !awaited.includes(address)) : []
  }

  health(): string | null {
    return this.standby.health()
  }

  private async serve(lease: Lease, granted: AbortSignal): Promise<void> {
    const turn = new AbortController()
    const { signal } = turn
    granted.addEventListener('abort', () => turn.abort(granted.reason))
    const contenders = new Contenders(lease, this.options.addresses)
    this.contenders = contenders
    const lost = (): void => {
      turn.abort('its lease has ended')
      this.packets.forgetFlows()
    }
    lease.signal.addEventListener('abort', lost)
    const aborted = anyAborted(signal).then(() => null)
    try {
      const pages = await Promise.race([this.awaitTurn(lease, contenders, signal), aborted])
      if (pages === null || signal.aborted || this.options.problem() !== null) return
      lease.check()
      this.begin(lease, pages, signal)
      void this.watch(contenders, turn)
      const sharing = this.share(lease, pages, signal)
      await aborted
      if (!lease.signal.aborted) await within(this.time, LAST_PAGES_MS, sharing)
    } finally {
      lease.signal.removeEventListener('abort', lost)
      lost()
    }
  }

  /** Waits for the contenders that came first. @returns their pages, the oldest first; null to queue again */
  private async awaitTurn(
    lease: Lease,
    contenders: Contenders,
    signal: AbortSignal,
  ): Promise<StoredPage[] | null> {
    const { addresses, onEvent } = this.options
    for (let hasWaited = false; !signal.aborted;) {
      const standing = await this.readStanding(contenders)
      if (standing === 'overtaken') break
      if (standing === 'clear') {
        const lists = await contenders.storedLists()
        const found = await Promise.all(lists.map(list => lease.store.list(flowsPrefix(list))))
        return found.flatMap(({ values }) => values).sort((a, b) => Number(a.modRevision - b.modRevision))
      }
      if (!hasWaited)
        onEvent('info', 'farm.waits', `a balancer with other addresses has some of ${addresses.join(', ')}`)
      hasWaited = true
      await contenders.changed()
    }
    return null
  }

  private async readStanding(contenders: Contenders): Promise<ContenderState> {
    const before = contenders.oldList
    const standing = await contenders.read()
    if (contenders.oldList !== null && before === null)
      this.options.onEvent(
        'warn',
        'farm.too-old',
        `${tooOldText(`the balancer of ${contenders.oldList}`)}, so this one does not serve beside it; ${UPGRADE_HINT}`,
      )
    return standing
  }

  /** Keeps the contenders known while this balancer serves. */
  private async watch(contenders: Contenders, turn: AbortController): Promise<void> {
    for (let isStale = false; !turn.signal.aborted;)
      try {
        if (!isStale) await contenders.changed()
        if (turn.signal.aborted) return
        if ((await this.readStanding(contenders)) !== 'clear')
          return turn.abort('another balancer takes over')
        isStale = false
      } catch {
        isStale = true
        await pause(this.time, SHARE_MS, turn.signal)
      }
  }

  /** Answers for the addresses until the signal aborts. */
  private begin(lease: Lease, pages: readonly StoredPage[], signal: AbortSignal): void {
    const { addresses, hold, onEvent } = this.options
    const count = pages.reduce((sum, { value }) => sum + this.adopt(value), 0)
    // Before the first address is held, since holding a later one may fail.
    signal.addEventListener('abort', () => this.stop(signal.reason))
    for (const address of addresses) hold(address)
    this.isActive = true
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
  }

  private stop(reason: string): void {
    const { addresses, onEvent, release } = this.options
    for (const address of addresses) release(address)
    if (!this.isActive) return
    this.isActive = false
    this.time.markRole?.({
      kind: 'service',
      text: `no longer answers for ${addresses.join(', ')}`,
      role: ['balancer', null],
    })
    if (!this.standby.isClosing)
      onEvent('warn', 'farm.lost', `answers no longer for ${addresses.join(', ')}: ${reason}`)
  }

  private adopt(value: Uint8Array): number {
    const format = value.length < 4 ? 0 : new DataView(value.buffer, value.byteOffset).getUint32(0)
    return format === FORMAT ? this.packets.adoptFlows(this.xdr.decode(flowPageXdr, value).flows) : 0
  }

  /**
   * Writes connection state to the store until the turn is over, and then the changes that are left.
   * @param old - pages of earlier holders, obsolete once all pages are written
   */
  private async share(lease: Lease, old: readonly StoredPage[], signal: AbortSignal): Promise<void> {
    const { packets, xdr } = this
    const { store } = lease
    const own = `${flowsPrefix(this.options.addresses.join(','))}${lease.number.toString(16)}/`
    const shared = new FlowPages(store, xdr, own, page => packets.sharedFlows(page))
    const placed = new FlowPages(store, xdr, `${own}+`, page => packets.placedFlows(page))
    let left = old.map(({ key }) => key)
    while (!lease.signal.aborted) {
      const isLast = signal.aborted
      for (const page of packets.takeChangedPages()) {
        shared.changed.add(page)
        placed.changed.add(page)
      }
      try {
        await shared.write(BATCH_PAGES)
        if (shared.changed.size > 0) {
          await pause(this.time, BATCH_PAUSE_MS, signal)
          continue
        }
        await placed.write(PLACED_BATCH_PAGES)
        await Promise.all(left.slice(0, BATCH_PAGES).map(key => store.remove(key)))
        left = left.slice(BATCH_PAGES)
      } catch {
        // Retry the unwritten pages later. If the store stays unavailable for too long, the lease ends.
      }
      if (isLast) return
      await pause(this.time, SHARE_MS, signal)
    }
  }

  /** Releases the addresses, so that the next balancer can take over immediately. */
  close(): Promise<void> {
    return this.standby.close()
  }
}

/** Writes pages of connections to the store. */
class FlowPages {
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

  /** Writes some of the changed pages. Pages without connections cost nothing. @param max - maximum number of pages */
  async write(max: number): Promise<void> {
    const writing: Promise<unknown>[] = []
    const done: number[] = []
    for (const page of this.changed) {
      if (writing.length === max) break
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
