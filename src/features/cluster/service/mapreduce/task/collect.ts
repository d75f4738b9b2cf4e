/** Buffers a map task's emitted records until they are written as sorted runs. */

import { BUFFERED_BYTES_MAX, BUFFERED_RECORDS_MAX } from '../limits.ts'
import { currentRecord } from '../steps/current-record.ts'
import { checkSynchronous, type Emit, type ReduceFunction } from '../steps/functions.ts'
import { type Fold, type FoldNumber, foldNumber, foldTwo, notNumber } from '../steps/numbers.ts'
import { RecordFailure } from '../steps/record-failure.ts'
import { decodeText, encode } from '../text.ts'
import { Records, type RunWriter } from './records.ts'
import { FoldTable } from './table.ts'
import { checkKey, emittedText, LineWriter, type Value } from './writer.ts'

const TAB = 9

export interface Collector {
  readonly emit: Emit
  /** Adds a line of a program's output. */
  line(bytes: Buffer, from: number, to: number): void
  /** Spills the buffered records if they use too much memory. */
  spillIfFull(): void
  /** Writes all buffered records. */
  flush(): void | Promise<void>
}

/** Builds an `Emit` that supports both `emit()` and `emit.bytes()`. */
export function makeEmit(
  text: (key: string | Uint8Array, value: Value) => void,
  bytes: Emit['bytes'] = (all, from, to, value) => text(all.subarray(from, to), value),
): Emit {
  const emit = (key: string | number | Uint8Array, value?: Value): void =>
    text(typeof key === 'string' || key instanceof Uint8Array ? key : emittedText(key), value)
  return Object.assign(emit, { bytes })
}

interface Cell {
  value: FoldNumber
  count: number
}

/** Combines records as they are emitted, so that each key is stored only once. */
export class FoldCollector implements Collector {
  readonly emit: Emit
  private readonly table: FoldTable
  /** Cells for keys that came as strings, or with a value that the table would round. */
  private readonly cells = new Map<string, Cell>()
  private readonly fold: Fold
  private readonly partitions: number
  private readonly runs: RunWriter

  constructor(fold: Fold, partitions: number, runs: RunWriter) {
    this.runs = runs
    this.fold = fold
    this.partitions = partitions
    this.table = new FoldTable(fold)
    this.emit = makeEmit(
      (key, value) =>
        typeof key === 'string'
          ? this.addText(key, foldNumber(fold, value))
          : this.addBytes(key, 0, key.length, value),
      (bytes, from, to, value) => {
        // Nearly all values are small whole numbers, which need no check.
        if (typeof value !== 'number' || (value | 0) !== value) this.addBytes(bytes, from, to, value)
        else if (this.table.add(bytes, from, to, value)) this.spillIfFull()
      },
    )
  }

  spillIfFull(): void {
    const { table, cells } = this
    if (table.used >= BUFFERED_BYTES_MAX || table.count + cells.size >= BUFFERED_RECORDS_MAX) this.flush()
  }

  line(bytes: Buffer, from: number, to: number): void {
    const tab = bytes.subarray(from, to).indexOf(TAB)
    if (tab < 0) throw notNumber(this.fold, '')
    this.addBytes(bytes, from, from + tab, bytes.subarray(from + tab + 1, to))
  }

  private addBytes(bytes: Uint8Array, from: number, to: number, value: Value): void {
    const number = foldNumber(this.fold, value)
    if (typeof number === 'string')
      this.addText(decodeText(Buffer.from(bytes.subarray(from, to)), 0, to - from), number)
    else if (this.table.add(bytes, from, to, number)) this.spillIfFull()
  }

  private addText(key: string, value: FoldNumber): void {
    const cell = this.cells.get(key)
    if (cell === undefined) {
      checkKey(key)
      this.spillIfFull()
      this.cells.set(key, { value, count: 1 })
    } else {
      cell.count++
      cell.value = foldTwo(this.fold, cell.value, value)
    }
  }

  flush(): void {
    const { table, cells, partitions, runs } = this
    // Values that the table would round become runs of their own.
    let long: Records | null = null
    for (const [key, { value, count }] of cells) {
      const bytes = encode(key)
      if (typeof value === 'number') table.add(bytes, 0, bytes.length, value, count)
      else (long ??= new Records(partitions)).add(bytes, value)
    }
    if (long !== null) writeRecords(long, runs)
    cells.clear()
    const { keys } = table
    const part = new PartWriter(runs)
    table.each(partitions, (partition, from, to, value, times) => {
      const lines = part.next(partition)
      lines.copy(keys, from, to)
      lines.tab()
      lines.number(foldNumber(this.fold, value))
      lines.end()
      runs.trackHotKey(keys, from, to, times)
    })
    part.end()
    table.clear()
  }
}

/** Writes records that arrive sorted by partition. */
class PartWriter {
  private readonly lines = new LineWriter()
  private readonly runs: RunWriter
  private partition = 0
  private count = 0

  constructor(runs: RunWriter) {
    this.runs = runs
  }

  /** @returns where the next record goes */
  next(partition: number): LineWriter {
    if (partition !== this.partition) this.end()
    this.partition = partition
    this.count++
    return this.lines
  }

  end(): void {
    this.runs.run(this.partition, this.lines, this.count)
    this.lines.size = 0
    this.count = 0
  }
}

/** A combiner: reads groups of sorted records and emits the combined records. */
export interface Combine {
  /**
   * Whether the combiner is an external program. A program is slow, so records that do not fit in memory are spilled
   * uncombined.
   */
  readonly isProgram: boolean
  readonly run: (groups: Records, into: Records) => void | Promise<void>
}

export class RecordCollector implements Collector {
  readonly emit: Emit
  private records: Records
  private readonly partitions: number
  private readonly combine: Combine | null
  private readonly runs: RunWriter

  constructor(partitions: number, combine: Combine | null, runs: RunWriter) {
    this.partitions = partitions
    this.combine = combine
    this.runs = runs
    this.records = new Records(partitions)
    this.emit = makeEmit((key, value) => {
      this.records.add(key, value)
      this.spillIfFull()
    })
  }

  spillIfFull(): void {
    const { records, combine } = this
    if (!records.isFull) return
    this.records = new Records(this.partitions)
    const combined = new Records(this.partitions)
    if (combine?.isProgram === false) void combine.run(records, combined)
    writeRecords(combine?.isProgram === false ? combined : records, this.runs)
  }

  line(bytes: Buffer, from: number, to: number): void {
    this.records.line(bytes, from, to)
    this.spillIfFull()
  }

  async flush(): Promise<void> {
    const { records, combine } = this
    this.records = new Records(this.partitions)
    trackHotKeys(records, this.runs)
    if (combine === null) return writeRecords(records, this.runs)
    const combined = new Records(this.partitions)
    await combine.run(records, combined)
    writeRecords(combined, this.runs)
  }
}

function writeRecords(records: Records, runs: RunWriter): void {
  const part = new PartWriter(runs)
  const { bytes } = records.lines
  records.each((partition, from, _, to) => part.next(partition).copy(bytes, from, to))
  part.end()
}

function trackHotKeys(records: Records, into: RunWriter): void {
  const { bytes } = records.lines
  let [keyFrom, keyEnd, count] = [0, 0, 0]
  records.each((_, from, keyTo) => {
    const isSame =
      count > 0 &&
      keyTo - from === keyEnd - keyFrom &&
      bytes.compare(bytes, keyFrom, keyEnd, from, keyTo) === 0
    if (!isSame) {
      into.trackHotKey(bytes, keyFrom, keyEnd, count)
      ;[keyFrom, keyEnd, count] = [from, keyTo, 0]
    }
    count++
  })
  into.trackHotKey(bytes, keyFrom, keyEnd, count)
}

/** Calls a function with each key of sorted records. */
export const combineBy = (reduce: ReduceFunction): Combine => ({
  isProgram: false,
  run: (records, into) => {
    const { bytes } = records.lines
    const emit = makeEmit((key, value) => into.add(key, value))
    let key: Buffer | null = null
    let values: string[] = []
    const end = (): void => {
      if (key === null) return
      const text = decodeText(key, 0, key.length)
      currentRecord.begin(-1, key, 0, key.length)
      try {
        checkSynchronous(reduce(text, values, emit), 'combine')
      } catch (error) {
        throw new RecordFailure(-1, text, error)
      }
      currentRecord.end()
      values = []
    }
    records.each((_, from, keyTo, to) => {
      if (key === null || key.length !== keyTo - from || key.compare(bytes, from, keyTo) !== 0) {
        end()
        key = bytes.subarray(from, keyTo)
      }
      values.push(decodeText(bytes, keyTo + 1, to - 1))
    })
    end()
  },
})
