/** Lets a `ControlClient` sign calls to the store, jobs and the centre. Their protocols are imported on demand. */

import type { RpcDescriberLoader } from '../../node/control/signing/control-actions.ts'
import { setDefaultRpcDescriber } from '../../node/control/signing/default-describer.ts'

export const loadRpcDescriber: RpcDescriberLoader = async () => (await import('./rpc-actions.ts')).describeRpc

/** Makes the clients of users' programs sign such calls too. A client signs all other changes by itself. */
export function signChangesWithTicket(): void {
  setDefaultRpcDescriber(loadRpcDescriber)
}
