/**
 * Approximate counts per address in a fixed table. Each address maps to two cells and its count is the smaller, so a
 * collision in one cell does no harm.
 */
const CELL_BITS = 12
const CELL_MASK = (1 << CELL_BITS) - 1

export class SourceCounts {
  readonly cells = new Uint32Array(2 << CELL_BITS)

  /** @param hash - keyed hash of the address @param by - 1 or -1 */
  add(hash: number, by: number): void {
    this.cells[cellA(hash)]! += by
    this.cells[cellB(hash)]! += by
  }

  /** The count for an address. May overestimate slightly. */
  count(hash: number): number {
    return Math.min(this.cells[cellA(hash)]!, this.cells[cellB(hash)]!)
  }
}

const cellA = (hash: number): number => hash & CELL_MASK
const cellB = (hash: number): number => (1 << CELL_BITS) + ((hash >>> CELL_BITS) & CELL_MASK)
