// What must be the same on every version of Node that Putnext supports: the tests of the sockets pass, since Node's own
// sockets differ, and a simulated lab gives one trace. scripts/install-peers brings the versions; one that is not there
// is skipped by name.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'

const VERSIONS = [22, 24, 26]
/** Versions that run the tests of the sockets. All other stages run on the oldest that is supported. */
const WITH_TESTS = process.env['PUTNEXT_NIGHTLY'] === '1' ? VERSIONS : VERSIONS.slice(-1)
const TESTS = ['src/socket', 'src/kernel', ...(WITH_TESTS === VERSIONS ? ['src/trust/tls'] : [])]
const VITEST = ['node_modules/vitest/vitest.mjs', 'run', '--project=unit']
const REPORTERS = ['--reporter=default', '--reporter=./scripts/project/vitest-counts.mjs']
const LAB = ['dist/cli/main.js', 'lab', 'up', '--mode', 'sim', 'docs/examples/labs/storm.yaml']

/** @typedef {import('./vitest-counts.mjs').Counts} Counts */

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
  if (trace === expected && !trace.startsWith('failed')) return { passed: 1, failures: [], skipped: [] }
  const name = `${LAB.at(-1)} gives "${trace}", and on Node ${process.versions.node} "${expected}"`
  return { passed: 0, failures: [{ name, again: `${node} ${LAB.join(' ')}` }], skipped: [] }
}

/** @param {string} node @param {string} path of the counts @returns {Counts} */
function runTests(node, path) {
  rmSync(path, { force: true })
  const env = { ...process.env, PUTNEXT_TEST_COUNTS: path }
  const { status } = spawnSync(node, [...VITEST, ...REPORTERS, ...TESTS], { stdio: 'inherit', env })
  /** @type {Counts} */
  const counts = existsSync(path)
    ? JSON.parse(readFileSync(path, 'utf8'))
    : { passed: 0, failures: [], skipped: [] }
  if (status !== 0 && counts.failures.length === 0)
    counts.failures.push({
      name: `vitest ended with ${status}`,
      again: [node, ...VITEST, ...TESTS].join(' '),
    })
  return counts
}

const expected = simulate(process.execPath)
const all = VERSIONS.flatMap(version => {
  const node = `build/peers/node_modules/node-${version}/bin/node`
  if (existsSync(node))
    return [
      compareTrace(node, expected),
      ...(WITH_TESTS.includes(version) ? [runTests(node, resolve(`build/test/node-${version}.json`))] : []),
    ]
  const name = `the tests of the sockets and a simulated lab on Node ${version}`
  return [
    { passed: 0, failures: [], skipped: [{ name, reason: 'scripts/install-peers could not bring it' }] },
  ]
})
/** @type {Counts} */
const counts = {
  passed: all.reduce((sum, one) => sum + one.passed, 0),
  failures: all.flatMap(one => one.failures),
  skipped: all.flatMap(one => one.skipped),
}
if (process.env['PUTNEXT_TEST_COUNTS'])
  writeFileSync(process.env['PUTNEXT_TEST_COUNTS'], JSON.stringify(counts, null, 2))
if (counts.failures.length > 0) process.exitCode = 1
