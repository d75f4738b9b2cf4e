/** Decides whether a task starts again after a run, who is to blame, and which reason its users see. */
import { type TaskEnd, taskAbandoned, taskEnded, taskRequeued, truncateProblem } from './job.ts'
import { type Job, SETBACKS, type TaskHistory, TaskState } from './jobs-types.ts'
import { STARTS_LOST_MAX } from './limits.ts'

/** A job with the pasts of its tasks. The store changes both together. */
export interface JobHistory {
  readonly job: Job
  /** Empty until a task is restarted. */
  readonly histories: readonly TaskHistory[]
}

const NO_HISTORY: TaskHistory = { restarts: 0, reason: '', setbacks: 0, troubled: [], lacksFiles: false }

export const historyOf = (pasts: readonly TaskHistory[], index: number): TaskHistory =>
  pasts[index] ?? NO_HISTORY

/** Records the end of a run. A run without an exit code was ended by its node, and uses no retry. */
export function afterRun(before: JobHistory, index: number, end: TaskEnd, nowMs: number): JobHistory {
  const { job, histories } = before
  const { node } = job.tasks[index]!
  const { exitCode, failure: problem, externalCause, isFinal = false } = end
  if (isFinal || (exitCode >= 0 && externalCause === undefined)) {
    const reason = `it failed on ${node}: ${problem || `exit code ${exitCode}`}`
    return recordRestart(taskEnded(job, index, end, nowMs), histories, index, { reason })
  }
  const past = historyOf(histories, index)
  const reason = truncateProblem(`on ${node}, ${problem}`)
  const setbacks = past.setbacks + 1
  if (setbacks >= SETBACKS && job.cancelled === '') {
    const text = truncateProblem(`nodes failed ${SETBACKS} times to run it; the last time ${reason}`)
    return { job: taskAbandoned(job, index, text, nowMs), histories }
  }
  const failedNodes = externalCause === undefined ? past.troubled : [...past.troubled, node]
  const more = { reason, setbacks, troubled: failedNodes, lacksFiles: externalCause === 'files' }
  return recordRestart(taskRequeued(job, index, reason, nowMs), histories, index, more)
}

/** Requeues a task that its node has stopped on purpose. It is not complete, whatever its exit code. */
export function afterDrain({ job, histories }: JobHistory, index: number, nowMs: number): JobHistory {
  const task = job.tasks[index]!
  const reason = `the job service of ${task.node} was stopped or restarted`
  // Planned stops may repeat without a limit, so this start does not count.
  const uncounted = { ...job, tasks: job.tasks.with(index, { ...task, starts: task.starts - 1 }) }
  return recordRestart(taskRequeued(uncounted, index, reason, nowMs), histories, index, { reason })
}

/** Handles a task whose node is gone. That counts as the program's failure only if it happens repeatedly. */
export function afterLoss({ job, histories }: JobHistory, index: number, nowMs: number): JobHistory {
  const { node, starts, failures } = job.tasks[index]!
  if (starts - failures - historyOf(histories, index).setbacks >= STARTS_LOST_MAX && job.cancelled === '') {
    const text = `${STARTS_LOST_MAX} nodes died while they ran it, ${node} the last`
    return { job: taskAbandoned(job, index, text, nowMs), histories }
  }
  const reason = `${node} dropped out of the cluster`
  return recordRestart(taskRequeued(job, index, reason, nowMs), histories, index, { reason })
}

/** Lets the tasks start that waited for their files, which `node` has now. */
export const withFiles = ({ job, histories }: JobHistory, node: string): JobHistory => ({
  job,
  histories: histories.map(past =>
    past.lacksFiles
      ? { ...past, lacksFiles: false, troubled: past.troubled.filter(one => one !== node) }
      : past,
  ),
})

export const lacksFiles = (pasts: readonly TaskHistory[]): boolean => pasts.some(past => past.lacksFiles)

/** True if a node has failed a task at least twice. One failure is not enough, because the node may have recovered. */
export const isAvoided = (pasts: readonly TaskHistory[], node: string): boolean =>
  pasts.some(({ troubled }) => troubled.indexOf(node) !== troubled.lastIndexOf(node))

/** Notes a restart, if the task waits for one. */
function recordRestart(
  job: Job,
  histories: readonly TaskHistory[],
  index: number,
  more: Partial<TaskHistory> & { readonly reason: string },
): JobHistory {
  if (job.tasks[index]!.state !== TaskState.WAITING) return { job, histories }
  const past = historyOf(histories, index)
  const now = { ...past, ...more, reason: truncateProblem(more.reason), restarts: past.restarts + 1 }
  return { job, histories: job.tasks.map((_, at) => (at === index ? now : historyOf(histories, at))) }
}
