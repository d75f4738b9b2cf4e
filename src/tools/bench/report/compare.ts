/**
 * `putnext bench compare`: compares two runs of one benchmark, from two commits or two machines. Their rounds were not
 * interleaved, so it compares ranges instead of rounds and ignores differences within a tolerance.
 */

import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { type BenchFigure, type Better, figureInfo, figureName } from '../harness/figures.ts'
import { ROUNDS_MIN, type Summary, summarizeSamples } from '../harness/statistics.ts'
import { digits, formatRange } from './numbers.ts'
import { type BenchRun, runOf, withArmNames } from './run.ts'
import { type BenchReport, isCopies, reportIn } from './saved.ts'
import { summaryCell, textTable, verdictText } from './tables.ts'

/** How the second run compares with the first. `unclear`: the ranges overlap, or there are too few rounds. */
export type Trend = 'better' | 'worse' | 'same' | 'changed' | 'unclear'

interface ComparedRow {
  readonly name: string
  readonly better: Better
  readonly a: Summary
  readonly b: Summary
  /** Median of B divided by median of A. Null if A's median is 0 or negative, which noise around 0 can cause. */
  readonly ratio: number | null
  /** The smallest and largest ratio consistent with the rounds. */
  readonly range: readonly [number, number] | null
  readonly change: Trend
}

export interface Comparison {
  readonly kind: 'compare'
  readonly of: BenchReport['kind']
  readonly a: RunHeader
  readonly b: RunHeader
  /** Smallest relative difference that counts as a change, from 0 to 1. */
  readonly tolerance: number
  readonly rows: readonly ComparedRow[]
  /** Verdicts on which the two runs differ. */
  readonly conclusions: readonly { readonly name: string; readonly a: string; readonly b: string }[]
  /** Number of conclusions present in both runs, whether or not they agree. */
  readonly concluded: number
  readonly onlyInA: readonly string[]
  readonly onlyInB: readonly string[]
  /** Reasons why the two runs may not be comparable. */
  readonly warnings: readonly string[]
}

interface RunHeader {
  readonly name: string
  readonly machine: string
  readonly startedAt: string
  readonly commit: string | null
  readonly rounds: number
}

interface CompareOptions {
  readonly names: readonly [string, string]
  /** Smallest relative difference that counts as a change. Default: 0.05. */
  readonly tolerance?: number
}

const TOLERANCE = 0.05

/**
 * @param a - the first run's document, with or without its envelope
 * @throws StackError `ERR_BAD_ARGUMENT` if either document is not a report, or they come from different benchmarks
 */
export function compareRuns(
  a: unknown,
  b: unknown,
  { names, tolerance = TOLERANCE }: CompareOptions,
): Comparison {
  const [first, second] = [reportIn(a, names[0]), reportIn(b, names[1])]
  if (first.kind !== second.kind)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `${names[0]} is a report of bench ${first.kind}, but ${names[1]} is a report of bench ${second.kind}`,
    )
  // Scripts find rows by name, so these keep the ids of arms.
  const [runA, runB] = [runOf(first, id => id), runOf(second, id => id)]
  const [ofA, ofB] = [byName(runA), byName(runB)]
  const verdictsB = verdictsByName(runB)
  const both = [...verdictsByName(runA)].flatMap(([name, verdict]) => {
    const other = verdictsB.get(name)
    return other === undefined ? [] : [{ name, a: verdict, b: other }]
  })
  return {
    kind: 'compare',
    of: first.kind,
    a: makeHeader(first, names[0]),
    b: makeHeader(second, names[1]),
    tolerance,
    rows: [...ofA].flatMap(([name, figure]) => {
      const other = ofB.get(name)
      return other === undefined ? [] : [compareFigure(name, figure, other, tolerance)]
    }),
    conclusions: both.filter(one => one.a !== one.b),
    concluded: both.length,
    onlyInA: [...ofA.keys()].filter(name => !ofB.has(name)),
    onlyInB: [...ofB.keys()].filter(name => !ofA.has(name)),
    warnings: mismatchWarnings(first, second),
  }
}

const byName = ({ figures }: BenchRun): Map<string, BenchFigure> =>
  new Map(
    figures
      .filter(({ rounds }) => rounds.some(Number.isFinite))
      .map(one => [`${one.scenario}: ${one.arm}, ${figureName(one.figure)}`, one]),
  )

/** Verdicts of the requirements and of the comparisons within the run, by name. */
const verdictsByName = ({ requirements, ratios }: BenchRun): Map<string, string> =>
  new Map(
    [...requirements, ...ratios.filter(({ verdict }) => verdict !== '')].map(one => [one.name, one.verdict]),
  )

function makeHeader(report: BenchReport, name: string): RunHeader {
  const { processor, processors, kernel, node, startedAt } = report.machine
  return {
    name,
    machine: `${processor}, ${processors} processors, Linux ${kernel}, Node ${node}`,
    startedAt,
    commit: isCopies(report) ? report.commit : null,
    rounds: report.rounds,
  }
}

function compareFigure(
  name: string,
  { figure, rounds }: BenchFigure,
  other: BenchFigure,
  tolerance: number,
): ComparedRow {
  const [a, b] = [summarizeSamples(rounds), summarizeSamples(other.rounds)]
  const { better } = figureInfo(figure)
  const ratio = a.min > 0 && b.min > 0 ? b.median / a.median : null
  const range = ratio === null ? null : ([b.min / a.max, b.max / a.min] as const)
  return { name, better, a, b, ratio, range, change: classifyChange(a, b, better, tolerance) }
}

/** @param tolerance - smallest relative difference that counts, from 0 to 1 */
export function classifyChange(a: Summary, b: Summary, better: Better, tolerance: number): Trend {
  const isCount = a.spread === 0 && b.spread === 0
  if (isCount && a.median === b.median) return 'same'
  const near = (x: number, y: number): boolean => Math.abs(x - y) <= tolerance * Math.abs(y)
  if (near(b.min, a.max) && near(b.max, a.min)) return 'same'
  const isMore = b.min > a.max
  const isApart = isMore || b.max < a.min
  const rounds = Math.min(...[a, b].map(({ samples }) => samples.filter(Number.isFinite).length))
  if (!isApart || (rounds < ROUNDS_MIN && !isCount)) return 'unclear'
  if (near(b.median, a.median)) return 'same'
  if (better === null) return 'changed'
  return (better === 'more') === isMore ? 'better' : 'worse'
}

function mismatchWarnings(a: BenchReport, b: BenchReport): string[] {
  const warnings: string[] = []
  const print = (label: string, one: unknown, other: unknown): void => {
    if (one !== other) warnings.push(`${label} differ: ${one} and ${other}`)
  }
  print('the CPU models', a.machine.processor, b.machine.processor)
  print('the numbers of CPUs', a.machine.processors, b.machine.processors)
  print('the kernels', a.machine.kernel, b.machine.kernel)
  print('the versions of Node', a.machine.node, b.machine.node)
  print('the seconds of a measurement', a.seconds, b.seconds)
  if ('mode' in a && 'mode' in b) print('the modes', a.mode, b.mode)
  if (isCopies(a) && isCopies(b)) print('the sizes of messages', a.messageBytes, b.messageBytes)
  for (const [name, { machine, rounds }] of [['A', a] as const, ['B', b] as const]) {
    if (machine.busy)
      warnings.push(`the machine of ${name} was busy when it began (load ${machine.load.toFixed(1)})`)
    if (rounds < ROUNDS_MIN)
      warnings.push(
        `${name} has ${counted(rounds, 'round')}: figures that vary between rounds need at least ${ROUNDS_MIN} for a verdict`,
      )
  }
  return warnings
}

// ---- for users

const LISTED_MAX = 5

const nameText = (of: Comparison['of'], name: string): string => (of === 'copies' ? withArmNames(name) : name)

const changeText = (change: Trend): string => (change === 'worse' ? 'WORSE' : verdictText(change))

/** @param all - show every figure, not only those that changed */
export function formatComparison(comparison: Comparison, all: boolean, width = Infinity): string {
  const { of, a, b, rows, onlyInA, onlyInB, tolerance } = comparison
  const visible = all ? rows : rows.filter(({ change }) => change !== 'same' && change !== 'unclear')
  const counts = (['better', 'worse', 'same', 'changed', 'unclear'] as const)
    .map(change => [rows.filter(row => row.change === change).length, changeText(change)] as const)
    .filter(([count]) => count > 0)
  const only = (letter: string, names: readonly string[]): string => {
    const listed = (all ? names : names.slice(0, LISTED_MAX)).map(name => nameText(of, name))
    if (listed.length < names.length)
      listed.push(`and ${names.length - listed.length} more, which --all lists`)
    return names.length === 0 ? '' : `Only in ${letter}: ${listed.join('; ')}`
  }
  const cells = visible.map(row => [
    nameText(of, row.name),
    summaryCell(row.a),
    summaryCell(row.b),
    row.ratio === null ? '' : digits(row.ratio),
    row.range === null ? '' : formatRange(...row.range),
    changeText(row.change),
  ])
  return [
    `bench ${of}\n${formatHeader('A', a)}\n${formatHeader('B', b)}`,
    `${rows.length} figures: ${counts.map(count => count.join(' ')).join(', ')}. A is the baseline, and a difference of ${digits(tolerance * 100)} % or less counts as the same.`,
    visible.length === 0
      ? ''
      : textTable({ head: ['', 'A', 'B', 'B / A', 'range', 'B is'], rows: cells }, width),
    formatConclusions(comparison, width),
    only('A', onlyInA),
    only('B', onlyInB),
  ]
    .filter(text => text !== '')
    .join('\n\n')
}

const formatHeader = (letter: string, { name, machine, startedAt, commit, rounds }: RunHeader): string =>
  `${letter}: ${name}, ${startedAt.slice(0, 10)}${commit === null ? '' : `, commit ${commit.slice(0, 12)}`}, ${counted(rounds, 'round')}; ${machine}`

function formatConclusions({ of, conclusions, concluded }: Comparison, width: number): string {
  if (concluded === 0) return ''
  if (conclusions.length === 0) return `Both runs come to the same conclusions, all ${concluded}.`
  // An unclear verdict in one run does not contradict the other run.
  const moved = conclusions.filter(({ a, b }) => a !== 'unclear' && b !== 'unclear')
  const undecided = conclusions.filter(one => !moved.includes(one))
  const rows = [...moved, ...undecided].map(({ name, a, b }) => [
    nameText(of, name),
    verdictText(a),
    verdictText(b),
  ])
  return `${moved.length} of ${concluded} conclusions moved, and ${undecided.length} only one run could draw:\n${textTable({ head: ['', 'A', 'B'], rows }, width)}`
}
