/** All that makes a lab unhealthy. `lab status` and the verdict of a measurement both read this list. */

import type { Deviation, DeviationKind, Verdict } from '../../stack/base/verdict.ts'
import { UNREAD_PLACE } from '../../stack/base/verdict-sum.ts'
import { FABRIC } from '../topology/topology.ts'
import type { LabStatus } from './status.ts'

export interface HealthProblem extends Pick<Deviation, 'node' | 'place' | 'text'> {
  /** `fault`: a node is stopped or paused. `code`: a user's code has failed. `silence`: a process has not answered. */
  readonly cause: 'fault' | 'code' | 'silence' | 'other'
}

const HELPERS = {
  cable: 'the process that impairs links',
  router: 'the process that routes around faults',
  gateway: 'the gateway of the uplink',
} as const

export function healthProblemsOf(status: LabStatus): HealthProblem[] {
  const found: HealthProblem[] = []
  const add = (cause: HealthProblem['cause'], place: string, text: string, node?: string): void =>
    void found.push({ cause, place, text, ...(node !== undefined && { node }) })
  for (const { name, healthy, state, problem, isSilent } of status.nodes) {
    const isFaulted = problem === undefined && (state === 'stopped' || state === 'paused')
    if (!healthy)
      add(isFaulted ? 'fault' : isSilent ? 'silence' : 'other', 'health', problem ?? `it is ${state}`, name)
  }
  for (const [key, title] of Object.entries(HELPERS))
    if (status[key as keyof typeof HELPERS] === 'dead') add('other', title, 'it does not run')
  if (status.cableProblem !== undefined) add('silence', 'health', status.cableProblem, FABRIC)
  if (status.stateProblem !== undefined) add('other', 'the state directory', 'it is full')
  for (const { node, module, packets } of status.wrongPackets ?? [])
    add('other', module, `wrong-packets ${packets}`, node)
  for (const text of status.queueFaults ?? []) add('code', 'queues', text)
  for (const { node, stream, module } of status.failedModules ?? [])
    add('code', `${stream}/${module}`, 'the module has failed', node)
  for (const { name, problem, isSilent } of status.machines ?? [])
    if (problem !== undefined) add(isSilent ? 'silence' : 'other', `the machine ${name}`, problem)
  if (status.halfApplied) add('other', 'links', 'a fault has reached only some machines')
  return found
}

export function isHealthy(status: LabStatus): boolean {
  return healthProblemsOf(status).length === 0
}

/** A busy machine can keep a process from answering, so that alone fails no measurement. */
const kindOf = (cause: HealthProblem['cause']): DeviationKind => (cause === 'silence' ? 'late' : 'skipped')

/** @param when - such as `after the measurement` */
export const healthDeviation = (
  { cause, text, ...where }: HealthProblem,
  when: string,
  lastMs: number,
): Deviation => ({
  ...{ kind: kindOf(cause), ...where, count: 1, unit: 'problem', lastMs },
  text: `${when}: ${text}`,
  remedy: '"putnext lab status" has the details; repair the lab, and repeat the run',
})

/** True if the verdict already has a deviation for this problem. */
export const isReported = ({ node, place, cause }: HealthProblem, { deviations }: Verdict): boolean =>
  deviations.some(one =>
    cause === 'code'
      ? one.kind === 'code' && (node === undefined || one.node === node)
      : one.node === node &&
        one.place === (place === 'health' ? UNREAD_PLACE : place) &&
        (one.kind !== 'late' || cause === 'silence'),
  )

/** The health problems that no process has reported in its own verdict, such as a program that has died. */
export const unreportedHealthProblems = (status: LabStatus, lastMs: number): Deviation[] =>
  healthProblemsOf(status)
    .filter(one => (one.cause === 'silence' || one.cause === 'other') && !isReported(one, status.verdict!))
    .map(one => healthDeviation(one, 'in the lab', lastMs))
