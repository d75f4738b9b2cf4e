/** Runs the user's map step over the lines of a split. */

import { currentRecord, inputRangeText } from '../steps/current-record.ts'
import { checkSynchronous, type Emit, type Functions, type Origin } from '../steps/functions.ts'
import { RecordFailure } from '../steps/record-failure.ts'
import { decodeText } from '../text.ts'
import type { BytesSource } from './bytes-source.ts'
import { eachLine, type Lines, nextLine, readLineBatches } from './lines.ts'

/** Receives the output of a map or reduce step. */
export interface RecordSink {
  readonly emit: Emit
  /** Receives a line of a program's output. */
  line(bytes: Buffer, from: number, to: number): void
}

/** @param skip - positions of lines that are left out */
export type Mapper = (
  batches: Iterable<Lines>,
  sink: RecordSink,
  origin: Origin,
  skip: ReadonlySet<number>,
) => void | Promise<void>

export function functionMapper({ map, mapBytes }: Functions): Mapper {
  if (mapBytes === undefined)
    return (batches, { emit }, origin, skip) => mapLines(map!, batches, emit, origin, skip)
  const mapPart = (bytes: Buffer, from: number, to: number, emit: Emit, origin: Origin): void =>
    checkSynchronous(mapBytes(bytes, from, to, emit, origin), 'mapBytes')
  return (batches, { emit }, origin, skip) => {
    for (const batch of batches) {
      const { bytes, position } = batch
      let { from } = batch
      currentRecord.setRange(inputRangeText('mapBytes', position + from, position + batch.to, origin.file))
      if (skip.size > 0)
        eachLine(batch, (start, _, next) => {
          if (!skip.has(position + start)) return
          if (from < start) mapPart(bytes, from, start, emit, origin)
          from = next
        })
      try {
        if (from < batch.to) mapPart(bytes, from, batch.to, emit, origin)
      } catch (error) {
        // Rerun line by line to find the bad one. The duplicate records are harmless: the task has already failed.
        throw failingLine(batch, from, line => mapPart(bytes, line.from, line.to, emit, origin)) ?? error
      }
      currentRecord.setRange('')
    }
  }
}

/** Finds the first line of a batch that also fails on its own. */
function failingLine(
  batch: Lines,
  start: number,
  action: (line: { from: number; to: number }) => void,
): RecordFailure | null {
  let found: RecordFailure | null = null
  eachLine({ ...batch, from: start }, (from, to, next) => {
    if (found !== null) return
    try {
      action({ from, to: next })
    } catch (error) {
      found = new RecordFailure(batch.position + from, decodeText(batch.bytes, from, to), error)
    }
  })
  return found
}

function mapLines(
  map: NonNullable<Functions['map']>,
  batches: Iterable<Lines>,
  emit: Emit,
  origin: Origin,
  skip: ReadonlySet<number>,
): void {
  for (const batch of batches) {
    const { bytes, position } = batch
    eachLine(batch, (from, to) => {
      if (skip.size > 0 && skip.has(position + from)) return
      const line = decodeText(bytes, from, to)
      currentRecord.begin(position + from, bytes, from, to)
      try {
        const given = map(line, emit, origin)
        if (given !== undefined) checkSynchronous(given, 'map')
      } catch (error) {
        throw new RecordFailure(position + from, line, error)
      }
    })
    currentRecord.end()
  }
}

/**
 * Finds the line at which a program fails, by bisection.
 * @param fails - whether the program fails on just these lines
 * @returns the line's position; null if no single line makes it fail, or if it also fails on empty input, as `grep`
 * does
 */
export async function findFailing(
  source: BytesSource,
  from: number,
  to: number,
  fails: (batches: Iterable<Lines>) => Promise<boolean>,
): Promise<{ readonly position: number; readonly text: string } | null> {
  if (await fails([])) return null
  let [start, stop] = [from, to]
  for (;;) {
    let middle = nextLine(source, Math.floor((start + stop) / 2))
    if (middle >= stop) middle = nextLine(source, start)
    if (middle >= stop) break
    if (await fails(readLineBatches(source, start, middle))) stop = middle
    else start = middle
  }
  if (!(await fails(readLineBatches(source, start, stop)))) return null
  const [line] = readLineBatches(source, start, stop)
  let text = ''
  if (line !== undefined) eachLine(line, (begin, end) => (text ||= decodeText(line.bytes, begin, end)))
  return { position: start, text }
}
