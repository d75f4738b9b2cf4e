/** Declares the service `store`: keys, leases and transactions, on this node or kept in etcd. */

import * as v from 'valibot'
import {
  type ClusterServiceContext,
  declareClusterService,
} from '../../../../distributed/serving/cluster-service.ts'
import { RAFT_RULE, STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { CLIENT_LIMITS, type ClientLimits } from '../../../../distributed/store/server/client-limits.ts'
import type { StoreServer } from '../../../../distributed/store/server/server.ts'
import { onTcp } from '../../../../node/services/declaration.ts'
import {
  addressHidesMember,
  addressNeedsKernel,
  descriptionWithDefault,
  directoryOption,
  from,
  type KernelBinding,
  kernelKeys,
  portOption,
  size,
  stackAddressOf,
} from '../../../../node/services/options.ts'
import type { Callers } from '../../../../stack/socket/caller-gate.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import { isEtcdUrl } from '../etcd-client/endpoints.ts'
import { electionMsOption, snapshotBytesOption } from './group-options.ts'

const STORE_NAME_MAX = 63
/** Smallest segment of a store's log, in bytes: with less, each transaction would have its own file. */
const SEGMENT_BYTES_MIN = 16_384

/** Where a node keeps its store, and how clients reach it. */
export interface StoreConfig extends KernelBinding {
  readonly directory: string
  readonly port: number
  readonly from?: Callers | undefined
  readonly name?: string | undefined
  readonly segmentBytes?: number | undefined
  readonly snapshotBytes?: number | undefined
  readonly replicated?: boolean | undefined
  readonly electionMs?: number | undefined
  /** Limits for each client; omitted ones have their defaults. */
  readonly limits?: Partial<ClientLimits> | undefined
}

/** A store that is kept in a cluster of etcd. */
export interface EtcdStoreConfig {
  /** The cluster's URL, such as `etcd://10.0.0.5:2379,10.0.0.6:2379`. */
  readonly url: string
  readonly port: number
}

const etcdStore = v.pipe(
  v.string(),
  v.check(isEtcdUrl, 'must be etcd://ADDRESS:PORT, with commas between several'),
  v.transform((url): EtcdStoreConfig => ({ url, port: STORE_PORT })),
  v.description('Members of a cluster of etcd that keeps it: etcd://10.0.0.5:2379,10.0.0.6:2379'),
)

const COUNT = 'must be a whole number, 1 or more'
const clientLimit = (text: string) =>
  v.pipe(v.optional(v.pipe(v.number(COUNT), v.integer(COUNT), v.minValue(1, COUNT))), v.description(text))

const clientLimits = v.pipe(
  v.optional(
    v.strictObject({
      requests: clientLimit(
        `Maximum number of unanswered transactions and reads (${CLIENT_LIMITS.requests}). One connection ` +
          'sends that many before it waits',
      ),
      bytes: v.pipe(
        v.optional(size(1_024, 2 ** 40)),
        v.description(
          'Maximum total size of unanswered requests (16MiB). The default fits four requests of the largest size',
        ),
      ),
      transactions: clientLimit(
        `Maximum number of undecided transactions over several stores (${CLIENT_LIMITS.transactions}). ` +
          'Each of them locks keys',
      ),
      watches: clientLimit(
        `Maximum number of watches and lease waiters (${CLIENT_LIMITS.watches}). Each uses about 1 KiB. All clients ` +
          'together may have 100,000',
      ),
      leases: clientLimit(
        `Maximum number of leases (${CLIENT_LIMITS.leases}, a quarter of a store's capacity). Each uses ` +
          'about 1 KB. After a restart, a lease counts toward the limit once it is renewed',
      ),
    }),
  ),
  v.description('Limits for each client address'),
  v.transform(given => given as Partial<ClientLimits> | undefined),
)

const options = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        etcdStore,
        v.strictObject({
          directory: directoryOption(
            'Data directory, relative to this file. It is created if missing. If it exists but holds no ' +
              'store, the node does not start, because a disk may be unmounted. For a mount point, run ' +
              '"putnext kv init DIRECTORY" once while it is mounted',
          ),
          port: portOption(STORE_PORT, `TCP port (${STORE_PORT})`),
          name: v.pipe(
            v.optional(
              v.pipe(
                v.string(),
                v.nonEmpty('must be a name'),
                v.maxLength(STORE_NAME_MAX, `has at most ${STORE_NAME_MAX} characters`),
              ),
            ),
            v.description(
              "Name that is recorded as the owner of the directory (the node's name). A store with a " +
                'different name cannot open the directory',
            ),
          ),
          segmentBytes: v.pipe(
            v.optional(size(SEGMENT_BYTES_MIN, 2 ** 30)),
            descriptionWithDefault('Size of each log file', '16MiB'),
          ),
          snapshotBytes: snapshotBytesOption(
            'Log size that triggers a snapshot (64MiB). If the last snapshot was larger, its size ' +
              'applies instead. Members of a replicated store take snapshots up to 30 % earlier, so that ' +
              'they do not all do so at once',
          ),
          replicated: v.pipe(
            v.optional(v.boolean()),
            v.description(
              'Replicate the store with Raft. The node waits until "putnext cluster" bootstraps a store ' +
                'on it or adds it to an existing store',
            ),
          ),
          electionMs: electionMsOption,
          limits: clientLimits,
          from,
          ...kernelKeys,
        }),
      ],
      'must be {directory: PATH}, etcd://ADDRESS:PORT, or false',
    ),
    false,
  ),
  v.transform((value): StoreConfig | EtcdStoreConfig | null => (value === false ? null : value)),
  v.description(
    `A key-value store with leases and transactions. Write {directory: PATH, port: ${STORE_PORT}}, or ` +
      'etcd://ADDRESS:PORT to keep the data in etcd',
  ),
)

export const store = declareClusterService({
  grants: 'data',
  precedesCentre: true,
  workload: 'off-heap',
  options,
  required: ['a directory', 'directory: PATH'],
  inLab: { directory: 'own-folder', from: 'callers' },
  ports: onTcp,
  rpcPort: STORE_PORT,
  underTrust: {
    rules: { [RAFT_RULE]: ['node:*'] },
    onlyNodes: given =>
      'url' in given
        ? 'a store that is kept in etcd has no permissions per user, and calls etcd as this node'
        : null,
  },
  usesUdpToo: true,
  locksFiles: true,
  check: (given, node) =>
    addressNeedsKernel(given) ??
    ('url' in given || !given.replicated ? null : addressHidesMember(given, node)),
  async start(given, context) {
    const server = await open(given, context)
    return {
      server,
      health: () => server.health(),
      close: () => server.close(),
      abandon: () => server.abandon(),
    }
  },
  // With `kernel: true` the store still listens on the node too, where other members and commands reach it.
  listenAgain: ({ port }, { server }) => (server as StoreServer).listen(port),
})

async function open(
  given: StoreConfig | EtcdStoreConfig,
  { host, name, disk, path, address, cluster }: ClusterServiceContext,
) {
  if ('url' in given)
    return (await import('../etcd-client/store-server.ts')).EtcdStoreServer.start(host, given)
  const { StoreServer } = await import('../../../../distributed/store/server/server.ts')
  const { THREE_PHASE } = await import('../../../../distributed/lecture/commit/protocol.ts')
  const { mac } = await import('./mac.ts')
  const { isDeniedCentreKeys } = await import('./centre-access.ts')
  const { replicated, electionMs, ...rest } = given
  const member = replicated === true ? { replicated: { address: address() ?? '127.0.0.1', electionMs } } : {}
  return StoreServer.start(host, {
    ...rest,
    ...member,
    listed: cluster?.store,
    stackAddress: stackAddressOf(given),
    name: given.name ?? name,
    directory: path(given.directory),
    disk,
    threePhase: THREE_PHASE,
    mac,
    callerOf: trustOf(host.runtime) === null ? undefined : ({ principal }) => principal.identity ?? null,
    isBarred: (store, { principal }) =>
      isDeniedCentreKeys(trustOf(host.runtime), store, principal.identity ?? null),
  })
}
