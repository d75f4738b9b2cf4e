/** Makes and reads the replies of a centre. */

import { asSentRefusal, fromSentRefusal } from '../../../../distributed/rpc/sent-refusal.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { CentreOutcome, type CentreReply, REPLY_BYTES } from './centre-types.ts'

export const doneReply = (body: Uint8Array): CentreReply => ({ outcome: CentreOutcome.DONE, body })

/** @throws StackError `ERR_MSG_TOO_LONG` */
export function jsonReply(value: unknown): CentreReply {
  const body = Buffer.from(JSON.stringify(value ?? null))
  if (body.length <= REPLY_BYTES) return doneReply(body)
  throw new StackError('ERR_MSG_TOO_LONG', `the answer has more than ${REPLY_BYTES} bytes`, {
    hint: 'ask for less at a time',
  })
}

export function refusedReply(error: unknown): CentreReply {
  const known =
    error instanceof StackError ? error : new StackError('ERR_HOST', `the centre failed: ${error}`)
  return { outcome: CentreOutcome.REFUSED, refusal: asSentRefusal(known) }
}

/** @throws StackError: the centre's refusal, or `ERR_PROTOCOL` */
export function bodyOfReply(reply: CentreReply): Buffer {
  if (reply.outcome === CentreOutcome.REFUSED) throw fromSentRefusal(reply.refusal)
  if (reply.outcome !== CentreOutcome.DONE)
    throw new StackError('ERR_PROTOCOL', `the centre sent the unexpected reply ${reply.outcome}`)
  return Buffer.from(reply.body.buffer, reply.body.byteOffset, reply.body.length)
}
