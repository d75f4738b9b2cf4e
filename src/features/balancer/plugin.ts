/** The load balancer. */

import type { LabPlugin } from '../../lab/plugin.ts'
import { balancer } from './service/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    balancer: typeof balancer
  }
}

export const balancerPlugin: LabPlugin = {
  name: 'balancer',
  order: 90,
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
}
