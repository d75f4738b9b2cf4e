/// <reference types="node" preserve="true" />
/**
 * `putnext/jobs` runs programs on a cluster. If a program's node dies, the cluster restarts the program on another
 * node. See docs/distributed/cluster-services.md#jobs.
 */

export type { JobOptions, JobsConnectOptions, OutputOptions, Printed } from './client.ts'
export { connectJobs, Jobs } from './client.ts'
export { exitCodeOf, stateOf } from './job.ts'
export type { File, Job, KnownJob, Order, Start, Task, Variable } from './jobs-types.ts'
export { JOBS_PORT } from './limits.ts'
export type { Sending } from './send-file.ts'
export type { JobReport, JobsOverview } from './surveys.ts'
