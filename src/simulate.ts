/// <reference types="node" preserve="true" />

import './with-parts.ts'
import { type Simulate, simulator } from './lab/simulate/index.ts'
import { entryLines, headerLine } from './tools/timeline/recording.ts'
import { outlineOf } from './tools/view/outline.ts'

export type { DrawOptions, SeedResult, Sim, SimHost, SimulateOptions } from './lab/simulate/index.ts'

/**
 * Runs a test of unchanged Node.js programs in virtual time, once for each seed.
 * It relies on undocumented parts of Node, but its interface is kept like any other.
 */
export const simulate: Simulate = simulator(
  (topology, entries) => headerLine(outlineOf(topology)) + entryLines(entries),
)
