/// <reference types="node" preserve="true" />
/**
 * `putnext/naming` registers and finds services by name. See docs/distributed/cluster-services.md#service-discovery.
 */

export type { Instance, InstanceHealth } from './instance.ts'
export { type InstanceOptions, Names, type NamesOptions } from './names.ts'
export type { InstanceUpdate, Registration } from './registration.ts'
