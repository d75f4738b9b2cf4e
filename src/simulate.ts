/// <reference types="node" preserve="true" />

import './with-parts.ts'
import { type PrepareServer, type Simulate, serverPreparer, simulator } from './lab/simulate/index.ts'
import { entryLines, headerLine } from './tools/timeline/recording.ts'
import { outlineOf } from './tools/view/outline.ts'

export type {
  DrawOptions,
  PostgresOptions,
  RedisOptions,
  SeedResult,
  ServerCommand,
  ServerDescription,
  ServerPlace,
  Sim,
  SimHost,
  SimServer,
  SimulateOptions,
} from './lab/simulate/index.ts'
export { postgres, redis } from './lab/simulate/index.ts'

const encode: Parameters<typeof simulator>[0] = (topology, entries) =>
  headerLine(outlineOf(topology)) + entryLines(entries)

/**
 * Runs a test of unchanged Node.js programs in virtual time, once for each seed.
 * It relies on undocumented parts of Node, but its interface is kept like any other.
 */
export const simulate: Simulate = simulator(encode)

/**
 * Runs one simulation whose function returns a host of `sim.server`. Resolves to the description of a server that
 * begins with that host's data.
 */
export const prepareServer: PrepareServer = serverPreparer(encode)
