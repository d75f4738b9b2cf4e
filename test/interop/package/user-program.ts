/** The results that user-program.mjs prints for its jobs. */
import { fileURLToPath } from 'node:url'
import { expect } from 'vitest'
import { VERSION } from '../../../src/node/base/version.ts'

export const USER_PROGRAM = fileURLToPath(new URL('user-program.mjs', import.meta.url))

/** Jobs that need only the package's JavaScript, in one thread. */
export const PURE_RESULTS = {
  node: VERSION,
  udp: 'echoed',
  http: 'served',
  lab: 'started',
  sim: 'started',
  simulate: 'an hour later',
}

export const ALL_RESULTS = {
  ...PURE_RESULTS,
  threads: 'started',
  device: 'opened',
  gateway: 'exit code 0',
  entries: 'loaded',
}

/** @param runtime - Bun or Deno */
export function resultsUnder(runtime: string): Record<string, unknown> {
  const refused = expect.stringMatching(
    `^ERR_NOT_SUPPORTED: .* does not work under ${runtime}; run .* Node.js`,
  )
  return {
    node: VERSION,
    lab: 'started',
    udp: refused,
    http: refused,
    sim: refused,
    simulate: refused,
    gateway: refused,
    device: expect.stringMatching(`^ERR_SHIM_MISSING: .*${runtime} cannot load the native addon`),
  }
}

/** @returns the result of each job, by its name */
export function readResults(output: string): Record<string, string> {
  return Object.fromEntries(
    Array.from(output.matchAll(/^(\w+): (.*)$/gm), ([, job, result]) => [job, result]),
  )
}
