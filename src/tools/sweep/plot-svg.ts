/** Draws one plot of a sweep as an SVG file. */
import { bytesText } from '../../stack/base/text/size.ts'
import { axesMarks, axisOf, type PlotAxis } from '../plot/axis.ts'
import {
  drawing,
  element,
  FONT_SIZE,
  LINE_HEIGHT,
  SHAPES,
  TICK_FONT_SIZE,
  textAt,
  textWidth,
  units,
  wrap,
} from '../plot/svg.ts'
import { bitsText, msText } from '../timeline/figures.ts'
import type { SweepPlot, SweepPlots, SweepSeries } from './plots.ts'
import { type XAxis, xAxisOf } from './x-axis.ts'

const SERIES_MAX = 28
/** The light colours of the web UI. There are eight shapes, so no two series look alike. */
export const COLOURS = ['#0b5fc4', '#b81f2d', '#136c3a', '#8a5300', '#6d3fc0', '#086b73', '#a82572']
const AREA = { left: 90, right: 620, top: 48, bottom: 328, inset: 20 }
const NOTE_CHARACTERS = 80
/** Least ratio of the ends of a logarithmic y axis. */
const LOG_RATIO = 100
/** Without variables, which programs that convert SVG to PDF do not know. */
const STYLE = `.plot{font-family:sans-serif;font-size:${FONT_SIZE}px}.tick{font-size:${TICK_FONT_SIZE}px}
.grid{stroke:#ddd}.axis{stroke:#000}.title,.short{font-weight:bold}.note{fill:#535f6d}`

function unitOf({ kind, figure }: SweepPlot): (value: number) => string {
  if (/bitsPerSecond$/i.test(figure)) return bitsText
  if (figure.endsWith('Ms')) return msText
  if (kind === 'iperf' && /\b(sent|received)$/.test(figure)) return bytesText
  return value => String(Number(value.toPrecision(4)))
}

function yAxisOf(plot: SweepPlot, series: readonly SweepSeries[]): PlotAxis & { readonly log: boolean } {
  let [least, most] = [Number.POSITIVE_INFINITY, 0]
  for (const { figures } of series)
    for (const { mean, margin } of figures.get(plot.figure)?.values() ?? []) {
      least = Math.min(least, mean)
      most = Math.max(most, mean + (margin ?? 0))
    }
  const text = unitOf(plot)
  const isBinary = text === bytesText
  const log = !isBinary && least > 0 && most / least >= LOG_RATIO
  return { ...axisOf([least, 1.1 * most], [AREA.bottom, AREA.top], { log, text, isBinary }), log }
}

/** The place of a series in its plot. */
interface Setting {
  readonly x: XAxis
  readonly y: PlotAxis
  /** Number of its colour and shape. */
  readonly style: number
  /** Its line in the legend, and among the counts of missing runs. */
  readonly row: number
  /** Distance by which it stands aside, so that the intervals of a category do not hide each other. */
  readonly shift: number
  readonly legendY: number
}

function seriesMarks(all: SweepPlots, plot: SweepPlot, series: SweepSeries, setting: Setting): string {
  const { x, y, style, shift, legendY } = setting
  const points = series.figures.get(plot.figure)
  const isOwn = series.beside === null
  const colour = COLOURS[style % COLOURS.length]!
  const up = (value: number): number => Math.min(AREA.bottom, y.place(value))
  const shape = (left: number, top: number): string =>
    element('path', {
      d: Object.values(SHAPES)[style % Object.keys(SHAPES).length],
      transform: `translate(${units(left)},${units(top)})`,
      fill: isOwn ? colour : '#fff',
    })
  const marks = [shape(AREA.left + 14, legendY)]
  const counts: string[] = []
  let path = `M${AREA.left} ${legendY}h28`
  let isJoined = false
  for (const value of [...(isOwn ? all.xValuesOf(plot) : points!.keys())].sort(
    (a, b) => x.place(a) - x.place(b),
  )) {
    const [point, at] = [points?.get(value), x.place(value) + shift]
    const count = point?.count ?? 0
    if (isOwn && count < all.seeds) {
      const top = AREA.bottom - 4 - setting.row * TICK_FONT_SIZE
      counts.push(textAt(at + 6, top, `${count}/${all.seeds}`, 'start', 'tick short'))
    }
    if (point !== undefined) {
      const { mean, margin } = point
      path += `${isJoined ? 'L' : 'M'}${units(at)} ${units(up(mean))}`
      if (margin !== null) {
        const d = `M${units(at)} ${units(up(mean - margin))}m-4 0h8m-4 0V${units(up(mean + margin))}m-4 0h8`
        marks.push(element('path', { d }))
      }
      marks.push(shape(at, up(mean)))
      if (series.deviating.has(value))
        counts.push(textAt(at + 8, up(mean) - 6, '!', 'start', 'title deviating'))
    }
    // A value without a result leaves a gap.
    isJoined = point !== undefined && x.scale !== 'categories'
  }
  const curve = element('path', {
    d: path,
    'stroke-width': 1.5,
    'stroke-dasharray': isOwn ? undefined : '6 4',
  })
  return (
    element('g', { stroke: colour, fill: 'none' }, curve, ...marks) +
    element('g', { fill: colour }, ...counts)
  )
}

/** @param caption - sentences below the legend */
export function plotSvg(all: SweepPlots, plot: SweepPlot, caption: readonly string[]): string {
  const wanted = all.seriesOf(plot)
  const series = wanted.slice(0, SERIES_MAX)
  const others = series.flatMap(({ figures }) => [...(figures.get(plot.figure)?.keys() ?? [])])
  const x = xAxisOf(all.xValuesOf(plot), others, AREA.left + AREA.inset, AREA.right - AREA.inset)
  const y = yAxisOf(plot, series)
  const hasFlows = new Set(series.map(({ flow }) => flow).filter(Boolean)).size > 1
  const names = series.map(({ values, flow }) => `${values} ${hasFlows || values === '' ? flow : ''}`.trim())
  const legend = series.map(
    ({ beside }, row) => [names[row], beside].filter(Boolean).join(', ') || 'measured',
  )
  const lineY = (row: number): number => AREA.bottom + 60 + row * LINE_HEIGHT
  const spread = x.scale === 'categories' ? Math.min(24, 60 / series.length) : 0
  const drawn = series.map((one, row) => {
    // A series from another file has the colour of the one that it is compared with, unless an earlier file has.
    const isTaken = series.slice(0, row).some(({ beside }, i) => beside !== null && names[i] === names[row])
    const style = isTaken ? row : names.indexOf(names[row]!)
    const shift = (row - (series.length - 1) / 2) * spread
    return seriesMarks(all, plot, one, { x, y, style, row, shift, legendY: lineY(row) })
  })

  const notes = [...caption]
  if (all.unanswered.has(plot.kind) && plot.figure.endsWith('Ms'))
    notes.push('Some requests got no answer; these times are those of the others.')
  if (drawn.some(marks => marks.includes('tick short')))
    notes.push(`A label n/${all.seeds} marks a value at which only n runs measured this figure.`)
  if (drawn.some(marks => marks.includes('title deviating')))
    notes.push('A "!" marks a point with a run that deviated.')
  if (wanted.length > SERIES_MAX) notes.push(`${wanted.length - SERIES_MAX} more series are not plotted.`)
  const lines = notes.flatMap(note => wrap(note, NOTE_CHARACTERS))
  const right = x.end + AREA.inset
  const width = Math.max(right + AREA.inset, ...legend.map(name => AREA.left + 36 + textWidth(name)))
  const height = lineY(series.length + lines.length) + 8
  const title = `${plot.kind}: ${plot.figure}${y.log ? ' (logarithmic)' : ''}`
  const marks = [
    element('style', {}, STYLE),
    element('rect', { width, height, fill: '#fff' }),
    textAt(AREA.left, 24, title, 'start', 'title'),
    ...axesMarks(x, y, [AREA.left, right, AREA.bottom], x.scale === 'log' ? `${all.x} (logarithmic)` : all.x),
    ...drawn,
    ...legend.map((name, row) => textAt(AREA.left + 36, lineY(row) + 4, name)),
    ...lines.map((text, row) => textAt(AREA.left, lineY(series.length + row) + 10, text, 'start', 'note')),
  ]
  const id = `${plot.kind}-${plot.figure}`
  return `${drawing({ id, title, description: notes.join(' '), width, height, marks, isFixed: true })}\n`
}
