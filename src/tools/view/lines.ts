/** Splits a stream into lines, a chunk at a time. */
import type { Readable } from 'node:stream'
import { LineSplitter } from '../../stack/base/text/lines.ts'

const LINE_CHARACTERS_MAX = 64 * 1024 * 1024

/**
 * Yields the whole lines of each chunk.
 * @param isComplete - tests a last line without its end, which is left out if it was cut off
 * @returns whether the stream ended with a line end
 * @throws StackError `ERR_MSG_TOO_LONG`
 */
export async function* readLineBatches(
  stream: Readable,
  isComplete: (line: string) => boolean,
): AsyncGenerator<string[], boolean> {
  const splitter = new LineSplitter(LINE_CHARACTERS_MAX)
  for await (const chunk of stream.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = splitter.lines(chunk)
    if (lines.length > 0) yield lines
  }
  const { partialLine: rest } = splitter
  if (isComplete(rest)) yield [rest]
  return rest === ''
}
