// Checks two things on every version of Node that Putnext supports: the tests of the sockets and of putnext/simulate
// pass, since Node's inner parts differ, and a simulated lab gives one trace. scripts/install-peers brings the versions;
// one that is not there is skipped by name.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { COUNTED } from './stages.mjs'
import { sumOf } from './test-verdict.mjs'

const VERSIONS = [22, 24, 26]
/** Versions that run the tests of the sockets. All other stages run on the oldest that is supported. */
const WITH_TESTS = process.env['PUTNEXT_TEST_SIZE'] === 'release' ? VERSIONS : VERSIONS.slice(-1)
const TESTS = [
  'src/stack/socket',
  'src/stack/kernel',
  ...(WITH_TESTS === VERSIONS ? ['src/distributed/trust/tls'] : []),
]
/** Tests for every version. The long ones that depend least on Node wait for a release check. */
const SIMULATE = ['src/lab/simulate', 'test/simulate']
const LEFT_OUT =
  WITH_TESTS === VERSIONS
    ? []
    : ['guide', 'known-bugs', 'repeat'].map(name => `test/simulate/${name}.test.ts`)
const VITEST = ['node_modules/vitest/vitest.mjs', 'run', '--project=unit']
const LAB = ['dist/cli/main.js', 'lab', 'up', '--mode', 'sim', 'docs/examples/labs/storm.yaml']

/** @typedef {import('./vitest-counts.mjs').Counts} Counts */

const NONE = sumOf([])

/** @param {string} node @returns {string} what a simulated lab did, as one line with the hash of its packets */
function simulate(node) {
  const { status, stdout, stderr } = spawnSync(node, LAB, { encoding: 'utf8' })
  const trace = /^\d+ packets in .*$/m.exec(stdout)
  return status === 0 && trace !== null ? trace[0] : `failed: ${stdout}${stderr}`
}

/** @param {string} node @param {string} expected @returns {Counts} */
function compareTrace(node, expected) {
  const trace = simulate(node)
  console.log(`${node} ${LAB.join(' ')}\n  ${trace}`)
  if (trace === expected && !trace.startsWith('failed')) return { ...NONE, passed: 1 }
  const name = `${LAB.at(-1)} gives "${trace}", and on Node ${process.versions.node} "${expected}"`
  return { ...NONE, failures: [{ name, again: `${node} ${LAB.join(' ')}` }] }
}

/** @param {string} node @param {string[]} tests @param {string} path of the counts @returns {Counts} */
function runTests(node, tests, path) {
  rmSync(path, { force: true })
  const env = { ...process.env, PUTNEXT_TEST_COUNTS: path, PUTNEXT_TEST_DONE: JSON.stringify(LEFT_OUT) }
  const { status } = spawnSync(node, [...VITEST, ...COUNTED, ...tests], { stdio: 'inherit', env })
  /** @type {Counts} */
  const counts = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : sumOf([])
  if (status !== 0 && counts.failures.length === 0)
    counts.failures.push({
      name: `vitest ended with ${status}`,
      again: [node, ...VITEST, ...tests].join(' '),
    })
  return counts
}

const expected = simulate(process.execPath)
const all = VERSIONS.flatMap(version => {
  const node = `build/peers/node_modules/node-${version}/bin/node`
  const tests = WITH_TESTS.includes(version) ? [...SIMULATE, ...TESTS] : SIMULATE
  if (existsSync(node))
    return [compareTrace(node, expected), runTests(node, tests, resolve(`build/test/node-${version}.json`))]
  const name = `the tests of the sockets and the simulations on Node ${version}`
  return [{ ...NONE, skipped: [{ name, reason: 'scripts/install-peers brings it' }] }]
})
// The files are timed and counted where they run on this Node.
const counts = { ...sumOf(all), files: [] }
if (process.env['PUTNEXT_TEST_COUNTS'])
  writeFileSync(process.env['PUTNEXT_TEST_COUNTS'], JSON.stringify(counts, null, 2))
if (counts.failures.length > 0) process.exitCode = 1
