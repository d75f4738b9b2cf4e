/**
 * A plain state with tables, as the parts of a snapshot. The first part is the state, with a number for each table.
 * Each further part has a table's number, its next sequence number, and then the sequence number, key and bytes of
 * some of its rows.
 */
import * as cbor from '../values/cbor.ts'
import { CborReader } from '../values/reader.ts'
import { encodeState, TABLE_STORE } from '../values/state-writers.ts'
import { CborWriter } from '../values/writer.ts'
import { CELLS_PER_ROW, type RowPage, rowIn, type TableKey } from './page.ts'
import type { TableStore } from './store.ts'
import { Table } from './table.ts'

const SLICE_BYTES = 64 * 1024

const storeOf = (table: object): TableStore => (table as { [TABLE_STORE]: TableStore })[TABLE_STORE]

/**
 * Copies the state at once, except for the rows of its tables. The result may be read later, and more than once.
 * @throws NotPlain, TooLarge
 */
export function savePlainState(state: unknown): Iterable<Uint8Array> {
  const tables: object[] = []
  const first = encodeState(state, tables)
  const frozen = tables.map(storeOf).map(({ rows }) => ({ next: rows.nextSequence, pages: rows.freeze() }))
  return {
    *[Symbol.iterator]() {
      yield first
      const writer = new CborWriter(Number.POSITIVE_INFINITY)
      for (const [number, { next, pages }] of frozen.entries()) yield* slices(writer, number, next, pages)
    },
  }
}

function* slices(
  writer: CborWriter,
  number: number,
  nextSequence: number,
  pages: readonly RowPage[],
): Generator<Uint8Array> {
  const begin = (): void => {
    writer.value(number)
    writer.value(nextSequence)
  }
  begin()
  for (const page of pages)
    for (let at = 0; at < page.cells.length; at += CELLS_PER_ROW) {
      if (writer.length >= SLICE_BYTES) {
        yield writer.take()
        begin()
      }
      writer.value(page.cells[at])
      writer.value(page.cells[at + 1])
      writer.latin1(rowIn(page, at))
    }
  yield writer.take()
}

/** Builds a state from the parts of {@link savePlainState}, one at a time. */
export class PlainStateReader {
  state: unknown
  private readonly tables: object[] = []

  /** @throws StackError `ERR_PROTOCOL` */
  add(part: Uint8Array): void {
    const reader = new CborReader(part, 0, number => (this.tables[number] ??= new Table()))
    if (this.state === undefined) {
      this.state = reader.finalValue()
      return
    }
    const { rows } = storeOf(this.tables[reader.head(cbor.UNSIGNED)]!)
    rows.nextSequence = reader.head(cbor.UNSIGNED)
    while (!reader.isAtEnd) rows.load(reader.head(cbor.UNSIGNED), reader.value() as TableKey, reader.latin1())
  }
}
