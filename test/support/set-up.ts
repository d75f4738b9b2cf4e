/** Runs before each test file. */
import { relative } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, beforeEach, expect } from 'vitest'
import { RUN_SEED, restartRandom } from './seed.ts'

const file = relative('', expect.getState().testPath ?? '')

// No test may depend on the machine's load. The verdict in `--json` still has these kinds, and a test may unset this.
process.env['PUTNEXT_EXPECT'] = 'late,overrun,cpu,network'

fc.configureGlobal({ seed: RUN_SEED })
restartRandom(file)
beforeEach(({ task }) => restartRandom(task.fullName))

// A node that runs an app makes it the process's main module. The next file may share this process.
const argv = [...process.argv]
afterAll(() => void process.argv.splice(0, Number.POSITIVE_INFINITY, ...argv))
