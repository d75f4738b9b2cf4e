/** Recognizes the packet that another one answers, by the fields that the answer repeats. */
import { i32, u16 } from '../../../stack/base/bytes.ts'
import * as wire from '../../../stack/base/wire.ts'
import { isArpReply } from './arp.ts'
import { dhcpIdOf, isDhcpReply, isDhcpRequest } from './dhcp.ts'
import { ARP, PacketHead } from './head.ts'
import { DNS_PORT } from './payload-dissectors.ts'

/** Types of ICMP and ICMPv6: each echo reply with its request, and the errors, which quote a packet. */
const ICMP = { echo: 8, echoReply: 0, errors: [3, 5, 11, 12] }
const ICMPV6 = { echo: 128, echoReply: 129, errors: [1, 2, 3, 4] }
/** Bytes after the IP header that every error quotes (RFC 792). */
const QUOTED_BYTES = 8
const IPV6_ADDRESS_BYTES = 16

export interface Reply {
  /** Words that lead from the reply to the packet. */
  readonly verb: string
  /** True if the packet has the same ends as the reply. */
  readonly hasSameEnds: boolean
  answers(packet: PacketHead): boolean
}

const icmpType = (head: PacketHead): number => (head.isIcmp ? head.bytes[head.transportAt]! : -1)

const typesOf = (head: PacketHead): typeof ICMP => (head.protocol === wire.IPPROTO_ICMP ? ICMP : ICMPV6)

export const isPing = (head: PacketHead): boolean => icmpType(head) === typesOf(head).echo

/** True for ARP and neighbour discovery. */
export const isNeighbourDiscovery = (head: PacketHead): boolean =>
  head.protocol === ARP ||
  (head.protocol === wire.IPPROTO_ICMPV6 &&
    (icmpType(head) === wire.NDP_SOLICITATION || icmpType(head) === wire.NDP_ADVERTISEMENT))

const hasSamePrefix = (a: Uint8Array, b: Uint8Array, count: number): boolean =>
  a.length >= count && a.subarray(0, count).every((byte, at) => byte === b[at])

const replyMatcher = (answers: Reply['answers'], hasSameEnds = true): Reply => ({
  verb: 'answers',
  hasSameEnds,
  answers,
})

function tcpReply(head: PacketHead): Reply | null {
  const { flags, acknowledgment, sequence } = head
  const isAcknowledged = (packet: PacketHead): boolean =>
    packet.sequenceCount > 0 && ((packet.sequence + packet.sequenceCount) | 0) === acknowledgment
  // RFC 9293 §3.10.7.1: a reset takes its sequence number from the segment, or else acknowledges it.
  if (flags & wire.RST)
    return flags & wire.ACK
      ? replyMatcher(packet => (packet.flags & wire.SYN) !== 0 && isAcknowledged(packet))
      : replyMatcher(packet => packet.acknowledgment === sequence)
  if (flags & wire.SYN) return flags & wire.ACK ? replyMatcher(isAcknowledged) : null
  return head.isBareAck ? { ...replyMatcher(isAcknowledged), verb: 'acknowledges' } : null
}

function icmpReply(head: PacketHead): Reply | null {
  const { echoReply, errors } = typesOf(head)
  const type = icmpType(head)
  const numberOf = (one: PacketHead): number => i32(one.bytes, one.transportAt + 4)
  if (type === echoReply)
    return replyMatcher(
      packet => isPing(packet) && packet.source === head.destination && numberOf(packet) === numberOf(head),
      false,
    )
  if (isNeighbourDiscovery(head) && type === wire.NDP_ADVERTISEMENT)
    return replyMatcher(
      packet =>
        icmpType(packet) === wire.NDP_SOLICITATION &&
        packet.source === head.destination &&
        hasSamePrefix(packet.payload, head.payload, IPV6_ADDRESS_BYTES),
      false,
    )
  if (!errors.includes(type)) return null
  const quoted = new PacketHead(head.payload, head.payloadBytes)
  const transportOf = (one: PacketHead): Uint8Array => one.bytes.subarray(one.transportAt)
  const answers = (packet: PacketHead): boolean =>
    packet.identification === quoted.identification &&
    packet.source === quoted.source &&
    packet.destination === quoted.destination &&
    hasSamePrefix(transportOf(quoted), transportOf(packet), QUOTED_BYTES)
  return { verb: 'reports', hasSameEnds: false, answers }
}

/** @returns null unless the packet is a reply of ARP, ICMP, TCP, DHCP or DNS */
export function parseReply(head: PacketHead): Reply | null {
  if (head.isTcp) return tcpReply(head)
  if (head.isIcmp) return icmpReply(head)
  if (head.protocol === ARP) return isArpReply(head) ? replyMatcher(packet => !isArpReply(packet)) : null
  if (isDhcpReply(head))
    return replyMatcher(packet => isDhcpRequest(packet) && dhcpIdOf(packet) === dhcpIdOf(head), false)
  if (head.sourcePort !== DNS_PORT) return null
  return replyMatcher(packet => u16(packet.payload, 0) === u16(head.payload, 0))
}
