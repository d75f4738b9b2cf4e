/** Gathers rows into plots: one for each figure of each kind of flow. */
import { StackError } from '../../stack/base/errors.ts'
import { RunningMean } from './mean.ts'
import type { SweepPlan } from './plan.ts'
import type { SweepRow } from './rows.ts'

export interface SweepSeries {
  /** Empty for runs that failed as a whole. */
  readonly kind: string
  /** The values of the other variables, as `cc=bbr`. */
  readonly values: string
  readonly flow: string
  /** The file that it is from; null for the sweep's own. */
  readonly beside: string | null
  /** The points of each figure, by the value on the x axis. */
  readonly figures: Map<string, Map<string, RunningMean>>
  /** The values on the x axis at which the verdict of a run has warnings. */
  readonly deviating: Set<string>
}

export interface SweepPlot {
  readonly kind: string
  readonly figure: string
}

/** Figures that only TCP or only UDP has. A flow without any other figure has missed it. */
const OF_ONE_PROTOCOL = /\b(retransmits|lostPercent|jitterMs)$/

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
  private readonly values: readonly string[] | undefined
  /** The kind of each flow, by its name. */
  private readonly kinds = new Map<string, string>()
  private readonly others: readonly string[]
  private readonly series = new Map<string, SweepSeries>()

  constructor({ values, seeds }: SweepPlan) {
    const [x = 'flow', ...others] = Object.keys(values).filter(name => values[name]!.length > 1)
    this.x = x
    this.values = values[x]
    this.seeds = seeds.length
    this.others = others
  }

  add(row: SweepRow, isDeviating = false): void {
    const kind = String(row['kind'] ?? '')
    const series = this.seriesFor(kind, row, this.others, null)
    if (isDeviating) series.deviating.add(String(row[this.x]))
    if (Number(row['answered']) < Number(row['sent'])) this.unanswered.add(kind)
    if ('flow' in row) this.kinds.set(String(row['flow']), kind)
    for (const [figure, value] of Object.entries(row)) {
      if (typeof value !== 'number' || figure === 'seed') continue
      this.plots.set(`${kind}-${figure}`, { kind, figure })
      addSample(series, figure, String(row[this.x]), value)
    }
  }

  /** The sweep's own values on the x axis, also those whose runs failed. */
  xValuesOf({ kind }: SweepPlot): readonly string[] {
    return this.values ?? [...this.kinds.keys()].filter(flow => this.kinds.get(flow) === kind)
  }

  /** The series with the plot's figure, and those that missed it, so that they are seen to fail. */
  seriesOf({ kind, figure }: SweepPlot): SweepSeries[] {
    const all = [...this.series.values()]
    const started = new Set(all.filter(one => one.kind !== '' && one.beside === null).map(one => one.values))
    return all.filter(one => {
      if (one.kind !== kind) return one.kind === '' && !started.has(one.values)
      if (one.figures.has(figure)) return true
      return one.beside === null && (one.figures.size === 0 || !OF_ONE_PROTOCOL.test(figure))
    })
  }

  /** @throws StackError `ERR_BAD_ARGUMENT` unless the rows of this file have a place on the x axis */
  checkBeside(file: string, rows: readonly SweepRow[]): void {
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
  addBeside(file: string, rows: readonly SweepRow[]): boolean {
    const variables = new Set([...this.others, ...variedIn(rows).filter(name => name !== this.x)])
    const levelAt = this.isBaseline(rows) ? this.values : undefined
    let isUsed = false
    for (const { kind, figure } of this.plots.values())
      for (const row of rows) {
        const cell = row[figure]
        if (cell === undefined || 'failed' in row || (row['kind'] ?? kind) !== kind) continue
        if (!Number.isFinite(Number(cell)))
          refuse(
            `${file}: "${cell}" under ${figure} is not a number`,
            'write it without a unit, and repeat the command: finished runs are kept',
          )
        const series = this.seriesFor(kind, row, [...variables], file)
        for (const x of levelAt ?? [String(row[this.x])]) addSample(series, figure, x, Number(cell))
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
    beside: string | null,
  ): SweepSeries {
    const values = variables.flatMap(name => (name in row ? `${name}=${row[name]}` : [])).join(' ')
    const flow = this.x === 'flow' ? '' : String(row['flow'] ?? '')
    const key = JSON.stringify([kind, values, flow, beside])
    if (!this.series.has(key))
      this.series.set(key, { kind, values, flow, beside, figures: new Map(), deviating: new Set() })
    return this.series.get(key)!
  }
}

/** The variables that another sweep gave several values. Their columns stand before `seed`. */
function variedIn([first = {}, ...rows]: readonly SweepRow[]): string[] {
  const columns = Object.keys(first)
  const variables = columns.slice(0, Math.max(0, columns.indexOf('seed')))
  return variables.filter(name => rows.some(row => row[name] !== first[name]))
}

function addSample({ figures }: SweepSeries, figure: string, x: string, sample: number): void {
  if (!figures.has(figure)) figures.set(figure, new Map())
  const points = figures.get(figure)!
  if (!points.has(x)) points.set(x, new RunningMean())
  points.get(x)!.add(sample)
}
