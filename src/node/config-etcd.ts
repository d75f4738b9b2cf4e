/** The part of a node's configuration that gives its store the interface of etcd. */
import { isIP } from 'node:net'
import * as v from 'valibot'
import { ETCD_PORT, REQUEST_BYTES_MAX, TXN_OPERATIONS_MAX } from '../service/etcd/settings.ts'
import { kernel } from './config-kernel.ts'
import { size } from './config-size.ts'

export interface EtcdConfig {
  readonly port: number
  readonly address?: string | undefined
  readonly kernel?: boolean | undefined
  readonly clientUrls?: readonly string[] | undefined
  readonly maxRequestBytes: number
  readonly maxTxnOps: number
}

const PORT = 'must be 1 to 65535'
const COUNT = 'must be a whole number, 1 or more'
export const ETCD_DEFAULTS = {
  port: ETCD_PORT,
  maxRequestBytes: REQUEST_BYTES_MAX,
  maxTxnOps: TXN_OPERATIONS_MAX,
} as const satisfies EtcdConfig

const settings = v.strictObject({
  port: v.pipe(
    v.optional(
      v.pipe(v.number(PORT), v.integer(PORT), v.minValue(1, PORT), v.maxValue(65_535, PORT)),
      ETCD_PORT,
    ),
    v.description(`TCP port (${ETCD_PORT})`),
  ),
  address: v.pipe(
    v.optional(
      v.pipe(
        v.string(),
        v.check(text => isIP(text) !== 0, 'must be an address'),
      ),
    ),
    v.description('One of the addresses of the node; all of them by default'),
  ),
  kernel,
  clientUrls: v.pipe(
    v.optional(
      v.array(v.pipe(v.string(), v.regex(/^https?:\/\/[^/]+$/, 'must be as http://10.77.1.2:2379'))),
    ),
    v.description('Where it says that clients reach it; at its first address by default'),
  ),
  maxRequestBytes: v.pipe(
    v.optional(size(1_024, 2 ** 24), REQUEST_BYTES_MAX),
    v.description('Of a change (1536KiB)'),
  ),
  maxTxnOps: v.pipe(
    v.optional(v.pipe(v.number(COUNT), v.integer(COUNT), v.minValue(1, COUNT)), TXN_OPERATIONS_MAX),
    v.description(`Comparisons or operations in a transaction (${TXN_OPERATIONS_MAX})`),
  ),
})

export const etcd = v.pipe(
  v.optional(v.union([v.boolean(), settings], 'must be true, false, or {port: N}'), false),
  v.transform((value): EtcdConfig | null => {
    if (value === false) return null
    return value === true ? ETCD_DEFAULTS : (value as EtcdConfig)
  }),
  v.description(
    `The interface of etcd, for the store of this node: true for port ${ETCD_PORT}, or {port: N}`,
  ),
)
