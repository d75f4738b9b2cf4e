/**
 * The state transitions of a job. Each function returns the new state; the caller that writes it has to guard against
 * concurrent writes.
 */

import { type Job, type Order, type Task, TaskState } from './jobs-types.ts'
import { STARTS_LOST_MAX } from './limits.ts'

const NOBODY = { node: '', incarnation: 0n, number: 0n }

export function newJob(order: Order, submitter: string, nowMs: number, isFollowed = false): Job {
  const task: Task = {
    ...{ state: TaskState.WAITING, ...NOBODY },
    ...{ starts: 0, failures: 0, exitCode: -1, trouble: '' },
  }
  return {
    ...{ order, submitter, submittedMs: nowMs, beganMs: 0, endedMs: 0, cancelled: '', isFollowed },
    tasks: Array.from({ length: order.nodes }, () => task),
  }
}

export const hasJobEnded = ({ endedMs }: Job): boolean => endedMs !== 0

/** How a program ended. */
export interface TaskEnd {
  /** -1 if it did not end by itself. */
  readonly exitCode: number
  /** Empty if it did. */
  readonly trouble: string
  /** It is not worth while to try again: the job is at fault, not the run. */
  readonly isFinal?: boolean
}

/** Whether the task is running under this start number, on any node. */
export const holds = (job: Job, index: number, number: bigint): boolean => {
  const task = job.tasks[index]
  return task?.state === TaskState.RUNNING && task.number === number
}

/** The task has ended on its node; it waits again if it failed, and the job wants another try. */
export function taskEnded(job: Job, index: number, end: TaskEnd, nowMs: number): Job {
  const task = job.tasks[index]!
  const isFailure = end.exitCode !== 0
  const failures = task.failures + (isFailure ? 1 : 0)
  const isAgain = isFailure && end.isFinal !== true && job.cancelled === '' && failures <= job.order.retries
  const { exitCode, trouble } = end
  const state = isAgain ? TaskState.WAITING : TaskState.ENDED
  return withTask(job, index, { ...task, state, failures, exitCode, trouble }, nowMs)
}

/** Its node ends in order, and gives it back. */
export function taskReturned(job: Job, index: number, nowMs: number): Job {
  const task = job.tasks[index]!
  if (job.cancelled !== '') return taskLost(job, index, nowMs)
  return withTask(job, index, { ...task, state: TaskState.WAITING, starts: task.starts - 1 }, nowMs)
}

/** Its node is gone: that is no failure of the program, unless it happens again and again. */
export function taskLost(job: Job, index: number, nowMs: number): Job {
  const task = job.tasks[index]!
  const isDangerous = task.starts >= STARTS_LOST_MAX + task.failures
  const isAgain = job.cancelled === '' && !isDangerous
  if (isAgain) return withTask(job, index, { ...task, state: TaskState.WAITING }, nowMs)
  const trouble =
    job.cancelled === ''
      ? `${STARTS_LOST_MAX} nodes died while they ran it, ${task.node} the last`
      : job.cancelled
  return withTask(job, index, { ...task, state: TaskState.ENDED, exitCode: -1, trouble }, nowMs)
}

/** Cancels a job: waiting tasks end now, running ones when their node has ended them. */
export function cancelled(job: Job, why: string, nowMs: number): Job {
  let now: Job = { ...job, cancelled: job.cancelled || why }
  for (const [index, task] of job.tasks.entries())
    if (task.state === TaskState.WAITING)
      now = withTask(now, index, { ...task, state: TaskState.ENDED, exitCode: -1, trouble: why }, nowMs)
  return now
}

/** @param number - larger than that of any start before */
export function taskPlaced(
  job: Job,
  index: number,
  { name, incarnation }: { readonly name: string; readonly incarnation: bigint },
  number: bigint,
  nowMs: number,
): Job {
  const task = job.tasks[index]!
  const placed: Task = {
    ...{ ...task, state: TaskState.RUNNING, node: name, incarnation, number },
    ...{ starts: task.starts + 1, exitCode: -1, trouble: '' },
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
 * end by itself.
 */
export function exitCodeOf({ tasks }: Job): number {
  return tasks.find(({ exitCode }) => exitCode !== 0)?.exitCode ?? 0
}

/** For people. */
export function stateOf(job: Job): 'waiting' | 'running' | 'ending' | 'done' | 'failed' | 'cancelled' {
  if (hasJobEnded(job)) {
    // Also one whose program ended well when it was asked to.
    if (job.cancelled !== '') return 'cancelled'
    return exitCodeOf(job) === 0 ? 'done' : 'failed'
  }
  if (job.cancelled !== '') return 'ending'
  return job.tasks.some(({ state }) => state === TaskState.RUNNING) ? 'running' : 'waiting'
}
