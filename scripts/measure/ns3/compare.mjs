// Runs the experiments of scripts/measure/compare-ns3 in turns, and prints the comparison.

import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs'
import { release } from 'node:os'
import { join, resolve } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { EXPERIMENTS, isKnown, TOLERANCE, verdictOf } from './experiments.mjs'
import { ordersOf } from './orders.mjs'

/**
 * @typedef {import('./experiments.mjs').Experiment} Experiment
 * @typedef {import('./experiments.mjs').Outcome} Outcome
 * @typedef {{ outcome: Outcome, cpuSeconds: number }} Run
 * @typedef {{ file: string, seed: number, variables: Record<string, string> }} Trial
 *
 * @typedef {object} LabResult the part of `lab up --json` that is compared
 * @property {readonly import('../../../src/lab/flows/reports.ts').WorkloadReport[]} flows
 * @property {readonly import('../../../src/lab/flows/link-reports.ts').LinkReport[]} links
 */

const HELP = `usage: scripts/measure/compare-ns3 [--only NAME]... [--runs N] [--reno] [--linux] [--json]

Runs five experiments in Putnext's simulation and in ns-3, in turns, and compares their figures and CPU times. Takes
about two minutes. docs/benchmarks.md describes the method.

  --only NAME   only this experiment: ${EXPERIMENTS.map(({ name }) => name).join(', ')}
  --runs N      runs of each experiment, with different starts of the flows (default: 5)
  --reno        use Reno instead of CUBIC
  --linux       also run the lab files with kernel hosts, in real time. Adds about two minutes for each of the runs.
                Needs root or user namespaces, and an idle machine
  --json        print the figures of each run too, as JSON

With --linux, exits with 3 if a figure is neither within ${100 * TOLERANCE} % of ns-3's or Linux's, nor between the two.
With CUBIC, the drops of long flows are a known difference, and may reach twice Linux's. For fq-codel, another run
gives Putnext's CUBIC the slower growth of Linux's, and its drops have no such allowance.

Needs a build, and Debian's g++ and libns3-dev.`

const FOLDER = 'scripts/measure/ns3'
const PACKAGE = resolve(process.env['INSTALLED_PUTNEXT'] ?? '.')
const LIBRARIES = ['core', 'network', 'internet', 'traffic-control', 'point-to-point']
/** Longest time of one command, in ms. */
const LIMIT_MS = 600_000
/** Clock ticks in a second of /proc, on every Linux. */
const TICKS = 100

let warnedRuns = 0

/** @param {string} text @returns {never} */
function fail(text, code = 1) {
  console.error(`compare-ns3: ${text}`)
  process.exit(code)
}

function readOptions() {
  const flag = /** @type {const} */ ({ type: 'boolean', default: false })
  const { values } = parseArgs({
    options: {
      only: { type: 'string', multiple: true, default: EXPERIMENTS.map(({ name }) => name) },
      runs: { type: 'string', default: '5' },
      help: { ...flag, short: 'h' },
      reno: flag,
      linux: flag,
      json: flag,
    },
  })
  const unknown = values.only.find(word => !EXPERIMENTS.some(({ name }) => name === word))
  if (unknown !== undefined) throw new Error(`there is no experiment "${unknown}"`)
  if (!/^[1-9]\d?$/.test(values.runs)) throw new Error('--runs needs a number from 1 to 99')
  return values
}

/** CPU time of all children that have ended: cutime and cstime of proc(5). */
function childSeconds() {
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /, '')
    .split(' ')
  return (Number(fields[13]) + Number(fields[14])) / TICKS
}

/** @param {string} program @param {readonly string[]} args */
function execute(program, args, input = '') {
  const before = childSeconds()
  const options = { input, timeout: LIMIT_MS, maxBuffer: 1 << 28 }
  const { status, error, stdout, stderr } = spawnSync(program, args, { ...options, encoding: 'utf8' })
  if (status !== 0)
    throw new Error(`${args.join(' ')} failed: ${error?.message ?? (stderr || stdout.slice(0, 2_000))}`)
  return { stdout, stderr, cpuSeconds: childSeconds() - before }
}

/** @returns {{ program: string, version: string }} the compiled play.cc, and the version of ns-3 */
function compile() {
  const compiler = (/** @type {string} */ word) => spawnSync('g++', [word], { encoding: 'utf8' }).stdout ?? ''
  const library = compiler('-print-file-name=libns3-core.so').trim()
  if (!library.startsWith('/')) fail('ns-3 or g++ is missing: run "sudo apt-get install g++ libns3-dev"')
  const version = /\.so\.(\d+)/.exec(execute('readlink', ['-f', library]).stdout)?.[1] ?? '?'
  const source = `${FOLDER}/play.cc`
  const hash = createHash('sha256').update(readFileSync(source)).update(version).digest('hex')
  const program = `build/ns3/play-${hash.slice(0, 12)}`
  if (!existsSync(program)) {
    console.error(`compiling ${source}`)
    mkdirSync('build/ns3', { recursive: true })
    const partial = `${program}.${process.pid}`
    execute('g++', ['-std=c++17', '-O2', source, '-o', partial, ...LIBRARIES.map(name => `-lns3-${name}`)])
    renameSync(partial, program)
  }
  return { program, version: `3.${version}` }
}

/** @param {string[]} words */
const putnext = (...words) =>
  execute(process.execPath, [join(PACKAGE, 'dist/cli/main.js'), '--quiet', ...words])

/** @param {Trial} trial @param {string[]} words @returns {Run & { flows: readonly import('./orders.mjs').Flow[] }} */
function runLab({ file, seed, variables }, ...words) {
  const sets = Object.entries(variables).map(([name, value]) => `--set=${name}=${value}`)
  const { stdout, stderr, cpuSeconds } = putnext(
    'lab',
    'up',
    file,
    '--json',
    `--seed=${seed}`,
    ...sets,
    ...words,
  )
  // The verdict's warnings say if the run was not the experiment that the file describes.
  process.stderr.write(stderr)
  if (stderr !== '') warnedRuns++
  /** @type {LabResult} */
  const { flows, links } = JSON.parse(stdout).result
  const [tcp, probe] = ['tcp', 'probe'].map(name => flows.find(flow => flow.name === name))
  const link = links.find(({ name, from }) => name.startsWith(`${from}--`))
  if (tcp?.failed !== null || tcp.unfinished > 0 || link === undefined)
    throw new Error(`${file} has unfinished flows, or no results of its bottleneck`)
  const { bitsPerSecond, jainIndex, completion, each } = tcp
  const { queueDelay, packets, drops } = link
  const probeDelay = probe?.delay ?? null
  const outcome = { bitsPerSecond, jainIndex, completion, probeDelay, queueDelay, packets, drops }
  return { outcome, cpuSeconds, flows: each }
}

/** @param {Trial} trial @returns {Run} */
function runLinux(trial) {
  const name = `ns3-${process.pid}`
  try {
    return runLab(trial, '--set=kind=linux', '--mode=netns', '--play', `--name=${name}`)
  } finally {
    // A lab that failed to start has removed itself.
    spawnSync(process.execPath, [join(PACKAGE, 'dist/cli/main.js'), 'lab', 'down', name], {
      timeout: LIMIT_MS,
    })
  }
}

/** @param {string} program @param {Trial} trial @param {readonly import('./orders.mjs').Flow[]} flows @returns {Promise<Run>} */
async function runNs3(program, { file, variables }, flows) {
  /** @type {typeof import('../../../src/entry/lab.ts')} */
  const { readLab } = await import(pathToFileURL(join(PACKAGE, 'dist/lab/index.js')).href)
  const orders = ordersOf(readLab(file, { variables }), flows)
  const type = variables['congestion'] === 'reno' ? 'ns3::TcpLinuxReno' : 'ns3::TcpCubic'
  const { stdout, cpuSeconds } = execute(program, [type], orders.join('\n'))
  return { outcome: JSON.parse(stdout), cpuSeconds }
}

/** @param {readonly number[]} values */
const summarize = values => ({ mean: values.reduce((sum, one) => sum + one) / values.length, values })

/** @param {Experiment} experiment @param {string} program @param {ReturnType<typeof readOptions>} options */
async function measure({ name, gapUs, figures, withLinuxGrowth, forLinux }, program, { runs, reno, linux }) {
  /** @type {Record<'putnext' | 'linuxGrowth' | 'ns3' | 'linux', Run[]>} */
  const all = { putnext: [], linuxGrowth: [], ns3: [], linux: [] }
  const more = reno ? undefined : withLinuxGrowth
  for (let seed = 1; seed <= Number(runs); seed++) {
    console.error(`${name}, run ${seed} of ${runs}`)
    const gap = gapUs === 0 ? {} : { gap: `${seed * gapUs}us` }
    const trial = {
      file: `${FOLDER}/${name}.yaml`,
      seed,
      variables: { congestion: reno ? 'reno' : 'cubic', ...gap },
    }
    const own = runLab(trial)
    all.putnext.push(own)
    if (more) all.linuxGrowth.push(runLab({ ...trial, variables: { ...gap, congestion: 'linux-growth' } }))
    all.ns3.push(await runNs3(program, trial, own.flows))
    if (linux) all.linux.push(runLinux({ ...trial, variables: { ...trial.variables, ...forLinux } }))
    // Lets a signal end the script, now that no lab is up.
    await nextTurn()
  }
  /** @param {string} figure @param {(run: Run) => number | null | undefined} read @param {boolean} hasLinux */
  const row = (figure, read, hasLinux, own = all.putnext) => {
    const of = (/** @type {Run[]} */ side) => {
      const values = side.map(run => read(run) ?? Number.NaN)
      if (!values.every(Number.isFinite)) throw new Error(`a run of ${name} lacks "${figure}"`)
      return summarize(values)
    }
    const sides = { putnext: of(own), ns3: of(all.ns3), linux: hasLinux ? of(all.linux) : null }
    return { experiment: name, figure, ...sides, ratio: sides.putnext.mean / sides.ns3.mean }
  }
  /** @param {Experiment['figures']} some @param {Run[]} own */
  const judge = (some, own) =>
    Object.entries(some)
      .map(([figure, read]) => row(figure, ({ outcome }) => read(outcome), linux, own))
      .map(one => ({ ...one, verdict: verdictOf(one.putnext.mean, one.ns3.mean, one.linux?.mean ?? null) }))
  return [
    ...judge(figures, all.putnext),
    ...judge(more ?? {}, all.linuxGrowth),
    { ...row('CPU time, s', ({ cpuSeconds }) => cpuSeconds, false), verdict: null },
  ]
}

/** @param {Awaited<ReturnType<typeof measure>>} rows */
function printTable(rows) {
  const digits = (/** @type {number} */ value) => (value >= 100 ? value.toFixed(0) : value.toPrecision(3))
  /** @param {ReturnType<typeof summarize> | null} side */
  const cell = side =>
    side === null
      ? ''
      : `${digits(side.mean)} (${digits(Math.min(...side.values))}–${digits(Math.max(...side.values))})`
  console.log('| experiment | figure | Putnext | ns-3 | ratio | Linux | verdict |')
  console.log('| --- | --- | ---: | ---: | ---: | ---: | --- |')
  for (const [at, { experiment, figure, putnext, ns3, ratio, linux, verdict }] of rows.entries()) {
    const title = experiment === rows[at - 1]?.experiment ? '' : experiment
    const cells = [title, figure, cell(putnext), cell(ns3), ratio.toFixed(2), cell(linux), verdict ?? '']
    console.log(`| ${cells.join(' | ')} |`.replaceAll('  ', ' '))
  }
}

/** @param {ReturnType<typeof readOptions>} options */
async function compare(options) {
  if (!existsSync(join(PACKAGE, 'dist/cli/main.js'))) fail('there is no build: run "npm run build"')
  const { program, version } = compile()
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130))
  const rows = []
  for (const experiment of EXPERIMENTS.filter(({ name }) => options.only.includes(name)))
    rows.push(...(await measure(experiment, program, options)))
  const versions = { ns3: version, node: process.versions.node, linux: /^\d+\.\d+/.exec(release())?.[0] }
  if (options.json) console.log(JSON.stringify({ versions, warnedRuns, rows }))
  else {
    printTable(rows)
    console.log(`\nMeasured with ns-3 ${version}, Node.js ${versions.node} and Linux ${versions.linux}.`)
    if (warnedRuns > 0)
      console.log(`The lab warned about ${warnedRuns} of the runs, so their figures may be off.`)
  }
  const missed = rows
    .filter(({ verdict }) => verdict === 'differs')
    .filter(
      ({ experiment, figure, putnext, linux }) =>
        options.reno || !isKnown(experiment, figure, putnext.mean / Number(linux?.mean)),
    )
    .map(({ experiment, figure }) => `${experiment}: ${figure}`)
  if (missed.length > 0) fail(`these figures differ from both ns-3 and Linux: ${missed.join('; ')}`, 3)
}

let options
try {
  options = readOptions()
} catch (error) {
  fail(`${/** @type {Error} */ (error).message}\n\n${HELP}`, 2)
}
if (options.help) console.log(HELP)
else await compare(options).catch(error => fail(error.message))
