/** The resources that a worker runs its tasks with: threads and files, or memory in simulations. */
import type { StuckAt } from './current-record.ts'
import type { JobSpec } from './mapreduce-types.ts'
import type { RunPart } from './records.ts'
import type { Hottest } from './task.ts'

export interface Work {
  readonly spec: JobSpec
  /** Aborted when the work is no longer needed. */
  readonly signal: AbortSignal
  /** Called with a number that grows. */
  readonly onProgress: (progress: number) => void
  /** Called with the record or range from which a step has not returned lately, and with null when it has. */
  readonly onStuck?: (at: StuckAt | null) => void
}

export interface MapWork extends Work {
  readonly file: number
  readonly start: number
  readonly end: number
  /** Positions of lines. */
  readonly skip: readonly number[]
  /** Whether to search for the line at which a program fails. */
  readonly isLast: boolean
  /** Where it writes: a name of this worker, or the path of an output if there is no reduce. */
  readonly into: string
}

export interface MapMade {
  readonly parts: readonly RunPart[]
  readonly hottest: Hottest
  readonly size: number
}

export interface ReduceWork extends Work {
  /** Sorted, in the order of the map tasks. */
  readonly runs: readonly { readonly name: string; readonly offset: number; readonly size: number }[]
  /** Keys. */
  readonly skip: readonly string[]
  /** Whether to search for the key at which a program fails. */
  readonly isLast: boolean
  /** Path of the output. */
  readonly into: string
}

export interface Workplace {
  /** Tasks at a time. */
  readonly slots: number
  /** @throws RecordFailure; StackError */
  map(work: MapWork): Promise<MapMade>
  reduce(work: ReduceWork): Promise<{ readonly size: number }>
  /** Reads what a task of this worker has written. @throws it is not there */
  read(name: string, offset: number, size: number): Promise<Uint8Array>
  /** Appends to a file of this worker. */
  append(name: string, bytes: Uint8Array): Promise<void>
  /** Removes files of this worker that begin so. */
  remove(prefix: string): Promise<void>

  /** Makes the folder in which outputs are written, beside the one where they will be. */
  beginOutput(draft: string): Promise<void>
  /**
   * Makes all outputs appear at once. Doing it again changes nothing.
   * @param parts - their names in the draft, and what they will be called
   */
  publish(
    draft: string,
    output: string,
    parts: readonly (readonly [from: string, to: string])[],
  ): Promise<void>
  discard(draft: string): Promise<void>
}
