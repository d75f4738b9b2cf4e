/** Declares the service `balancer`: a node as a load balancer in front of several servers. */

import { isIP } from 'node:net'
import * as v from 'valibot'
import { locateStore, optionalStore } from '../../../distributed/serving/cluster-options.ts'
import { declareClusterService } from '../../../distributed/serving/cluster-service.ts'
import { IDLE_MS } from '../../../node/base/packet-balancer.ts'
import type { BalancedProtocol } from '../../../node/control/farm-messages.ts'
import type { NodeOutline } from '../../../node/services/declaration.ts'
import { descriptionWithDefault, wholeNumber } from '../../../node/services/options.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { rpcTransportOf } from '../../../stack/socket/host.ts'
import { HOPS_MAX } from '../../../stack/transport/settings.ts'
import { names } from '../../naming/service/declaration.ts'
import type { FarmConfig } from './balanced-farm.ts'
import type { Check } from './checks.ts'
import type { BackendConfig } from './farm.ts'
import { readBackend, readHost } from './read-address.ts'
import type { BalancerConfig } from './service.ts'

const FARMS_MAX = 64
const PORTS_MAX = 64
const BACKENDS_MAX = 512
const WEIGHT_MAX = 1_000
const CHECK_MS = 500
const SLOW_START_MS = 10_000
const TAKE_OVER_MS = 2_000
const RESPONSE_MS = 60_000
/** Upper limit of `idleMs`: a week. */
const IDLE_MS_MAX = 604_800_000
const IDEMPOTENT_MAX = 256

const port = wholeNumber(1, 65_535)

const host = (description: string) =>
  v.pipe(
    v.string('must be an address'),
    v.check(text => readHost(text) !== null, 'must be an address, as 10.77.1.9'),
    v.description(description),
    v.transform(text => readHost(text)!),
  )

const ADDRESS_RULE = 'must be an address, as 10.0.0.1 or 10.0.0.1:8080'
const backend = v.pipe(
  v.union(
    [
      v.pipe(
        v.string(),
        v.check(text => readBackend(text) !== null, ADDRESS_RULE),
        v.transform(text => readBackend(text)!),
      ),
      v.strictObject({
        address: host('Address of the server'),
        port: v.pipe(
          v.optional(port),
          v.description('Port of the server. The default is the port to which the client connected'),
        ),
        weight: v.pipe(
          v.optional(wholeNumber(1, WEIGHT_MAX)),
          descriptionWithDefault('Share of the load, relative to the others', 1),
        ),
        spare: v.pipe(
          v.optional(v.boolean()),
          v.description('Use this backend only when no other backend is healthy'),
        ),
      }),
    ],
    ADDRESS_RULE,
  ),
  v.transform((given): BackendConfig => {
    const { address, port = 0 } = given
    const { spare = false, weight = 1 } = given as { readonly spare?: boolean; readonly weight?: number }
    return { address, port, weight: spare ? 0 : weight, priority: 0, isLeaving: false }
  }),
)

const check = v.pipe(
  v.optional(
    v.union(
      [
        v.picklist(['tcp', 'none']),
        v.strictObject({
          http: v.pipe(
            v.string(),
            v.regex(/^\/[!-~]*$/, 'must be a path, as /health'),
            v.description('Path to request'),
          ),
        }),
        v.strictObject({
          rpc: v.pipe(wholeNumber(0, 0xffff_ffff), v.description('Number of the RPC program to call')),
          version: v.pipe(
            v.optional(wholeNumber(0, 0xffff_ffff), 1),
            v.description('Version of that program'),
          ),
        }),
      ],
      'must be tcp, none, {http: PATH}, or {rpc: PROGRAM, version: N}',
    ),
  ),
  v.description(
    'Health check for the backends: tcp, none, {http: PATH} or {rpc: PROGRAM, version: 1}. An HTTP check ' +
      'expects a status from 200 to 399. The default is tcp, or none for UDP',
  ),
)

const isRequestLevel = (protocol: BalancedProtocol | undefined): boolean =>
  protocol === 'http' || protocol === 'rpc'

const farm = v.pipe(
  v.strictObject({
    address: host(
      'Virtual IP address. Other nodes may list this address only in the silent setting of a link',
    ),
    port: v.pipe(
      v.union(
        [port, v.pipe(v.array(port), v.minLength(1), v.maxLength(PORTS_MAX))],
        'must be a port, or a list',
      ),
      v.description(`One port, or a list of up to ${PORTS_MAX}`),
    ),
    protocol: v.pipe(
      v.optional(v.picklist(['tcp', 'udp', 'http', 'rpc'], 'must be tcp, udp, http or rpc')),
      v.description(
        'tcp and udp balance connections, and need forwarding: true on the node. http and rpc balance ' +
          'individual requests. The default is tcp, or http if mode is requests',
      ),
    ),
    mode: v.pipe(
      v.optional(v.picklist(['direct', 'nat', 'requests'], 'must be direct, nat or requests')),
      v.description(
        'With nat, the balancer translates addresses. With direct, backends on the same link reply ' +
          'directly to clients. The default is nat, except that the protocols http and rpc use the mode ' +
          'requests',
      ),
    ),
    answerMs: v.pipe(
      v.optional(wholeNumber(10, 3_600_000), RESPONSE_MS),
      v.description(
        `Time that an HTTP backend may take to begin its response, in milliseconds (${RESPONSE_MS})`,
      ),
    ),
    idleMs: v.pipe(
      v.optional(wholeNumber(1_000, IDLE_MS_MAX), IDLE_MS),
      v.description(
        'Milliseconds that a body, an upgraded connection or a half-closed connection may be idle, up ' +
          `to a week (${IDLE_MS})`,
      ),
    ),
    idempotent: v.pipe(
      v.optional(v.pipe(v.array(wholeNumber(0, 0xffff_ffff)), v.maxLength(IDEMPOTENT_MAX)), []),
      v.description(
        'Numbers of the RPC procedures that are safe to retry on another backend. By default, only the ' +
          'null procedure is retried',
      ),
    ),
    backends: v.pipe(
      v.optional(v.pipe(v.array(backend), v.maxLength(BACKENDS_MAX))),
      v.description(
        `Up to ${BACKENDS_MAX} backends: [10.0.0.1, 10.0.0.2:8080, {address: 10.0.0.3, weight: 2, spare: true}]`,
      ),
    ),
    service: v.pipe(
      v.optional(v.pipe(v.string(), v.nonEmpty('must be a name'))),
      v.description(
        'Name under which the backends register. Use it instead of a list of backends. The node needs services.names',
      ),
    ),
    check,
    checkMs: v.pipe(
      v.optional(wholeNumber(10, 60_000), CHECK_MS),
      v.description(
        `Interval and timeout of health checks, in milliseconds (${CHECK_MS}). A backend changes state ` +
          'after two equal results in a row',
      ),
    ),
    slowStartMs: v.pipe(
      v.optional(wholeNumber(0, 3_600_000), SLOW_START_MS),
      v.description(
        `Time over which a recovered backend returns to its full share of the load, in milliseconds (${SLOW_START_MS})`,
      ),
    ),
    store: optionalStore('Store that enables failover between balancers with the same backend pools'),
    takeOverMs: v.pipe(
      v.optional(wholeNumber(200, 600_000), TAKE_OVER_MS),
      v.description(
        `Time without a heartbeat after which another balancer takes over, in milliseconds (${TAKE_OVER_MS})`,
      ),
    ),
  }),
  v.check(
    ({ backends, service }) => (backends === undefined) !== (service === undefined),
    'needs backends: [ADDRESS], or service: NAME',
  ),
  v.check(
    ({ mode, protocol }) =>
      mode === undefined || protocol === undefined || (mode === 'requests') === isRequestLevel(protocol),
    'http and rpc go with {mode: requests}, tcp and udp with nat or direct',
  ),
  v.check(
    ({ backends = [], mode }) => mode !== 'direct' || backends.every(each => each.port === 0),
    'with {mode: direct}, backends have the port that clients ask for',
  ),
  v.check(
    ({ address, backends = [], mode, protocol }) =>
      mode === 'requests' ||
      isRequestLevel(protocol) ||
      backends.every(each => isIP(each.address) === isIP(address)),
    'with tcp and udp, backends are IPv4 if the address is, else IPv6',
  ),
  v.check(({ backends = [], port }) => {
    const endpoints = backends.map(each => `${each.address} ${each.port || port}`)
    return new Set(endpoints).size === endpoints.length
  }, 'a backend is there twice: to give it more than others, write {address: ADDRESS, weight: 2}'),
  v.check(
    ({ address, backends = [] }) => backends.every(each => each.address !== address),
    'the address of the farm is none of its backends',
  ),
)

type FarmInput = v.InferOutput<typeof farm>

function farmConfig(given: FarmInput): FarmConfig {
  const { address, answerMs, backends = null, idempotent, service = null } = given
  const protocol = given.protocol ?? (given.mode === 'requests' ? 'http' : 'tcp')
  const mode = given.mode ?? (isRequestLevel(protocol) ? 'requests' : 'nat')
  const ports = typeof given.port === 'number' ? [given.port] : given.port
  const { checkMs, idleMs, slowStartMs } = given
  return {
    address,
    ports,
    protocol,
    mode,
    backends,
    service,
    answerMs,
    idempotent,
    check: healthCheckFor(given),
    checkMs,
    idleMs,
    slowStartMs,
  }
}

/** There is no generic health check for a UDP service, so its default is none. */
function healthCheckFor({ check, protocol }: FarmInput): Check {
  if (check === undefined) return { kind: protocol === 'udp' ? 'none' : 'tcp' }
  if (typeof check === 'string') return { kind: check }
  if ('http' in check) return { kind: 'http', path: check.http }
  return {
    kind: 'rpc',
    program: check.rpc,
    version: check.version,
    transport: protocol === 'udp' ? 'udp' : 'tcp',
  }
}

const options = v.pipe(
  v.optional(
    v.union(
      [v.literal(false), farm, v.pipe(v.array(farm), v.minLength(1), v.maxLength(FARMS_MAX))],
      'must be {address: ADDRESS, port: N, backends: [ADDRESS]}, a list of these, or false',
    ),
    false,
  ),
  v.check(given => {
    if (!Array.isArray(given)) return true
    return new Set(given.map(each => JSON.stringify([each.store, each.takeOverMs]))).size === 1
  }, 'all farms of a node fall to the same balancer: they need the same store and takeOverMs'),
  v.transform((given): BalancerConfig | null => {
    if (given === false) return null
    const farms = Array.isArray(given) ? given : [given]
    const { store: addresses, takeOverMs: ttlMs } = farms[0]!
    const store = addresses === undefined ? null : { addresses, port: 0, ttlMs }
    return { farms: farms.map(farmConfig), store }
  }),
  v.description(
    'A load balancer for a pool of backends. Write {address: ADDRESS, port: 80, backends: [ADDRESS, ' +
      'ADDRESS]}, or a list of these',
  ),
)

function farmsProblem(
  farms: readonly FarmConfig[],
  { kind, forwarding, services }: NodeOutline,
): string | null {
  const taken = new Set<string>()
  for (const { address, ports, protocol, service } of farms) {
    if (service !== null && services['names'] === null)
      return `the backends of "${service}" come from naming: add {names: true}`
    for (const port of new Set(ports)) {
      const endpoint = `${protocol === 'udp' ? 'udp' : 'tcp'} port ${port} of ${address}`
      if (taken.has(endpoint)) return `${endpoint} is balanced twice`
      taken.add(endpoint)
    }
  }
  const ofPackets = farms.filter(({ mode }) => mode !== 'requests')
  const backends = ofPackets.flatMap(farm => farm.backends ?? []).length
  if (backends > HOPS_MAX) return `${backends} backends: a balancer has at most ${HOPS_MAX}`
  if (kind === 'host' && (forwarding || ofPackets.length === 0)) return null
  return 'it passes on packets for others: add {forwarding: true}'
}

export const balancer = declareClusterService({
  grants: 'answers',
  sharesProcess: true,
  // A stack gets its balancer once, and the service keeps the names that it found.
  fixes: ['balancer', 'names'],
  options,
  required: ['an address', 'address: ADDRESS, port: 80, backends: [ADDRESS]'],
  describe: ({ farms }) => [...new Set(farms.map(({ address }) => `balancer of ${address}`))],
  inLab: { store: 'node', backends: 'node', 'backends.address': 'node' },
  forwards: true,
  // With direct return, the backends do not reply to the balancer.
  addressFor: ({ farms }, port) =>
    farms.find(({ mode, ports, protocol }) => mode !== 'direct' && protocol !== 'udp' && ports.includes(port))
      ?.address,
  needsOneProcessor: 'a balancer keeps all its flows in one table',
  // Not `broken`: a good upgrade breaks connections too, when it restarts a backend.
  errorRate: {
    done: ['connections', 'requests-answered'],
    failed: ['refused', 'ports-exhausted', 'requests-failed'],
  },
  underTrust: { protocols: ['http/1.1'] },
  inCluster({ farms, store: given }, cluster) {
    if (given === null) return { farms, store: null }
    const { store, port } = locateStore({ store: given.addresses, port: given.port }, cluster)
    return { farms, store: { ...given, addresses: store, port } }
  },
  check({ farms }, node) {
    const message = farmsProblem(farms, node)
    return message === null ? null : { message }
  },
  async start(given, { host, network, find, store, warn }) {
    const { BalancerService } = await import('./service.ts')
    const packets = await network.balance?.()
    if (packets === undefined)
      throw new StackError('ERR_NOT_SUPPORTED', 'the network of this node cannot balance load')
    const transport = rpcTransportOf(host)
    if (
      transport !== undefined &&
      given.farms.some(one => one.protocol === 'rpc' || one.check.kind === 'rpc')
    )
      warn(
        'farm.transport',
        `farms use TCP, and not the transport ${transport}: give the RPC servers of backends withTransport(host, 'tcp')`,
      )
    const shared =
      given.store && (await store({ store: given.store.addresses, port: given.store.port }, 'farm.no-store'))
    const service = new BalancerService(host, packets, given, find(names)?.running.names ?? null, shared)
    return {
      service,
      get counters() {
        return service.counters
      },
      health: () => service.health(),
      close: () => service.close(),
    }
  },
})
