/** The actions that each kind of lab offers. */

import { labActions } from '../../lab/file/events/actions.ts'
import type { LabCapabilities } from '../../lab/topology/mode.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'

const LINK_ACTIONS = ['cut', 'join', 'impair', 'clear', 'reset', 'partition', 'heal']
const FAULTS = [...LINK_ACTIONS, 'kill', 'start', 'stop', 'restart', 'pause', 'continue', 'power-off']

/** The events of features' programs, which need virtual time. */
const programActions = (features: Features): string[] =>
  [...labActions(features)].flatMap(([action, { isOnPage }]) => (isOnPage ? action : []))

export const actionsOf = (features: Features, lab: LabCapabilities): readonly string[] => [
  ...FAULTS,
  ...(lab.hasVirtualTime ? programActions(features) : []),
]

const needsVirtualTime = (feature: string): StackError =>
  new StackError('ERR_NOT_SUPPORTED', `${feature} needs virtual time`, {
    hint: 'run the lab with --mode sim',
  })

/** Other events of a lab file are refused, since some load code. @throws StackError `ERR_NOT_SUPPORTED` */
export function checkLabEvent(features: Features, lab: LabCapabilities, event: string): void {
  const [action = '', ...words] = event.trim().split(/\s+/)
  if (![...FAULTS, ...programActions(features)].includes(action))
    throw new StackError('ERR_NOT_SUPPORTED', `the web UI has no action "${action}"`, {
      hint: `it has ${actionsOf(features, lab).join(', ')}; other events belong in the lab file`,
    })
  if (words.some(word => word.startsWith('trace')))
    throw new StackError('ERR_NOT_SUPPORTED', 'the web UI cannot set a trace, because a trace is a file', {
      hint: 'use the lab file, or "putnext lab fault impair LINK --trace FILE"',
    })
  if (lab.hasVirtualTime) return
  if (!actionsOf(features, lab).includes(action)) throw needsVirtualTime(`"${action}" in this lab`)
  if (words.some(word => word.startsWith('for='))) throw needsVirtualTime('"for="')
}

export function refusePace(): never {
  throw needsVirtualTime('a pace')
}
