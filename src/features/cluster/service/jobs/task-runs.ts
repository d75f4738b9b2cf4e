/** Runs the tasks that are assigned to this node, and reports how they ended. */

import { SerialTask } from '../../../../distributed/base/serial-task.ts'
import type { Piece } from '../../../../distributed/cluster/piece.ts'
import { delay, retryUntilSuccess } from '../../../../stack/base/delay.ts'
import { hasJobEnded, holds, type TaskEnd, truncateProblem } from './job.ts'
import { type Job, TaskState } from './jobs-types.ts'
import { FILE_SEARCH_MS } from './limits.ts'
import { endedMark, startedMark } from './marks.ts'
import type { JobNodeContext, Launch } from './node-context.ts'
import type { Offering } from './offering.ts'
import { afterDrain, afterRun, type JobHistory, lacksFiles, withFiles } from './restarts.ts'
import { changeJob } from './stored-jobs.ts'

interface Run {
  readonly id: number
  readonly task: number
  readonly number: bigint
  readonly stop: AbortController
  readonly kill: AbortController
}

/** Delay between attempts to reach the store, in ms. */
const RETRY_MS = 500
const POLL_MS = 20
const NOT_STARTED: TaskEnd = { exitCode: -1, failure: 'it was not started' }

export class TaskRuns {
  private readonly context: JobNodeContext
  private readonly offering: Offering
  private readonly runs = new Map<string, Run>()
  private readonly fileSearch: SerialTask
  private isDraining = false

  constructor(context: JobNodeContext, offering: Offering) {
    this.context = context
    this.offering = offering
    this.fileSearch = new SerialTask(context.time, () => this.fetchMissingFiles())
    this.fileSearch.schedule(FILE_SEARCH_MS)
  }

  /** True if the board shows a running task on this node. */
  get isBusy(): boolean {
    const { board, member } = this.context
    return [...board.jobs.values()].some(({ tasks }) =>
      tasks.some(
        ({ state, incarnation }) => state === TaskState.RUNNING && incarnation === member.incarnation,
      ),
    )
  }

  /** Ends the runs that the board has cancelled, or has taken from this node. */
  follow(): void {
    for (const [key, run] of this.runs) {
      const job = this.context.board.jobs.get(run.id)
      if (job === undefined || !holds(job, run.task, run.number)) {
        run.kill.abort()
        this.runs.delete(key)
      } else if (job.cancelled !== '') run.stop.abort()
    }
  }

  beginAll(incarnation: bigint): void {
    for (const [id, job] of this.context.board.jobs)
      for (const [index, task] of job.tasks.entries())
        if (task.state === TaskState.RUNNING && task.incarnation === incarnation) this.begin(id, job, index)
  }

  /** Asks all programs to stop. Tasks that arrive later are returned without a start. */
  drain(): void {
    this.isDraining = true
    this.fileSearch.end()
    for (const { stop } of this.runs.values()) stop.abort()
  }

  private begin(id: number, job: Job, task: number): void {
    const { member, board, onEvent } = this.context
    const { number } = job.tasks[task]!
    const key = `${id}.${task}.${number}`
    if (this.runs.has(key)) return
    const run: Run = { id, task, number, stop: new AbortController(), kill: new AbortController() }
    this.runs.set(key, run)
    if (this.isDraining || job.cancelled !== '') run.stop.abort()
    const nodes = job.tasks.map(({ node }) => node)
    const addresses = nodes.map(node => board.offers.get(node)?.address ?? '')
    const launch = { id, task, number, order: job.order, isFollowed: job.isFollowed, nodes, addresses }
    // If this node loses its membership, it reports nothing: another node has the task by then.
    void member
      .act(`job ${key}`, async act => {
        const end = run.stop.signal.aborted ? NOT_STARTED : await this.run(act, run, launch)
        await this.report(act, run, end)
      })
      .catch(error => onEvent?.('warn', 'jobs.lost', `job ${key}: ${(error as Error).message}`))
  }

  private async run(act: Piece, run: Run, launch: Launch): Promise<TaskEnd> {
    const { runner, time, cluster } = this.context
    time.watcher?.mark(startedMark(cluster, run))
    const kill = AbortSignal.any([act.signal, run.kill.signal])
    const end = await runner
      .run(launch, { stop: run.stop.signal, kill, remainingMs: () => act.remainingMs })
      .catch(
        (error: Error): TaskEnd => ({
          exitCode: -1,
          failure: truncateProblem(error.message),
          externalCause: 'node',
        }),
      )
    time.watcher?.mark(endedMark(cluster, run, end))
    if (end.externalCause === 'node') this.offering.taskFailed(end.failure)
    else if (end.exitCode >= 0) this.offering.taskRan()
    return end
  }

  private async report(act: Piece, { id, task, number }: Run, end: TaskEnd): Promise<void> {
    const { time, nowMs } = this.context
    const isDrained = this.isDraining && end.isUnprompted !== true
    const step = (history: JobHistory): JobHistory | null => {
      if (!holds(history.job, task, number)) return null
      const isReturned = isDrained && history.job.cancelled === ''
      return isReturned ? afterDrain(history, task, nowMs()) : afterRun(history, task, end, nowMs())
    }
    // The scheduler must know of this node's problem first, or it would send the task here again.
    while (!this.offering.isPublished && act.remainingMs > 0) await delay(time, POLL_MS)
    const change = (): Promise<unknown> => {
      act.check()
      return changeJob(this.context, act.store, id, step)
    }
    await retryUntilSuccess(time, RETRY_MS, change, () => act.remainingMs > 0)
  }

  /** Releases the jobs that wait for their files, once this node has the files and can pass them on. */
  private async fetchMissingFiles(): Promise<void> {
    const { board, runner, member, store } = this.context
    for (const [id, pasts] of [...board.pasts]) {
      const job = board.jobs.get(id)
      if (job === undefined || hasJobEnded(job) || !lacksFiles(pasts)) continue
      if (this.isDraining || member.incarnation === null || !this.offering.isPublished) break
      const step = (history: JobHistory) =>
        lacksFiles(history.histories) ? withFiles(history, member.name) : null
      try {
        if ((await runner.fetch?.(job.order)) ?? true) await changeJob(this.context, store, id, step)
      } catch {
        // The next round tries again.
      }
    }
    this.fileSearch.schedule(FILE_SEARCH_MS)
  }
}
