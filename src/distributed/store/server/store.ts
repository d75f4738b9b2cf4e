/**
 * A store on one node: a state machine behind a log of commands.
 *
 * Theory of operation
 *
 * The state (keys with their history, leases, prepared transactions) is in memory, and changes only by commands of the
 * log. Applying one reads no clock and no random number, so a restart and every member reach the same state. Ids and
 * cookies are thus generated here, and travel in the command. The log is `LocalLog`, where durable means committed,
 * or `MemberLog`, where a majority decides; apart from leadership, this class does not distinguish them.
 *
 * A change is appended, committed, applied, and only then answered (`commands.ts`), so no reader sees data that a crash
 * could roll back. Its conditions are checked as it is applied: a refused command is in the log too, and changes
 * nothing. Each change of keys gets the next revision. A client numbers its changes within a session, and the state
 * keeps the answers, so a change that is sent twice takes effect once.
 *
 * A read does not enter the log. It waits until the log confirms that no other member can have taken over.
 *
 * Time is not part of the state. Only the leader times leases (`lease-clock.ts`): a renewal moves a timer, and an expiry
 * is proposed as a command. A new leader does not know the last renewals, so it gives each lease its full time again.
 *
 * Keys of a prepared transaction over several stores are locked, and changes to them wait (`lock-waits.ts`).
 * `compactor.ts` compacts the history, and `Snapshots` saves it. Opening reads the last snapshot and applies the log after it.
 * If the journal fails, pending changes have an unknown outcome: the store ends, and its owner opens it again.
 */
import { StackError } from '../../../stack/base/errors.ts'
import { Pacer } from '../../../stack/base/steps.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import type { Finding } from '../journal/cases.ts'
import { type CommandLog, LocalLog } from '../journal/command-log.ts'
import { Journal } from '../journal/journal.ts'
import { grantedMark } from '../lease/marks.ts'
import { PREDECESSORS_LEVEL } from '../protocol/levels.ts'
import { refuseIf, StoreRefusal } from '../protocol/refusal.ts'
import {
  type AuthCommand,
  type Change,
  type ChangesTold,
  COOKIE_BYTES,
  type Command,
  CommandKind,
  type Grant,
  type GrantRequest,
  type Holder,
  type LeaseSummary,
  type LeasesReply,
  LISTED_LEASES,
  type Request,
  type SavepointsSeen,
  type Txn,
  type TxnDone,
  type TxnReply,
  type UndoCounts,
} from '../protocol/store-types.ts'
import type { MemberLog } from '../raft/member-log.ts'
import { isCommand } from '../raft/members.ts'
import { refuseNotLeader } from '../replication/proposals.ts'
import { randomId } from '../replication/random-id.ts'
import type { ReplicatedState, StateOptions } from '../replication/replicated-state.ts'
import type { Pause } from '../replication/scrubber.ts'
import { Snapshotter } from '../replication/snapshots.ts'
import { isReadOnly } from '../state/execute.ts'
import type { History } from '../state/history.ts'
import { openSavepoints } from '../state/open-savepoints.ts'
import { refusalReply, toTxnDone, toTxnReply } from '../state/replies.ts'
import { savedParts } from '../state/saved.ts'
import type { ApplyResult, StoreState } from '../state/state.ts'
import type { AuthTable } from '../users/auth-table.ts'
import { applyEntry, Commands } from './commands.ts'
import { Compactor, type CompactorOptions } from './compactor.ts'
import { refuseReplicated } from './folder-kind.ts'
import { JointTxns } from './joint-txns.ts'
import { LeaseClock } from './lease-clock.ts'
import { LeasesById } from './leases-by-id.ts'
import { isLocked, LockWaits } from './lock-waits.ts'
import type { LoggedAuth } from './logged-auth.ts'
import { type ChangesCursor, changesFrom } from './reported-changes.ts'
import { reportedKeys } from './reported-keys.ts'
import { type RestoredStore, restore } from './restored.ts'
import { type Watch, Watches } from './watches.ts'

export interface StoreOptions extends StateOptions, CompactorOptions {
  readonly onLeaseEnded?: (lease: bigint) => void
}

/** Highest revision to jump to. Revisions have 53 bits, and this leaves room for decades of changes. */
const JUMP_MAX = 2n ** 53n - 2n ** 50n

/** Commands that may finish a cross-store transaction and so unlock keys. */
const FREES_KEYS: ReadonlySet<CommandKind> = new Set([
  CommandKind.DECIDE,
  CommandKind.COMMIT,
  CommandKind.SITE,
])

export class Store implements ReplicatedState {
  readonly findings: readonly Finding[]
  readonly leasesById: LeasesById
  /** This store's parts in cross-store transactions. */
  readonly joint: JointTxns
  private readonly options: StoreOptions
  private readonly log: CommandLog
  private readonly state: StoreState
  private readonly commands: Commands
  private readonly watches: Watches
  private readonly clock: LeaseClock
  private readonly compactor: Compactor
  private readonly snapshots: Snapshotter
  private loggedAuth: LoggedAuth | undefined
  private isEnded = false
  /** Whether this member leads. Only the leader tracks lease times and answers clients. */
  private leads: boolean
  /** Number of times this member has become the leader. */
  leadership = 0
  private readonly lockWaits: LockWaits
  /** Called after each batch of commands was applied. */
  onApplied: (() => void) | null = null

  private constructor(options: StoreOptions, log: CommandLog, { state, applied, savedBytes }: RestoredStore) {
    this.options = options
    this.log = log
    this.leads = log instanceof LocalLog
    this.findings = log.journal.findings
    this.state = state
    state.history.run = steps => Pacer.forNode(options).run(steps)
    this.commands = new Commands({
      log,
      state,
      applied,
      time: options,
      onApplied: this.afterApply.bind(this),
      afterApply: bytes => {
        this.snapshots.countLogged(bytes)
        if (!this.isEnded) {
          this.compactor.runIfDue()
          this.snapshots.snapshotIfDue()
        }
        this.onApplied?.()
      },
      onRefused: (command, refusal) =>
        command.kind === CommandKind.CHANGE && isLocked(refusal)
          ? this.changeLater(command.change, refusal)
          : null,
    })
    this.compactor = new Compactor(
      {
        state,
        isLeader: () => this.leads,
        compact: compacted => this.commands.propose({ kind: CommandKind.COMPACT, compacted }),
      },
      options,
    )
    this.snapshots = new Snapshotter(
      {
        log,
        savedBytes,
        applied: () => this.commands.applied,
        take: members => ({
          parts: savedParts(state.save(), members, log.level),
          release: state.history.hold(),
        }),
        touch: () =>
          this.leads ? this.commands.propose({ kind: CommandKind.FOUND, cluster: this.cluster }) : null,
      },
      options,
    )
    this.watches = new Watches()
    this.lockWaits = new LockWaits(options, () => this.commands.flushNow())
    this.clock = new LeaseClock(options.clock, options.timers, lease => this.revoke(lease))
    this.leasesById = new LeasesById(state.leases, this.clock)
    this.joint = new JointTxns(state, this.commands, holder => this.checkTime(holder))
    if (this.leads) this.startClock()
  }

  /** @throws StackError as `Journal.open` */
  static async open(options: StoreOptions): Promise<Store> {
    const { name, ...rest } = options
    const journal = await Journal.open({ ...rest, owner: name })
    try {
      const restored = await restore(journal)
      if (restored.members !== null) await refuseReplicated(journal, options.folder)
      const xdr = new XdrBytes()
      let replayedBytes = 0
      for await (const { data } of journal.read(restored.applied + 1)) {
        if (!isCommand(data)) await refuseReplicated(journal, options.folder)
        applyEntry(restored.state, xdr, data, () => {})
        replayedBytes += data.length
      }
      const applied = journal.durableIndex
      const log = new LocalLog(journal, {
        onCommitted: () => store.apply(),
        onEnded: error => store.onLogFailed(error),
      })
      const store: Store = new Store(options, log, { ...restored, applied })
      store.snapshots.countLogged(replayedBytes)
      await store.bootstrap()
      return store
    } catch (error) {
      // Release the journal, or it could not be opened again while this program runs.
      await journal.abandon()
      throw error
    }
  }

  /**
   * Creates a replica on a shared log. The owner calls `lead` and `follow` on role changes, and `apply` when more is
   * committed.
   */
  static join(
    options: StoreOptions,
    log: CommandLog,
    restored: RestoredStore,
    loggedAuth?: LoggedAuth,
  ): Store {
    const store = new Store(options, log, restored)
    store.loggedAuth = loggedAuth
    return store
  }

  private async bootstrap(): Promise<void> {
    if (this.state.cluster === 0n)
      await this.commands.propose({ kind: CommandKind.FOUND, cluster: randomId(this.options.random) })
  }

  /**
   * This member answers clients from now on. Each lease gets its full time again, since its last renewal is unknown.
   */
  async lead(): Promise<void> {
    this.leads = true
    this.leadership++
    this.startClock()
    await this.bootstrap()
  }

  /** Steps down. Commands in progress fail with `leader-lost`; the new leader decides their outcome. */
  follow(): void {
    this.leads = false
    this.commands.fail(new StoreRefusal('leader-lost'))
    this.clock.stopAll()
    this.watches.onStepDown()
  }

  private startClock(): void {
    for (const grant of this.state.leases.grants) this.clock.start(grant)
  }

  get isLeading(): boolean {
    return this.leads
  }

  /** Whether no other member can lead now: see {@link MemberLog.isCertain}. */
  get isCertain(): boolean {
    return this.log.isCertain
  }

  /** ID of this store. It stays the same if the store moves to other nodes. */
  get cluster(): bigint {
    return this.state.cluster
  }

  /** The history of all keys since the last compaction; read-only. */
  get history(): History {
    return this.state.history
  }

  /** Index and term of the last applied command. */
  get applied(): { readonly index: number; readonly term: number } {
    const index = this.commands.applied
    return { index, term: this.log.journal.termAt(index) ?? 0 }
  }

  get revision(): bigint {
    return this.state.history.revision
  }

  get compactedRevision(): bigint {
    return this.state.history.compacted
  }

  /** Number of existing keys. */
  get keyCount(): number {
    return this.state.history.count
  }

  get leaseCount(): number {
    return this.state.leases.size
  }

  /**
   * Runs a transaction. Its changes are durable when it resolves.
   * @param holder - lease on which it is conditional: it is refused if the lease has ended
   * @throws StoreRefusal if nothing was changed
   * @throws StackError `ERR_DISK_FULL` or `ERR_HOST` if the journal failed; the transaction may have taken effect
   */
  txn(txn: Txn, holder: Holder | null = null, request: Request | null = null): Promise<TxnDone> {
    return this.change({ txn, holder, request })
  }

  /** Like `txn`, with the arguments in the form that clients send. */
  change(change: Change): Promise<TxnDone> {
    try {
      return this.tryChange(change, true)
    } catch (refusal) {
      return isLocked(refusal) ? this.changeLater(change, refusal) : Promise.reject(refusal)
    }
  }

  /**
   * Applies several changes, each independently. A change that meets locked keys is refused at once.
   * @param command - the changes encoded for the log; null if they are not encoded yet
   * @returns a reply for each
   */
  changeAll(changes: readonly Change[], command: Uint8Array | null = null): Promise<readonly TxnReply[]> {
    const { queues } = this.state.leases
    if (changes.every(({ holder, txn }) => holder === null && !queues.awaitsRestore(txn, false)))
      return this.commands.changeEach(changes, command)
    // Check each change separately: a lease may have expired before the log records it.
    return Promise.all(changes.map(change => this.change(change).then(toTxnReply, refusalReply)))
  }

  /** Retries a change that was refused because keys were locked. */
  private changeLater(change: Change, refusal: unknown): Promise<TxnDone> {
    return this.lockWaits.retry(refusal, async () => this.tryChange(change, false))
  }

  private tryChange(change: Change, isPatient: boolean): Promise<TxnDone> {
    const { txn, holder, request } = change
    if (holder === null && isReadOnly(txn)) {
      const confirmed = this.confirm()
      if (confirmed === null) return Promise.resolve(this.read(txn))
      const read = confirmed.then(() => this.read(txn))
      return isPatient ? read.catch(refusal => this.changeLater(change, refusal)) : read
    }
    const before = request === null ? null : this.state.leases.cachedReply(request)
    if (before !== null) return Promise.resolve(before)
    this.checkTime(holder)
    refuseIf(holder !== null && this.state.leases.queues.mustWait(txn, holder.lease), 'member-removed')
    refuseIf(this.state.leases.queues.awaitsRestore(txn, holder !== null), 'restored')
    return this.commands.proposeAndSelect({ kind: CommandKind.CHANGE, change }, toTxnDone, isPatient)
  }

  /** Reads this member's local state, which may be stale if it is not the leader. */
  read(txn: Txn): TxnDone {
    return { revision: this.revision, result: this.state.read(txn) }
  }

  /** Refuses a lease that has expired or whose entry is displaced, since the log records its end later. */
  private checkTime(holder: Holder | null): void {
    if (holder !== null)
      refuseIf(!this.clock.isRunning(holder.lease) || this.isDisplaced(holder), 'lease-lost')
  }

  private isDisplaced({ lease }: Holder): boolean {
    return this.state.leases.queues.displacedOf(lease) !== null
  }

  /** @param id - chosen by the caller; by default one that was never used */
  grant(
    { ttlMs, savepoint }: GrantRequest,
    id: bigint = randomId(this.options.random),
    peer?: string,
  ): Promise<Grant> {
    const { random } = this.options
    const cookie = Uint8Array.from({ length: COOKIE_BYTES }, () => random.below(256))
    return this.grantAs({ lease: id, ttlMs, cookie, savepoint }, peer)
  }

  /** Grants a lease whose number and cookie the client chose. Idempotent. */
  async grantAs(grant: Grant, peer?: string): Promise<Grant> {
    const { leases } = this.state
    if (leases.holds(grant)) return grant
    leases.checkNew(grant)
    await this.commands.propose({ kind: CommandKind.GRANT, grant }).catch(error => {
      if (!leases.holds(grant)) throw error
    })
    this.clock.noteHolder(grant.lease, peer)
    this.options.marks?.watcher?.mark(grantedMark(grant))
    return grant
  }

  /** @returns the lease's remaining time in ms, counted from before the call; null if it has ended */
  renew(holder: Holder): number | null {
    return this.state.leases.holds(holder) && !this.isDisplaced(holder)
      ? this.clock.renew(holder.lease)
      : null
  }

  /** Lists the leases that have keys, for display. */
  leases(): LeasesReply {
    const leases: LeaseSummary[] = []
    for (const { grant, keys } of this.state.leases.withKeys()) {
      if (leases.length === LISTED_LEASES) break
      const { lease, ttlMs } = grant
      leases.push({ lease, ttlMs, leftMs: this.clock.leftMs(lease), ...reportedKeys(keys) })
    }
    return { leases, others: this.leaseCount - leases.length }
  }

  savepoints(known: UndoCounts, pageBytes?: number): SavepointsSeen {
    return openSavepoints(this.state, known, pageBytes)
  }

  /**
   * Releases a lease whose holder has finished. With a savepoint, a release that is sent again gets the same answer.
   * @throws StoreRefusal `rolled-back`; `lease-lost` if the store does not know the lease, or no longer how it ended
   */
  async release(holder: Holder): Promise<void> {
    const { leases } = this.state
    const { lease } = holder
    try {
      refuseIf(!leases.holds(holder), 'lease-lost')
      if (leases.hasSavepoint(lease) && this.isDisplaced(holder)) await this.revoke(lease)
      else {
        this.options.marks?.watcher?.mark(this.leasesById.endMark(lease, true))
        await this.commands.propose({ kind: CommandKind.FINISH, finished: lease })
      }
    } catch (error) {
      if (!leases.outcomes.has(lease)) throw error
    }
    refuseIf(leases.outcomes.get(lease) === false, 'rolled-back')
  }

  /** Ends a lease that its holder has not released. Changes under a savepoint are rolled back. */
  async revoke(lease: bigint): Promise<void> {
    this.options.marks?.watcher?.mark(this.leasesById.endMark(lease, false))
    await this.commands.propose({ kind: CommandKind.REVOKE, revoked: lease })
  }

  /**
   * Resolves when it is certain that this member still leads.
   * @returns null if that is already certain
   * @throws StoreRefusal `not-leader`
   */
  confirm(): Promise<void> | null {
    const confirmed = this.log.confirm()
    return confirmed?.catch(refuseNotLeader) ?? null
  }

  /** See {@link MemberLog.announceCommit}. */
  announceCommit(caller?: string): void {
    this.log.announceCommit(caller)
  }

  /** Discards the history before `revision`. */
  compact(revision: bigint): Promise<void> {
    return this.compactor.compact(revision)
  }

  /**
   * Jumps to `revision` if it is later, and compacts all history before it. Clients at an earlier revision must read
   * again.
   */
  async jump(revision: bigint): Promise<void> {
    refuseIf(revision > JUMP_MAX, 'future')
    await this.commands.propose({ kind: CommandKind.JUMP, jumped: revision })
  }

  /** Ids of the stores that this one succeeds, as far as this member has applied the log. */
  get predecessors(): readonly bigint[] {
    return this.state.predecessors
  }

  /** Replaces the predecessors. @throws StoreRefusal `successor-upgrade` */
  async succeed(predecessors: readonly bigint[]): Promise<void> {
    refuseIf(this.log.level < PREDECESSORS_LEVEL, 'successor-upgrade')
    await this.commands.propose({ kind: CommandKind.SUCCEED, predecessors })
    // Clients of a predecessor may know only the address of a follower.
    this.announceCommit()
  }

  /** Users and roles, as far as this member has applied the log. */
  get people(): AuthTable {
    return this.loggedAuth?.unapplied(this.commands.applied, this.log.journal) ?? this.state.people
  }

  async changeAuth(command: AuthCommand): Promise<void> {
    await this.commands.propose({ kind: CommandKind.PEOPLE, people: command })
    // Followers check permissions against their own copy.
    this.announceCommit()
  }

  /** Makes a snapshot now. */
  save(): Promise<void> {
    return this.snapshots.save()
  }

  /** Rereads the store's files, and saves the state again if they are corrupt. */
  scrub(pause: Pause): Promise<void> {
    return this.snapshots.scrub(pause)
  }

  /** @returns a function that cancels the watch */
  watch(watch: Watch): () => void {
    return this.watches.add(watch)
  }

  /** The changes from a revision on. @throws StoreRefusal `compacted` */
  changesFrom(cursor: ChangesCursor): ChangesTold {
    return changesFrom(this.state.history, cursor)
  }

  /** Handles the failure of the log. */
  private onLogFailed(error: StackError): void {
    this.commands.fail((this.options.refusalFor ?? maybeWritten)(error))
    if (this.isEnded) return
    this.stop()
    this.options.onEnded?.(error)
  }

  private stop(): void {
    this.isEnded = true
    this.clock.stopAll()
    this.watches.end()
    this.commands.end()
  }

  /** Applies newly committed entries. @returns the last applied index */
  apply(): number {
    return this.commands.apply()
  }

  private afterApply(command: Command, { hasChanged }: ApplyResult): void {
    if (command.kind === CommandKind.GRANT && this.leads) this.clock.start(command.grant)
    if (command.kind === CommandKind.REVOKE) this.leaseEnded(command.revoked)
    if (command.kind === CommandKind.FINISH) this.leaseEnded(command.finished)
    if (command.kind === CommandKind.JUMP && command.jumped === this.revision)
      this.watches.skip(command.jumped - 1n)
    if (FREES_KEYS.has(command.kind)) this.lockWaits.wake()
    if (hasChanged && this.watches.hasAny) this.watches.publish(this.state.history)
  }

  private leaseEnded(lease: bigint): void {
    this.clock.stop(lease)
    this.options.onLeaseEnded?.(lease)
  }

  /** Stops as if the process had died. */
  abandon(): Promise<void> {
    this.stop()
    return this.log.abandon()
  }

  async close(): Promise<void> {
    this.stop()
    await this.snapshots.end()
    await this.log.close()
  }
}

/** The error for the changes that were being written when the disk failed. */
const maybeWritten = (cause: StackError): StackError =>
  new StackError(cause.code, cause.message, {
    cause,
    mayHaveRun: true,
    hint: 'the change may have been done: close the store, open it again, and read the key to find out',
  })
