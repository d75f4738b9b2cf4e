/**
 * Packets as JSON values: the field names of a TCP or ICMP packet in the script commands `decode`, `encode`, `inject`
 * and `expect`. {@link encodePacket} turns the result of {@link decodePacket} back into the same bytes.
 */

/**
 * TCP options in wire order. With a numeric kind, `hex` holds the bytes after the kind and length. Kind `raw` holds
 * verbatim bytes, for malformed options.
 */
export type OptionFields =
  | { readonly kind: 'raw'; readonly hex: string }
  | { readonly kind: 'eol' | 'nop' | 'sackPermitted' }
  | { readonly kind: 'mss' | 'windowScale'; readonly value: number }
  | { readonly kind: 'timestamps'; readonly value: number; readonly echo: number }
  | { readonly kind: 'sack'; readonly blocks: readonly (readonly [left: number, right: number])[] }
  | { readonly kind: number; readonly hex: string }

/** Kind numbers of RFC 9293 §3.2, 7323 and 2018. */
export const OPTION_KINDS = {
  eol: 0,
  nop: 1,
  mss: 2,
  windowScale: 3,
  sackPermitted: 4,
  sack: 5,
  timestamps: 8,
} as const

/** Letters of the control bits, lowest bit first. `SA` is a SYN-ACK. */
export const FLAG_LETTERS = 'FSRPAUEW'

/** The IP and TCP header fields of a packet in a TCP script. */
export interface TcpFields {
  readonly protocol: 'tcp'
  readonly family: 4 | 6
  readonly source: string
  readonly destination: string
  readonly ttl: number
  /** Type of service or traffic class, with the ECN bits. */
  readonly tos: number
  /** IPv4: identification and don't-fragment; an IPv6 packet has neither. */
  readonly identification?: number
  readonly dontFragment?: boolean
  readonly sourcePort: number
  readonly destinationPort: number
  /** Unsigned 32-bit numbers. */
  readonly seq: number
  readonly ack: number
  readonly flags: string
  /** The four bits between data offset and control bits; left out when zero. */
  readonly reserved?: number
  /** The window field as in the header, not scaled. */
  readonly window: number
  readonly urgent: number
  readonly options: readonly OptionFields[]
  readonly payloadBytes: number
  /** Payload, in hex. */
  readonly payload: string
  /** False when a checksum of the packet, IP's or TCP's, is wrong. */
  readonly checksumOk: boolean
}

/** The IP and ICMP header fields of a packet in a TCP script. */
export interface IcmpFields {
  readonly protocol: 'icmp'
  readonly family: 4 | 6
  readonly source: string
  readonly destination: string
  readonly ttl: number
  readonly tos: number
  readonly type: number
  readonly code: number
  /** The 32 bits after the checksum. For "packet too big", the low bits are the MTU. */
  readonly word: number
  /** The bytes after that word, as hex: the quoted packet of an error. */
  readonly payload: string
  readonly checksumOk: boolean
}

/** The IP header fields of a fragment, or of a packet that is neither TCP nor ICMP. */
export interface OtherFields {
  readonly protocol: number
  readonly family: 4 | 6
  readonly source: string
  readonly destination: string
  readonly ttl: number
  readonly tos: number
  /** Payload in hex, for a fragment or a protocol that scripts do not decode. */
  readonly payload: string
  readonly checksumOk: boolean
}

/** A packet as JSON values, as {@link decodePacket} returns it and {@link encodePacket} accepts it. */
export type PacketFields = TcpFields | IcmpFields | OtherFields

/** A packet, or its description, that cannot be read. */
export class PacketError extends Error {
  override readonly name = 'PacketError'
}

/** Formats the bytes from `start` up to, but not including, `end` as lower-case hexadecimal without separators. */
export function toHex(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return bytes.subarray(start, end).toHex()
}

/**
 * Parses hexadecimal text into bytes.
 * @param text - an even number of hexadecimal digits; white space between them does not count.
 * @throws PacketError
 */
export function fromHex(text: string): Uint8Array {
  const digits = text.replace(/\s+/g, '')
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits))
    throw new PacketError('hex must be an even number of hexadecimal digits')
  return Uint8Array.fromHex(digits)
}
