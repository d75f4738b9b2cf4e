/** Marks of a cluster's jobs. They never show a command, which may hold a secret. */
import type { Mark } from '../../../../stack/base/mark.ts'
import type { TaskEnd } from './job.ts'
import { type Job, TaskState } from './jobs-types.ts'
import type { JobChange } from './plan.ts'

interface TaskStart {
  readonly id: number
  readonly task: number
  readonly number: bigint
}

const nameOf = (cluster: string, { id, task, number }: TaskStart, step: string): string =>
  `job ${cluster} ${id}.${task}.${number} ${step}`
const jobMark = (id: number, text: string): Mark => ({ kind: 'job', text, key: `job ${id}` })

export const acceptedMark = (id: number, name: string): Mark =>
  jobMark(id, `confirms job ${id}${name && ` "${name}"`} to its submitter`)

/** The tasks that a change places, or takes from a node that is gone. */
export function planMarks(cluster: string, { id, job }: JobChange, before: Job): Mark[] {
  return (job?.tasks ?? []).flatMap(({ state, node, number, starts }, task) => {
    const was = before.tasks[task]!
    if (was.state === state && was.number === number) return []
    const label = `task ${task} of job ${id}`
    const lost = nameOf(cluster, { id, task, number: was.number }, 'lost')
    const isLost = was.state === TaskState.RUNNING
    const marks = isLost
      ? [{ ...jobMark(id, `takes ${label} from ${was.node}, which is gone`), name: lost }]
      : []
    if (state !== TaskState.RUNNING) return marks
    const placed = jobMark(id, `places ${label} on ${node}${starts > 1 ? `, for start ${starts}` : ''}`)
    const name = nameOf(cluster, { id, task, number }, 'placed')
    return [...marks, { ...placed, name, because: isLost ? [lost] : [] }]
  })
}

export const startedMark = (cluster: string, start: TaskStart): Mark => ({
  ...jobMark(start.id, `starts task ${start.task} of job ${start.id}`),
  name: nameOf(cluster, start, 'started'),
  because: [nameOf(cluster, start, 'placed')],
})

export const endedMark = (
  cluster: string,
  start: TaskStart,
  { exitCode, failure: problem }: TaskEnd,
): Mark => ({
  ...jobMark(start.id, `ends task ${start.task} of job ${start.id}: ${problem || `exit code ${exitCode}`}`),
  because: [nameOf(cluster, start, 'started')],
})
