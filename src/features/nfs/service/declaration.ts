/** Declares the service `nfs`: a file server. */

import * as v from 'valibot'
import { locateStore, optionalStore, storeKeys } from '../../../distributed/serving/cluster-options.ts'
import { declareClusterService } from '../../../distributed/serving/cluster-service.ts'
import { onUdpAndTcp } from '../../../node/services/declaration.ts'
import {
  addressOption,
  byName,
  callersOption,
  directoryOption,
  ipAddress,
  kernel,
  portOption,
  wholeNumber,
} from '../../../node/services/options.ts'
import { parsePrefix } from '../../../stack/base/address/address.ts'
import { NFS_PORT } from './port.ts'
import type { NfsConfig } from './start.ts'

const NAME = 'must be letters, digits, ".", "_" and "-", 63 at most'
const name = v.pipe(v.string(NAME), v.regex(/^[A-Za-z0-9_-][A-Za-z0-9._-]{0,62}$/, NAME))

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }
const INTERVAL = 'must be a time from 1s to 20d, as 30m or 1h'
/** Longest interval, in ms; below the limit of a timer. */
const INTERVAL_MS_MAX = 20 * UNIT_MS['d']!
const SNAPSHOTS_MAX = 10_000

const interval = v.pipe(
  v.string(INTERVAL),
  v.regex(/^[0-9]{1,7}[smhd]$/, INTERVAL),
  v.transform(text => Number(text.slice(0, -1)) * UNIT_MS[text.at(-1)!]!),
  v.check(ms => ms >= 1_000 && ms <= INTERVAL_MS_MAX, INTERVAL),
)

const snapshots = v.strictObject({
  every: v.pipe(v.optional(interval, '1h'), v.description('Time between two snapshots, from 1s to 20d (1h)')),
  keep: v.pipe(
    v.optional(wholeNumber(1, SNAPSHOTS_MAX), 24),
    v.description('Number of snapshots to keep (24). Older snapshots are removed'),
  ),
})

const exported = v.strictObject({
  directory: directoryOption(
    'Directory to serve; relative to this file. The server keeps the hidden file .putnext-nfs-key ' +
      'there. In the first export, .putnext-nfs-key.clients and .putnext-nfs-key.locks list the clients ' +
      'and lock holders to notify after a crash',
  ),
  readOnly: v.pipe(v.optional(v.boolean(), false), v.description('Whether clients may only read (false)')),
  squash: v.pipe(
    v.optional(v.picklist(['root', 'all', 'none']), 'root'),
    v.description('Users who are mapped to `nobody` (user and group 65534): root, all, or none (root)'),
  ),
  hosts: v.pipe(
    v.optional(
      v.array(
        v.pipe(
          v.string(),
          v.check(text => parsePrefix(text) !== null, 'must be an address or a prefix, as 10.0.0.0/8'),
        ),
      ),
    ),
    v.description('Addresses and prefixes of the clients that may use the export. By default, those of from'),
  ),
  insecure: v.pipe(
    v.optional(v.boolean(), false),
    v.description(
      'Whether clients may call from ports above 1023 (false). Any user of a client can then claim any user ID',
    ),
  ),
  snapshots: v.pipe(
    v.optional(snapshots),
    v.description(
      'Takes regular snapshots of the directory, and keeps them in .snapshots, which listings omit. ' +
        'Example: {every: 1h, keep: 24}',
    ),
  ),
})

const fields = v.strictObject({
  exports: v.pipe(
    byName(name, exported),
    v.check(given => Object.keys(given).length > 0, 'must have an export: {NAME: {directory: PATH}}'),
    v.description(
      'Exported directories by name. Clients mount /NAME. A name has up to 63 letters, digits, ".", "_" and "-"',
    ),
  ),
  port: portOption(NFS_PORT, `UDP and TCP port of NFS, MOUNT and the lock manager (${NFS_PORT})`),
  address: addressOption,
  kernel,
  from: callersOption(
    "Hosts that may use the exports that have no hosts: addresses and prefixes, or anyone (the node's from)",
  ),
  store: optionalStore('Store that enables file locks and failover to another node'),
  storePort: storeKeys.port,
  name: v.pipe(
    v.optional(name, 'files'),
    v.description(
      'Name of the service (files). If several nodes use the same name and store, one node serves and ' +
        'the others stand by',
    ),
  ),
  virtualAddress: v.pipe(
    v.optional(ipAddress),
    v.description(
      'IP address that moves to whichever node is serving. It needs a store and an Ethernet link',
    ),
  ),
})

const settings = v.pipe(
  fields,
  v.check(
    ({ virtualAddress, store }) => virtualAddress === undefined || store !== undefined,
    'virtualAddress is for nodes that take turns: add their store, as in {store: true}',
  ),
)

const options = v.pipe(
  v.optional(
    v.union([v.literal(false), settings], 'must be {exports: {NAME: {directory: PATH}}}, or false'),
    false,
  ),
  v.transform((value): NfsConfig | null => (value === false ? null : (value as NfsConfig))),
  v.description(
    `An NFS version 3 file server. Example: {exports: {NAME: {directory: PATH}}, port: ${NFS_PORT}}`,
  ),
)

export const nfs = declareClusterService({
  grants: 'data',
  uses: () => ['rpcbind'],
  options,
  underTrust: { obeysCallers: true },
  required: ['an export', 'exports: {NAME: {directory: PATH}}'],
  inLab: { store: 'node', from: 'callers', 'exports.*.directory': 'path' },
  ports: onUdpAndTcp,
  usesRealFiles: true,
  inCluster(given, cluster) {
    const { store, port } = locateStore({ store: given.store ?? [], port: given.storePort }, cluster)
    return { ...given, storePort: port, ...(given.store === undefined ? {} : { store }) }
  },
  check: ({ kernel, virtualAddress }) =>
    kernel === true && virtualAddress !== undefined
      ? { key: 'virtualAddress', message: 'a virtual address is one of the node: leave out {kernel: true}' }
      : null,
  async dryRun({ exports, store, address, port }, { network, path }) {
    // With a store, the server begins only when its turn has come.
    if (store !== undefined) return
    const { realDirectory } = await import('../../../node/services/files/served-directory.ts')
    for (const { directory } of Object.values(exports)) realDirectory(path(directory))
    await network.listenStreams({ port, ...(address && { address }) })
  },
  start: async (given, context) => (await import('./start.ts')).startNfs(given, context),
})
