/**
 * Leads a job from its input to its output. If the master dies, its successor continues from the state in the store.
 */

import type { Piece } from '../../../../../distributed/cluster/piece.ts'
import { doIf, put, remove, unchanged } from '../../../../../distributed/cluster/steps.ts'
import { RpcError } from '../../../../../distributed/rpc/outcome.ts'
import { XdrBytes } from '../../../../../distributed/rpc/xdr/bytes.ts'
import type { KeyValue } from '../../../../../distributed/store/protocol/store-types.ts'
import { delay } from '../../../../../stack/base/delay.ts'
import type { MarkWatcher } from '../../../../../stack/base/mark.ts'
import {
  type AttemptReport,
  AttemptState,
  JobPhase,
  type JobSpec,
  type JobState,
  jobSpecXdr,
  jobStateXdr,
  type OutputSize,
  outputSizesXdr,
  type RunRequest,
  WORKER_FAULT,
} from '../mapreduce-types.ts'
import { attemptMark, attemptOf } from '../marks.ts'
import type { MapReduceWorkerContext } from '../worker.ts'
import { draftPart, draftPath, partName, sizesKey, sourcesKey, specKey, stateKey } from './job-keys.ts'
import { removeLeftovers } from './known-jobs.ts'
import { JobPlan, NO_OUTPUT, type Task, type TaskAttempt } from './plan.ts'
import { computeSplits } from './splits.ts'
import { Tally } from './tally.ts'
import { Workers } from './workers.ts'

const POLL_MS = 200
/** Interval between two progress reports to watchers, in ms. */
const REPORT_MS = 300
/** How long the store keeps a finished job for its submitter, in ms. */
const RETENTION_MS = 600_000

export async function leadJob(workItem: Piece, given: MapReduceWorkerContext): Promise<void> {
  const { cluster } = given
  const xdr = new XdrBytes()
  const [spec, state, sizes] = await Promise.all(
    [specKey, stateKey, sizesKey].map(keyOf => workItem.store.get(keyOf(cluster, workItem.name))),
  )
  // The submitter has removed the job.
  if (spec == null) return workItem.finish()
  const known = state == null ? null : xdr.decode(jobStateXdr, state.value)
  if (known?.phase !== JobPhase.DONE && known?.phase !== JobPhase.FAILED)
    try {
      const parts = sizes == null ? [] : xdr.decode(outputSizesXdr, sizes.value).parts
      await new JobMaster(workItem, given, spec, known, parts).run()
    } catch (error) {
      if (!(error instanceof Cancelled)) throw error
    }
  // The end of a later job tries again.
  await removeLeftovers(workItem.store, cluster).catch(() => {})
  workItem.finish()
}

class JobMaster {
  private readonly workItem: Piece
  private readonly context: MapReduceWorkerContext
  private readonly spec: JobSpec
  private readonly xdr = new XdrBytes()
  private readonly plan: JobPlan
  private readonly tally: Tally
  private readonly workers: Workers
  private readonly isEnding: boolean
  private readonly stored: KeyValue
  /** The latest report of each running attempt: it names the record at which the attempt is stuck. */
  private readonly reports = new WeakMap<TaskAttempt, AttemptReport>()
  /** Sizes of the outputs in bytes, by attempt. A master of 0.5.0 has recorded none. */
  private readonly sizes: Map<string, number>
  private wake: () => void = () => {}
  private reportedMs = Number.NEGATIVE_INFINITY

  constructor(
    workItem: Piece,
    given: MapReduceWorkerContext,
    stored: KeyValue,
    known: JobState | null,
    sizes: readonly OutputSize[],
  ) {
    const spec = this.xdr.decode(jobSpecXdr, stored.value)
    this.stored = stored
    this.sizes = new Map(sizes.map(({ attempt, size }) => [attempt, size]))
    this.workItem = workItem
    this.context = given
    this.spec = spec
    const splits = computeSplits(spec.files, spec.maps)
    const counts = { maps: splits.length, reduces: spec.reduces }
    const { tries, skips, timeoutMs } = spec
    const restored = {
      maps: known?.maps ?? [],
      reduces: known?.reduces ?? [],
      skipped: known?.skipped ?? [],
      running: known?.running ?? [],
    }
    this.plan = new JobPlan(workItem.number, counts, { tries, skips, timeoutMs }, restored)
    this.tally = new Tally(splits, spec.reduces)
    this.workers = new Workers(given)
    this.isEnding = known?.phase === JobPhase.ENDING
  }

  private get watcher(): MarkWatcher | null {
    return this.context.host.runtime.watcher
  }

  /** The tasks that write the job's output. */
  private get lastTasks(): readonly Task[] {
    return this.spec.reduces === 0 ? this.plan.maps : this.plan.reduces
  }

  private get nowMs(): number {
    return Number(this.context.host.runtime.clock.now()) / 1_000
  }

  async run(): Promise<void> {
    const { plan, workItem: piece, spec } = this
    const { backend } = this.context
    const draft = draftPath(spec, piece.name)
    try {
      if (!this.isEnding) {
        await this.beginOutput(draft)
        await this.schedule()
      }
      piece.check()
      if (plan.problem === null) await this.publishOutput(draft)
      await this.publishPhase(plan.problem === null ? JobPhase.DONE : JobPhase.FAILED)
      if (plan.problem !== null) await backend.discard(draft)
      await this.forget()
    } catch (error) {
      // Removing a job also stops this member's work on it, so the error may not be `Cancelled`. Check the store too.
      if (!(error instanceof Cancelled || (await this.isRemoved()))) throw error
      await this.forget()
      await backend.discard(draft)
      throw new Cancelled(`${piece.name} was cancelled`)
    } finally {
      await this.workers.close()
    }
  }

  private async publishOutput(draft: string): Promise<void> {
    // From here on, any master publishes the same outputs, and the job cannot be cancelled.
    await this.publishPhase(JobPhase.ENDING)
    const parts = this.lastTasks.map(
      ({ index, made }) =>
        [draftPart(index, made!.attempt), partName(index), this.sizes.get(made!.attempt)] as const,
    )
    try {
      await this.context.backend.publish(draft, this.spec.output, parts)
    } catch (error) {
      this.workItem.check()
      this.plan.problem = this.writeErrorText(error)
    }
  }

  /** Fails early: an output that cannot be written now could not be written later either. */
  private async beginOutput(draft: string): Promise<void> {
    try {
      await this.context.backend.beginOutput(draft)
    } catch (error) {
      this.workItem.check()
      this.plan.problem = this.writeErrorText(error)
    }
  }

  private writeErrorText(error: unknown): string {
    const { code, message } = error as NodeJS.ErrnoException
    return code === 'ERR_ALREADY' ? message : `${this.spec.output} cannot be written: ${message}`
  }

  /** Whether the user has removed the job. */
  private async isRemoved(): Promise<boolean> {
    const key = specKey(this.context.cluster, this.workItem.name)
    return (await this.workItem.store.get(key).catch(() => undefined)) === null
  }

  private forget(): Promise<void> {
    return this.workers.forget({ job: this.workItem.name, secret: this.spec.secret, attempt: '' })
  }

  private async schedule(): Promise<void> {
    const { plan, workItem: piece, workers } = this
    while (plan.problem === null && !plan.isDone) {
      piece.check()
      const woken = new Promise<void>(resolve => {
        this.wake = resolve
      })
      for (const name of workers.reconcile(() => this.wake())) plan.onWorkerLost(name)
      const seats = workers.available
      // Also check the workers whose outputs a former master recorded.
      for (const { made } of plan.maps)
        if (made !== null && workers.hasView && !workers.has(made.worker)) plan.onWorkerLost(made.worker)
      for (const attempt of plan.hung(this.nowMs)) {
        const reason = `no progress for ${this.spec.timeoutMs / 1_000} s at ${attempt.worker.name}`
        const report = this.reports.get(attempt)
        this.fail(attempt, report?.problem ? `${reason}; ${report.problem}` : reason, report)
        this.stop(attempt)
      }
      for (const attempt of plan.begin(this.nowMs, seats)) void this.follow(attempt)
      if (this.nowMs - this.reportedMs >= REPORT_MS)
        await this.publishPhase(plan.isMapped ? JobPhase.REDUCING : JobPhase.MAPPING)
      if (plan.problem === null && !plan.isDone)
        await Promise.race([woken, delay(this.context.host.runtime, POLL_MS)])
    }
  }

  /** Polls a worker for a task's progress until the task ends. */
  private async follow(attempt: TaskAttempt): Promise<void> {
    const { plan, workers, workItem: piece } = this
    const { task, worker } = attempt
    let order = this.runRequestFor(attempt)
    const reason = attempt.isBackup ? ' too, since it is slow' : task.failures > 0 ? ', to run it again' : ''
    this.watcher?.mark(attemptMark(order, `places TASK on ${worker.name}${reason}`, { name: 'placed' }))
    while (task.running.has(attempt) && !piece.signal.aborted) {
      let report: AttemptReport
      try {
        report = await workers.run(worker.name, order)
      } catch (error) {
        workers.backOff(worker.name)
        const { message } = error as Error
        if (error instanceof RpcError && error.outcome === 'answered') this.onWorkerFault(attempt, message)
        else {
          this.tally.problem(`${worker.name} does not answer: ${message}`)
          this.watcher?.mark({
            ...attemptMark(order, `gives TASK up: ${worker.name} does not answer`, { after: 'placed' }),
            misses: worker.name,
          })
          plan.onLost(attempt)
        }
        break
      }
      if (!task.running.has(attempt)) break
      this.reports.set(attempt, report)
      plan.progress(attempt, report.progress, this.nowMs)
      if (report.state !== AttemptState.RUNNING) {
        this.onAttemptEnded(attempt, report)
        break
      }
      if (order.begins) order = { ...order, begins: false, maps: [], skipped: [] }
    }
    this.wake()
  }

  private onAttemptEnded(attempt: TaskAttempt, report: AttemptReport): void {
    const { plan, tally } = this
    const { task, worker } = attempt
    if (report.state === AttemptState.SUCCEEDED) {
      const redundant = plan.onDone(attempt, report.attempt, this.nowMs)
      if (redundant === null) return this.stop(attempt)
      tally.done(task, report)
      if (report.problem !== '') tally.problem(report.problem)
      if (task.isMap === (this.spec.reduces === 0)) this.sizes.set(report.attempt, report.size)
      this.watcher?.mark(
        attemptMark(
          { ...attemptOf(this.workItem.name, attempt), attempt: report.attempt },
          `accepts the output of TASK from ${worker.name}`,
          { after: 'ended' },
        ),
      )
      for (const other of redundant) {
        plan.onLost(other)
        this.stop(other)
      }
    } else if (report.state === AttemptState.FETCH_FAILED) {
      plan.onLost(attempt)
      for (const index of report.missing) {
        tally.problem(`what map ${index} made is lost`)
        this.watcher?.mark({
          kind: 'job',
          text: `has to run map ${index} again: its output is lost`,
          key: this.workItem.name,
        })
        const { made } = plan.maps[index]!
        if (made !== null) plan.onOutputMissing(index, made.attempt)
      }
    } else if (report.state === AttemptState.REFUSED) {
      plan.onLost(attempt)
      this.workers.backOff(worker.name)
    } else if (report.size === WORKER_FAULT) this.onWorkerFault(attempt, report.problem)
    else this.fail(attempt, report.problem, report)
  }

  private onWorkerFault(attempt: TaskAttempt, reason: string): void {
    const { task, worker } = attempt
    const problem = `${task.isMap ? 'map' : 'reduce'} ${task.index} cannot run on ${worker.name}: ${reason}`
    this.tally.problem(problem)
    this.workers.backOff(worker.name)
    this.plan.onWorkerFault(attempt, problem)
  }

  private fail(attempt: TaskAttempt, reason: string, report: AttemptReport | null = null): void {
    const { files, maps } = this.spec
    const { isMap, index } = attempt.task
    const bad = report?.bad[0] ?? null
    const label = `${isMap ? 'map' : 'reduce'} ${index}`
    const { path } = files[computeSplits(files, maps)[isMap ? index : 0]?.file ?? 0] ?? { path: '' }
    const where =
      bad === null
        ? ''
        : bad.isKey
          ? ` at key ${JSON.stringify(bad.what)}`
          : ` at byte ${bad.position} of ${path}, ${JSON.stringify(bad.what)}`
    const problem = `${label} fails${where}: ${reason}`
    this.tally.problem(problem)
    this.watcher?.mark(
      attemptMark(
        attemptOf(this.workItem.name, attempt),
        `counts a failure of TASK on ${attempt.worker.name}`,
        {
          after: 'placed',
        },
      ),
    )
    // In a map task, a failing key comes from combine and stems from several lines, so no line can be skipped for it.
    this.plan.onFailed(attempt, problem, bad?.isKey === isMap ? null : bad)
  }

  private stop({ name, worker }: TaskAttempt): void {
    void this.workers.forgetAt(worker.name, {
      job: this.workItem.name,
      secret: this.spec.secret,
      attempt: name,
    })
  }

  private runRequestFor({ name, task, isLast }: TaskAttempt): RunRequest {
    const { plan, workItem: piece, spec } = this
    return {
      job: piece.name,
      secret: spec.secret,
      number: piece.number,
      attempt: name,
      begins: true,
      isLast,
      isMap: task.isMap,
      task: task.index,
      maps: task.isMap ? [] : plan.maps.map(({ made }) => made ?? NO_OUTPUT),
      skipped: plan.skipped.filter(bad => bad.isKey !== task.isMap && bad.task === task.index),
    }
  }

  private async publishPhase(phase: JobPhase): Promise<void> {
    const { plan, workItem: piece, context: given } = this
    this.reportedMs = this.nowMs
    const state: JobState = {
      phase,
      master: given.name,
      maps: plan.maps.map(({ made }) => made ?? NO_OUTPUT),
      reduces: plan.reduces.map(({ made }) => made ?? NO_OUTPUT),
      running: plan.running.map(({ task, worker }) => ({
        isMap: task.isMap,
        task: task.index,
        worker: worker.name,
      })),
      skipped: plan.skipped,
      progress: this.tally.progress(plan),
      problem: (plan.problem ?? '').slice(0, 1_000),
    }
    const isFinal = phase === JobPhase.DONE || phase === JobPhase.FAILED
    const lease = isFinal ? (await piece.store.grant({ ttlMs: RETENTION_MS, savepoint: false })).lease : 0n
    const ofSpec = specKey(given.cluster, piece.name)
    const operations = [put(stateKey(given.cluster, piece.name), this.xdr.encode(jobStateXdr, state), lease)]
    const [ofSizes, ofSources] = [sizesKey(given.cluster, piece.name), sourcesKey(given.cluster, piece.name)]
    const parts = [...this.sizes].map(([attempt, size]) => ({ attempt, size }))
    if (isFinal) operations.push(put(ofSpec, this.stored.value, lease), remove(ofSizes), remove(ofSources))
    else if (parts.length > 0)
      operations.push(put(ofSizes, this.xdr.encode(outputSizesXdr, { format: 1, parts })))
    // The store refuses this once this member has dropped out of the cluster.
    const { result } = await doIf(piece.store, [unchanged(ofSpec, this.stored.modRevision)], operations)
    if (!result.succeeded) throw new Cancelled(`${piece.name} was cancelled`)
    if (isFinal)
      this.watcher?.mark({
        kind: 'job',
        text: `ends the job ${piece.name}: it ${phase === JobPhase.DONE ? 'is done' : 'has failed'}`,
        key: piece.name,
      })
  }
}

class Cancelled extends Error {}
