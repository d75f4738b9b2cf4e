/**
 * The record that a user's function works on, in memory that another thread can read. A function that never returns cannot
 * report its record itself.
 */
import { RecordFailure } from './record-failure.ts'
import { decode } from './text.ts'

/** Numbers at the start of the memory: records begun so far, the position, and bytes of text (-1: no function runs). */
const [COUNT, POSITION, SIZE] = [0, 1, 2]
const HEAD_BYTES = 3 * Float64Array.BYTES_PER_ELEMENT
/** `--skip` finds a key by its text, and a line by its position: little of a line is enough. */
const KEY_BYTES = 1_600
const LINE_BYTES = 64

export class CurrentRecord {
  readonly memory: SharedArrayBuffer
  private readonly numbers: Float64Array
  private readonly text: Buffer

  constructor(memory = new SharedArrayBuffer(HEAD_BYTES + KEY_BYTES)) {
    this.memory = memory
    this.numbers = new Float64Array(memory, 0, 3)
    this.text = Buffer.from(memory, HEAD_BYTES)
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

  get count(): number {
    return this.numbers[COUNT]!
  }

  /** Valid while {@link count} stands still. Null if no function runs. */
  read(): RecordFailure | null {
    const size = this.numbers[SIZE]!
    return size < 0
      ? null
      : new RecordFailure(this.numbers[POSITION]!, decode(this.text, 0, size), 'it does not end')
  }
}

/** The current record of this thread, which runs one task at a time. */
export const currentRecord = new CurrentRecord()
