/**
 * The chart of how much longer a transfer takes than with a baseline. Its rows cannot have different baselines: callers
 * name variants, and only this file divides.
 */
import { classifyRatios } from '../copies/copies-report.ts'
import type { CopiesArm } from '../copies/copies-result.ts'
import { compareCommon, type Ratio } from '../harness/statistics.ts'
import { dotPlot } from './dot-plot.ts'
import { ratioCell, textTable, verdictText } from './tables.ts'

type MeasuredArm = Pick<CopiesArm, 'id' | 'figures'>

interface Variant {
  readonly id: string
  readonly label: string
}

export interface SlowdownChart {
  readonly baseline: Variant
  /** The ratio is the time of a row's transfer, divided by the baseline's. */
  readonly rows: readonly (Variant & { readonly ratio: Ratio })[]
}

const BAR_CHARACTERS = 40
const AXIS_LABEL = 'How many times as long the transfer takes as with the baseline'

export const throughputOf = (arms: readonly MeasuredArm[], id: string): readonly number[] | undefined =>
  arms.find(arm => arm.id === id)?.figures.gbitPerSecond?.samples

/** @param variants - each with all `arms` that ran its load. One that lacks its own rounds or the baseline's is left out. */
export function slowdownChart(
  baseline: Variant,
  variants: readonly (Variant & { readonly arms: readonly MeasuredArm[] })[],
): SlowdownChart {
  const rows = variants.flatMap(({ id, label, arms }) => {
    const [own, base] = [throughputOf(arms, id), throughputOf(arms, baseline.id)]
    return own === undefined || base === undefined ? [] : [{ id, label, ratio: compareCommon(base, own) }]
  })
  return { baseline, rows }
}

/** Whether the rounds leave open which of the two takes longer. */
const isNoise = ({ samples }: Ratio): boolean => classifyRatios(samples) === 'unclear'
const INCONCLUSIVE = verdictText('unclear')

/** @param id - unique in the page */
export const slowdownPlot = ({ baseline, rows }: SlowdownChart, id: string): string =>
  dotPlot({
    id,
    title: AXIS_LABEL,
    axis: 'times as long as the baseline',
    better: 'less',
    baseline: baseline.label,
    rows: rows.map(({ label, ratio }) => ({
      label,
      rounds: ratio.samples,
      ...(isNoise(ratio) && { verdict: INCONCLUSIVE }),
    })),
  })

export function slowdownText({ baseline, rows }: SlowdownChart, columns: number): string {
  if (rows.length === 0) return ''
  const most = Math.max(1, ...rows.map(({ ratio }) => (isNoise(ratio) ? 1 : ratio.medianOfRatios)))
  // With whole characters for the baseline, rounding cannot hide what a row adds to it.
  const unit = Math.floor(BAR_CHARACTERS / most) || BAR_CHARACTERS / most
  const width = (times: number): number => Math.max(1, Math.round(times * unit))
  const cells = rows.map(({ label, ratio }) => {
    const bar = '░'.repeat(width(Math.min(1, ratio.medianOfRatios))).padEnd(width(ratio.medianOfRatios), '█')
    return [label, ratioCell(ratio), (isNoise(ratio) ? INCONCLUSIVE : bar).padEnd(BAR_CHARACTERS)]
  })
  const brackets = rows.some(({ ratio }) => ratio.interval) ? '   ( ) the 95 % confidence interval' : ''
  const table = textTable({ head: ['', '', ''], rows: cells }, columns)
  return `Baseline: ${baseline.label}\n${AXIS_LABEL}:${table}\n░ the baseline's time   █ the time added${brackets}`
}
