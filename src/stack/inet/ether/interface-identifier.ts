import { formatV6Words } from '../../base/address/address.ts'
import type { MacAddress } from '../../base/address/mac.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'

/** RFC 4291, appendix A: the modified EUI-64 identifier of a hardware address, as the last two words of an IPv6 address. */
export function interfaceIdentifier({ high, low }: MacAddress): readonly [number, number] {
  return [((high ^ 0x0200) << 16) | ((low >>> 16) & 0xff00) | 0xff, 0xfe000000 | (low & 0xffffff)]
}

export function deriveLinkLocal(mac: MacAddress): string {
  return formatV6Words(LINK_LOCAL_WORD, 0, ...interfaceIdentifier(mac))
}
