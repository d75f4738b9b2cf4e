export type { SimHost } from './host.ts'
export type { DrawOptions, SimulateOptions } from './options.ts'
export type { Sim } from './sim.ts'
export { type SeedResult, type Simulate, simulator } from './simulate.ts'
