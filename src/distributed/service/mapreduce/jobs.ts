/** Submits a job and finds it again, for commands. */
export { kindOf, type LeftOut } from './inputs.ts'
export { type KnownJob, knownJobs } from './known-jobs.ts'
export type { InputFile } from './splits.ts'
export * from './submit.ts'
