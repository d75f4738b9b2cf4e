/** Splits a stream into lines, a chunk at a time. */
import type { Readable } from 'node:stream'
import { StackError } from '../../stack/base/errors.ts'

const LINE_CHARACTERS_MAX = 64 * 1024 * 1024

/**
 * Yields the whole lines of each chunk.
 * @param isWhole - tests a last line without its end, which is left out if it was cut off
 * @returns whether the stream ended with a line end
 * @throws StackError `ERR_MSG_TOO_LONG`
 */
export async function* linesOf(
  stream: Readable,
  isWhole: (line: string) => boolean,
): AsyncGenerator<string[], boolean> {
  let rest = ''
  for await (const chunk of stream.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = chunk.split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop()!
    if (rest.length > LINE_CHARACTERS_MAX)
      throw new StackError('ERR_MSG_TOO_LONG', `a line is longer than ${LINE_CHARACTERS_MAX} characters`)
    if (lines.length > 0) yield lines
  }
  if (isWhole(rest)) yield [rest]
  return rest === ''
}
