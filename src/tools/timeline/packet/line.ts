/** A packet in one line, as tcpdump prints it. The line is printable text, whatever the packet's bytes are. */
import { formatMac } from '../../../stack/base/address/mac.ts'
import { i32, u16 } from '../../../stack/base/bytes.ts'
import * as wire from '../../../stack/base/wire.ts'
import { dissectArp } from './arp.ts'
import { dissectApplication, flagNames, fragmentText, icmpName, protocolName, windowOf } from './dissect.ts'
import { ARP, NO_PROTOCOL, PacketHead } from './head.ts'

/** Bytes of a packet that the decoders get. Their work grows with it. */
const DECODED_BYTES_MAX = 512
const ETHERTYPE_AT = 12
/** The types of the tags of 802.1Q and 802.1ad. */
const VLAN_TYPES = [0x8100, 0x88a8]
const VLAN_TAG_SIZE = 4
const VLAN_TAGS_MAX = 2
const DECODED_TYPES = [wire.ETHERTYPE_IPV4, wire.ETHERTYPE_IPV6, wire.ETHERTYPE_ARP]
const IPV4_LENGTH = 2
const IPV6_PAYLOAD_LENGTH = 4
const UDP_LENGTH = 4

/** @param size - of the whole frame, of which `bytes` may be only the beginning */
export function frameLine(bytes: Uint8Array, size: number): string {
  let at = ETHERTYPE_AT
  let tags = ''
  for (let i = 0; i < VLAN_TAGS_MAX && VLAN_TYPES.includes(u16(bytes, at)); i++, at += VLAN_TAG_SIZE)
    tags += `vlan ${u16(bytes, at + 2) & 0xfff} `
  if (bytes.length < at + 2)
    return `Ethernet, length ${size} ${describeTruncation('Ethernet header', bytes, size)}`
  const type = u16(bytes, at)
  if (DECODED_TYPES.includes(type)) return tags + packetLine(bytes.subarray(at + 2), size - at - 2)
  const [to, from] = [0, 6].map(start => formatMac(u16(bytes, start), i32(bytes, start + 2)))
  return `${tags}${from} > ${to} Ethernet type 0x${type.toString(16).padStart(4, '0')}, length ${size}`
}

/**
 * Describes an IP packet or an ARP message. As in tcpdump, `length` counts the payload of TCP and UDP, and else the
 * payload of IP.
 * @param size - of the whole packet, of which `bytes` may be only the beginning
 */
export function packetLine(bytes: Uint8Array, size: number): string {
  const stated = statedSize(bytes) ?? size
  // Bytes beyond the stated size are the link's padding.
  const ipSize = Math.min(stated, size)
  const head = new PacketHead(bytes.subarray(0, Math.min(ipSize, DECODED_BYTES_MAX)), ipSize)
  if (head.protocol === ARP) return `${dissectArp(head).summary}, length ${size}`
  if (head.protocol === NO_PROTOCOL) return `not a valid IP packet, length ${size}`
  const flaw = stated > size ? `[malformed: ${stated - size} bytes are missing]` : transportProblem(head)
  const fragment = fragmentText(head)
  const above = flaw === null ? dissectApplication(head) : null
  const length = head.hasPorts ? head.payloadBytes : Math.max(0, head.size - head.transportAt)
  return [
    `${formatEndpoint(head, head.source, head.sourcePort)} > ${formatEndpoint(head, head.destination, head.destinationPort)}`,
    `${protocolName(head)}${formatTransport(head)}, length ${length}`,
    fragment && `(${fragment} of ${head.identification}, offset ${head.fragmentOffset})`,
    above && `(${above.summary})`,
    flaw,
  ]
    .filter(Boolean)
    .join(' ')
}

/** The size that the IP header gives. A GSO packet of more than 64 KiB gives none. */
function statedSize(bytes: Uint8Array): number | null {
  const version = bytes[0]! >> 4
  if (version === 4) return u16(bytes, IPV4_LENGTH) || null
  if (version !== 6) return null
  const payload = u16(bytes, IPV6_PAYLOAD_LENGTH)
  return payload === 0 ? null : wire.IPV6_HEADER_SIZE + payload
}

function formatEndpoint({ hasPorts, version }: PacketHead, address: string, port: number): string {
  if (!hasPorts) return address
  return version === 6 ? `[${address}]:${port}` : `${address}:${port}`
}

function formatTransport(head: PacketHead): string {
  if (head.isIcmp) return ` ${icmpName(head)}`
  if (!head.isTcp) return ''
  const ack = head.flags & wire.ACK ? ` ack ${head.acknowledgment >>> 0}` : ''
  return ` [${flagNames(head.flags)}] seq ${head.sequence >>> 0}${ack} win ${windowOf(head)}`
}

function transportProblem(head: PacketHead): string | null {
  const { bytes, size, transportAt, payloadAt } = head
  if (head.lacksTransport) return describeTruncation(`${protocolName(head)} header`, bytes, size)
  if (head.isTcp) {
    const headerSize = (bytes[transportAt + wire.TCP_DATA_OFFSET]! >> 4) * 4
    const isValid = headerSize >= wire.TCP_HEADER_SIZE && payloadAt <= size
    return isValid ? null : `[malformed: TCP header of ${headerSize} bytes]`
  }
  if (!head.hasPorts || head.hasMoreFragments) return null
  const length = u16(bytes, transportAt + UDP_LENGTH)
  return length === size - transportAt ? null : `[malformed: UDP length ${length}]`
}

/** Says why a header is incomplete: the capture has kept too few bytes, or the packet had too few. */
const describeTruncation = (header: string, bytes: Uint8Array, size: number): string =>
  bytes.length < size ? `[cut off before the end of the ${header}]` : `[malformed: incomplete ${header}]`
