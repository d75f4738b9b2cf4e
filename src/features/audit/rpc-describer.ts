/** Lets a `ControlClient` sign calls to the store, jobs and the centre. Their protocols are imported on demand. */

import type { RpcDescriberLoader } from '../../node/control/signing/control-actions.ts'

export const loadRpcDescriber: RpcDescriberLoader = async () => (await import('./rpc-actions.ts')).describeRpc
