/** A program's membership in a cluster. It rejoins automatically after dropping out. */

import { anyAborted, delay } from '../../stack/base/delay.ts'
import { StackError } from '../../stack/base/errors.ts'
import { callGuarded, rethrow, warnOfException } from '../../stack/base/rethrow.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { XdrBytes } from '../rpc/xdr/bytes.ts'
import { checkOptions, requireArgument } from '../store/client/arguments.ts'
import type { StoreClient } from '../store/client/client.ts'
import type { LeaseTime } from '../store/lease/lease.ts'
import { type AssignmentRule, balanced } from './assign.ts'
import { Cluster } from './cluster.ts'
import { Decider } from './decider.ts'
import { HEARTBEAT_MS, HEARTBEAT_MS_MAX, HEARTBEAT_MS_MIN } from './limits.ts'
import { dropoutMark, viewRoleMark } from './marks.ts'
import { MemberSession, TTL_HEARTBEATS } from './member-session.ts'
import type { ServedGroup, View } from './member-types.ts'
import { Mirror } from './mirror.ts'
import { checkName, checkPieceName, clusterKeys } from './names.ts'
import { Piece } from './piece.ts'
import { addPieces, removePieces } from './pieces.ts'
import { hasMaster } from './views.ts'
import { type PieceRun, PieceWorker, type Program } from './worker.ts'

/** The cluster that a {@link Member} joins, and the member's name and timing. */
export interface MemberOptions {
  readonly cluster: string
  /** Unique name of this member. */
  readonly name: string
  /** The member's address, published for other members. This library does not use it. */
  readonly address?: string
  /** Interval between heartbeats in ms; 500 by default. A member that misses nine heartbeats drops out. */
  readonly heartbeatMs?: number
  /** The rule that assigns work. Must be the same on all members. By default each member gets a share by its weight. */
  readonly assign?: AssignmentRule
  /**
   * Called for every view (the cluster's member list and master), in order. An exception from it goes to `onEvent` as
   * `member.failed`. Without `onEvent`, it is an uncaught exception.
   */
  readonly onView?: (view: View) => void
  /** Called for events that should be logged. */
  readonly onEvent?: (level: 'info' | 'warn' | 'error', name: string, text: string) => void
}

const OPTIONS = ['cluster', 'name', 'address', 'heartbeatMs', 'assign', 'onView', 'onEvent'] as const
/** Maximum pieces of work per cluster. */
const PIECES_MAX = 10_000
const WEIGHT_MAX = 1_000_000
/** Maximum attempts by a master to update a view that others are also changing. */
const ATTEMPTS_MAX = 10
/** Interval in ms at which `add` checks whether a finished piece is gone. */
const FINISH_POLL_MS = 10

/** @returns GROUP/NAME for each name, once @throws StackError `ERR_BAD_ARGUMENT` */
function pieceKeys(group: string, names: readonly string[]): string[] {
  checkName(group, 'group of work')
  for (const name of names) checkPieceName(name)
  return [...new Set(names)].map(name => `${group}/${name}`)
}

interface MemberParts {
  readonly session: MemberSession
  readonly decider: Decider
  readonly worker: PieceWorker
}

/**
 * A program's membership of a cluster. It reports the current members and whether this member is the master, and
 * runs the work that is assigned to this member. A member that drops out rejoins automatically. On a node with
 * `services.member`, use the existing member in `node.member`.
 *
 * The cluster keeps its state under `member/CLUSTER/`. If one of these keys is deleted or overwritten:
 * - `here/NAME`: the member drops out and joins again. New views and assignments wait until it has stopped its work,
 *   which takes at most nine heartbeats.
 * - `pulse/NAME`: the member is shown as `silent`, and keeps its work.
 * - `view`: the master writes the key again. Other members make no decisions until then, or until the master drops out.
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { Member } from 'putnext/member'
 * import { Node, checkNodeConfig } from 'putnext/node'
 * import { openStore } from 'putnext/store'
 *
 * const folder = mkdtempSync('/tmp/store-')
 * const store = await openStore(folder)
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * node.loop.hold()
 * const squares = []
 * const members = ['anna', 'ben'].map(name => new Member(store, node.runtime, { cluster: 'school', name }))
 * await new Promise(done => {
 *   for (const member of members)
 *     void member.work('numbers', piece => {
 *       squares.push(Number(piece.name) ** 2)
 *       piece.finish()
 *       if (squares.length === 4) done(squares)
 *     })
 *   void members[0].add('numbers', ['1', '2', '3', '4'])
 * })
 * console.log(squares.sort((a, b) => a - b))
 * for (const member of members) await member.leave()
 * await node.close()
 * await store.close()
 * rmSync(folder, { recursive: true })
 * ```
 * Output:
 * ```text
 * [ 1, 4, 9, 16 ]
 * ```
 */
export class Member {
  /** This member's name in the cluster. */
  readonly name: string
  private readonly store: StoreClient
  private readonly time: LeaseTime
  private readonly options: MemberOptions
  private readonly heartbeatMs: number
  private readonly xdr = new XdrBytes()
  private readonly cluster: Cluster
  private readonly mirror: Mirror
  private readonly programs = new Map<string, Program>()
  /** Replaced with a new array on each change. */
  private serves: readonly ServedGroup[] = []
  private readonly running = new Map<string, PieceRun>()
  /** Running activities other than pieces of work. */
  private readonly activities = new Set<Piece>()
  private parts: MemberParts | null = null
  private reportedView: View | null = null
  private role: 'master' | 'member' | null = null
  private leaving: Promise<void> | null = null
  private change: (() => void) | null = null

  /** @param time - a node's `runtime` */
  constructor(store: StoreClient, time: LeaseTime, options: MemberOptions) {
    requireArgument(
      time?.timers !== undefined,
      'a member needs a clock',
      'new Member(store, node.runtime, { ... })',
    )
    checkOptions('new Member()', options, OPTIONS)
    checkName(options.cluster, 'cluster')
    checkName(options.name, 'member')
    const { heartbeatMs = HEARTBEAT_MS } = options
    requireArgument(
      Number.isInteger(heartbeatMs) && heartbeatMs >= HEARTBEAT_MS_MIN && heartbeatMs <= HEARTBEAT_MS_MAX,
      `heartbeatMs is a whole number from ${HEARTBEAT_MS_MIN} to ${HEARTBEAT_MS_MAX}`,
      'leave it out for 500',
    )
    this.store = store
    this.time = time
    this.options = options
    this.name = options.name
    this.heartbeatMs = heartbeatMs
    this.cluster = new Cluster(clusterKeys(options.cluster), this.xdr, key =>
      this.logEvent('error', 'member.unreadable', `no member has written the value of ${key}`),
    )
    this.mirror = new Mirror(store, time, this.cluster)
    this.mirror.listen(() => this.reconcile())
    void this.mirror.run()
    void this.runMembership()
  }

  /** The latest view. Null before the first. */
  get view(): View | null {
    return this.cluster.view
  }

  /** Id of the current membership, which changes on every rejoin. Null while this member is not in the cluster. */
  get incarnation(): bigint | null {
    return this.parts?.session.incarnation ?? null
  }

  /** True once {@link leave} was called. Such a member never joins again. */
  get hasLeft(): boolean {
    return this.leaving !== null
  }

  /** Whether this member may act as master right now. */
  get isMaster(): boolean {
    return this.parts?.decider.isMaster ?? false
  }

  /**
   * Aborted when this member must stop acting, which is before other members may take over. Replaced after a rejoin.
   * @throws StackError `ERR_NOT_CONNECTED` if the member has dropped out
   */
  get signal(): AbortSignal {
    return this.session().signal
  }

  /**
   * Checks that the membership is still valid. Call it right before an action that requires it: others may have taken
   * over while the process was paused.
   * @throws StackError `ERR_TIMED_OUT`, `ERR_NOT_CONNECTED`
   */
  check(): void {
    this.session().lease.check()
  }

  private session(): MemberSession {
    if (this.parts !== null) return this.parts.session
    throw new StackError('ERR_NOT_CONNECTED', `${this.name} is not a member now`, {
      hint: 'it joins by itself as soon as the store answers; onView reports when',
    })
  }

  /**
   * Starts accepting work from a group.
   * @param program - called for each piece assigned to this member. It should return when `piece.signal` is aborted or
   * the work is done. If it throws, it runs again after a pause, and the exception goes to `onEvent` as
   * `member.work-failed`, or else becomes a process warning
   * @param options - `weight`: this member's relative share of the work; 1 by default
   */
  async work(group: string, program: Program, options: { readonly weight?: number } = {}): Promise<void> {
    checkName(group, 'group of work')
    requireArgument(
      typeof program === 'function',
      'work() needs a function',
      'work("shards", async piece => { ... })',
    )
    checkOptions('work()', options, ['weight'])
    const { weight = 1 } = options
    const isWeight = Number.isInteger(weight) && weight >= 0 && weight <= WEIGHT_MAX
    requireArgument(
      isWeight,
      `a weight is a whole number from 0 to ${WEIGHT_MAX}`,
      '2 gets twice as much as 1',
    )
    this.programs.set(group, program)
    this.serves = [...this.serves.filter(served => served.group !== group), { group, weight }]
    await this.parts?.session.publish({ serves: this.serves })
    this.reconcile()
  }

  /**
   * Stops accepting work from a group, and stays in the cluster. Other members take over the group's pieces.
   * @returns once the group's programs have returned, or after nine heartbeats
   */
  async stopWork(group: string): Promise<void> {
    checkName(group, 'group of work')
    this.programs.delete(group)
    this.serves = this.serves.filter(served => served.group !== group)
    void this.parts?.session.publish({ serves: this.serves }).catch(() => {})
    const runs = [...this.running.values()].filter(({ piece }) => piece.group === group)
    const reason = new StackError('ERR_STREAM_CLOSED', `${this.name} no longer does the work of ${group}`)
    for (const { piece } of runs) piece.stop(reason)
    const deadline = after(this.time.clock.now(), milliseconds(this.heartbeatMs * TTL_HEARTBEATS))
    while (runs.some(({ hasStopped }) => !hasStopped) && this.time.clock.now() < deadline)
      await this.waitForChange()
  }

  /**
   * Runs an activity other than a piece of work as this member. Other members do not consider this incarnation gone
   * until `program` has returned or the membership has expired. `program` must stop when `act.signal` is aborted.
   * @param program - gets a `Piece` whose `number` is the incarnation
   * @throws StackError `ERR_NOT_CONNECTED` or `ERR_TIMED_OUT` if the member has dropped out; any error of `program`
   */
  async act<T>(name: string, program: (act: Piece) => Promise<T>): Promise<T> {
    const session = this.session()
    session.lease.check()
    const act = new Piece(session, '', name, session.incarnation)
    const stop = (): void => act.stop(session.signal.reason)
    session.signal.addEventListener('abort', stop, { once: true })
    this.activities.add(act)
    try {
      return await program(act)
    } finally {
      session.signal.removeEventListener('abort', stop)
      this.activities.delete(act)
      this.change?.()
    }
  }

  /**
   * Adds pieces of work, which are then assigned to members. Existing pieces are unchanged. A removed piece whose owner
   * is still stopping starts again. A piece may stand for a shard, a job or a singleton.
   */
  async add(group: string, names: readonly string[]): Promise<void> {
    const { pieces, keys } = this.cluster
    const added = pieceKeys(group, names)
    if (added.filter(key => !pieces.has(key)).length > PIECES_MAX - pieces.size)
      throw new StackError('ERR_BUSY', `a cluster has at most ${PIECES_MAX} pieces of work`, {
        hint: 'make larger pieces',
      })
    // The store still has a piece that has just finished here, so adding it now would do nothing.
    while (added.some(key => this.isFinishing(key))) await delay(this.time, FINISH_POLL_MS)
    await addPieces(this.store, this.xdr, added.map(keys.work))
  }

  private isFinishing(key: string): boolean {
    const run = this.running.get(key)
    return run?.hasStopped === true && run.piece.isFinished && !run.piece.signal.aborted
  }

  /** Removes pieces of work. Their owners stop first. */
  async remove(group: string, names: readonly string[]): Promise<void> {
    await removePieces(this.store, this.xdr, pieceKeys(group, names).map(this.cluster.keys.work))
  }

  /**
   * Lets another member assign the work of a group, as long as that member is present. Only the master can do this.
   * @param name - the member's name; null: the master decides again
   * @throws StackError `ERR_PERMISSION`, `ERR_NOT_FOUND`
   */
  async delegate(group: string, name: string | null): Promise<void> {
    checkName(group, 'group of work')
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      if (!this.isMaster)
        throw new StackError('ERR_PERMISSION', 'only the master delegates', { hint: 'see isMaster' })
      const member = name === null ? null : this.view!.members.find(seat => seat.name === name)
      if (member === undefined) throw new StackError('ERR_NOT_FOUND', `${name} is not a member`)
      if (await this.parts!.decider.delegate(group, member?.incarnation ?? null)) return
      await delay(this.time, this.heartbeatMs)
    }
    throw new StackError('ERR_CONFLICT', 'the view changes all the time', { hint: 'try again later' })
  }

  /** Hands this member's work to others and leaves the cluster. */
  leave(): Promise<void> {
    this.leaving ??= this.end()
    return this.leaving
  }

  /** Calls {@link leave}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.leave()
  }

  private reconcile(): void {
    const { view, registered: present } = this.cluster
    // Skip the view of a backup, whose members are gone. Its successor may have a lower number than the last one.
    const isNewer = (view?.number ?? 0) > (this.reportedView?.number ?? 0)
    if (view !== null && view !== this.reportedView && (isNewer || hasMaster(this.cluster)))
      this.reportView(view)
    const { parts } = this
    // This member's presence key was removed. Others take over once its lease has ended.
    if (parts !== null && present.get(this.name)?.incarnation !== parts.session.incarnation) {
      if (this.cluster.revision >= parts.session.incarnation) parts.session.lease.lose()
    }
    if (parts !== null && view !== null) this.markRole(view, parts.session.incarnation)
    parts?.worker.reconcile()
    parts?.decider.reconcile()
    this.change?.()
  }

  private markRole(view: View, self: bigint): void {
    const isListed = view.members.some(({ incarnation }) => incarnation === self)
    const role = view.master === self ? 'master' : isListed ? 'member' : null
    if (role !== this.role) this.time.markRole?.(viewRoleMark(this.cluster, view, role))
    this.role = role
  }

  private reportView(view: View): void {
    this.reportedView = view
    const names = view.members.map(
      ({ name, incarnation }) => `${name}${incarnation === view.master ? ' (master)' : ''}`,
    )
    this.logEvent(
      'info',
      'member.view',
      `view ${view.number} of ${this.options.cluster}: ${names.join(', ')}`,
    )
    try {
      this.options.onView?.(view)
    } catch (error) {
      if (this.options.onEvent === undefined) rethrow(error)
      else this.logEvent('error', 'member.failed', `onView: ${(error as Error)?.message ?? error}`)
    }
  }

  private logEvent(level: 'info' | 'warn' | 'error', name: string, text: string): void {
    if (this.options.onEvent === undefined && name === 'member.work-failed') warnOfException(name, text)
    callGuarded(() => this.options.onEvent?.(level, name, text))
  }

  /** Joins the cluster, and rejoins whenever this member drops out. */
  private async runMembership(): Promise<void> {
    while (this.leaving === null) {
      const session = await this.openSession().catch(() => null)
      if (session === null) {
        await this.waitForChange()
        continue
      }
      if (this.leaving !== null) return void (await session.release().catch(() => {}))
      const { decider, worker } = (this.parts = this.createParts(session))
      // Publish again if `work()` was called while this member was still joining.
      if (session.presence.serves !== this.serves)
        void session.publish({ serves: this.serves }).catch(() => {})
      this.reconcile()
      await anyAborted(session.signal)
      decider.end()
      this.parts = this.role = null
      this.time.markRole?.(
        dropoutMark(this.leaving === null ? (session.signal.reason as Error).message : 'it leaves'),
      )
      if (this.leaving !== null) return
      this.logEvent(
        'warn',
        'member.out',
        `${this.name} dropped out: ${(session.signal.reason as Error).message}`,
      )
      // Release the lease once our programs have returned, so that other members need not wait for it to expire.
      while ((worker.isBusy || this.activities.size > 0) && this.cluster.registered.has(this.name))
        await this.waitForChange()
      await session.release().catch(() => {})
    }
  }

  private async openSession(): Promise<MemberSession | null> {
    if (!this.mirror.isSynced || this.cluster.registered.has(this.name)) return null
    const { store, time, cluster, xdr, name, heartbeatMs } = this
    const { address = '' } = this.options
    const presence = {
      address,
      heartbeatMs,
      latencyUs: 0,
      isLeaving: false,
      serves: [...this.serves.values()],
    }
    return MemberSession.acquire({ store, time, keys: cluster.keys, xdr, name }, presence)
  }

  private createParts(session: MemberSession): MemberParts {
    const { cluster, store, time, xdr, heartbeatMs, programs, running } = this
    const common = { cluster, store, time, xdr, heartbeatMs }
    const decider = new Decider({ ...common, rule: this.options.assign ?? balanced }, session)
    const worker = new PieceWorker(
      {
        ...common,
        programs,
        running,
        onStopped: () => this.reconcile(),
        onFailed: ({ group, name }, error) =>
          this.logEvent(
            'error',
            'member.work-failed',
            `${group}/${name}: ${(error as Error)?.message ?? error}`,
          ),
      },
      session,
    )
    return { session, decider, worker }
  }

  /** Resolves when the cluster has changed, or a heartbeat later. */
  private async waitForChange(): Promise<void> {
    await Promise.race([
      delay(this.time, this.heartbeatMs),
      new Promise<void>(resolve => {
        this.change = resolve
      }),
    ])
    this.change = null
  }

  private async end(): Promise<void> {
    const { parts, time, heartbeatMs } = this
    // Bound the wait: if the store is unreachable, the membership expires anyway.
    if (parts !== null)
      await Promise.race([this.handOver(parts).catch(() => {}), delay(time, heartbeatMs * TTL_HEARTBEATS)])
    parts?.session.lease.lose()
    this.mirror.end()
  }

  private async handOver({ session, worker }: MemberParts): Promise<void> {
    await session.publish({ isLeaving: true })
    const hasOthers = (): boolean =>
      [...this.cluster.registered.values()].some(({ name, isLeaving }) => name !== this.name && !isLeaving)
    const hasWork = (): boolean =>
      [...this.cluster.pieces.values()].some(({ owner }) => owner === session.incarnation)
    while (!session.signal.aborted && hasWork() && hasOthers()) await this.waitForChange()
    // Work that no other member took over stops here.
    const reason = new StackError('ERR_STREAM_CLOSED', `${this.name} leaves its cluster`)
    worker.close(reason)
    for (const act of this.activities) act.stop(reason)
    while (worker.isBusy || this.activities.size > 0) await this.waitForChange()
    await session.release()
  }
}
