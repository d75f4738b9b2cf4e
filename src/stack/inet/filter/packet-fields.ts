/** Fills in the fields that rules read, and describes them for logs and traces. */
import {
  formatV4Word,
  formatV6Words,
  isMulticastV4,
  isMulticastV6,
  LIMITED_BROADCAST,
} from '../../base/address/address.ts'
import { u16 } from '../../base/bytes.ts'
import {
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_SCTP,
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV6_HEADER_SIZE,
  NH_FRAGMENT,
  TCP_FLAGS,
} from '../../base/wire.ts'
import { ipv4TimeToLive, ipv4TypeOfService } from '../wire/ipv4.ts'
import { ipv6HopLimit, ipv6NextHeader } from '../wire/ipv6.ts'
import {
  F_CT_STATE,
  F_DESTINATION,
  F_DESTINATION_PORT,
  F_DSCP,
  F_ETHER_TYPE,
  F_HOP_LIMIT,
  F_ICMP_CODE,
  F_ICMP_TYPE,
  F_IN_LINK,
  F_LENGTH,
  F_NEXT_HEADER,
  F_NF_PROTOCOL,
  F_OUT_LINK,
  F_PACKET_TYPE,
  F_PAYLOAD_LENGTH,
  F_PROTOCOL,
  F_SOURCE,
  F_SOURCE_PORT,
  F_TCP_FLAGS,
  NF_IPV4,
  NF_IPV6,
  TO_BROADCAST,
  TO_HOST,
  TO_MULTICAST,
} from './fields.ts'
import type { FilteredPacket } from './packet.ts'
import {
  CT_STATE,
  ICMP_TYPE,
  ICMP6_TYPE,
  INTERFACE_NAME,
  PROTOCOL,
  type RuleValueType,
  TCP_FLAG,
} from './rules/value-types.ts'
import { joinWords, valueText } from './rules/values.ts'

/**
 * Fills in all fields except the links and those of connection tracking.
 * @param isReassembled - leave out the fragment header: Linux reassembles for rules that ask for a connection's state
 * @param size - length of the packet, or of the datagram that it stands for
 */
export function loadFields(
  fields: Int32Array,
  packet: FilteredPacket,
  notUnicast: boolean,
  isReassembled: boolean,
  size: number,
): void {
  const { bytes, at, ports, protocol } = packet
  const isV4 = packet.family === 4
  fields[F_NF_PROTOCOL] = isV4 ? NF_IPV4 : NF_IPV6
  fields[F_ETHER_TYPE] = isV4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6
  fields[F_PROTOCOL] = protocol
  fields[F_SOURCE_PORT] = ports >>> 16
  fields[F_DESTINATION_PORT] = ports & 0xffff
  fields[F_TCP_FLAGS] = protocol === IPPROTO_TCP ? bytes[packet.transport + TCP_FLAGS]! : 0
  fields[F_ICMP_TYPE] = ports >>> 24
  fields[F_ICMP_CODE] = (ports >>> 16) & 0xff
  for (let i = 0; i < 3; i++) {
    fields[F_SOURCE + i] = isV4 ? 0 : packet.sourceWord(i)
    fields[F_DESTINATION + i] = isV4 ? 0 : packet.destinationWord(i)
  }
  fields[F_SOURCE + 3] = packet.source
  fields[F_DESTINATION + 3] = packet.destination
  const isGroup = isV4 ? isMulticastV4(packet.destination) : isMulticastV6(fields[F_DESTINATION]!)
  const isBroadcast = notUnicast || (isV4 && packet.destination === LIMITED_BROADCAST)
  fields[F_PACKET_TYPE] = isGroup ? TO_MULTICAST : isBroadcast ? TO_BROADCAST : TO_HOST
  fields[F_LENGTH] = size
  fields[F_PAYLOAD_LENGTH] = size - IPV6_HEADER_SIZE
  fields[F_HOP_LIMIT] = isV4 ? ipv4TimeToLive(bytes, at) : ipv6HopLimit(bytes, at)
  fields[F_DSCP] = isV4 ? ipv4TypeOfService(bytes, at) >> 2 : (u16(bytes, at) >> 6) & 0x3f
  const next = isV4 ? protocol : ipv6NextHeader(bytes, at)
  fields[F_NEXT_HEADER] =
    next === NH_FRAGMENT && isReassembled && !isV4 ? bytes[at + IPV6_HEADER_SIZE]! : next
}

/** One line, as `in eth0 tcp 10.0.0.1:40000 > 10.0.0.2:22 syn, 60 bytes, new`. */
export function fieldsText(fields: Int32Array): string {
  const named = (word: number, type: RuleValueType): string => valueText(BigInt(fields[word]!), type)
  const protocol = fields[F_PROTOCOL]!
  const isV4 = fields[F_NF_PROTOCOL] === NF_IPV4
  const hasPorts = [IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP].includes(protocol)
  const end = (at: number, port: number): string => {
    const [w0 = 0, w1 = 0, w2 = 0, w3 = 0] = fields.subarray(at)
    const address = isV4 ? formatV4Word(w3) : formatV6Words(w0, w1, w2, w3)
    return hasPorts ? `${isV4 ? address : `[${address}]`}:${fields[port]}` : address
  }
  const link = (word: string, at: number): string =>
    fields[at] === 0
      ? ''
      : `${word} ${valueText(joinWords(fields.subarray(at, at + 4)), INTERFACE_NAME).slice(1, -1)} `
  const details: Record<number, string> = {
    [IPPROTO_TCP]: ` ${named(F_TCP_FLAGS, TCP_FLAG).replaceAll(' | ', ',')}`,
    [IPPROTO_ICMP]: ` ${named(F_ICMP_TYPE, ICMP_TYPE)}`,
    [IPPROTO_ICMPV6]: ` ${named(F_ICMP_TYPE, ICMP6_TYPE)}`,
  }
  const links = `${link('in', F_IN_LINK)}${link('out', F_OUT_LINK)}`
  const ends = `${end(F_SOURCE, F_SOURCE_PORT)} > ${end(F_DESTINATION, F_DESTINATION_PORT)}${details[protocol] ?? ''}`
  return `${links}${named(F_PROTOCOL, PROTOCOL)} ${ends}, ${fields[F_LENGTH]} bytes, ${named(F_CT_STATE, CT_STATE)}`
}
