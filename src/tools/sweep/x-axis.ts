/** The x axis of a sweep's plots, whose values are texts such as `1%`, `20ms` or `cubic`. */
import { parseBytes } from '../../stack/base/text/quantities.ts'
import { parseRate, parseTimeMs } from '../../stack/base/text/units.ts'
import { makeAxis, type PlotAxis } from '../plot/axis.ts'
import { textWidth } from '../plot/svg.ts'

/** Least ratio of the ends of a logarithmic axis. */
const LOG_RATIO = 20

export interface XAxis extends Pick<PlotAxis, 'ticks'> {
  readonly scale: 'linear' | 'log' | 'categories'
  /** Coordinate of its end. Categories lengthen an axis until all their names fit. */
  readonly end: number
  position(value: string): number
}

const parseFraction = (text: string): number =>
  text.endsWith('%') ? Number(text.slice(0, -1)) / 100 : Number(text)

/** @returns null unless all values are numbers of one kind */
function findParser(values: readonly string[]): ((text: string) => number) | null {
  const units = new Set(values.map(value => value.replace(/^-?\d+(\.\d+)?/, '')))
  const parsers = [parseFraction, parseTimeMs, parseRate, parseBytes]
  if (units.size === 1) parsers.push(Number.parseFloat)
  const readers = parsers.map(parse => (text: string) => (text === '0' ? 0 : parse(text)))
  return readers.find(read => values.every(value => Number.isFinite(read(value)))) ?? null
}

function categories(values: readonly string[], from: number, to: number, room: number): XAxis {
  const least = Math.max(room, (to - from) / values.length)
  const step = values.reduce((most, value) => Math.max(most, textWidth(value)), least)
  const position = (value: string): number => from + (values.indexOf(value) + 0.5) * step
  const ticks = values.map(text => ({ at: position(text), text }))
  return { scale: 'categories', end: from + values.length * step, position, ticks }
}

/**
 * @param own - the values that get ticks
 * @param otherValues - further values that need a place
 * @param room - least width of a category
 */
export function makeXAxis(
  own: readonly string[],
  otherValues: readonly string[],
  from: number,
  to: number,
  room = 0,
): XAxis {
  const values = [...new Set([...own, ...otherValues])]
  const read = findParser(values)
  if (read === null) return categories(values, from, to, room)
  const numbers = values.map(read).sort((a, b) => a - b)
  const [low, high] = [numbers[0]!, numbers.at(-1)!]
  const least = numbers.find(number => number > 0) ?? high
  const texts = new Map(own.map(text => [read(text), text]))
  const at = [...texts.keys()].sort((a, b) => a - b)
  // Values in equal steps, as 1 to 30, ask for a linear axis.
  const isEven = at.length > 2 && at[1]! - at[0]! >= (at.at(-1)! - at.at(-2)!) / 2
  const log = !isEven && low >= 0 && high / least >= LOG_RATIO
  const text = (value: number): string => texts.get(value) ?? ''
  const { position, ticks } = makeAxis([low, least, high], [from, to], { log, at, text })
  return { scale: log ? 'log' : 'linear', end: to, position: value => position(read(value)), ticks }
}
