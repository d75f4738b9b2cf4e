/** The actions that each kind of lab offers. */

import { labActions } from '../../lab/file/events/actions.ts'
import type { LabMode } from '../../lab/topology/topology.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'

const OF_LINKS = ['cut', 'join', 'impair', 'clear', 'reset', 'partition', 'heal']
const FAULTS = [...OF_LINKS, 'kill', 'start', 'stop', 'restart', 'pause', 'continue']

export function actionsOf(features: Features, mode: LabMode): readonly string[] {
  if (mode === 'inproc') return FAULTS
  const programs = [...labActions(features)].flatMap(([action, { isOnPage }]) => (isOnPage ? action : []))
  return [...FAULTS, 'power-off', ...(mode === 'sim' ? programs : [])]
}

const needsVirtualTime = (what: string): StackError =>
  new StackError('ERR_NOT_SUPPORTED', `${what} needs virtual time`, { hint: 'run the lab with --mode sim' })

/** Other events of a lab file are refused, since some load code. @throws StackError `ERR_NOT_SUPPORTED` */
export function checkHappening(features: Features, mode: LabMode, what: string): void {
  const [action = '', ...words] = what.trim().split(/\s+/)
  if (!actionsOf(features, 'sim').includes(action))
    throw new StackError('ERR_NOT_SUPPORTED', `the web UI has no action "${action}"`, {
      hint: `it has ${actionsOf(features, mode).join(', ')}; other events belong in the lab file`,
    })
  if (words.some(word => word.startsWith('trace')))
    throw new StackError('ERR_NOT_SUPPORTED', 'the web UI cannot set a trace, because a trace is a file', {
      hint: 'use the lab file, or "putnext lab fault impair LINK --trace FILE"',
    })
  if (mode === 'sim') return
  if (!actionsOf(features, mode).includes(action)) throw needsVirtualTime(`"${action}" in this lab`)
  if (words.some(word => word.startsWith('for='))) throw needsVirtualTime('"for="')
}

export function refusePace(): never {
  throw needsVirtualTime('a pace')
}
