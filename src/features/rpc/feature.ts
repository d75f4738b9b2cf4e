/** Remote procedure calls and rpcbind. */

import { rpcmod } from '../../distributed/rpc/channel/rpcmod.ts'
import type { ProductFeature } from '../shared/product-feature.ts'
import { RPC_EVENTS } from './lab/events.ts'
import { transportInLab } from './lab/in-lab.ts'
import { rpcbind } from './service/declaration.ts'
import { transportHooks } from './transport-key.ts'

export const rpcFeature: ProductFeature = {
  name: 'rpc',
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
  players: async () => [(await import('./lab/lab-calls.ts')).LabCalls],
  // So that every node can be called.
  simServices: { rpcbind: true },
  ...transportInLab,
  topics: { 'Call and offer services': ['rpc', 'rpcgen'] },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
}
