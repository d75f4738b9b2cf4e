/** The scales and ticks of a plot. Places run from 0 to 1. */
import { parseBytes } from '../../stack/base/size.ts'
import { parseRate, parseTimeMs } from '../../stack/base/units.ts'

/** Least ratio of the ends of a logarithmic axis. */
const LOG_RATIO = { x: 20, y: 100 }

export interface XAxis {
  readonly scale: 'linear' | 'log' | 'ranks' | 'categories'
  place(value: string): number
}

export interface YAxis {
  readonly scale: 'linear' | 'log'
  readonly ticks: readonly number[]
  place(value: number): number
}

const parseFraction = (text: string): number =>
  text.endsWith('%') ? Number(text.slice(0, -1)) / 100 : Number(text)

/** @returns null unless all values are numbers of one kind */
function readerOf(values: readonly string[]): ((text: string) => number) | null {
  const units = new Set(values.map(value => value.replace(/^[\d.]+/, '')))
  const parsers = [parseFraction, parseTimeMs, parseRate, parseBytes]
  if (units.size === 1) parsers.push(Number.parseFloat)
  const readers = parsers.map(parse => (text: string) => (text === '0' ? 0 : parse(text)))
  return readers.find(read => values.every(value => Number.isFinite(read(value)))) ?? null
}

const between = (value: number, low: number, high: number): number =>
  high === low ? 0.5 : (value - low) / (high - low)

export function xAxisOf(values: readonly string[]): XAxis {
  const read = readerOf(values)
  if (read === null)
    return { scale: 'categories', place: value => (values.indexOf(value) + 0.5) / values.length }
  const numbers = [...new Set(values.map(read))].sort((a, b) => a - b)
  const [low, high] = [numbers[0]!, numbers.at(-1)!]
  const positive = numbers.filter(number => number > 0)
  // Values in equal steps, as 1 to 30, ask for a linear axis.
  const isEven = numbers.length > 2 && numbers[1]! - low >= (high - numbers.at(-2)!) / 2
  if (isEven || !(high / positive[0]! >= LOG_RATIO.x))
    return { scale: 'linear', place: value => between(read(value), low, high) }
  // A logarithmic axis has no place for zero.
  if (low <= 0) return { scale: 'ranks', place: value => numbers.indexOf(read(value)) / (numbers.length - 1) }
  return { scale: 'log', place: value => between(Math.log(read(value)), Math.log(low), Math.log(high)) }
}

const steps = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at)

/**
 * @param least - the lowest mean
 * @param most - the highest end of an interval
 * @param unit - the ticks of a linear axis are round multiples of it
 */
export function yAxisOf(least: number, most: number, unit = 1): YAxis {
  if (least > 0 && most / least >= LOG_RATIO.y) {
    const [low, high] = [Math.floor(Math.log10(least)), Math.ceil(Math.log10(most))]
    const place = (value: number): number => (value > 0 ? between(Math.log10(value), low, high) : 0)
    return { scale: 'log', ticks: steps(low, high).map(power => 10 ** power), place }
  }
  const bottom = Math.min(0, least)
  const top = most > bottom ? most : 1
  const rough = (top - bottom) / 6
  const decade = unit * 10 ** Math.floor(Math.log10(rough / unit))
  const step = [1, 2, 5, 10].find(factor => factor * decade >= rough)! * decade
  const ticks = steps(Math.floor(bottom / step), Math.ceil(top / step)).map(count => count * step)
  return { scale: 'linear', ticks, place: value => between(value, ticks[0]!, ticks.at(-1)!) }
}
