/** The part of a node's configuration that says which services it has. */
import { isIP } from 'node:net'
import * as v from 'valibot'
import { WITNESS_PORT } from '../dist/device/port.ts'
import { CLIENT_LIMITS, type ClientLimits } from '../dist/store/client-limits.ts'
import { STORE_PORT } from '../dist/store/port.ts'
import { RPCBIND_PORT } from '../rpc/rpcbind/well-known.ts'
import { isEtcdUrl } from '../service/etcd-client/endpoints.ts'
import { balancer } from './config-balancer.ts'
import { dns } from './config-dns.ts'
import { election } from './config-election.ts'
import { etcd } from './config-etcd.ts'
import { jobs } from './config-jobs.ts'
import { type KernelPlace, kernel, kernelAddressOf, kernelKeys, kernelPlaceOf } from './config-kernel.ts'
import { mapreduce } from './config-mapreduce.ts'
import { member } from './config-member.ts'
import { names } from './config-names.ts'
import { nfs } from './config-nfs.ts'
import { programs } from './config-programs.ts'
import { size } from './config-size.ts'
import { didYouMean } from './did-you-mean.ts'

const PORT_MAX = 65_535

const portNumber = (text: string) =>
  v.pipe(
    v.number('must be a whole number'),
    v.integer('must be a whole number'),
    v.minValue(1, `must be 1 to ${PORT_MAX}`),
    v.maxValue(PORT_MAX, `must be 1 to ${PORT_MAX}`),
    v.description(text),
  )

/** Where one service listens; null for nowhere. */
export interface ServicePorts extends KernelPlace {
  readonly udp: number | null
  readonly tcp: number | null
}

const NOWHERE: ServicePorts = { udp: null, tcp: null }

const oneProtocol = v.optional(
  v.union([v.boolean(), portNumber('Port')], 'must be true, false, or a port'),
  false,
)

/** A small service: on UDP and TCP as inetd has it, or on one of them. */
const smallService = (standard: number) =>
  v.pipe(
    v.optional(
      v.union(
        [
          v.boolean(),
          v.strictObject({ port: v.optional(portNumber('Port on UDP and TCP'), standard), ...kernelKeys }),
          v.strictObject({ udp: oneProtocol, tcp: oneProtocol, ...kernelKeys }),
        ],
        'must be true, false, {port: N}, or {udp: N, tcp: N}',
      ),
      false,
    ),
    v.transform((value): ServicePorts => {
      if (value === false) return NOWHERE
      if (value === true) return { udp: standard, tcp: standard }
      if ('port' in value) return { udp: value.port, tcp: value.port, ...kernelPlaceOf(value) }
      const own = (port: number | boolean): number | null =>
        port === true ? standard : port === false ? null : port
      return { udp: own(value.udp), tcp: own(value.tcp), ...kernelPlaceOf(value) }
    }),
    v.description(
      `true for port ${standard} on UDP and TCP, {port: N}, or {udp: N, tcp: N} with true for ${standard}`,
    ),
  )

/** Where an HTTP file server of a node listens, and for what. */
export interface FilesConfig extends KernelPlace {
  readonly directory: string
  readonly port: number
  readonly listings: boolean
  readonly hidden: boolean
  readonly symlinks: 'none' | 'inside' | 'all'
}

const HTTP_PORT = 80
export const IPERF_PORT = 5_201
const STORE_NAME_MAX = 63

const files = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          directory: v.pipe(
            v.string(),
            v.nonEmpty('must be a directory'),
            v.description('What to serve; relative to this file'),
          ),
          port: v.optional(portNumber('TCP port (80)'), HTTP_PORT),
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
          listings: v.pipe(
            v.optional(v.boolean(), true),
            v.description('Show directories without an index page'),
          ),
          hidden: v.pipe(v.optional(v.boolean(), false), v.description('Serve names that begin with a dot')),
          symlinks: v.pipe(
            v.optional(v.picklist(['none', 'inside', 'all']), 'inside'),
            v.description('Which symbolic links are followed: those that stay inside the directory'),
          ),
        }),
      ],
      'must be {directory: PATH}, or false',
    ),
    false,
  ),
  v.transform((value): FilesConfig | null => (value === false ? null : value)),
  v.description('HTTP server for the files of a directory: {directory: PATH, port: 80}'),
)

/** The port alone, unless more is given. */
type IperfConfig = number | (KernelPlace & { readonly port: number })

export const iperfPort = (config: IperfConfig): number => (typeof config === 'number' ? config : config.port)

const iperf = v.pipe(
  v.optional(
    v.union(
      [v.boolean(), v.strictObject({ port: v.optional(portNumber('TCP port'), IPERF_PORT), ...kernelKeys })],
      'must be true, false, or {port: N}',
    ),
    false,
  ),
  v.transform((value): IperfConfig | null => {
    if (typeof value === 'boolean') return value ? IPERF_PORT : null
    return Object.keys(kernelPlaceOf(value)).length === 0 ? value.port : value
  }),
  v.description(`Server that iperf3 measures against: true for port ${IPERF_PORT}, or {port: N}`),
)

/** Where a node's rpcbind listens, and whom it takes entries from. */
export interface RpcbindConfig {
  readonly port: number
  readonly changes: 'local' | 'anyone'
}

const rpcbind = v.pipe(
  v.optional(
    v.union(
      [
        v.boolean(),
        v.strictObject({
          port: v.optional(portNumber(`Port on UDP and TCP (${RPCBIND_PORT})`), RPCBIND_PORT),
          changes: v.pipe(
            v.optional(v.picklist(['local', 'anyone']), 'local'),
            v.description('Whose entries it takes: those of servers of this node, or of any machine'),
          ),
        }),
      ],
      'must be true, false, or {port: N, changes: local}',
    ),
    false,
  ),
  v.transform((value): RpcbindConfig | null => {
    if (value === false) return null
    return value === true ? { port: RPCBIND_PORT, changes: 'local' } : value
  }),
  v.description(
    `rpcbind and port mapper, which tell where programs of RPC are: true for port ${RPCBIND_PORT} on UDP and TCP, or {port: N}`,
  ),
)

/** Of a store's log: with less, each transaction would have a file of its own. */
const SEGMENT_BYTES_MIN = 16_384

/** Where a node keeps its store, and who asks it. */
export interface StoreConfig extends KernelPlace {
  readonly directory: string
  readonly port: number
  readonly name?: string | undefined
  readonly segmentBytes?: number | undefined
  readonly snapshotBytes?: number | undefined
  readonly replicated?: boolean | undefined
  readonly electionMs?: number | undefined
  /** Of each client; those that are not given have their defaults. */
  readonly limits?: Partial<ClientLimits> | undefined
}

/** A store that is kept in a cluster of etcd. */
export interface EtcdStoreConfig {
  /** `etcd://10.0.0.5:2379,10.0.0.6:2379` */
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
      requests: clientLimit(`Transactions and reads that are not answered (${CLIENT_LIMITS.requests})`),
      bytes: v.pipe(v.optional(size(1_024, 2 ** 40)), v.description('Bytes of these (16MiB)')),
      transactions: clientLimit(
        `Transactions over several stores that are not decided (${CLIENT_LIMITS.transactions})`,
      ),
      watches: clientLimit(`Watches, and those who wait for a lease (${CLIENT_LIMITS.watches})`),
      leases: clientLimit(`Leases at the same time (${CLIENT_LIMITS.leases})`),
    }),
  ),
  v.transform(given => given as Partial<ClientLimits> | undefined),
  v.description('What one client, which is an address, may have of the store at a time'),
)

/** With less, members take a busy machine for a dead one; with more, nobody would notice that one is dead. */
const ELECTION_MS_MIN = 10
const ELECTION_MS_MAX = 60_000
const ELECTION = `must be a whole number of milliseconds, ${ELECTION_MS_MIN} to ${ELECTION_MS_MAX}`

const store = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        etcdStore,
        v.strictObject({
          directory: v.pipe(
            v.string(),
            v.nonEmpty('must be a directory'),
            v.description('Where it is kept; relative to this file, made if it is not there'),
          ),
          port: v.optional(portNumber(`TCP port (${STORE_PORT})`), STORE_PORT),
          name: v.pipe(
            v.optional(
              v.pipe(
                v.string(),
                v.nonEmpty('must be a name'),
                v.maxLength(STORE_NAME_MAX, `has at most ${STORE_NAME_MAX} characters`),
              ),
            ),
            v.description(
              "Whose store the directory is: another name does not open it; the node's name by default",
            ),
          ),
          segmentBytes: v.pipe(
            v.optional(size(SEGMENT_BYTES_MIN, 2 ** 30)),
            v.description('Of each file of its log (16MiB)'),
          ),
          snapshotBytes: v.pipe(
            v.optional(size(1_024, 2 ** 40)),
            v.description('Of log, after which it makes a snapshot (64MiB)'),
          ),
          replicated: v.pipe(
            v.optional(v.boolean()),
            v.description(
              'Whether other nodes have it too: it waits until "putnext cluster" founds it, or adds this node to one',
            ),
          ),
          electionMs: v.pipe(
            v.optional(
              v.pipe(
                v.number(ELECTION),
                v.integer(ELECTION),
                v.minValue(ELECTION_MS_MIN, ELECTION),
                v.maxValue(ELECTION_MS_MAX, ELECTION),
              ),
            ),
            v.description(
              'Milliseconds without its leader, or up to twice as many, after which it elects another one (500)',
            ),
          ),
          limits: clientLimits,
          ...kernelKeys,
        }),
      ],
      'must be {directory: PATH}, etcd://ADDRESS:PORT, or false',
    ),
    false,
  ),
  v.transform((value): StoreConfig | EtcdStoreConfig | null => (value === false ? null : value)),
  v.description(
    `Store of keys, leases and transactions: {directory: PATH, port: ${STORE_PORT}}, or etcd://ADDRESS:PORT`,
  ),
)

/** Where a node keeps what it knows of clusters whose third vote it has. */
export interface WitnessConfig extends KernelPlace {
  readonly directory: string
  readonly port: number
}

const witness = v.pipe(
  v.optional(
    v.union(
      [
        v.literal(false),
        v.strictObject({
          directory: v.pipe(
            v.string(),
            v.nonEmpty('must be a directory'),
            v.description('Where it keeps its votes; relative to this file, made if it is not there'),
          ),
          port: v.optional(portNumber(`TCP port (${WITNESS_PORT})`), WITNESS_PORT),
          ...kernelKeys,
        }),
      ],
      'must be {directory: PATH}, or false',
    ),
    false,
  ),
  v.transform((value): WitnessConfig | null => (value === false ? null : value)),
  v.description(
    `Third vote for replicated stores of other nodes, without their data: {directory: PATH, port: ${WITNESS_PORT}}`,
  ),
)

const serviceMap = v.strictObject({
  echo: smallService(7),
  discard: smallService(9),
  chargen: smallService(19),
  files,
  nfs,
  iperf,
  rpcbind,
  store,
  etcd,
  witness,
  election,
  member,
  mapreduce,
  names,
  balancer,
  dns,
  jobs,
  programs,
})

/** Services that need no more than their name. */
const BY_NAME = ['echo', 'discard', 'chargen', 'iperf', 'rpcbind', 'etcd', 'dns', 'mapreduce'] as const

const DIRECTORY = ['a directory', 'directory: PATH'] as const
/** What others cannot do without, and how it is written. */
const NEEDS: Readonly<Record<string, readonly [what: string, example: string]>> = {
  files: DIRECTORY,
  nfs: ['an export', 'exports: {NAME: {directory: PATH}}'],
  store: DIRECTORY,
  witness: DIRECTORY,
  election: ['members', 'members: {n1: ADDRESS, n2: ADDRESS}'],
  member: ['a cluster', 'cluster: NAME'],
  names: ['a store', 'store: ADDRESS'],
  balancer: ['an address', 'address: ADDRESS, port: 80, backends: [ADDRESS]'],
  jobs: DIRECTORY,
  programs: ['a module', 'NAME: MODULE'],
}

const serviceName = v.picklist(BY_NAME, ({ input }) => {
  const name = String(input)
  const [what, example] = (Object.hasOwn(NEEDS, name) && NEEDS[name]) || []
  return what === undefined
    ? `no service is called ${JSON.stringify(input)}; ${didYouMean(name, BY_NAME)}`
    : `${name} needs ${what}: write services as {${name}: {${example}}}`
})

export const servicesSchema = v.pipe(
  v.union([v.array(serviceName), serviceMap], 'must be a list of services, or {NAME: true}'),
  v.transform(value =>
    Array.isArray(value) ? v.parse(serviceMap, Object.fromEntries(value.map(name => [name, true]))) : value,
  ),
  v.description('Services of the node: [echo, iperf], or {echo: true, files: {directory: PATH}}'),
)

/** Checked: ports or null, the file server's options or null. */
export type ServicesConfig = v.InferOutput<typeof servicesSchema>

/** One place where a service listens. */
interface ServicePlace {
  /** `echo`, `files`. */
  readonly service: keyof ServicesConfig
  readonly protocol: 'udp' | 'tcp'
  readonly port: number
}

/** Where the services listen, in the order of the configuration. */
export function servicePlaces(services: ServicesConfig): ServicePlace[] {
  const places: ServicePlace[] = []
  for (const service of ['echo', 'discard', 'chargen'] as const) {
    for (const protocol of ['udp', 'tcp'] as const) {
      const port = services[service][protocol]
      if (port !== null) places.push({ service, protocol, port })
    }
  }
  if (services.files !== null) places.push({ service: 'files', protocol: 'tcp', port: services.files.port })
  if (services.nfs !== null)
    for (const protocol of ['udp', 'tcp'] as const)
      places.push({ service: 'nfs', protocol, port: services.nfs.port })
  if (services.store !== null) places.push({ service: 'store', protocol: 'tcp', port: services.store.port })
  if (services.etcd !== null) places.push({ service: 'etcd', protocol: 'tcp', port: services.etcd.port })
  if (services.witness !== null)
    places.push({ service: 'witness', protocol: 'tcp', port: services.witness.port })
  if (services.election !== null) {
    const { port } = services.election
    for (const protocol of ['udp', 'tcp'] as const) places.push({ service: 'election', protocol, port })
  }
  if (services.jobs !== null) places.push({ service: 'jobs', protocol: 'tcp', port: services.jobs.port })
  if (services.mapreduce !== null)
    places.push({ service: 'mapreduce', protocol: 'tcp', port: services.mapreduce.port })
  if (services.iperf !== null)
    places.push({ service: 'iperf', protocol: 'tcp', port: iperfPort(services.iperf) })
  if (services.dns !== null) {
    const { port } = services.dns
    for (const protocol of ['udp', 'tcp'] as const) places.push({ service: 'dns', protocol, port })
  }
  if (services.rpcbind !== null) {
    const { port } = services.rpcbind
    for (const protocol of ['udp', 'tcp'] as const) places.push({ service: 'rpcbind', protocol, port })
  }
  return places
}

/** `echo 7/tcp+udp`, `files 80/tcp`: for people. */
export function servicesText(services: ServicesConfig): string {
  const texts = new Map<string, string[]>()
  for (const { service, protocol, port } of servicePlaces(services)) {
    const kernel = kernelAddressOf(services[service])
    const key = `${service} ${kernel === null ? '' : `on the kernel's ${kernel} port `}${port}`
    texts.set(key, [...(texts.get(key) ?? []), protocol])
  }
  const listening = [...texts].map(([key, protocols]) => `${key}/${protocols.toSorted().join('+')}`)
  const belongs = services.member === null ? [] : [`member of ${services.member.cluster}`]
  const named = services.names === null ? [] : ['names']
  const fronts = (services.balancer?.farms ?? []).map(farm => `balancer of ${farm.address}`)
  return [...listening, ...belongs, ...named, ...new Set(fronts)].join(', ') || 'none'
}
