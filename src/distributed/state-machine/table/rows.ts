/**
 * The encoded rows of a table, in the order of their insertion. No step takes a time that grows with their number: the
 * rows lie in pages, and the index is sharded, since V8 rehashes a Map in one go.
 */

import {
  CELLS_PER_ROW,
  type EncodedRow,
  offsetIn,
  packed,
  type RowPage,
  rowIn,
  type TableKey,
} from './page.ts'

const PAGE_CELLS = 128 * CELLS_PER_ROW
/** A page is packed after this many changes. */
const LOOSE_CHANGES_MAX = 32
const UNSHARDED_ROWS_MAX = 4_096
const SHARDS = 1_024

/** FNV-1a. The digests in logs depend on it. */
function hashOfText(text: string, hash: number): number {
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x0100_0193)
  return hash
}

/** The finalizer of MurmurHash3. */
function fmix32(hash: number): number {
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35)
  return hash ^ (hash >>> 16)
}

function hashOfKey(key: TableKey): number {
  if (typeof key === 'string') return fmix32(hashOfText(key, 0x811c_9dc5))
  return fmix32((key | 0) === key ? key : hashOfText(`${key}`, 1))
}

/** The largest shard gets twice as many keys as the smallest. Equal shards would all be rehashed at the same time. */
function shardNumberOf(key: TableKey): number {
  const share = (hashOfKey(key) >>> 0) / 2 ** 32
  return Math.floor((SHARDS * share * (2 + share)) / 3)
}

const hashOfRow = (sequence: number, key: TableKey, row: EncodedRow | undefined): number =>
  row === undefined ? 0 : fmix32(hashOfText(row, hashOfKey(key) ^ Math.imul(sequence, 0x9e37_79b1)))

export class EncodedRows {
  size = 0
  /** The sum of the rows' hashes. */
  hash = 0
  /** The sequence number of the next new key. */
  nextSequence: number
  /** None is empty. */
  private readonly pages: RowPage[] = []
  private shards = [new Map<TableKey, number>()]
  private generation = 0

  constructor(nextSequence: number) {
    this.nextSequence = nextSequence
  }

  sequenceOf(key: TableKey): number | undefined {
    // A caller may pass anything, and the answer must not depend on whether this member has shards.
    return typeof key === 'string' || typeof key === 'number' ? this.shardOf(key).get(key) : undefined
  }

  rowAt(sequence: number): EncodedRow {
    const page = this.pages[this.pageOf(sequence)]!
    return rowIn(page, offsetIn(page.cells, sequence))
  }

  /** @returns the first row at or after `sequence` */
  firstFrom(sequence: number): { sequence: number; key: TableKey } | undefined {
    for (let position = this.pageOf(sequence); position < this.pages.length; position++) {
      const { cells } = this.pages[position]!
      const at = offsetIn(cells, sequence)
      if (at < cells.length) return { sequence: cells[at] as number, key: cells[at + 1]! }
    }
    return undefined
  }

  /**
   * Adds, replaces or deletes a row.
   * @param undos - gets the way back before anything changes. It also repairs a change that a stack overflow cut short.
   */
  write(key: TableKey, row: EncodedRow | undefined, undos: (() => void)[] | undefined): void {
    const { size, hash, nextSequence } = this
    const known = this.sequenceOf(key)
    const before = known === undefined ? undefined : this.rowAt(known)
    if (row === before) return
    const sequence = known ?? nextSequence
    undos?.push(() => {
      this.insertRow(sequence, key, before)
      this.size = size
      this.hash = hash
      this.nextSequence = nextSequence
    })
    this.insertRow(sequence, key, row)
    this.hash = (hash - hashOfRow(sequence, key, before) + hashOfRow(sequence, key, row)) | 0
    if (row === undefined) this.size--
    else if (known === undefined) {
      this.size++
      this.nextSequence++
    }
  }

  /** Adds a row of a snapshot. */
  load(sequence: number, key: TableKey, row: EncodedRow): void {
    this.insertRow(sequence, key, row)
    this.hash = (this.hash + hashOfRow(sequence, key, row)) | 0
    this.size++
  }

  /** @returns the rows as they are now, whatever changes later */
  freeze(): readonly RowPage[] {
    this.generation++
    return this.pages.slice()
  }

  private insertRow(sequence: number, key: TableKey, row: EncodedRow | undefined): void {
    if (row === undefined) this.shardOf(key).delete(key)
    else this.shardOf(key).set(key, sequence)
    if (this.shards.length === 1 && this.size > UNSHARDED_ROWS_MAX) this.shard()
    const { pages, generation } = this
    const position = this.pageOf(sequence)
    const page = pages[position]
    const at = page === undefined ? 0 : offsetIn(page.cells, sequence)
    if (page === undefined || (at >= PAGE_CELLS && at === page.cells.length)) {
      if (row !== undefined)
        pages.splice(position + 1, 0, { cells: [sequence, key, row], text: '', changes: 1, generation })
      return
    }
    if (page.generation !== generation) pages[position] = { ...page, cells: page.cells.slice(), generation }
    const own = pages[position]!
    const { cells } = own
    if (cells[at] === sequence) {
      if (row !== undefined) cells[at + 2] = row
      else if (cells.length === CELLS_PER_ROW) pages.splice(position, 1)
      else cells.splice(at, CELLS_PER_ROW)
    } else if (row !== undefined) {
      if (at === cells.length) cells.push(sequence, key, row)
      else cells.splice(at, 0, sequence, key, row)
    }
    // Only an undo inserts into a full page.
    if (cells.length >= 2 * PAGE_CELLS) {
      const halves = [cells.slice(0, PAGE_CELLS), cells.slice(PAGE_CELLS)]
      pages.splice(position, 1, ...halves.map(half => packed({ ...own, cells: half })))
    } else if (pages[position] === own && ++own.changes >= LOOSE_CHANGES_MAX) pages[position] = packed(own)
  }

  /** @returns the position of the last page that begins at or before `sequence`, or else 0 */
  private pageOf(sequence: number): number {
    const { pages } = this
    let low = 0
    for (let high = pages.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1
      if ((pages[middle]!.cells[0] as number) <= sequence) low = middle
      else high = middle - 1
    }
    return low
  }

  private shardOf(key: TableKey): Map<TableKey, number> {
    return this.shards[this.shards.length === 1 ? 0 : shardNumberOf(key)]!
  }

  private shard(): void {
    const shards = Array.from({ length: SHARDS }, () => new Map<TableKey, number>())
    for (const [key, sequence] of this.shards[0]!) shards[shardNumberOf(key)]!.set(key, sequence)
    this.shards = shards
  }
}
