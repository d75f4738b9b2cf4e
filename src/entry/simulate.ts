/// <reference types="node" preserve="true" />
/**
 * `putnext/simulate` runs unchanged Node.js programs in virtual time: see docs/guides/simulate.md. `postgres`,
 * `redis` and `prepareServer` add real servers to a simulation: see docs/guides/simulate.md#real-servers.
 */

import { outlineOf } from '../lab/inspect/outline.ts'
import { type PrepareServer, serverPreparer } from '../lab/simulate/server/prepare.ts'
import { type Simulate, simulator } from '../lab/simulate/simulate.ts'
import { entryLines, headerLine } from '../tools/timeline/recording.ts'
import { LIBRARY_FEATURES } from './node-class.ts'

export type { HostEnd } from '../lab/simulate/ending.ts'
export type { SimFaultEffect } from '../lab/simulate/fault-effects.ts'
export type { DrawOptions, HostStopOptions, SimulateOptions } from '../lab/simulate/options.ts'
export type { ServerCommand, ServerDescription, ServerPlace } from '../lab/simulate/server/description.ts'
export type { PostgresOptions } from '../lab/simulate/server/postgres.ts'
export { postgres } from '../lab/simulate/server/postgres.ts'
export type { RedisOptions } from '../lab/simulate/server/redis.ts'
export { redis } from '../lab/simulate/server/redis.ts'
export type { Sim, SimHost, SimServer } from '../lab/simulate/sim.ts'
export type { SeedResult } from '../lab/simulate/simulate.ts'

const encode: Parameters<typeof simulator>[1] = (topology, entries) =>
  headerLine(outlineOf(topology)) + entryLines(entries)

/**
 * Runs a test of unmodified Node.js programs on a simulated network, in virtual time, once for each seed.
 *
 * The implementation relies on undocumented parts of Node.js. The interface is as stable as the other entry points.
 *
 * When the test runner's timeout ends the test, the simulation prints the seed, a command that repeats it, and what
 * each host is waiting for. It prints the same report when the process exits, or gets a SIGINT or SIGTERM that the
 * runner handles. In a worker of the test runner, the command includes `--config` only if your npm script does.
 *
 * After the runner's timeout, the recording has the last quarter of that time, unless you set `record: true`.
 *
 * Jest and vitest's VM pools give each test file separate globals and classes, while hosts use Node's real ones:
 *
 * - The test function, and the functions that it passes to `run`, get virtual time and seeded random numbers. Hosts
 *   inherit the test's `process.env`, but not the globals that the test file sets.
 * - `instanceof`, `toEqual` and `toStrictEqual` work across the boundary for objects, arrays, dates, maps and errors.
 *   Comparing `constructor` does not, and neither does `deepStrictEqual` of `node:assert`.
 * - In an ES module, `import { randomUUID } from 'node:crypto'` gives the test file the real, unseeded function. Call
 *   `crypto.randomUUID()` instead.
 * - Import `putnext/simulate` by that name. A bundled or remapped copy is refused.
 * @example
 * ```js
 * import { simulate } from 'putnext/simulate'
 *
 * const [{ ms }] = await simulate(() => new Promise(resolve => setTimeout(resolve, 3_600_000)))
 * console.log(ms)
 * ```
 * Output:
 * ```text
 * 3600000
 * ```
 */
export const simulate: Simulate = simulator(LIBRARY_FEATURES, encode)

/**
 * Prepares a real server's data once, for use in many tests. It runs one simulation, whose function must return a host
 * that `sim.server` started. It resolves to the description of a server that starts with that host's data.
 *
 * - Its seed is derived from the source text of its function. `PUTNEXT_SEED` does not change this seed.
 * - Redis keeps the time at which a key expires. A key that is set for 60 s after 10 s of preparation expires 70 s into
 *   each run.
 * - Redis begins each run with the prepared keys under all settings. With `{ appendonly: false, save: '' }`, it is
 *   empty again after a crash or a restart, unless a client has sent `SAVE`. Without the append-only file, Putnext
 *   sends `SHUTDOWN SAVE` as each user in `settings`, and reports an error if none may save.
 * - A process can prepare at most 100 sets of data. They are removed when it exits.
 */
export const prepareServer: PrepareServer = serverPreparer(LIBRARY_FEATURES, encode)
