/** Line plots of one quantity against another: small panels with shared axes, each with a legend. */
import { type AxisOptions, axesMarks, makeAxis } from '../../plot/axis.ts'
import { drawing, element, LINE_HEIGHT, line, textAt, units, wrap } from '../../plot/svg.ts'
import type { Better } from '../harness/figures.ts'
import { axisTitle } from './axis-title.ts'
import { mark, styleOf } from './marks.ts'

interface Series {
  /** Selects the style of the series. */
  readonly id: string
  readonly label: string
  /** Ascending by x. */
  readonly points: readonly {
    readonly x: number
    readonly median: number
    readonly min: number
    readonly max: number
  }[]
}

export interface Panel {
  readonly title: string
  readonly series: readonly Series[]
}

interface LinePlot {
  readonly id: string
  readonly title: string
  readonly panels: readonly Panel[]
  readonly x: { readonly title: string } & AxisOptions
  readonly y: { readonly title: string; readonly better: Better; readonly log: boolean }
}

const WIDTH = 780
const LEFT = 46
const GUTTER = 18
const KEY_CHARACTERS = 17
const KEY_WIDTH = KEY_CHARACTERS * 7.5 + 20
const PANEL_HEIGHT = 210
/** Heights reserved above a panel for its title, and below it for the ticks and axis label. */
const TITLE_HEIGHT = 26
const FOOT = 46
const HEAD = 22
const DESCRIPTION =
  'Marks are medians, upright lines the ranges of the rounds; all panels have the same axes. The table below has the numbers.'

export function linePlot({ id, title, panels, x, y }: LinePlot): string {
  const columns = panels.length === 1 ? 1 : 2
  const width = (WIDTH - GUTTER * (columns - 1)) / columns
  const height = TITLE_HEIGHT + PANEL_HEIGHT + FOOT
  const points = panels.flatMap(({ series }) => series.flatMap(one => one.points))
  const rendered = panels.map((panel, i) => {
    const left = (i % columns) * (width + GUTTER) + LEFT
    const right = left - LEFT + width - KEY_WIDTH
    const top = HEAD + Math.floor(i / columns) * height + TITLE_HEIGHT
    const bottom = top + PANEL_HEIGHT
    const across = makeAxis(
      points.map(point => point.x),
      [left, right],
      x,
    )
    const up = makeAxis(
      points.flatMap(({ min, median, max }) => [min, median, max]),
      [bottom, top],
      y,
    )
    return element(
      'g',
      {},
      textAt(left, top - 12, panel.title, 'start', 'panel-title'),
      ...axesMarks(across, up, [left, right, bottom], x.title),
      ...panel.series.flatMap(series => seriesMarks(series, across.position, up.position)),
      ...keyMarks(panel, right + 16, top),
    )
  })
  const marks = [
    textAt(0, 12, axisTitle(y.title, { isLog: y.log }, y.better), 'start', 'axis-title'),
    ...rendered,
  ]
  const rows = Math.ceil(panels.length / columns)
  return drawing({ id, title, description: DESCRIPTION, width: WIDTH, height: HEAD + rows * height, marks })
}

type ToCoordinate = (value: number) => number

function seriesMarks({ id, points }: Series, across: ToCoordinate, up: ToCoordinate): string[] {
  const style = styleOf(id)
  const path = points.map(({ x, median }) => `${units(across(x))},${units(up(median))}`).join('L')
  return [
    element('path', { d: `M${path}`, class: `line t${style.tone}`, 'stroke-dasharray': style.dash }),
    ...points.flatMap(({ x, median, min, max }) => [
      line(across(x), up(min), across(x), up(max), `whisker t${style.tone}`),
      mark(across(x), up(median), style),
    ]),
  ]
}

function keyMarks({ series }: Panel, left: number, top: number): string[] {
  let y = top
  return series.flatMap(({ id, label }) => {
    const first = y + 4
    const lines = wrap(label, KEY_CHARACTERS)
    y += lines.length * LINE_HEIGHT + 5
    return [
      mark(left, first - 4, styleOf(id)),
      ...lines.map((text, i) =>
        textAt(left + 10, first + i * LINE_HEIGHT, text, 'start', `label t${styleOf(id).tone}`),
      ),
    ]
  })
}
