/** Refuses the values of a fault that only modify another value, such as `burst`, if that one is missing. */
import { loneImpairKeys } from '../../../node/config/impair-entries.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { UntimedEvent } from './differences.ts'

/**
 * @param results - the plain events that `asked` becomes. A value must act in one of them.
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function refuseLoneValues(asked: UntimedEvent, results: readonly UntimedEvent[] = [asked]): void {
  const [first = [], ...others] = results.map(({ options }) => loneImpairKeys({ impair: options }))
  const lone = first.find(
    ({ path, message }) =>
      path[1]! in asked.options && others.every(notes => notes.some(one => one.message === message)),
  )
  if (lone === undefined) return
  const keep =
    'keep' in asked.options ? '' : "; to keep the link's other values, add --keep (in an event: keep=yes)"
  throw new StackError('ERR_BAD_CONFIG', `impair: ${lone.message}`, { hint: `give both${keep}` })
}
