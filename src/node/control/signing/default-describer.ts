/** The describer for `rpc()` of a user's `ControlClient`. The core cannot decode calls, so `src/entry` sets it. */
import type { RpcDescriberLoader } from './control-actions.ts'

let load: RpcDescriberLoader = async () => (_, otherwise) => otherwise

export function setDefaultRpcDescriber(given: RpcDescriberLoader): void {
  load = given
}

export const loadDefaultRpcDescriber: RpcDescriberLoader = () => load()
