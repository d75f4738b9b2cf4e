/**
 * The plots of `bench copies`, each with the table it was drawn from. Quantities that were not measured are omitted.
 */

import { counted } from '../../../stack/base/text/quantities.ts'
import { formatBytes } from '../../plot/axis.ts'
import type {
  CopiesComparison,
  CopiesFigure,
  CopiesResult,
  CopiesSeries,
  CopiesWorkload,
} from '../copies/copies-result.ts'
import { ARM_TEXTS, armName, isUserArm, WORK_TITLES } from '../copies/copies-steps.ts'
import { figureInfo, figureName, roundsOf } from '../harness/figures.ts'
import { summarizeSamples } from '../harness/statistics.ts'
import { copiesCell, medianCell } from './copies-cells.ts'
import { type DotRow, dotPlot } from './dot-plot.ts'
import { linePlot, type Panel } from './line-plot.ts'
import { digits } from './numbers.ts'
import { type BenchRun, runOf } from './run.ts'
import { type Cell, type ResultTable, ratioCell, scenarioTable, summaryCell, verdictText } from './tables.ts'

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
  { title: 'With a daemon, or without', ids: ['a', 'b', 'g'] },
  { title: 'Three copies, one, or none', ids: ['c', 'd', 'e', 'i'] },
  { title: 'Offload', ids: ['e', 'f', 'p', 'g'] },
  { title: 'Copies in small packets and in large ones', ids: ['p', 'q', 'g', 'h'] },
  { title: "Putnext and the kernel's sockets", ids: ['g', 'own', 'kernel', 'nodenet', 'rawtun'] },
  { title: 'A write that copies, and one that does not', ids: ['write', 'sendOwned'] },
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
  const [throughput, ...others] = BY_ARM.map(([id, title, plotted, reported]) =>
    armFigure(result, run, id, title, plotted, reported),
  )
  const notes = cacheNotes(result)
  return [
    { ...throughput!, tables: throughput!.tables.map(table => ({ ...table, notes })) },
    stepsFigure(result, notes),
    ...workFigures(result),
    ...result.series.map(series => seriesFigure(series)),
    crossoverFigure(result),
    operationsFigure(run),
    copiedFigure(result),
    ...others,
  ].filter(({ tables }) => tables.some(({ rows }) => rows.length > 0))
}

/** The C programs have an easier job than the other arms, which a reader must know to compare them. */
function cacheNotes({ arms }: CopiesResult): string[] {
  const names = arms.filter(({ id }) => id === 'kernel' || id === 'rawtun').map(({ id }) => armName(id))
  const note = `The job is easier in C (${names.join(', ')}): it repeats one cached buffer, and the others send 4 MiB.`
  return names.length === 0 ? [] : [note]
}

const axisFor = (figure: CopiesFigure) => ({ axis: figureName(figure), better: figureInfo(figure).better })

function armFigure(
  { arms }: CopiesResult,
  run: BenchRun,
  id: string,
  title: string,
  plotted: readonly CopiesFigure[],
  reported: readonly CopiesFigure[],
): ReportFigure {
  const scenario = run.scenarios[0]!
  const plots = plotted.flatMap(name => {
    const rows = arms.flatMap((arm): DotRow[] => {
      const rounds = arm.figures[name]?.samples
      return rounds === undefined ? [] : [{ label: armName(arm.id), rounds }]
    })
    const plot = { id: `${id}-${name}`, title: figureName(name), ...axisFor(name), rows }
    return rows.length === 0 ? [] : [dotPlot(plot)]
  })
  const caption = `${title}, messages of ${scenario.name}: medians and ranges`
  return {
    id,
    title,
    plots,
    tables: [{ ...scenarioTable(run, scenario, [...plotted, ...reported]), caption }],
  }
}

const COPIED_BY_PLACE = ['copiedStack', 'copiedEdge', 'copiedIpc', 'copiedIpcKernel', 'copiedKernel'] as const

/** The stack's counters. They would show too few copies for the user's arms, so those are left out. */
function copiedFigure(result: CopiesResult): ReportFigure {
  const builtIn = { ...result, arms: result.arms.filter(({ id }) => !isUserArm(id)) }
  const figure = (plotted: readonly CopiesFigure[], reported: readonly CopiesFigure[]): ReportFigure =>
    armFigure(builtIn, runOf(builtIn), 'copied', 'Bytes copied for each byte delivered', plotted, reported)
  // Results of early releases lack the sum.
  const hasSum = builtIn.arms.some(({ figures }) => 'copiedUser' in figures)
  return { ...figure([], COPIED_BY_PLACE), plots: figure([hasSum ? 'copiedUser' : 'copiedStack'], []).plots }
}

/** Has no plot, because each pair has its own baseline. */
const stepsFigure = ({ comparisons }: CopiesResult, notes: readonly string[]): ReportFigure => ({
  id: 'steps',
  title: 'The variants in pairs',
  plots: [],
  tables: [
    {
      caption:
        'The first variant divided by the second, which is the baseline of its row: medians and intervals',
      head: [
        'pair',
        'throughput (more is better)',
        'the first is',
        'CPU time outside the kernel (less is better)',
      ],
      notes,
      rows: comparisons
        .filter(({ arm }) => !isUserArm(arm))
        .map(({ arm, against, step, ratio, verdict, user }) => [
          `${armName(arm)} over ${armName(against)}: ${step}`,
          ratioCell(ratio),
          verdictText(verdict),
          user === null ? '' : ratioCell(user),
        ]),
    },
  ],
})

/** Plots one quantity against the message size or the number of modules. */
function seriesFigure({ id, title, x, figure, lines }: CopiesSeries): ReportFigure {
  const isSize = x.scale === 'log'
  const xs = [...new Set(lines.flatMap(({ points }) => points.map(point => point.x)))].sort((a, b) => a - b)
  const text = isSize ? formatBytes : String
  const all = lines
    .filter(line => figure !== 'copiedStack' || !isUserArm(line.id))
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
    y: { title: figureName(figure), better: figureInfo(figure).better, log: !isCount },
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
            return found === undefined ? '' : summaryCell(found)
          }),
        ]),
      },
    ],
  }
}

const crossoverFigure = ({ crossover }: CopiesResult): ReportFigure => ({
  id: 'crossover',
  title: 'The write size at which zero copy pays',
  plots: [],
  tables: [
    {
      caption: 'A write that copies, compared with the baseline sendOwned: medians and intervals',
      head: ['size of a message', 'times as much CPU time with a copy', 'a write that does not copy is'],
      rows: (crossover?.ratios ?? []).map(({ bytes, ratio, verdict, isCopied }) => [
        formatBytes(bytes),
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
  const plot = dotPlot({ id, title, axis: 'time of one call, ns', better: 'less', rows })
  return { id, title, plots: [plot], tables: [table] }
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
        dots.push({ label: `${armName(arm.id)}, ${counted(connections, 'connection')}`, rounds })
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
    const caption = `${title}: medians, copies of each byte, and throughput divided by the baseline's`
    const plot = dotPlot({ id, title, ...axisFor('gbitPerSecond'), rows: dots })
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
  'baseline',
  'ratio',
  'verdict',
]

const ARM_FIGURES = ['cpuNsPerByte', 'copiedUser', 'copiedIpcKernel', 'syscallsPerMb', 'p50Us'] as const

/** The main figures of the arms, narrow enough for a terminal. */
export const armsTable = (result: CopiesResult): ResultTable => ({
  caption: 'Sending messages: medians, and copies of each byte',
  head: ['', 'Gbit/s (range)', 'CPU ns/B', 'user copies', 'IPC copies', 'I/O calls/MB', 'round trip µs'],
  notes: cacheNotes(result),
  rows: result.arms.map(arm => [
    armName(arm.id),
    arm.figures.gbitPerSecond ? summaryCell(arm.figures.gbitPerSecond) : 'missing',
    ...ARM_FIGURES.map(name => (name === 'copiedUser' ? copiesCell(result, arm) : medianCell(arm, name))),
  ]),
})
