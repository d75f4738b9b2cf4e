// The measurements of scripts/measure/time-labs. Each time includes the start or the exit of its interpreter.

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { buildCommit } from '../../project/build/built-commit.mjs'
import { install } from '../../project/build/installed.mjs'
import { loadBench } from '../../project/figures/machine.mjs'
import { LAST_RELEASE } from '../../project/figures/releases.mjs'

/** @typedef {{ up: number, down: number }} LabTimes in seconds */
/** @typedef {{ name: string, title: string, run: (nodes: number) => LabTimes }} Arm */

const [kinds = '', nodes = '', rounds = ''] = process.argv.slice(2)
/** Nodes of the first lab, which is not timed. */
const WARM_UP_NODES = 2
/** Pause before each run, in ms: the kernel destroys namespaces in the background. */
const SETTLE_MS = 2_000
const MININET = `
import sys, time
from mininet.net import Mininet
from mininet.nodelib import LinuxBridge
from mininet.topo import SingleSwitchTopo
Mininet.inited = True  # Otherwise it raises limits of the whole machine, and leaves them so.
net = Mininet(SingleSwitchTopo(int(sys.argv[1])), switch=LinuxBridge, controller=None)
net.start()
print(time.time() * 1000)
net.stop()
`
const bench = await loadBench()

/** @type {Arm} */
const mininet = {
  name: 'mininet',
  title: 'Mininet',
  run(count) {
    const began = Date.now()
    const upAt = Number(execFileSync('unshare', ['--net', '/usr/bin/python3', '-c', MININET, `${count}`]))
    return { up: (upAt - began) / 1_000, down: (Date.now() - upAt) / 1_000 }
  },
}

/**
 * @param {import('../../project/build/installed.mjs').Installed} putnext
 * @param {string} kind of the nodes @param {string} title @returns {Arm}
 */
const labOf = ({ root, main, node, env }, kind, title) => ({
  name: kind,
  title,
  run(count) {
    const name = `time-${process.pid}`
    const members = Array.from({ length: count }, (_, i) => `n${i + 1}`)
    const all = Object.fromEntries(members.map(member => [member, { kind }]))
    const file = join(root, '../../lab.yaml')
    writeFileSync(
      file,
      JSON.stringify({ version: 1, name, nodes: all, links: [{ segment: 'lan', members }] }),
    )
    /** @param {string[]} words */
    const time = (...words) => {
      const began = Date.now()
      execFileSync(node, [main, '--quiet', 'lab', ...words], { env })
      return (Date.now() - began) / 1_000
    }
    const up = time('up', file)
    return { up, down: time('down', name) }
  },
})

/** @param {readonly Arm[]} arms @returns {Promise<import('../../../src/tools/bench/harness/scenario-run.ts').SuiteReport>} */
async function measure(arms) {
  const machine = bench.describeMachine()
  for (const arm of arms) arm.run(WARM_UP_NODES)
  const runs = arms.map(arm => ({ ...arm, times: /** @type {LabTimes[]} */ ([]) }))
  for (let round = 0; round < Number(rounds); round++)
    for (const { run, times } of round % 2 === 0 ? runs : runs.toReversed()) {
      await delay(SETTLE_MS)
      times.push(run(Number(nodes)))
    }
  const results = runs.map(({ name, title, times }) => ({
    name,
    title,
    figures: {
      'up, s': bench.summarizeSamples(times.map(({ up }) => up)),
      'down, s': bench.summarizeSamples(times.map(({ down }) => down)),
    },
  }))
  const scenario = { name: 'segment', title: `${nodes} nodes on a segment`, arms: results, ratios: [] }
  const settings = { rounds: Number(rounds), seconds: 0, placement: 'no process is pinned' }
  return { kind: 'labs', machine, ...settings, scenarios: [scenario], requirements: [], warnings: [] }
}

/** @param {Arm} own @param {Arm} other */
async function compare(own, other) {
  const run = bench.runOf(await measure([own, { ...other, name: 'other' }]))
  const upOf = (/** @type {string} */ arm) => bench.roundsOf(run.figures, 'segment', arm, 'up, s') ?? []
  const { medianOfRatios, min, max } = bench.compareCommon(upOf(own.name), upOf('other'))
  for (const scenario of run.scenarios) console.log(bench.textTable(bench.scenarioTable(run, scenario)))
  const [ratio, low, high] = [medianOfRatios, min, max].map(bench.digits)
  console.log(`${nodes} nodes come up in ${ratio} (${low}–${high}) of the time of ${other.title}\n`)
}

const current = install()
const [hosts, stacks] = [labOf(current, 'linux', 'kernel hosts'), labOf(current, 'stack', 'stacks')]
if (kinds === 'json') console.log(JSON.stringify(await measure([hosts, stacks, mininet])))
if (kinds.includes('hosts')) await compare(hosts, mininet)
if (kinds.includes('stacks')) {
  const { version, commit } = LAST_RELEASE
  await compare(stacks, labOf(install(buildCommit(commit)), 'stack', `stacks of ${version}`))
}
