/** The ports on which a stack listens now, their names in a status, and the callers that each admits. */

import { listenerGates } from '../../stack/socket/caller-gate.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { kindOfStream } from '../../stack/streams/stream-kinds.ts'
import { protocolHosts } from '../../stack/transport/custom.ts'
import { datagramEndOf } from '../../stack/transport/datagram-end.ts'
import type { SocketName } from '../../stack/transport/names.ts'
import type { ListeningEnd } from '../../stack/transport/primitives.ts'
import { sealedListeners } from '../../stack/transport/trust.ts'
import type { ListeningPort } from '../base/listening-port.ts'
import { type ServicesConfig, serviceEndpoints } from '../config/services.ts'
import type { Features } from '../features.ts'
import { isWireguard, type NodeLink } from '../links/link.ts'

/** `service` is the name of the port's rule; `program` for a port that no service declares and that has no TLS. */
export interface PortAccess extends ListeningPort {
  /**
   * `sealed`: TLS. `open`: plain text. `tunnel`: WireGuard. `forwarded`: a balancer or a published port passes it on, and
   * the servers behind decide.
   */
  readonly state: 'sealed' | 'open' | 'closed' | 'forwarded' | 'tunnel'
  /** In the form of `trust.allow`. Without `trust`: `anyone`, or words and addresses. */
  readonly callers: readonly string[]
  /** The only hosts from which those callers reach a sealed port; left out for all. */
  readonly from?: readonly string[]
}

export const ANYONE = ['anyone']

/** The callers that every gate admits. */
export const implicitCallers = (isKernel: boolean): string[] =>
  isKernel ? ["the node's user", 'root'] : ['the node itself']

/** The callers of a sealed port are left empty: the rules of the node's configuration name them. */
export const listeningPorts = (runtime: Runtime): PortAccess[] => [
  ...[...runtime.streams].flatMap(openPorts),
  ...(hostPorts.get(runtime) ?? []),
]

const hostPorts = new WeakMap<Runtime, Set<PortAccess>>()

/** Lists a port of the host whose connections are passed on to this stack. @returns a function that ends this */
export function listHostPort(
  runtime: Runtime,
  service: string,
  address: string,
  port: number,
  callers = ANYONE,
): () => void {
  const all = hostPorts.get(runtime) ?? new Set()
  const state = service === 'published' ? 'forwarded' : 'open'
  const one: PortAccess = { service, protocol: 'tcp', port, kernel: address, state, callers }
  hostPorts.set(runtime, all.add(one))
  return () => void all.delete(one)
}

const isOnKernel = ({ driver }: Stream): boolean =>
  driver.name === 'kernel-tcp' || driver.name === 'kernel-udp'

function allowedCallers(stream: Stream): readonly string[] {
  const gate = listenerGates.get(stream)
  if (gate === undefined || gate.from === 'anyone') return ANYONE
  return [...implicitCallers(isOnKernel(stream)), ...(gate.hasMembers ? ['its members'] : []), ...gate.from]
}

function endpointOf(
  stream: Stream,
  { address, port }: SocketName,
): Pick<PortAccess, 'kernel' | 'address' | 'port'> {
  if (isOnKernel(stream)) return { port, kernel: address }
  return { port, kernel: null, ...(address !== '::' && address !== '0.0.0.0' && { address }) }
}

const customProtocol = ({ runtime, driver: { name } }: Stream): { transport?: string } =>
  protocolHosts.get(runtime)?.installed.has(name) ? { transport: name } : {}

/** The port of a listener or of a bound UDP endpoint; none for any other stream. */
function openPorts(stream: Stream): PortAccess[] {
  const end = datagramEndOf(stream)
  const open = { service: 'program', state: 'open', callers: allowedCallers(stream) } as const
  if (end !== null) {
    const { local, remote } = end.names
    const own = customProtocol(stream)
    return local === null || remote !== null
      ? []
      : [{ ...open, protocol: 'udp', ...endpointOf(stream, local), ...own }]
  }
  if (kindOfStream(stream) !== 'listener') return []
  const own = customProtocol(stream)
  const endpoint = {
    protocol: 'tcp',
    ...endpointOf(stream, (stream.driverState as ListeningEnd).local),
    ...own,
  } as const
  const sealed = sealedListeners
    .get(stream)
    ?.map((service): PortAccess => ({ ...open, ...endpoint, service, state: 'sealed', callers: [] }))
  return sealed ?? [{ ...open, ...endpoint }]
}

/** Gives each port the name of its service, and lists it once. An RPC server declares only its TCP port. */
export function namedPorts(
  features: Features,
  open: readonly ListeningPort[],
  services: ServicesConfig,
): ListeningPort[] {
  const declared = [...serviceEndpoints(features, services), ...serviceEndpoints(features, services, true)]
  const named = open.map(one => {
    const same = declared.filter(({ port }) => port === one.port)
    const owner =
      same.find(({ protocol }) => protocol === one.protocol) ??
      same.find(({ owner }) => owner.info.usesUdpToo)
    return { ...one, service: owner?.service ?? one.service }
  })
  return [...new Map(named.map(one => [JSON.stringify(one), one])).values()]
}

/** The UDP port of a WireGuard link, which is open on all addresses of the kernel. */
export function tunnelPorts({ config, stream }: NodeLink): ListeningPort[] {
  if (!isWireguard(config)) return []
  const port = (stream.bottom.state as { readonly carrier?: { readonly port: number } } | null)?.carrier?.port
  return port === undefined ? [] : [{ service: 'wireguard', protocol: 'udp', port, kernel: '::' }]
}
