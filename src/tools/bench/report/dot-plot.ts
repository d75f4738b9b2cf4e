/** Plots one quantity per arm: a dot for each round, a line for the range, and a labelled mark for the median. */

import { makeAxis } from '../../plot/axis.ts'
import { drawing, element, LINE_HEIGHT, line, textAt, textWidth, wrap } from '../../plot/svg.ts'
import type { Better } from '../harness/figures.ts'
import { median } from '../harness/statistics.ts'
import { axisTitle } from './axis-title.ts'
import { mark, PLAIN } from './marks.ts'
import { digits } from './numbers.ts'

export interface DotRow {
  readonly label: string
  readonly rounds: readonly number[]
  /** Words that stand in place of the median's number. */
  readonly verdict?: string
}

interface DotPlot {
  readonly id: string
  readonly title: string
  /** Label of the axis, with its unit. */
  readonly axis: string
  readonly rows: readonly DotRow[]
  readonly better: Better
  /** Name of the one variant that all rows are divided by. The axis is then logarithmic, with 1 marked. */
  readonly baseline?: string
}

const WIDTH = 780
const ROW_PADDING = 9
const HEAD = 8
const FOOT = 70
const LEGEND_STEP = 140
const GAP = 14
const LABEL_CHARACTERS = 42
const DESCRIPTION = 'Each dot is a round, the mark is the median, the line is the range.'

export function dotPlot({ id, title, axis: axisLabel, rows, better, baseline }: DotPlot): string {
  const isRatio = baseline !== undefined
  const top = isRatio ? HEAD + 2 * LINE_HEIGHT : HEAD
  let bottom = top
  const placed = rows.map(row => {
    const rounds = row.rounds.filter(Number.isFinite)
    const lines = wrap(row.label, LABEL_CHARACTERS)
    const height = lines.length * LINE_HEIGHT + ROW_PADDING
    bottom += height
    const middle = rounds.length === 0 ? Number.NaN : median(rounds)
    return {
      ...row,
      rounds,
      lines,
      middle,
      number: row.verdict ?? digits(middle) + (isRatio ? ' ×' : ''),
      y: bottom - height / 2,
    }
  })
  bottom += 4
  const left = Math.max(...placed.flatMap(({ lines }) => lines.map(text => textWidth(text)))) + GAP
  const right = WIDTH - Math.max(...placed.map(row => textWidth(row.number))) - GAP
  const values = placed.flatMap(row => row.rounds)
  const span = [left + 4, right - 10] as const
  const axis = isRatio ? makeAxis([...values, 0.5, 2], span, { log: true }) : makeAxis(values, span)
  const marks = [
    ...(isRatio ? [textAt(0, LINE_HEIGHT, `Baseline: ${baseline}`, 'start', 'panel-title')] : []),
    ...axis.ticks.flatMap(({ at, text }) => [
      line(at, top - 4, at, bottom, 'grid'),
      ...(text === '' ? [] : [textAt(at, bottom + 16, text, 'middle', 'tick')]),
    ]),
    ...(isRatio ? [line(axis.position(1), top - 4, axis.position(1), bottom, 'equal')] : []),
    line(left, bottom, right, bottom, 'axis'),
    textAt((left + right) / 2, bottom + 36, axisTitle(axisLabel, axis, better), 'middle', 'axis-title'),
    element('g', { class: 'legend' }, ...legend(bottom + FOOT - 10, isRatio)),
    ...placed.flatMap(row => {
      const first = row.y - ((row.lines.length - 1) * LINE_HEIGHT) / 2 + 4
      const positions = row.rounds.map(axis.position)
      const label = row.lines.map((text, i) =>
        textAt(left - GAP, first + i * LINE_HEIGHT, text, 'end', 'label'),
      )
      const shapes =
        positions.length === 0
          ? []
          : [
              line(Math.min(...positions), row.y, Math.max(...positions), row.y, 'whisker t0'),
              ...positions.map(x => dot(x, row.y)),
              mark(axis.position(row.middle), row.y, PLAIN),
            ]
      return [...label, textAt(WIDTH, row.y + 4, row.number, 'end', 'value'), ...shapes]
    }),
  ]
  return drawing({ id, title, description: DESCRIPTION, width: WIDTH, height: bottom + FOOT, marks })
}

const dot = (cx: number, cy: number): string => element('circle', { cx, cy, r: 2.2, class: 'round t0' })

function legend(y: number, isRatio: boolean): string[] {
  const entries: [text: string, draw: (x: number) => string][] = [
    ['median', x => mark(x, y, PLAIN)],
    ['one round', x => dot(x, y)],
    ['range of rounds', x => line(x - 8, y, x + 8, y, 'whisker t0')],
  ]
  if (isRatio) entries.push(['the baseline', x => line(x, y - 7, x, y + 7, 'equal')])
  return entries.flatMap(([text, draw], i) => {
    const x = WIDTH - (entries.length - i) * LEGEND_STEP
    return [draw(x), textAt(x + GAP, y + 4, text, 'start', 'tick')]
  })
}
