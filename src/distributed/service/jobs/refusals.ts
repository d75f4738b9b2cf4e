/** Passes a node's errors to its callers. */
import { ERROR_CODES, type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { shortened } from './job.ts'
import type { Refusal } from './jobs-types.ts'

interface Refused {
  readonly isDone: false
  readonly refusal: Refusal
}

/** The start of the hint if the call may have had its effect. Nodes of 0.5.0 send it too, for errors of the store. */
const UNSURE = 'it may have been done'

/** Converts an error to a procedure's reply. */
export function refusalFor(error: unknown): Refused {
  if (!(error instanceof StackError)) {
    const message = shortened(`${(error as Error)?.message ?? error}`)
    return { isDone: false, refusal: { code: 'ERR_HOST', message, hint: '' } }
  }
  const { code, message, hint: given = '' } = error
  const hint =
    error.mayHaveRun && !given.startsWith(UNSURE) ? [UNSURE, given].filter(Boolean).join(': ') : given
  return { isDone: false, refusal: { code, message: shortened(message), hint: shortened(hint) } }
}

/** @throws StackError, the same that the node raised */
export function accepted<T extends { readonly isDone: boolean }>(answer: T): Exclude<T, Refused> {
  if (answer.isDone) return answer as Exclude<T, Refused>
  const { code, message, hint } = (answer as unknown as Refused).refusal
  const known = Object.hasOwn(ERROR_CODES, code) ? (code as ErrorCode) : 'ERR_HOST'
  throw new StackError(known, message, {
    ...(hint !== '' && { hint }),
    ...(hint.startsWith(UNSURE) && { mayHaveRun: true }),
  })
}
