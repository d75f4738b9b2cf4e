/** What lies behind a `Table`: its encoded rows, and the decoded ones that the running command may change. */
import { bytesText } from '../../../stack/base/text/quantities.ts'
import { ROW_BYTES_MAX } from '../limits.ts'
import { decodeValue } from '../values/reader.ts'
import { encodeRow, type StoredTable } from '../values/state-writers.ts'
import { NotPlain, TooLarge } from '../values/writer.ts'
import type { TableKey } from './page.ts'
import { EncodedRows } from './rows.ts'
import { type CreatedTable, running, type TableTransaction, type TouchedTable } from './transaction.ts'

/** Holds the place of a new row until it is flushed. */
const UNWRITTEN = ''

export class TableStore implements StoredTable, TouchedTable, CreatedTable {
  rows = new EncodedRows(0)
  /**
   * It is replaced, not cleared. V8 would put the storage of a long-lived Map in the old generation each time, where it
   * keeps the rows alive and lengthens the collector's pauses.
   */
  private decodedRows = new Map<TableKey, unknown>()
  private transaction: TableTransaction | null = null

  constructor() {
    running.transaction?.created.push(this)
  }

  get hash(): number {
    return this.rows.hash
  }

  get(key: TableKey): unknown {
    const sequence = this.rows.sequenceOf(key)
    if (sequence === undefined) return undefined
    this.joinTransaction()
    if (this.decodedRows.has(key)) return this.decodedRows.get(key)
    const row = decodeValue(Buffer.from(this.rows.rowAt(sequence), 'latin1'))
    if (typeof row === 'object') this.decodedRows.set(key, row)
    return row
  }

  set(key: TableKey, row: unknown): void {
    this.joinTransaction()
    if (this.rows.sequenceOf(key) === undefined) this.rows.write(key, UNWRITTEN, this.transaction?.undos)
    this.decodedRows.set(key, row)
  }

  delete(key: TableKey): void {
    this.joinTransaction()
    this.rows.write(key, undefined, this.transaction?.undos)
    this.decodedRows.delete(key)
  }

  clear(): void {
    this.joinTransaction()
    const { rows } = this
    this.transaction?.undos.push(() => {
      this.rows = rows
    })
    this.rows = new EncodedRows(rows.nextSequence)
    this.decodedRows = new Map()
  }

  /** Outside a transaction, as in a unit test, rows stay decoded, and the table acts just like a Map. */
  private joinTransaction(): void {
    const { transaction } = running
    if (transaction === null || transaction === this.transaction) return
    this.flush()
    transaction.touched.push(this)
    this.transaction = transaction
  }

  flush(): void {
    for (const [key, row] of this.decodedRows)
      this.rows.write(key, encodeRowAt(key, row), this.transaction?.undos)
    this.discard()
  }

  /** It leaves out the rows that cannot be stored. */
  keepRows(): () => void {
    const { rows, decodedRows: open } = this
    const retained = new EncodedRows(0)
    for (let at = rows.firstFrom(0); at !== undefined; at = rows.firstFrom(at.sequence + 1))
      try {
        const row = open.has(at.key) ? encodeRow(open.get(at.key)) : rows.rowAt(at.sequence)
        if (row !== UNWRITTEN) retained.write(at.key, row, undefined)
      } catch {
        // The command has failed already.
      }
    return () => {
      this.rows = retained
    }
  }

  discard(): void {
    if (this.decodedRows.size > 0) this.decodedRows = new Map()
    this.transaction = null
  }
}

function encodeRowAt(key: TableKey, row: unknown): string {
  try {
    return encodeRow(row)
  } catch (error) {
    const start = `a Table cannot hold the row with the key ${JSON.stringify(key).slice(0, 40)}`
    if (error instanceof TooLarge) throw new TypeError(`${start}: it exceeds ${bytesText(ROW_BYTES_MAX)}`)
    if (error instanceof NotPlain)
      throw new TypeError(`${start}: ${error.describe('row')}, and a row must be a plain value`)
    throw error
  }
}
