/** The answer to the request `wireguard.show`. It has public keys only. */
import { formatPrefix } from '../../base/address/address.ts'
import { formatEndpoint } from './endpoint.ts'
import { formatKey } from './primitives.ts'
import type { Tunnel } from './tunnel.ts'

export interface TunnelPeerStatus {
  readonly publicKey: string
  readonly hasPresharedKey: boolean
  readonly endpoint: string | null
  readonly allowedIps: readonly string[]
  /** Time of the last handshake, in seconds since 1970; 0 for none. */
  readonly latestHandshake: number
  readonly receivedBytes: number
  readonly sentBytes: number
  /** Interval of persistent keepalives, in seconds; 0 for none. */
  readonly persistentKeepalive: number
}

export interface TunnelStatus {
  readonly publicKey: string
  readonly listenPort: number
  readonly peers: readonly TunnelPeerStatus[]
}

export function tunnelStatus(tunnel: Tunnel, listenPort: number): TunnelStatus {
  const peers = [...tunnel.peers].map(([publicKey, peer]) => ({
    publicKey,
    hasPresharedKey: peer.conf.presharedKey !== null,
    endpoint: formatEndpoint(peer.endpoint),
    allowedIps: peer.conf.allowedIps.map(formatPrefix),
    latestHandshake: Math.floor(peer.handshakeWallMs / 1_000),
    receivedBytes: peer.receivedBytes,
    sentBytes: peer.sentBytes,
    persistentKeepalive: peer.conf.keepaliveSeconds,
  }))
  return { publicKey: formatKey(tunnel.staticKeys.publicKey), listenPort, peers }
}
