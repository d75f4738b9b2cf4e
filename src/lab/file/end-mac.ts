/**
 * The MAC address at a node's end of a link, derived from its first IP address. A new node that inherits a removed
 * node's addresses gets the same MAC, so the neighbours' caches stay valid.
 */
import { formatMac, macOfName } from '../../stack/base/mac.ts'
import { cidrAddress } from './addressing.ts'

/** @returns text such as `02:00:5e:10:00:01`; null for an end without addresses, such as a switch port */
export function macOfEnd(addresses: readonly string[]): string | null {
  const [first] = addresses
  if (first === undefined) return null
  const { high, low } = macOfName(cidrAddress(first))
  return formatMac(high, low)
}
