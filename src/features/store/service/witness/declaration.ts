/** Declares the service `witness`: a third vote for other nodes' stores. */

import * as v from 'valibot'
import { declareClusterService } from '../../../../distributed/serving/cluster-service.ts'
import { WITNESS_PORT } from '../../../../distributed/store/device/port.ts'
import { onTcp } from '../../../../node/services/declaration.ts'
import {
  addressNeedsKernel,
  directoryOption,
  from,
  type KernelBinding,
  kernelKeys,
  portOption,
} from '../../../../node/services/options.ts'
import type { Callers } from '../../../../stack/socket/caller-gate.ts'

/** Configuration of a witness, which keeps state for the clusters in which it has the third vote. */
export interface WitnessConfig extends KernelBinding {
  readonly directory: string
  readonly port: number
  readonly from?: Callers | undefined
}

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          directory: directoryOption(
            'Directory for the recorded votes, relative to this file. It is created if missing',
          ),
          port: portOption(WITNESS_PORT, `TCP port (${WITNESS_PORT})`),
          from,
          ...kernelKeys,
        }),
      ],
      'must be {directory: PATH}, or false',
    ),
    false,
  ),
  v.transform((value): WitnessConfig | null => (value === false ? null : value)),
  v.description(
    'A quorum device. It provides a tie-breaking vote for up to 1,000 replicated stores on other nodes, ' +
      'and holds none of their data. Example: {directory: PATH, ' +
      `port: ${WITNESS_PORT}}`,
  ),
)

export const witness = declareClusterService({
  grants: 'control',
  precedesCentre: true,
  options,
  required: ['a directory', 'directory: PATH'],
  inLab: { directory: 'own-folder', from: 'callers' },
  ports: onTcp,
  rpcPort: WITNESS_PORT,
  underTrust: { rules: { witness: ['node:*'] } },
  usesUdpToo: true,
  check: addressNeedsKernel,
  async start(given, { host, disk, path, cluster }) {
    const { WitnessServer } = await import('../../../../distributed/store/device/server.ts')
    const server = await WitnessServer.start(host, {
      ...given,
      directory: path(given.directory),
      disk,
      listed: cluster?.store,
    })
    return { close: () => server.close(), abandon: () => void server.close() }
  },
})
