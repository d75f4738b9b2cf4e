/** The words in which commands and the web UI show a failed module. */

import type { Mark } from '../../stack/base/mark.ts'
import { type FailedModule, failureName } from './failed-module.ts'

export function formatFailure(failure: FailedModule): string {
  const { module, stream, place, count, reason, isOpen, isStopped } = failure
  const summary = `the ${failure.noun ?? failure.kind ?? 'module'} ${module} failed${count > 1 ? ` ${count} times` : ''} on ${stream}`
  const outcome = isStopped
    ? `, so ${stream} is stopped`
    : isOpen
      ? `, so ${stream} is open without it`
      : ', which affects no link'
  return `${summary}${place === null ? '' : ` at ${place}`}${outcome}: ${reason.replaceAll(/\s*\n\s*/g, ' ')}`
}

/** @param node - the node's name on the command line */
export function failureHint({ module, stream, isStopped, kind }: FailedModule, node: string): string {
  if (kind === 'queue')
    return `fix the queue, run "putnext plumb ${node} reload FILE", and set the impairment of ${stream} again`
  if (kind === 'driver') return `fix the driver or its device, then run "putnext plumb ${node} reload FILE"`
  const effect = isStopped ? `opens ${stream} without the module` : 'forgets the failure'
  return `fix the module, then run "putnext plumb ${node} reload FILE"; "putnext plumb ${node} dismiss ${stream} ${module}" ${effect}`
}

/** Role of a node on the map while it has a failed module. The role's part is the {@link failureName}. */
export const FAILED_ROLE = 'module failed'

/** Role of a node on the map while it lacks one of its programs. The role's part is the reason. */
export const UNHEALTHY_ROLE = 'unhealthy'

type RoleMark = Mark & Required<Pick<Mark, 'role'>>

/**
 * The marks that bring a node's roles up to date with its failures.
 * @param marked - names of the failures that have a role now
 */
export function failureMarks(marked: readonly string[], failures: readonly FailedModule[]): RoleMark[] {
  const mark = (name: string, role: string | null, text: string): RoleMark => ({
    kind: 'service',
    text,
    role: [name, role],
  })
  const names = failures.map(failureName)
  return [
    ...marked
      .filter(name => !names.includes(name))
      .map(name => mark(name, null, `no longer has the failed module ${name}`)),
    ...failures
      .filter(one => !marked.includes(failureName(one)))
      .map(one => {
        const detail = formatFailure(one)
        return { ...mark(failureName(one), FAILED_ROLE, `reports that ${detail}`), detail }
      }),
  ]
}
