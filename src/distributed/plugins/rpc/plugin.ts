/** Remote procedure calls and rpcbind. */

import type { LabPlugin } from '../../../lab/plugin.ts'
import { rpcmod } from '../../rpc/channel/rpcmod.ts'
import { rpcbind } from '../../service/rpcbind/declaration.ts'
import { RPC_EVENTS } from './events.ts'
import { transportHooks } from './transport-key.ts'

declare module '../../../node/config/services.ts' {
  interface Services {
    rpcbind: typeof rpcbind
  }
}

export type * from './in-lab.ts'
export type * from './transport-key.ts'

export const rpcPlugin: LabPlugin = {
  name: 'rpc',
  order: 30,
  ...transportHooks,
  builtinModules: [rpcmod],
  services: { rpcbind },
  routes: [
    {
      method: 'POST',
      path: '/rpc',
      summary: 'makes RPC calls, and streams their results; arguments and results are XDR in Base64',
      load: async () => (await import('./control-rpc.ts')).rpcRoute,
    },
  ],
  events: RPC_EVENTS,
  players: async () => [(await import('./lab-calls.ts')).LabCalls],
  // So that every node can be called.
  simServices: { rpcbind: true },
}
