/** Runs tasks for job masters, and serves the output of its map tasks. */

import { SerialTask } from '../../../../distributed/base/serial-task.ts'
import type { Member } from '../../../../distributed/cluster/member.ts'
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { isUnavailable } from '../../../../distributed/store/client/unavailable.ts'
import { delay } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { draftPart, draftPath, sourcesKey, specKey } from './job/job-keys.ts'
import { type PinnedSpec, withSources } from './job/pinned-spec.ts'
import { computeSplits } from './job/splits.ts'
import {
  type AttemptReport,
  AttemptState,
  type BadRecord,
  CHUNK_BYTES,
  type Chunk,
  type FetchRequest,
  type ForgetRequest,
  jobSpecXdr,
  type Made,
  type MapreduceV1Service,
  type RunRequest,
  storedSourcesXdr,
  WORKER_FAULT,
} from './mapreduce-types.ts'
import { attemptMark } from './marks.ts'
import { type FilePart, Shuffle } from './shuffle.ts'
import type { StuckAt } from './steps/current-record.ts'
import { RecordFailure } from './steps/record-failure.ts'
import type { RunPart } from './task/records.ts'
import type { TaskBackend } from './task-backend.ts'
import { WorkerTrouble } from './worker-fault.ts'

/** Maximum time that a progress poll waits for news, in ms. */
const LONG_POLL_MS = 500
/** Time after which a task that no master polls is stopped, in ms. */
const ORPHAN_MS = 10_000
/** Time for which a worker counts as unhealthy after it could not run a task, unless one succeeds, in ms. */
const UNHEALTHY_MS = 60_000
/** Interval at which a worker checks its scratch space, in ms. */
const CHECK_MS = 10_000
/** File with which a worker checks its scratch space. The name has no dot, so it belongs to no job. */
const CHECK_FILE = '%check'
const FETCHES = 4
const TEXT_SHOWN = 1_000

export interface TaskWorkerContext {
  readonly host: SocketHost
  readonly store: StoreClient
  readonly cluster: string
  /** Name of this worker, as others know it. */
  readonly name: string
  readonly backend: TaskBackend
  readonly port?: number
}

export interface MapReduceWorkerContext extends TaskWorkerContext {
  readonly member: Member
}

interface Job {
  readonly spec: PinnedSpec
  /** Revision at which the job was submitted. It tells apart jobs that had the same name. */
  readonly revision: bigint
  /** Number of the job's latest master. */
  number: bigint
  readonly tries: Map<string, WorkerAttempt>
}

interface WorkerAttempt {
  readonly name: string
  readonly isMap: boolean
  readonly task: number
  /** Number of the master that asked last. */
  number: bigint
  readonly controller: AbortController
  readonly ended: Promise<void>
  askedMs: number
  progress: number
  /** The record or range at which the user's function seems to be stuck; null if none. */
  stuck: StuckAt | null
  warning: string
  report: AttemptReport | null
  parts: readonly RunPart[]
}

const NO_KEY = { key: '', records: 0 }
const reportOf = (state: AttemptState, more: Partial<AttemptReport> = {}): AttemptReport => ({
  state,
  attempt: '',
  progress: 0,
  size: 0,
  parts: [],
  hottest: NO_KEY,
  problem: '',
  bad: [],
  missing: [],
  ...more,
})

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

/** Map tasks whose output cannot be read. */
class MissingMapOutput extends Error {
  readonly tasks: readonly number[]

  constructor(tasks: readonly number[]) {
    super('the output of a map task is lost')
    this.tasks = tasks
  }
}

export class MapReduceWorker implements MapreduceV1Service {
  private readonly context: TaskWorkerContext
  private readonly xdr = new XdrBytes()
  private readonly jobs = new Map<string, Promise<Job | null>>()
  private readonly shuffle: Shuffle
  private readonly sweeps: SerialTask
  private readonly checks: SerialTask
  private lastProblem: { readonly text: string; readonly atMs: number } | null = null
  /** Why the scratch space failed its latest check; null if it passed. */
  private scratchProblem: string | null = null
  private isClosed = false

  constructor(given: TaskWorkerContext) {
    this.context = given
    this.shuffle = new Shuffle(given)
    this.sweeps = new SerialTask(given.host.runtime, () => this.sweep())
    this.sweeps.schedule(ORPHAN_MS)
    this.checks = new SerialTask(given.host.runtime, () => this.checkScratch())
    this.checks.schedule(CHECK_MS)
  }

  private get nowMs(): number {
    return Number(this.context.host.runtime.clock.now()) / 1_000
  }

  /** The reason why this worker does not do its job; null if it is healthy. */
  get fault(): string | null {
    const { lastProblem, scratchProblem } = this
    if (lastProblem !== null && this.nowMs - lastProblem.atMs < UNHEALTHY_MS)
      return `it could not run its last task: ${lastProblem.text}`
    return scratchProblem === null ? null : `it cannot store the data of tasks: ${scratchProblem}`
  }

  hello(): number {
    return this.context.backend.slots
  }

  async run(order: RunRequest, context: RpcContext): Promise<AttemptReport> {
    context.stepAside()
    const job = await this.job(order.job, order.secret).catch(error => {
      if (!isUnavailable(error)) throw error
      // The master asks again, or asks another worker.
      return null
    })
    if (job === null || order.number < job.number || this.isClosed)
      return reportOf(AttemptState.REFUSED, { problem: 'another master leads this job' })
    job.number = order.number
    let attempt = job.tries.get(order.attempt)
    if (attempt === undefined) {
      if (!order.begins) return reportOf(AttemptState.REFUSED, { problem: 'this worker has begun anew' })
      attempt = inFlight(job, order) ?? this.begin(job, order)
      job.tries.set(order.attempt, attempt)
    }
    attempt.askedMs = this.nowMs
    attempt.number = order.number
    if (attempt.report === null)
      await Promise.race([attempt.ended, delay(this.context.host.runtime, LONG_POLL_MS)])
    // Closing has aborted the task, which must not count as its failure.
    if (this.isClosed) return reportOf(AttemptState.REFUSED, { problem: 'this worker stops' })
    const { progress, task, stuck } = attempt
    // A range is not a bad record: `--skip` cannot skip it.
    const where = typeof stuck === 'string' ? { problem: stuck } : { bad: badRecords(task, stuck) }
    const report = attempt.report ?? reportOf(AttemptState.RUNNING, { progress, ...where })
    return { ...report, attempt: attempt.name }
  }

  private begin(job: Job, order: RunRequest): WorkerAttempt {
    const { runtime } = this.context.host
    runtime.watcher?.mark(attemptMark(order, 'starts TASK', { name: 'started', after: 'placed' }))
    const controller = new AbortController()
    const attempt: WorkerAttempt = {
      name: order.attempt,
      isMap: order.isMap,
      task: order.task,
      number: order.number,
      controller,
      askedMs: this.nowMs,
      progress: 0,
      stuck: null,
      warning: '',
      report: null,
      parts: [],
      ended: Promise.resolve().then(async () => {
        try {
          const act = order.isMap ? this.map(job, order, attempt) : this.reduce(job, order, attempt)
          attempt.report = { ...(await act), problem: attempt.warning }
          this.lastProblem = null
        } catch (error) {
          if (error instanceof WorkerTrouble) this.lastProblem = { text: error.message, atMs: this.nowMs }
          // A task that this worker has stopped has not failed.
          attempt.report = controller.signal.aborted
            ? reportOf(AttemptState.REFUSED, { problem: 'this worker has stopped the task' })
            : failureReport(order, error)
        }
        const text =
          attempt.report.state === AttemptState.SUCCEEDED ? 'ends TASK' : 'ends TASK without a result'
        runtime.watcher?.mark(attemptMark(order, text, { name: 'ended', after: 'started' }))
      }),
    }
    return attempt
  }

  private async map({ spec }: Job, order: RunRequest, attempt: WorkerAttempt): Promise<AttemptReport> {
    const { task, skipped } = order
    const split = computeSplits(spec.files, spec.maps)[task]!
    const skip = skipped.filter(bad => !bad.isKey && bad.task === task).map(({ position }) => position)
    const isOutput = spec.reduces === 0
    const result = await this.context.backend.map({
      job: order.job,
      spec,
      ...split,
      skip,
      isLast: order.isLast,
      destination: isOutput
        ? `${draftPath(spec, order.job)}/${draftPart(task, order.attempt)}`
        : fileOf(order.job, order.attempt),
      ...workOf(attempt),
    })
    attempt.parts = result.parts
    const parts = Array.from({ length: spec.reduces }, () => 0)
    for (const { partition, size } of result.parts) parts[partition]! += size
    const progress = split.end - split.start
    return reportOf(AttemptState.SUCCEEDED, { progress, size: result.size, parts, hottest: result.hottest })
  }

  private async reduce({ spec }: Job, order: RunRequest, attempt: WorkerAttempt): Promise<AttemptReport> {
    const { job, task } = order
    const { backend } = this.context
    const inputs = `${fileOf(job, order.attempt)}from-`
    try {
      const runs = await this.gather(order, inputs, attempt)
      const skip = order.skipped.filter(bad => bad.isKey && bad.task === task).map(({ what: label }) => label)
      const into = `${draftPath(spec, job)}/${draftPart(task, order.attempt)}`
      const { size } = await backend.reduce({
        job,
        spec,
        runs,
        skip,
        isLast: order.isLast,
        into,
        ...workOf(attempt),
      })
      return reportOf(AttemptState.SUCCEEDED, { size })
    } finally {
      await backend.remove(inputs)
    }
  }

  /** Fetches the task's input from the workers that have it. */
  private async gather(order: RunRequest, into: string, attempt: WorkerAttempt): Promise<FilePart[]> {
    const { name } = this.context
    const found: FilePart[][] = []
    const missing: number[] = []
    const rest = [...order.maps.entries()]
    const next = async (): Promise<void> => {
      for (let one = rest.shift(); one !== undefined; one = rest.shift()) {
        attempt.controller.signal.throwIfAborted()
        const [index, mapOutput] = one
        try {
          found[index] =
            mapOutput.worker === name
              ? await this.localParts(order, mapOutput)
              : await this.shuffle.copy(order, mapOutput, `${into}${index}`, workOf(attempt))
        } catch (error) {
          if (error instanceof WorkerTrouble) {
            rest.length = 0
            throw error
          }
          missing.push(index)
        }
      }
    }
    // Wait for all copies, so that none still writes when the task's files are removed.
    for (const fetched of await Promise.allSettled(Array.from({ length: FETCHES }, next)))
      if (fetched.status === 'rejected') throw fetched.reason
    if (missing.length > 0) throw new MissingMapOutput(missing)
    return found.flat()
  }

  private async localParts({ job, task }: RunRequest, { attempt }: Made): Promise<FilePart[]> {
    const mapAttempt = (await this.jobs.get(job))?.tries.get(attempt)
    if (mapAttempt?.report?.state !== AttemptState.SUCCEEDED) throw new MissingMapOutput([])
    const name = fileOf(job, attempt)
    const parts = mapAttempt.parts.filter(({ partition }) => partition === task)
    const last = parts.at(-1)
    // Reading the last byte fails if the file is gone or cut off. The map task then runs again.
    if (last !== undefined) await this.context.backend.read(name, last.offset + last.size - 1, 1)
    return parts.map(({ offset, size }) => ({ name, offset, size }))
  }

  async fetch({ job, secret, attempt, part, offset }: FetchRequest): Promise<Chunk> {
    const mapAttempt = (await this.job(job, secret))?.tries.get(attempt)
    if (mapAttempt?.report?.state !== AttemptState.SUCCEEDED)
      return { exists: false, runs: [], bytes: new Uint8Array(0) }
    const parts = mapAttempt.parts.filter(({ partition }) => partition === part)
    const runs = parts.map(({ size }) => size)
    let skip = offset
    for (const one of parts) {
      if (skip >= one.size) {
        skip -= one.size
        continue
      }
      const size = Math.min(CHUNK_BYTES, one.size - skip)
      return {
        exists: true,
        runs,
        bytes: await this.context.backend.read(fileOf(job, attempt), one.offset + skip, size),
      }
    }
    return { exists: true, runs, bytes: new Uint8Array(0) }
  }

  async forget({ job: name, secret, attempt }: ForgetRequest): Promise<void> {
    const job = await this.job(name, secret)
    if (job === null) return
    if (attempt === '') return this.drop(name, job)
    const one = job.tries.get(attempt)
    if (one === undefined) return
    one.controller.abort()
    job.tries.delete(attempt)
    await one.ended
    await this.context.backend.remove(fileOf(name, one.name))
  }

  private async drop(name: string, job: Job): Promise<void> {
    this.jobs.delete(name)
    for (const { controller } of job.tries.values()) controller.abort()
    await Promise.all([...job.tries.values()].map(({ ended }) => ended))
    await Promise.all([this.context.backend.release(name), this.context.backend.remove(prefixOf(name))])
  }

  /** Returns a job; null if the store does not have it, or the secret does not match. */
  private async job(name: string, secret: Uint8Array): Promise<Job | null> {
    let job = this.jobs.get(name)
    if (job === undefined) {
      job = this.load(name)
      this.jobs.set(name, job)
      const exists = await job.catch(() => null)
      if (exists === null && this.jobs.get(name) === job) this.jobs.delete(name)
    }
    const found = await job
    return found !== null && isSame(found.spec.secret, secret) ? found : null
  }

  private async load(name: string): Promise<Job | null> {
    const { store, cluster } = this.context
    const value = await store.get(specKey(cluster, name))
    if (value === null) return null
    const sources = await store.get(sourcesKey(cluster, name))
    // The job may have been removed between the two reads, and must not run without its sources.
    if (sources === null && !(await this.isStored(name, value.createRevision))) return null
    const spec = withSources(
      this.xdr.decode(jobSpecXdr, value.value),
      sources && this.xdr.decode(storedSourcesXdr, sources.value).sources,
    )
    return { spec, revision: value.createRevision, number: 0n, tries: new Map() }
  }

  private async isStored(name: string, revision: bigint): Promise<boolean> {
    const { store, cluster } = this.context
    return (await store.get(specKey(cluster, name)))?.createRevision === revision
  }

  private async checkScratch(): Promise<void> {
    const { backend } = this.context
    try {
      await backend.append(CHECK_FILE, new Uint8Array(1)).finally(() => backend.remove(CHECK_FILE))
      this.scratchProblem = null
    } catch (error) {
      this.scratchProblem = (error as Error).message
    }
    this.checks.schedule(CHECK_MS)
  }

  /** Stops tasks that no master polls, and removes the leftovers of finished jobs. */
  private async sweep(): Promise<void> {
    for (const [name, loading] of [...this.jobs]) {
      const job = await loading.catch(() => null)
      if (job === null || this.isClosed) continue
      for (const { report, askedMs, controller } of job.tries.values())
        if (report === null && this.nowMs - askedMs > ORPHAN_MS) controller.abort()
      if (!(await this.isStored(name, job.revision).catch(() => true))) await this.drop(name, job)
    }
    this.sweeps.schedule(ORPHAN_MS)
  }

  async close(): Promise<void> {
    this.isClosed = true
    this.sweeps.end()
    this.checks.end()
    for (const [name, loading] of [...this.jobs]) {
      const job = await loading.catch(() => null)
      if (job !== null) await this.drop(name, job)
    }
    await this.shuffle.close()
  }
}

/** Finds a running attempt at the same task, started for a former master, so that it can continue for this one. */
const inFlight = ({ tries }: Job, { isMap, task, number }: RunRequest): WorkerAttempt | null =>
  [...tries.values()].find(
    one =>
      one.isMap === isMap &&
      one.task === task &&
      one.number < number &&
      !one.controller.signal.aborted &&
      (one.report === null || one.report.state === AttemptState.SUCCEEDED),
  ) ?? null

/** Returns the prefix of a job's files. Dots are escaped, so that the job "a" does not match the job "a.b". */
const prefixOf = (job: string): string => `${job.replace(/[%./]/g, sign => `%${sign.charCodeAt(0)}`)}.`

/** Returns an attempt's file name prefix. The final dot keeps attempt 1 from matching attempt 10. */
const fileOf = (job: string, attempt: string): string => `${prefixOf(job)}${attempt}.`

const workOf = (attempt: WorkerAttempt) => ({
  signal: attempt.controller.signal,
  onProgress: (progress: number): void => {
    attempt.progress += progress
  },
  onStuck: (at: StuckAt | null): void => {
    attempt.stuck = at
  },
  onWarning: (text: string): void => {
    attempt.warning = text.slice(0, TEXT_SHOWN)
  },
})

function failureReport({ task }: RunRequest, error: unknown): AttemptReport {
  if (error instanceof MissingMapOutput)
    return reportOf(AttemptState.FETCH_FAILED, { missing: [...error.tasks] })
  const reason = (error instanceof Error ? error.message : String(error)).slice(0, TEXT_SHOWN)
  if (error instanceof WorkerTrouble)
    return reportOf(AttemptState.ERROR, { problem: reason, size: WORKER_FAULT })
  const hint = error instanceof StackError && error.hint !== undefined ? ` (${error.hint})` : ''
  return reportOf(AttemptState.ERROR, { problem: reason + hint, bad: badRecords(task, error) })
}

function badRecords(task: number, error: unknown): BadRecord[] {
  if (!(error instanceof RecordFailure)) return []
  const { position, text, message } = error
  return [
    {
      task,
      isKey: position < 0,
      position: Math.max(0, position),
      what: text,
      reason: message.slice(0, TEXT_SHOWN),
    },
  ]
}
