/**
 * A datagram to a multicast group leaves by its link, and is looped back to this stack's members of the group on that
 * link (RFC 1112 §6.1).
 */
import { dupmsg, freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { UD_GROUP_NO_LOOP, UD_GROUP_STAYS } from '../../../transport/unitdata.ts'
import { KIND_JOINED_GROUP } from '../addresses/addresses.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import type { Ip } from '../ip.ts'
import { DEST_KIND } from '../routing/destinations.ts'
import { transmit } from './transmit.ts'

/** @param mp - consumed: the packet that `ip.request` describes; @param size - its bytes */
export function transmitToGroup(ip: Ip, out: IpInterface, mp: Mblk, size: number): void {
  const { destinations, loopback, request } = ip
  const { family, flags, mtu, remote0, remote1, remote2, remote3 } = request
  // Make no extra copy on the loopback, where a sent datagram is received anyway.
  if ((flags & UD_GROUP_NO_LOOP) === 0 && !out.loopback && loopback !== null) {
    const at = destinations.find(remote0, remote1, remote2, remote3, out.index)
    if (destinations.table[at + DEST_KIND] === KIND_JOINED_GROUP)
      loopBack(ip, loopback, out, mp, family, size)
  }
  if ((flags & UD_GROUP_STAYS) !== 0 && !out.loopback) freemsg(mp)
  else transmit(ip, out, mp, family, size, mtu)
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
  transmit(ip, loopback, copy, family, size, loopback.mtu)
}

/**
 * The interface on which a packet counts as received. For a copy looped back by {@link transmitToGroup}, that is the
 * outgoing link.
 */
export function cameBy(ip: Ip, from: IpInterface, mp: Mblk): IpInterface {
  return from.loopback && mp.nextHop > 0 ? (ip.interfaces[mp.nextHop] ?? from) : from
}
