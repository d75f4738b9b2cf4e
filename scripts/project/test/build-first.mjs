// The global set-up of vitest. Commands, labs and users' modules run from dist/, so it is brought up to date before any
// test that may use it. Other tests do not wait for a build.

import { spawnSync } from 'node:child_process'
import { relative } from 'node:path'
import { runsPrograms } from './files.mjs'
import { mayUseBuild } from './uses-build.mjs'

/** Files that tests run outside vitest: sources of dist/ and of the native addon, examples, and test programs. */
const RUN_OUTSIDE =
  /^(?:src|native-shims|docs\/examples)\/.*\.(?:tsx?|[cm]?js|[chx])(?<!\.test\.ts)$|^test\/.*\.[cm]?js$/

/** @param {import('vitest/node').TestProject} project */
export default function setup(project) {
  const { vitest } = project
  const { root } = vitest.config

  /** @param {readonly string[]} tests their absolute paths @returns {boolean} false if the build failed */
  function buildFor(tests) {
    if (!tests.some(mayUseBuild)) return true
    const options = tests.some(path => runsPrograms(relative(root, path))) ? ['--tests'] : []
    return spawnSync('scripts/setup', options, { cwd: root, stdio: ['ignore', 2, 2] }).status === 0
  }

  /** After a failed build, file-runner.mjs fails the tests that need it. @param {readonly string[]} tests */
  function prepare(tests) {
    const unbuilt = buildFor(tests) ? [] : tests.filter(mayUseBuild)
    project.provide(/** @type {never} */ ('unbuilt'), /** @type {never} */ (unbuilt))
  }

  prepare(vitest.state.getPaths())
  if (!vitest.config.watch) return

  project.onTestsRerun(specifications => prepare(specifications.map(({ moduleId }) => moduleId)))
  // Vitest follows imports, and does not see what a test runs from dist/.
  vitest.vite.watcher.on('all', (_, path) => {
    if (!RUN_OUTSIDE.test(relative(root, path))) return
    for (const test of vitest.state.getPaths().filter(mayUseBuild)) vitest.watcher.onFileChange(test)
  })
}
