/** Gathers rows into plots: one for each figure of each kind of row. */
import { StackError } from '../../stack/base/errors.ts'
import { type FigureStyle, figureStyle } from './figures.ts'
import { RunningMean } from './mean.ts'
import type { SweepPlan } from './plan.ts'
import { fieldOf, type SweepRow } from './rows.ts'

export interface SweepSeries {
  /** Empty for runs that failed as a whole. */
  readonly kind: string
  /** The values of the other variables, as `cc=bbr`. */
  readonly values: string
  readonly flow: string
  /** The file that it is from; null for the sweep's own. */
  readonly sourceFile: string | null
  /** The points of each figure, by the value on the x axis. */
  readonly figures: Map<string, Map<string, RunningMean>>
  /** The values on the x axis at which the verdict of a run has warnings. */
  readonly deviating: Set<string>
  /** The values on the x axis at which a run has unfinished flows. */
  readonly unfinished: Set<string>
  /** The values on the x axis at which unfinished flows left a figure of a run unknown, by figure. */
  readonly unknown: Map<string, Set<string>>
}

export interface SweepPlot {
  readonly kind: string
  readonly figure: string
  readonly style: FigureStyle
}

/** Figures that only some flows have, by their protocol or their end. A flow without any other figure has missed it. */
const OPTIONAL = /\b(retransmits|lostPercent|jitterMs|jainIndex)$|^(completion|delay)\./
/** The figures of a workload with sizes that an unfinished flow can leave unknown. */
const COMPLETION_FIGURES = ['min', 'mean', 'p50', 'p90', 'p99', 'max']
  .map(name => `completion.${name}Ms`)
  .concat('jainIndex')
/** The kinds that results.csv does not have. A row of another file must name them. */
const OTHER_TABLE_KINDS = ['link', 'total']

const hasUnfinished = (row: SweepRow): boolean =>
  ['flows', 'total'].includes(String(row['kind'])) && Number(fieldOf(row, 'unfinished')) > 0

function refuse(message: string, hint: string): never {
  throw new StackError('ERR_BAD_ARGUMENT', message, { hint })
}

export class SweepPlots {
  /** The column on the x axis. */
  readonly x: string
  /** Number of samples of a complete point. */
  readonly seeds: number
  readonly plots: Map<string, SweepPlot> = new Map()
  /** The kinds of requests of which some got no answer. */
  readonly unanswered: Set<string> = new Set()
  /** The names of the workloads whose flows have sizes. Fill it before their rows are added. */
  readonly sized: Set<string> = new Set()
  private readonly values: readonly string[] | undefined
  /** The names of the flows of each kind. */
  private readonly flows = new Map<string, Set<string>>()
  private readonly otherVariables: readonly string[]
  private readonly series = new Map<string, SweepSeries>()

  constructor({ values, seeds }: SweepPlan) {
    const [x = 'flow', ...otherVariables] = Object.keys(values).filter(name => values[name]!.length > 1)
    this.x = x
    this.values = values[x]
    this.seeds = seeds.length
    this.otherVariables = otherVariables
  }

  add(row: SweepRow, isDeviating = false): void {
    const kind = String(row['kind'] ?? '')
    const series = this.seriesFor(kind, row, this.otherVariables, null)
    const x = String(row[this.x])
    if (isDeviating) series.deviating.add(x)
    if (Number(row['answered']) < Number(row['sent'])) this.unanswered.add(kind)
    if ('flow' in row) this.flows.getOrInsert(kind, new Set()).add(String(row['flow']))
    for (const [figure, value] of Object.entries(row))
      if (typeof value === 'number' && figure !== 'seed' && this.plan(kind, figure))
        addSample(series, figure, x, value)
    if (!hasUnfinished(row)) return
    series.unfinished.add(x)
    if (kind !== 'flows' || !this.sized.has(String(row['flow']))) return
    for (const figure of COMPLETION_FIGURES)
      if (!(figure in row) && this.plan(kind, figure)) series.unknown.getOrInsert(figure, new Set()).add(x)
  }

  /** @returns false for a figure that gets no plot */
  private plan(kind: string, figure: string): boolean {
    const name = `${kind}-${figure}`
    const style = this.plots.has(name) ? null : figureStyle(kind, figure)
    if (style !== null) this.plots.set(name, { kind, figure, style })
    return this.plots.has(name)
  }

  /** The value of a row's variable on the x axis, and those of its other variables, as `cc=bbr`. */
  labelsOf(row: SweepRow): [first: string, others: string] {
    return [valuesText(row, this.values ? [this.x] : []), valuesText(row, this.otherVariables)]
  }

  /** The sweep's own values on the x axis, also those whose runs failed. */
  xValuesOf({ kind }: Pick<SweepPlot, 'kind'>): readonly string[] {
    return this.values ?? [...(this.flows.get(kind) ?? [])]
  }

  private meansOf(plot: SweepPlot): number[] {
    return this.seriesOf(plot).flatMap(one =>
      [...pointsOf(one, plot.figure).values()].map(({ mean }) => mean),
    )
  }

  isZero(plot: SweepPlot): boolean {
    const means = this.meansOf(plot)
    return means.length > 0 && means.every(mean => mean === 0)
  }

  /** True if the plot only repeats another one or the lab file: the sum of one event, or the fairness of one flow. */
  isRedundant(plot: SweepPlot): boolean {
    const { kind, figure } = plot
    const events = (this.flows.get('iperf')?.size ?? 0) + (this.flows.get('flows')?.size ?? 0)
    if (kind === 'total' && events < 2 && this.seriesOf(plot).every(({ sourceFile }) => sourceFile === null))
      return true
    if (figure === 'late') return this.meansOf(plot).every(mean => mean === 0)
    if (figure === 'answered') return !this.unanswered.has(kind)
    return figure === 'jainIndex' && this.meansOf(plot).every(mean => mean === 1)
  }

  /** The series with the plot's figure, and those that missed it, so that they are seen to fail. */
  seriesOf({ kind, figure }: Pick<SweepPlot, 'kind' | 'figure'>): SweepSeries[] {
    const all = [...this.series.values()]
    const started = new Set(
      all.filter(one => one.kind !== '' && one.sourceFile === null).map(one => one.values),
    )
    return all.filter(one => {
      if (one.kind !== kind) return one.kind === '' && !started.has(one.values)
      if (one.figures.has(figure) || one.unknown.has(figure)) return true
      return one.sourceFile === null && (one.figures.size === 0 || !OPTIONAL.test(figure))
    })
  }

  /** @throws StackError `ERR_BAD_ARGUMENT` unless the rows of this file have a place on the x axis */
  checkOverlay(file: string, rows: readonly SweepRow[]): void {
    if (this.isBaseline(rows)) return
    if (rows.length === 0 || rows.some(row => !(this.x in row || 'failed' in row)))
      refuse(
        `${file} needs a value of ${this.x} in each row`,
        `give it the columns of results.csv, as "${this.x},bitsPerSecond"`,
      )
  }

  /**
   * Lays the rows of another file over the plots that have their figures.
   * @returns false if no plot has one
   * @throws StackError `ERR_BAD_ARGUMENT` for a figure that is not a number
   */
  addOverlay(file: string, rows: readonly SweepRow[]): boolean {
    const variables = new Set([
      ...this.otherVariables,
      ...variedVariables(rows).filter(name => name !== this.x),
    ])
    const levelAt = this.isBaseline(rows) ? this.values : undefined
    let isUsed = false
    for (const { kind, figure } of this.plots.values())
      for (const row of rows) {
        const cell = row[figure]
        const isOfKind = 'kind' in row ? row['kind'] === kind : !OTHER_TABLE_KINDS.includes(kind)
        if ('failed' in row || !isOfKind) continue
        const isUnknown = cell === undefined && hasUnfinished(row) && COMPLETION_FIGURES.includes(figure)
        if (cell === undefined && !isUnknown) continue
        if (!isUnknown && !Number.isFinite(Number(cell)))
          refuse(
            `${file}: "${cell}" under ${figure} is not a number`,
            'write it without a unit, and repeat the command: finished runs are kept',
          )
        const series = this.seriesFor(kind, row, [...variables], file)
        for (const x of levelAt ?? [String(row[this.x])]) {
          if (hasUnfinished(row)) series.unfinished.add(x)
          if (isUnknown) series.unknown.getOrInsert(figure, new Set()).add(x)
          else addSample(series, figure, x, Number(cell))
        }
        isUsed = true
      }
    return isUsed
  }

  /** True for the table of a sweep that did not set the variable on the x axis. It is drawn as level lines. */
  private isBaseline(rows: readonly SweepRow[]): boolean {
    return (
      this.values !== undefined && rows.length > 0 && rows.every(row => 'seed' in row && !(this.x in row))
    )
  }

  private seriesFor(
    kind: string,
    row: SweepRow,
    variables: readonly string[],
    overlay: string | null,
  ): SweepSeries {
    const values = valuesText(row, variables)
    const flow = this.x === 'flow' ? '' : String(row['flow'] ?? '')
    const key = JSON.stringify([kind, values, flow, overlay])
    if (!this.series.has(key))
      this.series.set(key, {
        kind,
        values,
        flow,
        sourceFile: overlay,
        figures: new Map(),
        deviating: new Set(),
        unfinished: new Set(),
        unknown: new Map(),
      })
    return this.series.get(key)!
  }
}

/** A point is left out if one of its runs has no figure because of unfinished flows: the other runs were faster. */
export function pointsOf({ figures, unknown }: SweepSeries, figure: string): Map<string, RunningMean> {
  return new Map([...(figures.get(figure) ?? [])].filter(([x]) => !unknown.get(figure)?.has(x)))
}

const valuesText = (row: SweepRow, variables: readonly string[]): string =>
  variables.flatMap(name => (name in row ? `${name}=${row[name]}` : [])).join(' ')

/** The variables that another sweep gave several values. Their columns stand before `seed`. */
function variedVariables([first = {}, ...rows]: readonly SweepRow[]): string[] {
  const columns = Object.keys(first)
  const variables = columns.slice(0, Math.max(0, columns.indexOf('seed')))
  return variables.filter(name => rows.some(row => row[name] !== first[name]))
}

function addSample({ figures }: SweepSeries, figure: string, x: string, sample: number): void {
  const points = figures.getOrInsertComputed(figure, () => new Map())
  points.getOrInsertComputed(x, () => new RunningMean()).add(sample)
}
