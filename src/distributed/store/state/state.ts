/**
 * A store's deterministic state machine: the same commands in the same order give the same state. It reads no clock;
 * lease expiry and compaction are commands too.
 */
import { unreachable } from '../../../stack/base/errors.ts'
import { parseTurnQuery } from '../protocol/queue.ts'
import { refuseCompacted, refuseIf } from '../protocol/refusal.ts'
import {
  type Change,
  type Command,
  CommandKind,
  type Commit,
  type Decide,
  type KeyValue,
  PartKind,
  type Prepare,
  type SavedPart,
  type SiteState,
  type Txn,
  type TxnResult,
} from '../protocol/store-types.ts'
import { AuthTable } from '../users/auth-table.ts'
import { Decisions } from './decisions.ts'
import { checkPart, execute, executePart } from './execute.ts'
import { History } from './history.ts'
import { LeaseTable } from './leases.ts'
import { Locks, txnAccess } from './locks.ts'
import type { SavedState } from './saved.ts'
import { valueParts } from './saved-values.ts'

/** Any command except a batch. */
export type OneCommand = Exclude<Command, { readonly kind: typeof CommandKind.SEVERAL }>

/** The result of a command. */
export interface ApplyResult {
  readonly revision: bigint
  /** The result, if the command was a transaction. */
  readonly txn: TxnResult | null
  /** Whether keys changed; {@link History.changesAt} has the details. */
  readonly hasChanged: boolean
}

/** Maximum prepared transactions awaiting a decision. */
const PREPARED_MAX = 10_000

export const txnName = (id: Uint8Array): string => Buffer.from(id).toString('hex')
/** The last digits of a transaction's name, which are enough to follow it on the timeline. */
export const shortTxn = (id: Uint8Array): string => txnName(id).slice(-6)

export class StoreState {
  /** Prepared parts of transactions that other stores coordinate, by transaction name. */
  readonly prepared = new Map<string, Prepare>()
  /** Transactions that this store committed as coordinator, kept until all participants know the outcome. */
  readonly committed = new Map<string, Commit>()
  /** Transactions that this store decides with others, kept until all of them know the outcome. */
  readonly sites = new Map<string, SiteState>()
  /** Outcomes of transactions that are no longer in `prepared`. */
  readonly decisions = new Decisions()
  /** ID of this store, the same on every node; 0 before its first command. */
  cluster = 0n
  /** Ids of the stores that this one succeeds. */
  predecessors: readonly bigint[] = []
  people = AuthTable.NONE
  private readonly locks = new Locks()
  readonly history = new History()
  readonly leases = new LeaseTable(this.history)

  /** @throws StoreRefusal; nothing has changed then */
  apply(command: OneCommand): ApplyResult {
    switch (command.kind) {
      case CommandKind.CHANGE:
        return this.change(command.change)
      case CommandKind.GRANT:
        this.leases.grant(command.grant)
        return this.commitRevision(null)
      case CommandKind.REVOKE:
        return this.endLease(command.revoked, false)
      case CommandKind.FINISH:
        return this.endLease(command.finished, true)
      case CommandKind.COMPACT:
        return this.compact(command.compacted)
      case CommandKind.JUMP:
        if (command.jumped > this.history.revision) this.history.jump(command.jumped)
        return this.commitRevision(null)
      case CommandKind.PREPARE:
        return this.prepare(command.prepare)
      case CommandKind.DECIDE:
        return this.decide(command.decide)
      case CommandKind.COMMIT:
        return this.commit(command.commit)
      case CommandKind.FORGET:
        this.committed.delete(txnName(command.forgotten))
        this.sites.delete(txnName(command.forgotten))
        return this.commitRevision(null)
      case CommandKind.FOUND:
        if (this.cluster === 0n) this.cluster = command.cluster
        return this.commitRevision(null)
      case CommandKind.SUCCEED:
        this.predecessors = command.predecessors
        return this.commitRevision(null)
      case CommandKind.SITE:
        return this.site(command.site)
      case CommandKind.PEOPLE:
        this.people = this.people.apply(command.people)
        return this.commitRevision(null)
      default:
        return unreachable(command)
    }
  }

  /** Answers a transaction that changes nothing. @throws StoreRefusal */
  read(txn: Txn): TxnResult {
    refuseIf(this.locks.conflictsWith(txn), 'locked')
    const requester = parseTurnQuery(txn)
    return requester === null
      ? execute(this.history, this.leases, txn)
      : this.leases.queues.replyTo(requester)
  }

  private change({ txn, holder, request }: Change): ApplyResult {
    if (request !== null) this.leases.settle(request)
    const before = request === null ? null : this.leases.cachedReply(request)
    if (before !== null) return { revision: before.revision, txn: before.result, hasChanged: false }
    if (holder !== null) this.leases.check(holder)
    refuseIf(this.locks.conflictsWith(txn), 'locked')
    const applied = this.commitRevision(execute(this.history, this.leases, txn, holder?.lease), holder?.lease)
    if (holder !== null) this.recordUndo(holder.lease, applied)
    if (request !== null) this.leases.cacheReply(request, this.history.last, applied.txn!)
    return applied
  }

  /**
   * @throws StoreRefusal to vote no. A transaction that conflicts with a prepared one is refused rather than queued, so
   * there is no deadlock
   */
  check({ txn, holder }: Change): void {
    if (holder !== null) this.leases.check(holder)
    refuseIf(this.locks.conflictsWith(txn), 'locked')
    checkPart(this.history, this.leases, txn, holder?.lease ?? 0n)
  }

  private recordUndo(lease: bigint, { revision, hasChanged }: ApplyResult): void {
    if (hasChanged && this.leases.hasSavepoint(lease))
      this.leases.recordUndo(lease, this.history.changesAt(revision))
  }

  private prepare(prepare: Prepare): ApplyResult {
    const name = txnName(prepare.id)
    refuseIf(this.decisions.has(name), 'decided')
    if (!this.prepared.has(name)) {
      refuseIf(this.prepared.size >= PREPARED_MAX, 'locked')
      this.leases.checkShared(prepare.change.holder)
      this.check(prepare.change)
      this.addPrepared(prepare)
    }
    return this.commitRevision(null)
  }

  private addPrepared(prepare: Prepare): void {
    const name = txnName(prepare.id)
    this.prepared.set(name, prepare)
    this.locks.add(name, txnAccess(prepare.change.txn))
  }

  /** @returns the prepared part, whose keys are now unlocked */
  private unlock(name: string): Prepare | null {
    const prepared = this.prepared.get(name) ?? null
    this.prepared.delete(name)
    this.locks.delete(name)
    return prepared
  }

  private decide(decide: Decide): ApplyResult {
    const name = txnName(decide.id)
    refuseIf(decide.byHand && !this.prepared.has(name), 'not-in-doubt')
    const prepared = this.unlock(name)
    // An operator's decision ends this store's part in the protocol, so drop its site state.
    if (decide.byHand) this.sites.delete(name)
    this.decisions.add(name, decide, prepared)
    return prepared !== null && decide.isCommitted
      ? this.applyPart(prepared.change)
      : this.commitRevision(null)
  }

  private commit(commit: Commit): ApplyResult {
    const name = txnName(commit.id)
    if (commit.participants.length > 0) this.leases.checkShared(commit.change.holder)
    if (this.unlock(name) === null) this.check(commit.change)
    // Keep the commit only if it has participants: no other store will ask for the outcome.
    if (commit.participants.length > 0) this.committed.set(name, commit)
    return this.applyPart(commit.change)
  }

  private site(site: SiteState): ApplyResult {
    const name = txnName(site.id)
    refuseIf(this.decisions.has(name), 'decided')
    if (site.prepare !== null) this.prepare(site.prepare)
    this.sites.set(name, { ...site, prepare: null })
    if (site.phase !== 'committed' && site.phase !== 'aborted') return this.commitRevision(null)
    const isCommitted = site.phase === 'committed'
    return this.decide({ id: site.id, participant: this.cluster, isCommitted, byHand: false })
  }

  private applyPart({ txn, holder }: Change): ApplyResult {
    const applied = this.commitRevision(executePart(this.history, this.leases, txn), holder?.lease)
    if (holder !== null) this.recordUndo(holder.lease, applied)
    return applied
  }

  /**
   * Ends a lease and removes its keys. Unless its holder released it, also rolls back the changes made under a
   * savepoint.
   */
  private endLease(lease: bigint, isFinished: boolean): ApplyResult {
    const ended = this.leases.end(lease, isFinished)
    refuseIf(ended === null, 'lease-missing')
    const undo = isFinished ? [] : ended!.undo
    const isUndone = new Set(undo.map(([key]) => key))
    for (const key of ended!.keys) if (!isUndone.has(key)) this.history.remove(key)
    for (const [key, before] of undo) this.undo(key, before)
    return this.commitRevision(null)
  }

  private undo(key: string, before: KeyValue | null): void {
    const now = this.history.get(key)
    // The lease of the key's earlier value may have ended meanwhile.
    const isAbsent = before === null || (before.lease !== 0n && !this.leases.has(before.lease))
    if (now === null && isAbsent) return
    const lease = isAbsent ? 0n : before.lease
    if (isAbsent) this.history.remove(key)
    else this.history.put(key, before.value, lease)
    this.leases.move(key, now?.lease ?? 0n, lease)
  }

  private compact(revision: bigint): ApplyResult {
    refuseIf(revision > this.history.revision, 'future')
    refuseCompacted(revision <= this.history.compacted, this.history.compacted)
    this.history.compact(revision)
    return this.commitRevision(null)
  }

  private commitRevision(txn: TxnResult | null, by = 0n): ApplyResult {
    const hasChanged = this.history.commit()
    if (hasChanged) this.leases.queues.changed(by)
    return { revision: this.history.revision, txn, hasChanged }
  }

  /** Loads one part of a snapshot. Load all parts into an empty state, in order. */
  load(part: SavedPart): void {
    switch (part.kind) {
      case PartKind.HEAD:
        this.cluster = part.head.cluster
        return this.history.begin(part.head.revision, part.head.compacted)
      case PartKind.LEASES:
        for (const lease of part.leases) this.leases.restore(lease)
        return
      case PartKind.SETTLED:
        for (const settled of part.settled) this.leases.settle(settled)
        return
      case PartKind.SAVED_DISPLACED:
        for (const entry of part.displaced) this.leases.queues.displace(entry)
        return
      case PartKind.SAVED_SAVEPOINTS:
        for (const { lease, isCommitted } of part.savepoints) this.leases.outcomes.set(lease, isCommitted)
        return
      case PartKind.VALUES:
        for (const value of part.values) this.leases.move(value.key, this.history.load(value), value.lease)
        return
      case PartKind.ORDERS:
        for (const order of part.orders) this.history.restoreOrder(order)
        return
      case PartKind.SAVED_PREPARED:
        for (const prepare of part.prepared) this.addPrepared(prepare)
        return
      case PartKind.SAVED_COMMITTED:
        for (const commit of part.committed) this.committed.set(txnName(commit.id), commit)
        return
      case PartKind.SAVED_DECIDED:
        for (const decided of part.decided) this.decisions.restore(txnName(decided.id), decided)
        return
      case PartKind.SAVED_AUTH:
        this.people = new AuthTable(part.auth)
        return
      case PartKind.SAVED_PREDECESSORS:
        this.predecessors = part.predecessors
        return
      case PartKind.MEMBERS:
        return
      case PartKind.SAVED_SITES:
        for (const site of part.sites) this.sites.set(txnName(site.id), site)
        return
      default:
        return unreachable(part)
    }
  }

  /**
   * Returns the whole current state. Later commands do not affect the result, provided that `history.hold()` defers
   * compaction until all values are read.
   */
  save(): SavedState {
    const { revision, compacted } = this.history
    return {
      cluster: this.cluster,
      predecessors: this.predecessors,
      revision,
      compacted,
      leases: this.leases.save(),
      settled: this.leases.settled(),
      displaced: this.leases.queues.save(),
      savepoints: Array.from(this.leases.outcomes, ([lease, isCommitted]) => ({ lease, isCommitted })),
      values: valueParts(this.history, revision, compacted),
      orders: this.history.orders(),
      prepared: [...this.prepared.values()],
      committed: [...this.committed.values()],
      decided: this.decisions.all(),
      sites: [...this.sites.values()],
      auth: this.people.saved,
    }
  }
}
