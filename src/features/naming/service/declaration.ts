/** Declares the service `names`: a node registers and finds services by name. */

import * as v from 'valibot'
import { locateStore, storeKeys } from '../../../distributed/serving/cluster-options.ts'
import { declareClusterService } from '../../../distributed/serving/cluster-service.ts'
import { byName, portNumber, serviceOptions, wholeNumber } from '../../../node/services/options.ts'
import { isServiceName, TTL_MS, TTL_MS_MAX, TTL_MS_MIN } from './limits.ts'

export { isServiceName }

const ANNOUNCE_MAX = 64
const announced = v.pipe(
  v.optional(
    v.pipe(
      byName(
        v.pipe(
          v.string(),
          v.check(
            text => isServiceName(text),
            'a service has 1 to 62 lower-case letters, digits and inner hyphens',
          ),
        ),
        portNumber,
      ),
      v.check(given => Object.keys(given).length <= ANNOUNCE_MAX, `has at most ${ANNOUNCE_MAX} services`),
    ),
    {},
  ),
  v.description('Names and TCP ports to register while this node runs. Example: {web: 80}'),
)

export const names = declareClusterService({
  grants: 'answers',
  sharesProcess: true,
  options: serviceOptions('Registers and finds services by name. Write true, or a map of options', {
    ...storeKeys,
    ttlMs: v.pipe(
      v.optional(wholeNumber(TTL_MS_MIN, TTL_MS_MAX), TTL_MS),
      v.description(`Time for which this node's registrations outlive the node, in milliseconds (${TTL_MS})`),
    ),
    announce: announced,
  }),
  inLab: { store: 'node' },
  usesClusterStore: true,
  inCluster: (given, cluster) => ({ ...given, ...locateStore(given, cluster) }),
  describe: () => ['names'],
  async start(given, context) {
    const { NodeNames } = await import('./start.ts')
    return new NodeNames(given, context, await context.store(given, 'names.no-store'))
  },
})
