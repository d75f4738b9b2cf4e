/** The picture of `putnext sim congestion`: a row of four panels for each link. */
import type { ControlComparison, ControlFigures, LinkComparison } from '../../../lab/sim/share/compare.ts'
import { axesMarks, makeAxis, type PlotAxis } from '../../plot/axis.ts'
import { drawing, element, line, textAt, textWidth, units } from '../../plot/svg.ts'
import { mark, nthStyle, type Style } from './marks.ts'
import { PAGE_STYLE } from './page-style.ts'

const MARGIN = 20
const HEAD = 80
const PANEL_HEIGHT = 120
const ROW_HEIGHT = 218
const [DELAY_SPAN, WINDOW_SPAN] = [
  [56, 270],
  [330, 650],
] as const
const BAR_WIDTH = 110
const BAR_COLUMN = 165
const BAR_HEIGHT = 11
/** Factor by which an axis exceeds its largest value. */
const AXIS_HEADROOM = 1.12

type StyledFlow = ControlFigures & { readonly style: Style }

export function congestionPlot({ controls, links, seconds, seed }: ControlComparison): string {
  const barsLeft = WINDOW_SPAN[1] + 50 + Math.max(...controls.map(name => textWidth(name)))
  const [width, height] = [barsLeft + 2 * BAR_COLUMN, HEAD + links.length * ROW_HEIGHT - MARGIN]
  const title = `Congestion controls: ${controls.join(', ')}`
  const description = `${seconds} s of virtual time, seed ${seed}. A mark is the median round trip, and its line ends at the 95th percentile. Up and left is better.`
  const rows = links.map((link, i) => {
    const flows = link.results.map(one => ({ ...one, style: nthStyle(controls.indexOf(one.control)) }))
    return element(
      'g',
      { transform: `translate(0,${HEAD + i * ROW_HEIGHT + 32})` },
      line(MARGIN, -52, width - MARGIN, -52, 'grid'),
      textAt(MARGIN, -32, link.link, 'start', 'panel-title'),
      ...delayPanel(flows),
      ...windowPanel(flows, seconds),
      ...fairnessPanels(controls, link, barsLeft),
    )
  })
  const marks = [
    element('style', {}, PAGE_STYLE),
    element('rect', { width, height, style: 'fill: var(--ground, #fff)' }),
    element('g', { 'font-size': 17 }, textAt(MARGIN, 28, title, 'start', 'panel-title')),
    textAt(MARGIN, 47, description, 'start', 'axis-title'),
    ...rows,
  ]
  return `${drawing({ id: 'congestion', title, description, width, height, marks })}\n`
}

const heading = (left: number, text: string): string => textAt(left, -11, text, 'start', 'axis-title')

const axisUpTo = (values: readonly number[], span: readonly [number, number]): PlotAxis =>
  makeAxis([AXIS_HEADROOM * Math.max(0, ...values)], span)

function delayPanel(flows: readonly StyledFlow[]): string[] {
  const across = axisUpTo(
    flows.map(one => one.rtt95Ms),
    DELAY_SPAN,
  )
  const up = axisUpTo(
    flows.map(one => one.bitsPerSecond / 1e6),
    [PANEL_HEIGHT, 0],
  )
  return [
    heading(DELAY_SPAN[0], 'throughput, Mbit/s'),
    ...axesMarks(across, up, [...DELAY_SPAN, PANEL_HEIGHT], 'round trip, ms'),
    ...flows.flatMap(({ rttMs, rtt95Ms, bitsPerSecond, style }) => {
      const [x, y] = [across.position(rttMs), up.position(bitsPerSecond / 1e6)]
      return [line(x, y, across.position(rtt95Ms), y, `whisker t${style.tone}`), mark(x, y, style)]
    }),
  ]
}

function windowPanel(flows: readonly StyledFlow[], seconds: number): string[] {
  const across = makeAxis([seconds], WINDOW_SPAN)
  const up = axisUpTo(
    flows.map(one => Math.max(...one.windowBytes) / 1_024),
    [PANEL_HEIGHT, 0],
  )
  return [
    heading(WINDOW_SPAN[0], 'congestion window, KiB'),
    ...axesMarks(across, up, [...WINDOW_SPAN, PANEL_HEIGHT], 'time, s'),
    ...flows.map(({ windowBytes, style }) => {
      const points = windowBytes.map((bytes, i) =>
        [across.position(((i + 1) * seconds) / windowBytes.length), up.position(bytes / 1_024)].map(units),
      )
      return element('path', {
        d: `M${points.join('L')}`,
        class: `line t${style.tone}`,
        'stroke-dasharray': style.dash,
      })
    }),
  ]
}

/** The names in front of the bars are the legend of the whole row. */
function fairnessPanels(controls: readonly string[], { results }: LinkComparison, left: number): string[] {
  const right = left + BAR_COLUMN
  const rows = controls.map((name, i) => {
    const [y, style] = [((i + 0.5) * PANEL_HEIGHT) / controls.length, nthStyle(i)]
    const marks = [mark(WINDOW_SPAN[1] + 32, y, style), textAt(WINDOW_SPAN[1] + 42, y + 4, name)]
    const found = results.find(({ control }) => control === name)
    if (found === undefined) marks.push(textAt(left, y + 4, 'failed on this link'))
    else {
      const { together, fairness, shareBesideCubic: share } = found
      marks.push(...bar(left, y, together, fairness.toFixed(2)))
      marks.push(...bar(right, y, [share, 1 - share], `${Math.round(100 * share)} %`))
    }
    return element('g', { class: `t${style.tone}` }, ...marks)
  })
  const half = line(right + BAR_WIDTH / 2, 0, right + BAR_WIDTH / 2, PANEL_HEIGHT, 'equal')
  return [heading(left, "three flows, Jain's index"), heading(right, 'share beside CUBIC'), ...rows, half]
}

/** A bar that is divided in proportion to `parts`, each paler than the one before. */
function bar(left: number, middle: number, parts: readonly number[], label: string): string[] {
  const total = parts.reduce((a, b) => a + b) || 1
  let end = left
  const segments = parts.map((part, i) => {
    const [width, opacity] = [(BAR_WIDTH * part) / total, 1 - (0.8 * i) / (parts.length - 1)]
    end += width
    const box = { x: end - width, y: middle - BAR_HEIGHT / 2, width, height: BAR_HEIGHT }
    return element('rect', { ...box, fill: 'currentColor', opacity })
  })
  return [...segments, textAt(left + BAR_WIDTH + 6, middle + 4, label)]
}
