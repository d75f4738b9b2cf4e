/** Draws one plot of a sweep as an SVG file. */
import { makeAxis, type PlotAxis } from '../plot/axis.ts'
import { element, SHAPES, type TextAnchor, TICK_FONT_SIZE, textAt, units } from '../plot/svg.ts'
import { scaledUnit } from './figures.ts'
import { pointsOf, type SweepPlot, type SweepPlots, type SweepSeries } from './plots.ts'
import { AREA, COLOURS, legendY, SERIES_MAX, sheetSvg, tickNumber } from './sheet.ts'
import { makeXAxis, type XAxis } from './x-axis.ts'

/** Least ratio of the ends of a logarithmic y axis. */
const LOG_RATIO = 100
/** Distance between the error bars of two series, if there is room for it. */
const BAR_STEP = 10
/** Half the width of the ends of an error bar. */
const CAP = 4

interface YAxis extends PlotAxis {
  readonly unit: string
  readonly label: string
}

function makeYAxis({ figure, style }: SweepPlot, series: readonly SweepSeries[]): YAxis {
  let [least, most] = [Number.POSITIVE_INFINITY, 0]
  for (const one of series)
    for (const { mean, margin } of pointsOf(one, figure).values()) {
      least = Math.min(least, mean)
      most = Math.max(most, mean + (margin ?? 0))
    }
  const [unit, size] = scaledUnit(style.unit, most)
  const isBinary = style.unit === 'B'
  const log = !isBinary && least > 0 && most / least >= LOG_RATIO
  const text = (value: number): string => tickNumber(value / size)
  const axis = makeAxis([least, 1.1 * most], [AREA.bottom, AREA.top], { log, text, isBinary })
  return { ...axis, unit, label: `${unit || style.noun}${log ? ' (logarithmic)' : ''}` }
}

/** The x axis, and the distance by which each series stands aside, so that no error bar hides another. */
function layOut(
  own: readonly string[],
  { figure }: SweepPlot,
  series: readonly SweepSeries[],
): { x: XAxis; right: number; shifts: number[]; cap: number } {
  const otherValues = series.flatMap(({ figures, unknown }) => [
    ...(figures.get(figure)?.keys() ?? []),
    ...(unknown.get(figure) ?? []),
  ])
  const withErrorBars = series.filter(
    one => one.unknown.has(figure) || [...pointsOf(one, figure).values()].some(({ margin }) => margin),
  )
  const inset = Math.max(AREA.inset, (withErrorBars.length * BAR_STEP) / 4)
  const x = makeXAxis(own, otherValues, AREA.left + inset, AREA.right - inset, (series.length + 2) * BAR_STEP)
  const positions = [...new Set(own.map(x.position))].sort((a, b) => a - b)
  const gap = positions.reduce(
    (least, at, i) => Math.min(least, at - (positions[i - 1] ?? -Infinity)),
    Infinity,
  )
  const moved = x.scale === 'categories' ? series : withErrorBars
  const step =
    x.scale === 'categories'
      ? Math.max(BAR_STEP, Math.min(24, 60 / moved.length))
      : Math.min(BAR_STEP, Math.min(0.7 * gap, 2 * inset) / moved.length)
  const shifts = series.map(one =>
    moved.includes(one) ? (moved.indexOf(one) - (moved.length - 1) / 2) * step : 0,
  )
  return { x, right: x.end + inset, shifts, cap: moved.length > 1 ? Math.min(CAP, 0.4 * step) : CAP }
}

/** The place of a series in its plot. */
interface SeriesLayout {
  readonly x: XAxis
  readonly y: PlotAxis
  /** Number of its colour and shape. There are seven colours and eight shapes, so no two series look alike. */
  readonly style: number
  /** Its line in the legend, and among the counts of missing runs. */
  readonly row: number
  readonly shift: number
  readonly cap: number
}

/** A sign beside a point, which a note below the plot explains. */
type Annotation = 'short' | 'deviating' | 'unfinished' | 'unknown'

interface RenderedSeries {
  readonly svg: string
  readonly annotations: ReadonlySet<Annotation>
}

function drawSeries(
  all: SweepPlots,
  plot: SweepPlot,
  series: SweepSeries,
  setting: SeriesLayout,
): RenderedSeries {
  const { x, y, style, shift, row, cap } = setting
  const points = pointsOf(series, plot.figure)
  const unknown = series.unknown.get(plot.figure) ?? new Set()
  const isOwn = series.sourceFile === null
  const colour = COLOURS[style % COLOURS.length]!
  const up = (value: number): number => Math.min(AREA.bottom, y.position(value))
  const shape = (left: number, top: number): string =>
    element('path', {
      d: Object.values(SHAPES)[style % Object.keys(SHAPES).length],
      transform: `translate(${units(left)},${units(top)})`,
      fill: isOwn ? colour : '#fff',
    })
  const marks = [shape(AREA.left + 14, legendY(row))]
  const labels: string[] = []
  const annotations = new Set<Annotation>()
  const annotate = (kind: Annotation, left: number, top: number, text: string, anchor: TextAnchor): void => {
    annotations.add(kind)
    labels.push(textAt(left, top, text, anchor, `${kind === 'short' ? 'tick' : 'title'} ${kind}`))
  }
  let path = `M${AREA.left} ${legendY(row)}h28`
  let isJoined = false
  for (const value of [...(isOwn ? all.xValuesOf(plot) : [...points.keys(), ...unknown])].sort(
    (a, b) => x.position(a) - x.position(b),
  )) {
    const [point, at] = [points.get(value), x.position(value) + shift]
    const count = point?.count ?? 0
    if (unknown.has(value)) annotate('unknown', at, AREA.top + 4, '↑', 'middle')
    else if (isOwn && count < all.seeds) {
      const top = AREA.bottom - 4 - row * TICK_FONT_SIZE
      annotate('short', at + 6, top, `${count}/${all.seeds}`, 'start')
    }
    if (point !== undefined) {
      const { mean, margin } = point
      path += `${isJoined ? 'L' : 'M'}${units(at)} ${units(up(mean))}`
      if (margin !== null) {
        const end = `m-${units(cap)} 0h${units(2 * cap)}`
        const d = `M${units(at)} ${units(up(mean - margin))}${end}m-${units(cap)} 0V${units(up(mean + margin))}${end}`
        marks.push(element('path', { d }))
      }
      marks.push(shape(at, up(mean)))
      if (series.deviating.has(value)) annotate('deviating', at + 8, up(mean) - 6, '!', 'start')
      if (series.unfinished.has(value)) annotate('unfinished', at - 5, up(mean), '*', 'end')
    }
    // A value without a result leaves a gap.
    isJoined = point !== undefined && x.scale !== 'categories'
  }
  const curve = element('path', {
    d: path,
    'stroke-width': 1.5,
    'stroke-dasharray': isOwn ? undefined : '6 4',
  })
  const svg =
    element('g', { stroke: colour, fill: 'none' }, curve, ...marks) +
    element('g', { fill: colour }, ...labels)
  return { svg, annotations }
}

/** @param caption - sentences below the legend */
export function plotSvg(all: SweepPlots, plot: SweepPlot, caption: readonly string[]): string {
  const wanted = all.seriesOf(plot)
  const series = wanted.slice(0, SERIES_MAX)
  const { x, right, shifts, cap } = layOut(all.xValuesOf(plot), plot, series)
  const y = makeYAxis(plot, series)
  const hasFlows = plot.kind === 'link' || new Set(series.map(({ flow }) => flow).filter(Boolean)).size > 1
  const names = series.map(({ values, flow }) => `${values} ${hasFlows || values === '' ? flow : ''}`.trim())
  const legend = series.map(
    ({ sourceFile }, row) => [names[row], sourceFile].filter(Boolean).join(', ') || 'measured',
  )
  const rendered = series.map((one, row) => {
    // A series from another file has the colour of the one that it is compared with, unless an earlier file has.
    const isTaken = series
      .slice(0, row)
      .some(({ sourceFile }, i) => sourceFile !== null && names[i] === names[row])
    const style = isTaken ? row : names.indexOf(names[row]!)
    return drawSeries(all, plot, one, { x, y, style, row, shift: shifts[row]!, cap })
  })

  const has = (kind: Annotation): boolean => rendered.some(({ annotations }) => annotations.has(kind))
  const notes = [...caption]
  if (all.unanswered.has(plot.kind) && plot.figure.endsWith('Ms'))
    notes.push('Some requests got no answer; these times are those of the others.')
  if (has('short'))
    notes.push(`A label n/${all.seeds} marks a value at which only n runs measured this figure.`)
  if (has('deviating')) notes.push('A "!" marks a point with a run that deviated.')
  if (has('unfinished')) notes.push('A "*" marks a point with unfinished flows.')
  if (has('unknown'))
    notes.push('An arrow replaces a point that is unknown, because it depends on unfinished flows.')
  if (wanted.length > SERIES_MAX) notes.push(`${wanted.length - SERIES_MAX} more series are not plotted.`)
  const xName = all.x === 'flow' && plot.kind === 'link' ? 'link' : all.x
  return sheetSvg({
    id: `${plot.kind}-${plot.figure}`,
    title: y.unit === '' ? plot.style.title : `${plot.style.title} (${y.unit})`,
    x,
    xLabel: x.scale === 'log' ? `${xName} (logarithmic)` : xName,
    right,
    y,
    yLabel: y.label,
    marks: rendered.map(({ svg }) => svg),
    legend,
    notes,
  })
}
