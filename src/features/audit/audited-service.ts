/** Records the audited calls of an RPC service. */

import type { RpcContext, RpcHandler, RpcService } from '../../distributed/rpc/stub-types.ts'
import { actionOfCall } from '../../distributed/trust/audit/audited-calls.ts'
import { shortText } from '../../node/control/signing/control-actions.ts'
import { type ErrorCode, StackError } from '../../stack/base/errors.ts'
import {
  type Audit,
  type AuditAction,
  type AuditAsker,
  recordedRequesters,
} from '../../stack/transport/audit.ts'
import { findAuditedCall } from './calls.ts'

interface CallResult {
  readonly refusal?: string | { readonly code: string }
  readonly done?: { readonly result: { readonly succeeded: boolean } }
}

/** @returns the code of a refusal; empty for success */
function refusalCode(result: unknown): string {
  if (typeof result === 'string') return /^[\w-]*/.exec(result)![0]
  if (Array.isArray(result)) {
    const failures = result.map(refusalCode)
    return shortText(
      failures.flatMap((failure, at) => (failure === '' ? [] : `change ${at + 1}: ${failure}`)).join(', '),
    )
  }
  const { refusal = '', done } = (result ?? {}) as CallResult
  if (done?.result.succeeded === false) return 'compare'
  return typeof refusal === 'string' ? refusalCode(refusal) : refusal.code
}

export const codeOf = (error: unknown): ErrorCode => (error instanceof StackError ? error.code : 'ERR_HOST')

/** Records each change before it is made. */
export function auditedService(
  audit: Audit,
  requesterOf: (action: AuditAction, context: RpcContext) => AuditAsker,
  service: RpcService,
): RpcService {
  const audited = (handler: RpcHandler): RpcHandler => {
    const call = findAuditedCall(handler.procedure)
    if (call?.rule === undefined) return handler
    const { refusal, outcome } = call.rule
    const handle: RpcHandler['handle'] = (argument, context) => {
      const action = actionOfCall(call, argument)
      if (action === null) return handler.handle(argument, context)
      const run = async (entry: number): Promise<unknown> => {
        try {
          const result = await handler.handle(argument, context)
          const failure = refusalCode(result)
          if (failure !== '') audit.failed(entry, failure)
          else if (outcome !== undefined) audit.record(outcome(result, entry)).catch(() => {})
          return result
        } catch (error) {
          audit.failed(entry, codeOf(error))
          throw error
        }
      }
      const requester = requesterOf(action, context)
      if (requester.request !== undefined && typeof argument === 'object')
        recordedRequesters.set(argument!, requester)
      return audit.record(action, requester).then(run, refusal && (error => refusal(error, argument)))
    }
    return { ...handler, handle }
  }
  return { ...service, handlers: service.handlers.map(audited) }
}
