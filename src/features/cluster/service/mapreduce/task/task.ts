/** Runs one map or reduce task, from input to output. */

import { findFailingKey } from '../steps/failing-key.ts'
import type { Functions, Origin } from '../steps/functions.ts'
import { isFold } from '../steps/functions.ts'
import type { Fold } from '../steps/numbers.ts'
import { RecordFailure } from '../steps/record-failure.ts'
import { type BytesSource, PartSource, type Sink } from './bytes-source.ts'
import { type Collector, type Combine, combineBy, FoldCollector, RecordCollector } from './collect.ts'
import { boundsOf, type Lines, readLineBatches } from './lines.ts'
import { findFailing, functionMapper, type Mapper, type RecordSink } from './mapper.ts'
import { Merge } from './merge.ts'
import { TaskOutput } from './output.ts'
import { type RunPart, RunWriter } from './records.ts'
import { foldReducer, functionReducer, identityReducer, type Reducer } from './reducer.ts'

/** The steps of a job, ready to run. */
export interface JobSteps {
  readonly mapper: Mapper
  /** Whether map is an external program, whose failures identify no record. */
  readonly isProgram: boolean
  /** Combines while records are emitted. */
  readonly fold: Fold | null
  readonly combine: Combine | null
  readonly reducer: Reducer
  /** Whether reduce is an external program, whose failures identify no key. */
  readonly isProgramReducer?: boolean
}

export interface MapOrder {
  readonly input: BytesSource
  readonly start: number
  readonly end: number
  readonly origin: Origin
  /** Number of reduce tasks. With 0, the map output is the job's output. */
  readonly reduces: number
  /** Positions of the lines to skip. */
  readonly skip: readonly number[]
  /** Whether this is the last attempt. If false, there is no search for the line on which a program fails. */
  readonly isLast?: boolean
  /** Called with the number of bytes read. */
  readonly onProgress?: (bytes: number) => void
}

export interface Hottest {
  readonly key: string
  readonly records: number
}

export interface MapResult {
  readonly parts: readonly RunPart[]
  readonly hottest: Hottest
  readonly size: number
}

/**
 * Builds the steps from a module that supplies all functions.
 * @param isCombining - whether `reduce` also serves as the combiner
 */
export function stepsOf(functions: Functions, isCombining = false): JobSteps {
  const { reduce, combine } = functions
  const own = combine ?? (isCombining && typeof reduce === 'function' ? reduce : undefined)
  return {
    mapper: functionMapper(functions),
    isProgram: false,
    fold: isFold(reduce) ? reduce : null,
    combine: own === undefined ? null : combineBy(own),
    reducer:
      reduce === undefined ? identityReducer : isFold(reduce) ? foldReducer(reduce) : functionReducer(reduce),
  }
}

/** @throws RecordFailure, and what a step throws */
export async function runMap(steps: JobSteps, order: MapOrder, sink: Sink): Promise<MapResult> {
  const { input, reduces, skip } = order
  const [from, to] = boundsOf(input, order.start, order.end)
  const skipped = new Set(skip)
  try {
    if (reduces > 0) return await mapToRuns(steps, order, sink, [from, to], skipped)
    const output = new TaskOutput(sink)
    await steps.mapper(withProgress(readLineBatches(input, from, to), order), output, order.origin, skipped)
    output.flush()
    return { parts: [], hottest: { key: '', records: 0 }, size: output.size }
  } catch (error) {
    if (!steps.isProgram || order.isLast === false || error instanceof RecordFailure || from === to)
      throw error
    const found = await findFailing(input, from, to, batches => fails(steps, batches, order, skipped))
    throw found === null ? error : new RecordFailure(found.position, found.text, error)
  }
}

async function mapToRuns(
  { mapper, fold, combine }: JobSteps,
  order: MapOrder,
  sink: Sink,
  [from, to]: readonly [number, number],
  skip: ReadonlySet<number>,
): Promise<MapResult> {
  const runs = new RunWriter(sink)
  const { reduces, origin, input } = order
  const collector: Collector =
    fold === null ? new RecordCollector(reduces, combine, runs) : new FoldCollector(fold, reduces, runs)
  const batches = withProgress(readLineBatches(input, from, to), order, () => collector.spillIfFull())
  await mapper(batches, collector, origin, skip)
  await collector.flush()
  return { parts: runs.parts, hottest: runs.hottest, size: runs.size }
}

function* withProgress(
  batches: Iterable<Lines>,
  { onProgress }: MapOrder,
  then = () => {},
): Generator<Lines> {
  for (const batch of batches) {
    yield batch
    then()
    onProgress?.(batch.to - batch.from)
  }
}

const NO_SINK: RecordSink = { emit: Object.assign(() => {}, { bytes: () => {} }), line: () => {} }
const NULL_SINK: Sink = { write: () => {} }

async function fails(
  { mapper, fold }: JobSteps,
  batches: Iterable<Lines>,
  { origin }: MapOrder,
  skip: ReadonlySet<number>,
): Promise<boolean> {
  // With a fold, really collect the records: a non-numeric value must fail here too.
  const sink = fold === null ? NO_SINK : new FoldCollector(fold, 1, new RunWriter(NULL_SINK))
  try {
    await mapper(batches, sink, origin, skip)
    return false
  } catch {
    return true
  }
}

/** Sorted lines that a map task has made for one output. */
export interface RunLocation {
  readonly source: BytesSource
  readonly offset: number
  readonly size: number
}

export interface ReduceResult {
  readonly size: number
  readonly records: number
}

/**
 * @param runs - in the order of the map tasks
 * @param isLast - false: no search for the key at which a program fails
 * @param onProgress - called with the number of bytes read
 * @throws RecordFailure, and any exception from a step
 */
export async function runReduce(
  { reducer, isProgramReducer }: JobSteps,
  runs: readonly RunLocation[],
  skip: readonly string[],
  sink: Sink,
  isLast = true,
  onProgress?: (bytes: number) => void,
): Promise<ReduceResult> {
  const sources = (): BytesSource[] =>
    runs.map(({ source, offset, size }) => new PartSource(source, offset, size, onProgress))
  const output = new TaskOutput(sink)
  const skipped = new Set(skip)
  try {
    await reducer(new Merge(sources()), output, skipped)
  } catch (error) {
    if (isProgramReducer !== true || !isLast) throw error
    const key = await findFailingKey(sources, async merge => {
      try {
        await reducer(merge, new TaskOutput(NULL_SINK), skipped)
        return false
      } catch {
        return true
      }
    })
    throw key === null ? error : new RecordFailure(-1, key, error)
  }
  output.flush()
  return { size: output.size, records: output.records }
}
