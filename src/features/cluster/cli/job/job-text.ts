/** Describes jobs as text, and for `--json`. */

import { tableText } from '../../../../stack/base/text/table.ts'
import { inLine } from '../../../shared/cli/remote/node-store.ts'
import { exitCodeOf, hasJobEnded, stateOf } from '../../service/jobs/job.ts'
import { type KnownJob, type Task, TaskState } from '../../service/jobs/jobs-types.ts'
import type { JobReport } from '../../service/jobs/surveys.ts'

export function endText({ job, waitsFor }: KnownJob): string {
  const state = stateOf(job)
  if (state === 'waiting') return `waits: ${waitsFor}`
  const nodes = job.tasks.flatMap(({ node }) => (node === '' ? [] : [node])).join(' ')
  return state === 'failed'
    ? `${nodes}: ${exitText(job.tasks.find(({ exitCode }) => exitCode !== 0)!)}`
    : nodes
}

const exitText = ({ exitCode, trouble: problem }: Task): string =>
  [exitCode < 0 ? '' : `exit code ${exitCode}`, problem].filter(Boolean).join(', ')

export function jobText({ id, job, waitsFor, restarts }: JobReport, width: number): string {
  const rows = job.tasks.map((task, index) => {
    const state = { [TaskState.WAITING]: 'waits', [TaskState.RUNNING]: 'runs', [TaskState.ENDED]: 'ended' }
    const starts = task.starts > 1 ? `started ${task.starts} times` : ''
    const isExplained = task.state === TaskState.WAITING && restarts[index]!.reason === task.trouble
    const end = task.state === TaskState.RUNNING || isExplained ? '' : exitText(task)
    return [`task ${index}`, task.node || '-', state[task.state], [end, starts].filter(Boolean).join(', ')]
  })
  const lines = [
    `job ${id}, ${stateOf(job)}: ${job.order.command.map(word => inLine(word, ' ')).join(' ')}`,
    ...(waitsFor === '' ? [] : [`waits: ${waitsFor}`]),
    tableText(rows, width, { hasHead: false }),
    ...restarts.flatMap(({ count, reason }, index) => {
      const times = count === 1 ? 'once:' : `${count} times; the last time:`
      return count === 0 ? [] : [`task ${index} was restarted ${times} ${reason}`]
    }),
  ]
  return lines.join('\n')
}

/** @returns null if the job has not ended */
export function jobOutcome({ job }: KnownJob): { readonly state: string; readonly reason: string } | null {
  if (!hasJobEnded(job)) return null
  const failed = job.tasks.find(({ exitCode }) => exitCode !== 0)
  return { state: stateOf(job), reason: failed === undefined ? '' : exitText(failed) }
}

/** Describes a job for `--json` output. */
export function jobDocument({ id, job, waitsFor, mayBeOld, restarts }: JobReport): object {
  const { order, submitter, submittedMs, beganMs, endedMs, tasks } = job
  const time = (ms: number): string | null => (ms === 0 ? null : new Date(ms).toISOString())
  const { name, command, nodes, cpus, memory, retries, timeoutMs, onStack } = order
  return {
    id,
    name,
    state: stateOf(job),
    exitCode: endedMs === 0 ? null : exitCodeOf(job),
    command,
    nodes,
    cpus,
    memory,
    retries,
    timeoutMs,
    onStack,
    submitter: submitter || null,
    files: order.files.map(file => ({ name: file.name, size: file.size })),
    submitted: time(submittedMs),
    began: time(beganMs),
    ended: time(endedMs),
    waitsFor: waitsFor || null,
    mayBeOld,
    tasks: tasks.map(({ state, node, number, starts, failures, exitCode, trouble: problem }, index) => ({
      state: ['waiting', 'running', 'ended'][state],
      node: node || null,
      number: `${number}`,
      starts,
      failures,
      exitCode: exitCode < 0 ? null : exitCode,
      trouble: problem || null,
      restarts: restarts[index]!.count,
      restartReason: restarts[index]!.reason || null,
    })),
  }
}
