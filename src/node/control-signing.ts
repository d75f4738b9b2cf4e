/** The signatures on requests to the control port of a node that keeps an audit log. */
import { StackError } from '../base/errors.ts'
import type { AuditHead } from '../trust/audit/log.ts'
import type { RequestTarget } from '../trust/audit/signed-request.ts'
import { placeWithTicket, type UserEnvironment } from './ticket-place.ts'

export const SIGNATURE_HEADER = 'putnext-signature'

/** The answer to `GET /audit`. */
export interface AuditStatus extends RequestTarget {
  readonly requiresSigned: boolean
  readonly head: AuditHead
}

/**
 * Signs a request if the user has a ticket and the node keeps a log. Asks anew each time, since both the ticket and
 * the node's run may change during a long command.
 * @returns the headers to add
 */
export async function signatureHeaders(
  call: { readonly method: string; readonly target: string; readonly body: string },
  env: UserEnvironment,
  askStatus: () => Promise<AuditStatus>,
): Promise<Record<string, string>> {
  const place = placeWithTicket(env)
  if (place === null) return {}
  const status = await askStatus().catch(error => {
    if (error instanceof StackError && error.code === 'ERR_NOT_FOUND') return null
    throw error
  })
  if (status === null) return {}
  const signature = (await import('./audit/control-signer.ts')).signControlCall(place.ticket, status, call)
  return signature === null ? {} : { [SIGNATURE_HEADER]: signature }
}
