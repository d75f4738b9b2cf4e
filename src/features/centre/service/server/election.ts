/** Decides which of the centres of one store is active: the holder of a lease. */

import { SerialTask, within } from '../../../../distributed/base/serial-task.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { isUnavailable } from '../../../../distributed/store/client/unavailable.ts'
import type { Lease } from '../../../../distributed/store/lease/lease.ts'
import { runLeaseLoop } from '../../../../distributed/store/lease/lease-loop.ts'
import { Leases } from '../../../../distributed/store/lease/leases.ts'
import { leaseMarkName } from '../../../../distributed/store/lease/marks.ts'
import { CENTRE_MARK } from '../../../../distributed/store/users/centre-keys.ts'
import { anyAborted } from '../../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import type { ActiveCentre } from '../protocol/centre-types.ts'
import { ACTIVE_KEY, LEASE_NAME, LOADING_KEY, STORE_IS_LOADING } from './keys.ts'
import type { CentreTerm } from './term.ts'

/** Pause after a failure that will probably recur, as a damaged record, in ms. */
const FAULT_PAUSE_MS = 10_000
/** Pause while the store is away, and between two reads of the active centre's address, in ms. */
const PAUSE_MS = 1_000
/** Longest time for which a call waits for this centre to become active, or a closing centre for its store, in ms. */
const WAIT_MS = 2_000
/** The same while another centre seems active, in ms. Its nodes arrive before its lease does when it is stopped. */
const HAND_OVER_MS = 250
/** Time without an answer of the store after which a standby is unhealthy, in ms. An election is over sooner. */
const STORE_TIMEOUT_MS = 15_000
/** Time for which a read shows which centre is active, in ms. A read fails much later if the store has no majority. */
const FRESH_MS = 3_000

export interface CentreElectionOptions {
  readonly runtime: Runtime
  readonly store: StoreClient
  readonly activeCentre: () => ActiveCentre
  readonly leaseMs: number
  readonly makeTerm: (store: StoreClient) => CentreTerm
}

export class CentreElection {
  /** The other centre that was active at the last read. */
  private other: ActiveCentre | null = null
  /** The reason why this centre could not become active. */
  failure: Error | null = null
  private readonly options: CentreElectionOptions
  private readonly stopped = new AbortController()
  private readonly reader: SerialTask
  private held: { readonly lease: Lease; readonly term: CentreTerm; isOpen: boolean } | null = null
  /** All calls that wait for this centre share one promise. */
  private waiting: { readonly done: Promise<void>; readonly end: () => void } | null = null
  private acquiring: Promise<unknown> = Promise.resolve()
  /** When the store last answered this centre; null if it never has. */
  private readAt: Instant | null = null
  /** The reason why the last read failed. */
  private readError: Error | null = null

  constructor(options: CentreElectionOptions) {
    this.options = options
    this.reader = new SerialTask(options.runtime, () => this.readOther())
    this.reader.trigger()
    void this.run()
  }

  /** Null on standby. It checks the clock, so a centre that was paused beyond its lease answers no call. */
  get term(): CentreTerm | null {
    const { held } = this
    return held?.isOpen === true && held.lease.remainingMs > 0 ? held.term : null
  }

  /** The other centre that is active; null if there is none, or the store has not confirmed it lately. */
  get active(): ActiveCentre | null {
    const { readAt } = this
    const isFresh =
      readAt !== null && this.options.runtime.clock.now() < after(readAt, milliseconds(FRESH_MS))
    return isFresh ? this.other : null
  }

  /** The failure that keeps this centre from serving although no other does, and its store answers. */
  get fault(): Error | null {
    const { failure } = this
    return failure === null || this.other !== null || isUnavailable(failure) ? null : failure
  }

  /** The reason why this centre could not serve if it had to; null if it serves, or could. */
  health(): string | null {
    const { readAt, readError: unread, fault } = this
    if (this.term !== null) return null
    if (fault !== null) return `it cannot become active: ${fault.message}`
    if (readAt !== null && this.options.runtime.clock.now() < after(readAt, milliseconds(STORE_TIMEOUT_MS)))
      return null
    return `it cannot read its store: ${unread?.message ?? 'no answer yet'}`
  }

  /** Waits a moment for this centre to become active. */
  async waitForTerm(): Promise<CentreTerm | null> {
    if (this.stopped.signal.aborted) return null
    if (this.waiting === null) {
      const { promise: ended, resolve: end } = Promise.withResolvers<void>()
      const done = within(this.options.runtime, this.other === null ? WAIT_MS : HAND_OVER_MS, ended).then(
        () => {
          this.waiting = null
        },
      )
      this.waiting = { done, end }
    }
    await this.waiting.done
    return this.term
  }

  private async readOther(): Promise<void> {
    const { store, runtime, activeCentre } = this.options
    try {
      const found = this.held === null ? await store.get(ACTIVE_KEY) : null
      this.readAt = runtime.clock.now()
      this.readError = this.other = null
      if (found !== null && this.held === null) {
        const { node, address, port } = JSON.parse(Buffer.from(found.value).toString()) as ActiveCentre
        if (node !== activeCentre().node) this.other = { node, address, port }
      }
      if (this.other !== null) this.waiting?.end()
    } catch (error) {
      this.readError = error as Error
      this.other = null
    }
    this.reader.schedule(PAUSE_MS)
  }

  private run(): Promise<void> {
    const { runtime, store, leaseMs } = this.options
    const { signal } = this.stopped
    return runLeaseLoop(runtime, {
      isStopped: () => signal.aborted || runtime.gone !== null,
      acquire: async () => {
        if ((await store.get(CENTRE_MARK)) === null) await store.put(CENTRE_MARK, '{"format":1}')
        const acquired = new Leases(store, runtime).acquire(LEASE_NAME, { ttlMs: leaseMs, signal })
        this.acquiring = acquired.catch(() => {})
        return acquired
      },
      serve: lease => this.serve(lease),
      onTrouble: error => {
        const { message, hint } = error as Error & { readonly hint?: string }
        if (message !== this.failure?.message)
          runtime.event('warn', 'centre.not-active', hint === undefined ? message : `${message} (${hint})`)
        this.failure = error as Error
        return isUnavailable(error) || error === STORE_IS_LOADING ? PAUSE_MS : FAULT_PAUSE_MS
      },
    })
  }

  private async serve(lease: Lease): Promise<void> {
    const { runtime, activeCentre, makeTerm } = this.options
    const held = { lease, term: makeTerm(lease.store), isOpen: false }
    this.held = held
    this.other = null
    lease.signal.addEventListener('abort', () => held.term.end())
    try {
      if ((await lease.store.get(LOADING_KEY)) !== null) throw STORE_IS_LOADING
      await held.term.open()
      await lease.store.put(ACTIVE_KEY, JSON.stringify({ format: 1, ...activeCentre() }), {
        lease: lease.holder.lease,
      })
      held.isOpen = true
      this.failure = null
      this.waiting?.end()
      runtime.event(
        'info',
        'centre.active',
        `this centre is active, and knows ${held.term.table.nodes.size} nodes`,
      )
      const because = [leaseMarkName(lease.holder.lease, 'held')]
      runtime.markRole({ kind: 'service', text: 'is the active centre', because, role: ['centre', 'active'] })
      await anyAborted(lease.signal)
      runtime.markRole({
        kind: 'service',
        text: 'is no longer the active centre',
        because: [leaseMarkName(lease.holder.lease, 'given up')],
        role: ['centre', null],
      })
      if (!this.stopped.signal.aborted) runtime.event('warn', 'centre.standby', lease.signal.reason.message)
    } catch (error) {
      // The end of the lease is no fault of the records.
      if (!lease.signal.aborted) throw error
    } finally {
      this.held = null
    }
  }

  /** Writes the last reports, and hands the lease to the next centre. */
  async close(): Promise<void> {
    const { held } = this
    const { runtime } = this.options
    if (held !== null)
      await within(
        runtime,
        WAIT_MS,
        held.term.records.flush().catch(() => {}),
      )
    this.abandon()
    await within(runtime, WAIT_MS, this.held?.lease.release().catch(() => {}) ?? this.acquiring)
  }

  abandon(): void {
    this.stopped.abort()
    this.reader.end()
    this.waiting?.end()
    if (this.held === null) return
    this.held.isOpen = false
    this.held.term.end()
  }
}
