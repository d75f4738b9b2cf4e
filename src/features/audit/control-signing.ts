/** The signatures on requests to the control port of a node that keeps an audit log. */

import type { AuditHead } from '../../distributed/trust/audit/log.ts'
import type { RequestTarget } from '../../distributed/trust/audit/signed-request.ts'
import type { ControlCall, SigningClient } from '../../node/control/change-signer.ts'
import { StackError } from '../../stack/base/errors.ts'

export const SIGNATURE_HEADER = 'putnext-signature'

/** The answer to `GET /audit`. */
export interface AuditStatus extends RequestTarget {
  readonly requiresSigned: boolean
  readonly head: AuditHead
}

/** Time for which a node without an audit log is not asked again, in ms. */
const UNAUDITED_MS = 1_000

const unauditedSince = new WeakMap<SigningClient, number>()

/**
 * Signs a request if the node keeps a log. Asks the node each time, since its run may change during a long command.
 * @param ticket - path of the file with the user's key and certificate
 */
export async function signedHeaders(
  client: SigningClient,
  ticket: string,
  call: ControlCall,
): Promise<Record<string, string>> {
  if (performance.now() - (unauditedSince.get(client) ?? Number.NEGATIVE_INFINITY) < UNAUDITED_MS) return {}
  const status = await client.json<AuditStatus>('GET', '/audit').catch(error => {
    if (!(error instanceof StackError && error.code === 'ERR_NOT_FOUND')) throw error
    unauditedSince.set(client, performance.now())
    return null
  })
  if (status === null) return {}
  const { signControlCall } = await import('./control-signer.ts')
  const signature = signControlCall(ticket, status, call)
  return signature === null ? {} : { [SIGNATURE_HEADER]: signature }
}
