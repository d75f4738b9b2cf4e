/** Draws one chart with uPlot. */
import type UPlot from 'uplot'
import { roundTicks } from '../../plot/axis.ts'
import type { PlotsReply } from '../../timeline/connection-api-types.ts'
import { bytesText } from '../format.ts'
import { seekTime } from '../timeline/steps.ts'
import type { ChartContent, Curve } from './charts.ts'
import { pointedSeconds, zoomTo } from './state.ts'

/** Room on the left and on the right of the curves, in rem. */
export const MARGINS = { left: 5.4, right: 1.2 }
/** A shorter drag is a click, in pixels. */
const DRAG_MIN = 6

export interface ChartProps {
  readonly chart: ChartContent
  readonly answer: PlotsReply
  readonly hasTimeAxis: boolean
}

/** A canvas understands neither variables nor `light-dark()`, so an element resolves them. */
function colourIn(host: HTMLElement, name: string): string {
  host.style.color = `var(--${name})`
  return getComputedStyle(host).color
}

function drawMarks(plot: UPlot, { marks = [], shape, colour }: Curve): void {
  const { ctx, bbox } = plot
  const arm = 3 * devicePixelRatio
  const path = new Path2D()
  const line = (x: number, y: number, toX: number, toY: number): void => {
    path.moveTo(x, y)
    path.lineTo(toX, toY)
  }
  for (const [seconds, from, to] of marks) {
    const [x, y] = [plot.valToPos(seconds, 'x', true), plot.valToPos(from, 'y', true)]
    if (x < bbox.left || x > bbox.left + bbox.width) continue
    if (shape === 'bar') line(x, y, x, Math.min(y - 3 * arm, plot.valToPos(to, 'y', true)))
    else for (const side of [-arm, arm]) line(x - arm, y - side, x + arm, y + side)
  }
  ctx.save()
  ctx.strokeStyle = colourIn(plot.root, colour)
  ctx.lineWidth = arm / 2
  ctx.stroke(path)
  ctx.restore()
}

/** uPlot swallows the click that ends a drag. All charts share one cursor, and only that under the pointer has an event. */
const POINTER_HOOKS: UPlot.Hooks.Arrays = {
  init: [
    plot => plot.over.addEventListener('click', event => seekTime(plot.posToVal(event.offsetX, 'x'), -1)),
  ],
  setCursor: [
    plot => {
      const { left = -1, event } = plot.cursor
      if (event) pointedSeconds.value = left < 0 ? null : plot.posToVal(left, 'x')
    },
  ],
  setSelect: [
    plot => {
      const { left, width } = plot.select
      if (width >= DRAG_MIN) zoomTo(plot.posToVal(left, 'x'), plot.posToVal(left + width, 'x'))
      plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false)
    },
  ],
}

export const dataOf = ({ chart, answer }: ChartProps): UPlot.AlignedData =>
  [answer.seconds, ...chart.curves.map(curve => curve.values)] as UPlot.AlignedData

/** @param latest - returns the properties of the latest rendering */
export function optionsOf(host: HTMLElement, latest: () => ChartProps): UPlot.Options {
  const { chart, hasTimeAxis } = latest()
  const { fontSize, fontFamily } = getComputedStyle(document.documentElement)
  const rem = Number.parseFloat(fontSize)
  const parts = (pixels: number, remEach: number): number =>
    Math.max(1, pixels / devicePixelRatio / (remEach * rem))
  const axis = (text: (value: number) => string): UPlot.Axis => ({
    font: `${Math.round(0.8 * rem)}px ${fontFamily}`,
    stroke: colourIn(host, 'muted'),
    grid: { stroke: colourIn(host, 'grid'), width: 1 },
    ticks: { show: false },
    values: (_, ticks) => ticks.map(text),
  })
  const seriesOf = ({ colour, shape, marks }: Curve): UPlot.Series => ({
    show: marks === undefined,
    stroke: colourIn(host, colour),
    width: 1.5,
    points: { show: false },
    ...(shape === 'dashed' && { dash: [6 * devicePixelRatio, 4 * devicePixelRatio] }),
    ...(shape === 'area' && { fill: `color-mix(in srgb, ${colourIn(host, colour)} 14%, transparent)` }),
  })
  return {
    width: host.clientWidth,
    height: host.clientHeight,
    padding: [rem / 2, MARGINS.right * rem, hasTimeAxis ? 0 : rem / 2, 0],
    legend: { show: false },
    cursor: {
      y: false,
      points: { show: false },
      sync: { key: 'time' },
      drag: { setScale: false, dist: DRAG_MIN },
    },
    scales: {
      x: { time: false, range: () => [...latest().answer.span] },
      y: { range: (_, __, max) => [0, 1.1 * Math.min(max, latest().chart.ceiling || max) || 1] },
    },
    axes: [
      {
        ...axis(seconds => (hasTimeAxis ? `${seconds} s` : '')),
        size: hasTimeAxis ? 1.6 * rem : 0,
        splits: (plot, _, low, high) => roundTicks(low, high, parts(plot.bbox.width, 5)),
      },
      {
        ...axis(chart.curves.length > 0 ? chart.text : () => ''),
        size: MARGINS.left * rem,
        splits: (plot, _, low, high) =>
          roundTicks(low, high, parts(plot.bbox.height, 1.3), chart.text === bytesText),
      },
    ],
    series: [{}, ...chart.curves.map(seriesOf)],
    hooks: {
      ...POINTER_HOOKS,
      draw: [
        plot => {
          for (const curve of latest().chart.curves) if (curve.marks) drawMarks(plot, curve)
        },
      ],
    },
  }
}
