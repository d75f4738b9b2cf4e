/** Explains why no centre was found on this machine. */

import { knownLabs, LabDirectory } from '../../../lab/state/lab-directory.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { namesText } from '../service/upgrade/upgrade.ts'

const CENTRE_HINT = 'name one with --centre ADDRESS, or in PUTNEXT_CENTRE'

/** @param failures - the nodes that did not give their status, by name */
export function noCentreError(
  failures: ReadonlyMap<string, Error>,
  env: Invocation['host']['env'],
): StackError {
  const state = stateDirectory(env)
  // A lab's record also has the nodes that are gone, and says which of them are centres.
  const centres = knownLabs(state).flatMap(lab =>
    (new LabDirectory(lab, state).readTopology()?.nodes ?? [])
      .filter(({ services }) => services['centre'])
      .map(({ name }) => `${lab}/${name}`),
  )
  const unresponsive =
    centres.length > 0 ? centres : [...failures.keys()].filter(name => !name.includes('/')).sort()
  const [first] = unresponsive
  if (first === undefined)
    return new StackError('ERR_NOT_FOUND', 'no centre runs on this machine', { hint: CENTRE_HINT })
  const cause = failures.get(first)
  const code = cause instanceof StackError ? cause.code : 'ERR_NOT_FOUND'
  const names = `${namesText(unresponsive)} ${unresponsive.length === 1 ? 'does' : 'do'} not answer`
  const text =
    centres.length > 0
      ? `the centre${unresponsive.length === 1 ? '' : 's'} ${names}`
      : `no centre answers on this machine: ${names}, and may be one`
  const start = centres.length > 0 ? `"putnext lab fault start ${first}"` : '"putnext node run"'
  const hint =
    code === 'ERR_NOT_FOUND'
      ? `${first} does not run: start it with ${start}; for another centre, ${CENTRE_HINT}`
      : code === 'ERR_TIMED_OUT'
        ? `${first} is slow or paused: try again, or see "putnext node status ${first}"`
        : `${cause?.message}; for another centre, ${CENTRE_HINT}`
  return new StackError(code, text, { cause, hint })
}
