export type { DrawOptions, SimulateOptions } from './options.ts'
export type { Sim, SimHost } from './sim.ts'
export { type SeedResult, type Simulate, simulator } from './simulate.ts'
