// The configuration of vitest for scripts/test. It differs from vitest.config.ts only in needing less CPU time.
//
// Vitest turns each use of an import into a call of a getter. With that, four seeds of test/campaigns/stores.test.ts
// took 28 s of CPU time, against 12 s when Node loads the source. So here vitest transforms only the test files, and
// unit tests share their workers. Coverage and watch mode cannot see the source then, and scripts/test offers neither.
// Vitest's experimental `viteModuleRunner: false` is as fast, but cannot load our source on Node 20 and 22.

import { chmodSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import plain from '../../../vitest.config.ts'
import { PATTERNS, projectOf, testFilesOf } from './files.mjs'
import { keptTimes } from './times.mjs'
import { apartWorkers, youngWorkers } from './vitest-workers.mjs'
import { THRIFTY_OPTIONS, WORKER_ENVIRONMENT, WORKER_OPTIONS } from './worker-options.mjs'

/** CPU time from which a file gains by a process of its own, in which V8 optimizes for it alone, in seconds. */
const OWN_PROCESS_SECONDS = 10

// For worker-start.mjs. It lasts one run, since many of the programs lie in temporary folders.
// Vitest loads this file once for each project.
if (process.env['PUTNEXT_TEST_BYTECODE'] === undefined) {
  const bytecode = mkdtempSync(join(tmpdir(), 'putnext-bytecode-'))
  // Other users have folders in it: see test/support/user-cache.ts.
  chmodSync(bytecode, 0o711)
  process.env['PUTNEXT_TEST_BYTECODE'] = bytecode
  process.once('exit', () => rmSync(bytecode, { recursive: true, force: true, maxRetries: 3 }))
}

const times = keptTimes()
const texts = new Map(testFilesOf('.').map(file => [file, readFileSync(file, 'utf8')]))
/** @param {(file: string, text: string) => boolean} isWanted */
const filesWith = isWanted => [...texts].filter(entry => isWanted(...entry)).map(([file]) => file)

/** Files that replace a module or load it again. Only vitest can do that, so they run as under `npx vitest`. */
const MOCKING = filesWith((_, text) => /\bvi(?:test)?\s*\.(?:mock|doMock|resetModules)\b/.test(text))

/** The long unit tests, and those that count V8's steps or measure its heap. */
const ISOLATED = filesWith(
  (file, text) =>
    projectOf(file) === 'unit' &&
    !MOCKING.includes(file) &&
    (/[/-](?:steps|heap|soak)\.ts'/.test(text) || Number(times.get(file)?.cpu) >= OWN_PROCESS_SECONDS),
)

const { projects: _, ...shared } = plain.test ?? {}
const LOADER = 'scripts/project/test/native-imports.mjs'
const SET_UP = 'test/support/set-up.ts'

/** @satisfies {import('vitest/config').TestUserConfig} */
const FAST = {
  ...shared,
  execArgv: WORKER_OPTIONS,
  env: WORKER_ENVIRONMENT,
  setupFiles: [LOADER, SET_UP],
  server: { deps: { external: [/^(?!.*@oxc-project).*\.m?js$/, /(?<!\.test)\.ts$/] } },
}

/** @param {keyof typeof PATTERNS} project @param {readonly string[]} [others] further files to leave out */
const filesOf = (project, others = []) => ({
  include: PATTERNS[project].include,
  exclude: [...PATTERNS[project].exclude, ...MOCKING, ...others],
})

/** @param {keyof typeof PATTERNS} project */
const mockingOf = project => MOCKING.filter(file => projectOf(file) === project)

/** @type {import('vitest/config').TestUserConfig[]} The projects. They run in the order of their names. */
const PROJECTS = [
  { ...FAST, name: 'isolated', include: ISOLATED },
  {
    ...FAST,
    name: 'unit',
    ...filesOf('unit', ISOLATED),
    pool: youngWorkers,
    execArgv: [...WORKER_OPTIONS, ...THRIFTY_OPTIONS],
    isolate: false,
  },
  {
    ...FAST,
    name: 'interop',
    ...filesOf('interop'),
    ...apartWorkers,
    // The workers share their bytecode, from Node 22 on. The campaigns must not: some count steps by V8's coverage,
    // which is coarser for cached code.
    env: { ...WORKER_ENVIRONMENT, NODE_COMPILE_CACHE: process.env['PUTNEXT_TEST_BYTECODE'] },
    setupFiles: ['scripts/project/test/worker-bytecode.mjs', LOADER, SET_UP],
  },
  { ...FAST, name: 'install', ...filesOf('install') },
  { ...shared, name: 'mocking', include: [...mockingOf('unit'), ...mockingOf('install')] },
  { ...shared, name: 'mocking-interop', include: mockingOf('interop'), ...apartWorkers },
]

export default {
  test: { ...shared, projects: PROJECTS.map(({ globalSetup: _, ...test }) => ({ test })) },
}
