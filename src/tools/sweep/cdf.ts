/** The distribution of completion times: one curve for each combination and workload, with all seeds pooled. */
import { counted } from '../../stack/base/text/quantities.ts'
import { makeAxis, type PlotAxis } from '../plot/axis.ts'
import { element, units } from '../plot/svg.ts'
import { AREA, COLOURS, legendY, SERIES_MAX, sheetSvg, tickNumber } from './sheet.ts'

export const CDF_NAME = 'flows-completion-cdf'
/** Significant digits of a time. Times that agree in them share a counter, which bounds the memory. */
const DIGITS = 3
/** Least ratio of the ends of a logarithmic x axis. */
const LOG_RATIO = 20
const DASHES = [undefined, '7 4', '2 3', '9 3 2 3']

interface Curve {
  /** The value of the first variable, as `n=8`. */
  readonly first: string
  /** The values of the other variables. */
  readonly others: string
  readonly workload: string
  readonly counts: Map<number, number>
  flows: number
  unfinished: number
}

export class CompletionCurves {
  readonly curves: Map<string, Curve> = new Map()
  /** The keys of the curves beyond the limit. */
  readonly omitted: Set<string> = new Set()

  /** @param timesMs - null for an unfinished flow */
  add(first: string, otherLabels: string, workload: string, timesMs: readonly (number | null)[]): void {
    const key = JSON.stringify([first, otherLabels, workload])
    if (!this.curves.has(key) && this.curves.size < SERIES_MAX)
      this.curves.set(key, {
        first,
        others: otherLabels,
        workload,
        counts: new Map(),
        flows: 0,
        unfinished: 0,
      })
    const curve = this.curves.get(key)
    if (curve === undefined) {
      this.omitted.add(key)
      return
    }
    curve.flows += timesMs.length
    for (const ms of timesMs) {
      if (ms === null) curve.unfinished++
      else {
        const rounded = Number(ms.toPrecision(DIGITS))
        curve.counts.set(rounded, (curve.counts.get(rounded) ?? 0) + 1)
      }
    }
  }
}

/** Steps that fall on the same unit of the x axis are drawn as one. */
function stepsOf({ counts, flows }: Curve, x: PlotAxis, y: PlotAxis): string {
  const heights = new Map<number, number>()
  let done = 0
  for (const [ms, count] of [...counts].sort(([a], [b]) => a - b)) {
    done += count
    heights.set(Math.round(x.position(ms)), y.position(done / flows))
  }
  const [start = AREA.left] = heights.keys()
  const steps = [...heights].map(([at, height]) => `H${at}V${units(height)}`)
  return `M${start} ${AREA.bottom}${steps.join('')}H${AREA.right}`
}

/** If they suffice, colours stand for the first variable and dashes for the rest. */
function assignStyles(curves: readonly Curve[]): (readonly [colour: number, dash: number])[] {
  const restOf = ({ others, workload }: Curve): string => `${others} ${workload}`
  const [firsts, rests] = [[...new Set(curves.map(({ first }) => first))], [...new Set(curves.map(restOf))]]
  const fits = firsts.length > 1 && firsts.length <= COLOURS.length && rests.length <= DASHES.length
  return curves.map((curve, row) =>
    fits
      ? [firsts.indexOf(curve.first), rests.indexOf(restOf(curve))]
      : [row % COLOURS.length, Math.floor(row / COLOURS.length)],
  )
}

/** @param caption - sentences below the legend */
export function cdfSvg(all: CompletionCurves, caption: readonly string[]): string {
  const curves = [...all.curves.values()]
  let [least, most] = [Number.POSITIVE_INFINITY, 0]
  for (const { counts } of curves)
    for (const ms of counts.keys()) [least, most] = [Math.min(least, ms), Math.max(most, ms)]
  const log = least > 0 && most / least >= LOG_RATIO
  const x = makeAxis([least, 1.05 * most], [AREA.left, AREA.right], { log, text: tickNumber })
  const y = makeAxis([0, 1], [AREA.bottom, AREA.top], { log: false })
  const hasWorkloads = new Set(curves.map(({ workload }) => workload)).size > 1
  const legend = curves.map(({ first, others, workload, flows, unfinished }) => {
    const name = [first, others, hasWorkloads && workload].filter(Boolean).join(' ') || workload
    return `${name} (${counted(flows, 'flow')}${unfinished > 0 ? `, ${unfinished} unfinished` : ''})`
  })
  const marks = assignStyles(curves).map(([colour, dash], row) =>
    element('path', {
      d: `M${AREA.left} ${legendY(row)}h28${stepsOf(curves[row]!, x, y)}`,
      fill: 'none',
      stroke: COLOURS[colour],
      'stroke-width': 1.5,
      'stroke-dasharray': DASHES[dash],
    }),
  )
  const notes = [...caption]
  if (curves.some(({ unfinished }) => unfinished > 0))
    notes.push('A curve with unfinished flows ends below 1.')
  if (all.omitted.size > 0) notes.push(`Not plotted: ${counted(all.omitted.size, 'more curve')}.`)
  return sheetSvg({
    id: CDF_NAME,
    title: 'Distribution of flow completion times (CDF)',
    x,
    xLabel: `Flow completion time (ms${log ? ', logarithmic' : ''})`,
    right: AREA.right,
    y,
    yLabel: 'Share of flows',
    marks,
    legend,
    notes,
  })
}
