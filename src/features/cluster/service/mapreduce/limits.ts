/** Bounds of MapReduce jobs. */
export const MAPREDUCE_PORT = 7_385
/** Maximum map tasks and outputs per job. Their state must fit in one value in the store. */
export const MAPS_MAX = 4_096
export const REDUCES_MAX = 1_024
/** Maximum line length, in bytes. A map function gets whole lines, so longer ones are rejected. */
export const LINE_BYTES_MAX = 256 * 1_048_576
/** Most bytes and records that a task holds in memory before it sorts them and writes them out. */
export const BUFFERED_BYTES_MAX = 128 * 1_048_576
export const BUFFERED_RECORDS_MAX = 4_194_304
/** Default number of attempts per task, as in Hadoop. */
export const TRIES = 4
