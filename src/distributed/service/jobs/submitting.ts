/** Submits jobs and follows them, for commands. */
export { type JobOptions, Jobs, type Printed } from './client.ts'
export { exitCodeOf, hasJobEnded, stateOf } from './job.ts'
export { type KnownJob, type Task, TaskState } from './jobs-types.ts'
export { JOBS_PORT } from './limits.ts'
export type { Sending } from './send-file.ts'
