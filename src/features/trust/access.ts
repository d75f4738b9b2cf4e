/** GET /access: the ports of a running node, and the callers that each admits. */

import type { TlsTrust } from '../../distributed/trust/tls/enable.ts'
import { type PlacedService, portsOf, serviceInstances } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import { kernelAddressOf } from '../../node/services/options.ts'
import { ANYONE, listeningPorts, type PortAccess, tunnelPorts } from '../../node/status/port-access.ts'
import { trustOf } from '../../stack/transport/trust.ts'
import type { ProductConfig, ProductNode } from '../shared/product-types.ts'
import { admittedBy, ownFrom } from './admitted.ts'
import { ownCertificateProblem } from './in-node.ts'
import type { CertificateProblem } from './own-certificate.ts'
import { DEFAULT_CALLERS, withDefaultRules } from './trust-rules.ts'

export type { PortAccess }

export interface CertificateValidity {
  readonly role: 'own' | 'authority' | 'root'
  readonly name: string
  readonly untilMs: number
  /** Negative after its end. */
  readonly leftMs: number
  readonly isNearEnd: boolean
}

export interface NodeAccess {
  readonly trust: boolean
  readonly ports: readonly PortAccess[]
  /** The servers that the node calls without TLS: `trust.plain`. */
  readonly plain: readonly string[]
  readonly certificates: readonly CertificateValidity[]
  readonly certificateProblem: CertificateProblem | null
}

/** A certificate is near its end in the last fifth of its lifetime, when renewal is overdue, but not before this. */
const WARN_MS_MAX = 30 * 86_400_000

const callersOf = (features: Features, config: ProductConfig, service: string): readonly string[] =>
  new Map(Object.entries(withDefaultRules(features, config.services, config.trust?.allow))).get(service) ??
  DEFAULT_CALLERS

const isSamePort = (a: PortAccess, b: PortAccess): boolean =>
  a.protocol === b.protocol && a.port === b.port && (a.kernel === null) === (b.kernel === null)

export async function describeAccess(node: ProductNode): Promise<NodeAccess> {
  const { config } = node
  const open = (await node.whole?.ports()) ?? listeningPorts(node.runtime)
  const declared = declaredPorts(node.features, config).map(one => {
    const { address, callers = ANYONE } = open.find(other => isSamePort(one, other)) ?? {}
    // A user's service may have started a guarded server on its port.
    const isOpenToAll = config.trust === undefined && one.callers === ANYONE
    return { ...one, ...(address !== undefined && { address }), ...(isOpenToAll && { callers }) }
  })
  const undeclared = open
    .filter(one => !declared.some(other => isSamePort(one, other) && one.address === other.address))
    .map(one =>
      one.state === 'sealed' ? { ...one, callers: callersOf(node.features, config, one.service) } : one,
    )
  const tunnels = [...node.links.values()]
    .flatMap(tunnelPorts)
    .map((one): PortAccess => ({ ...one, state: 'tunnel', callers: ['its peers'] }))
  return {
    trust: config.trust !== undefined,
    ports: [
      ...declared,
      ...undeclared.map(one => nameUndeclaredPort(one, declared, config)),
      ...forwardedPorts(config),
      ...tunnels,
    ],
    plain: config.trust?.plain ?? [],
    certificates: await certificatesOf(node),
    certificateProblem: ownCertificateProblem(node.runtime),
  }
}

function addressesOf({ info, options, entry }: PlacedService, { trust, transport = 'tcp' }: ProductConfig) {
  const address = kernelAddressOf(entry)
  // A service that listens again on the kernel's sockets also stays on the node's stack.
  const endpoints = address !== null && info.listenAgain !== undefined ? [null, address] : [address]
  const carrier = info.rpcPort === undefined || transport === 'tcp' ? {} : { transport }
  return endpoints.flatMap(kernel =>
    portsOf(info, options, trust !== undefined).map(port => ({
      ...port,
      kernel,
      ...(kernel === null && port.protocol === 'tcp' ? carrier : {}),
    })),
  )
}

function declaredPorts(features: Features, config: ProductConfig): PortAccess[] {
  const hasTrust = config.trust !== undefined
  return serviceInstances(features, config.services).flatMap(owner =>
    addressesOf(owner, config).flatMap(({ plain = false, ...endpoint }): PortAccess[] => {
      const [name, info] = [owner.hosted ?? owner.name, owner.info]
      if (!hasTrust) {
        const callers = admittedBy(owner, config, endpoint.kernel !== null)
        return [{ service: name, ...endpoint, state: 'open', callers }]
      }
      const callers = info.underTrust?.hasOwnTls !== true ? callersOf(features, config, name) : ANYONE
      if (endpoint.protocol === 'tcp' && !plain) {
        const from = ownFrom(owner, config)
        const otherRules = Object.keys(info.underTrust?.rules ?? {}).filter(rule => rule !== name)
        return [
          { service: name, ...endpoint, state: 'sealed', callers, ...(Array.isArray(from) && { from }) },
          ...otherRules.map(
            (service): PortAccess => ({
              service,
              ...endpoint,
              state: 'sealed',
              callers: callersOf(features, config, service),
            }),
          ),
        ]
      }
      return callers.includes('anyone')
        ? [{ service: name, ...endpoint, state: 'open', callers: ANYONE }]
        : [{ service: name, ...endpoint, state: 'closed', callers: [] }]
    }),
  )
}

/** Names a port that a service opens without declaring it: the UDP port of an RPC server, or a balancer's. */
function nameUndeclaredPort(
  one: PortAccess,
  declared: readonly PortAccess[],
  { services, trust }: ProductConfig,
): PortAccess {
  if (one.service !== 'program') return one
  const same = one.protocol === 'udp' ? declared.filter(({ port }) => port === one.port) : []
  const owner = same.find(({ kernel }) => (kernel === null) === (one.kernel === null)) ?? same[0]
  if (owner !== undefined)
    return {
      ...one,
      service: owner.service,
      ...(trust === undefined && owner.callers !== ANYONE && { callers: owner.callers }),
    }
  const isFarm = services.balancer?.farms.some(
    ({ mode, ports }) => mode === 'requests' && ports.includes(one.port),
  )
  return isFarm === true ? { ...one, service: 'balancer' } : one
}

const forwardedPorts = ({ services }: ProductConfig): PortAccess[] =>
  (services.balancer?.farms ?? [])
    .filter(({ mode }) => mode !== 'requests')
    .flatMap(({ protocol, ports }) =>
      ports.map(port => ({
        service: 'balancer',
        protocol: protocol === 'udp' ? 'udp' : 'tcp',
        port,
        kernel: null,
        state: 'forwarded',
        callers: ANYONE,
      })),
    )

async function certificatesOf({ runtime }: ProductNode): Promise<CertificateValidity[]> {
  const credentials = (trustOf(runtime) as TlsTrust | null)?.credentials
  if (credentials === undefined) return []
  const { quoteHolder, parseCertificates } = await import(
    '../../distributed/trust/certificates/certificate.ts'
  )
  const chain = credentials.own === null ? [] : parseCertificates(credentials.own.chain)
  const nowMs = runtime.wallMs()
  return [...chain, ...parseCertificates(credentials.roots)].map((certificate, at) => {
    const { fromMs, untilMs } = certificate
    const leftMs = untilMs - nowMs
    return {
      role: at >= chain.length ? 'root' : at === 0 ? 'own' : 'authority',
      name: quoteHolder(certificate),
      untilMs,
      leftMs,
      isNearEnd: leftMs < Math.min(WARN_MS_MAX, (untilMs - fromMs) / 5),
    }
  })
}
