/** Draws a plot as SVG, with the units and colours of the web UI's charts. */
import { bitsText, bytesText, msText } from '../timeline/figures.ts'
import { type XAxis, xAxisOf, type YAxis, yAxisOf } from './axes.ts'
import type { SweepPlot, SweepPlots, SweepSeries } from './plots.ts'

const SERIES_MAX = 28
const COLOURS = ['#0b5fc4', '#b81f2d', '#136c3a', '#8a5300', '#6d3fc0', '#086b73', '#a82572']
/** Paths around a point. With the colours they tell all series apart, and the first few also in grey. */
const MARKERS = ['m-3-3h6v6h-6z', 'm0-4.5l4.5 4.5-4.5 4.5-4.5-4.5z', 'm0-4l4 7h-8z', 'm0 4l4-7h-8z']
/** Sizes in pixels. */
const WIDTH = 640
const AREA = { left: 90, right: 620, top: 40, bottom: 320, inset: 24 }
const LINE_HEIGHT = 18
const LETTER_WIDTH = 7

export const escapeXml = (text: string): string => text.replace(/[&<>"]/g, sign => `&#${sign.charCodeAt(0)};`)

const label = (x: number, y: number, text: string, attributes = ''): string =>
  `<text x="${x}" y="${y}" ${attributes}>${escapeXml(text)}</text>`

const pixel = (place: number, from: number, to: number): number =>
  Math.round(10 * (from + Math.min(1, Math.max(0, place)) * (to - from))) / 10
const xPixel = (axis: XAxis, value: string): number =>
  pixel(axis.place(value), AREA.left + AREA.inset, AREA.right - AREA.inset)
const yPixel = (axis: YAxis, value: number): number => pixel(axis.place(value), AREA.bottom, AREA.top)

function unitOf({ kind, figure }: SweepPlot): (value: number) => string {
  if (/bitsPerSecond$/i.test(figure)) return bitsText
  if (figure.endsWith('Ms')) return msText
  if (/bytes$/i.test(figure) || (kind === 'iperf' && /\b(sent|received)$/.test(figure))) return bytesText
  return value => String(Number(value.toPrecision(4)))
}

function yAxisFor(series: readonly SweepSeries[], isBytes: boolean): YAxis {
  let [least, most] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]
  for (const { points } of series)
    for (const { mean, margin } of points.values()) {
      least = Math.min(least, mean)
      most = Math.max(most, mean + (margin ?? 0))
    }
  return yAxisOf(least, most, isBytes && most >= 1 ? 1_024 ** Math.floor(Math.log2(most) / 10) : 1)
}

function drawGrid(x: XAxis, xValues: readonly string[], y: YAxis, text: (value: number) => string): string[] {
  const parts = y.ticks.flatMap(tick => [
    `<path d="M${AREA.left} ${yPixel(y, tick)}H${AREA.right}" stroke="#ddd"/>`,
    label(AREA.left - 8, yPixel(y, tick) + 4, text(tick), 'text-anchor="end"'),
  ])
  let freeFrom = 0
  for (const value of xValues.toSorted((a, b) => x.place(a) - x.place(b))) {
    const [at, half] = [xPixel(x, value), ((value.length + 1) * LETTER_WIDTH) / 2]
    // Numbers that would overlap are left out. A category cannot be inferred, so it moves down a line.
    const isCrowded = at - half < freeFrom
    if (isCrowded && x.scale !== 'categories') continue
    if (!isCrowded) freeFrom = at + half
    parts.push(`<path d="M${at} ${AREA.top}V${AREA.bottom + 4}" stroke="#ddd"/>`)
    parts.push(label(at, AREA.bottom + (isCrowded ? 31 : 18), value, 'text-anchor="middle"'))
  }
  return parts
}

interface SeriesLook {
  readonly name: string
  /** Number of its colour and marker. */
  readonly style: number
  /** Pixels by which it stands aside, so that the intervals of a category do not hide each other. */
  readonly shift: number
  readonly legendY: number
}

function drawSeries(series: SweepSeries, look: SeriesLook, x: XAxis, y: YAxis, xValues: string[]): string {
  const [colour, marker] = [COLOURS[look.style % COLOURS.length], MARKERS[look.style % MARKERS.length]]
  const isOwn = series.beside === null
  const values = (isOwn ? xValues : [...series.points.keys()]).toSorted((a, b) => x.place(a) - x.place(b))
  let [line, bars, markers] = [
    `M${AREA.left} ${look.legendY}h28`,
    '',
    `M${AREA.left + 14} ${look.legendY}${marker}`,
  ]
  let isJoined = false
  for (const value of values) {
    const point = series.points.get(value)
    if (point !== undefined) {
      const { mean, margin } = point
      const at = xPixel(x, value) + look.shift
      line += `${isJoined ? 'L' : 'M'}${at} ${yPixel(y, mean)}`
      markers += `M${at} ${yPixel(y, mean)}${marker}`
      if (margin !== null)
        bars += `M${at} ${yPixel(y, mean - margin)}m-4 0h8m-4 0V${yPixel(y, mean + margin)}m-4 0h8`
    }
    // A value without a result leaves a gap.
    isJoined = point !== undefined && x.scale !== 'categories'
  }
  return [
    `<g stroke="${colour}" fill="none">`,
    `<path d="${line}" stroke-width="1.5"${isOwn ? '' : ' stroke-dasharray="6 4"'}/>`,
    `<path d="${bars}"/><path d="${markers}" fill="${isOwn ? colour : '#fff'}"/></g>`,
    label(AREA.left + 36, look.legendY + 4, look.name),
  ].join('')
}

const SCALE_NOTES = { log: ' (logarithmic)', ranks: ' (not to scale)', linear: '', categories: '' }

/** @param caption - lines below the legend */
export function plotSvg(all: SweepPlots, plot: SweepPlot, caption: readonly string[]): string {
  const series = [...plot.series.values()].slice(0, SERIES_MAX)
  const xValues = [...all.xValues]
  const allValues = [...new Set([...xValues, ...series.flatMap(({ points }) => [...points.keys()])])]
  const text = unitOf(plot)
  const [x, y] = [xAxisOf(allValues), yAxisFor(series, text === bytesText)]
  const hasFlows = new Set(series.map(({ flow }) => flow).filter(Boolean)).size > 1
  const names = series.map(({ values, flow }) => `${values} ${hasFlows || values === '' ? flow : ''}`.trim())
  const lineY = (line: number): number => AREA.bottom + 66 + line * LINE_HEIGHT
  const drawn = series.map((one, at) => {
    const name = [names[at], one.beside].filter(Boolean).join(', ') || 'measured'
    const shift =
      x.scale === 'categories' ? (at - (series.length - 1) / 2) * Math.min(10, 60 / series.length) : 0
    // A series from another file has the colour of the one that it is compared with.
    return drawSeries(
      one,
      { name, style: names.indexOf(names[at]!), shift, legendY: lineY(at) },
      x,
      y,
      xValues,
    )
  })
  const hidden = plot.series.size - series.length
  const notes = hidden > 0 ? [...caption, `${hidden} more series are not drawn.`] : caption
  const height = lineY(series.length + notes.length) + 4
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="12">`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    label(AREA.left, 24, `${plot.kind}: ${plot.figure}${SCALE_NOTES[y.scale]}`, 'font-weight="bold"'),
    ...drawGrid(x, x.scale === 'categories' ? allValues : xValues, y, text),
    label(
      (AREA.left + AREA.right) / 2,
      AREA.bottom + 46,
      all.x + SCALE_NOTES[x.scale],
      'text-anchor="middle"',
    ),
    ...drawn,
    ...notes.map((note, at) => label(AREA.left, lineY(series.length + at) + 8, note, 'fill="#535f6d"')),
    '</svg>\n',
  ].join('\n')
}
