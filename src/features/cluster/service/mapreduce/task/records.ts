/** Records of a map task, in memory until they are sorted and written as a run for each output. */

import { compareKeys, partitionOf } from '../keys.ts'
import { BUFFERED_BYTES_MAX, BUFFERED_RECORDS_MAX } from '../limits.ts'
import { decodeText, printable } from '../text.ts'
import type { Sink } from './bytes-source.ts'
import { KeyOrder } from './key-order.ts'
import { checkLine, LineWriter, type Value } from './writer.ts'

const TAB = 9
/** Words per record: its start, the end of its key, its end including the LF, and its partition. */
const WORDS = 4
const FIRST_RECORDS = 16_384
/** Most bytes shown of the hottest key, which may be megabytes long. */
const SHOWN_BYTES = 400

/** Location of one partition's sorted lines within a task's output. */
export interface RunPart {
  readonly partition: number
  readonly offset: number
  readonly size: number
  readonly records: number
}

export class Records {
  count = 0
  readonly lines = new LineWriter()
  private words = new Int32Array(FIRST_RECORDS * WORDS)
  /** The sort order, computed on demand; null again after a record is added. */
  private order: Uint32Array | null = null
  private readonly partitions: number

  constructor(partitions: number) {
    this.partitions = partitions
  }

  get isFull(): boolean {
    return this.lines.size >= BUFFERED_BYTES_MAX || this.count >= BUFFERED_RECORDS_MAX
  }

  /** @throws StackError `ERR_BAD_ARGUMENT` for a key with a tab, or a line end */
  add(key: string | Uint8Array, value: Value): void {
    const { lines } = this
    const from = lines.size
    lines.value(key)
    const keyTo = lines.size
    lines.tab()
    lines.value(value)
    try {
      checkLine(lines.bytes, from, keyTo, lines.size)
    } catch (error) {
      lines.size = from
      throw error
    }
    lines.end()
    this.indexRecord(from, keyTo)
  }

  /** Adds a line of a program's output. The key ends at the first tab, or at the end of the line. */
  line(bytes: Buffer, from: number, to: number): void {
    const { lines } = this
    const start = lines.size
    const tab = bytes.subarray(from, to).indexOf(TAB)
    lines.copy(bytes, from, to)
    if (tab < 0) lines.tab()
    lines.end()
    this.indexRecord(start, tab < 0 ? lines.size - 2 : start + tab)
  }

  private indexRecord(from: number, keyTo: number): void {
    if ((this.count + 1) * WORDS > this.words.length) {
      const words = new Int32Array(this.words.length * 2)
      words.set(this.words)
      this.words = words
    }
    this.order = null
    const word = this.count++ * WORDS
    this.words[word] = from
    this.words[word + 1] = keyTo
    this.words[word + 2] = this.lines.size
    this.words[word + 3] = partitionOf(this.lines.bytes, from, keyTo, this.partitions)
  }

  /** Calls back with each record, ordered by partition, then by key, then by arrival. */
  each(onRecord: (partition: number, from: number, keyTo: number, to: number) => void): void {
    const { words } = this
    this.order ??= this.sorted()
    for (const record of this.order) {
      const word = record * WORDS
      onRecord(words[word + 3]!, words[word]!, words[word + 1]!, words[word + 2]!)
    }
  }

  private sorted(): Uint32Array {
    const { words, count } = this
    const { bytes } = this.lines
    const order = new KeyOrder(count)
    for (let record = 0; record < count; record++) {
      const word = record * WORDS
      order.set(record, words[word + 3]!, bytes, words[word]!, words[word + 1]!)
    }
    return order.sorted((a, b) => {
      const [left, right] = [a * WORDS, b * WORDS]
      return (
        compareKeys(bytes, words[left]!, words[left + 1]!, bytes, words[right]!, words[right + 1]!) || a - b
      )
    })
  }
}

/** Writes runs one after the other, and records their locations. */
export class RunWriter {
  readonly parts: RunPart[] = []
  /** The key with the most records in one run. */
  hottest: { readonly key: string; readonly records: number } = { key: '', records: 0 }
  size = 0
  private readonly sink: Sink

  constructor(sink: Sink) {
    this.sink = sink
  }

  run(partition: number, lines: LineWriter, records: number): void {
    if (records === 0) return
    this.sink.write(lines.bytes.subarray(0, lines.size))
    this.parts.push({ partition, offset: this.size, size: lines.size, records })
    this.size += lines.size
  }

  trackHotKey(bytes: Buffer, from: number, to: number, records: number): void {
    if (records <= this.hottest.records) return
    this.hottest = { key: printable(decodeText(bytes, from, Math.min(to, from + SHOWN_BYTES))), records }
  }
}
