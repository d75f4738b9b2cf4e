/** Marks of a MapReduce job. The name of an attempt names them at the master and at the worker. */
import type { Mark } from '../../../../stack/base/mark.ts'
import type { TaskAttempt } from './job/plan.ts'
import type { RunRequest } from './mapreduce-types.ts'

type AttemptStep = 'placed' | 'started' | 'ended'
type Attempt = Pick<RunRequest, 'job' | 'attempt' | 'isMap' | 'task'>

export const attemptOf = (job: string, { name, task }: TaskAttempt): Attempt => ({
  job,
  attempt: name,
  isMap: task.isMap,
  task: task.index,
})

/** @param text - has `TASK` where the task is named */
export function attemptMark(
  { job, attempt, isMap, task }: Attempt,
  text: string,
  step: { readonly name?: AttemptStep; readonly after?: AttemptStep },
): Mark {
  return {
    kind: 'job',
    text: text.replace('TASK', `${isMap ? 'map' : 'reduce'} ${task}`),
    key: job,
    ...(step.name && { name: `${job} ${attempt} ${step.name}` }),
    ...(step.after && { because: [`${job} ${attempt} ${step.after}`] }),
  }
}
