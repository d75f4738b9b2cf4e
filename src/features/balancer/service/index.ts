/// <reference types="node" preserve="true" />
/**
 * `putnext/balancer` makes a node a load balancer. A *farm* is a backend pool, and a backend in the state `well` is
 * healthy. See docs/distributed/cluster-services.md#load-balancing.
 */

export type { BackendView, BalancerStatus, FarmView } from '../../../node/control/farm-messages.ts'
export type { FarmConfig } from './balanced-farm.ts'
export type { Check } from './checks.ts'
export type { BackendConfig } from './farm.ts'
export { type FarmOptions, makeFarm } from './make-farm.ts'
export type { BalancerConfig } from './service.ts'
export { BalancerService } from './service.ts'
