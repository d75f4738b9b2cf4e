/** The load balancer. */
import type { LabPart } from '../../../lab/part.ts'

export const balancerPart: LabPart = {
  name: 'balancer',
  order: 90,
}
