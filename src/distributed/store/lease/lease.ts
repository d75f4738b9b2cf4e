/**
 * The holder's side of a lease: an exclusive right for a limited time. The holder counts the TTL from just before its
 * request, and shortens it for clock drift; the store counts it from the grant. So the lease ends for the holder first.
 */

import { StackError } from '../../../stack/base/errors.ts'
import type { MarkTarget } from '../../../stack/base/mark.ts'
import { callGuarded } from '../../../stack/base/rethrow.ts'
import { after, type Clock, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer, type Timers } from '../../../stack/base/timers.ts'
import { within } from '../../base/serial-task.ts'
import { abortable, aborted, type StoreCallOptions } from '../client/abortable.ts'
import { refuseBareSignal } from '../client/arguments.ts'
import type { StoreClient } from '../client/client.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import type { Grant, Holder } from '../protocol/store-types.ts'
import { holderMark, leaseMarkName } from './marks.ts'
import { commitSavepoint, revokeSavepoint } from './savepoint.ts'

/** How much two clocks may differ in speed. */
const DRIFT = 0.01
/** Number of renewals per TTL. */
const RENEWALS = 3
/** The delay between attempts to reach the store is the TTL divided by this. */
const RETRY_DIVISOR = 20
/** Time for which a holder waits for a rollback even if its lease has ended, in ms; at most the TTL. */
const ROLLBACK_MS = 2_000
const LATE = 'it was not renewed in time'
const RELEASED = 'its holder released it'

/** Where time comes from: a node's `runtime`. */
export interface LeaseTime extends Partial<MarkTarget> {
  readonly clock: Clock
  readonly timers: Timers
  /** Optional timers that fire before any received input is handled. */
  readonly rights?: Timers
  readonly keepalive?: { ref(): void; unref(): void } | null
}

/** Keeps the program running until `work` has ended. While the store is down, only timers are left, which do not. */
export function withKeepalive<T>({ keepalive }: LeaseTime, work: Promise<T>): Promise<T> {
  keepalive?.ref()
  return work.finally(() => keepalive?.unref())
}

/**
 * A held lease: an exclusive right for a limited time. `Leases.acquire` returns one.
 *
 * The holder counts the TTL from just before its request and shortens it for clock drift. The store counts the TTL
 * from the grant. The lease therefore expires for the holder before it expires in the store.
 */
export class Lease {
  /** The name under which the lease was acquired. */
  readonly name: string
  /** Fencing token, larger for each holder of this name. Pass it to resources outside the store; see `Fence`. */
  readonly number: bigint
  /** The store that granted the lease. Changes through this client are refused once the lease has ended. */
  readonly store: StoreClient
  /** The holder's identity, which {@link store} sends with each change. */
  readonly holder: Holder
  private readonly lease: RenewedLease
  private ending: Promise<void> | null = null

  /** @internal */
  constructor(store: StoreClient, name: string, number: bigint, lease: RenewedLease) {
    this.store = store.under(lease.grant)
    this.name = name
    this.number = number
    this.holder = lease.grant
    this.lease = lease
  }

  /** Aborted when the lease ends, before another holder can get it. Stop at once then. */
  get signal(): AbortSignal {
    return this.lease.signal
  }

  /** Time left without a renewal; 0 if the lease has ended. */
  get remainingMs(): number {
    return this.lease.remainingMs
  }

  /**
   * Throws unless the lease is still held. Call it right before an action that only the holder may take: after the
   * program was suspended, it detects the expiry before {@link signal} is aborted.
   * @throws StackError `ERR_TIMED_OUT` if the lease has ended
   */
  check(): void {
    this.lease.check()
  }

  /**
   * Releases the lease, so that the next waiter gets it immediately. It waits for the store no longer than the TTL, and
   * a second call gives the same answer. Without a savepoint, it is harmless if the lease has already ended. With one,
   * it is the commit. A signal ends only the wait: a release that has begun goes on.
   * @throws StoreRefusal with a savepoint: `rolled-back`, or `release-unknown`, whose `mayHaveRun` is true
   */
  release(options?: StoreCallOptions): Promise<void> {
    if (options === undefined) return this.end(() => this.lease.commit())
    return this.releaseUnder(options)
  }

  private async releaseUnder(options: StoreCallOptions): Promise<void> {
    refuseBareSignal('release()', options)
    const commit = (): Promise<void> => this.end(() => this.lease.commit())
    const signal = options?.signal
    // An earlier call may have sent the release, even if this one's signal is aborted already.
    if (signal?.aborted && this.ending !== null) throw aborted(signal, true)
    return abortable(signal, true, commit)
  }

  /**
   * Gives the lease up, and rolls its savepoint back unless `release()` was called before. It never fails: a store that
   * cannot be reached does the same when the lease expires. The call waits no longer than the TTL.
   */
  async abandon(): Promise<void> {
    await this.end(() => this.lease.rollBack()).catch(() => {})
  }

  /**
   * Calls {@link abandon}, for `await using`. A block that ends cannot tell whether it has failed, so call `release()`
   * in it to commit a savepoint.
   */
  [Symbol.asyncDispose](): Promise<void> {
    return this.abandon()
  }

  private end(endSavepoint: () => Promise<void>): Promise<void> {
    const { lease } = this
    if (this.ending !== null) return this.ending
    // Set before the signal aborts, since its listeners may call `release` again.
    const { promise, resolve: begin } = Promise.withResolvers<void>()
    this.ending = promise
    begin(withKeepalive(lease.time, lease.grant.savepoint ? endSavepoint() : lease.leave()))
    return this.ending
  }
}

export interface RenewalOptions {
  /** The lease's name, for the timeline. Only a lease with a name marks its renewals. */
  readonly name?: string
  /** Interval between renewals, in ms. Default: a third of the TTL. */
  readonly everyMs?: number
}

/** Renews a grant until it is released, or the store cannot be reached in time. */
export class RenewedLease {
  readonly grant: Grant
  /** Called after each renewal. */
  afterRenewal: (() => void) | null = null
  private readonly store: StoreClient
  readonly time: LeaseTime
  private readonly controller = new AbortController()
  private readonly renewTimer: Timer
  private readonly expiryTimer: Timer
  /** A second expiry timer. After a stall, it fires before the stack handles the input that arrived meanwhile. */
  private readonly earlyExpiryTimer: Timer
  private readonly options: RenewalOptions
  private deadline: Instant
  private renewalCount = 0
  /** Whether the store has refused the lease. It may still keep the lease's place in a queue. */
  isRefused = false

  /** @param sentAt - when the grant was requested */
  constructor(
    store: StoreClient,
    time: LeaseTime,
    grant: Grant,
    sentAt: Instant,
    renewals: RenewalOptions = {},
  ) {
    this.store = store
    this.time = time
    this.grant = grant
    this.options = renewals
    this.renewTimer = new Timer(() => void this.renew())
    this.expiryTimer = new Timer(() => this.stop(LATE))
    this.earlyExpiryTimer = new Timer(() => this.stop(LATE))
    this.deadline = sentAt
    const forget = store.api.onReplaced?.(() => this.lose())
    if (forget !== undefined) this.signal.addEventListener('abort', forget)
    this.extend(sentAt)
  }

  get signal(): AbortSignal {
    return this.controller.signal
  }

  get remainingMs(): number {
    if (this.signal.aborted) return 0
    return Math.max(0, (this.deadline - this.time.clock.now()) / 1_000)
  }

  /** Whether the lease has run out before any renewal was confirmed. */
  get hasExpiredUnrenewed(): boolean {
    return this.remainingMs === 0 && !this.isRefused && this.renewalCount === 0
  }

  check(): void {
    if (!this.signal.aborted && this.remainingMs === 0) this.stop(LATE)
    this.signal.throwIfAborted()
  }

  private extend(sentAt: Instant): void {
    const { ttlMs } = this.grant
    const { everyMs = ttlMs / RENEWALS } = this.options
    this.deadline = after(sentAt, milliseconds(ttlMs * (1 - DRIFT)))
    this.time.timers.arm(this.expiryTimer, this.deadline)
    this.time.rights?.arm(this.earlyExpiryTimer, this.deadline)
    this.time.timers.arm(this.renewTimer, after(sentAt, milliseconds(everyMs)))
  }

  private async renew(): Promise<void> {
    const sentAt = this.time.clock.now()
    const isGood = await this.sendRenewal()
    if (this.signal.aborted) return
    if (isGood) this.noteRenewal()
    if (isGood === false) this.lose()
    // A renewal that arrives after the deadline does not count.
    else if (isGood && this.time.clock.now() < this.deadline) this.extend(sentAt)
    else
      this.time.timers.arm(
        this.renewTimer,
        after(this.time.clock.now(), milliseconds(this.grant.ttlMs / RETRY_DIVISOR)),
      )
  }

  private noteRenewal(): void {
    const { name } = this.options
    callGuarded(() => this.afterRenewal?.())
    const count = ++this.renewalCount
    // Renewals never end, so only the powers of 2 get a mark.
    if (name !== undefined && (count & (count - 1)) === 0)
      this.time.watcher?.mark(
        holderMark(
          this.grant.lease,
          name,
          label => `has renewed ${label} ${count === 1 ? 'once' : `${count} times`}`,
        ),
      )
  }

  /** @returns null if the store could not be asked */
  private async sendRenewal(): Promise<boolean | null> {
    try {
      return (await this.store.api.renew(this.grant)) > 0
    } catch {
      return null
    }
  }

  /** Stops because the store no longer has the lease. */
  lose(): void {
    if (this.signal.aborted) return
    this.isRefused = true
    this.stop('the store has ended it')
  }

  private stop(reason: string): void {
    this.time.watcher?.mark({
      ...holderMark(this.grant.lease, this.options.name, label =>
        reason === RELEASED ? `releases ${label}` : `loses ${label}: ${reason}`,
      ),
      name: leaseMarkName(this.grant.lease, 'given up'),
    })
    this.time.timers.cancel(this.renewTimer)
    this.time.timers.cancel(this.expiryTimer)
    this.time.rights?.cancel(this.earlyExpiryTimer)
    this.controller.abort(new StackError('ERR_TIMED_OUT', `the lease has ended: ${reason}`))
  }

  /** Releases a lease that is still held. It waits for the store only until the lease would have expired anyway. */
  async release(): Promise<void> {
    if (this.signal.aborted) return
    await this.sendRelease(this.stopRenewing())
  }

  /** Like {@link release}, but also frees the place in a queue of a lease that has ended for its holder. */
  async leave(): Promise<void> {
    if (!this.signal.aborted) return this.release()
    const waitMs = this.isRefused ? Math.max(0, (this.deadline - this.time.clock.now()) / 1_000) : 0
    await this.sendRelease(waitMs).catch(() => {})
  }

  /**
   * Commits the savepoint. A lease that has ended for its holder is rolled back even if the store still has it, since the
   * holder may have stopped halfway.
   */
  async commit(): Promise<void> {
    if (this.remainingMs === 0) return this.rollBack()
    this.stopRenewing()
    await commitSavepoint(this.store.api, this.time, this.grant)
  }

  /** @throws StoreRefusal `rolled-back`, always */
  async rollBack(): Promise<never> {
    const waitMs = Math.max(this.stopRenewing(), Math.min(ROLLBACK_MS, this.grant.ttlMs))
    await revokeSavepoint(this.store.api, this.time, this.grant, waitMs)
    throw new StoreRefusal('rolled-back' satisfies RefusalReason)
  }

  /** Stops renewing. @returns the time that was left, in ms */
  private stopRenewing(): number {
    const { remainingMs } = this
    if (!this.signal.aborted) this.stop(remainingMs === 0 ? LATE : RELEASED)
    return remainingMs
  }

  private async sendRelease(waitMs: number): Promise<void> {
    const failures: unknown[] = []
    const send = async (): Promise<unknown> => this.store.api.release(this.grant)
    await within(
      this.time,
      waitMs,
      send().catch(error => failures.push(error)),
    )
    if (failures.length > 0) throw failures[0]
  }
}
