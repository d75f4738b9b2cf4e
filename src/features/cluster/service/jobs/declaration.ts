/** Declares the service `jobs`: a node runs programs for the members of its cluster. */

import * as v from 'valibot'
import { declareClusterService } from '../../../../distributed/serving/cluster-service.ts'
import { onTcp } from '../../../../node/services/declaration.ts'
import {
  addressOrPrefix,
  callersOption,
  directoryOption,
  portOption,
  size,
  wholeNumber,
} from '../../../../node/services/options.ts'
import { JOBS_PORT, SUBMITTERS_MAX } from './limits.ts'
import type { JobsConfig } from './start.ts'

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          directory: directoryOption(
            'Directory for the files and output of jobs, relative to this file. It is created if missing',
          ),
          cpus: v.pipe(
            v.optional(wholeNumber(1, 4_096), 1),
            v.description('Number of CPUs offered to jobs (1)'),
          ),
          memory: v.pipe(
            v.optional(size(0, 2 ** 50), 0),
            v.description(
              'Memory offered to jobs, such as 4GiB (0). A job that requests memory runs only on a node ' +
                'that offers enough. The amount is used for scheduling and is not enforced',
            ),
          ),
          filesBytes: v.pipe(
            v.optional(size(1_048_576, 2 ** 50), '4GiB'),
            v.description('Maximum total size of the files that are submitted with jobs (4GiB)'),
          ),
          submitters: v.pipe(
            v.optional(
              v.pipe(v.array(addressOrPrefix), v.maxLength(SUBMITTERS_MAX, `at most ${SUBMITTERS_MAX}`)),
              [],
            ),
            v.description(
              'Clients outside the cluster that may run programs on this node (none). Give addresses, or ' +
                'prefixes such as 10.0.0.0/8',
            ),
          ),
          from: callersOption(
            'Further hosts that may run programs on this node: addresses and prefixes, or anyone (none)',
            addressOrPrefix,
          ),
          port: portOption(JOBS_PORT, `TCP port (${JOBS_PORT})`),
        }),
      ],
      'must be {directory: PATH, cpus: N}, or false',
    ),
    false,
  ),
  v.transform((value): JobsConfig | null => (value === false ? null : value)),
  v.description(
    "Runs batch jobs for the members of the cluster. The jobs run as the node's user. Example: " +
      '{directory: PATH, cpus: N}',
  ),
)

export const jobs = declareClusterService({
  grants: 'code',
  options,
  required: ['a directory', 'directory: PATH'],
  needs: { member: 'the jobs are those of a cluster: add {member: true}' },
  inLab: { directory: 'own-folder', from: 'callers' },
  ports: onTcp,
  rpcPort: JOBS_PORT,
  check: ({ submitters, from = [] }) =>
    from !== 'anyone' && submitters.length + from.length > SUBMITTERS_MAX
      ? { key: 'from', message: `at most ${SUBMITTERS_MAX} with the submitters: use prefixes` }
      : null,
  // A job can do all that its node can.
  underTrust: { rules: { jobs: ['node:*'] } },
  // Only its port and its directory can fail, and a dry run checks those of every service.
  dryRun() {},
  start: async (given, context) => (await import('./start.ts')).startJobs(given, context),
})
