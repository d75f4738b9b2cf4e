/** Users' replicated state machines. */
import type { LabPlugin } from '../../lab/plugin.ts'
import { stateMachinesInNode } from './in-node.ts'
import { stateMachines } from './service/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    stateMachines: typeof stateMachines
  }
}

export type * from './in-node.ts'

export const stateMachinePlugin: LabPlugin = {
  name: 'state-machine',
  // Before `trust`, which checks a lab's rules against the names of its machines.
  order: 5,
  ...stateMachinesInNode,
  services: { stateMachines },
  effects: {
    writes: ['services.stateMachines.*.directory'],
    choosesWork: ['services.stateMachines'],
    harmless: ['services.stateMachines.*.module', 'services.stateMachines.*.members.*'],
  },
  routes: [
    {
      method: 'POST',
      path: '/state-machines/call',
      summary: 'runs a command or query of a state machine that this node runs',
      load: async () => (await import('./control-call.ts')).callRoute,
    },
  ],
  simLog: [
    [/^machine\.leads$/, 'leads'],
    [/^machine\.follows$/, 'leads no more'],
  ],
}
