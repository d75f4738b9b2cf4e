/** Bounds of MapReduce jobs. */
export const MAPREDUCE_PORT = 7_385
/** Pieces of input and outputs of a job: their state is one value in the store. */
export const MAPS_MAX = 4_096
export const REDUCES_MAX = 1_024
/** A longer line is refused: a map function gets whole lines. */
export const LINE_BYTES_MAX = 256 * 1_048_576
/** Most bytes and records that a task holds in memory before it sorts them and writes them out. */
export const HELD_BYTES_MAX = 128 * 1_048_576
export const HELD_RECORDS_MAX = 4_194_304
/** Hadoop's, too. */
export const TRIES = 4
