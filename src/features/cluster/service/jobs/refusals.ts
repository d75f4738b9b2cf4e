/** Passes a node's errors to its callers. */

import { asSentRefusal, errorOfSent } from '../../../../distributed/rpc/sent-refusal.ts'
import { refuseIfOld } from '../../../../distributed/rpc/unknown-procedure.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { shortened } from './job.ts'
import type { Refusal } from './jobs-types.ts'

interface Refused {
  readonly isDone: false
  readonly refusal: Refusal
}

/** Converts an error to a procedure's reply. */
export function refusalFor(error: unknown): Refused {
  if (!(error instanceof StackError)) {
    const message = shortened(`${(error as Error)?.message ?? error}`)
    return { isDone: false, refusal: { code: 'ERR_HOST', message, hint: '' } }
  }
  const { code, message, hint } = asSentRefusal(error)
  return { isDone: false, refusal: { code, message: shortened(message), hint: shortened(hint) } }
}

/** @throws StackError, the same that the node raised */
export function accepted<T extends { readonly isDone: boolean }>(answer: T): Exclude<T, Refused> {
  if (answer.isDone) return answer as Exclude<T, Refused>
  throw errorOfSent((answer as unknown as Refused).refusal)
}

export const refuseOldNode = refuseIfOld('the node with the jobs')
