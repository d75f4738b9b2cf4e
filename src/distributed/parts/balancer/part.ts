/** The load balancer. */
import type { LabPart } from '../../../lab/part.ts'
import { balancer } from '../../service/balancer/declaration.ts'

declare module '../../../node/config/services.ts' {
  interface Services {
    balancer: typeof balancer
  }
}

export const balancerPart: LabPart = {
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
}
