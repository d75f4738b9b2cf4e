/** Programs as map, combine and reduce. */
import type { Combine } from '../task/collect.ts'
import { eachLine, type Lines } from '../task/lines.ts'
import type { Mapper } from '../task/mapper.ts'
import type { Merge } from '../task/merge.ts'
import type { Reducer } from '../task/reducer.ts'
import { LineWriter } from '../task/writer.ts'
import { decodeText, printable } from '../text.ts'
import { currentRecord, inputRangeText } from './current-record.ts'
import type { Origin } from './functions.ts'
import { runStepProgram } from './program.ts'

const CR = 13
const LF = 10
const TAB = 9
/** Longest part of a key in a message, in bytes. */
const KEY_SHOWN = 60
const CHUNK_BYTES = 262_144

/** Environment variables with Hadoop's names. The second name is from before Hadoop 2. */
const environmentOf = ({ file }: Origin): Record<string, string> => ({
  mapreduce_map_input_file: file,
  map_input_file: file,
})

export const programMapper =
  (command: string, folder = '.'): Mapper =>
  async (batches, sink, origin, skip) => {
    const line = (bytes: Buffer, from: number, to: number): void => sink.line(bytes, from, to)
    const chunks = chunksOf(trackingBytes(batches, origin), skip)
    const first = chunks.next()
    // As in Hadoop, a program with no input produces no output.
    if (first.done === true) return
    await runStep(
      { command, folder, environment: environmentOf(origin), line },
      withFirst(first.value, chunks),
    )
  }

/** Runs a program, and clears its recorded input range when it ends. */
const runStep: typeof runStepProgram = (program, input) =>
  runStepProgram(program, input).finally(() => currentRecord.setRange(''))

/**
 * Records the range of input given to a program. The range starts at the first line, since a program may buffer any of
 * its input.
 */
function* trackingBytes(batches: Iterable<Lines>, { file }: Origin): Generator<Lines> {
  let start: number | undefined
  for (const batch of batches) {
    start ??= batch.position + batch.from
    currentRecord.setRange(inputRangeText('the program', start, batch.position + batch.to, file))
    yield batch
  }
}

/** @param chunks - whole lines, each with its LF */
function* trackingKeys(program: string, chunks: Iterable<Buffer>): Generator<Buffer> {
  let first: string | undefined
  for (const chunk of chunks) {
    first ??= keyAt(chunk, 0)
    const last = keyAt(chunk, chunk.subarray(0, -1).lastIndexOf(LF) + 1)
    currentRecord.setRange(`${program} was given the keys from ${first} to ${last}`)
    yield chunk
  }
}

/** The key of the line that begins at `from`, in quotes. */
function keyAt(lines: Buffer, from: number): string {
  const shown = lines.subarray(from, from + KEY_SHOWN + 1)
  const end = shown.findIndex(byte => byte === TAB || byte === LF)
  return JSON.stringify(
    printable(end < 0 ? `${decodeText(shown, 0, KEY_SHOWN)}...` : decodeText(shown, 0, end)),
  )
}

function* withFirst(first: Buffer, rest: Iterable<Buffer>): Generator<Buffer> {
  yield first
  yield* rest
}

/** Yields the lines in chunks, each line ending with LF. */
export function* chunksOf(batches: Iterable<Lines>, skip: ReadonlySet<number>): Generator<Buffer> {
  const writer = new LineWriter()
  for (const batch of batches) {
    const { bytes, from, to, position } = batch
    const isPlain = skip.size === 0 && bytes[to - 1] === LF && !bytes.subarray(from, to).includes(CR)
    if (isPlain) {
      yield bytes.subarray(from, to)
      continue
    }
    writer.size = 0
    eachLine(batch, (start, end) => {
      if (skip.has(position + start)) return
      writer.copy(bytes, start, end)
      writer.end()
    })
    if (writer.size > 0) yield writer.bytes.subarray(0, writer.size)
  }
}

export const programReducer =
  (command: string, folder = '.'): Reducer =>
  async (merge, output, skip) => {
    const chunks = trackingKeys('the program', mergedLines(merge, skip))
    const first = chunks.next()
    if (first.done === true) return
    const line = (bytes: Buffer, from: number, to: number): void => output.line(bytes, from, to)
    await runStep({ command, folder, environment: {}, line }, withFirst(first.value, chunks))
  }

function* mergedLines(merge: Merge, skip: ReadonlySet<string>): Generator<Buffer> {
  const writer = new LineWriter()
  for (let run = merge.first; run !== null; run = merge.first) {
    const { bytes, from, keyTo, to } = run
    if (skip.size === 0 || !skip.has(printable(decodeText(bytes, from, keyTo))))
      writer.copy(bytes, from, to + 1)
    merge.next()
    if (writer.size < CHUNK_BYTES) continue
    yield writer.bytes.subarray(0, writer.size)
    writer.size = 0
  }
  if (writer.size > 0) yield writer.bytes.subarray(0, writer.size)
}

/** Runs a program as combiner. It gets the records of one partition at a time, as in Hadoop. */
export const programCombine = (command: string, folder = '.'): Combine => ({
  isProgram: true,
  run: async (records, into) => {
    const { bytes } = records.lines
    const outputs: { partition: number; lines: LineWriter }[] = []
    records.each((partition, from, _, to) => {
      if (outputs.at(-1)?.partition !== partition) outputs.push({ partition, lines: new LineWriter() })
      outputs.at(-1)!.lines.copy(bytes, from, to)
    })
    const line = (text: Buffer, from: number, to: number): void => into.line(text, from, to)
    for (const { lines } of outputs)
      await runStep(
        { command, folder, environment: {}, line },
        trackingKeys('the program that combines', [lines.bytes.subarray(0, lines.size)]),
      )
  },
})
