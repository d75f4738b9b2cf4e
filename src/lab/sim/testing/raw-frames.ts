/** Builds and reads the Ethernet frames between the two nodes of a rule. */
import * as wire from '../../../stack/base/wire.ts'
import { parseHeaders, pseudoSum, withChecksum, wrap } from './raw-packets.ts'

const TYPE_OFFSET = 12
/** Offsets in an ARP frame. */
const [ARP_OPERATION, ARP_SENDER, ARP_SENDER_IP, ARP_TARGET_IP, ARP_END] = [21, 22, 28, 38, 42]
const [SOLICITATION, ADVERTISEMENT] = [135, 136]
/** The ICMPv6 types of multicast listener discovery and neighbour discovery. */
const LINK_TYPES = [130, 131, 132, 133, 134, SOLICITATION, ADVERTISEMENT, 143]

/** The MAC address of the first or the second node. */
export const macOf = (index: number): Buffer => Buffer.of(2, 0, 0, 0, 0, index + 1)

export function wrapInFrame(packet: Buffer, to: Buffer, from: Buffer): Buffer {
  const type = packet[0]! >> 4 === 4 ? wire.ETHERTYPE_IPV4 : wire.ETHERTYPE_IPV6
  return Buffer.concat([to, from, Buffer.of(type >> 8, type), packet])
}

/** @returns the frame's IP packet; null for ARP, NDP and MLD, which the link sends for itself */
export function unwrapFrame(frame: Buffer): Buffer | null {
  if (frame.readUInt16BE(TYPE_OFFSET) === wire.ETHERTYPE_ARP) return null
  const packet = frame.subarray(wire.ETHERNET_HEADER_SIZE)
  const { family, icmpType } = parseHeaders(packet)
  return family === 6 && LINK_TYPES.includes(icmpType) ? null : packet
}

/**
 * Answers a request for a neighbour's MAC address, as a proxy does (RFC 1027, RFC 4861 §7.2.8).
 * @returns the address that was asked for, and the answer; null for any other frame, such as a probe for duplicates
 */
export function proxyReply(frame: Buffer, mac: Buffer): { target: Buffer; answer: Buffer } | null {
  const requester = frame.subarray(6, TYPE_OFFSET)
  if (frame.readUInt16BE(TYPE_OFFSET) === wire.ETHERTYPE_ARP) {
    const [sender, target] = [ARP_SENDER_IP, ARP_TARGET_IP].map(at => frame.subarray(at, at + 4))
    if (frame[ARP_OPERATION] !== 1 || !sender!.some(Boolean) || sender!.equals(target!)) return null
    const fixed = frame.subarray(TYPE_OFFSET, ARP_OPERATION)
    const parts = [
      requester,
      mac,
      fixed,
      Buffer.of(2),
      mac,
      target!,
      frame.subarray(ARP_SENDER, ARP_SENDER_IP + 4),
    ]
    return { target: target!, answer: Buffer.concat(parts, ARP_END) }
  }
  const packet = frame.subarray(wire.ETHERNET_HEADER_SIZE)
  const { icmpType, sourceAt, destinationAt, transportAt } = parseHeaders(packet)
  const sender = packet.subarray(sourceAt, destinationAt)
  if (icmpType !== SOLICITATION || !sender.some(Boolean)) return null
  const target = packet.subarray(transportAt + 8, transportAt + 24)
  // The flags are "solicited" and "override", and the option is the target's link-layer address.
  const body = Buffer.concat([Buffer.of(ADVERTISEMENT, 0, 0, 0, 0x60, 0, 0, 0), target, Buffer.of(2, 1), mac])
  const envelope = { source: target, destination: sender, protocol: wire.IPPROTO_ICMPV6, ports: null }
  const reply = wrap(envelope, withChecksum(body, 2, pseudoSum(envelope, body.length)))
  return { target, answer: wrapInFrame(reply, requester, mac) }
}
