/** The parts that all plots of a sweep have: a title, axes, a legend, and notes below it. */
import { axesMarks, type PlotAxis } from '../plot/axis.ts'
import {
  drawing,
  element,
  escapeText,
  FONT_SIZE,
  LINE_HEIGHT,
  TICK_FONT_SIZE,
  textAt,
  textWidth,
  wrap,
} from '../plot/svg.ts'

export const SERIES_MAX = 28
/** The light colours of the web UI. */
export const COLOURS = ['#0b5fc4', '#b81f2d', '#136c3a', '#8a5300', '#6d3fc0', '#086b73', '#a82572']
export const AREA = { left: 90, right: 620, top: 48, bottom: 328, inset: 20 }
const NOTE_CHARACTERS = 80
/** Without variables, which programs that convert SVG to PDF do not know. */
const STYLE = `.plot{font-family:sans-serif;font-size:${FONT_SIZE}px}.tick{font-size:${TICK_FONT_SIZE}px}
.grid{stroke:#ddd}.axis{stroke:#000}.title,.short{font-weight:bold}.note{fill:#535f6d}
.unknown,.unfinished{font-size:20px}`

export interface PlotSheet {
  readonly id: string
  readonly title: string
  readonly x: Pick<PlotAxis, 'ticks'>
  readonly xLabel: string
  /** Coordinate of the end of the x axis. */
  readonly right: number
  readonly y: PlotAxis
  readonly yLabel: string
  /** The series, each with its sample in the legend. */
  readonly marks: readonly string[]
  readonly legend: readonly string[]
  readonly notes: readonly string[]
}

/** Coordinate of a line of the legend. */
export const legendY = (row: number): number => AREA.bottom + 60 + row * LINE_HEIGHT

export const tickNumber = (value: number): string =>
  Number(value.toPrecision(4)).toLocaleString('en', { maximumFractionDigits: 9 })

export function sheetSvg(sheet: PlotSheet): string {
  const { id, title, right, legend, notes } = sheet
  const lines = notes.flatMap(note => wrap(note, NOTE_CHARACTERS))
  const ends = [AREA.right, right].map(end => end + AREA.inset)
  const width = Math.max(...ends, ...legend.map(name => AREA.left + 36 + textWidth(name)))
  const height = legendY(legend.length + lines.length) + 8
  const upright = `translate(24,${(AREA.top + AREA.bottom) / 2}) rotate(-90)`
  const marks = [
    element('style', {}, STYLE),
    element('rect', { width, height, fill: '#fff' }),
    textAt(AREA.left, 24, title, 'start', 'title'),
    element('text', { transform: upright, 'text-anchor': 'middle' }, escapeText(sheet.yLabel)),
    ...axesMarks(sheet.x, sheet.y, [AREA.left, right, AREA.bottom], sheet.xLabel),
    ...sheet.marks,
    ...legend.map((name, row) => textAt(AREA.left + 36, legendY(row) + 4, name)),
    ...lines.map((text, row) => textAt(AREA.left, legendY(legend.length + row) + 10, text, 'start', 'note')),
  ]
  return `${drawing({ id, title, description: notes.join(' '), width, height, marks, isFixed: true })}\n`
}
