/**
 * Validates arguments from JavaScript callers. A misspelled option would be silently ignored, and some options are
 * there for safety.
 */

import { StackError } from '../../../stack/base/errors.ts'
import { checkKnownKeys } from '../../../stack/base/text/did-you-mean.ts'

/** @throws StackError `ERR_BAD_ARGUMENT` for an option that `call` does not know */
export function checkOptions(call: string, options: object, known: readonly string[]): void {
  refuseBareSignal(call, options)
  checkKnownKeys(call, options, known, 'ERR_BAD_ARGUMENT')
}

/** A signal has no keys, and would pass for empty options. @throws StackError `ERR_BAD_ARGUMENT` */
export function refuseBareSignal(call: string, options: unknown): void {
  if (options instanceof AbortSignal)
    requireArgument(false, `${call} takes a signal among its options`, 'as in { signal }')
}

/** @throws StackError `ERR_BAD_ARGUMENT` that says what is missing, unless `isGiven` */
export function requireArgument(isGiven: boolean, label: string, hint: string): void {
  if (!isGiven) throw new StackError('ERR_BAD_ARGUMENT', label, { hint })
}
