/// <reference types="node" preserve="true" />
export type { Emit, Functions, Origin, ReduceFunction } from './functions.ts'
export { type GivenJob, jobSpec } from './given-job.ts'
export type { InputOptions, LeftOut } from './inputs.ts'
export type {
  BadRecord,
  InputFile,
  JobProgress,
  JobSpec,
  JobState,
  Step,
} from './mapreduce-types.ts'
export { JobPhase, StepKind } from './mapreduce-types.ts'
export { removeJob, submitJob, watchJob } from './submit.ts'
export type { Value } from './writer.ts'
