/** Steps of a job that read and write lines, as a filter does. */
export type { BytesSource, Sink } from './bytes-source.ts'
export { linesOf } from './lines.ts'
export { Merge } from './merge.ts'
export { TaskOutput } from './output.ts'
export { chunksOf } from './program-steps.ts'
