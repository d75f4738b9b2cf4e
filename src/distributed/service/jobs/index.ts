/// <reference types="node" preserve="true" />
export type { JobOptions, JobsConnectOptions, OutputOptions, Printed } from './client.ts'
export { connectJobs, Jobs } from './client.ts'
export { exitCodeOf, stateOf } from './job.ts'
export type { File, Job, KnownJob, Order, Start, Task, Variable } from './jobs-types.ts'
export { JOBS_PORT } from './limits.ts'
export type { Sending } from './send-file.ts'
export type { JobReport, JobsOverview } from './surveys.ts'
