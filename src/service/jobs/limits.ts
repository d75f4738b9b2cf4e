/** How much there may be of everything, and how long it is kept. */

export const JOBS_PORT = 7_383

/** Jobs that wait or run, in one cluster. */
export const OPEN_JOBS_MAX = 1_000
/** Jobs that have ended and are still known, with their output: the latest. */
export const ENDED_JOBS_MAX = 100
/** Bytes of one order in the store: command, environment and names of files. */
export const ORDER_BYTES_MAX = 65_536
/** A task whose node died so often is not started again: it may be what kills them. */
export const STARTS_LOST_MAX = 5

/** Most retries of a job. */
export const RETRIES_MAX = 1_000
/** 30 days. */
export const TIMEOUT_MS_MAX = 30 * 24 * 3_600_000
/** A program is asked to end, and ended when it has not after this time. */
export const GRACE_MS = 5_000

/** The latest part of each output is kept, in at most `SEGMENTS_MAX` files of this size in bytes. */
export const SEGMENT_BYTES = 1024 * 1024
export const SEGMENTS_MAX = 8
/**
 * Time in ms after which a follower that has made no request counts as gone. Until then, a program pauses rather than
 * discard output that the follower has not read.
 */
export const READER_MS = 10_000
/** Interval in ms at which a follower that is slow to process its output shows that it is still there. */
export const SLOW_READER_MS = 3_000
/** Starts of a task before its last one, of which a node keeps the output. */
export const EARLIER_MAX = 4
/** One file of a job. */
export const FILE_BYTES_MAX = 4 * 1024 ** 3
/** A file that no job needs goes after this time. */
export const FILE_IDLE_MS = 600_000
/** A call waits so long at the most, for an output or an end. */
export const WAIT_MS_MAX = 5_000
/** Pieces of a file that are sent, or asked for, before the first one is answered. */
export const PIECES_UNDER_WAY = 8
