/** The numbers in the first bytes of an IP packet, or in an ARP message. A byte that is missing reads as 0, so nothing here throws. */
import { addressText, formatV4Word } from '../../../stack/base/address/address.ts'
import { RecentMap } from '../../../stack/base/bounded-map.ts'
import { i32, u16 } from '../../../stack/base/bytes.ts'
import * as wire from '../../../stack/base/wire.ts'
import { PacketCursor } from '../../../stack/packet/reader.ts'

/** `protocol` of bytes that are no IP packet. */
export const NO_PROTOCOL = -1
/** `protocol` of an ARP message, whose two IP addresses count as its source and destination. */
export const ARP = -2

/** An ARP message between Ethernet and IPv4 (RFC 826): its first word, which begins no IP packet, and its offsets. */
const ARP_START = 0x0001_0800
const ARP_SENDER = 14
const ARP_TARGET = 24
const ARP_SIZE = 28

const TCP_ACKNOWLEDGMENT = 8
const TRANSPORT_HEADER_SIZES: ReadonlyMap<number, number> = new Map([
  [wire.IPPROTO_TCP, wire.TCP_HEADER_SIZE],
  [wire.IPPROTO_UDP, wire.UDP_HEADER_SIZE],
  [wire.IPPROTO_ICMP, wire.ICMP_HEADER_SIZE],
  [wire.IPPROTO_ICMPV6, wire.ICMP_HEADER_SIZE],
])

/** Texts of IPv4 addresses. A map finds a string that it has seen much faster than a new one. */
const v4Texts = new RecentMap<number, string>(4_096)

const reader = new PacketCursor()

/** The protocol that a packet is shown as, and the offset of its header. */
function upperLayer(): [protocol: number, at: number] {
  const { protocol, transportAt, payloadAt } = reader
  const fragmentAt = reader.extensionAt(wire.NH_FRAGMENT)
  const authenticationAt = reader.extensionAt(wire.NH_AUTHENTICATION)
  // All fragments of a datagram are shown as one protocol, and so is all that IPsec protects.
  if (fragmentAt >= 0) return [reader.u8(fragmentAt), fragmentAt + wire.FRAGMENT_HEADER_SIZE]
  if (authenticationAt >= 0) return [wire.NH_AUTHENTICATION, authenticationAt]
  if (protocol >= 0) return [protocol, transportAt < 0 ? payloadAt : transportAt]
  // The head ends within an extension header, whose first two bytes name the next header and its own size.
  if (payloadAt + 2 <= reader.size)
    return [reader.u8(payloadAt), payloadAt + 8 * (reader.u8(payloadAt + 1) + 1)]
  return [reader.u8(wire.IPV6_NEXT_HEADER), wire.IPV6_HEADER_SIZE]
}

export class PacketHead {
  readonly bytes: Uint8Array
  /** Size of the whole packet. */
  readonly size: number
  readonly version: number
  readonly protocol: number = NO_PROTOCOL
  /** Time to live, or hop limit. */
  readonly hops: number = 0
  readonly identification: number = 0
  readonly fragmentOffset: number = 0
  readonly hasMoreFragments: boolean = false
  readonly transportAt: number = 0
  /** True if the head has the fixed part of a TCP, UDP or ICMP header. */
  readonly hasTransport: boolean = false
  readonly payloadAt: number = 0

  constructor(bytes: Uint8Array, size: number) {
    this.bytes = bytes
    this.size = size
    this.version = bytes[0]! >> 4
    if (this.version === 0 && bytes.length >= ARP_SIZE && i32(bytes, 0) === ARP_START) {
      // The rest is padding, which may be added on the way.
      this.bytes = bytes.subarray(0, ARP_SIZE)
      this.size = this.payloadAt = ARP_SIZE
      this.version = 4
      this.protocol = ARP
      return
    }
    reader.readBytes(bytes)
    if (reader.family === 0) return
    const [protocol, at] = upperLayer()
    this.protocol = protocol
    this.hops = reader.hopLimit
    if (reader.family === 4 || reader.extensionAt(wire.NH_FRAGMENT) >= 0)
      this.identification = reader.identification >>> 0
    this.fragmentOffset = reader.fragmentOffset
    this.hasMoreFragments = reader.moreFragments
    this.transportAt = this.payloadAt = at
    const fixed = TRANSPORT_HEADER_SIZES.get(this.protocol)
    if (fixed === undefined || this.fragmentOffset > 0 || at + fixed > bytes.length) return
    this.hasTransport = true
    this.payloadAt += this.isTcp ? Math.max(fixed, (bytes[at + wire.TCP_DATA_OFFSET]! >> 4) * 4) : fixed
  }

  /** True if a TCP, UDP or ICMP header should follow, and the head ends before its fixed part does. */
  get lacksTransport(): boolean {
    return !this.hasTransport && this.fragmentOffset === 0 && TRANSPORT_HEADER_SIZES.has(this.protocol)
  }

  get isTcp(): boolean {
    return this.hasTransport && this.protocol === wire.IPPROTO_TCP
  }

  get hasPorts(): boolean {
    return this.hasTransport && (this.protocol === wire.IPPROTO_TCP || this.protocol === wire.IPPROTO_UDP)
  }

  get sourceAt(): number {
    return this.protocol === ARP ? ARP_SENDER : this.version === 4 ? wire.IPV4_SOURCE : wire.IPV6_SOURCE
  }

  get destinationAt(): number {
    return this.protocol === ARP ? ARP_TARGET : this.sourceAt + this.addressBytes
  }

  get isIcmp(): boolean {
    return this.hasTransport && !this.hasPorts
  }

  get addressBytes(): number {
    return this.version === 4 ? 4 : 16
  }

  get source(): string {
    return this.addressFrom(this.sourceAt)
  }

  get destination(): string {
    return this.addressFrom(this.destinationAt)
  }

  /** 0 if the protocol has no ports. */
  get sourcePort(): number {
    return this.hasPorts ? u16(this.bytes, this.transportAt) : 0
  }

  get destinationPort(): number {
    return this.hasPorts ? u16(this.bytes, this.transportAt + 2) : 0
  }

  /** Size of the whole payload, of which {@link payload} is the beginning. */
  get payloadBytes(): number {
    return Math.max(0, this.size - this.payloadAt)
  }

  get payload(): Uint8Array {
    return this.bytes.subarray(this.payloadAt)
  }

  /** TCP's flags; 0 for other protocols. */
  get flags(): number {
    return this.isTcp ? this.bytes[this.transportAt + wire.TCP_FLAGS]! : 0
  }

  /** TCP's sequence number, as a signed word. */
  get sequence(): number {
    return i32(this.bytes, this.transportAt + wire.TCP_SEQUENCE)
  }

  get acknowledgment(): number {
    return i32(this.bytes, this.transportAt + TCP_ACKNOWLEDGMENT)
  }

  /** Sequence numbers that a TCP segment takes; 0 for other protocols. */
  get sequenceCount(): number {
    const { flags } = this
    return this.isTcp ? this.payloadBytes + Math.sign(flags & wire.SYN) + Math.sign(flags & wire.FIN) : 0
  }

  get isBareAck(): boolean {
    return (this.flags & (wire.ACK | wire.RST)) === wire.ACK && this.sequenceCount === 0
  }

  private addressFrom(at: number): string {
    if (this.protocol === NO_PROTOCOL) return '?'
    if (this.version === 6) return addressText(this.bytes.subarray(at, at + this.addressBytes))
    const word = i32(this.bytes, at)
    let text = v4Texts.get(word)
    if (text === undefined) v4Texts.set(word, (text = formatV4Word(word)))
    return text
  }
}
