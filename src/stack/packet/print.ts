/** Formats a packet for `console.log`. The first line is in the style of tcpdump. */
import { formatAddress, type IpAddress } from '../base/address/address.ts'
import { formatMac } from '../base/address/mac.ts'
import * as wire from '../base/wire.ts'
import * as ethernet from '../inet/wire/ethernet.ts'
import { type BorrowedMblk, OFFLOAD_CSUM_NEEDED } from '../streams/mblk/mblk.ts'
import { presentPayloadBytes } from './payload.ts'
import type { PacketWriter } from './writer.ts'

const BYTES_SHOWN_MAX = 24
/** The letters of TCP's flags, from the lowest bit. */
const FLAG_LETTERS = 'FSRP.UEW'
const ICMP_NAMES: Readonly<Record<number, Readonly<Record<number, string>>>> = {
  4: { 0: 'echo reply', 3: 'unreachable', 8: 'echo request', 11: 'time exceeded' },
  6: {
    1: 'unreachable',
    2: 'too big',
    3: 'time exceeded',
    128: 'echo request',
    129: 'echo reply',
    135: 'neighbour solicitation',
    136: 'neighbour advertisement',
  },
}

const list = (...parts: readonly (string | false | null)[]): string => parts.filter(Boolean).join(', ')

function formatEndpoint(address: IpAddress, port: number): string {
  const host = formatAddress(address)
  return port < 0 ? host : address.family === 4 ? `${host}:${port}` : `[${host}]:${port}`
}

const formatEndpoints = (p: PacketWriter): string =>
  `${formatEndpoint(p.source()!, p.sourcePort)} > ${formatEndpoint(p.destination()!, p.destinationPort)}`

function formatTcp(p: PacketWriter): string {
  if (p.window < 0) return ''
  return list(
    `flags [${[...FLAG_LETTERS].filter((_, bit) => p.tcpFlags & (1 << bit)).join('')}]`,
    `seq ${p.sequence >>> 0}`,
    (p.tcpFlags & wire.ACK) !== 0 && `ack ${p.acknowledgment >>> 0}`,
    `win ${p.window}`,
    p.mss >= 0 && `mss ${p.mss}`,
  )
}

function formatIcmp(p: PacketWriter): string {
  if (p.icmpType < 0 || p.payloadAt < p.transportAt + wire.ICMP_HEADER_SIZE) return ''
  const name = ICMP_NAMES[p.family]![p.icmpType] ?? `type ${p.icmpType}`
  return list(
    name,
    p.icmpIdentifier < 0 ? `code ${p.icmpCode}` : `id ${p.icmpIdentifier}, seq ${p.icmpSequence}`,
  )
}

function formatSummary(p: PacketWriter): string {
  const length = `length ${p.payloadBytes}`
  if (p.sourceAt < 0)
    return list(p.etherType < 0 ? 'not IP' : `EtherType 0x${p.etherType.toString(16)}`, length)
  if (p.family === 0)
    return `ARP ${p.arpOperation === wire.ARP_REQUEST ? 'request' : 'reply'} ${formatEndpoints(p)}`
  if (p.isIcmp) return list(`ICMP${p.family === 6 ? 'v6' : ''} ${formatEndpoints(p)}`, formatIcmp(p), length)
  if (p.protocol === wire.IPPROTO_TCP) return list(`TCP ${formatEndpoints(p)}`, formatTcp(p), length)
  return list(
    `${p.protocol === wire.IPPROTO_UDP ? 'UDP' : `protocol ${p.protocol}`} ${formatEndpoints(p)}`,
    length,
  )
}

function formatPayload(p: PacketWriter): string {
  const size = presentPayloadBytes(p)
  const bytes = Array.from({ length: Math.min(size, BYTES_SHOWN_MAX) }, (_, i) => p.u8(p.payloadAt + i))
  const hex = bytes.map(byte => byte.toString(16).padStart(2, '0')).join(' ')
  const text = String.fromCharCode(...bytes).replace(/[^ -~]/g, '.')
  return size === 0 ? '' : `payload: ${hex}${size > bytes.length ? ' …' : ''} |${text}|`
}

/**
 * @param mp - the packet's message, if it has one
 * @param status - such as `held`
 * @returns a summary, and at most two more lines
 */
export function packetLines(p: PacketWriter, mp: BorrowedMblk | null, status: string | null): string[] {
  if (p.size === 0) return [status ?? 'empty']
  const mac = (at: number): string => formatMac(p.u16(at), p.i32(at + 2))
  const { quoted } = p
  return [
    list(formatSummary(p), p.fault !== null && `malformed: ${p.fault}`, status),
    list(
      `${p.size} bytes`,
      p.etherType >= 0 && `${mac(ethernet.SOURCE)} > ${mac(ethernet.DESTINATION)}`,
      p.vlan >= 0 && `vlan ${p.vlan}`,
      p.family !== 0 && `hop limit ${p.hopLimit}`,
      p.trafficClass > 0 && `traffic class 0x${p.trafficClass.toString(16)}`,
      p.isFragment && `${p.moreFragments ? '' : 'last '}fragment at ${p.fragmentOffset}`,
      mp !== null && (mp.offload & OFFLOAD_CSUM_NEEDED) !== 0 && 'partial checksum',
      mp !== null && mp.gsoSize > 0 && `GSO segments of ${mp.gsoSize}`,
    ),
    quoted === null ? formatPayload(p) : `quotes: ${formatSummary(quoted)}`,
  ].filter(line => line !== '')
}
