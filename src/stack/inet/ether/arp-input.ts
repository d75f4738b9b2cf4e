/** Handles ARP messages received from the link: RFC 826, RFC 5227. */
import { isLoopbackV4, isMulticastV4, LIMITED_BROADCAST, MAPPED_WORD } from '../../base/address/address.ts'
import { isGroupMac } from '../../base/address/mac.ts'
import { ARP_REPLY, ARP_REQUEST } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import {
  ARP_SIZE,
  arpOperation,
  arpSender,
  arpSenderHigh,
  arpSenderLow,
  arpTarget,
  isArp,
} from '../wire/arp.ts'
import { sendArpReply } from './arp-send.ts'
import type { Ether } from './ether.ts'

/** @param mp - consumed: the message after the Ethernet header @param toUs - the frame was unicast to us */
export function arpInput(ether: Ether, mp: Mblk, toUs: boolean): void {
  if (messageBytes(mp) < ARP_SIZE) return ether.drop(mp, 'arp-malformed')
  const pulledUp = pullupmsg(mp, ARP_SIZE)
  if (pulledUp === null) {
    ether.counters['no-buffers']++
    return
  }
  const { bytes, rptr } = pulledUp
  if (!isArp(bytes, rptr, pulledUp.wptr - rptr) || !isFromHost(pulledUp))
    return ether.drop(pulledUp, 'arp-malformed')
  if (ether.ip.runtime.watcher !== null) notifyWatcher(ether, pulledUp)
  handle(ether, pulledUp, toUs)
  freemsg(pulledUp)
}

function isFromHost({ bytes, rptr }: Mblk): boolean {
  const sender = arpSender(bytes, rptr)
  if (sender === LIMITED_BROADCAST || isMulticastV4(sender) || isLoopbackV4(sender)) return false
  return !isGroupMac(arpSenderHigh(bytes, rptr))
}

function notifyWatcher(ether: Ether, mp: Mblk): void {
  const sender = arpSender(mp.bytes, mp.rptr)
  const target = arpTarget(mp.bytes, mp.rptr)
  const isClaim = sender === 0 || sender === target
  if (!isClaim || ether.isOwnOrNeighbour(0, 0, MAPPED_WORD, target)) ether.tapControl(mp, false)
}

function handle(ether: Ether, { bytes, rptr }: Mblk, toUs: boolean): void {
  const operation = arpOperation(bytes, rptr)
  const high = arpSenderHigh(bytes, rptr)
  const low = arpSenderLow(bytes, rptr)
  const sender = arpSender(bytes, rptr)
  const target = arpTarget(bytes, rptr)
  ether.counters[operation === ARP_REQUEST ? 'arp-requests-in' : 'arp-replies-in']++
  const { claims } = ether
  const mine = claims.find(0, 0, MAPPED_WORD, sender)
  if (mine !== null) return claims.onConflict(mine, high, low, ether.now)
  const targetClaim = claims.find(0, 0, MAPPED_WORD, target)
  // RFC 5227 §2.1.1: if two hosts probe for the same address, both give it up.
  if (sender === 0 && targetClaim?.phase === 'probing')
    return claims.onConflict(targetClaim, high, low, ether.now)
  if (sender !== 0) learn(ether, sender, high, low, operation === ARP_REPLY && toUs, targetClaim !== null)
  if (operation === ARP_REQUEST && targetClaim !== null) sendArpReply(ether, target, sender, high, low)
}

/** RFC 826: a known sender is updated; an unknown one is added if its message is addressed to us. */
function learn(
  ether: Ether,
  sender: number,
  high: number,
  low: number,
  isReply: boolean,
  toUs: boolean,
): void {
  const { neighbours, now } = ether
  const entry = isReply ? neighbours.find(0, 0, MAPPED_WORD, sender) : -1
  if (entry >= 0) neighbours.onAdvertisement(entry, high, low, true, true, now)
  else neighbours.onUnsolicited(0, 0, MAPPED_WORD, sender, high, low, toUs && !isReply, now)
}
