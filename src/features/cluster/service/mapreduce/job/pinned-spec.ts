/**
 * A job's specification with the versions of its files. The store has the versions under a separate key, which jobs
 * of 0.5.0 lack.
 */
import type { FileVersion, InputFile, JobSources, JobSpec } from '../mapreduce-types.ts'

export interface PinnedInput extends InputFile {
  readonly recorded?: FileVersion | null
}

/** The versions are missing if 0.5.0 submitted the job, or a program wrote the specification itself. */
export interface PinnedSpec extends JobSpec {
  readonly files: readonly PinnedInput[]
  readonly code?: JobSources['code']
}

/** @returns null if the specification has no versions */
export const sourcesOf = ({ secret, files, code }: PinnedSpec): JobSources | null =>
  code === undefined ? null : { secret, code, inputs: files.map(({ recorded = null }) => ({ recorded })) }

export function withSources(spec: JobSpec, sources: JobSources | null): PinnedSpec {
  // Sources with another secret are left over from an earlier job of the same name.
  if (sources === null || Buffer.compare(sources.secret, spec.secret) !== 0) return spec
  return {
    ...spec,
    code: sources.code,
    files: spec.files.map((file, at) => ({ ...file, ...sources.inputs[at] })),
  }
}
