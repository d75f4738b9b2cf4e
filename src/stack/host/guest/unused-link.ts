/**
 * A guest's second link, which carries nothing. Chromium reports that it is offline unless a link whose name does not
 * begin with "tun" has an address. This link sorts after `tun0`, both by name and by index.
 */

import type { LinkControl } from '../netlink/links.ts'
import { NetlinkWriter, NLM_F_ACK } from '../netlink/netlink.ts'
import { AF_INET6, linkHeader, RTM_NEWLINK } from '../netlink/rtnetlink.ts'

/** guest-holder.c makes the device. */
const DEVICE = 'unused0'

function encodeNoAutomaticAddress(sequence: number, index: number): Uint8Array {
  const [IFLA_AF_SPEC, IFLA_INET6_ADDR_GEN_MODE, NONE] = [26, 8, 1]
  const writer = linkHeader(new NetlinkWriter(RTM_NEWLINK, NLM_F_ACK, sequence), index)
  const mode = (): unknown => writer.u8(IFLA_INET6_ADDR_GEN_MODE, NONE)
  return writer.nested(IFLA_AF_SPEC, () => writer.nested(AF_INET6, mode)).finish()
}

/**
 * Gives the link a link-local address, which programs pass over when they look for their own address. Without IPv6 it
 * repeats the guest's address, so that such programs find the same one on either link.
 *
 * Call it after `tun0` is up and before that has its addresses. The kernel sends multicast on the first link that came
 * up, and takes an IPv4 address to mean the last link that got it.
 */
export function configureUnusedLink(links: LinkControl, addresses: readonly string[]): void {
  const hasV6 = addresses.some(address => address.includes(':'))
  const { index } = links.get(DEVICE)
  if (hasV6) links.request(`configure ${DEVICE}`, sequence => encodeNoAutomaticAddress(sequence, index))
  links.setUp(DEVICE)
  links.addAddress(DEVICE, hasV6 ? 'fe80::1/64' : addresses[0]!.replace(/\d+$/, '32'))
  if (hasV6) links.removeRoute({ to: 'fe80::/64', device: DEVICE })
}
