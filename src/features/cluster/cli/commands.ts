/** The commands of this feature. Data only: it imports no command's code. */

import { benchLoader, CHECK, DECIDE, ROUNDS } from '../../../tools/cli/bench/bench-options.ts'
import type { CommandSpec } from '../../../tools/cli/command.ts'
import { CLUSTER_COMMANDS } from './cluster-commands.ts'
import { CLUSTER_WORK_COMMANDS } from './cluster-work-commands.ts'
import { JOB_COMMANDS } from './job/job-commands.ts'
import { MAPREDUCE_COMMANDS } from './mapreduce/mapreduce-commands.ts'
import { SERVICE_COMMANDS } from './service/service-commands.ts'

const benchMapreduce: CommandSpec = {
  name: 'bench mapreduce',
  before: 'bench modules',
  summary: 'compare the speed of a MapReduce word count with shell pipelines',
  description:
    'Counts the words in 64 MiB of text with a MapReduce job on three lab nodes. For comparison, ' +
    'the shell pipelines "tr | sort | uniq -c" and "tr | mawk" count the words of the same text. ' +
    'The benchmark needs root, and no lab named wordcount may be running.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: { rounds: ROUNDS, decide: DECIDE, check: CHECK },
  examples: [{ command: 'bench mapreduce', text: 'Run the benchmark (needs root, takes about two minutes)' }],
  load: benchLoader(() => import('../bench/mapreduce.ts')),
}

export const COMMANDS: readonly CommandSpec[] = [
  ...CLUSTER_COMMANDS,
  ...CLUSTER_WORK_COMMANDS,
  ...JOB_COMMANDS,
  ...MAPREDUCE_COMMANDS,
  ...SERVICE_COMMANDS,
  benchMapreduce,
]
