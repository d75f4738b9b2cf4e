/** The signatures on requests to the control port of a node that keeps an audit log. */

import { StackError } from '../../../stack/base/errors.ts'
import type { ControlCall, RpcDescriberLoader } from './control-actions.ts'
import type { RequestTarget } from './signed-request.ts'

/** The client whose request is signed. It asks the node what a signature must cover. */
interface SigningClient {
  json<T>(method: string, path: string): Promise<T>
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
  loadDescriber: RpcDescriberLoader,
): Promise<Record<string, string>> {
  if (performance.now() - (unauditedSince.get(client) ?? Number.NEGATIVE_INFINITY) < UNAUDITED_MS) return {}
  const status = await client.json<RequestTarget>('GET', '/audit').catch(error => {
    if (!(error instanceof StackError && error.code === 'ERR_NOT_FOUND')) throw error
    unauditedSince.set(client, performance.now())
    return null
  })
  if (status === null) return {}
  const { signControlCall } = await import('./control-signer.ts')
  return signControlCall(ticket, status, call, await loadDescriber())
}
