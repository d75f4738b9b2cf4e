/** Users' replicated state machines. */

import type { ProductFeature } from '../shared/product-feature.ts'
import type { ProductStatus } from '../shared/product-types.ts'
import { stateMachinesInNode } from './in-node.ts'
import { stateMachinesInLab } from './lab/in-lab.ts'
import { stateMachines } from './service/declaration.ts'

export const stateMachineFeature: ProductFeature = {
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
  statusText: async ({ stateMachines }: ProductStatus) => ({
    lines:
      stateMachines && Object.values(stateMachines).map((await import('./cli/status-line.ts')).machineLine),
  }),
  moduleChecks: async exported => (await import('./cli/machine-checks.ts')).machineChecks(exported),
}
