/** The part of a node's configuration that makes it a file server. */
import { isIP } from 'node:net'
import * as v from 'valibot'
import { parsePrefix } from '../base/address.ts'
import { STORE_PORT } from '../dist/store/port.ts'
import type { ExportOptions } from '../service/nfs/exported.ts'
import { NFS_PORT } from '../service/nfs/port.ts'
import { kernel } from './config-kernel.ts'

export interface NfsConfig {
  readonly exports: Readonly<Record<string, ExportOptions>>
  readonly port: number
  readonly address?: string | undefined
  readonly kernel?: boolean | undefined
  /** Where leases are: of those who lock files, and of the node that serves. */
  readonly store?: readonly string[] | undefined
  readonly storePort: number
  /** Of several nodes that are one service, one serves. */
  readonly name: string
  /** The node that serves answers for it. */
  readonly virtualAddress?: string | undefined
}

const PORT = 'must be 1 to 65535'
const portNumber = v.pipe(v.number(PORT), v.integer(PORT), v.minValue(1, PORT), v.maxValue(65_535, PORT))
const address = v.pipe(
  v.string(),
  v.check(text => isIP(text) !== 0, 'must be an address'),
)
const NAME = 'must be letters, digits, ".", "_" and "-", 63 at most'
const name = v.pipe(v.string(NAME), v.regex(/^[A-Za-z0-9_-][A-Za-z0-9._-]{0,62}$/, NAME))

const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }
const INTERVAL = 'must be a time from 1s to 20d, as 30m or 1h'
/** What a timer takes is more. */
const INTERVAL_MS_MAX = 20 * UNIT_MS['d']!
const SNAPSHOTS_MAX = 10_000
const KEEP = `must be a whole number, 1 to ${SNAPSHOTS_MAX}`

const interval = v.pipe(
  v.string(INTERVAL),
  v.regex(/^[0-9]{1,7}[smhd]$/, INTERVAL),
  v.transform(text => Number(text.slice(0, -1)) * UNIT_MS[text.at(-1)!]!),
  v.check(ms => ms >= 1_000 && ms <= INTERVAL_MS_MAX, INTERVAL),
)

const snapshots = v.strictObject({
  every: v.pipe(v.optional(interval, '1h'), v.description('Time between two, as 30m or 1h (1h)')),
  keep: v.pipe(
    v.optional(
      v.pipe(v.number(KEEP), v.integer(KEEP), v.minValue(1, KEEP), v.maxValue(SNAPSHOTS_MAX, KEEP)),
      24,
    ),
    v.description('How many; of more, the oldest go (24)'),
  ),
})

const exported = v.strictObject({
  directory: v.pipe(
    v.string(),
    v.nonEmpty('must be a directory'),
    v.description('What to serve; relative to this file'),
  ),
  readOnly: v.pipe(v.optional(v.boolean(), false), v.description('Whether clients may only read')),
  squash: v.pipe(
    v.optional(v.picklist(['root', 'all', 'none']), 'root'),
    v.description('Whom the server takes for nobody (user 65534): root, everybody, or no one'),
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
    v.description('Addresses and prefixes of clients that may use it; everybody by default'),
  ),
  snapshots: v.pipe(
    v.optional(snapshots),
    v.description('Copies of the directory at regular times, in .snapshots: {every: 1h, keep: 24}'),
  ),
})

const fields = v.strictObject({
  exports: v.pipe(
    v.record(name, exported),
    v.check(given => Object.keys(given).length > 0, 'must have an export: {NAME: {directory: PATH}}'),
    v.description('Directories by name; clients mount /NAME'),
  ),
  port: v.pipe(v.optional(portNumber, NFS_PORT), v.description(`Port on UDP and TCP (${NFS_PORT})`)),
  address: v.pipe(
    v.optional(address),
    v.description('One of the addresses of the node; all of them by default'),
  ),
  kernel,
  store: v.pipe(
    v.optional(v.union([address, v.pipe(v.array(address), v.minLength(1), v.maxLength(16))])),
    v.transform(given => (typeof given === 'string' ? [given] : given)),
    v.description(
      'Address of a store, or of several nodes that have it: then files can be locked, and another node can take over',
    ),
  ),
  storePort: v.pipe(
    v.optional(portNumber, STORE_PORT),
    v.description(`TCP port of the store (${STORE_PORT})`),
  ),
  name: v.pipe(
    v.optional(name, 'files'),
    v.description('Of nodes with the same name and store, one serves and the others wait (files)'),
  ),
  virtualAddress: v.pipe(
    v.optional(address),
    v.description('Where clients find the node that serves, whichever that is; needs a store'),
  ),
})

const settings = v.pipe(
  fields,
  v.check(
    ({ virtualAddress, store }) => virtualAddress === undefined || store !== undefined,
    'virtualAddress is for nodes that take turns: add their store, as in {store: ADDRESS}',
  ),
)

export const nfs = v.pipe(
  v.optional(
    v.union([v.literal(false), settings], 'must be {exports: {NAME: {directory: PATH}}}, or false'),
    false,
  ),
  v.transform((value): NfsConfig | null => (value === false ? null : (value as NfsConfig))),
  v.description(`File server (NFS version 3): {exports: {NAME: {directory: PATH}}, port: ${NFS_PORT}}`),
)
