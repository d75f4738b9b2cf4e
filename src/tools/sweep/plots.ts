/** Gathers rows into plots: one for each figure of each kind of flow. */
import { StackError } from '../../stack/base/errors.ts'
import { RunningMean } from './mean.ts'
import type { SweepPlan } from './plan.ts'
import type { SweepRow } from './rows.ts'

export interface SweepSeries {
  /** The values of the other variables, as `cc=bbr`. */
  readonly values: string
  readonly flow: string
  /** The file that it is from; null for the sweep's own. */
  readonly beside: string | null
  /** By the value on the x axis. */
  readonly points: Map<string, RunningMean>
}

export interface SweepPlot {
  readonly kind: string
  readonly figure: string
  readonly series: Map<string, SweepSeries>
}

export class SweepPlots {
  /** The column on the x axis. */
  readonly x: string
  /** The sweep's own values on that axis, also those whose runs failed. */
  readonly xValues: Set<string>
  readonly plots: Map<string, SweepPlot> = new Map()
  private readonly others: readonly string[]

  constructor({ values }: Pick<SweepPlan, 'values'>) {
    const [x = 'flow', ...others] = Object.keys(values).filter(name => values[name]!.length > 1)
    this.x = x
    this.xValues = new Set(values[x])
    this.others = others
  }

  add(row: SweepRow): void {
    const kind = String(row['kind'])
    if (this.x in row) this.xValues.add(String(row[this.x]))
    for (const [figure, value] of Object.entries(row)) {
      if (typeof value !== 'number' || figure === 'seed') continue
      const name = `${kind}-${figure}`
      if (!this.plots.has(name)) this.plots.set(name, { kind, figure, series: new Map() })
      this.addSample(this.plots.get(name)!, row, value, null)
    }
  }

  /** @throws StackError `ERR_BAD_ARGUMENT` unless the rows of this file have a place on the x axis */
  checkBeside(file: string, rows: readonly SweepRow[]): void {
    if (rows.length === 0 || rows.some(row => !(this.x in row || 'failed' in row)))
      throw new StackError('ERR_BAD_ARGUMENT', `${file} needs a value of ${this.x} in each row`, {
        hint: `give it the columns of results.csv, as "${this.x},bitsPerSecond"`,
      })
  }

  /**
   * Lays the rows of another file over the plots that have their figures.
   * @returns false if no plot has one
   * @throws StackError `ERR_BAD_ARGUMENT` for a figure that is not a number
   */
  addBeside(file: string, rows: readonly SweepRow[]): boolean {
    let isUsed = false
    for (const plot of this.plots.values())
      for (const row of rows) {
        const cell = row[plot.figure]
        if (cell === undefined || 'failed' in row || (row['kind'] ?? plot.kind) !== plot.kind) continue
        if (!Number.isFinite(Number(cell)))
          throw new StackError(
            'ERR_BAD_ARGUMENT',
            `${file}: "${cell}" under ${plot.figure} is not a number`,
            {
              hint: 'write it without a unit, and repeat the command: finished runs are kept',
            },
          )
        this.addSample(plot, row, Number(cell), file)
        isUsed = true
      }
    return isUsed
  }

  private addSample({ series }: SweepPlot, row: SweepRow, sample: number, beside: string | null): void {
    const values = this.others.flatMap(name => (name in row ? `${name}=${row[name]}` : [])).join(' ')
    const flow = this.x === 'flow' ? '' : String(row['flow'] ?? '')
    const key = JSON.stringify([values, flow, beside])
    if (!series.has(key)) series.set(key, { values, flow, beside, points: new Map() })
    const { points } = series.get(key)!
    const x = String(row[this.x])
    if (!points.has(x)) points.set(x, new RunningMean())
    points.get(x)!.add(sample)
  }
}
