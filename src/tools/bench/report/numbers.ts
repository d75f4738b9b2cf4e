/** Number formatting for reports: three significant digits, so that columns are easy to scan. */

const DIGITS = 3

/** Formats as `0`, `0.0821`, `2.70`, `113` or `3,190`. Integers get no decimals; non-finite values become `?`. */
export function digits(value: number): string {
  if (!Number.isFinite(value)) return '?'
  const size = Math.abs(value)
  if (size >= 1_000) return Number(value.toPrecision(DIGITS)).toLocaleString('en')
  // Drop floating-point noise beyond the ninth digit.
  const rounded = Number(value.toPrecision(9))
  if (Number.isInteger(rounded)) return String(rounded)
  return size < 1e-4 ? value.toExponential(DIGITS - 1) : value.toPrecision(DIGITS)
}

/** Formats a range as `12.3 to 14.0`, or as `12.3` if both ends round to the same text. */
export function formatRange(min: number, max: number): string {
  const [low, high] = [digits(min), digits(max)]
  return isSamePrinted(min, max) ? low : `${low} to ${high}`
}

/** Whether two values are equal to the printed precision: `1` and `1.00`. */
const isSamePrinted = (one: number, other: number): boolean =>
  Number.isFinite(one) &&
  Number.isFinite(other) &&
  Number(one.toPrecision(DIGITS)) === Number(other.toPrecision(DIGITS))

/** Formats a range for a narrow column: `12.3–14.0`. Empty if both ends round to the same text. */
export function narrowRange(min: number, max: number): string {
  if (isSamePrinted(min, max)) return ''
  return min < 0 ? formatRange(min, max) : `${digits(min)}–${digits(max)}`
}
