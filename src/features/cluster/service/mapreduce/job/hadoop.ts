/** Builds the equivalent Hadoop Streaming command for a job. */

import { basename } from 'node:path'
import { quoteIfNeeded } from '../../../../../stack/base/text/shell.ts'
import { type JobSpec, type Step, StepKind } from '../mapreduce-types.ts'

/** @param paths - as the user gave them: Hadoop resolves relative paths in its own file system */
export function hadoopCommand(
  spec: JobSpec,
  { inputs, output }: { readonly inputs: readonly string[]; readonly output: string },
): string {
  const { map, combine, reduce, maps, reduces, tries, skips, timeoutMs } = spec
  const modules = new Set(
    [map, combine, reduce].filter(({ kind }) => kind === StepKind.MODULE).map(({ what: label }) => label),
  )
  const settings = {
    'mapreduce.job.maps': maps,
    'mapreduce.job.reduces': reduces,
    'mapreduce.map.maxattempts': tries,
    'mapreduce.reduce.maxattempts': tries,
    'mapreduce.task.timeout': timeoutMs,
    ...(skips === 0 ? {} : { 'mapreduce.map.skip.maxrecords': 1, 'mapreduce.reduce.skip.maxgroups': 1 }),
  }
  const lines = [
    'hadoop jar "$HADOOP_HOME"/share/hadoop/tools/lib/hadoop-streaming-*.jar',
    ...Object.entries(settings).map(([name, value]) => `-D ${name}=${value}`),
    // Generic options must come first.
    ...(modules.size === 0 ? [] : [`-files ${quoteIfNeeded([...modules].join(','))}`]),
    ...inputs.map(path => `-input ${quoteIfNeeded(path)}`),
    `-output ${quoteIfNeeded(output)}`,
    `-mapper ${quoteIfNeeded(programOf('map', map))}`,
  ]
  if (combine.kind !== StepKind.NOTHING)
    lines.push(`-combiner ${quoteIfNeeded(programOf('combine', combine))}`)
  if (reduces > 0)
    lines.push(
      `-reducer ${reduce.kind === StepKind.NOTHING ? 'org.apache.hadoop.mapred.lib.IdentityReducer' : quoteIfNeeded(programOf('reduce', reduce))}`,
    )
  return lines.join(' \\\n  ')
}

const programOf = (part: string, { kind, what: label }: Step): string =>
  kind === StepKind.PROGRAM
    ? label
    : `putnext mapreduce-filter ${part} ${kind === StepKind.MODULE ? basename(label) : label}`
