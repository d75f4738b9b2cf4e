/** Neighbour solicitations and advertisements from the link: RFC 4861 §7.1 and §7.2, RFC 4862 §5.4. */
import type { AddressWords } from '../../base/address/address.ts'
import { sameWords } from '../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { i32, u16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import { IPPROTO_ICMPV6, IPV6_HEADER_SIZE, NDP_ADVERTISEMENT, NDP_SOLICITATION } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_VALID } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { icmpCode, icmpType } from '../wire/icmp.ts'
import {
  addressSum6,
  ipv6DestinationWord,
  ipv6HopLimit,
  ipv6NextHeader,
  ipv6PayloadLength,
  ipv6SourceWord,
} from '../wire/ipv6.ts'
import {
  findNdpMac,
  NDP_HOP_LIMIT,
  NDP_OVERRIDE,
  NDP_ROUTER,
  NDP_SIZE,
  NDP_SOLICITED,
  NDP_SOURCE_MAC,
  NDP_TARGET_MAC,
  ndpFlags,
  ndpTargetWord,
} from '../wire/ndp.ts'
import { ADVERTISEMENT_SIZE, ROUTER_ADVERTISEMENT, readAdvertisement } from '../wire/router.ts'
import type { Ether } from './ether.ts'
import { ALL_NODES, sendAdvertisement } from './ndp-send.ts'
import { solicitedNode } from './solicited-node.ts'

/** Whether an IPv6 packet belongs to neighbour discovery. @param mp - borrowed; the IPv6 header contiguous */
export function isNdp(mp: Mblk): boolean {
  const { bytes, rptr } = mp
  if (ipv6NextHeader(bytes, rptr) !== IPPROTO_ICMPV6 || mp.wptr - rptr <= IPV6_HEADER_SIZE) return false
  const type = icmpType(bytes, rptr + IPV6_HEADER_SIZE)
  return type >= ROUTER_ADVERTISEMENT && type <= NDP_ADVERTISEMENT
}

/** @param mp - consumed: a packet for which {@link isNdp} is true @param high - with `low`, the source MAC address */
export function ndpInput(ether: Ether, mp: Mblk, high: number, low: number): void {
  const pulledUp = pullupmsg(mp, -1)
  if (pulledUp === null) {
    ether.counters['no-buffers']++
    return
  }
  const { bytes, rptr } = pulledUp
  const type = icmpType(bytes, rptr + IPV6_HEADER_SIZE)
  const end = checkNdp(pulledUp, type === ROUTER_ADVERTISEMENT ? ADVERTISEMENT_SIZE : NDP_SIZE)
  if (end < 0) return ether.drop(pulledUp, 'ndp-malformed')
  if (ether.ip.runtime.watcher !== null) notifyWatcher(ether, pulledUp, type)
  if (type === ROUTER_ADVERTISEMENT) onRouterAdvertisement(ether, pulledUp, end)
  else if (ndpTargetWord(bytes, rptr + IPV6_HEADER_SIZE, 0) >>> 24 === 0xff) ether.counters['ndp-malformed']++
  else if (type === NDP_SOLICITATION) onSolicitation(ether, pulledUp, end, high, low)
  else onAdvertisement(ether, pulledUp, end, high, low)
  freemsg(pulledUp)
}

function notifyWatcher(ether: Ether, mp: Mblk, type: number): void {
  const { bytes, rptr } = mp
  const target = (word: 0 | 1 | 2 | 3): number => ndpTargetWord(bytes, rptr + IPV6_HEADER_SIZE, word)
  const isToGroup = ipv6DestinationWord(bytes, rptr, 0) >>> 24 === 0xff
  if (
    type === ROUTER_ADVERTISEMENT ||
    !isToGroup ||
    ether.isOwnOrNeighbour(target(0), target(1), target(2), target(3))
  )
    ether.tapControl(mp, false)
}

/** Handles a router advertisement (RFC 4861 §6.1.2 and §6.3.4). */
function onRouterAdvertisement(ether: Ether, mp: Mblk, end: number): void {
  const { bytes, rptr } = mp
  const router = sourceOf(mp)
  const advertisement = readAdvertisement(bytes, rptr + IPV6_HEADER_SIZE, end)
  if (advertisement === null || router[0] !== LINK_LOCAL_WORD) {
    ether.counters['ndp-malformed']++
    return
  }
  ether.counters['ndp-router-advertisements-in']++
  if (ether.slaac === null) return
  // The frame's source need not be the address at which the router receives, so only the option counts.
  const { mac } = advertisement
  if (mac === null) ether.onUnsolicited(router)
  else ether.neighbours.onUnsolicited(...router, mac.high, mac.low, true, ether.now)
  if (ether.link !== null) ether.slaac.onAdvertisement(router, advertisement, ether.ip.now())
}

/**
 * Validates a message (RFC 4861 §6.1, §7.1).
 * @param minBytes - minimum message size in bytes
 * @returns its end offset, or -1 if it is invalid
 */
function checkNdp(mp: Mblk, minBytes: number): number {
  const { bytes, rptr } = mp
  const length = ipv6PayloadLength(bytes, rptr)
  const at = rptr + IPV6_HEADER_SIZE
  if (length < minBytes || IPV6_HEADER_SIZE + length > messageBytes(mp)) return -1
  if (ipv6HopLimit(bytes, rptr) !== NDP_HOP_LIMIT || icmpCode(bytes, at) !== 0) return -1
  if ((mp.offload & OFFLOAD_CSUM_VALID) === 0) {
    const pseudo = fold(addressSum6(bytes, rptr) + IPPROTO_ICMPV6 + length)
    if (fold(sumMessage(mp, IPV6_HEADER_SIZE, length, pseudo)) !== 0xffff) return -1
  }
  return at + length
}

const sourceOf = ({ bytes, rptr }: Mblk): AddressWords => [
  ipv6SourceWord(bytes, rptr, 0),
  ipv6SourceWord(bytes, rptr, 1),
  ipv6SourceWord(bytes, rptr, 2),
  ipv6SourceWord(bytes, rptr, 3),
]

const destinationOf = ({ bytes, rptr }: Mblk): AddressWords => [
  ipv6DestinationWord(bytes, rptr, 0),
  ipv6DestinationWord(bytes, rptr, 1),
  ipv6DestinationWord(bytes, rptr, 2),
  ipv6DestinationWord(bytes, rptr, 3),
]

/** Whether an IPv6 packet is for one of this link's addresses. @param mp - borrowed; the header contiguous */
export const isToOwnAddress = ({ claims }: Ether, mp: Mblk): boolean =>
  claims.find(...destinationOf(mp)) !== null

/** A neighbour asks for a hardware address, or whether an address is free. */
function onSolicitation(ether: Ether, mp: Mblk, end: number, high: number, low: number): void {
  const { bytes, rptr } = mp
  const at = rptr + IPV6_HEADER_SIZE
  const macAt = findNdpMac(bytes, at, end, NDP_SOURCE_MAC)
  const source = sourceOf(mp)
  const isProbe = (source[0] | source[1] | source[2] | source[3]) === 0
  const target = targetOf(mp)
  const to = destinationOf(mp)
  const toSolicitedNode = sameWords(to, solicitedNode(target))
  if (macAt < 0 || source[0] >>> 24 === 0xff || (isProbe && (macAt > 0 || !toSolicitedNode))) {
    ether.counters['ndp-malformed']++
    return
  }
  ether.counters['ndp-solicitations-in']++
  const isForUs =
    toSolicitedNode || sameWords(to, target) || sameWords(to, ALL_NODES) || isToOwnAddress(ether, mp)
  if (!isForUs) return
  const claim = ether.claims.find(...target)
  const isRouter = ether.ip.forwarding
  const isAnycast = isRouter && ether.link !== null && ether.ip.addresses.isAnycast(...target, ether.link)
  if (claim === null && !isAnycast) return
  if (isProbe) {
    if (claim === null) return
    // RFC 4862 §5.4.3: if two hosts probe the same address, both give it up; a host that holds it answers.
    if (claim.phase === 'probing') return ether.claims.onConflict(claim, high, low, ether.now)
    sendAdvertisement(ether, claim.address.words, null, isRouter, true)
    return ether.claims.onProbeAnswered(claim, high, low, ether.now)
  }
  const mac = macAt === 0 ? { high, low } : { high: u16(bytes, macAt), low: i32(bytes, macAt + 2) }
  if (macAt > 0) ether.neighbours.onUnsolicited(...source, mac.high, mac.low, true, ether.now)
  // Neither an address that is still being probed (RFC 4429 §3.3) nor an anycast address (RFC 4861 §7.2.7) may
  // override another host's entry.
  const override = claim !== null && claim.phase !== 'probing'
  sendAdvertisement(ether, target, { address: source, mac }, isRouter, override)
}

function targetOf({ bytes, rptr }: Mblk): AddressWords {
  const at = rptr + IPV6_HEADER_SIZE
  return [
    ndpTargetWord(bytes, at, 0),
    ndpTargetWord(bytes, at, 1),
    ndpTargetWord(bytes, at, 2),
    ndpTargetWord(bytes, at, 3),
  ]
}

/** A neighbour advertises its hardware address. */
function onAdvertisement(ether: Ether, mp: Mblk, end: number, high: number, low: number): void {
  const { bytes, rptr } = mp
  const at = rptr + IPV6_HEADER_SIZE
  const flags = ndpFlags(bytes, at)
  const macAt = findNdpMac(bytes, at, end, NDP_TARGET_MAC)
  const toGroup = ipv6DestinationWord(bytes, rptr, 0) >>> 24 === 0xff
  if (macAt < 0 || (toGroup && (flags & NDP_SOLICITED) !== 0)) {
    ether.counters['ndp-malformed']++
    return
  }
  ether.counters['ndp-advertisements-in']++
  const claim = ether.claims.find(...targetOf(mp))
  if (claim !== null) return ether.claims.onConflict(claim, high, low, ether.now)
  const { neighbours } = ether
  const entry = neighbours.find(
    ndpTargetWord(bytes, at, 0),
    ndpTargetWord(bytes, at, 1),
    ndpTargetWord(bytes, at, 2),
    ndpTargetWord(bytes, at, 3),
  )
  if (entry < 0) return
  neighbours.setRouter(entry, (flags & NDP_ROUTER) !== 0)
  // RFC 4861 §7.2.5: a router that has become a host is no longer a default router.
  if (!neighbours.isRouter(entry)) ether.slaac?.removeRouter(neighbours.address(entry), ether.ip.now())
  const macHigh = macAt === 0 ? neighbours.macHigh(entry) : u16(bytes, macAt)
  const macLow = macAt === 0 ? neighbours.macLow(entry) : i32(bytes, macAt + 2)
  // RFC 4861 §7.2.5: an advertisement without a MAC address cannot complete an incomplete entry.
  if (macAt === 0 && neighbours.isIncomplete(entry)) return
  const isSolicited = (flags & NDP_SOLICITED) !== 0
  neighbours.onAdvertisement(entry, macHigh, macLow, isSolicited, (flags & NDP_OVERRIDE) !== 0, ether.now)
}
