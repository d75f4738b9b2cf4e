// The figures of the documents, written from saved runs of putnext bench. In Markdown a mark is a comment, which no reader sees:
//
//     takes <!--= tcp / hold / node / resident MB -->1,140<!--/--> MB
//
// names a kind, a scenario, an arm and a figure, and is followed by the median; with one more arm behind, by the ratio to that arm.
// A mark alone on its line is followed by whole lines: `summary` and the name of a group of rows, `machine`, `runs` (their
// files), a kind and one of its tables (`modules calls`, `copies throughput`), `copies opening`, or `printed NAME`: the table
// that a script of the plan printed.

import { headlinesText } from './headlines.mjs'
import { machineText, measuredOn } from './origin.mjs'
import { GROUPS, rivalVersions, summaryText } from './summary.mjs'

/**
 * @typedef {typeof import('../../../src/tools/bench/documents.ts')} Bench
 * @typedef {import('../../../src/tools/bench/report/run.ts').BenchRun} Run
 * @typedef {import('./saved-runs.mjs').Printed} Printed
 * @typedef {import('./saved-runs.mjs').Told} Told
 */

export const README = 'README.md'
export const DOCUMENTS = [
  'docs/benchmarks.md',
  'docs/distributed/cluster-services.md',
  'docs/guides/links.md',
  'docs/guides/machines.md',
  'docs/guides/simulate.md',
]

const MARK = /<!--= (.+?) -->([\s\S]*?)<!--\/-->/g
/** The README has no marks, so its table is found by its words. */
const README_TABLE = /^\| Job \| Putnext \|[\s\S]*?\n\nMeasured on .*/m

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
  if (name === 'machine') return `${measuredOn(saved)} The alternatives include ${rivalVersions(saved)}.`
  if (name === 'runs') return runsTable(bench, saved)
  const [kind, id = ''] = name.split(' ')
  if (kind === 'summary') return GROUPS[id] === undefined ? null : summaryText(bench, saved, GROUPS[id])
  const own = saved.filter(({ run }) => run.kind === kind)
  const { report } = own[0] ?? {}
  if (report !== undefined && bench.isCopies(report)) {
    if (id === 'opening') return bench.openingSentences(report).join(' ')
    const { tables = [] } = bench.copiesFigures(report).find(figure => figure.id === id) ?? {}
    return tables.map(table => bench.markdownTable(table)).join('\n\n') || null
  }
  const told = own.find(({ scenario }) => scenario.name === id)
  return told === undefined ? null : bench.markdownTable(bench.scenarioTable(told.run, told.scenario))
}

/** @param {Bench} bench @param {readonly Told[]} saved */
function runsTable(bench, saved) {
  const rows = [...new Map(saved.map(one => [one.file, one]))]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([file, one]) => {
      const { machine, taken: { command = '' } = {} } = one
      return [
        `[${file.replace('.json', '')}](benchmarks/${file})`,
        `\`${command.startsWith('scripts/') ? '' : 'putnext bench '}${command}\``,
        `${machine.putnext}, ${machine.startedAt.slice(0, 10)}${machine.busy ? ', on a busy machine' : ''}`,
      ]
    })
  return bench.markdownTable({ head: ['saved run', 'command', 'taken'], rows })
}

/** @param {string} text of a document @param {Printed} printed @returns {string} with that table in its mark, if it has the mark */
export function withTable(text, printed) {
  const { save, taken, output, machine } = printed
  const table = output.split('\n').filter(line => line.startsWith('|'))
  const method = `Measured by \`${taken?.command}\` on ${machineText(printed)} of Putnext ${machine.putnext}${machine.busy ? ', while the machine was busy' : ''}.`
  return text.replace(MARK, (whole, name) =>
    name === `printed ${save}` ? `<!--= ${name} -->\n${table.join('\n')}\n\n${method}\n<!--/-->` : whole,
  )
}

/** @param {Bench} bench @param {readonly Told[]} saved @param {string} text of the README @returns {string} with its table written anew */
export function withHeadlines(bench, saved, text) {
  if (!README_TABLE.test(text)) throw new Error('the README has no table of speeds')
  return text.replace(README_TABLE, () => headlinesText(bench, saved))
}
