/** Declares the service `etcd`: the etcd API for a node's store. */

import * as v from 'valibot'
import type { StoreServer } from '../../../../distributed/store/server/server.ts'
import { declareService, onTcp } from '../../../../node/services/declaration.ts'
import { addressOption, callersOption, kernel, portOption, size } from '../../../../node/services/options.ts'
import { CallerGate } from '../../../../stack/socket/caller-gate.ts'
import { type StoreConfig, store } from '../store/declaration.ts'
import { ETCD_PORT, REQUEST_BYTES_MAX, TXN_OPERATIONS_MAX } from './settings.ts'
import type { EtcdConfig } from './start.ts'

const COUNT = 'must be a whole number, 1 or more'
export const ETCD_DEFAULTS = {
  port: ETCD_PORT,
  maxRequestBytes: REQUEST_BYTES_MAX,
  maxTxnOps: TXN_OPERATIONS_MAX,
} as const satisfies EtcdConfig

const settings = v.strictObject({
  port: portOption(ETCD_PORT, `TCP port (${ETCD_PORT})`),
  address: addressOption,
  kernel,
  from: callersOption(
    "Hosts that may call it, besides its own node and the store's members: addresses and prefixes, or anyone (the store's from)",
  ),
  clientUrls: v.pipe(
    v.optional(
      v.array(v.pipe(v.string(), v.regex(/^https?:\/\/[^/]+$/, 'must be as http://10.77.1.2:2379'))),
    ),
    v.description(
      "URL that the service advertises to clients. By default, the URL uses the service's first address",
    ),
  ),
  maxRequestBytes: v.pipe(
    v.optional(size(1_024, 2 ** 24), REQUEST_BYTES_MAX),
    v.description('Maximum size of a request (1536KiB)'),
  ),
  maxTxnOps: v.pipe(
    v.optional(v.pipe(v.number(COUNT), v.integer(COUNT), v.minValue(1, COUNT)), TXN_OPERATIONS_MAX),
    v.description(`Maximum number of comparisons or operations in a transaction (${TXN_OPERATIONS_MAX})`),
  ),
})

const options = v.pipe(
  v.optional(v.union([v.boolean(), settings], 'must be true, false, or {port: N}'), false),
  v.transform((value): EtcdConfig | null => {
    if (value === false) return null
    return value === true ? ETCD_DEFAULTS : (value as EtcdConfig)
  }),
  v.description(
    `Serves this node's store through the etcd API. Write true for port ${ETCD_PORT}, or {port: N}`,
  ),
)

export const etcd = declareService({
  grants: 'data',
  options,
  needs: { store: 'it is the interface of a store: add {store: {directory: PATH}}' },
  inLab: { from: 'callers' },
  ports: onTcp,
  // Clients of gRPC offer only h2. Others offer both, and the gateway speaks only HTTP/1.1.
  underTrust: { protocols: ['http/1.1', 'h2'], checksCalls: true, inherits: 'store' },
  check: (_, { services }) =>
    Object.hasOwn(services['store'] ?? {}, 'url')
      ? { message: 'the store is kept in etcd, which clients can ask themselves' }
      : null,
  async start(config, { host, name, address, find }) {
    const { startEtcd } = await import('./start.ts')
    const storeService = find(store)!
    const { name: own = name, electionMs, from } = storeService.options as StoreConfig
    const stored = storeService.running.server as StoreServer
    const gate = new CallerGate(host, {
      noun: 'the service etcd',
      place: config.from === undefined ? 'services.store' : 'services.etcd',
      from: config.from ?? from,
      members: () => stored.memberAddresses(),
    })
    const startOptions = { name: own, address: address() ?? '127.0.0.1', config, electionMs, gate }
    const server = await startEtcd(host, stored, startOptions)
    const close = (): void => server.close()
    return { close, abandon: close }
  },
})
