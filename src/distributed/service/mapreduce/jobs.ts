/** What a command needs to submit a job and to find it again. */
export { kindOf, type LeftOut } from './inputs.ts'
export { type KnownJob, knownJobs } from './known-jobs.ts'
export type { InputFile } from './splits.ts'
export * from './submit.ts'
