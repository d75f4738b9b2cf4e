/**
 * Tracks the record that a user's function is working on, in memory that another thread can read. A hung function
 * cannot report its record itself.
 */

import { decodeText } from '../text.ts'
import { RecordFailure } from './record-failure.ts'

/**
 * Indices of the header words: records begun so far, the position, the text size (-1 if no function is running), and
 * the size of the range's text.
 */
const [COUNT, POSITION, SIZE, RANGE_SIZE] = [0, 1, 2, 3]
const HEAD_BYTES = 4 * Float64Array.BYTES_PER_ELEMENT
/**
 * Maximum bytes recorded of a key. Less is recorded of a line, because `--skip` identifies a key by its text but a line
 * by its position.
 */
const KEY_BYTES = 1_600
const LINE_BYTES = 64
const RANGE_BYTES = 600

/** The record at which a task is stuck. If the step gets many records at once, a description of their range instead. */
export type StuckAt = RecordFailure | string

export class CurrentRecord {
  readonly memory: SharedArrayBuffer
  private readonly numbers: Float64Array
  private readonly text: Buffer
  private readonly range: Buffer

  constructor(memory = new SharedArrayBuffer(HEAD_BYTES + KEY_BYTES + RANGE_BYTES)) {
    this.memory = memory
    this.numbers = new Float64Array(memory, 0, 4)
    this.text = Buffer.from(memory, HEAD_BYTES, KEY_BYTES)
    this.range = Buffer.from(memory, HEAD_BYTES + KEY_BYTES)
  }

  /** @param position - of a line in its file; -1 for a key */
  begin(position: number, bytes: Uint8Array, from: number, to: number): void {
    const { numbers, text } = this
    const size = Math.min(to - from, position < 0 ? KEY_BYTES : LINE_BYTES)
    for (let at = 0; at < size; at++) text[at] = bytes[from + at]!
    numbers[COUNT]!++
    numbers[POSITION] = position
    numbers[SIZE] = size
  }

  end(): void {
    this.numbers[SIZE] = -1
  }

  /** @param text - names the input of a program or of `mapBytes`; '' when that step is over */
  setRange(text: string): void {
    this.numbers[RANGE_SIZE] = this.range.write(text)
  }

  get count(): number {
    return this.numbers[COUNT]!
  }

  /** Returns where the task is; null if no step is running. Valid only while {@link count} is unchanged. */
  read(): StuckAt | null {
    const size = this.numbers[SIZE]!
    return size < 0
      ? this.range.toString('utf8', 0, this.numbers[RANGE_SIZE]) || null
      : new RecordFailure(this.numbers[POSITION]!, decodeText(this.text, 0, size), 'it does not end')
  }
}

/** The current record of this thread, which runs one task at a time. */
export const currentRecord = new CurrentRecord()

export const inputRangeText = (step: string, from: number, to: number, file: string): string =>
  `${step} was given bytes ${from} to ${to - 1} of ${file}`
