/** Users' replicated state machines. */

import { declareFeature } from '../shared/declare-feature.ts'
import { stateMachinesInNode } from './in-node.ts'
import { stateMachinesInLab } from './lab/in-lab.ts'
import { stateMachines } from './service/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    stateMachines: typeof stateMachines
  }
}

export type * from './in-node.ts'

export const stateMachineFeature = declareFeature({
  name: 'state-machine',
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
  ...stateMachinesInLab,
  statusText: async ({ stateMachines }) => ({
    lines:
      stateMachines && Object.values(stateMachines).map((await import('./cli/status-line.ts')).machineLine),
  }),
  moduleChecks: async exported => (await import('./cli/machine-checks.ts')).machineChecks(exported),
})
