/** Signs a command's requests to a node that keeps an audit log. */

import { StackError } from '../../../stack/base/errors.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import { type ControlCall, contentOf, controlAction, type RpcDescriber } from './control-actions.ts'
import { type RequestTarget, signRequest } from './signed-request.ts'
import { AuditSigner } from './signing.ts'

export function signerIn(ticket: string): AuditSigner {
  try {
    const text = readTextFile(ticket)
    return new AuditSigner({ key: text, chain: text })
  } catch (cause) {
    throw new StackError(
      'ERR_ACCESS',
      `the ticket in ${ticket} cannot sign this request: it has no usable private key`,
      {
        cause,
        hint: 'log in again with "putnext login", or act without a ticket: PUTNEXT_TICKET_DIR=none',
      },
    )
  }
}

/**
 * @param ticket - path of the file with the user's key and certificate
 * @returns the value of the signature's header; null if the request needs none
 */
export function signControlCall(
  ticket: string,
  target: RequestTarget,
  call: ControlCall,
  describeRpc: RpcDescriber,
): string | null {
  const action = controlAction(call, describeRpc)
  return action === null ? null : signRequest(signerIn(ticket), target, action, contentOf(call), Date.now())
}
