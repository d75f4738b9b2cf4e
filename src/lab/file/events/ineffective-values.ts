/** Refuses the values of a fault that only modify another value, such as `burst`, if that one is missing. */
import { orphanImpairKeys } from '../../../node/config/impair-entries.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { UntimedEvent } from './differences.ts'

/**
 * @param results - the plain events that `event` becomes. A value must act in one of them.
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function refuseIneffectiveValues(
  event: UntimedEvent,
  results: readonly UntimedEvent[] = [event],
): void {
  const [first = [], ...others] = results.map(({ options }) => orphanImpairKeys({ impair: options }))
  const ineffective = first.find(
    ({ path, message }) =>
      path[1]! in event.options && others.every(notes => notes.some(one => one.message === message)),
  )
  if (ineffective === undefined) return
  const keepHint =
    'keep' in event.options ? '' : "; to keep the link's other values, add --keep (in an event: keep=yes)"
  throw new StackError('ERR_BAD_CONFIG', `impair: ${ineffective.message}`, { hint: `give both${keepHint}` })
}
