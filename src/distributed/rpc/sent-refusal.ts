/**
 * An error as a service sends it in a reply. `mayHaveRun` is a mark at the end of the code, or words at the start of the
 * hint. Both are read, but only the words are sent: 0.7.0 would take a marked code for an unknown one, and its commands
 * refuse a reply with a further field. Send the mark instead once `OLDEST_PEER` is above 0.7.0.
 */

import { ERROR_CODES, type ErrorCode, StackError } from '../../stack/base/errors.ts'
import { printableEntry } from '../../stack/base/text/printable.ts'

interface SentRefusal {
  readonly code: string
  readonly message: string
  readonly hint: string
}

const INDETERMINATE_MARK = '?'
const INDETERMINATE = 'it may have been done'

export function asSentRefusal({ code, message, hint = '', mayHaveRun }: StackError): SentRefusal {
  const isMarked = !mayHaveRun || hint.startsWith(INDETERMINATE)
  return {
    code,
    message,
    hint: isMarked ? hint : `${INDETERMINATE}: ${hint || 'check that before you repeat it'}`,
  }
}

export function fromSentRefusal({ code: sent, message, hint }: SentRefusal): StackError {
  const isMarked = sent.endsWith(INDETERMINATE_MARK)
  const code = isMarked ? sent.slice(0, -1) : sent
  return new StackError(
    Object.hasOwn(ERROR_CODES, code) ? (code as ErrorCode) : 'ERR_HOST',
    printableEntry(message),
    {
      ...(hint !== '' && { hint: printableEntry(hint) }),
      ...((isMarked || hint.startsWith(INDETERMINATE)) && { mayHaveRun: true }),
    },
  )
}
