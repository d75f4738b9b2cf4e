/**
 * Leases as the log records them: each one's cookie (its secret), and the keys and state that end with it. Expiry times
 * are not kept here.
 */

import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { refuseIf } from '../protocol/refusal.ts'
import type {
  Grant,
  Holder,
  KeyValue,
  Request,
  SavedLease,
  SavedSettled,
  TxnDone,
  TxnResult,
} from '../protocol/store-types.ts'
import type { LeaseRegistry } from './execute.ts'
import { type History, type KeyRevision, owned } from './history.ts'
import { Queues } from './queues.ts'
import { SessionReplies } from './session-replies.ts'

interface Lease {
  readonly grant: Grant
  /**
   * Keys attached to the lease. This and the following fields are created lazily, since a store may have millions of
   * leases.
   */
  keys: Set<string> | null
  /** With a savepoint: each changed key's earlier value; null if the key did not exist. */
  undo: Map<string, KeyValue | null> | null
  session: Session | null
}

/** State that keeps a duplicate change from being applied twice. */
interface Session {
  /** The client has finished with all change numbers below this, so their replies are dropped. */
  settled: number
  readonly answers: SessionReplies
}

const NONE: readonly never[] = []

const LEASES_MAX = 4_000_000
const TTL_MS_MAX = 9_000_000_000_000

/** Maximum keys that a lease with a savepoint may change. Its last transaction may exceed this. */
const UNDO_MAX = 100_000
/** Maximum cached replies per session that the client has not finished with. */
const REPLIES_MAX = 16_384

/** Maximum outcomes of savepoints kept for releases that are sent again. */
const OUTCOMES_MAX = 10_000

const sortedKeys = (keys: Iterable<string>): string[] => [...keys].sort((a, b) => (a < b ? -1 : 1))

export class LeaseTable implements LeaseRegistry {
  readonly queues: Queues
  /** For the last leases with a savepoint that have ended: whether their changes were committed. */
  readonly outcomes: Map<bigint, boolean> = new BoundedMap(OUTCOMES_MAX)
  private readonly leases = new Map<bigint, Lease>()
  /** Keys changed under a live lease with a savepoint, each with that lease. */
  private readonly claims = new Map<string, bigint>()
  /** The last session lease used for a change. Cached, since one client's changes arrive together. */
  private latest: Lease | undefined

  constructor(history: History) {
    this.queues = new Queues(history, lease => this.has(lease))
  }

  get size(): number {
    return this.leases.size
  }

  /** The leases that have keys. A displaced entry counts, since it still has a place in its queue. */
  *withKeys(): Generator<{ readonly grant: Grant; readonly keys: ReadonlySet<string> }> {
    for (const { grant, keys } of this.leases.values()) {
      const entry = this.queues.displacedOf(grant.lease)
      if (entry !== null) yield { grant, keys: new Set([entry.key, ...(keys ?? NONE)]) }
      else if (keys !== null && keys.size > 0) yield { grant, keys }
    }
  }

  get(lease: bigint): { readonly grant: Grant; readonly keys: ReadonlySet<string> | null } | null {
    return this.leases.get(lease) ?? null
  }

  has(lease: bigint): boolean {
    return this.leases.has(lease)
  }

  private sessionLease(session: bigint): Lease | undefined {
    if (this.latest?.grant.lease !== session) this.latest = this.leases.get(session)
    return this.latest
  }

  /** Validates a grant before it enters the log. @throws StoreRefusal `ttl-range`, `leases-full` */
  checkNew({ ttlMs }: Grant): void {
    refuseIf(!(ttlMs >= 1 && ttlMs <= TTL_MS_MAX), 'ttl-range')
    refuseIf(this.size >= LEASES_MAX, 'leases-full')
  }

  grant(grant: Grant): void {
    refuseIf(this.leases.has(grant.lease), 'lease-taken')
    this.leases.set(grant.lease, { grant, keys: null, undo: null, session: null })
  }

  /** Removes a lease. @returns its attached keys and its undo list, in order; null if there is no such lease */
  end(
    lease: bigint,
    isFinished: boolean,
  ): { readonly keys: string[]; readonly undo: [key: string, before: KeyValue | null][] } | null {
    const found = this.leases.get(lease)
    this.leases.delete(lease)
    this.latest = undefined
    if (found === undefined) return null
    const { grant, keys, undo } = found
    this.queues.onLeaseEnded(lease)
    if (grant.savepoint) this.outcomes.set(lease, isFinished)
    if (undo !== null) for (const key of undo.keys()) this.claims.delete(key)
    return {
      keys: sortedKeys(keys ?? NONE),
      undo: undo === null ? [] : sortedKeys(undo.keys()).map(key => [key, undo.get(key)!]),
    }
  }

  move(key: string, from: bigint, to: bigint): void {
    const formerKeys = from === 0n ? null : this.leases.get(from)?.keys
    if (formerKeys?.delete(key) && from !== to) this.queues.detached(key, from, formerKeys)
    const lease = to === 0n ? undefined : this.leases.get(to)
    if (lease === undefined) return
    lease.keys ??= new Set()
    lease.keys.add(key)
    this.queues.attached(key)
  }

  /** Whether the lease exists and has this cookie. */
  holds({ lease, cookie }: Holder): boolean {
    const found = this.leases.get(lease)
    return found !== undefined && constantTimeEqual(found.grant.cookie, cookie)
  }

  /** @throws StoreRefusal if the lease has a savepoint, since other stores could not undo their parts */
  checkShared(holder: Holder | null): void {
    refuseIf(holder !== null && this.hasSavepoint(holder.lease), 'savepoint-shared')
  }

  /** @throws StoreRefusal if `holder` may not change anything now */
  check(holder: Holder): void {
    refuseIf(!this.holds(holder), 'lease-lost')
    refuseIf((this.leases.get(holder.lease)!.undo?.size ?? 0) > UNDO_MAX, 'savepoint-full')
  }

  /** Whether a lease has a savepoint. False if it has ended, which can happen after a part was prepared under it. */
  hasSavepoint(lease: bigint): boolean {
    return this.leases.get(lease)?.grant.savepoint === true
  }

  /** Records changes made under a lease that has a savepoint. */
  recordUndo(lease: bigint, changes: readonly KeyRevision[]): void {
    const undo = (this.leases.get(lease)!.undo ??= new Map())
    for (const { now, before } of changes)
      if (!undo.has(now.key)) this.claim(lease, undo, now.key, before && owned(before))
  }

  private claim(
    lease: bigint,
    undo: Map<string, KeyValue | null>,
    key: string,
    before: KeyValue | null,
  ): void {
    undo.set(key, before)
    this.claims.set(key, lease)
  }

  get hasClaims(): boolean {
    return this.claims.size > 0
  }

  /** The undo list of each savepoint that has changed keys, in the order of the changes. */
  *undoLists(): Generator<[lease: bigint, undo: ReadonlyMap<string, KeyValue | null>]> {
    for (const lease of new Set(this.claims.values())) yield [lease, this.leases.get(lease)!.undo!]
  }

  isClaimed(key: string, by: bigint): boolean {
    return this.claims.size > 0 && (this.claims.get(key) ?? by) !== by
  }

  /**
   * Looks up the cached reply to a change. Read-only, so it may be called before the change is in the log.
   * @returns the earlier reply; null if the change is new
   * @throws StoreRefusal `session-lost`, `settled`, `session-full`
   */
  cachedReply({ session, number }: Request): TxnDone | null {
    const found = this.sessionLease(session)
    refuseIf(found === undefined, 'session-lost')
    if (found!.session === null) return null
    const { settled, answers } = found!.session
    // Refuse a long-delayed duplicate: applying it again would undo later changes.
    refuseIf(number < settled, 'settled')
    const reply = answers.get(number)
    refuseIf(reply === null && answers.size >= REPLIES_MAX, 'session-full')
    return reply
  }

  /** Drops the cached replies to all changes below a number, which the client has finished with. */
  settle({ session, settled }: SavedSettled): void {
    const lease = this.sessionLease(session)
    if (lease === undefined) return
    const known = ensureSession(lease)
    if (settled <= known.settled) return
    known.settled = settled
    known.answers.dropBelow(settled)
  }

  cacheReply({ session, number }: Request, revision: number, result: TxnResult): void {
    const lease = this.sessionLease(session)
    if (lease !== undefined) ensureSession(lease).answers.add(number, revision, result)
  }

  get grants(): Iterable<Grant> {
    return Array.from(this.leases.values(), ({ grant }) => grant)
  }

  /** The IDs of all leases except client sessions (leases that hold a client's cached replies). */
  get nonSessionIds(): bigint[] {
    return Array.from(this.leases.values())
      .filter(({ session }) => session === null)
      .map(({ grant }) => grant.lease)
  }

  save(): SavedLease[] {
    return Array.from(this.leases.values(), ({ grant, undo, session }) => ({
      grant,
      answers: session === null ? NONE : [...session.answers.all()],
      undo: undo === null ? NONE : Array.from(undo, ([key, before]) => ({ key, before })),
    }))
  }

  /** The `settled` number of each session. */
  settled(): SavedSettled[] {
    const settled: SavedSettled[] = []
    for (const [lease, { session }] of this.leases)
      if (session !== null) settled.push({ session: lease, settled: session.settled })
    return settled
  }

  /** Restores a saved lease, or one more chunk of it. */
  restore({ grant, undo, answers }: SavedLease): void {
    if (!this.leases.has(grant.lease)) this.grant(grant)
    const lease = this.leases.get(grant.lease)!
    for (const { number, done } of answers)
      ensureSession(lease).answers.add(number, Number(done.revision), done.result)
    if (undo.length > 0) lease.undo ??= new Map()
    for (const { key, before } of undo) this.claim(grant.lease, lease.undo!, key, before)
  }
}

function ensureSession(lease: Lease): Session {
  lease.session ??= { settled: 0, answers: new SessionReplies() }
  return lease.session
}

/** Compares in constant time, so that a cookie cannot be guessed byte by byte. */
function constantTimeEqual(a: Uint8Array, b: Uint8Array): boolean {
  let difference = a.length ^ b.length
  for (let i = 0; i < a.length; i++) difference |= a[i]! ^ b[i]!
  return difference === 0
}
