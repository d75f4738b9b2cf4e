/**
 * Neighbouring rows of a table. Short rows share one string, since the pauses of the garbage collector grow with the
 * number of objects.
 */

export type TableKey = string | number

/** A row is its CBOR as a Latin-1 string, which the garbage collector need not look into. */
export type EncodedRow = string

/**
 * The sequence number, key and row of each, in one array, so that one `splice` changes all three or none. In place of a
 * packed row stands its offset in the page's text, shifted by {@link LENGTH_BITS}, plus its length.
 */
type RowCells = (number | TableKey | EncodedRow)[]
export const CELLS_PER_ROW = 3

const LENGTH_BITS = 8
const PACKED_LENGTH_MAX = 2 ** LENGTH_BITS - 1

export interface RowPage {
  readonly cells: RowCells
  /** The packed rows, some of which may have been replaced or deleted. */
  readonly text: string
  /** Since the page was packed. */
  changes: number
  /** A page of an earlier generation is shared with a snapshot, and is copied before a change. */
  readonly generation: number
}

/** @returns the offset of the first row at or after `sequence` */
export function offsetIn(cells: RowCells, sequence: number): number {
  let low = 0
  for (let high = cells.length / CELLS_PER_ROW; low < high;) {
    const middle = (low + high) >> 1
    if ((cells[middle * CELLS_PER_ROW] as number) < sequence) low = middle + 1
    else high = middle
  }
  return low * CELLS_PER_ROW
}

/** @param at - the offset of the row's first cell */
export function rowIn({ cells, text }: RowPage, at: number): EncodedRow {
  const cell = cells[at + 2]!
  if (typeof cell === 'string') return cell
  const start = cell >> LENGTH_BITS
  return text.slice(start, start + (cell & PACKED_LENGTH_MAX))
}

/** @returns a copy in which all short rows are packed */
export function packed(page: RowPage): RowPage {
  const cells = page.cells.slice()
  const rows: EncodedRow[] = []
  for (let at = 0, start = 0; at < cells.length; at += CELLS_PER_ROW) {
    const row = rowIn(page, at)
    if (row.length > PACKED_LENGTH_MAX) continue
    cells[at + 2] = (start << LENGTH_BITS) | row.length
    start += row.length
    rows.push(row)
  }
  return { cells, text: rows.join(''), changes: 0, generation: page.generation }
}
