/** Describes a packet for users, from its first bytes. */
import { u16 } from '../../../stack/base/bytes.ts'
import * as wire from '../../../stack/base/wire.ts'
import { dissectArp } from './arp.ts'
import { dissectDhcp } from './dhcp.ts'
import { ARP, NO_PROTOCOL, type PacketHead } from './head.ts'
import {
  type Dissection,
  dissectDns,
  dissectHttp,
  dissectTls,
  type PacketFieldList,
  printable,
} from './payload-dissectors.ts'
import { dissectRpc } from './rpc.ts'

const PROTOCOLS: Readonly<Record<number, string>> = {
  [ARP]: 'arp',
  [wire.IPPROTO_ICMP]: 'icmp',
  [wire.IPPROTO_IGMP]: 'igmp',
  [wire.IPPROTO_TCP]: 'tcp',
  [wire.IPPROTO_UDP]: 'udp',
  [wire.IPPROTO_GRE]: 'gre',
  [wire.IPPROTO_ICMPV6]: 'icmp6',
  [wire.IPPROTO_SCTP]: 'sctp',
}

/** By bit, from the lowest. */
const TCP_FLAG_NAMES = ['FIN', 'SYN', 'RST', 'PSH', 'ACK', 'URG', 'ECE', 'CWR']
const TCP_WINDOW = 14

/** By type, or by type and code. */
const ICMP_NAMES: Readonly<Record<string, string>> = {
  0: 'ping reply',
  3: 'unreachable',
  '3/1': 'host unreachable',
  '3/3': 'port unreachable',
  '3/4': 'packet too big',
  5: 'redirect',
  8: 'ping',
  11: 'time exceeded',
  12: 'parameter problem',
}
const ICMPV6_NAMES: Readonly<Record<string, string>> = {
  1: 'unreachable',
  '1/3': 'host unreachable',
  '1/4': 'port unreachable',
  2: 'packet too big',
  3: 'time exceeded',
  4: 'parameter problem',
  128: 'ping',
  129: 'ping reply',
  130: 'multicast query',
  131: 'multicast report',
  143: 'multicast report',
  133: 'router solicitation',
  134: 'router advertisement',
  135: 'neighbour solicitation',
  136: 'neighbour advertisement',
  137: 'redirect',
}

/** A payload with four printable bytes in a row gets a preview. */
const READABLE = /[ -~]{4}/

export const protocolOf = ({ protocol }: PacketHead): string => PROTOCOLS[protocol] ?? 'ip'

const byteCount = (count: number): string => (count === 1 ? '1 byte' : `${count} bytes`)

export const protocolName = ({ protocol }: PacketHead): string =>
  PROTOCOLS[protocol]?.toUpperCase() ?? `protocol ${protocol}`

/** TCP's window, unscaled. */
export const windowOf = ({ bytes, transportAt }: PacketHead): number => u16(bytes, transportAt + TCP_WINDOW)

export const flagNames = (flags: number): string =>
  TCP_FLAG_NAMES.filter((_, bit) => (flags >> bit) & 1).join(' ')

function dissectTcp(head: PacketHead): Dissection {
  const { flags, sequence, acknowledgment, payloadBytes } = head
  const window = windowOf(head)
  const listedFlags = flags & (wire.SYN | wire.FIN | wire.RST | (flags & wire.SYN ? wire.ACK : 0))
  const parts = [flagNames(listedFlags), payloadBytes > 0 ? `TCP, ${byteCount(payloadBytes)}` : '']
  return {
    summary: parts.filter(part => part !== '').join(', ') || (window === 0 ? 'ACK, window closed' : 'ACK'),
    fields: [
      ['flags', flagNames(flags)],
      ['sequence', String(sequence >>> 0)],
      ['acknowledgment', String(acknowledgment >>> 0)],
      ['window, unscaled', String(window)],
    ],
  }
}

interface Ping {
  readonly isReply: boolean
  readonly id: number
  readonly sequence: number
}

/** @returns null unless the packet is an ICMP echo request or reply */
export function pingOf({ isIcmp, bytes, transportAt, protocol }: PacketHead): Ping | null {
  const [request, reply] = protocol === wire.IPPROTO_ICMP ? [8, 0] : [128, 129]
  const type = bytes[transportAt]
  if (!isIcmp || (type !== request && type !== reply)) return null
  return { isReply: type === reply, id: u16(bytes, transportAt + 4), sequence: u16(bytes, transportAt + 6) }
}

/** The name of an ICMP message. That of a ping ends with its sequence number. */
export function icmpName(head: PacketHead): string {
  const { bytes, transportAt, protocol } = head
  const [type, code] = [bytes[transportAt], bytes[transportAt + 1]]
  const names = protocol === wire.IPPROTO_ICMP ? ICMP_NAMES : ICMPV6_NAMES
  const name = names[`${type}/${code}`] ?? names[`${type}`] ?? `type ${type}`
  const ping = pingOf(head)
  return ping === null ? name : `${name} ${ping.sequence}`
}

function dissectIcmp(head: PacketHead): Dissection {
  const { bytes, transportAt } = head
  return {
    summary: pingOf(head) === null ? `ICMP: ${icmpName(head)}` : icmpName(head),
    fields: [['type and code', `${bytes[transportAt]}, ${bytes[transportAt + 1]}`]],
  }
}

function dissectTransport(head: PacketHead): Dissection {
  if (head.isTcp) return dissectTcp(head)
  if (head.isIcmp) return dissectIcmp(head)
  return { summary: `${protocolName(head)}, ${byteCount(head.payloadBytes)}`, fields: [] }
}

function ipFields(head: PacketHead): PacketFieldList {
  const end = (address: string, port: number): string => (head.hasPorts ? `${address} port ${port}` : address)
  return [
    ['from', end(head.source, head.sourcePort)],
    ['to', end(head.destination, head.destinationPort)],
    ['protocol', `${PROTOCOLS[head.protocol] ?? head.protocol} over IPv${head.version}`],
    ['size', `${byteCount(head.size)}, ${head.payloadBytes} of payload`],
    ['hops left', String(head.hops)],
  ]
}

/** Describes the protocol above TCP or UDP. @returns null if it is not known */
export const dissectApplication = (head: PacketHead, call: PacketHead | null = null): Dissection | null =>
  dissectDns(head) ?? dissectDhcp(head) ?? dissectRpc(head, call) ?? dissectTls(head) ?? dissectHttp(head)

/** @returns null for a whole datagram */
export function fragmentText({ fragmentOffset, hasMoreFragments }: PacketHead): string | null {
  if (fragmentOffset === 0) return hasMoreFragments ? 'first fragment' : null
  return hasMoreFragments ? 'further fragment' : 'last fragment'
}

/** @param call - the packet with the remote procedure call that this one answers */
export function dissect(head: PacketHead, call: PacketHead | null = null): Dissection {
  if (head.protocol === NO_PROTOCOL) return { summary: `no IP packet, ${byteCount(head.size)}`, fields: [] }
  if (head.protocol === ARP) return dissectArp(head)
  const transport = dissectTransport(head)
  const above = dissectApplication(head, call)
  const fields = [...ipFields(head), ...transport.fields, ...(above?.fields ?? [])]
  let { summary } = above ?? transport
  const fragment = fragmentText(head)
  if (fragment !== null) {
    summary += ` (${fragment})`
    fields.push(['fragment', `at byte ${head.fragmentOffset} of datagram ${head.identification}`])
  }
  const preview = printable(head.payload)
  if (READABLE.test(preview)) fields.push(['payload', preview + (head.bytes.length < head.size ? '…' : '')])
  return { summary, fields, step: above?.step }
}
