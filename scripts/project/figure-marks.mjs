// The figures of the documents, written from saved runs of putnext bench. In Markdown a mark is a comment, which no reader sees:
//
//     carries <!--= rpc / flight / stack / calls/s -->638,000<!--/--> calls a second
//
// names a kind, a scenario, an arm and a figure, and is followed by the median; with one more arm behind, by the ratio to that arm.
// A mark alone on its line is followed by whole lines: `limits` (what each run had to show), `commands`, `runs` (when and where),
// `page` (the times of scripts/time-page), the name of a kind (all its tables), or a kind and one of its tables: `modules calls`, and `copies throughput` of the report of bench copies.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { PLAN } from './figures-plan.mjs'
import { pageTable } from './page-times.mjs'

/**
 * @typedef {typeof import('../../src/bench/documents.ts')} Bench
 * @typedef {import('../../src/bench/run.ts').BenchRun} Run
 * @typedef {import('../../src/bench/run.ts').ScenarioTable} Scenario
 * @typedef {import('../../src/bench/requirements.ts').BenchRequirement} Requirement
 * @typedef {{ readonly file: string, readonly report: import('../../src/bench/saved.ts').BenchReport, readonly run: Run, readonly scenario: Scenario }} Told
 */

export const SAVED = 'docs/benchmarks'
export const DOCUMENTS = [
  'README.md',
  'docs/benchmarks.md',
  'docs/benchmarks/scenarios.md',
  'docs/guides/copy-avoidance.md',
]

const MARK = /<!--= (.+?) -->([\s\S]*?)<!--\/-->/g
/** In the order of the documents. */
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
  modules: 'Modules',
  copies: 'Copies',
}

/**
 * Every scenario once: of several runs of it the latest counts.
 * @param {Bench} bench @param {string} folder @returns {Told[]}
 */
export function savedScenarios(bench, folder = SAVED) {
  const all = readdirSync(folder)
    .filter(name => name.endsWith('.json'))
    .map(name => {
      const report = bench.reportIn(JSON.parse(readFileSync(join(folder, name), 'utf8')), name)
      return { file: name, report, run: bench.runOf(report) }
    })
    .sort((a, b) => a.run.machine.startedAt.localeCompare(b.run.machine.startedAt))
  const latest = new Map(
    all.flatMap(one =>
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

/** @param {readonly Told[]} saved @param {string} date in ISO 8601 format @returns {string[]} files of the runs that began earlier */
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
    return `<!--= ${name} -->${written}<!--/-->`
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
  if (name === 'limits') return bench.markdownTable(limitsTable(bench, saved))
  if (name === 'runs') return bench.markdownTable(runsTable(saved))
  if (name === 'page') return pageTable(bench)
  if (name === 'commands')
    return [
      '```sh',
      ...PLAN.map(
        ({ save, command, extra }) =>
          `putnext bench ${command} --json > ${save}.json${extra ? '   # extra' : ''}`,
      ),
      '```',
    ].join('\n')
  const [kind, id] = name.split(' ')
  const own = saved.filter(({ run }) => run.kind === kind)
  const { report } = own[0] ?? {}
  const tables =
    id !== undefined && report?.kind === 'copies'
      ? bench.copiesFigures(report).find(figure => figure.id === id)?.tables
      : own
          .filter(({ scenario }) => id === undefined || scenario.name === id)
          .map(({ run, scenario }) => bench.scenarioTable(run, scenario))
  if (tables === undefined || tables.length === 0) return null
  return tables
    .map(table => `${id === undefined ? `${table.caption}:\n\n` : ''}${bench.markdownTable(table)}`)
    .join('\n\n')
}

/** @param {readonly Told[]} saved */
function runsTable(saved) {
  const runs = new Map(saved.map(one => [one.file, one]))
  return {
    head: ['run', 'began', 'rounds', 'load when it began'],
    rows: [...runs.values()].map(({ file, run: { machine, rounds } }) => [
      `[${file}](benchmarks/${file})`,
      machine.startedAt.slice(0, 10),
      String(rounds),
      `${machine.load.toFixed(1)}${machine.busy ? ': busy' : ''}`,
    ]),
  }
}

/** What each scenario had to show: a missed limit is bold, one that could not be decided has a question mark. @param {Bench} bench @param {readonly Told[]} saved */
function limitsTable(bench, saved) {
  const { digits, exact, roundsOf, median, figureName } = bench
  /** @param {Told} told @param {Requirement} requirement @returns {string[]} */
  const row = ({ run, scenario }, { name, measured, unit, limit, verdict }) => {
    const ratio = run.ratios.find(one => one.name === name)
    const [, arm, figure] = /^\w+: (\w+), (.+)$/.exec(name) ?? []
    const value = (/** @type {string} */ one, /** @type {string} */ what) =>
      digits(median(roundsOf(run.figures, scenario.name, one, what) ?? []))
    const title = scenario.arms.find(one => one.name === ratio?.against)?.title
    const bound = 'atLeast' in limit ? `≥ ${exact(limit.atLeast)}` : `≤ ${exact(limit.atMost)}`
    return [
      ratio === undefined
        ? `${TITLES[run.kind]} ${arm === undefined ? name : `${scenario.name}, ${arm}: ${figure}`}`
        : `${TITLES[run.kind]} ${scenario.name === run.kind ? '' : `${scenario.name}, `}${ratio.arm}: ${figureName(ratio.figure)}`,
      ratio === undefined
        ? `${digits(measured)} ${arm === undefined ? unit : ''}`.trim()
        : value(ratio.arm, ratio.figure),
      ratio === undefined ? '' : `${title}: ${value(ratio.against, ratio.figure)}`,
      ratio === undefined ? '' : digits(measured),
      verdict === 'missed' ? `**${bound}**` : verdict === 'unclear' ? `${bound} ?` : bound,
    ]
  }
  const rows = saved.flatMap(told => {
    const { run, scenario } = told
    const isFirst = run.scenarios[0] === scenario
    const own = run.requirements.filter(({ name }) =>
      run.scenarios.some(one => name.startsWith(`${one.name}: `))
        ? name.startsWith(`${scenario.name}: `)
        : isFirst,
    )
    return own.map(requirement => row(told, requirement))
  })
  return { head: ['what', 'Putnext', 'compared with', 'ratio', 'limit'], rows }
}
