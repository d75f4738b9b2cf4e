/** Which worker does what: the decisions of a job's master, without I/O. */
import type { BadRecord, Made, UnderWay } from '../mapreduce-types.ts'

export interface WorkerSlot {
  readonly name: string
  readonly address: string
  /** Number of tasks that the worker runs concurrently. */
  readonly slots: number
}

export interface TaskAttempt {
  readonly name: string
  readonly task: Task
  readonly worker: WorkerSlot
  readonly startedMs: number
  readonly isBackup: boolean
  /** Whether this is the task's last allowed attempt. */
  readonly isLast: boolean
  progress: number
  progressMs: number
}

export interface Task {
  readonly isMap: boolean
  readonly index: number
  made: Made | null
  readonly running: Set<TaskAttempt>
  failures: number
  /** Workers on which the task failed. It waits for a different worker, if there is one. */
  readonly failedWorkers: Set<string>
  /** Workers that could not run the task because of their own problems, and how often each. */
  readonly troubles: Map<string, number>
  /** The worker that ran this task for a former master, and may still be running it. */
  before: string
}

export interface PlanLimits {
  readonly tries: number
  readonly skips: number
  /** Maximum time without progress, in ms. */
  readonly timeoutMs: number
}

/** A task is slow if it takes this many times as long as others did, and also exceeds a minimum time. */
const SLOW_FACTOR = 2
const SLOW_MS = 3_000
/** Time after which a task counts as slow while no other has finished for comparison, in ms. */
const SLOW_FALLBACK_MS = 20_000
/** Number of times that one worker may fail one task because of its own problems, before the job fails. */
const PROBLEMS_MAX = 8

export const NO_OUTPUT: Made = { attempt: '', worker: '', address: '' }

const createTasks = (isMap: boolean, count: number, outputs: readonly Made[]): Task[] =>
  Array.from({ length: count }, (_, index) => ({
    isMap,
    index,
    running: new Set<TaskAttempt>(),
    failures: 0,
    failedWorkers: new Set<string>(),
    troubles: new Map<string, number>(),
    before: '',
    made: outputs[index] === undefined || outputs[index].attempt === '' ? null : outputs[index],
  }))

/** Returns the workers that pass a test, or all if none does. */
const preferring = (
  workers: readonly WorkerSlot[],
  test: (worker: WorkerSlot) => boolean,
): readonly WorkerSlot[] => (workers.some(test) ? workers.filter(test) : workers)

export class JobPlan {
  readonly maps: readonly Task[]
  readonly reduces: readonly Task[]
  readonly skipped: BadRecord[]
  /** Why the job cannot be done. */
  problem: string | null = null
  backups = 0
  reruns = 0
  private readonly limits: PlanLimits
  private readonly number: bigint
  private readonly durationsMs: { readonly map: number[]; readonly reduce: number[] } = {
    map: [],
    reduce: [],
  }
  private count = 0

  /** @param number - the master's number, which keeps attempt names unique across masters */
  constructor(
    number: bigint,
    counts: { readonly maps: number; readonly reduces: number },
    limits: PlanLimits,
    known: {
      readonly maps: readonly Made[]
      readonly reduces: readonly Made[]
      readonly skipped: readonly BadRecord[]
      readonly running: readonly UnderWay[]
    },
  ) {
    this.number = number
    this.limits = limits
    this.maps = createTasks(true, counts.maps, known.maps)
    this.reduces = createTasks(false, counts.reduces, known.reduces)
    this.skipped = [...known.skipped]
    for (const { isMap, task, worker } of known.running) {
      const found = (isMap ? this.maps : this.reduces)[task]
      if (found !== undefined) found.before = worker
    }
  }

  get isMapped(): boolean {
    return this.maps.every(({ made }) => made !== null)
  }

  get isDone(): boolean {
    return this.reduces.length === 0 ? this.isMapped : this.reduces.every(({ made }) => made !== null)
  }

  get running(): TaskAttempt[] {
    return [...this.maps, ...this.reduces].flatMap(({ running }) => [...running])
  }

  /** Returns the attempts to start now. */
  begin(nowMs: number, workers: readonly WorkerSlot[]): TaskAttempt[] {
    if (this.problem !== null || this.isDone) return []
    const free = new Map(workers.map(worker => [worker.name, worker.slots]))
    for (const { worker } of this.running) free.set(worker.name, (free.get(worker.name) ?? 0) - 1)
    const tasks = this.isMapped ? this.reduces : this.maps
    const started: TaskAttempt[] = []
    const give = (task: Task, isBackup: boolean): void => {
      const busy = new Set([...task.running].map(({ worker }) => worker.name))
      const healthy = preferring(workers, ({ name }) => !task.troubles.has(name))
      const [worker] = preferring(healthy, ({ name }) => !task.failedWorkers.has(name))
        .filter(({ name }) => free.get(name)! > 0 && !busy.has(name))
        .sort(
          (a, b) =>
            Number(b.name === task.before) - Number(a.name === task.before) ||
            free.get(b.name)! / b.slots - free.get(a.name)! / a.slots,
        )
      if (worker === undefined) return
      free.set(worker.name, free.get(worker.name)! - 1)
      const attempt: TaskAttempt = {
        name: `${this.number}-${++this.count}`,
        task,
        worker,
        startedMs: nowMs,
        isBackup,
        isLast: task.failures === this.limits.tries - 1,
        progress: 0,
        progressMs: nowMs,
      }
      task.running.add(attempt)
      task.before = ''
      started.push(attempt)
    }
    for (const task of tasks) if (task.made === null && task.running.size === 0) give(task, false)
    for (const task of tasks) {
      const [only, ...others] = task.running
      if (task.made !== null || only === undefined || others.length > 0 || only.startedMs === nowMs) continue
      if (nowMs - only.startedMs < this.slowMs(task.isMap)) continue
      const before = started.length
      give(task, true)
      this.backups += started.length - before
    }
    return started
  }

  private slowMs(isMap: boolean): number {
    const durations = (isMap ? this.durationsMs.map : this.durationsMs.reduce).toSorted((a, b) => a - b)
    const median = durations[durations.length >> 1]
    return median === undefined ? SLOW_FALLBACK_MS : Math.max(SLOW_MS, median * SLOW_FACTOR)
  }

  /** Returns the attempts that have stopped progressing: hung programs, or broken connections. */
  hung(nowMs: number): TaskAttempt[] {
    return this.running.filter(({ progressMs }) => nowMs - progressMs >= this.limits.timeoutMs)
  }

  progress(attempt: TaskAttempt, progress: number, nowMs: number): void {
    if (progress === attempt.progress) return
    attempt.progress = progress
    attempt.progressMs = nowMs
  }

  /**
   * @param name - the name under which its worker keeps the output
   * @returns the attempts that are no longer needed; null if another attempt finished first
   */
  onDone(attempt: TaskAttempt, name: string, nowMs: number): TaskAttempt[] | null {
    const { task, worker } = attempt
    task.running.delete(attempt)
    if (task.made !== null) return null
    task.made = { attempt: name, worker: worker.name, address: worker.address }
    ;(task.isMap ? this.durationsMs.map : this.durationsMs.reduce).push(nowMs - attempt.startedMs)
    return [...task.running]
  }

  /** Drops an attempt whose worker died or was unreachable. This does not count as a failure. */
  onLost(attempt: TaskAttempt): void {
    attempt.task.running.delete(attempt)
  }

  /** Drops an attempt that failed because of its worker. The task returns there only if no other worker is left. */
  onWorkerFault(attempt: TaskAttempt, problem: string): void {
    const { task, worker } = attempt
    task.running.delete(attempt)
    const count = (task.troubles.get(worker.name) ?? 0) + 1
    task.troubles.set(worker.name, count)
    if (count >= PROBLEMS_MAX && task.made === null && task.running.size === 0) this.problem ??= problem
  }

  /** @param bad - the record at which it failed, if that is known */
  onFailed(attempt: TaskAttempt, problem: string, bad: BadRecord | null): void {
    const { task, worker } = attempt
    task.running.delete(attempt)
    if (task.made !== null) return
    task.failures++
    task.failedWorkers.add(worker.name)
    if (task.failures < this.limits.tries) return
    if (bad !== null && this.skipped.length < this.limits.skips) {
      this.skipped.push(bad)
      task.failures = 0
      return
    }
    this.problem ??= problem
  }

  /** Handles the loss of a worker, and with it the output of its map tasks. */
  onWorkerLost(worker: string): void {
    for (const attempt of this.running) if (attempt.worker.name === worker) this.onLost(attempt)
    if (this.reduces.length === 0 || this.isDone) return
    for (const task of this.maps)
      if (task.made?.worker === worker) this.onOutputMissing(task.index, task.made.attempt)
  }

  /** The output of a map task cannot be read: the task runs again. */
  onOutputMissing(index: number, attempt: string): void {
    const task = this.maps[index]
    if (task === undefined || task.made?.attempt !== attempt) return
    task.made = null
    this.reruns++
  }
}
