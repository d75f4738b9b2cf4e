// The figures of the documents, written from saved runs of putnext bench. In Markdown a mark is a comment, which no reader sees:
//
//     carries <!--= rpc / flight / stack / calls/s -->638,000<!--/--> calls a second
//
// names a kind, a scenario, an arm and a figure, and is followed by the median; with one more arm behind, by the ratio to that arm.
// A mark alone on its line is followed by whole lines: `limits` (the missed ones), `machine`, `runs` (their commands and files),
// `page` (the times of scripts/time-page), the name of a kind (all its tables), or a kind and one of its tables: `modules calls`, and `copies throughput` or `copies opening` of the report of bench copies.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pageTable } from '../time/page-times.mjs'
import { PLAN } from './plan.mjs'

/**
 * @typedef {typeof import('../../../src/tools/bench/documents.ts')} Bench
 * @typedef {import('../../../src/tools/bench/report/run.ts').BenchRun} Run
 * @typedef {import('../../../src/tools/bench/report/run.ts').ScenarioTable} Scenario
 * @typedef {import('../../../src/tools/bench/harness/requirements.ts').BenchRequirement} Requirement
 * @typedef {{ readonly file: string, readonly report: import('../../../src/tools/bench/report/saved.ts').BenchReport, readonly run: Run, readonly scenario: Scenario }} Told
 */

export const SAVED = 'docs/benchmarks'
export const DOCUMENTS = ['docs/benchmarks.md', 'docs/benchmarks/copies.md']

const MARK = /<!--= (.+?) -->([\s\S]*?)<!--\/-->/g
/** Runs up to release 0.3.0 label the programs in C so, although Putnext beats them in some figures. */
const OLD_LABEL = ' (ceiling)'
/** In the order of the documents. @type {Readonly<Record<string, string>>} */
const TITLES = {
  udp: 'UDP',
  tcp: 'TCP',
  wireguard: 'WireGuard',
  http: 'HTTP',
  processors: 'Processors',
  rpc: 'RPC',
  tls: 'TLS',
  store: 'Store',
  names: 'Names',
  farm: 'Farm',
  mapreduce: 'MapReduce',
  nfs: 'Files',
  filter: 'Filter',
  watch: 'Watching',
  link: 'Links',
  exec: 'Gateway',
  modules: 'Modules',
  copies: 'Copies',
}

/** @param {Bench} bench @param {string} folder @returns {Omit<Told, 'scenario'>[]} oldest first */
export function savedRuns(bench, folder) {
  return readdirSync(folder)
    .filter(name => name.endsWith('.json'))
    .map(name => {
      const report = bench.reportIn(JSON.parse(readFileSync(join(folder, name), 'utf8')), name)
      return { file: name, report, run: bench.runOf(report) }
    })
    .sort((a, b) => a.run.machine.startedAt.localeCompare(b.run.machine.startedAt))
}

/**
 * Every scenario once: of several runs of it the latest counts.
 * @param {Bench} bench @param {string} folder @returns {Told[]}
 */
export function savedScenarios(bench, folder = SAVED) {
  const latest = new Map(
    savedRuns(bench, folder).flatMap(one =>
      one.run.scenarios.map(scenario => [`${one.run.kind}/${scenario.name}`, { ...one, scenario }]),
    ),
  )
  const kinds = Object.keys(TITLES)
  // By the plan, so that a run that is taken again keeps its place.
  const placeOf = (/** @type {Told} */ { file }) => PLAN.findIndex(({ save }) => `${save}.json` === file)
  return [...latest.values()].sort(
    (a, b) => kinds.indexOf(a.run.kind) - kinds.indexOf(b.run.kind) || placeOf(a) - placeOf(b),
  )
}

/** @param {readonly Omit<Told, 'scenario'>[]} saved @param {string} date in ISO 8601 format @returns {string[]} files of the runs that began earlier */
export function runsBefore(saved, date) {
  const old = saved.filter(({ run }) => Date.parse(run.machine.startedAt) < Date.parse(date))
  return [...new Set(old.map(({ file }) => file))]
}

/** @param {string} name @returns {string} */
function refuse(name) {
  throw new Error(`no saved run has ${name}`)
}

/**
 * @param {Bench} bench @param {readonly Told[]} saved @param {string} text of a document
 * @param {(name: string) => string} lacking what to write for a mark that no run has a figure for
 * @returns {string} with everything between marks written anew
 */
export function filled(bench, saved, text, lacking = refuse) {
  return text.replace(MARK, (_, name, old) => {
    const written = old.startsWith('\n')
      ? `\n${blockOf(bench, saved, name) ?? lacking(name)}\n`
      : (figureOf(bench, saved, name) ?? lacking(name))
    return `<!--= ${name} -->${written.replaceAll(OLD_LABEL, '')}<!--/-->`
  })
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {string} path @returns {string | null} */
function figureOf(bench, saved, path) {
  const [kind, name, arm = '', figure = '', against] = path.split(' / ')
  const told = saved.find(({ run, scenario }) => run.kind === kind && scenario.name === name)
  const rounds = (/** @type {string} */ of) => bench.roundsOf(told?.run.figures ?? [], name ?? '', of, figure)
  const own = rounds(arm)
  const other = against === undefined ? undefined : rounds(against)
  if (own === undefined || (against !== undefined && other === undefined)) return null
  if (other === undefined) return bench.digits(bench.median(own))
  return bench.exact(Number(bench.compareCommon(own, other).medianOfRatios.toPrecision(2)))
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {string} name @returns {string | null} */
function blockOf(bench, saved, name) {
  if (name === 'limits') return limitsText(bench, saved)
  if (name === 'machine') return `Measured on ${machineText(saved.map(({ run }) => run))}.`
  if (name === 'runs') return runsList(saved)
  if (name === 'page') return pageTable(bench)
  const [kind, id] = name.split(' ')
  const own = saved.filter(({ run }) => run.kind === kind)
  const { report } = own[0] ?? {}
  if (report !== undefined && bench.isCopies(report)) {
    if (id === 'opening') return bench.openingOf(report).join(' ')
    if (report.workloads === undefined && /^(file|relay|parse)$/.test(id ?? ''))
      return 'Not in the saved run.'
  }
  const tables =
    id !== undefined && report !== undefined && bench.isCopies(report)
      ? bench.copiesFigures(report).find(figure => figure.id === id)?.tables
      : own
          .filter(({ scenario }) => id === undefined || scenario.name === id)
          .map(({ run, scenario }) => bench.scenarioTable(run, scenario))
  if (tables === undefined || tables.length === 0) return null
  return tables
    .map(table => `${id === undefined ? `${table.caption}:\n\n` : ''}${bench.markdownTable(table)}`)
    .join('\n\n')
}

/** @param {readonly Run[]} runs @returns {string} each machine that they ran on, once */
export function machineText(runs) {
  const texts = runs.map(({ machine: { processors, processor, kernel, node } }) => {
    const linux = /^\d+\.\d+/.exec(kernel)?.[0] ?? kernel
    return `${processors} processors (${processor}) with Linux ${linux} and Node.js ${node}`
  })
  return [...new Set(texts)].join(', and on ')
}

/** The command of each run, as a link to its file. @param {readonly Told[]} saved */
function runsList(saved) {
  const runs = new Map(saved.map(({ file, run }) => [file, run]))
  const lines = [...runs].map(([file, { machine }]) => {
    const command = PLAN.find(({ save }) => `${save}.json` === file)?.command ?? file
    return `- [\`${command}\`](benchmarks/${file})${machine.busy ? ', on a busy machine' : ''}`
  })
  return lines.join('\n')
}

/** How many limits were held, and tables of the others. @param {Bench} bench @param {readonly Told[]} saved */
function limitsText(bench, saved) {
  const all = saved.flatMap(told => requirementsOf(told).map(requirement => ({ told, requirement })))
  const judged = (/** @type {Requirement['verdict']} */ verdict) =>
    all.filter(({ requirement }) => requirement.verdict === verdict)
  const table = (/** @type {Requirement['verdict']} */ verdict) =>
    bench.markdownTable({
      head: ['what', 'limit', 'measured'],
      rows: judged(verdict).map(({ told, requirement }) => limitRow(bench, told, requirement)),
    })
  const counts = `${judged('held').length} limits are held, ${judged('unclear').length} are undecided`
  const undecided = judged('unclear').length === 0 ? '' : `\n\nThese are undecided:\n\n${table('unclear')}`
  return `${counts}, and these ${judged('missed').length} are missed:\n\n${table('missed')}${undecided}`
}

/** Those of a whole run count with its first scenario. @param {Told} told @returns {Requirement[]} */
function requirementsOf({ run, scenario }) {
  return run.requirements.filter(({ name }) =>
    run.scenarios.some(one => name.startsWith(`${one.name}: `))
      ? name.startsWith(`${scenario.name}: `)
      : run.scenarios[0] === scenario,
  )
}

/**
 * @param {Bench} bench @param {Told} told @param {Requirement} requirement @returns {string[]}
 */
function limitRow(bench, { run, scenario }, { name, measured, interval, unit, limit }) {
  const value = `${bench.digits(measured)}${interval ? ` (${interval.map(end => bench.digits(end)).join('–')})` : ''}`
  const title = TITLES[run.kind]
  const bound = 'atLeast' in limit ? `≥ ${bench.exact(limit.atLeast)}` : `≤ ${bench.exact(limit.atMost)}`
  const ratio = run.ratios.find(one => one.name === name)
  if (ratio === undefined) {
    const [, arm, figure] = /^\w+: (\w+), (.+)$/.exec(name) ?? []
    return arm === undefined
      ? [`${title}: ${name}`, `${bound} ${unit}`, value]
      : [`${title} ${scenario.name}, ${arm}: ${figure}`, bound, value]
  }
  const peer = scenario.arms.find(one => one.name === ratio.against)?.title
  const where = scenario.name === run.kind ? title : `${title} ${scenario.name},`
  return [`${where} ${ratio.arm}: ${bench.figureName(ratio.figure)}`, `${bound} × ${peer}`, value]
}
