/**
 * Universal addresses (RFC 1833 §2, RFC 5665 §5.2.3): an IP address in its own notation, then the two bytes of the port, all with
 * dots between: `10.77.1.2.0.111`, `fd77::2.0.111`.
 */
import {
  formatAddress,
  type IpAddress,
  isUnspecified,
  parseAddress,
  withZoneOf,
} from '../../../stack/base/address/address.ts'

export interface SocketAddress {
  readonly address: IpAddress
  readonly port: number
}

/** Maximum length: 45 characters for an IPv6 address, plus 8 for the port. */
const UNIVERSAL_CHARACTERS_MAX = 53

const PATTERN = /^(.+)\.(0|[1-9][0-9]{0,2})\.(0|[1-9][0-9]{0,2})$/

/** @returns null if `text` is not a universal address, or its port is 0, which cannot be reached */
export function parseUniversal(text: string): SocketAddress | null {
  if (text.length > UNIVERSAL_CHARACTERS_MAX) return null
  const match = PATTERN.exec(text)
  if (match === null) return null
  const [high, low] = [Number(match[2]), Number(match[3])]
  const address = parseAddress(match[1]!)
  if (address === null || high > 255 || low > 255 || high + low === 0) return null
  return { address, port: high * 256 + low }
}

/** Formats without the zone: this machine's link names mean nothing to other machines. */
export function formatUniversal({ address, port }: SocketAddress): string {
  return `${formatAddress(withZoneOf(address, null))}.${port >>> 8}.${port & 255}`
}

/**
 * Replaces a service's wildcard address with the address at which the caller reached this machine, which is known to
 * work for that caller.
 * @param local - the address the request arrived at; null if it cannot be a source of replies (a broadcast)
 */
export function mergedAddress(service: SocketAddress, local: IpAddress | null): SocketAddress {
  const isKnown = local !== null && local.family === service.address.family && !isUnspecified(local)
  return isKnown && isUnspecified(service.address) ? { address: local, port: service.port } : service
}
