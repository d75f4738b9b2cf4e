/** Declares the service `jobs`: a node runs programs for the members of its cluster. */

import * as v from 'valibot'
import { declareService, onTcp } from '../../../node/services/declaration.ts'
import { directoryOption, portOption, size, wholeNumber } from '../../../node/services/options.ts'
import { addressOrPrefix } from '../address-list.ts'
import { JOBS_PORT, SUBMITTERS_MAX } from './limits.ts'
import type { JobsConfig } from './start.ts'

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          directory: directoryOption(
            'Directory for the files and output of jobs; relative to this file, made if it is not there',
          ),
          cpus: v.pipe(
            v.optional(wholeNumber(1, 4_096), 1),
            v.description('Processors for programs of others (1)'),
          ),
          memory: v.pipe(
            v.optional(size(0, 2 ** 50), 0),
            v.description(
              'Memory for them, as 4GiB (0): counted, not enforced; jobs that ask for memory need it',
            ),
          ),
          filesBytes: v.pipe(
            v.optional(size(1_048_576, 2 ** 50), '4GiB'),
            v.description('Total size of the files that came with jobs (4GiB)'),
          ),
          submitters: v.pipe(
            v.optional(
              v.pipe(v.array(addressOrPrefix), v.maxLength(SUBMITTERS_MAX, `at most ${SUBMITTERS_MAX}`)),
              [],
            ),
            v.description(
              'Clients that may run programs here besides the members of the cluster: addresses, or ' +
                'prefixes as 10.0.0.0/8; none by default',
            ),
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
    'Runs programs for the members of its cluster, as the user that the node runs as: {directory: PATH, cpus: N}',
  ),
)

export const jobs = declareService({
  options,
  required: ['a directory', 'directory: PATH'],
  needs: { member: 'the jobs are those of a cluster: add {member: true}' },
  inLab: { directory: 'own-folder' },
  ports: onTcp,
  // A job can do all that its node can.
  underTrust: { rules: { jobs: ['node:*'] } },
  // Only its port and its directory can fail, and a dry run checks those of every service.
  dryRun() {},
  start: async (given, context) => (await import('./start.ts')).startJobs(given, context),
})
