/** Makes and reads the replies of a centre. */
import { ERROR_CODES, type ErrorCode, StackError } from '../../../../stack/base/errors.ts'
import { ANSWER_BYTES, CentreOutcome, type CentreRefusal, type CentreReply } from './centre-types.ts'

export const doneReply = (body: Uint8Array): CentreReply => ({ outcome: CentreOutcome.DONE, body })

/** @throws StackError `ERR_MSG_TOO_LONG` */
export function jsonReply(value: unknown): CentreReply {
  const body = Buffer.from(JSON.stringify(value ?? null))
  if (body.length <= ANSWER_BYTES) return doneReply(body)
  throw new StackError('ERR_MSG_TOO_LONG', `the answer has more than ${ANSWER_BYTES} bytes`, {
    hint: 'ask for less at a time',
  })
}

/** A refusal has no field for `mayHaveRun`, so its hint carries that. Released programs can read it too. */
const MAY_HAVE_RUN = 'it may have been done'

export function refusedReply(error: unknown): CentreReply {
  const {
    code,
    message,
    hint = '',
    mayHaveRun,
  } = error instanceof StackError ? error : new StackError('ERR_HOST', `the centre failed: ${error}`)
  const isMarked = !mayHaveRun || hint.startsWith(MAY_HAVE_RUN)
  const marked = isMarked ? hint : `${MAY_HAVE_RUN}: ${hint || 'check that before you repeat it'}`
  return { outcome: CentreOutcome.REFUSED, refusal: { code, message, hint: marked } }
}

/** A refusal may quote a node's file or a program's output, which must not control a terminal. */
const printableLines = (text: string): string => text.replace(/[^\P{Cc}\n]|\p{Cf}/gu, ' ')

export const errorOfRefusal = ({ code, message, hint }: CentreRefusal): StackError =>
  new StackError(
    Object.hasOwn(ERROR_CODES, code) ? (code as ErrorCode) : 'ERR_HOST',
    printableLines(message),
    hint === ''
      ? {}
      : { hint: printableLines(hint), ...(hint.startsWith(MAY_HAVE_RUN) && { mayHaveRun: true }) },
  )

/** @throws StackError: the centre's refusal, or `ERR_PROTOCOL` */
export function bodyOfReply(reply: CentreReply): Buffer {
  if (reply.outcome === CentreOutcome.REFUSED) throw errorOfRefusal(reply.refusal)
  if (reply.outcome !== CentreOutcome.DONE)
    throw new StackError('ERR_PROTOCOL', `the centre sent the unexpected reply ${reply.outcome}`)
  return Buffer.from(reply.body.buffer, reply.body.byteOffset, reply.body.length)
}
