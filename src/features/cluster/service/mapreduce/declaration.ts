/** Declares the service `mapreduce`: a node runs tasks of MapReduce jobs. */

import * as v from 'valibot'
import { declareClusterService } from '../../../../distributed/serving/cluster-service.ts'
import { onTcp } from '../../../../node/services/declaration.ts'
import { from, portOption, wholeNumber } from '../../../../node/services/options.ts'
import { MAPREDUCE_PORT } from './limits.ts'
import type { MapReduceConfig } from './start.ts'

const TASKS_MAX = 256

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.boolean(),
        v.strictObject({
          port: portOption(
            MAPREDUCE_PORT,
            `TCP port, the same on all nodes of the cluster (${MAPREDUCE_PORT})`,
          ),
          from,
          tasks: v.pipe(
            v.optional(wholeNumber(1, TASKS_MAX)),
            v.description('Maximum number of concurrent tasks. The default is the number of CPUs'),
          ),
          directory: v.pipe(
            v.optional(v.pipe(v.string(), v.nonEmpty('must be a directory'))),
            v.description(
              'Directory for intermediate data, relative to this file. The default is a folder in the ' +
                "system's temporary directory",
            ),
          ),
        }),
      ],
      'must be true, false, or {tasks: N}',
    ),
    false,
  ),
  v.transform((value): MapReduceConfig | null => {
    if (value === false) return null
    if (value === true) return { port: MAPREDUCE_PORT, tasks: null }
    return { ...value, tasks: value.tasks ?? null }
  }),
  v.description(
    "Runs the tasks of MapReduce jobs. Any client that can write to the cluster's store can run programs " +
      'on this node. Write true, or {tasks: N}',
  ),
)

export const mapreduce = declareClusterService({
  grants: 'code',
  options,
  needs: { member: 'it works for a cluster: add {member: true}' },
  inLab: { directory: 'own-folder', from: 'callers' },
  needsRealTime: true,
  workload: 'long-loops',
  ports: onTcp,
  rpcPort: MAPREDUCE_PORT,
  // A task can do all that its node can.
  underTrust: { rules: { mapreduce: ['node:*'] } },
  start: async (given, context) => (await import('./start.ts')).startMapReduce(given, context),
})
