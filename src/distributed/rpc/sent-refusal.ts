/**
 * An error as a service sends it in a reply. The released replies have no field for `mayHaveRun`, so the hint carries
 * that, where released programs can read it too.
 */
import { ERROR_CODES, type ErrorCode, StackError } from '../../stack/base/errors.ts'

interface SentRefusal {
  readonly code: string
  readonly message: string
  readonly hint: string
}

/** Nodes of 0.5.0 begin a hint with these words too, for errors of the store. */
const UNSURE = 'it may have been done'

export function asSentRefusal({ code, message, hint = '', mayHaveRun }: StackError): SentRefusal {
  const isMarked = !mayHaveRun || hint.startsWith(UNSURE)
  return { code, message, hint: isMarked ? hint : `${UNSURE}: ${hint || 'check that before you repeat it'}` }
}

export const errorOfSent = ({ code, message, hint }: SentRefusal): StackError =>
  new StackError(Object.hasOwn(ERROR_CODES, code) ? (code as ErrorCode) : 'ERR_HOST', message, {
    ...(hint !== '' && { hint }),
    ...(hint.startsWith(UNSURE) && { mayHaveRun: true }),
  })
