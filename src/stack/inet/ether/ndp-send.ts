/** Builds and sends IPv6 neighbour discovery messages: RFC 4861 §7.2. */
import type { AddressWords } from '../../base/address/address.ts'
import type { MacAddress } from '../../base/address/mac.ts'
import { fold } from '../../base/checksum.ts'
import {
  ETHERTYPE_IPV6,
  IPPROTO_ICMPV6,
  IPV6_HEADER_SIZE,
  NDP_ADVERTISEMENT,
  NDP_SOLICITATION,
} from '../../base/wire.ts'
import type { UniqueMblk } from '../../streams/mblk/mblk.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { GROUP6_HIGH } from '../wire/ethernet.ts'
import { emitIcmp, setIcmpChecksum } from '../wire/icmp.ts'
import { addressSum6, emitIpv6, putIpv6Destination, putIpv6Source } from '../wire/ipv6.ts'
import {
  emitNdp,
  emitNdpMac,
  NDP_HOP_LIMIT,
  NDP_OPTION_SIZE,
  NDP_OVERRIDE,
  NDP_ROUTER,
  NDP_SIZE,
  NDP_SOLICITED,
  NDP_SOURCE_MAC,
  NDP_TARGET_MAC,
} from '../wire/ndp.ts'
import { ROUTER_SOLICITATION, ROUTER_SOLICITATION_SIZE } from '../wire/router.ts'
import type { FrameLink } from './frame-link.ts'
import { solicitedNode } from './solicited-node.ts'

const UNSPECIFIED: AddressWords = [0, 0, 0, 0]
export const ALL_NODES: AddressWords = [0xff020000 | 0, 0, 0, 1]
const ALL_ROUTERS: AddressWords = [0xff020000 | 0, 0, 0, 2]

const groupMac = (group: AddressWords): MacAddress => ({ high: GROUP6_HIGH, low: group[3] })

/**
 * Asks for the hardware address of `target`.
 * @param source - our address; null probes whether any host has the target, without identifying us (RFC 4862 §5.4.2)
 * @param mac - the neighbour's MAC address, if known; null sends to all hosts that may have the target address
 */
export function sendSolicitation(
  link: FrameLink,
  source: AddressWords | null,
  target: AddressWords,
  mac: MacAddress | null,
): void {
  const to = mac === null ? solicitedNode(target) : target
  const option = source === null ? 0 : NDP_SOURCE_MAC
  send(link, source ?? UNSPECIFIED, to, mac ?? groupMac(to), NDP_SOLICITATION, 0, target, option)
  link.counters['ndp-solicitations-out']++
}

/**
 * Advertises that `address` is ours.
 * @param to - the requester, with its hardware address; null for all nodes
 * @param override - receivers must replace any other hardware address that they remember
 */
export function sendAdvertisement(
  link: FrameLink,
  address: AddressWords,
  to: { readonly address: AddressWords; readonly mac: MacAddress } | null,
  isRouter: boolean,
  override: boolean,
): void {
  const flags =
    (isRouter ? NDP_ROUTER : 0) | (to === null ? 0 : NDP_SOLICITED) | (override ? NDP_OVERRIDE : 0)
  const group = to?.address ?? ALL_NODES
  const mac = to?.mac ?? groupMac(ALL_NODES)
  send(link, address, group, mac, NDP_ADVERTISEMENT, flags, address, NDP_TARGET_MAC)
  link.counters['ndp-advertisements-out']++
}

function send(
  link: FrameLink,
  source: AddressWords,
  destination: AddressWords,
  mac: MacAddress,
  type: number,
  flags: number,
  target: AddressWords,
  option: number,
): void {
  const length = NDP_SIZE + (option === 0 ? 0 : NDP_OPTION_SIZE)
  const mp = link.allocBlock(length)
  if (mp === null) return
  emitNdp(mp.dblk.bytes, mp.rptr, type, flags, target, option, link.mac.high, link.mac.low)
  mp.wptr += length
  sendIcmp6(link, mp, source, destination, mac)
}

/** RFC 4861 §6.3.7: asks all routers to advertise themselves. @param source - our address, null if there is none */
export function sendRouterSolicitation(link: FrameLink, source: AddressWords | null): void {
  const length = ROUTER_SOLICITATION_SIZE + (source === null ? 0 : NDP_OPTION_SIZE)
  const mp = link.allocBlock(length)
  if (mp === null) return
  emitIcmp(mp.dblk.bytes, mp.rptr, ROUTER_SOLICITATION, 0, 0)
  if (source !== null)
    emitNdpMac(mp.dblk.bytes, mp.rptr + ROUTER_SOLICITATION_SIZE, NDP_SOURCE_MAC, link.mac.high, link.mac.low)
  mp.wptr += length
  sendIcmp6(link, mp, source ?? UNSPECIFIED, ALL_ROUTERS, groupMac(ALL_ROUTERS))
  link.counters['ndp-router-solicitations-out']++
}

/** Prepends the IPv6 header, fills in the checksum and sends. @param mp - consumed: the ICMPv6 message, checksum 0 */
function sendIcmp6(
  link: FrameLink,
  mp: UniqueMblk,
  source: AddressWords,
  destination: AddressWords,
  mac: MacAddress,
): void {
  const { bytes } = mp.dblk
  const length = mp.wptr - mp.rptr
  // The link's blocks always have enough headroom.
  mp.rptr -= IPV6_HEADER_SIZE
  const at = mp.rptr
  emitIpv6(bytes, at, 0, length, IPPROTO_ICMPV6, NDP_HOP_LIMIT)
  putIpv6Source(bytes, at, ...source)
  putIpv6Destination(bytes, at, ...destination)
  const pseudo = fold(addressSum6(bytes, at) + IPPROTO_ICMPV6 + length)
  setIcmpChecksum(bytes, at + IPV6_HEADER_SIZE, ~fold(sumMessage(mp, IPV6_HEADER_SIZE, length, pseudo)))
  link.sendControl(mp, mac.high, mac.low, ETHERTYPE_IPV6)
}
