/** Lays out tables, for a terminal of any width or for a pipe. */
import { printable } from './printable.ts'
import { visibleWidth, wrapLine } from './wrap-line.ts'

type Row = readonly string[]

interface TableLayout {
  /** False if the first row is data, and not the names of the columns. */
  readonly hasHead?: boolean
  /** The first column that is aligned to the right. */
  readonly rightFrom?: number
}

const GAP = '  '
const INDENT = '    '
/** Narrowest column whose text is wrapped, in characters. With less room, the text goes below its row. */
const WRAPPED_WIDTH_MIN = 24

/**
 * Makes each column as wide as its widest cell. If the table is then too wide, its last column is wrapped. If that is
 * not enough, the columns that do not fit go below their row, each with its name. Nothing is cut off.
 * @param width - of the terminal, in characters; infinite for a pipe or file
 */
export const tableText = (rows: readonly Row[], width: number, layout: TableLayout = {}): string =>
  tableRows(rows, width, layout).join('\n')

/** As {@link tableText}. @returns the text of each row, which may have several lines */
export function tableRows(
  given: readonly Row[],
  width: number,
  { hasHead = true, rightFrom = Infinity }: TableLayout = {},
): string[] {
  // A line end in a foreign name would forge a row.
  const rows = given.map((row): Row => row.map(cell => cell.replace(/\n/g, printable)))
  const head = rows[0]!
  const widths = head.map((_, column) => Math.max(...rows.map(row => visibleWidth(row[column] ?? ''))))
  const columnStart = (column: number): number =>
    widths.slice(0, column).reduce((sum, one) => sum + one + GAP.length, 0)
  const pad = (cell: string, column: number): string => {
    const spaces = ' '.repeat(Math.max(0, (widths[column] ?? 0) - visibleWidth(cell)))
    return column < rightFrom ? cell + spaces : spaces + cell
  }
  const formatRow = (cells: Row): string => cells.map(pad).join(GAP).trimEnd()
  const fitting = widths.filter((one, column) => column === 0 || columnStart(column) + one <= width).length
  if (fitting === head.length) return rows.map(formatRow)

  const remainingWidth = width - columnStart(fitting)
  const cellLines = (row: Row): string[] => wrapLine(row[fitting] ?? '', '', remainingWidth)
  const canWrap =
    fitting === head.length - 1 &&
    remainingWidth >= WRAPPED_WIDTH_MIN &&
    rows.flatMap(cellLines).every(line => visibleWidth(line) <= remainingWidth)
  const wrapRow = (row: Row): string[] => {
    const start = `${row.slice(0, fitting).map(pad).join(GAP)}${GAP}`
    return cellLines(row).map((line, i) => (i === 0 ? start : ' '.repeat(columnStart(fitting))) + line)
  }
  const stackRow = (row: Row): string[] => {
    const labelCell = (cell: string, i: number): string =>
      hasHead && head[fitting + i] ? `${head[fitting + i]}: ${cell}` : cell
    const below = row.slice(fitting).flatMap((cell, i) => (cell === '' ? [] : labelCell(cell, i)))
    const isBare = below.length === 0 || (hasHead && row === head)
    return [formatRow(row.slice(0, fitting)), ...(isBare ? [] : packCells(below, width))]
  }
  return rows.map(row => (canWrap ? wrapRow(row) : stackRow(row)).map(line => line.trimEnd()).join('\n'))
}

/** Puts as many whole cells on a line as fit. A cell that is wider than a line is wrapped. */
function packCells(cells: Row, width: number): string[] {
  const lines: string[] = []
  for (const cell of cells)
    if (lines.length > 0 && visibleWidth(lines.at(-1) + GAP + cell) <= width)
      lines[lines.length - 1] += GAP + cell
    else lines.push(INDENT + cell)
  return lines
    .flatMap(line => wrapLine(line.trimStart(), GAP, width - INDENT.length))
    .map(line => INDENT + line)
}
