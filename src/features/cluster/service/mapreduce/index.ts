/// <reference types="node" preserve="true" />
/**
 * `putnext/mapreduce` submits MapReduce jobs to a cluster. A job runs on the nodes that have `services.mapreduce`. The
 * types `Functions`, `Emit` and `Origin` describe the module that exports your `map` and `reduce` functions. See
 * docs/distributed/cluster-services.md#mapreduce.
 */

export type { InputOptions, LeftOut } from './job/inputs.ts'
export { type GivenJob, jobSpec } from './job/job-spec.ts'
export { removeJob, submitJob, watchJob } from './job/submit.ts'
export type {
  BadRecord,
  InputFile,
  JobProgress,
  JobSpec,
  JobState,
  Step,
} from './mapreduce-types.ts'
export { JobPhase, StepKind } from './mapreduce-types.ts'
export type { Emit, Functions, Origin, ReduceFunction } from './steps/functions.ts'
export type { Value } from './task/writer.ts'
