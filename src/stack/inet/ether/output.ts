/**
 * From an IP packet to a frame: finds the next hop on this link and its hardware address (RFC 1112 §6.4, RFC 2464 §7,
 * RFC 4861 §5.2).
 */
import { isMulticastV4, isMulticastV6, MAPPED_WORD } from '../../base/address/address.ts'
import { MAC_BROADCAST } from '../../base/address/mac.ts'
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6, IPV4_HEADER_SIZE, IPV6_HEADER_SIZE } from '../../base/wire.ts'
import { type Mblk, NEXT_HOP_ALL } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import { findDestination } from '../ip/input/forward.ts'
import { DEST_INTERFACE, nextHopOf } from '../ip/routing/destinations.ts'
import { GROUP4_HIGH, GROUP6_HIGH, group4Low, NEXT_HOP_UNKNOWN } from '../wire/ethernet.ts'
import { ipv4Destination } from '../wire/ipv4.ts'
import { ipv6DestinationWord } from '../wire/ipv6.ts'
import type { Ether } from './ether.ts'
import { markHeld } from './marks.ts'

/** @param mp - consumed: an IP packet, perhaps a GSO packet */
export function packetOutput(ether: Ether, mp: Mblk): void {
  const version = mp.rptr < mp.wptr ? mp.bytes[mp.rptr]! >> 4 : 0
  const headerBytes = version === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
  if (mp.wptr - mp.rptr < headerBytes || (version !== 4 && version !== 6)) return outputChain(ether, mp)
  if (version === 4) output4(ether, mp)
  else output6(ether, mp)
}

/**
 * Reroutes a packet that was queued for a gateway that is now dead.
 * @param mp - consumed if the result is true
 * @returns false if the packet was for the gateway itself, or the other gateways are dead too
 */
export function reroute(ether: Ether, mp: Mblk): boolean {
  const { destinations, interfaces, routes } = ether.ip
  const at = findDestination(ether.ip, mp, mp.bytes[mp.rptr]! >> 4)
  const out = interfaces[destinations.table[at + DEST_INTERFACE]!] ?? null
  const nextHop = nextHopOf(destinations.table, at)
  if (mp.nextHop <= 0 || out === null || routes.isDead(out, nextHop)) return false
  if (out === ether.link && nextHop === mp.nextHop) return false
  mp.nextHop = nextHop
  // If the new route uses another link, drop the packet: it was built for this link's MTU and offloads. Send no error,
  // which would abort connections that have moved to the other link.
  if (out === ether.link) packetOutput(ether, mp)
  else ether.drop(mp, 'waiting-dropped')
  return true
}

/** Finds the next hop of a packet that a module made. Without a route over this link, it is the destination itself. */
function outputByRoute(ether: Ether, mp: Mblk, version: 4 | 6): void {
  const { destinations, interfaces } = ether.ip
  const at = findDestination(ether.ip, mp, version)
  const isHere = interfaces[destinations.table[at + DEST_INTERFACE]!] === ether.link
  mp.nextHop = isHere ? nextHopOf(destinations.table, at) : 0
  const shared = isHere ? null : destinations.sharedAt(at)
  if (shared !== null)
    for (const { route } of shared) if (route.interface === ether.link) mp.nextHop = route.nextHop
  packetOutput(ether, mp)
}

/** Handles a packet whose IP header spans several blocks. */
function outputChain(ether: Ether, mp: Mblk): void {
  if (messageBytes(mp) < IPV4_HEADER_SIZE) return ether.drop(mp, 'packet-malformed')
  const pulledUp = pullupmsg(mp, Math.min(messageBytes(mp), IPV6_HEADER_SIZE))
  if (pulledUp === null) {
    ether.counters['no-buffers']++
    return
  }
  const version = pulledUp.bytes[pulledUp.rptr]! >> 4
  if (version === 4) output4(ether, pulledUp)
  else if (version === 6 && pulledUp.wptr - pulledUp.rptr >= IPV6_HEADER_SIZE) output6(ether, pulledUp)
  else ether.drop(pulledUp, 'packet-malformed')
}

function output4(ether: Ether, mp: Mblk): void {
  const { nextHop } = mp
  if (nextHop === NEXT_HOP_ALL) return ether.send(mp, MAC_BROADCAST.high, MAC_BROADCAST.low, ETHERTYPE_IPV4)
  if (nextHop === NEXT_HOP_UNKNOWN) return outputByRoute(ether, mp, 4)
  const destination = ipv4Destination(mp.bytes, mp.rptr)
  if (isMulticastV4(destination)) return ether.send(mp, GROUP4_HIGH, group4Low(destination), ETHERTYPE_IPV4)
  if (nextHop === 0) return sendTo(ether, mp, 0, 0, MAPPED_WORD, destination, ETHERTYPE_IPV4)
  // The gateway may have an IPv6 address (RFC 8950).
  const { words } = ether.ip.routes.gateways
  const at = 4 * nextHop
  sendTo(ether, mp, words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!, ETHERTYPE_IPV4)
}

function output6(ether: Ether, mp: Mblk): void {
  const { bytes, rptr, nextHop } = mp
  if (nextHop > 0) {
    const { words } = ether.ip.routes.gateways
    const at = 4 * nextHop
    return sendTo(ether, mp, words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!, ETHERTYPE_IPV6)
  }
  if (nextHop === NEXT_HOP_UNKNOWN) return outputByRoute(ether, mp, 6)
  const w0 = ipv6DestinationWord(bytes, rptr, 0)
  const w3 = ipv6DestinationWord(bytes, rptr, 3)
  if (isMulticastV6(w0)) return ether.send(mp, GROUP6_HIGH, w3, ETHERTYPE_IPV6)
  const w1 = ipv6DestinationWord(bytes, rptr, 1)
  sendTo(ether, mp, w0, w1, ipv6DestinationWord(bytes, rptr, 2), w3, ETHERTYPE_IPV6)
}

/** Sends a packet to a neighbour, or queues it until the neighbour's MAC address is resolved. */
function sendTo(ether: Ether, mp: Mblk, w0: number, w1: number, w2: number, w3: number, type: number): void {
  const { neighbours } = ether
  let entry = neighbours.find(w0, w1, w2, w3)
  if (entry >= 0 && neighbours.use(entry, mp.nextHop > 0 && ether.ip.routes.hasFallback(mp.nextHop)))
    return ether.send(mp, neighbours.macHigh(entry), neighbours.macLow(entry), type)
  const isNew = entry < 0
  if (isNew) entry = neighbours.add(w0, w1, w2, w3, ether.now)
  markHeld(ether, entry)
  const dropped = ether.waiting.add(entry, mp)
  ether.counters['waiting-dropped'] += dropped
  if (dropped > 0) ether.overflows.set(entry, dropped + (ether.overflows.get(entry) ?? 0))
  // Solicit last, because this module may be removed while the solicitation is sent.
  if (isNew) neighbours.resolve(entry)
}
