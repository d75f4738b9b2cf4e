/**
 * Splits text that arrives in chunks into lines of bounded length. `node:readline` has no bound, and `split2` searches
 * a long line again with each chunk: it takes over a second for one of 16 MiB.
 */
import { StackError } from '../errors.ts'

export class LineSplitter {
  /** The start of a line that has not ended yet. */
  partialLine = ''
  /** Whether the last line that was handed out was only a fragment. */
  isMidLine = false
  /** Most characters that wait for the end of their line. */
  lengthMax: number

  constructor(lengthMax: number) {
    this.lengthMax = lengthMax
  }

  /** @returns the lines that end in this chunk, without their LF. A line that grows too long comes in fragments. */
  fragments(chunk: string): string[] {
    const lines = chunk.split('\n')
    lines[0] = this.partialLine + lines[0]
    const isTooLong = lines.at(-1)!.length > this.lengthMax
    this.partialLine = isTooLong ? '' : lines.pop()!
    if (lines.length > 0) this.isMidLine = isTooLong
    return lines
  }

  /** As {@link fragments}, but only whole lines. @throws StackError `ERR_MSG_TOO_LONG` */
  lines(chunk: string): string[] {
    const lines = this.fragments(chunk)
    if (!this.isMidLine) return lines
    throw new StackError('ERR_MSG_TOO_LONG', `a line is longer than ${this.lengthMax} characters`)
  }
}
