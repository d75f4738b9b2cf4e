/// <reference types="node" preserve="true" />
export type { Instance, InstanceHealth } from './instance.ts'
export { type InstanceOptions, Names, type NamesOptions } from './names.ts'
export type { InstanceUpdate, Registration } from './registration.ts'
