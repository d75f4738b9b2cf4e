/** Writes a job's output as lines, in Hadoop's text output format. */

import type { Emit } from '../steps/functions.ts'
import type { Sink } from './bytes-source.ts'
import { makeEmit } from './collect.ts'
import { checkLine, LineWriter } from './writer.ts'

const TAB = 9
const FULL_BYTES = 1_048_576

export class TaskOutput {
  readonly emit: Emit
  records = 0
  size = 0
  readonly lines = new LineWriter()
  private readonly sink: Sink

  constructor(sink: Sink) {
    this.sink = sink
    const { lines } = this
    this.emit = makeEmit((key, value) => {
      const from = lines.size
      lines.value(key)
      if (value !== undefined && value !== null) {
        lines.tab()
        lines.value(value)
      }
      try {
        // A later reader of this output must get each record as one line.
        checkLine(lines.bytes, from, from, lines.size)
      } catch (error) {
        lines.size = from
        throw error
      }
      lines.end()
      this.endRecord()
    })
  }

  /** Writes a line from a program. As in Hadoop, a key without a value is also followed by a tab. */
  line(bytes: Buffer, from: number, to: number): void {
    const { lines } = this
    lines.copy(bytes, from, to)
    if (!bytes.subarray(from, to).includes(TAB)) lines.tab()
    lines.end()
    this.endRecord()
  }

  endRecord(): void {
    this.records++
    if (this.lines.size >= FULL_BYTES) this.flush()
  }

  flush(): void {
    const { lines } = this
    if (lines.size === 0) return
    this.sink.write(lines.bytes.subarray(0, lines.size))
    this.size += lines.size
    lines.size = 0
  }
}
