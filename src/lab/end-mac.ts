/**
 * The hardware address at a node's end of a link. It follows from the end's first IP address: a new node that gets the addresses of one that is
 * gone has its hardware address, too, so that what the neighbours remember stays true.
 */
import { formatMac, macOfName } from '../base/mac.ts'
import { cidrAddress } from './addressing.ts'

/** @returns as `02:00:5e:10:00:01`; null for an end without addresses, as that of a switch */
export function macOfEnd(addresses: readonly string[]): string | null {
  const [first] = addresses
  if (first === undefined) return null
  const { high, low } = macOfName(cidrAddress(first))
  return formatMac(high, low)
}
