// The measurements of scripts/measure/time-labs. The labs of all rows take turns, and a lab may serve several rows.

import { setTimeout as delay } from 'node:timers/promises'
import { buildCommit } from '../../project/build/built-commit.mjs'
import { install } from '../../project/build/installed.mjs'
import { loadBench } from '../../project/figures/machine.mjs'
import { LAST_RELEASE } from '../../project/figures/releases.mjs'
import { MEMORY, runLab, runMininet, UP, WHOLE } from './lab-run.mjs'

/** @typedef {import('./lab-run.mjs').LabFigures} LabFigures */
/** @typedef {{ title: string, segments?: number, run: (size: number) => Promise<LabFigures> }} Arm */
/** @typedef {[figure: string, over: ArmName, under: ArmName, text: string]} LabRatio */
/** @typedef {keyof typeof ARMS} ArmName */

const [rows = '', nodes = '', rounds = ''] = process.argv.slice(2)
/** Nodes on each segment of the first lab, which is not timed. */
const WARM_UP_NODES = 2
/** Pause after a run, in ms for each segment: the kernel destroys namespaces in the background. */
const SETTLE_MS = 2_000
const LARGE_SEGMENTS = 10
const bench = await loadBench()
const current = install()

/** @param {string} title @param {import('./lab-run.mjs').LabShape} shape @returns {Arm} */
const labOf = (title, shape, putnext = current) => ({
  title,
  ...shape,
  run: size => runLab(putnext, shape, size),
})

/** @satisfies {Record<string, () => Arm>} */
const ARMS = {
  linux: () => labOf('kernel hosts', { kind: 'linux' }),
  stack: () => labOf('stacks', { kind: 'stack' }),
  shared: () => labOf('stacks in shared processes', { kind: 'stack', shareProcesses: true }),
  modules: () =>
    labOf('the same with empty modules', { kind: 'stack', shareProcesses: true, shareModules: true }),
  large: () =>
    labOf(`the same on ${LARGE_SEGMENTS} segments`, {
      kind: 'stack',
      shareProcesses: true,
      segments: LARGE_SEGMENTS,
    }),
  released: () =>
    labOf(`stacks of ${LAST_RELEASE.version}`, { kind: 'stack' }, install(buildCommit(LAST_RELEASE.commit))),
  mininet: () => ({ title: 'Mininet', run: runMininet }),
}

const large = `${LARGE_SEGMENTS * Number(nodes)} stacks against ${nodes}`
/** @type {Record<string, LabRatio[]>} */
const ROWS = {
  shared: [[UP, 'mininet', 'shared', 'speed of coming up, stacks in shared processes against Mininet']],
  memory: [[MEMORY, 'shared', 'stack', 'PSS, a stack in a shared process against one with its own']],
  modules: [
    [UP, 'modules', 'shared', 'time to come up, stacks with modules against those without'],
    [MEMORY, 'modules', 'shared', 'PSS, a stack with modules against one without'],
  ],
  large: [
    [UP, 'large', 'shared', `time to come up, ${large}`],
    [WHOLE, 'large', 'shared', `time to come up and go down, ${large}`],
  ],
  stacks: [
    [UP, 'stack', 'released', `time to come up, stacks with a process each against ${LAST_RELEASE.version}`],
  ],
  hosts: [[UP, 'mininet', 'linux', 'speed of coming up, kernel hosts against Mininet']],
}

/** @param {readonly ArmName[]} names @returns {Promise<import('../../../src/tools/bench/harness/scenario-run.ts').SuiteReport>} */
async function measure(names, scenarioName = 'segment') {
  const arms = names.map(name => ({
    name,
    .../** @type {Arm} */ (ARMS[name]()),
    runs: /** @type {LabFigures[]} */ ([]),
  }))
  const machine = bench.describeMachine()
  for (const { run } of arms) await run(WARM_UP_NODES)
  let pauseMs = SETTLE_MS
  for (let round = 0; round < Number(rounds); round++)
    for (const { run, runs, segments = 1 } of round % 2 === 0 ? arms : arms.toReversed()) {
      await delay(pauseMs)
      runs.push(await run(Number(nodes)))
      pauseMs = SETTLE_MS * segments
    }
  const results = arms.map(({ name, title, runs }) => {
    const summaryOf = (/** @type {string} */ figure) =>
      bench.summarizeSamples(runs.map(one => Number(one[figure])))
    return {
      name,
      title,
      figures: Object.fromEntries(Object.keys(runs[0] ?? {}).map(one => [one, summaryOf(one)])),
    }
  })
  const scenario = { name: scenarioName, title: `${nodes} nodes on a segment`, arms: results, ratios: [] }
  const settings = { rounds: Number(rounds), seconds: 0, placement: 'no process is pinned' }
  return { kind: 'labs', machine, ...settings, scenarios: [scenario], requirements: [], warnings: [] }
}

/** @param {readonly string[]} chosen names of rows */
async function compare(chosen) {
  const ratios = chosen.flatMap(row => (ROWS[row] ?? []).map(ratio => ({ row, ratio })))
  const run = bench.runOf(
    await measure([...new Set(ratios.flatMap(({ ratio: [, over, under] }) => [over, under]))]),
  )
  for (const scenario of run.scenarios) console.log(bench.textTable(bench.scenarioTable(run, scenario)))
  for (const { row, ratio } of ratios) {
    const [figure, over, under, text] = ratio
    const roundsOf = (/** @type {string} */ arm) => bench.roundsOf(run.figures, 'segment', arm, figure) ?? []
    const { medianOfRatios, min, max } = bench.compareCommon(roundsOf(over), roundsOf(under))
    const [median, low, high] = [medianOfRatios, min, max].map(bench.digits)
    console.log(`${row}: ${median} (${low}–${high}): ${text}`)
  }
}

if (rows === 'json')
  console.log(JSON.stringify(await measure(['linux', 'stack', 'shared', 'modules', 'mininet'])))
else if (rows === 'json-large') console.log(JSON.stringify(await measure(['shared', 'large'], 'segments')))
else await compare(rows.split(','))
