/**
 * Writes a member's decisions. The master writes views (member lists) and assigns work. A delegate assigns the work of
 * its groups. A successor takes over from a missing master.
 */

import { rethrow } from '../../stack/base/rethrow.ts'
import { between, type Instant } from '../../stack/base/time.ts'
import { SerialTask } from '../base/serial-task.ts'
import type { XdrBytes } from '../rpc/xdr/bytes.ts'
import type { StoreClient } from '../store/client/client.ts'
import type { LeaseTime } from '../store/lease/lease.ts'
import type { Operation } from '../store/protocol/store-types.ts'
import type { AssignmentRule } from './assign.ts'
import type { Cluster } from './cluster.ts'
import { assignmentMark, proposalMark } from './marks.ts'
import type { MemberSession } from './member-session.ts'
import { dropCountXdr, pieceAssignmentXdr, type View, viewXdr } from './member-types.ts'
import { doIf, ifUnchanged, put, remove, unchanged } from './steps.ts'
import { hasMaster, nextView, successors, withDelegate } from './views.ts'
import { type PieceChange, planWorkChanges } from './work.ts'

/** Number of successors that get their own turn to take over. If none does, all remaining successors try at once. */
const TURNS_MAX = 2
/** How long the store remembers a member's dropout, in heartbeats. */
const DROPS_HEARTBEATS = 120

export interface DeciderOptions {
  readonly cluster: Cluster
  /** Store client for writes that outlive this member. */
  readonly store: StoreClient
  readonly time: LeaseTime
  readonly xdr: XdrBytes
  readonly rule: AssignmentRule
  readonly heartbeatMs: number
}

export class Decider {
  private readonly options: DeciderOptions
  private readonly session: MemberSession
  private readonly task: SerialTask
  private readonly countTask: SerialTask
  /** When the master's position became vacant. Null while there is a master. */
  private vacantSince: Instant | null = null
  /** Revision of the view at which this member resigned as master. */
  private resignedAt = -1n

  constructor(options: DeciderOptions, session: MemberSession) {
    this.options = options
    this.session = session
    this.task = new SerialTask(options.time, () => this.decide())
    this.countTask = new SerialTask(options.time, () => this.countDrops().catch(() => {}))
  }

  /** Re-evaluates after a change. */
  reconcile(): void {
    this.task.trigger()
  }

  end(): void {
    this.task.end()
    this.countTask.end()
  }

  /** Whether this member may act as master now. */
  get isMaster(): boolean {
    const { view, viewRevision } = this.options.cluster
    const isNamed = view?.master === this.session.incarnation && viewRevision !== this.resignedAt
    return isNamed && this.session.lease.remainingMs > 0
  }

  private async decide(): Promise<void> {
    const { cluster, heartbeatMs } = this.options
    const { incarnation } = this.session
    if (this.session.signal.aborted || cluster.find(incarnation) === null) return
    const isMaster = this.canWriteView()
    const next = isMaster ? this.nextView() : null
    const view = next ?? cluster.view
    if (view === null) return
    const changes = this.planWorkChanges(view)
    if (next !== null || changes.length > 0) {
      // Whether or not the write succeeds, check again after a heartbeat, unless a change arrives first.
      this.task.schedule(heartbeatMs)
      await this.write(next, changes).catch(() => {})
    }
    if (isMaster) this.countTask.trigger()
  }

  /** If the program's rule throws, the work stays where it is until the next heartbeat. */
  private planWorkChanges(view: View): PieceChange[] {
    const { cluster, rule, heartbeatMs } = this.options
    try {
      return planWorkChanges(cluster, view, this.session.incarnation, rule)
    } catch (error) {
      rethrow(error)
      this.task.schedule(heartbeatMs)
      return []
    }
  }

  private nextView(): View | null {
    const { cluster } = this.options
    const next = nextView(cluster, this.session.incarnation)
    const { view, viewRevision } = cluster
    // Our resignation may still commit, although we no longer want to resign. Write a competing view: only one of the
    // two writes can win.
    return next === null && viewRevision === this.resignedAt ? { ...view!, number: view!.number + 1 } : next
  }

  /**
   * Whether this member may write the next view. If there is no master, the first successor may write at once, and each
   * further successor one heartbeat after the previous.
   */
  private canWriteView(): boolean {
    const { cluster, time, heartbeatMs } = this.options
    if (hasMaster(cluster)) {
      this.vacantSince = null
      return cluster.view!.master === this.session.incarnation
    }
    const now = time.clock.now()
    this.vacantSince ??= now
    const turn = successors(cluster).findIndex(({ incarnation }) => incarnation === this.session.incarnation)
    if (turn < 0) return false
    const leftMs = Math.min(turn, TURNS_MAX) * heartbeatMs - between(this.vacantSince, now) / 1_000
    if (leftMs > 0) this.task.schedule(leftMs)
    return leftMs <= 0
  }

  /** Commits the changes atomically, and only if the view has not changed since they were decided. */
  private async write(next: View | null, changes: readonly PieceChange[]): Promise<boolean> {
    const { cluster, xdr } = this.options
    const { keys, view, viewRevision } = cluster
    const { incarnation } = this.session
    const operations: Operation[] = changes.map(({ before, after }) => {
      const key = keys.work(`${before.group}/${before.name}`)
      const change = after === null ? remove(key) : put(key, xdr.encode(pieceAssignmentXdr, after))
      return ifUnchanged(key, before.revision, change)
    })
    if (next !== null) operations.push(put(keys.view, xdr.encode(viewXdr, next)))
    // Stop acting as master before another member can take over.
    if (next !== null && view?.master === incarnation && next.master !== incarnation)
      this.resignedAt = viewRevision
    const { watcher } = this.options.time
    if (next !== null) watcher?.mark(proposalMark(cluster, next, incarnation))
    if (watcher != null)
      for (const change of changes) watcher.mark(assignmentMark(cluster, change, (next ?? view)!))
    const { result } = await doIf(this.session.store, [unchanged(keys.view, viewRevision)], operations)
    return result.succeeded
  }

  /** Counts members that dropped out. The store forgets the count once a member has been healthy for a while. */
  private async countDrops(): Promise<void> {
    const { cluster, store, xdr, heartbeatMs } = this.options
    for (const [name, incarnation] of [...cluster.gone]) {
      const before = cluster.drops.get(name)
      if (before !== undefined && before.last >= incarnation) continue
      const { lease } = await store.grant({ ttlMs: heartbeatMs * DROPS_HEARTBEATS, savepoint: false })
      const key = cluster.keys.drops(name)
      const drops = { count: (before?.count ?? 0) + 1, last: incarnation }
      await doIf(
        this.session.store,
        [unchanged(key, before?.revision ?? 0n)],
        [put(key, xdr.encode(dropCountXdr, drops), lease)],
      )
    }
  }

  /** @returns false if this member is not the master, or another member changed the view */
  delegate(group: string, member: bigint | null): Promise<boolean> {
    const { view } = this.options.cluster
    if (view === null || !this.isMaster) return Promise.resolve(false)
    return this.write(withDelegate(view, group, member), [])
  }
}
