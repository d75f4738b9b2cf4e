/**
 * The state transitions of a job. Each function returns the new state; the caller that writes it has to guard against
 * concurrent writes.
 */

import { type Job, type Order, type Task, TaskState } from './jobs-types.ts'

const UNASSIGNED = { node: '', incarnation: 0n, number: 0n }

export function newJob(order: Order, submitter: string, nowMs: number, isFollowed = false): Job {
  const task: Task = {
    state: TaskState.WAITING,
    ...UNASSIGNED,
    starts: 0,
    failures: 0,
    exitCode: -1,
    trouble: '',
  }
  return {
    order,
    submitter,
    submittedMs: nowMs,
    beganMs: 0,
    endedMs: 0,
    cancelled: '',
    isFollowed,
    tasks: Array.from({ length: order.nodes }, () => task),
  }
}

export const hasJobEnded = ({ endedMs }: Job): boolean => endedMs !== 0

/** How a program ended. */
export interface TaskEnd {
  /** Exit code; -1 if the program did not exit by itself. */
  readonly exitCode: number
  /** Why the program did not exit by itself; empty if it did. */
  readonly failure: string
  /** Whether a retry is pointless, because the job is at fault rather than this run. */
  readonly isFinal?: boolean
  /** The reason why the program is not to blame: its node is unhealthy, or no reachable node has its files. */
  readonly externalCause?: 'node' | 'files'
  /** True if the run ended before the program was asked to stop. */
  readonly isUnprompted?: boolean
}

/** Whether the task is running under this start number, on any node. */
export const holds = (job: Job, index: number, number: bigint): boolean => {
  const task = job.tasks[index]
  return task?.state === TaskState.RUNNING && task.number === number
}

/** Records a task's end. A failed task is requeued if the job has retries left. */
export function taskEnded(job: Job, index: number, end: TaskEnd, nowMs: number): Job {
  const task = job.tasks[index]!
  const isFailure = end.exitCode !== 0
  const failures = task.failures + (isFailure ? 1 : 0)
  const isRetry = isFailure && end.isFinal !== true && job.cancelled === '' && failures <= job.order.retries
  const { exitCode, failure: problem } = end
  const state = isRetry ? TaskState.WAITING : TaskState.ENDED
  return withTask(job, index, { ...task, state, failures, exitCode, trouble: problem }, nowMs)
}

/** Requeues a task without counting a failure. @param problem - the reason, which is shown while the task waits */
export function taskRequeued(job: Job, index: number, problem: string, nowMs: number): Job {
  if (job.cancelled !== '') return taskAbandoned(job, index, job.cancelled, nowMs)
  return withTask(job, index, { ...job.tasks[index]!, state: TaskState.WAITING, trouble: problem }, nowMs)
}

/** Ends a task that has no result. */
export const taskAbandoned = (job: Job, index: number, problem: string, nowMs: number): Job =>
  withTask(
    job,
    index,
    { ...job.tasks[index]!, state: TaskState.ENDED, exitCode: -1, trouble: problem },
    nowMs,
  )

/** Cancels a job: waiting tasks end now, running ones when their node has ended them. */
export function cancelled(job: Job, reason: string, nowMs: number): Job {
  let now: Job = { ...job, cancelled: job.cancelled || reason }
  for (const [index, task] of job.tasks.entries())
    if (task.state === TaskState.WAITING) now = taskAbandoned(now, index, reason, nowMs)
  return now
}

/** @param number - start number, larger than any earlier one */
export function taskPlaced(
  job: Job,
  index: number,
  { name, incarnation }: { readonly name: string; readonly incarnation: bigint },
  number: bigint,
  nowMs: number,
): Job {
  const task = job.tasks[index]!
  const placed: Task = {
    ...task,
    state: TaskState.RUNNING,
    node: name,
    incarnation,
    number,
    starts: task.starts + 1,
    exitCode: -1,
    trouble: '',
  }
  return withTask({ ...job, beganMs: job.beganMs || nowMs }, index, placed, nowMs)
}

function withTask(job: Job, index: number, task: Task, nowMs: number): Job {
  const tasks = job.tasks.with(index, task)
  const isEnd = tasks.every(({ state }) => state === TaskState.ENDED)
  return { ...job, tasks, endedMs: isEnd ? nowMs : 0 }
}

/**
 * The exit code of the whole job, as a shell would give it: that of the first task that failed. -1 if that task did not
 * end by itself. A cancelled job never has 0: if its program exited with 0, the result is -1.
 */
export function exitCodeOf(job: Job): number {
  return job.tasks.find(({ exitCode }) => exitCode !== 0)?.exitCode ?? (job.cancelled === '' ? 0 : -1)
}

/** Returns a job's state, for display. */
export function stateOf(job: Job): 'waiting' | 'running' | 'ending' | 'done' | 'failed' | 'cancelled' {
  if (hasJobEnded(job)) {
    // A cancelled job stays cancelled even if its program exited successfully.
    if (job.cancelled !== '') return 'cancelled'
    return exitCodeOf(job) === 0 ? 'done' : 'failed'
  }
  if (job.cancelled !== '') return 'ending'
  return job.tasks.some(({ state }) => state === TaskState.RUNNING) ? 'running' : 'waiting'
}

/**
 * The words in a task's `trouble` if its node could not store all of its output. The stored record has no other place
 * for this: it is XDR that nodes of 0.7.0 read and write too.
 */
export const OUTPUT_LOST = 'the rest of its output is lost'

const PROBLEM_BYTES = 1_000
export const truncateProblem = (text: string): string =>
  Buffer.byteLength(text) <= PROBLEM_BYTES ? text : `${text.slice(0, PROBLEM_BYTES / 4)}...`

/** Carries the option `hostNetwork` in an order's environment, so that stored orders keep their format. */
export const HOST_NETWORK_VARIABLE = 'PUTNEXT_HOST_NETWORK'
