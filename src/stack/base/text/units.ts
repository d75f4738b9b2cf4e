/** Times and rates as users type them. Sizes are in quantities.ts. */

const TIME_UNITS_US = new Map([
  ['us', 1],
  ['ms', 1e3],
  ['s', 1e6],
  ['m', 60e6],
  ['min', 60e6],
  ['h', 3_600e6],
  ['d', 86_400e6],
])

/**
 * Parses `100µs`, `20 ms`, `1.5sec`, `2min`, `1h` or `7d`. Micro is `u`, the micro sign or the Greek mu.
 * @param resultUs - the unit of the result, in µs
 * @returns NaN if the text is not a time with a unit
 */
export function parseTime(text: string, resultUs: number): number {
  const [, amount, name = ''] = /^(\d+(?:\.\d+)?)\s*(\S+)$/.exec(text) ?? []
  const us = TIME_UNITS_US.get(name.replace(/^[\u00b5\u03bc]/, 'u').replace(/secs?$/, 's')) ?? Number.NaN
  return us < resultUs ? (Number(amount) * us) / resultUs : Number(amount) * (us / resultUs)
}

export const parseTimeMs = (text: string): number => parseTime(text, 1_000)

const RATE_PREFIXES: Readonly<Record<string, number>> = { '': 1, k: 1e3, m: 1e6, g: 1e9, t: 1e12 }

/** Forms of a rate, for the message when {@link parseRate} refuses one. */
export const RATE_FORMS = '20mbit, 20 Mbit/s, 20Mbps or 2.5 MB/s (not mbps, which tc reads as bytes)'

/**
 * Parses `20mbit`, `20 Mbit/s`, `20Mbps`, `20Mb/s`, and bytes as `2.5MB/s`. Where only the case of the b says bits or
 * bytes, the rest must be in its proper case too: `mbps` is megabytes to tc, and megabits to most people.
 * @returns bits per second, or NaN if the text is not a rate or is ambiguous
 */
export function parseRate(text: string): number {
  const [, amount, prefix = '', unit] =
    /^(\d+(?:\.\d+)?)\s*([kmgt]?)bits?(?:\/s|\/sec|ps)?$/i.exec(text) ??
    /^(\d+(?:\.\d+)?)\s*([kKMGT]?)([bB])(?:\/s|\/sec|ps)$/.exec(text) ??
    []
  return Number(amount) * RATE_PREFIXES[prefix.toLowerCase()]! * (unit === 'B' ? 8 : 1)
}
