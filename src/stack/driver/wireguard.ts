/** WireGuard: its driver, its configuration and its keys. */
export { parseConf, type WireguardConf } from './wireguard/conf.ts'
export { wireguardDriver } from './wireguard/driver.ts'
export { tunnelHost } from './wireguard/host.ts'
export { formatKey, KEY_BYTES, KeyPair, parseKey } from './wireguard/primitives.ts'
export type { TunnelPeerStatus, TunnelStatus } from './wireguard/status.ts'
