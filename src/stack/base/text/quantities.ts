/** Counts, sizes and dates as users type and read them. */

/** Formats a count with its noun: `1 link`, `2 links`, `3 processes`. */
export function counted(count: number, noun: string): string {
  const end = count === 1 ? '' : noun.endsWith('s') ? 'es' : 's'
  return `${count} ${noun}${end}`
}

const PREFIXES = ['', 'k', 'm', 'g', 't']

/**
 * `64MiB`, `64Mi`, `64M` and `64m` are equal; `64MB` is 64 million, as in GNU tools.
 * @returns the size in bytes, or NaN if the text is not a size
 */
export function parseBytes(text: string): number {
  const match = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i?b|i)?|b)?$/i.exec(text)
  if (match === null) return Number.NaN
  const [, number, prefix = '', rest = ''] = match
  const unit = rest.toLowerCase() === 'b' ? 1_000 : 1_024
  let bytes = Number(number)
  for (let left = PREFIXES.indexOf(prefix.toLowerCase()); left > 0; left--) bytes *= unit
  return Math.round(bytes)
}

export const BINARY_UNITS: readonly string[] = ['B', 'KiB', 'MiB', 'GiB', 'TiB']

/**
 * Formats a value in the largest unit that it reaches.
 * @param step - the factor from each of `units` to the next
 * @param digits - formats the number; by default with three significant digits
 */
export function formatInUnits(
  value: number,
  step: number,
  units: readonly string[],
  digits = (amount: number, _power: number): string | number => Number(amount.toPrecision(3)),
): string {
  let power = 0
  for (; value >= step && power < units.length - 1; power++) value /= step
  return `${digits(value, power)} ${units[power]}`
}

/** The shortest form, for sentences: `1.25 MiB`, `4 KiB`. */
export const bytesText = (bytes: number): string => formatInUnits(bytes, 1_024, BINARY_UNITS)

/** A steady width, for lists and progress: `512 B`, `4.0 KiB`, `150 MiB`. */
export const sizeText = (bytes: number): string =>
  formatInUnits(bytes, 1_024, BINARY_UNITS, (amount, power) =>
    amount.toFixed(power === 0 || amount >= 100 ? 0 : 1),
  )

/** In powers of 1,000: `1.5 MB`. */
export const decimalBytesText = (bytes: number): string =>
  formatInUnits(bytes, 1_000, ['B', 'kB', 'MB', 'GB', 'TB'], (amount, power) =>
    power === 0 ? amount : amount.toFixed(1),
  )

/** In the largest unit that gives a whole number, for settings and limits: `64 KiB`, `1500 B`. */
export function exactBytesText(bytes: number): string {
  let power = 0
  for (; bytes > 0 && bytes % 1_024 === 0 && power < BINARY_UNITS.length - 1; power++) bytes /= 1_024
  return `${bytes} ${BINARY_UNITS[power]}`
}

/** A date in UTC and to the second, from ms since 1970. As in RFC 3339: `2026-01-31T12:00:00Z`. */
export const isoTime = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z')

/** For a column whose head names the zone: `2026-01-31 12:00:00`. */
export const dateAndTime = (ms: number): string => isoTime(ms).replace('T', ' ').slice(0, -1)

/** For a sentence: `2026-01-31 12:00:00 UTC`. */
export const timeText = (ms: number): string => `${dateAndTime(ms)} UTC`
