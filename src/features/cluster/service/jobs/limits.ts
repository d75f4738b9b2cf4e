/** Size limits and retention times for jobs. */
import type { SUBMITTERS } from './jobs-types.ts'

/** Default port of the job service. */
export const JOBS_PORT = 7_383

/** Maximum waiting or running jobs per cluster. */
export const OPEN_JOBS_MAX = 1_000
/** Number of most recently finished jobs that are kept, with their output. */
export const ENDED_JOBS_MAX = 100
/** Maximum size of an order in the store, in bytes: command, environment and file names. */
export const ORDER_BYTES_MAX = 65_536
/** A task whose node has died this many times is not restarted: the task may be the cause. */
export const STARTS_LOST_MAX = 5
/** Interval at which a healthy node checks that it can store a task's data, in ms. */
export const CHECK_MS = 5_000
/** Time for which a node takes no tasks after it has failed one, in ms. It doubles until a task runs. */
export const BACKOFF_MS = 1_000
export const BACKOFF_MS_MAX = 30_000
/** Interval at which a node looks for the files that waiting jobs lack, in ms. */
export const FILE_SEARCH_MS = 2_000

/** Most retries of a job. */
export const RETRIES_MAX = 1_000
/** Upper limit of a job's timeout: 30 days. */
export const TIMEOUT_MS_MAX = 30 * 24 * 3_600_000
/** Time between asking a program to stop and killing it, in ms. */
export const GRACE_MS = 5_000

/** Size of one output file, in bytes. The latest `SEGMENTS_MAX` files of each output are kept. */
export const SEGMENT_BYTES = 1024 * 1024
export const SEGMENTS_MAX = 8
/**
 * Time in ms after which a follower that has made no request counts as gone. Until then, a program pauses rather than
 * discard output that the follower has not read.
 */
export const READER_MS = 10_000
/** Interval in ms at which a follower polls while busy with its output, so that it does not count as gone. */
export const SLOW_READER_MS = 3_000
/** Number of a task's earlier starts whose output a node keeps. */
export const EARLIER_RUNS_MAX = 4
/** Maximum size of one job file, in bytes. */
export const FILE_BYTES_MAX = 4 * 1024 ** 3
/** Time after which a file that no job needs is deleted, in ms. */
export const FILE_IDLE_MS = 600_000
/** Maximum time that a call waits for output or for a job to end, in ms. */
export const WAIT_MS_MAX = 5_000
/** Maximum chunks of a file in flight, sent or requested. */
export const CHUNKS_IN_FLIGHT = 8
/** As in jobs.x, for the declaration, which loads no stubs. */
export const SUBMITTERS_MAX: typeof SUBMITTERS = 64
