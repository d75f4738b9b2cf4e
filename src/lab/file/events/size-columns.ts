/** Splits the lines of a table of sizes into cells, and finds the columns by their names. */

import { PACKETS, SIZE_UNIT, splitWords, unitsInName } from './size-units.ts'

const SIZE_NAME = /size|length|\blen\b|größe|taille/i
const CUMULATIVE = /(?<!c)cdf|\bcum|[ck]umul|percentile|quantile/i
const SHARE_NAME = /share|\bprob|\bfrac|percent|proportion|\bpct\b|(?<!\d ?)%|anteil|^[pfy](?:\(.*\))?$/i
const NOT_CUMULATIVE = /\b(?:pdf|pmf|ccdf|density|counts?|freq\w*|weights?|histogram)\b|\bnon-?cum|\bnot cum/i
const UNIT_NAME = /^(?:units?|unités?|einheit|uom|scale|multiplier)$/i
const UNIT_CELL = new RegExp(`^[([]?(?:${SIZE_UNIT}|${PACKETS})[)\\]]?$`, 'i')
const BEFORE_UNIT = new RegExp(
  String.raw`(?<=\d)[ \u00a0\u202f](?=%|(?:${SIZE_UNIT}|${PACKETS}|b)(?![a-z]))`,
  'gi',
)

export const namesShares = (text: string): boolean =>
  [CUMULATIVE, SHARE_NAME].some(pattern => pattern.test(splitWords(text)))

export const isNotCumulative = (name: string): boolean =>
  NOT_CUMULATIVE.test(splitWords(name)) &&
  !CUMULATIVE.test(splitWords(name).replace(/\bno[nt][- ]?cum\w*/i, ''))

/** Splits outside quotes, and drops the empty cells at the end. */
function split(text: string, separator: RegExp): string[] {
  const cells = ['']
  for (const [i, part] of text.split('"').entries()) {
    const [first, ...rest] = i % 2 === 0 ? part.split(separator) : [part]
    cells.push(cells.pop()! + first, ...rest)
  }
  const trimmed = cells.map(cell => cell.trim())
  return trimmed.slice(0, trimmed.findLastIndex(Boolean) + 1)
}

/** The cells of a line of numbers. A comma separates them only if nothing else does. */
export function splitCells(line: string): string[] {
  const text = line.replace(BEFORE_UNIT, '').replace(/^[\s,;]+|[\s,;]+$/g, '')
  const bare = text.replace(/"[^"]*"/g, '_')
  const separator = [/;/, /,?\t[\t ]*,?/, /, +/].find(one => one.test(bare))
  const hasBlanks = /\d +[\d._]|[_%] +[\d._]|^[^,]*$/.test(bare)
  const cells = split(text, separator ?? (hasBlanks ? /\s+/ : /,/))
  // Some programs put a whole line in quotes.
  return cells.length === 1 && text.includes('"') ? splitCells(text.replaceAll('"', '')) : cells
}

export interface Columns {
  readonly size: number
  readonly share: number
  readonly names: readonly string[]
}

/** The ways in which a line may name `count` columns. */
function headerCandidates(header: string, count: number): string[][] {
  const marked = [/;/, /\t+/, /,/, /\|/].map(separator => split(header, separator))
  const blanks = [/\s{2,}/, /\s+(?![\s([%]|in\b|[^([]*[)\]])(?<!\bin\s+)/].map(one => split(header, one))
  return [
    ...[...marked, ...blanks].filter(names => names.length === count),
    // A spreadsheet may have empty columns in front, and a last one for notes.
    ...marked.map(names => names.slice(names.findIndex(Boolean))).filter(names => names.length >= count),
  ]
}

/** The columns that pass the first test that any passes. */
function best(names: readonly string[], ...tests: ((name: string) => boolean)[]): number[] {
  const passed = tests.map(test => names.flatMap((name, i) => (test(splitWords(name)) ? i : [])))
  return passed.find(columns => columns.length > 0) ?? []
}

/**
 * @param count - the number of cells in a line
 * @returns null if the line does not name both columns
 * @throws RangeError if several columns fit
 */
export function findColumns(header: string, count: number): Columns | null {
  for (const names of headerCandidates(header, count)) {
    const hasUnit = (name: string): boolean => unitsInName(name).length > 0
    const sizes = best(
      names,
      name => SIZE_NAME.test(name) && !namesShares(name),
      name => hasUnit(name) && !namesShares(name),
    )
    const shares = best(
      names,
      // Beside the share of the flows, some tables have that of the bytes.
      name => CUMULATIVE.test(name) && !hasUnit(name),
      name => CUMULATIVE.test(name),
      name => SHARE_NAME.test(name),
      name => NOT_CUMULATIVE.test(name) && !SIZE_NAME.test(name),
    )
    const [size, share] = [sizes[0], shares[0]]
    if (size === undefined || share === undefined || size === share) continue
    if (Math.max(size, share) >= count) continue
    const ambiguous = [sizes, shares].find(columns => columns.length > 1)?.map(i => `"${names[i]}"`)
    if (ambiguous === undefined) return { size, share, names }
    if (count > 2) throw new RangeError(`the columns ${ambiguous.join(' and ')} both fit: keep one of them`)
  }
  return null
}

/** The columns beside those of the sizes and the shares that are named for units, or hold one. */
export function findUnitColumns(
  { size, share, names }: Columns,
  lines: readonly (readonly string[])[],
): number[] {
  const width = Math.max(names.length, ...lines.map(cells => cells.length))
  return Array.from({ length: width }, (_, column) => column).filter(column => {
    const cells = lines.map(cells => cells[column] ?? '').filter(Boolean)
    if (column === size || column === share || cells.length === 0) return false
    return UNIT_NAME.test(splitWords(names[column] ?? '')) || cells.some(cell => UNIT_CELL.test(cell))
  })
}
