/** Tables of figures: made once, written as plain text, as Markdown, or by `report/page.ts` as HTML. */

import { counted } from '../../../stack/base/text/quantities.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import { figureInfo, figureName, roundsOf } from '../harness/figures.ts'
import { formatGap, gapOf } from '../harness/gaps.ts'
import {
  type BenchRequirement,
  intervalOf,
  judge,
  type Ratio,
  ROUNDS_MIN,
  type Summary,
  summarizeSamples,
} from '../harness/statistics.ts'
import { digits, narrowRange } from './numbers.ts'
import type { BenchRun, ScenarioTable } from './run.ts'

/** A text, or a value with its range. */
export type Cell = string | { readonly value: string; readonly range: string }

export interface ResultTable {
  readonly caption: string
  readonly head: readonly string[]
  /** The first cell names the row. */
  readonly rows: readonly (readonly Cell[])[]
  /** The reasons for missing values, shown below the table. */
  readonly notes?: readonly string[]
}

type Range = readonly [number, number]

function valueCell(value: number, unit: string, range: Range | null): Cell {
  if (!Number.isFinite(value)) return 'missing'
  return { value: `${digits(value)} ${unit}`.trim(), range: range === null ? '' : narrowRange(...range) }
}

export const summaryCell = ({ median, min, max }: Pick<Summary, 'median' | 'min' | 'max'>): Cell =>
  valueCell(median, '', [min, max])

/** The cell of a figure that does not apply to an arm, such as a baseline's copies inside Putnext. */
export const NOT_APPLICABLE = 'n/a'

/** Without an interval, the cell says that its brackets hold only the range of the rounds. */
function estimateCell(
  value: number,
  unit: string,
  interval: Range | null | undefined,
  range: Range | null,
): Cell {
  const cell = valueCell(value, unit, interval ?? range)
  return interval || typeof cell === 'string' || cell.range === ''
    ? cell
    : { ...cell, range: `range ${cell.range}` }
}

/** Saved runs of earlier releases have no interval, but the rounds for it. */
export const ratioCell = ({ medianOfRatios, min, max, interval, samples }: Ratio): Cell =>
  estimateCell(medianOfRatios, '×', interval ?? intervalOf(samples), [min, max])

/** Shows an inconclusive verdict as `cannot tell`. */
export const verdictText = (verdict: string): string => (verdict === 'unclear' ? 'cannot tell' : verdict)

/** The figure `failed` counts connections, whereas the cell `failed` marks a baseline. */
const headingOf = (figure: string): string =>
  figure === 'failed' ? 'failed connections' : figureName(figure)

/**
 * A table with a row per arm and a column per figure. @param only - figures to show; by default all of the scenario's
 */
export function scenarioTable(
  { figures, gaps = [] }: Pick<BenchRun, 'figures'> & Partial<Pick<BenchRun, 'gaps'>>,
  { name, title, arms }: ScenarioTable,
  only?: readonly string[],
): ResultTable {
  const has = (figure: string, arm?: string): boolean =>
    figures.some(
      one => one.scenario === name && one.figure === figure && (arm === undefined || one.arm === arm),
    )
  const all = new Set(figures.filter(({ scenario }) => scenario === name).map(({ figure }) => figure))
  const visible = (only ?? [...all]).filter(figure => has(figure))
  const reported = [...new Set(arms.flatMap(({ words = {} }) => Object.keys(words)))]
  const cell = (arm: string, figure: string): Cell => {
    const rounds = roundsOf(figures, name, arm, figure)
    if (rounds?.some(Number.isFinite)) return summaryCell(summarizeSamples(rounds))
    return gapOf(gaps, name, arm, figure)?.kind ?? (rounds === undefined ? NOT_APPLICABLE : 'missing')
  }
  return {
    caption: title,
    head: ['', ...visible.map(headingOf), ...reported],
    rows: arms
      .filter(arm => visible.some(figure => has(figure, arm.name) || gapOf(gaps, name, arm.name, figure)))
      .map(arm => [
        arm.title,
        ...visible.map(figure => cell(arm.name, figure)),
        ...reported.map(word => arm.words?.[word] ?? NOT_APPLICABLE),
      ]),
    notes: gaps
      .filter(
        ({ scenario, figure }) => scenario === name && (figure === undefined || visible.includes(figure)),
      )
      .map(formatGap),
  }
}

/** Matches the name of a rate or a time. */
const SPEED = /\/s\b|(^| )[nµm]?s\b/

/** Says how the first arm of a ratio did, since a ratio above 1 is good for a rate and bad for a time. */
function comparisonText({ figure, ratio, verdict }: BenchRun['ratios'][number]): string {
  if (verdict !== '') return verdictText(verdict)
  const isHigher = judge(ratio.samples, { atMost: 1 }) === 'missed'
  if (!isHigher && judge(ratio.samples, { atLeast: 1 }) !== 'missed') return verdictText('unclear')
  const { better } = figureInfo(figure)
  if (better === null || !SPEED.test(figureName(figure))) return isHigher ? 'higher' : 'lower'
  return isHigher === (better === 'more') ? 'faster' : 'slower'
}

/** Table of the comparisons within the run. A pair that was compared in both directions is shown in one. */
function ratiosTable({ ratios, legend = [] }: BenchRun): ResultTable {
  const visible = ratios.filter(
    ({ scenario, figure, arm, against }, i) =>
      !ratios
        .slice(0, i)
        .some(
          one =>
            one.scenario === scenario && one.figure === figure && one.arm === against && one.against === arm,
        ),
  )
  return {
    caption: 'Ratios: the result of the first variant, divided by that of the second',
    head: ['', 'ratio', 'verdict'],
    rows: visible.map(one => [one.name, ratioCell(one.ratio), comparisonText(one)]),
    notes: legend,
  }
}

/** Formats a number that was chosen, not measured. */
export const exact = (value: number): string => value.toLocaleString('en', { maximumFractionDigits: 9 })

const limitText = ({ limit }: Pick<BenchRequirement, 'limit'>): string =>
  'atLeast' in limit ? `at least ${exact(limit.atLeast)}` : `at most ${exact(limit.atMost)}`

export const requirementsTable = (requirements: readonly BenchRequirement[]): ResultTable => ({
  caption: 'Limits',
  head: ['required', 'measured', 'limit', 'verdict'],
  rows: requirements.map(({ name, unit, measured, range, interval, limit, verdict }) => [
    name,
    estimateCell(measured, unit, interval, range),
    limitText({ limit }),
    verdict === 'missed' ? 'MISSED' : verdictText(verdict),
  ]),
})

const plain = (cell: Cell): string =>
  typeof cell === 'string' ? cell : `${cell.value}${cell.range === '' ? '' : ` (${cell.range})`}`

/** Renders a table as text with minimal column widths. The first column is left-aligned, the rest right-aligned. */
export function textTable(
  { head, rows, notes = [] }: Omit<ResultTable, 'caption'>,
  width = Infinity,
): string {
  return [tableText([head, ...rows.map(row => row.map(plain))], width, { rightFrom: 1 }), ...notes].join('\n')
}

export function markdownTable({ head, rows, notes = [] }: Omit<ResultTable, 'caption'>): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`.replace(/ {2,}/g, ' ')
  const rule = head.map((_, i) => (i > 0 && rows.some(row => typeof row[i] !== 'string') ? '---:' : '---'))
  // A reason may quote a program's output, which is not Markdown.
  const below = notes.map(note => `\n${note.replace(/[\\`*_<[]/g, '\\$&')}`)
  return [line(head), line(rule), ...rows.map(row => line(row.map(plain))), ...below].join('\n')
}

/** The human-readable report that a command prints. @param first - tables before those of the scenarios */
export function formatRun(run: BenchRun, width = Infinity, first: readonly ResultTable[] = []): string {
  const { machine, rounds, seconds, setting, scenarios, ratios, requirements } = run
  const { processor, processors, kernel, node, putnext, load } = machine
  const most = Math.max(rounds, ...run.figures.map(figure => figure.rounds.length))
  const head =
    `${processor}, ${counted(processors, 'processor')}, Linux ${kernel}, Node ${node}, putnext ${putnext}, load ${load.toFixed(1)}\n` +
    `${most > rounds ? `${rounds} to ` : ''}${counted(most, 'round')}, loads of ${seconds} s; medians and ranges; ${setting}` +
    (most < ROUNDS_MIN
      ? ''
      : '\nRatios and limits have the 95 % confidence interval of their median. With too few rounds for one, they say "range".')
  const tables = [
    ...first,
    ...scenarios.map(scenario => scenarioTable(run, scenario)),
    ...(ratios.length === 0 ? [] : [ratiosTable(run)]),
    ...(requirements.length === 0 ? [] : [requirementsTable(requirements)]),
  ]
  return [head, ...tables.map(table => `${table.caption}\n${textTable(table, width)}`)].join('\n\n')
}
