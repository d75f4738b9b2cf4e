/** Sizes as people write them. */

const PREFIXES = ['', 'k', 'm', 'g', 't']

/**
 * `64MiB`, `64Mi`, `64M` and `64m` are the same; `64MB` is 64 million, as for GNU's programs.
 * @returns bytes; NaN if it is no size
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
