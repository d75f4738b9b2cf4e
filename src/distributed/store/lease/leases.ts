/**
 * Leases by name. A client that wants one joins a queue: an entry in the store, which ends with its lease. Each waiter
 * watches only the entry before its own, so a release wakes one waiter.
 */
import { StackError } from '../../../stack/base/errors.ts'
import { checkOptions, requireArgument } from '../client/arguments.ts'
import type { StoreClient } from '../client/client.ts'
import { asNotRun } from '../client/unanswered.ts'
import { keyOf } from '../protocol/bytes.ts'
import { entryKey, keyInTurnReply, type LeaseEntry, turnQuery } from '../protocol/queue.ts'
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import type { TxnDone } from '../protocol/store-types.ts'
import { unwrapTxnReply } from '../state/replies.ts'
import { Lease, type LeaseTime, RenewedLease, withKeepalive } from './lease.ts'
import { holdsMark, waitsMark } from './marks.ts'
import { replyTimeoutFor, WaitLimits } from './wait-limits.ts'

/** Options of {@link Leases.acquire} and {@link Leases.hold}. */
export interface LeaseOptions {
  /** Lifetime without renewal, in ms. Default: 10 seconds. The lease is renewed as long as the program runs. */
  readonly ttlMs?: number
  /** Maximum time to wait in the queue, in ms. Default: forever, even while the store is down; 0 does not wait. */
  readonly waitMs?: number
  /** Aborts the wait. */
  readonly signal?: AbortSignal
  /** Roll back all changes made under the lease unless `release()` commits them. `await using` does not commit. */
  readonly savepoint?: boolean
}

export const TTL_MS = 10_000
/** How long one watch on the preceding entry waits before it is repeated, in ms. */
const WAIT_MS = 30_000
/** Delay between attempts to reach an unresponsive store, in ms. */
const RETRY_MS = 500
/** Most leases in a row that may be granted and expire unrenewed. An outage causes one or two. */
const EXPIRIES_MAX = 5
/** Refusals that an outage causes: it has outlasted the lease or the session, or delays a decision on the queue's keys. */
const OUTAGE_REFUSALS: readonly string[] = [
  'lease-missing',
  'session-lost',
  'locked',
] satisfies RefusalReason[]

/** One call of `acquire`. */
interface AcquireRequest {
  readonly name: string
  /** Key prefix of the queue. */
  readonly queue: string
  readonly options: LeaseOptions
  readonly limits: WaitLimits
}

const ttlTooShortError = ({ name, options: { ttlMs = TTL_MS } }: AcquireRequest): StackError =>
  new StackError(
    'ERR_TIMED_OUT',
    `the lease "${name}" expired ${EXPIRIES_MAX} times before it could be renewed: a TTL of ${ttlMs} ms is too short for this store`,
    { hint: 'choose a TTL of at least four times what a write to the store takes' },
  )

/**
 * Distributed locks with a time limit. Clients that request the same lease name wait in a queue in the store, and get
 * the lease one after another.
 *
 * Each holder and waiter has a key under `lease/`. Other keys in a lease's queue are ignored. If the holder's key is
 * deleted, or overwritten without its lease, the store at once rejects the holder's changes, and `lease.signal` is
 * aborted at the next renewal. A renewal by ID, as in the etcd API, still succeeds until the TTL has passed, unless the
 * lease has a savepoint.
 *
 * A node that keeps its store in an external etcd remembers the keys of up to 10,000 holders. If a holder whose key was
 * deleted moves to another node, that node accepts its changes until the next renewal.
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { Leases } from 'putnext/lease'
 * import { Node, checkNodeConfig } from 'putnext/node'
 * import { openStore } from 'putnext/store'
 *
 * const folder = mkdtempSync('/tmp/store-')
 * const store = await openStore(folder)
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * const leases = new Leases(store, node.runtime)
 * await leases.hold('printer', async lease => {
 *   await lease.store.put('job', 'page 1')
 *   console.log(await leases.acquire('printer', { waitMs: 0 }).catch(error => error.message))
 * })
 * await node.close()
 * await store.close()
 * rmSync(folder, { recursive: true })
 * ```
 * Output:
 * ```text
 * somebody has the lease "printer"
 * ```
 */
export class Leases {
  private readonly store: StoreClient
  private readonly time: LeaseTime
  /** Key prefix of all queues. */
  protected readonly root: string = 'lease/'
  /** Value of this client's entries, for others that read the queue. */
  protected readonly entryValue: string = ''

  /** @param time - a node's `runtime` */
  constructor(store: StoreClient, time: LeaseTime) {
    requireArgument(time?.timers !== undefined, 'leases need a clock', 'new Leases(store, node.runtime)')
    this.store = store
    this.time = time
  }

  /**
   * Joins the queue, and waits for the lease. If the store is down so long that it forgets the waiters, or the caller's
   * entry is removed, the caller rejoins at the end of the queue. The lease is then renewed until you release it.
   *
   * However short `waitMs` is, the store gets at least 500 ms to answer, and more if the round trip is long. It gets
   * 2 s if `waitMs` is 0 or the store is etcd, and 5 s from the `putnext` commands. A store that still answers reads
   * gets 5 s more for each write, because its disk may be slow. If `signal` aborts the wait, the call fails with the
   * signal's reason.
   * @throws StackError `ERR_BUSY` if another holder still has the lease after `waitMs`; `ERR_TIMED_OUT`, or the error
   * of the last call, if the store is down then; `ERR_TIMED_OUT` if `ttlMs` is too short for this store, so that five
   * leases in a row have expired before their first renewal
   */
  async acquire(name: string, options: LeaseOptions = {}): Promise<Lease> {
    requireArgument(typeof name === 'string' && name !== '', 'a lease needs a name', 'acquire("printer")')
    checkOptions('acquire()', options, ['ttlMs', 'waitMs', 'signal', 'savepoint'])
    const { waitMs = Number.POSITIVE_INFINITY, signal } = options
    const isTime = typeof waitMs === 'number' && !Number.isNaN(waitMs)
    requireArgument(
      isTime,
      `waitMs is a number of milliseconds, not ${waitMs}`,
      'acquire("printer", { waitMs: 5_000 })',
    )
    signal?.throwIfAborted()
    // Escape slashes in names, so that "a/b" is not in the queue for "a".
    const queue = `${this.root}${name.replace(/[%/]/g, encodeURIComponent)}/`
    const { api } = this.store
    const silenceMs = (): number => api.silenceMs ?? replyTimeoutFor(waitMs, api.roundTripMs?.())
    const limits = new WaitLimits(this.time, {
      waitMs,
      signal,
      replyTimeoutMs: silenceMs,
      probe: () => this.store.get(queue),
    })
    return withKeepalive(this.time, this.waitFor({ name, queue, options, limits })).catch(error => {
      // Whatever became of the last call, the lease is given up.
      throw error === signal?.reason ? error : asNotRun(error)
    })
  }

  private async waitFor(request: AcquireRequest): Promise<Lease> {
    const { limits } = request
    for (let expiries = 0; expiries < EXPIRIES_MAX;) {
      let lease: RenewedLease | null = null
      try {
        lease = await this.grant(request)
        return await this.waitInQueue(request, lease)
      } catch (error) {
        const isOut = lease?.signal.aborted === true
        expiries = lease?.hasExpiredUnrenewed ? expiries + 1 : 0
        const left = lease?.leave().catch(() => {})
        if (limits.hasEnded || !(isOut || this.isUnavailable(error))) {
          if (left !== undefined) await limits.leave(left)
          throw error
        }
        await limits.pause(RETRY_MS)
        if (limits.hasEnded) throw error
      }
    }
    throw ttlTooShortError(request)
  }

  /**
   * Runs `act` under a lease, then releases it. If the lease ends meanwhile, `act` is not stopped: it has to watch
   * `lease.signal`, or call `lease.check()`. If `act` throws, its savepoint is rolled back.
   *
   * Without a savepoint, the call succeeds even if the release fails. The lease then expires.
   * @throws the error of `act`; with a savepoint, also as {@link Lease.release}
   */
  async hold<T>(name: string, act: (lease: Lease) => Promise<T>, options?: LeaseOptions): Promise<T> {
    requireArgument(
      typeof act === 'function',
      'hold() needs a function',
      'hold("printer", async lease => { ... })',
    )
    const lease = await this.acquire(name, options)
    try {
      const result = await act(lease)
      if (options?.savepoint) await lease.release()
      return result
    } finally {
      await lease.abandon()
    }
  }

  private async grant({ name, options, limits }: AcquireRequest): Promise<RenewedLease> {
    const { ttlMs = TTL_MS, savepoint = false } = options
    const sentAt = this.time.clock.now()
    const granted = this.store.grant({ ttlMs, savepoint })
    try {
      return new RenewedLease(this.store, this.time, await limits.awaitReply(granted), sentAt, { name })
    } catch (error) {
      // The grant may still arrive.
      void granted.then(grant => this.store.api.release(grant)).catch(() => {})
      throw error
    }
  }

  private async waitInQueue(
    { name, queue, options, limits }: AcquireRequest,
    renewedLease: RenewedLease,
  ): Promise<Lease> {
    const { lease } = renewedLease.grant
    const key = entryKey(queue, lease)
    renewedLease.check()
    const number = await limits.awaitReply(
      this.store.put(key, this.entryValue, { lease }),
      renewedLease.signal,
    )
    const entry = { key: keyOf(key), number }
    for (let awaitedKey: string | null = null; ;)
      try {
        const { revision, result } = await limits.awaitReply(
          this.queryTurn(entry, renewedLease),
          renewedLease.signal,
        )
        renewedLease.check()
        options.signal?.throwIfAborted()
        const before = keyInTurnReply(result)
        if (before === null) this.time.watcher?.mark(holdsMark(lease, name, number, awaitedKey))
        if (before === null) return this.createLease(name, entry, renewedLease)
        if (before.key !== awaitedKey) this.time.watcher?.mark(waitsMark(lease, name, before.key))
        awaitedKey = before.key
        if (limits.hasEnded)
          throw new StackError('ERR_BUSY', `somebody has the lease "${name}"`, {
            hint: 'wait longer, or try again later',
          })
        const waitMs = Math.ceil(Math.min(WAIT_MS, limits.leftMs))
        const changes = this.store.api.changes({
          key: awaitedKey,
          end: '',
          since: revision + 1n,
          skip: 0,
          waitMs,
        })
        if (!(await limits.awaitReply(changes, renewedLease.signal)).isTold) await limits.pause(RETRY_MS)
      } catch (error) {
        if (limits.hasEnded || renewedLease.signal.aborted || !this.isUnavailable(error)) throw error
        await limits.pause(RETRY_MS)
        if (limits.hasEnded) throw error
      }
  }

  private createLease(name: string, entry: LeaseEntry, lease: RenewedLease): Lease {
    // etcd goes on renewing a lease whose entry is gone.
    lease.afterRenewal = () => void this.queryTurn(entry, lease).catch(() => {})
    return new Lease(this.store, name, entry.number, lease)
  }

  /** Asks for an entry's turn, and ends its lease if it is no longer in line. */
  private async queryTurn(entry: LeaseEntry, lease: RenewedLease): Promise<TxnDone> {
    const done = unwrapTxnReply(
      await this.store.api.txn({ txn: turnQuery(entry), holder: null, request: null }),
    )
    if (!done.result.succeeded) lease.lose()
    return done
  }

  private isUnavailable(error: unknown): boolean {
    if (error instanceof StoreRefusal && OUTAGE_REFUSALS.includes(error.reason)) return true
    return this.store.api.isAway?.(error) ?? false
  }
}
