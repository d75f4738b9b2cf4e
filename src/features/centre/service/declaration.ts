/** Declares the service `centre`: configuration and upgrades for the nodes that follow it. */

import * as v from 'valibot'
import { declareClusterService } from '../../../distributed/serving/cluster-service.ts'
import { CENTRE_KEYS_RULE } from '../../../distributed/store/protocol/port.ts'
import { onTcp } from '../../../node/services/declaration.ts'
import {
  addressNeedsKernel,
  from,
  kernelKeys,
  portOption,
  serviceOptions,
  wholeNumber,
} from '../../../node/services/options.ts'
import { CENTRE_PORT, COMMANDS_RULE, NODES_RULE } from './protocol/settings.ts'

const number = (min: number, max: number, standard: number, text: string) =>
  v.pipe(v.optional(wholeNumber(min, max), standard), v.description(`${text} (${standard})`))

export const centre = declareClusterService({
  grants: 'code',
  options: serviceOptions(
    'A controller that configures and upgrades a fleet of nodes. Write true, or a map of options. The ' +
      'node needs services.store or the setting cluster',
    {
      port: portOption(CENTRE_PORT, `TCP port (${CENTRE_PORT})`),
      leaseMs: number(500, 600_000, 5_000, 'Milliseconds after which another centre replaces a dead one'),
      maxNodes: number(
        1,
        100_000,
        20_000,
        'Maximum number of managed nodes, beyond which new nodes are rejected',
      ),
      downloads: number(1, 1_024, 32, 'Maximum number of nodes that download a package at the same time'),
      trusted: v.pipe(
        v.optional(
          v.pipe(
            v.array(v.string(), 'must be a list of public keys, or of their files'),
            v.maxLength(64, 'at most 64 keys'),
          ),
        ),
        v.description(
          "Public keys that sign packages, or their files; by default the node's centre.trusted or modules.trusted",
        ),
      ),
      power: v.pipe(
        v.optional(v.boolean('must be true or false')),
        v.description(
          'Allow the centre to run the power commands in its stored configuration. The default is true, ' +
            'or false on a node with modules.trusted',
        ),
      ),
      from,
      ...kernelKeys,
    },
  ),
  inLab: { from: 'callers' },
  usesClusterStore: true,
  precedesCentre: true,
  uses: ({ cluster }) => (cluster === undefined ? ['store'] : []),
  ports: onTcp,
  rpcPort: CENTRE_PORT,
  // A command can do all that each of the nodes can.
  underTrust: {
    rules: { [COMMANDS_RULE]: ['group:root'], [NODES_RULE]: ['node:*'], [CENTRE_KEYS_RULE]: ['group:root'] },
  },
  check: (options, { cluster, services }) =>
    cluster === undefined && services['store'] === null
      ? {
          message:
            'a centre needs a store: add {store: {directory: PATH}}, or the key cluster: {store: ADDRESS}',
        }
      : addressNeedsKernel(options),
  start: async (options, context) => (await import('./server/centre.ts')).Centre.start(options, context),
  // Commands reach it through its node, also with `kernel: true`.
  listenAgain: ({ port }, running) => running.listen(port),
})
