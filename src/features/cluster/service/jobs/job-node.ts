/**
 * One node's part in its cluster's jobs: offers its capacity, runs the tasks assigned to it, and accepts requests. One
 * node also assigns the tasks. All nodes share the state in the store, where a change succeeds only if no other node
 * changed that state first.
 */

import { within } from '../../../../distributed/base/serial-task.ts'
import { Mirror } from '../../../../distributed/cluster/mirror.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { delay } from '../../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { JobBoard } from './board.ts'
import type { Order } from './jobs-types.ts'
import type { JobNodeContext, JobNodeOptions } from './node-context.ts'
import { Offering } from './offering.ts'
import { JobScheduler } from './scheduler.ts'
import { cancelJob, submitJob } from './stored-jobs.ts'
import { TaskRuns } from './task-runs.ts'

export type { Launch, TaskControl, TaskRunner } from './node-context.ts'

const TICK_MS = 500
/** Interval at which a caller checks the mirror, in ms. */
const POLL_MS = 10

export class JobNode {
  readonly board: JobBoard
  private readonly context: JobNodeContext
  private readonly mirror: Mirror
  private readonly offering: Offering
  private readonly runs: TaskRuns
  private readonly scheduler: JobScheduler
  private readonly tick = new Timer(() => this.onTick())

  constructor(options: JobNodeOptions) {
    const { cluster, store, time } = options
    const xdr = new XdrBytes()
    this.board = new JobBoard(cluster, xdr)
    this.context = { ...options, board: this.board, xdr, nowMs: () => Math.floor(time.wallMs()) }
    this.mirror = new Mirror(store, time, this.board)
    this.offering = new Offering(this.context)
    this.runs = new TaskRuns(this.context, this.offering)
    this.scheduler = new JobScheduler(this.context)
    this.mirror.listen(() => this.reconcile())
    void this.mirror.run()
    this.onTick()
  }

  /** Whether the store has been read. */
  get isLoaded(): boolean {
    return this.mirror.isSynced
  }

  /** The reason why this node takes no tasks; null while it is healthy. */
  get fault(): string | null {
    return this.offering.fault
  }

  /** Checks periodically, because a change in cluster membership does not show up as a change of the jobs. */
  private onTick(): void {
    const { clock, timers } = this.context.time
    timers.arm(this.tick, after(clock.now(), milliseconds(TICK_MS)))
    this.reconcile()
  }

  private reconcile(): void {
    this.runs.follow()
    const { incarnation } = this.context.member
    if (incarnation === null || !this.mirror.isSynced) return
    this.runs.beginAll(incarnation)
    this.offering.reconcile()
    this.scheduler.reconcile(incarnation)
  }

  /**
   * Waits until {@link board} has every change that the store confirmed before this call, through any node.
   * @param id - the job of interest; null for all
   * @returns false if that took longer than `ms`
   */
  async catchUp(id: number | null, ms: number): Promise<boolean> {
    const { store, time } = this.context
    const { board } = this
    let [isCurrent, isLate] = [false, false]
    const compare = async (): Promise<void> => {
      const prefix = id === null ? board.keys.prefix : board.jobKey(id)
      const { values } = await store.list(prefix, { keysOnly: true })
      const isBehind = (): boolean => values.some(({ modRevision }) => modRevision > board.revision)
      while (!isLate && (isBehind() || !this.isLoaded)) await delay(time, POLL_MS)
      isCurrent = true
    }
    const ask = async (): Promise<void> => {
      while (!isCurrent && !isLate) await compare().catch(() => delay(time, TICK_MS))
    }
    await within(time, ms, ask())
    isLate = true
    return isCurrent
  }

  /**
   * @param submitter - address; empty for a member of the cluster
   * @param request - the submitter's key: the same key means the same job
   * @param isFollowed - a client reads its output from the beginning
   * @returns the job's number
   * @throws StackError `ERR_BUSY`, `ERR_MSG_TOO_LONG`, `ERR_CONFLICT` another order had this key
   */
  submit(order: Order, submitter: string, request = '', isFollowed = false): Promise<number> {
    return submitJob(this.context, { order, key: request, isFollowed }, submitter)
  }

  /** Asks a job's programs to stop. Does nothing if the job has ended. @throws StackError `ERR_NOT_FOUND` */
  cancel(id: number, reason: string): Promise<void> {
    return cancelJob(this.context, id, reason)
  }

  /** Asks this node's tasks to stop, and returns them to the queue once they have ended. */
  async close(): Promise<void> {
    const { member, time } = this.context
    this.scheduler.close()
    this.offering.withdraw()
    this.runs.drain()
    // Tasks may arrive until the offer is gone. If the store is unreachable, the wait ends with the membership.
    while (member.incarnation !== null && (!this.offering.isDrained || this.runs.isBusy))
      await delay(time, POLL_MS)
    time.timers.cancel(this.tick)
    this.offering.close()
    this.mirror.end()
  }
}
