/** Signs a command's requests to a node that keeps an audit log. */

import { type ControlCall, controlAction, type RpcDescriber, signedContent } from './control-actions.ts'
import { type RequestTarget, SIGNATURE_HEADER, signerIn, signRequest } from './signed-request.ts'

/**
 * @param ticket - path of the file with the user's key and certificate
 * @returns the signature's header, unless the request needs none
 */
export function signControlCall(
  ticket: string,
  target: RequestTarget,
  call: ControlCall,
  describeRpc: RpcDescriber,
): Record<string, string> {
  const action = controlAction(call, describeRpc)
  if (action === null) return {}
  return {
    [SIGNATURE_HEADER]: signRequest(signerIn(ticket), target, action, signedContent(call), Date.now()),
  }
}
