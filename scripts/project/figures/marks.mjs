// The figures of the documents, written from saved runs of putnext bench. In Markdown a mark is a comment, which no reader sees:
//
//     takes <!--= tcp / hold / node / resident MB -->1,140<!--/--> MB
//
// names a kind, a scenario, an arm and a figure, and is followed by the median; with one more arm behind, by the ratio to that arm.
// A mark alone on its line is followed by whole lines: `summary`, `machine`, `runs` (their files), a kind and one of its
// tables (`modules calls`, `copies throughput`), `copies opening`, or `printed NAME`: the table that a script of the plan
// printed, of which the document has the only copy.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { PLAN } from './plan.mjs'
import { HEADLINES, rivalVersions, summaryText } from './summary.mjs'

/**
 * @typedef {typeof import('../../../src/tools/bench/documents.ts')} Bench
 * @typedef {import('../../../src/tools/bench/report/run.ts').BenchRun} Run
 * @typedef {import('../../../src/tools/bench/report/run.ts').ScenarioTable} Scenario
 * @typedef {{ save: string, command: string, output: string, machine: Run['machine'] }} Printed
 * @typedef {{ readonly file: string, readonly installed: boolean, readonly report: import('../../../src/tools/bench/report/saved.ts').BenchReport, readonly run: Run, readonly scenario: Scenario }} Told
 */

export const SAVED = 'docs/benchmarks'
export const README = 'README.md'
export const DOCUMENTS = [
  'docs/benchmarks.md',
  'docs/benchmarks/copies.md',
  'docs/benchmarks/congestion.md',
  'docs/distributed/farm.md',
  'docs/guides/links.md',
  'docs/reference/machines.md',
  'docs/reference/simulate.md',
]

const MARK = /<!--= (.+?) -->([\s\S]*?)<!--\/-->/g
/** The README has no marks, so its table is found by its words. */
const README_TABLE = /^\| job \| Putnext \|[\s\S]*?\n\nMeasured on .*/m

/** @param {Bench} bench @param {string} folder @returns {Omit<Told, 'scenario'>[]} oldest first */
function savedRuns(bench, folder) {
  return readdirSync(folder)
    .filter(name => name.endsWith('.json'))
    .map(name => {
      const saved = JSON.parse(readFileSync(join(folder, name), 'utf8'))
      const report = bench.reportIn(saved, name)
      return { file: name, installed: saved.installed === true, report, run: bench.runOf(report) }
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
  return [...latest.values()]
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
  return text.replace(MARK, (whole, name, old) => {
    if (name.startsWith('printed ')) return whole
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
  const value = other === undefined ? bench.median(own) : bench.compareCommon(own, other).medianOfRatios
  if (!Number.isFinite(value)) return null
  return other === undefined ? bench.digits(value) : bench.exact(Number(value.toPrecision(2)))
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {string} name @returns {string | null} */
function blockOf(bench, saved, name) {
  if (name === 'summary') return summaryText(bench, saved)
  if (name === 'machine') return `${measuredOn(saved)} The alternatives include ${rivalVersions(saved)}.`
  if (name === 'runs') return runsTable(bench, saved)
  const [kind, id] = name.split(' ')
  const own = saved.filter(({ run }) => run.kind === kind)
  const { report } = own[0] ?? {}
  if (report !== undefined && bench.isCopies(report)) {
    if (id === 'opening') return bench.openingOf(report).join(' ')
    const { tables = [] } = bench.copiesFigures(report).find(figure => figure.id === id) ?? {}
    return tables.map(table => bench.markdownTable(table)).join('\n\n') || null
  }
  const told = own.find(({ scenario }) => scenario.name === id)
  return told === undefined ? null : bench.markdownTable(bench.scenarioTable(told.run, told.scenario))
}

/** @param {Run['machine']} machine @param {boolean} installed */
function machineText({ processors, processor, kernel, node }, installed) {
  const linux = /^\d+\.\d+/.exec(kernel)?.[0] ?? kernel
  return `${processors} CPUs (${processor}) with Linux ${linux}, Node.js ${node} and ${installed ? 'the installed package' : 'a clone'}`
}

/** Names each machine once. @param {readonly Told[]} saved */
function measuredOn(saved) {
  const machines = new Set(saved.map(({ run, installed }) => machineText(run.machine, installed)))
  return `Measured on ${[...machines].join(', and on ')}.`
}

/** @param {Bench} bench @param {readonly Told[]} saved */
function runsTable(bench, saved) {
  const rows = [...new Map(saved.map(({ file, run }) => [file, run]))]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([file, { machine }]) => {
      const name = file.replace('.json', '')
      const command = PLAN.find(({ save }) => save === name)?.command ?? ''
      return [
        `[${name}](benchmarks/${file})`,
        `\`${command.startsWith('scripts/') ? '' : 'putnext bench '}${command}\``,
        machine.node,
        machine.startedAt.slice(0, 10) + (machine.busy ? ', on a busy machine' : ''),
      ]
    })
  return bench.markdownTable({ head: ['saved run', 'command', 'Node.js', 'date'], rows })
}

/** @param {string} text of a document @param {Printed} printed @returns {string} with that table in its mark, if it has the mark */
export function withTable(text, { save, command, output, machine }) {
  const table = output.split('\n').filter(line => line.startsWith('|'))
  const method = `Measured by \`${command}\` on ${machineText(machine, true)}${machine.busy ? ', while the machine was busy' : ''}.`
  return text.replace(MARK, (whole, name) =>
    name === `printed ${save}` ? `<!--= ${name} -->\n${table.join('\n')}\n\n${method}\n<!--/-->` : whole,
  )
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {string} text of the README @returns {string} with its table written anew */
export function withHeadlines(bench, saved, text) {
  if (!README_TABLE.test(text)) throw new Error('the README has no table of speeds')
  return text.replace(README_TABLE, () => `${summaryText(bench, saved, HEADLINES)}\n\n${measuredOn(saved)}`)
}
