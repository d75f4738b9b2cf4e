/** Builds IP packets from {@link PacketFields}: valid by default, and malformed where the description says so. */

import { parseAddress } from '../../../stack/base/address/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { IPPROTO_ICMP, IPPROTO_ICMPV6, IPPROTO_TCP, PACKET_BYTES_MAX } from '../../../stack/base/wire.ts'
import { buildPacket } from '../../../stack/packet/build.ts'
import type { PacketSpec, TcpOptionSpec } from '../../../stack/packet/build-spec.ts'
import { FLAG_LETTERS, fromHex, OPTION_KINDS, PacketError } from './packet-fields.ts'

/** An unvalidated packet description from a script. */
export type Description = Readonly<Record<string, unknown>>

const U16_MAX = 0xffff
const U32_MAX = 0xffff_ffff

/**
 * Builds an IP packet from the JSON fields that TCP scripts use.
 * @param fields - as {@link PacketFields}; `source` and `destination` are required, for TCP the ports too. Defaults:
 * `protocol` tcp, `flags` A, `window` 65535, `ttl` 64, `dontFragment` true, everything else zero or empty. Instead of
 * `payload` there may be `payloadBytes`: that many bytes of `patternByte`. `ipOptions`: hex, IPv4 only. `checksumOk:
 * false` corrupts the transport's checksum
 * @throws PacketError that names the field
 */
export function encodePacket(fields: Description): Uint8Array {
  const source = address(fields, 'source')
  const destination = address(fields, 'destination')
  const family = source.includes(':') ? 6 : 4
  if (source.includes(':') !== destination.includes(':'))
    throw new PacketError('source and destination are of different families')
  const protocol = protocolNumber(fields, family)
  try {
    return buildPacket({
      source,
      destination,
      protocol,
      payload: readHex(fields, 'payload'),
      ...(protocol === IPPROTO_TCP && tcpSegment(fields)),
      ...((protocol === IPPROTO_ICMP || protocol === IPPROTO_ICMPV6) && icmpMessage(fields)),
      ...(family === 4 && ipv4(fields)),
      trafficClass: integer(fields, 'tos', 0, 255, 0),
      hopLimit: integer(fields, 'ttl', 0, 255, 64),
      checksum: fields['checksumOk'] === false ? 'wrong' : 'finished',
    })
  } catch (error) {
    throw error instanceof StackError ? new PacketError(error.message) : error
  }
}

function protocolNumber(fields: Description, family: 4 | 6): number {
  const protocol = fields['protocol'] ?? 'tcp'
  if (protocol === 'tcp') return IPPROTO_TCP
  if (protocol === 'icmp') return family === 4 ? IPPROTO_ICMP : IPPROTO_ICMPV6
  return integer(fields, 'protocol', 0, 255, 0)
}

function ipv4(fields: Description): Partial<PacketSpec> {
  const ipOptions = readHex(fields, 'ipOptions')
  if (ipOptions.length % 4 !== 0 || ipOptions.length > 40)
    throw new PacketError('ipOptions must have a multiple of 4 bytes, up to 40')
  const identification = integer(fields, 'identification', 0, U16_MAX, 0)
  return { ipOptions, identification, dontFragment: fields['dontFragment'] !== false }
}

function tcpSegment(fields: Description): Partial<PacketSpec> {
  const options = fields['options'] ?? []
  if (!Array.isArray(options)) throw new PacketError('options must be a list')
  const tcp = {
    options: options.map(tcpOption),
    sourcePort: integer(fields, 'sourcePort', 0, U16_MAX, null),
    destinationPort: integer(fields, 'destinationPort', 0, U16_MAX, null),
    sequence: integer(fields, 'seq', 0, U32_MAX, 0),
    acknowledgment: integer(fields, 'ack', 0, U32_MAX, 0),
    flags: (integer(fields, 'reserved', 0, 15, 0) << 8) | flagBits(fields['flags'] ?? 'A'),
    window: integer(fields, 'window', 0, U16_MAX, U16_MAX),
    urgent: integer(fields, 'urgent', 0, U16_MAX, 0),
  }
  if (fields['payload'] !== undefined) return { tcp }
  return { tcp, payload: integer(fields, 'payloadBytes', 0, PACKET_BYTES_MAX, 0) }
}

function flagBits(flags: unknown): number {
  if (typeof flags !== 'string') throw new PacketError('flags must be letters')
  let bits = 0
  for (const letter of flags) {
    const bit = FLAG_LETTERS.indexOf(letter)
    if (bit < 0) throw new PacketError(`flags: "${letter}" is none of ${FLAG_LETTERS}`)
    bits |= 1 << bit
  }
  return bits
}

function tcpOption(option: Description | null): TcpOptionSpec {
  if (typeof option !== 'object' || option === null) throw new PacketError('an option must be an object')
  const { kind } = option
  const value = (most: number): number => integer(option, 'value', 0, most, null)
  if (kind === 'raw') return [...readHex(option, 'hex')]
  if (kind === 'eol' || kind === 'nop') return [OPTION_KINDS[kind]]
  if (kind === 'sackPermitted') return { sackPermitted: true }
  if (kind === 'windowScale') return { windowScale: value(255) }
  if (kind === 'mss') return { mss: value(U16_MAX) }
  if (kind === 'timestamps') return { timestamps: [value(U32_MAX), integer(option, 'echo', 0, U32_MAX, 0)] }
  if (kind === 'sack') return { sack: sackEdges(option['blocks']) }
  if (typeof kind !== 'number' || !Number.isInteger(kind) || kind < 0 || kind > 255)
    throw new PacketError(`unknown option kind ${JSON.stringify(kind)}`)
  const bytes = readHex(option, 'hex')
  return [kind, 2 + bytes.length, ...bytes]
}

function sackEdges(blocks: unknown): [number, number][] {
  if (!Array.isArray(blocks)) throw new PacketError('sack needs blocks: a list of pairs')
  return blocks.map((block: unknown) => {
    if (!Array.isArray(block) || block.length !== 2)
      throw new PacketError('a sack block is a pair of numbers')
    const edges = { left: block[0], right: block[1] }
    return [integer(edges, 'left', 0, U32_MAX, null), integer(edges, 'right', 0, U32_MAX, null)]
  })
}

function icmpMessage(fields: Description): Partial<PacketSpec> {
  const type = integer(fields, 'type', 0, 255, null)
  const code = integer(fields, 'code', 0, 255, 0)
  return { icmp: { type, code, word: integer(fields, 'word', 0, U32_MAX, 0) } }
}

function address(fields: Description, name: string): string {
  const text = fields[name]
  if (typeof text === 'string' && parseAddress(text) !== null) return text
  throw new PacketError(`${name} must be an address, not ${JSON.stringify(text)}`)
}

/** @param fallback - default value; null if the field is required */
function integer(
  fields: Description,
  name: string,
  least: number,
  most: number,
  fallback: number | null,
): number {
  const value = fields[name]
  if (value === undefined && fallback !== null) return fallback
  if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most) return value
  throw new PacketError(
    `${name} must be a whole number from ${least} to ${most}, not ${JSON.stringify(value)}`,
  )
}

function readHex(fields: Description, name: string): Uint8Array {
  const value = fields[name] ?? ''
  if (typeof value !== 'string') throw new PacketError(`${name} must be hex`)
  return fromHex(value)
}
