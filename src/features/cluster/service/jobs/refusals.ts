/** Passes a node's errors to its callers. */

import { asSentRefusal, fromSentRefusal } from '../../../../distributed/rpc/sent-refusal.ts'
import { refuseIfOld } from '../../../../distributed/rpc/unknown-procedure.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { truncateProblem } from './job.ts'
import type { Refusal } from './jobs-types.ts'

interface RefusalReply {
  readonly isDone: false
  readonly refusal: Refusal
}

/** Converts an error to a procedure's reply. */
export function refusalFor(error: unknown): RefusalReply {
  if (!(error instanceof StackError)) {
    const message = truncateProblem(`${(error as Error)?.message ?? error}`)
    return { isDone: false, refusal: { code: 'ERR_HOST', message, hint: '' } }
  }
  const { code, message, hint } = asSentRefusal(error)
  return { isDone: false, refusal: { code, message: truncateProblem(message), hint: truncateProblem(hint) } }
}

/** @throws StackError, the same that the node raised */
export function accepted<T extends { readonly isDone: boolean }>(answer: T): Exclude<T, RefusalReply> {
  if (answer.isDone) return answer as Exclude<T, RefusalReply>
  throw fromSentRefusal((answer as unknown as RefusalReply).refusal)
}

export const refuseOldNode = refuseIfOld('the node with the jobs')
