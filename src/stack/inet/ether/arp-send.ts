/** Builds and sends ARP messages: RFC 826, RFC 5227. */
import type { MacAddress } from '../../base/address/mac.ts'
import { ARP_REPLY, ARP_REQUEST, ETHERTYPE_ARP } from '../../base/wire.ts'
import { ARP_SIZE, emitArp } from '../wire/arp.ts'
import type { FrameLink } from './frame-link.ts'

/**
 * Asks for the hardware address of `target`.
 * @param sender - our IP address; 0 for a probe, which must not reveal our address; equal to `target` for an
 * announcement
 * @param to - the destination's hardware address
 */
export function sendArpRequest(link: FrameLink, sender: number, target: number, to: MacAddress): void {
  const mp = link.allocBlock(ARP_SIZE)
  if (mp === null) return
  emitArp(mp.dblk.bytes, mp.rptr, ARP_REQUEST, link.mac.high, link.mac.low, sender, 0, 0, target)
  mp.wptr += ARP_SIZE
  link.counters['arp-requests-out']++
  link.sendControl(mp, to.high, to.low, ETHERTYPE_ARP)
}

/**
 * Replies that `sender` is ours. @param target - the requester's IP address; the next parameters are its hardware
 * address
 */
export function sendArpReply(
  link: FrameLink,
  sender: number,
  target: number,
  high: number,
  low: number,
): void {
  const mp = link.allocBlock(ARP_SIZE)
  if (mp === null) return
  emitArp(mp.dblk.bytes, mp.rptr, ARP_REPLY, link.mac.high, link.mac.low, sender, high, low, target)
  mp.wptr += ARP_SIZE
  link.counters['arp-replies-out']++
  link.sendControl(mp, high, low, ETHERTYPE_ARP)
}
