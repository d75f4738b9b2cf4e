/**
 * A broadcast or multicast datagram leaves by its link, and this stack gets a copy as if from that link: of every
 * broadcast (RFC 919), and of a datagram to a group that it has joined there (RFC 1112 §6.1).
 */
import { dupmsg, freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { UD_GROUP_LOCAL, UD_GROUP_NO_LOOP } from '../../../transport/unitdata.ts'
import { KIND_BROADCAST, KIND_JOINED_GROUP } from '../addresses/addresses.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import { lanOrLink } from '../addresses/lan.ts'
import type { Ip } from '../ip.ts'
import { DEST_KIND } from '../routing/destinations.ts'
import { transmitUnfiltered } from './transmit.ts'

/** @param mp - consumed: the packet that `ip.request` describes, past the filter; @param size - its bytes */
export function transmitNonUnicast(ip: Ip, link: IpInterface, mp: Mblk, size: number): void {
  const out = lanOrLink(ip, link)
  const { destinations, loopback, request } = ip
  const { family, flags, mtu, remote0, remote1, remote2, remote3 } = request
  // Make no extra copy on the loopback, where a sent datagram is received anyway.
  if ((flags & UD_GROUP_NO_LOOP) === 0 && !out.loopback && loopback !== null) {
    const at = destinations.find(remote0, remote1, remote2, remote3, out.index)
    const kind = destinations.table[at + DEST_KIND]
    if (kind === KIND_JOINED_GROUP || kind === KIND_BROADCAST) loopBack(ip, loopback, out, mp, family, size)
  }
  if ((flags & UD_GROUP_LOCAL) !== 0 && !out.loopback) freemsg(mp)
  else if (out === ip.lan) flood(ip, mp, family, size, mtu)
  else transmitUnfiltered(ip, out, mp, family, size, mtu)
}

/** Sends a copy on each link of the LAN. @param mp - consumed */
function flood(ip: Ip, mp: Mblk, family: number, size: number, mtu: number): void {
  for (const link of ip.interfaces) {
    if (link === null || link === ip.lan || !link.up || lanOrLink(ip, link) !== ip.lan) continue
    const copy = dupmsg(mp)
    if (copy === null) ip.counters['no-buffers']++
    else transmitUnfiltered(ip, link, copy, family, size, Math.min(mtu, link.mtuOf(family)))
  }
  freemsg(mp)
}

/** @param mp - borrowed */
function loopBack(
  ip: Ip,
  loopback: IpInterface,
  out: IpInterface,
  mp: Mblk,
  family: number,
  size: number,
): void {
  const copy = dupmsg(mp)
  if (copy === null) {
    ip.counters['no-buffers']++
    return
  }
  copy.nextHop = out.index
  transmitUnfiltered(ip, loopback, copy, family, size, loopback.mtu)
}

/**
 * The interface on which a packet counts as received. For a copy looped back by {@link transmitNonUnicast}, that is the
 * outgoing link.
 */
export function arrivalInterface(ip: Ip, from: IpInterface, mp: Mblk): IpInterface {
  return from.loopback && mp.nextHop > 0 ? (ip.interfaces[mp.nextHop] ?? from) : lanOrLink(ip, from)
}
