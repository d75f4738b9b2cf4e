/** Names a node's open ports for its status. */

import type { ListeningPort } from '../base/listening-port.ts'
import { type ServicesConfig, serviceEndpoints } from '../config/services.ts'
import type { Features } from '../features.ts'
import { isWireguard, type NodeLink } from '../links/link.ts'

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
