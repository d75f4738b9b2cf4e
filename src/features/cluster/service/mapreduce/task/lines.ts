/**
 * Reads the lines of a file split. As in Hadoop, LF, CR and CRLF end a line, and a line that starts exactly at a split
 * boundary belongs to the earlier split.
 */
import { StackError } from '../../../../../stack/base/errors.ts'
import { detectEncoding } from '../../../../../stack/base/text/decode.ts'
import { LINE_BYTES_MAX } from '../limits.ts'
import type { BytesSource } from './bytes-source.ts'

const LF = 10
const CR = 13
const CHUNK_BYTES = 1_048_576
const SCAN_BYTES = 65_536

/** A batch of whole lines with their line endings. A file's last line may have no ending. */
export interface Lines {
  /** Buffer with the lines; valid until the next batch is requested. */
  readonly bytes: Buffer
  readonly from: number
  readonly to: number
  /** File offset of the first byte of `bytes`. */
  readonly position: number
}

/** Returns the offset of the first line of a split that starts at `position`. */
const lineFrom = (source: BytesSource, position: number): number =>
  position <= 0 ? 0 : position >= source.size ? source.size : nextLine(source, position)

/** Returns the offset after the next line ending. */
export function nextLine(source: BytesSource, position: number): number {
  const buffer = Buffer.allocUnsafe(SCAN_BYTES)
  for (let at = position; at < source.size;) {
    const size = source.read(buffer, at)
    if (size === 0) break
    const end = endOfLine(buffer, 0, size)
    if (end < 0) {
      at += size
      continue
    }
    if (buffer[end] === LF) return at + end + 1
    const next = Buffer.alloc(1)
    return at + end + (source.read(next, at + end + 1) === 1 && next[0] === LF ? 2 : 1)
  }
  return source.size
}

/** Index of the first LF or CR; -1 if there is none. */
export function endOfLine(bytes: Uint8Array, from: number, to: number): number {
  for (let at = from; at < to; at++) if (bytes[at] === LF || bytes[at] === CR) return at
  return -1
}

/** Returns the offset after the line ending at `end`: one byte, or two for CRLF. */
export const afterEnd = (bytes: Uint8Array, end: number, to: number): number =>
  bytes[end] === CR && end + 1 < to && bytes[end + 1] === LF ? end + 2 : end + 1

/** Where the lines of a part begin and end. */
export const boundsOf = (source: BytesSource, start: number, end: number): [from: number, to: number] => [
  lineFrom(source, start),
  lineFrom(source, end),
]

/**
 * Reads each byte once, in order, so the source may be a pipe.
 * @param position - where a line begins
 * @throws StackError `ERR_MSG_TOO_LONG` for a line that is too long, `ERR_BAD_ARGUMENT` for UTF-16 and UTF-32
 */
export function* readLineBatches(source: BytesSource, position: number, stop: number): Generator<Lines> {
  let buffer = Buffer.allocUnsafe(CHUNK_BYTES)
  /** Bytes at the start of the buffer that were read before: a line that has not ended yet. */
  let retainedCount = 0
  while (position < stop) {
    const wanted = Math.min(buffer.length, stop - position)
    const size =
      retainedCount + fill(source, buffer.subarray(retainedCount, wanted), position + retainedCount)
    if (size === 0) return
    if (position === 0) rejectWideEncoding(buffer.subarray(0, size))
    const to = size < wanted || position + size >= stop ? size : lastEnd(buffer, size)
    retainedCount = size - to
    if (to > 0) {
      yield { bytes: buffer, from: position === 0 ? bomBytes(buffer, to) : 0, to, position }
      buffer.copyWithin(0, to, size)
      position += to
      continue
    }
    if (buffer.length >= LINE_BYTES_MAX)
      throw new StackError(
        'ERR_MSG_TOO_LONG',
        `the line at byte ${position} has more than ${LINE_BYTES_MAX} bytes`,
        {
          hint: 'map gets whole lines: put line ends into the file',
        },
      )
    buffer = Buffer.concat([buffer], buffer.length * 2)
  }
}

function rejectWideEncoding(start: Buffer): void {
  const encoding = detectEncoding(start).replace(/[LB]E$/, '')
  if (encoding !== 'UTF-8')
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `the input is ${encoding}: save it as UTF-8, for example with iconv -f ${encoding} -t UTF-8`,
    )
}

/** Returns the size of a leading UTF-8 byte-order mark, which is skipped as in Hadoop. */
const bomBytes = (bytes: Buffer, to: number): number =>
  to >= 3 && bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0

function fill(source: BytesSource, into: Uint8Array, position: number): number {
  let size = 0
  while (size < into.length) {
    const count = source.read(into.subarray(size), position + size)
    if (count === 0) break
    size += count
  }
  return size
}

/** Returns the offset after the last complete line. A CR at the very end may be half of a CRLF. */
function lastEnd(bytes: Buffer, size: number): number {
  const lf = bytes.lastIndexOf(LF, size - 1)
  if (lf >= 0) return lf + 1
  return size < 2 ? 0 : bytes.lastIndexOf(CR, size - 2) + 1
}

/** Calls back with each line, without its line ending. */
export function eachLine(
  { bytes, from, to }: Lines,
  onLine: (from: number, to: number, next: number) => void,
): void {
  const hasCr = bytes.subarray(from, to).includes(CR)
  for (let at = from; at < to;) {
    let end = hasCr ? endOfLine(bytes, at, to) : bytes.indexOf(LF, at)
    if (end < 0 || end >= to) end = to
    const next = end === to ? to : afterEnd(bytes, end, to)
    onLine(at, end, next)
    at = next
  }
}
