/// <reference types="node" preserve="true" />
export type { BackendView, FarmConfig, FarmView } from './balanced-farm.ts'
export type { Check } from './checks.ts'
export type { BackendConfig } from './farm.ts'
export { type FarmOptions, makeFarm } from './make-farm.ts'
export type { BalancerConfig, BalancerStatus } from './service.ts'
export { BalancerService } from './service.ts'
