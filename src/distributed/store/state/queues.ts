/**
 * The queues of named leases; see `protocol/queue.ts`. An entry is displaced if a write removes its key or takes it from
 * its lease. The leader then no longer honours that lease, and the entry keeps its place until the lease has ended.
 * Members of clusters, moving services and file locks are displaced in the same way; see `protocol/presence.ts`.
 * No command depends on this table.
 */

import { prefixEnd } from '../protocol/bytes.ts'
import {
  decidedCluster,
  isFileLock,
  isPresence,
  isRunningKey,
  isViewKey,
  ownerIncarnation,
  putsAny,
} from '../protocol/presence.ts'
import {
  entryKey,
  isEntryOf,
  isQueued,
  type LeaseEntry,
  NOT_QUEUED,
  parseLeaseId,
  queueOf,
  RESTORE_LEASE,
  turnReply,
} from '../protocol/queue.ts'
import type { DisplacedEntry, Txn, TxnResult } from '../protocol/store-types.ts'
import { hasCentreKeys } from '../users/centre-keys.ts'
import type { History, KeyRevision } from './history.ts'

export class Queues {
  private readonly history: History
  private readonly isLive: (lease: bigint) => boolean
  /** Displaced entries, at most one for each lease. */
  private readonly displaced = new Map<bigint, DisplacedEntry>()
  /** Those that still have their place, by their queue. */
  private readonly byQueue = new Map<string, Set<DisplacedEntry>>()
  /** Masters that must write their view again before other members decide anything, by the key of that view. */
  private readonly lostViews = new Map<string, DisplacedEntry>()
  /** True once a cluster member or a moving service has used this store. Until then, changes need no check. */
  private hasActors = false

  constructor(history: History, isLive: (lease: bigint) => boolean) {
    this.history = history
    this.isLive = isLive
  }

  /** Called when a key is attached to a lease. */
  attached(key: string): void {
    this.hasActors ||= isPresence(key) || isRunningKey(key)
  }

  /**
   * Called when the latest version of a key has taken it from a live lease.
   * @param remainingKeys - the keys that the lease still has
   */
  detached(key: string, lease: bigint, remainingKeys: Iterable<string>): void {
    if (isEntryOf(key, lease) || isPresence(key))
      this.displace({ lease, key, number: this.history.createdBefore(key) })
    else if (isFileLock(key))
      for (const other of remainingKeys) {
        const entry = isEntryOf(other, lease) ? this.history.get(other) : null
        if (entry !== null) this.displace({ lease, key: other, number: entry.createRevision })
      }
  }

  /** Called after each revision. @param by - the lease under which it was written; 0n for none */
  changed(by: bigint): void {
    if (!this.hasActors) return
    const { history } = this
    for (const position of history.positionsAt(history.revision)) {
      const key = history.keyOf(position)
      const cluster = decidedCluster(key)
      if (cluster !== null) this.decisionChanged(cluster, history.changeOf(position), by)
      else if (isRunningKey(key)) this.runningChanged(history.changeOf(position), by)
    }
  }

  private runningChanged({ now, before }: KeyRevision, by: bigint): void {
    if (before === null || before.lease === now.lease || before.lease === by) return
    const { lease, key, createRevision: number } = before
    if (this.isLive(lease)) this.displace({ lease, key, number })
  }

  /** While a member is present, only that member gives up its view or its piece. */
  private decisionChanged(cluster: string, { now, before }: KeyRevision, by: bigint): void {
    const isView = isViewKey(now.key)
    const [former, actor] = [before === null ? 0n : ownerIncarnation(before), ownerIncarnation(now)]
    const isWritten = actor !== 0n || !isView
    if (isWritten && this.lostViews.get(now.key)?.lease === by) this.lostViews.delete(now.key)
    else if (former !== 0n && former !== actor) {
      const here = `${cluster}here/`
      this.history.visit(here, prefixEnd(here), this.history.next, ({ key, lease, createRevision }) => {
        if (createRevision === former && this.isLive(lease) && !(isWritten && lease === by))
          this.displace({ lease, key: isView ? now.key : key, number: former })
        return createRevision !== former
      })
    }
  }

  displace(entry: DisplacedEntry): void {
    if (isViewKey(entry.key)) {
      if (!this.lostViews.has(entry.key)) this.lostViews.set(entry.key, entry)
      return
    }
    if (this.displaced.has(entry.lease)) return
    this.displaced.set(entry.lease, entry)
    this.byQueue.getOrInsert(queueOf(entry.key), new Set()).add(entry)
  }

  /** Called when a lease has ended. */
  onLeaseEnded(lease: bigint): void {
    this.vacate(lease)
    this.displaced.delete(lease)
    for (const [key, master] of this.lostViews) if (master.lease === lease) this.lostViews.delete(key)
  }

  /** Frees the place of a displaced entry. Its holder is still refused. */
  vacate(lease: bigint): void {
    const entry = this.displaced.get(lease)
    if (entry === undefined) return
    const queue = queueOf(entry.key)
    const entries = this.byQueue.get(queue)
    entries?.delete(entry)
    if (entries?.size === 0) this.byQueue.delete(queue)
  }

  /** True if the transaction must wait, because it replaces a member or service that may still be running. */
  mustWait({ success }: Txn, by: bigint): boolean {
    if (this.byQueue.size === 0 && this.lostViews.size === 0) return false
    return putsAny(success, key => {
      const cluster = decidedCluster(key)
      if (cluster === null) return isRunningKey(key) && this.byQueue.has(queueOf(key))
      return this.byQueue.has(`${cluster}here/`) || (this.lostViews.get(`${cluster}view`)?.lease ?? by) !== by
    })
  }

  /** True if the transaction takes a lock of etcd, work or a service that a client of a lost store may still have. */
  awaitsRestore({ success }: Txn, hasHolder: boolean): boolean {
    if (!this.isLive(RESTORE_LEASE)) return false
    return putsAny(
      success,
      (key, lease) =>
        (hasHolder && (isRunningKey(key) || decidedCluster(key) !== null)) ||
        (lease !== 0n && key.endsWith(`/${lease.toString(16)}`) && !isEntryOf(key, lease)),
    )
  }

  /** @returns the lease's entry if it is displaced; otherwise null */
  displacedOf(lease: bigint): DisplacedEntry | null {
    return this.displaced.get(lease) ?? null
  }

  save(): DisplacedEntry[] {
    return [...this.displaced.values(), ...this.lostViews.values()]
  }

  /** Answers an entry that asks for its turn. */
  replyTo(requester: LeaseEntry): TxnResult {
    const { history } = this
    const own = history.get(requester.key)
    if (own?.createRevision !== requester.number || !isQueued(own) || this.displaced.has(own.lease))
      return NOT_QUEUED
    const queue = queueOf(requester.key)
    let before: LeaseEntry | null = null
    const consider = (entry: LeaseEntry): void => {
      if (entry.number < requester.number && entry.number > (before?.number ?? 0n)) before = entry
    }
    history.visit(queue, prefixEnd(queue), history.next, found => {
      // A stored entry under another root may have no tag, so only its name shows that it was overwritten.
      const named = parseLeaseId(found.key) ?? 0n
      if (isQueued(found) || (this.isLive(named) && !this.displaced.has(named)))
        consider({ key: found.key, number: found.createRevision })
      return true
    })
    this.byQueue.get(queue)?.forEach(consider)
    // A fleet needs its centre first. That waits only for the entries in the backup, which have its TTL.
    if (before === null && this.isLive(RESTORE_LEASE) && !hasCentreKeys({ key: requester.key, end: '' }))
      return turnReply({ key: entryKey(queue, RESTORE_LEASE), number: 1n })
    return turnReply(before)
  }
}
