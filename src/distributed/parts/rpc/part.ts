/** Remote procedure calls and rpcbind. */

import type { LabPart } from '../../../lab/types.ts'
import { rpcmod } from '../../rpc/rpcmod.ts'
import { rpcbind } from '../../service/rpcbind/declaration.ts'
import type { RpcOptions } from './control-rpc.ts'
import { RPC_EVENTS } from './events.ts'
import type { RpcCallLine } from './rpc-calls.ts'

declare module '../../../node/config/services.ts' {
  interface Services {
    rpcbind: typeof rpcbind
  }
}

declare module '../../../node/control/client.ts' {
  interface ControlClient {
    /** Makes remote calls one after the other; a failed call is yielded, not thrown. */
    rpc(
      options: RpcOptions & { serverName?: string | undefined },
      signal?: AbortSignal,
    ): AsyncGenerator<RpcCallLine>
  }
}

export const rpcPart: LabPart = {
  name: 'rpc',
  order: 30,
  builtinModules: [rpcmod],
  services: { rpcbind },
  routes: [
    {
      method: 'POST',
      path: '/rpc',
      summary: 'remote procedure calls, results as lines of JSON',
      load: async () => (await import('./control-rpc.ts')).rpcRoute,
    },
  ],
  clientMethods: {
    rpc({ serverName, ...options }, signal) {
      // Not in the body, where a node of 0.3.0 would refuse it.
      const query = serverName === undefined ? '' : `?${new URLSearchParams({ serverName })}`
      return this.follow('POST', `/rpc${query}`, options, signal)
    },
  },
  events: RPC_EVENTS,
  players: async () => [(await import('./lab-calls.ts')).LabCalls],
  // So that every node can be called.
  simServices: { rpcbind: true },
}
