/** Axis scales and ticks. A log axis that must show 0 gets a separate position for it. */
import { BINARY_UNITS, formatInUnits } from '../../stack/base/text/quantities.ts'
import { line, TICK_FONT_SIZE, textAt, textWidth } from './svg.ts'

interface Tick {
  readonly at: number
  /** Label. Empty for an unlabelled tick. */
  readonly text: string
}

export interface PlotAxis {
  /** Maps a value to a coordinate. */
  readonly position: (value: number) => number
  readonly ticks: readonly Tick[]
  readonly isLog: boolean
}

export interface AxisOptions {
  /** Use a log scale. Default: only if a linear scale would hide the small values. */
  readonly log?: boolean
  /** Tick values. Default: round numbers. */
  readonly at?: readonly number[]
  /** Round numbers on a linear axis are powers of two, as for bytes. */
  readonly isBinary?: boolean
  readonly text?: (value: number) => string
}

/** Start and end coordinates of an axis. On a vertical axis the start is the larger. */
type Span = readonly [number, number]

const LOG_RATIO = 30
/** Gap between 0 and the smallest value on a log axis, in drawing units. */
const ZERO_GAP = 30
const TEXT_GAP = 8
const TICKS_MAX = 6
/** Range of usable magnitudes. Outside it, rounding to a tick value gives infinity or 0. */
const MAGNITUDES = [1e-300, 1e300] as const
const KIBI = 1024

/** Formats a size as `64 B`, `4 KiB` or `1 MiB`. */
export const formatBytes = (bytes: number): string =>
  formatInUnits(bytes, KIBI, BINARY_UNITS.slice(0, 3), formatTick).replace(' ', '\u00a0')

export function makeAxis(given: readonly number[], span: Span, options: AxisOptions = {}): PlotAxis {
  const values = given.filter(value => Number.isFinite(value) && Math.abs(value) <= MAGNITUDES[1])
  const positive = values.filter(value => value >= MAGNITUDES[0])
  const isWide = Math.max(...positive) / Math.min(...positive) > LOG_RATIO
  const isLog = positive.length > 0 && (options.log ?? (isWide && values.every(value => value >= 0)))
  const { text = formatTick, at } = options
  const hasZero = positive.length < values.length
  const axis = isLog ? logAxis(positive, hasZero, span, at) : linearAxis(values, span, options)
  const ticks = axis.steps.map(value => ({ at: axis.position(value), text: text(value) }))
  return { position: axis.position, ticks: thinTicks(ticks, span), isLog }
}

interface Scale {
  readonly position: (value: number) => number
  /** Values of the ticks. */
  readonly steps: readonly number[]
}

/** A linear scale that includes 0 and ends at the extreme values. */
function linearAxis(values: readonly number[], [from, to]: Span, { at, isBinary }: AxisOptions): Scale {
  const low = Math.min(0, ...values)
  const high = Math.max(0, ...values) || (low < 0 ? 0 : 1)
  const steps = at ?? roundTicks(low, high, TICKS_MAX, isBinary)
  return { position: value => from + ((value - low) / (high - low)) * (to - from), steps }
}

/** Round numbers in equal steps, which divide the range into at most `parts`. */
export function roundTicks(low: number, high: number, parts: number, isBinary = false): number[] {
  const rough = (high - low) / parts
  const step = isBinary
    ? 2 ** Math.max(0, Math.ceil(Math.log2(rough)))
    : roundSteps(rough, rough).find(value => value >= rough)!
  const first = Math.ceil(low / step)
  const count = Math.floor(high / step + 1e-9) - first + 1
  return Array.from({ length: count }, (_, i) => Number(((first + i) * step).toPrecision(12)))
}

/** A log scale. Zero and negative values (noise around 0) go at the start, followed by a gap. */
function logAxis(
  values: readonly number[],
  hasZero: boolean,
  [from, to]: Span,
  at: readonly number[] | undefined,
): Scale {
  const [least, most] = [Math.min(...values), Math.max(...values)]
  const all = roundSteps(least, most)
  const low = at === undefined ? all.findLast(step => step <= least)! : least
  // One value alone still needs an axis.
  const high = Math.max(at === undefined ? all.find(step => step >= most)! : most, low * 2)
  const start = hasZero ? from + Math.sign(to - from) * ZERO_GAP : from
  const scale = (to - start) / Math.log(high / low)
  const steps = at ?? all.filter(step => step >= low && step <= high)
  return {
    position: value => (value > 0 ? start + Math.log(value / low) * scale : from),
    steps: hasZero ? [0, ...steps] : steps,
  }
}

/** The steps 1, 2, 5, 10, … that cover the range from `low` to `high`. */
function roundSteps(low: number, high: number): number[] {
  const [first, last] = [low, high].map(value => Math.floor(Math.log10(value))) as [number, number]
  return Array.from({ length: last - first + 2 }, (_, i) => first + i).flatMap(power =>
    [1, 2, 5].map(digit => Number(`${digit}e${power}`)),
  )
}

/**
 * Blanks labels that would overlap; 0 and powers of ten have priority. On a vertical axis each label takes one line.
 */
function thinTicks(ticks: readonly Tick[], [from, to]: Span): Tick[] {
  const labelSize = ({ text }: Tick): number =>
    (to < from ? TICK_FONT_SIZE : textWidth(text, TICK_FONT_SIZE)) + TEXT_GAP
  const isMajor = ({ text }: Tick): boolean => /^[0.,]*1?[0.,]*(\u00a0[kM]| \S+)?$/.test(text)
  const labelled: Tick[] = []
  for (const tick of [...ticks.filter(isMajor), ...ticks.filter(one => !isMajor(one))])
    if (labelled.every(other => Math.abs(other.at - tick.at) >= (labelSize(other) + labelSize(tick)) / 2))
      labelled.push(tick)
  return ticks.map(tick => (labelled.includes(tick) ? tick : { at: tick.at, text: '' }))
}

/** A short tick label: `0.5`, `500`, `20 k`, `3 M`. Exact values are printed beside the marks. */
function formatTick(value: number): string {
  const size = Math.abs(value)
  const short = (one: number): string =>
    Number(one.toPrecision(3)).toLocaleString('en', { maximumFractionDigits: 9 })
  if (size < 10_000) return short(value)
  return size < 1e6 ? `${short(value / 1e3)}\u00a0k` : `${short(value / 1e6)}\u00a0M`
}

/** The grid, the ticks of both axes, and the title of the horizontal one. */
export function axesMarks(
  across: Pick<PlotAxis, 'ticks'>,
  up: PlotAxis,
  [left, right, bottom]: readonly [number, number, number],
  title: string,
): string[] {
  return [
    ...up.ticks.flatMap(({ at, text }) => [
      line(left, at, right, at, 'grid'),
      ...(text === '' ? [] : [textAt(left - 7, at + 4, text, 'end', 'tick')]),
    ]),
    line(left, bottom, right, bottom, 'axis'),
    ...across.ticks.flatMap(({ at, text }) => [
      line(at, bottom, at, bottom + 4, 'axis'),
      ...(text === '' ? [] : [textAt(at, bottom + 18, text, 'middle', 'tick')]),
    ]),
    textAt((left + right) / 2, bottom + 36, title, 'middle', 'axis-title'),
  ]
}
