/** The load balancer. */

import type { ProductFeature } from '../shared/product-feature.ts'
import { balancerInLab } from './lab/in-lab.ts'
import { balancer } from './service/declaration.ts'

export const balancerFeature: ProductFeature = {
  name: 'balancer',
  services: { balancer },
  effects: {
    harmless: [
      'services.balancer.service',
      'services.balancer.check.http',
      'services.balancer.*.service',
      'services.balancer.*.check.http',
    ],
  },
  routes: [
    {
      method: 'GET',
      path: '/farm',
      summary: 'the backends behind the virtual addresses of a balancer, and the load of each',
      load: async () => (await import('./control-farm.ts')).statusRoute,
    },
    {
      method: 'POST',
      path: '/farm',
      summary: 'drains, undrains, adds or removes a backend',
      load: async () => (await import('./control-farm.ts')).changeRoute,
    },
  ],
  ...balancerInLab,
  topics: { 'Call and offer services': ['farm'] },
  commands: async () => (await import('./cli/balancer-commands.ts')).BALANCER_COMMANDS,
}
