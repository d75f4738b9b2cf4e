/**
 * Reads the table of flow sizes that `sizes=` names. Never call this for a request from a port or the page.
 *
 * Blanks, tabs, commas or semicolons separate the columns, and `#` begins a comment. The first line may hold only the
 * mean, as in Homa's tables. If the first share is above 0, that many flows have exactly its size. A size below 8 bytes
 * becomes 8 bytes.
 */

import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import type { SizeTable } from '../../../node/flows/orders.ts'
import { parseBytes } from '../../../stack/base/text/quantities.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import { SOCKET_SAFE } from '../../../stack/host/socket-file.ts'
import {
  type Columns,
  findColumns,
  findUnitColumns,
  isNotCumulative,
  namesShares,
  splitCells,
} from './size-columns.ts'
import { bytesOfUnit, declaredUnits, mentionedUnits, unitsInName } from './size-units.ts'
import { meanBytes } from './workload-plan.ts'
import { FLOW_BYTES_MAX } from './workload-values.ts'

/** Most points of a table. */
const POINTS_MAX = 4_096
/** Most characters of a line without its comment, and of the part of a comment that is searched for a unit. */
const LINE_MAX = 1_000
/** Most words of a comment that may be a header, although it does not name the columns one by one. */
const HEADER_WORDS_MAX = 8
/** Relative error of the last share, for tables whose shares were summed up in floating point. */
const ROUNDING = 1e-6
/** Relative error of a mean in the first line. Its author may not have interpolated. */
const MEAN_ERROR = 0.25

const FORMAT = 'each line has a size in bytes and the share of the flows up to that size, as "10000 0.15"'
const NUMBER = String.raw`(?:\d+,\d+|\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?`
const SIZE = new RegExp(`^(${NUMBER})([a-z]*)$`, 'i')
const SHARE = new RegExp(`^(${NUMBER})(%?)$`, 'i')
const GROUPED = /^[1-9]\d{0,2}([.,'’_\s])\d{3}(?:\1\d{3})*(?:(?!\1)[.,]\d+)?[a-z]*$/i
/** Stands where a program had no number. Such a line is neither a title nor a comment. */
const NO_NUMBER =
  /^[\s"]*(?:nan|inf(?:inity)?|n\/?a|null|#(?:DIV\/0!|N\/A|VALUE!|REF!|NUM!|NAME\?))"?[\s,;]+"?[\d.]/i
const MARKS: Readonly<Record<string, string>> = { '.': 'point', ',': 'comma' }

interface Row {
  readonly line: number
  readonly text: string
  readonly cells: readonly string[]
}

/** A comment, or a line of words above the numbers. */
interface TextLine {
  readonly line: number
  readonly text: string
  readonly isComment: boolean
}

type Header = Columns & TextLine

class LineError extends RangeError {
  readonly line: number

  constructor({ line }: { readonly line: number }, message: string) {
    super(message)
    this.line = line
  }
}

/** Gives a line to the errors of `read`. */
function at<T>(location: { readonly line: number }, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new LineError(location, (error as Error).message)
  }
}

const parseDecimal = (text: string): number => Number(text.replace(',', '.'))
const isFullShare = (share: number, ends = [1, 100]): boolean =>
  ends.some(end => Math.abs(share / end - 1) <= ROUNDING)

function parseLines(content: string): { rows: Row[]; comments: TextLine[] } {
  const rows: Row[] = []
  const comments: TextLine[] = []
  for (const [i, whole] of content.split(/\r?\n/).entries()) {
    const [line, end] = [i + 1, whole.search(/#|\/\/|$/)]
    const [text, comment] = [whole.slice(0, end).trim(), whole.slice(end).replace(/^[#/\s]+/, '')]
    if (NO_NUMBER.test(whole)) throw new LineError({ line }, `not a size and a share: ${FORMAT}`)
    if (comment !== '' && comments.length < 2 * POINTS_MAX)
      comments.push({ line, text: comment.slice(0, LINE_MAX).trim(), isComment: true })
    if (!/[^\s,;"]/.test(text)) continue
    if (text.length > LINE_MAX) throw new LineError({ line }, `the line is too long: ${FORMAT}`)
    const row = { line, text, cells: splitCells(text) }
    // A column of labels may come first.
    const isLabelled = (): boolean =>
      row.cells.filter(cell => SIZE.test(cell) || SHARE.test(cell)).length > 1 &&
      findHeader(comments.slice(-1), [row]) !== null
    if (rows.length === 0 && /^[\s,;"]*[\p{L}([%]/u.test(text) && !isLabelled())
      comments.push({ line, text, isComment: false })
    else if (rows.push(row) > POINTS_MAX)
      throw new LineError(row, `a table has at most ${POINTS_MAX} points; leave some out`)
  }
  return { rows, comments }
}

const widthOf = (rows: readonly Row[]): number => Math.max(...rows.map(({ cells }) => cells.length))

/** The last line above the numbers that names their columns. */
function findHeader(notes: readonly TextLine[], rows: readonly Row[]): Header | null {
  const width = widthOf(rows)
  const endsAtFullShare = (column: number): boolean =>
    isFullShare(Number.parseFloat(rows.at(-1)!.cells[column]?.replace(',', '.') ?? ''))
  for (const note of notes.filter(({ line }) => line < rows[0]!.line).reverse()) {
    const columns = at(note, () => findColumns(note.text, width))
    if (columns === null) continue
    const isProse = note.isComment && columns.names.some(name => name.split(' ').length > 4)
    // "CDF, sizes in KB" is a title.
    const isTitle = width === 2 && columns.share === 0 && !endsAtFullShare(0) && endsAtFullShare(1)
    if (isProse || isTitle) continue
    // MATLAB's comments begin with %.
    const mayBeComment = note.isComment || note.text.startsWith('%')
    if (mayBeComment && width === 2 && columns.share === 0 && Number(rows.at(-1)!.cells[1]) === 1)
      throw new LineError(
        note,
        'this may be a title, or put the shares first: write "size cdf" or "cdf size" without #',
      )
    return { ...columns, ...note }
  }
  return null
}

/** The bytes in one unit of a size that has none of its own. */
function defaultUnit(notes: readonly TextLine[], header: Header | null, firstLine: number): number {
  const messages = notes.flatMap(({ line, text, isComment }) => {
    const isNames = line < firstLine && !isComment
    const units =
      text === header?.text
        ? unitsInName(header.names[header.size]!)
        : [...declaredUnits(text), ...(isNames ? mentionedUnits(text) : [])]
    return units.map(unit => ({ line, unit, bytes: at({ line }, () => bytesOfUnit(unit)) }))
  })
  const [first] = messages
  const other = messages.find(({ bytes }) => bytes !== first!.bytes)
  if (other !== undefined)
    throw new LineError(
      other,
      `this says "${other.unit}", but line ${first!.line} says "${first!.unit}": keep one`,
    )
  const binary = notes.find(({ text }) => /\b1,?024 ?(?:b|bytes)\b|= ?1,?024\b/i.test(text))
  if (binary !== undefined && first !== undefined && first.bytes % 1_000 === 0)
    throw new LineError(binary, `"${first.unit}" counts in thousands: for 1,024, write KiB or MiB`)
  if (first !== undefined) return first.bytes
  for (const { line, text } of notes) {
    const words = text.split(/\s+/).length
    const isShort = line < firstLine && words <= HEADER_WORDS_MAX
    const mayBeHeader =
      isShort && text !== header?.text && (words <= 2 || namesShares(text) || /\t| {2}/.test(text))
    const unit = mayBeHeader ? mentionedUnits(text).find(one => !/^(?:bytes?|bit)$/i.test(one)) : undefined
    if (unit !== undefined)
      throw new LineError(
        { line },
        `"${unit}" may be the unit of the sizes: name the columns below this line, as "bytes share" or "kB share"`,
      )
  }
  return 1
}

/**
 * The bytes in one unit of each line's size.
 * @param unitBytes - as the words of the table give it
 */
function unitsOfRows(rows: readonly Row[], header: Header | null, unitBytes: number): number[] {
  const [column, other] =
    header === null
      ? []
      : findUnitColumns(
          header,
          rows.map(({ cells }) => cells),
        )
  if (column === undefined) return rows.map(() => unitBytes)
  if (other !== undefined)
    throw new LineError(
      header!,
      `the columns ${column + 1} and ${other + 1} both give units: keep that of the sizes`,
    )
  return rows.map(row => {
    const unit = row.cells[column] ?? ''
    if (unit === '') throw new LineError(row, `column ${column + 1} has no unit here: give one in each line`)
    const bytes = at(row, () => bytesOfUnit(unit))
    const own = SIZE.exec(row.cells[header!.size] ?? '')?.[2] || unit
    const isNamed = unitBytes !== 1 || unitsInName(header!.names[header!.size]!).length > 0
    if (own.toLowerCase() !== unit.toLowerCase() || (isNamed && bytes !== unitBytes))
      throw new LineError(row, `this says "${unit}", but the size or the header has another unit: keep one`)
    return bytes
  })
}

/** Explains why a line has more cells than the table has columns. */
function surplusText({ text, cells }: Row): string {
  const hasCommas = cells.join() === text.replace(/\s|,+$/g, '')
  if (/^[1-9]\d{0,2}$/.test(cells[0]!) && /^\d{3}$/.test(cells[1]!))
    return `the ${hasCommas ? 'comma' : 'blank'} in the size may separate thousands: write the size with digits only`
  const columns = `${cells.length === 3 ? 'three' : cells.length} columns`
  if (cells.length > 3 && !hasCommas) return `${columns}: name them in a header, as "size count cdf"`
  const ns2 = `${columns}, as for ns-2, whose sizes often count packets; convert the table, so that ${FORMAT}`
  const mayBeDecimal = hasCommas && cells.every(cell => /^\d+%?$/.test(cell))
  return `${ns2}, or name the columns${mayBeDecimal ? '. If a comma is a decimal comma, write a point' : ''}`
}

function checkWidth(rows: readonly Row[]): void {
  const wide = rows.find(({ cells }) => cells.length > 2)
  if (wide === undefined) return
  const isDecimal = /^\d+,\s?\d+,\d+%?$/.test(wide.text) && rows.some(({ cells }) => cells.length === 2)
  throw new LineError(
    wide,
    isDecimal && !/^\d{1,3},\d{3},/.test(wide.text)
      ? 'commas separate both the columns and the decimals: write a decimal point, as "10000,0.15"'
      : surplusText(wide),
  )
}

function parseSizes(rows: readonly Row[], column: number, unitsBytes: readonly number[]): number[] {
  const cellOf = ({ cells }: Row): string => cells[column] ?? ''
  // Beside 0.125 or 1500.000, the point in 10.000 is a decimal point too.
  const hasDecimals = rows.map(cellOf).some(cell => /^\d+\.\d+[a-z]*$/i.test(cell) && !GROUPED.test(cell))
  return rows.map((row, i) => {
    const [cell, mark] = [cellOf(row), GROUPED.exec(cellOf(row))?.[1]]
    const [, number, unit] = SIZE.exec(cell) ?? []
    if (mark !== undefined && !(mark === '.' && hasDecimals && number !== undefined))
      throw new LineError(
        row,
        `the ${MARKS[mark] ?? 'gap'} in the size may separate thousands: write ${cell} with digits only, ` +
          'or with another number of decimals',
      )
    if (number === undefined) throw new LineError(row, `not a size and a share: ${FORMAT}`)
    const own = /^[kmgt]i?$/i.test(unit!) ? parseBytes(`1${unit}`) : null
    const factor = unit === '' ? unitsBytes[i]! : (own ?? at(row, () => bytesOfUnit(unit!)))
    const bytes =
      factor === 1 ? parseDecimal(number) : Number((parseDecimal(number) * factor).toPrecision(15))
    if (bytes > FLOW_BYTES_MAX) throw new LineError(row, `a flow has at most 1 TiB, not ${bytes} bytes`)
    return bytes
  })
}

/** @returns shares that end at 1 */
function parseShares(rows: readonly Row[], column: number): number[] {
  const isPercent = rows.some(({ cells }) => cells[column]?.endsWith('%'))
  const shares = rows.map(row => {
    const [, number, sign] = SHARE.exec(row.cells[column] ?? '') ?? []
    if (number === undefined) throw new LineError(row, `not a size and a share: ${FORMAT}`)
    const share = parseDecimal(number)
    if (isPercent && sign === '' && share > 0 && share <= 1)
      throw new LineError(
        row,
        `${number} may be a fraction or a percentage: write all shares with %, or none`,
      )
    return share
  })
  const advice = isFullShare(shares.reduce((sum, share) => sum + share))
    ? `. These add up to the whole: sum them, as with awk '{print $1, sum += $2}'`
    : ''
  const [fall, whole] = [shares.findIndex((share, i) => share < shares[i - 1]!), shares.at(-1)!]
  if (fall > 0)
    throw new LineError(
      rows[fall]!,
      `the shares fall from ${shares[fall - 1]} to ${shares[fall]}, but they are cumulative: ${FORMAT}${advice}`,
    )
  if (!isFullShare(whole, isPercent ? [100] : undefined))
    throw new LineError(
      rows.at(-1)!,
      `the last share is ${whole}, and must be 1 or 100 %: ${FORMAT}${advice}`,
    )
  return shares.map(share => share / whole)
}

function parseTable(content: string): SizeTable {
  const { rows, comments } = parseLines(content)
  // Homa's tables begin with their mean.
  const mean = rows.length > 1 && /^\d[\d.e+]*$/i.test(rows[0]!.text) ? rows.shift()! : null
  if (rows.length === 0) throw new LineError({ line: 1 }, `the table is empty: ${FORMAT}`)
  const header = findHeader(comments, rows)
  if (header === null) checkWidth(rows)
  else if (isNotCumulative(header.names[header.share]!))
    throw new LineError(header, `the column "${header.names[header.share]}" is not cumulative, but ${FORMAT}`)
  const stray = comments.find(
    ({ line, text, isComment }) =>
      header?.isComment === false &&
      line > header.line &&
      !isComment &&
      SHARE.test(splitCells(text)[header.share] ?? ''),
  )
  if (stray !== undefined) throw new LineError(stray, `not a size and a share: ${FORMAT}`)
  const unitBytes = defaultUnit(comments, header, rows[0]!.line)
  const sizes = parseSizes(rows, header?.size ?? 0, unitsOfRows(rows, header, unitBytes))
  const fall = sizes.findIndex((bytes, i) => bytes < sizes[i - 1]!)
  if (fall > 0)
    throw new LineError(
      rows[fall]!,
      `the sizes fall from ${sizes[fall - 1]} to ${sizes[fall]}: sort the lines by size`,
    )
  if (sizes.at(-1)! <= 1 && sizes.some(bytes => !Number.isInteger(bytes)))
    throw new LineError(rows.at(-1)!, 'no size is above 1 byte: name the columns, as "cdf bytes" or "MB cdf"')
  const table = parseShares(rows, header?.share ?? 1).map((share, i) => [sizes[i]!, share] as const)
  if (mean !== null && !(Math.abs((Number(mean.text) * unitBytes) / meanBytes(table) - 1) <= MEAN_ERROR))
    throw new LineError(
      mean,
      `a single number must be the table's mean, which is ${Math.round(meanBytes(table))} bytes with sizes ` +
        'interpolated between the lines: check the unit, then give this line a share or leave it out',
    )
  return table
}

function readSizeTable(file: string, path: string): SizeTable | Error {
  // A pipe without a writer would block for ever, and a lab file is read more than once.
  if (existsSync(path) && statSync(path, SOCKET_SAFE).isFIFO())
    return new RangeError(`${file} is a pipe; save the table in a file`)
  try {
    return parseTable(readTextFile(path))
  } catch (error) {
    return error instanceof LineError
      ? new RangeError(`${file}:${error.line}: ${error.message}`)
      : (error as Error)
  }
}

/** @throws RangeError with the line of a mistake; StackError if the file cannot be read */
export type SizeTables = (file: string) => SizeTable

/** Reads each table once. */
export function sizeTablesIn(directory: string): SizeTables {
  const known = new Map<string, SizeTable | Error>()
  return file => {
    const path = resolve(directory, file)
    const table = known.get(path) ?? readSizeTable(file, path)
    known.set(path, table)
    if (table instanceof Error) throw table
    return table
  }
}
