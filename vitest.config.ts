import { defineConfig } from 'vitest/config'
import { ALONE, CAMPAIGNS, INSTALL, INTEROP, LONG } from './scripts/project/test/files.mjs'
import { apartWorkers, LongestFirst, youngWorkers } from './scripts/project/test/vitest-workers.mjs'
import {
  THRIFTY_OPTIONS,
  WORKER_ENVIRONMENT,
  WORKER_OPTIONS,
} from './scripts/project/test/worker-options.mjs'

/** Files that `scripts/test --rest` need not run again. */
const DONE: string[] = JSON.parse(process.env['PUTNEXT_TEST_DONE'] ?? '[]')
const LEFT_OUT = process.env['PUTNEXT_TEST_SIZE'] === 'short' ? LONG : DONE

// For what hangs: no test is to depend on time, and a slow or busy machine may take its own.
const LIMITS = { testTimeout: 300_000, hookTimeout: 300_000 }

const SETUP = ['scripts/project/test/native-imports.mjs', 'scripts/project/test/plugins.mjs']
const CACHED_SETUP = ['scripts/project/test/worker-bytecode.mjs', ...SETUP]

export default defineConfig({
  test: {
    pool: 'forks',
    // CI and every developer's machine have two cores.
    maxWorkers: 2,
    sequence: { sequencer: LongestFirst },
    execArgv: WORKER_OPTIONS,
    env: WORKER_ENVIRONMENT,
    server: {
      deps: {
        external: [/^(?!.*@oxc-project).*\.m?js$/, /(?<!\.test)\.ts$/],
        // Their tests load them again, or replace what they import. Only vitest can do that.
        inline: [/\/(net\/memory|v8-flags|host-port)\.ts$/],
      },
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          include: ['src/**/*.test.ts', 'test/**/*.test.ts'],
          exclude: ['**/node_modules/**', ...CAMPAIGNS, ...INTEROP, ...LEFT_OUT],
          pool: youngWorkers,
          execArgv: THRIFTY_OPTIONS,
          setupFiles: SETUP,
          isolate: false,
          ...LIMITS,
        },
      },
      {
        extends: true,
        test: { name: 'unit-campaigns', include: CAMPAIGNS, exclude: LEFT_OUT, setupFiles: SETUP, ...LIMITS },
      },
      {
        extends: true,
        test: {
          name: 'interop',
          include: INTEROP,
          exclude: [...ALONE, ...INSTALL],
          setupFiles: CACHED_SETUP,
          ...apartWorkers,
          ...LIMITS,
        },
      },
      {
        extends: true,
        test: { name: 'hundred', include: ALONE, setupFiles: SETUP, ...apartWorkers, ...LIMITS },
      },
      { extends: true, test: { name: 'install', include: INSTALL, setupFiles: SETUP, ...LIMITS } },
    ],
  },
})
