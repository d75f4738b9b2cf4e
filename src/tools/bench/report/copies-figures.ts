/**
 * The plots of `bench copies`, each with the table it was drawn from. Quantities that were not measured are omitted.
 */

import { bytesText } from '../../plot/axis.ts'
import type {
  CopiesComparison,
  CopiesFigure,
  CopiesResult,
  CopiesSeries,
  CopiesWorkload,
} from '../copies/copies-result.ts'
import { ARM_TEXTS, armName, isUsers, WORK_TITLES } from '../copies/copies-steps.ts'
import { figureName, roundsOf } from '../harness/figures.ts'
import { summarizeSamples } from '../harness/statistics.ts'
import { copiesCell, medianCell } from './copies-cells.ts'
import { type DotRow, dotPlot } from './dot-plot.ts'
import { linePlot, type Panel } from './line-plot.ts'
import { digits } from './numbers.ts'
import { type BenchRun, runOf } from './run.ts'
import { type Cell, cellOf, type ResultTable, ratioCell, scenarioTable, verdictText } from './tables.ts'

export interface ReportFigure {
  /** Unique in the page. Prefixes all ids in the figure's drawings. */
  readonly id: string
  readonly title: string
  /** Plots as SVG markup. */
  readonly plots: readonly string[]
  readonly tables: readonly ResultTable[]
}

/** Small panels that each answer one question. An arm may appear in several. */
const PANELS: readonly { readonly title: string; readonly ids: readonly string[] }[] = [
  { title: 'A process between, or none', ids: ['a', 'b', 'g'] },
  { title: 'Copies, or chains', ids: ['c', 'd', 'e', 'i'] },
  { title: 'Work that the device takes over', ids: ['e', 'f', 'p', 'g'] },
  { title: 'Copies in small packets and in large ones', ids: ['p', 'q', 'g', 'h'] },
  { title: 'Beside the experiment', ids: ['g', 'own', 'kernel', 'nodenet', 'rawtun'] },
  { title: "At the program's edge", ids: ['write', 'sendOwned'] },
]

/** Per-arm figures, grouped by topic. The first ones are plotted. */
const BY_ARM: readonly (readonly [
  id: string,
  title: string,
  drawn: readonly CopiesFigure[],
  told: readonly CopiesFigure[],
])[] = [
  ['throughput', 'Throughput', ['gbitPerSecond'], ['cpuNsPerByte', 'userNsPerByte']],
  ['latency', 'Round trip of one byte', ['p50Us', 'p99Us'], ['p999Us']],
  ['heap', 'The heap and its collector', ['heapBytesPerGb'], ['gcPausesPerGb', 'gcPauseMaxMs']],
  ['syscalls', 'System calls', ['syscallsPerMb'], []],
]

export function copiesFigures(result: CopiesResult): ReportFigure[] {
  const run = runOf(result)
  const [throughput, ...others] = BY_ARM.map(([id, title, drawn, told]) =>
    armFigure(result, run, id, title, drawn, told),
  )
  return [
    throughput!,
    stepsFigure(result),
    ...workFigures(result),
    ...result.series.map(series => seriesFigure(series)),
    crossoverFigure(result),
    operationsFigure(run),
    copiedFigure(result),
    ...others,
  ].filter(({ tables }) => tables.some(({ rows }) => rows.length > 0))
}

function armFigure(
  { arms }: CopiesResult,
  run: BenchRun,
  id: string,
  title: string,
  drawn: readonly CopiesFigure[],
  reported: readonly CopiesFigure[],
): ReportFigure {
  const scenario = run.scenarios[0]!
  const plots = drawn.flatMap(name => {
    const rows = arms.flatMap((arm): DotRow[] => {
      const rounds = arm.figures[name]?.samples
      return rounds === undefined ? [] : [{ label: armName(arm.id), rounds }]
    })
    const plot = { id: `${id}-${name}`, title: figureName(name), axis: figureName(name), rows }
    return rows.length === 0 ? [] : [dotPlot(plot)]
  })
  const caption = `${title}, messages of ${scenario.name}: medians and ranges`
  return { id, title, plots, tables: [{ ...scenarioTable(run, scenario, [...drawn, ...reported]), caption }] }
}

const COPIED_BY_PLACE = ['copiedStack', 'copiedEdge', 'copiedIpc', 'copiedIpcKernel', 'copiedKernel'] as const

/** The stack's counters. They would show too few copies for the user's arms, so those are left out. */
function copiedFigure(result: CopiesResult): ReportFigure {
  const builtIn = { ...result, arms: result.arms.filter(({ id }) => !isUsers(id)) }
  const figure = (drawn: readonly CopiesFigure[], told: readonly CopiesFigure[]): ReportFigure =>
    armFigure(builtIn, runOf(builtIn), 'copied', 'Bytes copied for each byte delivered', drawn, told)
  // Results of early releases lack the sum.
  const hasSum = builtIn.arms.some(({ figures }) => 'copiedUser' in figures)
  return { ...figure([], COPIED_BY_PLACE), plots: figure([hasSum ? 'copiedUser' : 'copiedStack'], []).plots }
}

function stepsFigure({ comparisons }: CopiesResult): ReportFigure {
  const reported = comparisons
    .filter(({ arm }) => !isUsers(arm))
    .map(one => ({
      ...one,
      label: `${armName(one.arm)} over ${armName(one.against)}: ${one.step}`,
    }))
  const id = 'steps'
  const title = 'The gain of each step'
  const axis = 'throughput of the first over the second, in the same round'
  const rows = reported.map(({ label, ratio }) => ({ label, rounds: ratio.samples }))
  return {
    id,
    title,
    plots: rows.length === 0 ? [] : [dotPlot({ id, title, axis, rows, isRatio: true })],
    tables: [
      {
        caption: `${title}: ratios by round, medians and intervals`,
        head: ['step', 'throughput', 'verdict', 'processor time per byte, outside the kernel'],
        rows: reported.map(({ label, ratio, verdict, user }) => [
          label,
          ratioCell(ratio),
          verdictText(verdict),
          user === null ? '' : ratioCell(user),
        ]),
      },
    ],
  }
}

/** Plots one quantity against the message size or the number of modules. */
function seriesFigure({ id, title, x, figure, lines }: CopiesSeries): ReportFigure {
  const isSize = x.scale === 'log'
  const xs = [...new Set(lines.flatMap(({ points }) => points.map(point => point.x)))].sort((a, b) => a - b)
  const text = isSize ? bytesText : String
  const all = lines
    .filter(line => figure !== 'copiedStack' || !isUsers(line.id))
    .map(line => ({
      id: line.id,
      label: line.id in ARM_TEXTS ? armName(line.id) : line.title,
      points: line.points.flatMap(point => {
        const samples = point.y.samples.filter(Number.isFinite)
        return samples.length === 0 ? [] : [{ x: point.x, ...summarizeSamples(samples) }]
      }),
    }))
  const panels: Panel[] = isSize
    ? PANELS.flatMap(({ title: question, ids }) => {
        const series = ids.flatMap(arm => all.filter(line => line.id === arm))
        // Skip panels with fewer than two lines to compare.
        return series.length < 2 ? [] : [{ title: question, series }]
      })
    : [{ title: 'Modules that do nothing', series: all }]
  const isCount = figure === 'copiedStack' || !isSize
  const plot = {
    id,
    title,
    panels,
    x: { title: x.title, log: isSize, at: xs, text },
    y: { title: figureName(figure), log: !isCount },
  }
  return {
    id,
    title: title.charAt(0).toUpperCase() + title.slice(1),
    plots: panels.length === 0 || xs.length < 2 ? [] : [linePlot(plot)],
    tables: [
      {
        caption: `${figureName(figure)}: medians and ranges`,
        head: ['', ...xs.map(text)],
        rows: all.map(({ label, points }) => [
          label,
          ...xs.map(at => {
            const found = points.find(point => point.x === at)
            return found === undefined ? '' : cellOf(found)
          }),
        ]),
      },
    ],
  }
}

const crossoverFigure = ({ crossover }: CopiesResult): ReportFigure => ({
  id: 'crossover',
  title: 'Where copying wins, and where it does not',
  plots: [],
  tables: [
    {
      caption: 'Time per byte with a copy over time per byte without, by round: medians and intervals',
      head: ['size of a message', 'ratio', 'a write that does not copy is'],
      rows: (crossover?.ratios ?? []).map(({ bytes, ratio, verdict, isCopied }) => [
        bytesText(bytes),
        ratioCell(ratio),
        isCopied ? 'not possible: TCP copies writes of this size' : verdictText(verdict),
      ]),
    },
  ],
})

function operationsFigure(run: BenchRun): ReportFigure {
  const calls = run.scenarios.find(({ name }) => name === 'calls')
  const id = 'operations'
  const title = 'The cost of a call on a message'
  if (calls === undefined) return { id, title, plots: [], tables: [] }
  const rows = calls.arms.map(({ name }) => ({
    label: name,
    rounds: roundsOf(run.figures, 'calls', name, 'nanoseconds') ?? [],
  }))
  const table = { ...scenarioTable(run, calls), caption: `${title}: medians and ranges` }
  return { id, title, plots: [dotPlot({ id, title, axis: 'nanoseconds a call', rows })], tables: [table] }
}

export const missingTexts = ({ missing }: CopiesResult): string[] =>
  missing.map(({ id, reason }) => `Not measured: ${armName(id)}: ${reason}`)

type WorkArm = CopiesWorkload['arms'][number]

function workVerdict({ verdict }: CopiesComparison, { figures }: WorkArm): string {
  if (verdict !== 'copied') return verdictText(verdict)
  return `no gain: Linux copied ${digits(figures.copiedAfterAll?.median ?? Number.NaN)} % of the sends`
}

/** One figure for each kind of work. */
export function workFigures(result: CopiesResult): ReportFigure[] {
  const { workloads = [] } = result
  return Object.entries(WORK_TITLES).flatMap(([id, title]) => {
    const dots: DotRow[] = []
    const rows: Cell[][] = []
    for (const { arms, comparisons, connections } of workloads.filter(({ work }) => work === id))
      for (const arm of arms) {
        const label = `${armName(arm.id)} × ${connections}`
        const found = comparisons.find(one => one.arm === arm.id)
        const rounds = arm.figures.gbitPerSecond?.samples ?? []
        dots.push({ label, rounds })
        rows.push([
          label,
          ...WORK_FIGURES.map(name =>
            name === 'copiedUser' ? copiesCell(result, arm) : medianCell(arm, name),
          ),
          ...(found
            ? [armName(found.against), ratioCell(found.ratio), workVerdict(found, arm)]
            : ['', '', '']),
        ])
      }
    if (rows.length === 0) return []
    const caption = `${title}: medians, copies of each byte, and ratios of throughput with their intervals`
    const plot = dotPlot({ id, title, axis: figureName('gbitPerSecond'), rows: dots })
    return [{ id, title, plots: [plot], tables: [{ caption, head: WORK_HEAD, rows }] }]
  })
}

const WORK_FIGURES = ['gbitPerSecond', 'cpuNsPerByte', 'copiedUser', 'copiedKernel'] as const
const WORK_HEAD = [
  'arm × connections',
  'Gbit/s',
  'CPU ns/B',
  'user copies',
  'kernel copies',
  'over',
  'ratio',
  'verdict',
]

const ARM_FIGURES = ['cpuNsPerByte', 'copiedUser', 'copiedIpcKernel', 'syscallsPerMb', 'p50Us'] as const

/** The main figures of the arms, narrow enough for a terminal. */
export const armsTable = (result: CopiesResult): ResultTable => ({
  caption: 'Sending messages: medians, and copies of each byte',
  head: ['', 'Gbit/s (range)', 'CPU ns/B', 'user copies', 'IPC copies', 'I/O calls/MB', 'round trip µs'],
  rows: result.arms.map(arm => [
    armName(arm.id),
    arm.figures.gbitPerSecond ? cellOf(arm.figures.gbitPerSecond) : 'missing',
    ...ARM_FIGURES.map(name => (name === 'copiedUser' ? copiesCell(result, arm) : medianCell(arm, name))),
  ]),
})
