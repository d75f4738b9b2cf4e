#!/usr/bin/env node
// Times the short runs of a simulated sweep, with a user's module and without.
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { median } from '../../dist/bench/documents.js'
import { enterInstalled } from '../project/build/installed.mjs'

const [SEEDS, ROUNDS] = [20, 3]

if (process.argv.length > 2) {
  console.log(`usage: scripts/measure/time-sweep.mjs

Sweeps a simulated transfer of 5 s at 10 Mbit/s over ${SEEDS} seeds, in a lab that loads a user's module and in one that
does not. Prints the median processor time for each run, of ${ROUNDS} sweeps in turns. Needs a build.`)
  process.exit(['--help', '-h'].includes(process.argv[2] ?? '') ? 0 : 2)
}

await enterInstalled()
const folder = mkdtempSync(join(tmpdir(), 'putnext-time-sweep-'))
process.on('exit', () => rmSync(folder, { recursive: true }))
copyFileSync(new URL('../../docs/examples/modules/vegas.ts', import.meta.url), join(folder, 'vegas.ts'))

/** @param {string} modules @returns {number} CPU time of a run, in ms */
function timeRun(modules) {
  const lab = `version: 1
name: timed
mode: sim
modules: [${modules}]
nodes: { a: {}, b: {} }
links: [{ endpoints: [a, b], impair: { delay: 10ms, rate: 10mbit, loss: 0.1% } }]
events: [at 0s: iperf a b for=5s congestion=cubic]
`
  writeFileSync(join(folder, 'lab.yaml'), lab)
  rmSync(join(folder, 'out'), { recursive: true, force: true })
  const sweep = `putnext lab sweep lab.yaml --seeds 1-${SEEDS} -o out >/dev/null 2>&1`
  const script = `TIMEFORMAT='%3U %3S'; { time ${sweep}; } 2>&1`
  const output = execFileSync('bash', ['-c', script], { cwd: folder, encoding: 'utf8' })
  const [user = 0, system = 0] = output.replaceAll(',', '.').split(' ').map(Number)
  return (1_000 * (user + system)) / SEEDS
}

const rounds = Array.from({ length: ROUNDS }, () => ({ plain: timeRun(''), own: timeRun('./vegas.ts') }))
const plain = median(rounds.map(round => round.plain))
const own = median(rounds.map(round => round.own))
console.log(`| a run of a sweep | CPU time, ms | ratio |
| --- | ---: | ---: |
| without a user's module | ${plain.toFixed(0)} | 1.00 |
| with a user's module | ${own.toFixed(0)} | ${(own / plain).toFixed(2)} |`)
