/** The resources that a worker runs its tasks with: threads and files, or memory in simulations. */

import type { PinnedSpec } from './job/pinned-spec.ts'
import type { StuckAt } from './steps/current-record.ts'
import type { RunPart } from './task/records.ts'
import type { Hottest } from './task/task.ts'

export interface Work {
  /** Name of the job. */
  readonly job: string
  readonly spec: PinnedSpec
  /** Aborted when the work is no longer needed. */
  readonly signal: AbortSignal
  /** Called with an increasing progress counter. */
  readonly onProgress: (progress: number) => void
  /** Called with the record or range at which a step seems stuck, and with null once it continues. */
  readonly onStuck?: (at: StuckAt | null) => void
  readonly onWarning?: (text: string) => void
}

export interface MapWork extends Work {
  readonly file: number
  readonly start: number
  readonly end: number
  /** Positions of the lines to skip. */
  readonly skip: readonly number[]
  /** Whether to search for the line at which a program fails. */
  readonly isLast: boolean
  /** Destination: a file name on this worker, or an output path if there is no reduce step. */
  readonly destination: string
}

export interface MapOutput {
  readonly parts: readonly RunPart[]
  readonly hottest: Hottest
  readonly size: number
}

export interface ReduceWork extends Work {
  /** The sorted runs, in the order of the map tasks. */
  readonly runs: readonly { readonly name: string; readonly offset: number; readonly size: number }[]
  /** Keys to skip. */
  readonly skip: readonly string[]
  /** Whether to search for the key at which a program fails. */
  readonly isLast: boolean
  /** Path of the output. */
  readonly into: string
}

/** An output's name in the draft, its final name, and its size in bytes if that is known. */
export type DraftPart = readonly [from: string, to: string, size?: number | undefined]

export interface TaskBackend {
  /** Number of concurrent tasks. */
  readonly slots: number
  /** @throws RecordFailure; WorkerTrouble; StackError */
  map(work: MapWork): Promise<MapOutput>
  reduce(work: ReduceWork): Promise<{ readonly size: number }>
  /** Reads from a file that a task on this worker wrote. @throws if the file is missing */
  read(name: string, offset: number, size: number): Promise<Uint8Array>
  /** Appends to a file of this worker. */
  append(name: string, bytes: Uint8Array): Promise<void>
  /** Removes this worker's files whose names start with `prefix`. */
  remove(prefix: string): Promise<void>
  /** Ends the threads of a job whose tasks have all ended. */
  release(job: string): Promise<void>

  /** Creates the draft folder in which outputs are written, next to their final folder. */
  beginOutput(draft: string): Promise<void>
  /** Publishes all outputs atomically. Idempotent. @throws if a part is missing, or has another size */
  publish(draft: string, output: string, parts: readonly DraftPart[]): Promise<void>
  discard(draft: string): Promise<void>
}
