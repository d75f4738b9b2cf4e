/** Reads the headers of an IP packet, as far as a filter needs them. */
import { i32, u16 } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import {
  FRAGMENT_HEADER_SIZE,
  FRAGMENT_IDENTIFICATION,
  FRAGMENT_MORE,
  FRAGMENT_OFFSET,
  FRAGMENT_OFFSET_MASK,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_SCTP,
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV4_DESTINATION,
  IPV4_FRAGMENT,
  IPV4_HEADER_SIZE,
  IPV4_IDENTIFICATION,
  IPV4_MF,
  IPV4_OFFSET_MASK,
  IPV4_PROTOCOL,
  IPV4_SOURCE,
  IPV6_DESTINATION,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  IPV6_SOURCE,
  NH_DESTINATION,
  NH_FRAGMENT,
  NH_HOP_BY_HOP,
  NH_ROUTING,
  TCP_HEADER_SIZE,
} from '../../base/wire.ts'
import { HEADERS_BYTES_MAX, HEADERS_MAX } from '../ip/input/extension-headers.ts'

// V8 folds local constants into the code of the data path, but loads imported ones each time.

export const UNFRAGMENTED = 0
export const FIRST_FRAGMENT = 1
export const LATER_FRAGMENT = 2

/** Bytes of a transport header that every ICMP error quotes, and that UDP and ICMP have. */
const SHORT_HEADER_BYTES = 8
/** Bytes that rules with `th` read in any protocol. */
const PORTS_BYTES = 4
/** Most bytes that the filter reads of a packet: its headers, and those that an ICMP error quotes. */
export const READ_BYTES_MAX = 2 * (IPV6_HEADER_SIZE + HEADERS_BYTES_MAX + TCP_HEADER_SIZE)

export class FilteredPacket {
  bytes: ReadonlyBytes = new Uint8Array(0)
  /** Positions in `bytes`: of the IP header, the transport header, and the end of the readable bytes. */
  at = 0
  transport = 0
  end = 0
  /** Length of the packet, in bytes. */
  size = 0
  family = 4
  protocol = 0
  /** The last word of each address. */
  source = 0
  destination = 0
  /** First word of the transport header, which holds the ports if the protocol has them. */
  ports = 0
  fragment = UNFRAGMENTED
  fragmentId = 0
  /** Offset in bytes: at which a later fragment begins, or at which the headers of a first one end. */
  fragmentOffset = 0
  /** The bytes of the data of a fragment, and the offset at which they end. */
  fragmentBytes = 0
  fragmentEnd = 0
  isLastFragment = false

  /** The memory that most packets are in, and a view of it that reads a word in one step. */
  private readonly arenaBytes: ReadonlyBytes
  private readonly view: DataView

  constructor(arenaBytes: Uint8Array = new Uint8Array(0)) {
    this.arenaBytes = arenaBytes
    this.view = new DataView(arenaBytes.buffer, arenaBytes.byteOffset, arenaBytes.length)
  }

  /** The word at a position in {@link bytes}. */
  word(at: number): number {
    return this.bytes === this.arenaBytes ? this.view.getInt32(at) : i32(this.bytes, at)
  }

  get isIcmp(): boolean {
    return this.protocol === (this.family === 4 ? IPPROTO_ICMP : IPPROTO_ICMPV6)
  }

  /** The length of a first fragment's datagram after reassembly. @param end - offset at which its data end */
  sizeUpTo(end: number): number {
    return this.size - this.fragmentBytes + end - (this.family === 6 ? FRAGMENT_HEADER_SIZE : 0)
  }

  /** One of the first three words of an IPv6 address. */
  sourceWord(i: number): number {
    return this.word(this.at + IPV6_SOURCE + 4 * i)
  }

  destinationWord(i: number): number {
    return this.word(this.at + IPV6_DESTINATION + 4 * i)
  }

  /**
   * @param isQuote - the packet is quoted in an ICMP error, and so may end early
   * @returns false unless all headers are there: RFC 1858 and RFC 7112 describe how split ones evade filters
   */
  read(bytes: ReadonlyBytes, at: number, end: number, isQuote: boolean): boolean {
    if (end - at < IPV4_HEADER_SIZE) return false
    this.bytes = bytes
    this.at = at
    this.end = end
    this.fragment = UNFRAGMENTED
    const first = bytes[at]!
    if (first >> 4 === 4) {
      if ((first & 15) < 5) return false
      this.family = 4
      this.transport = at + ((first & 15) << 2)
      this.protocol = bytes[at + IPV4_PROTOCOL]!
      this.source = this.word(at + IPV4_SOURCE)
      this.destination = this.word(at + IPV4_DESTINATION)
      const field = u16(bytes, at + IPV4_FRAGMENT) & (IPV4_MF | IPV4_OFFSET_MASK)
      if (field !== 0)
        this.recordFragment(
          (field & IPV4_OFFSET_MASK) << 3,
          (field & IPV4_MF) === 0,
          u16(bytes, at + IPV4_IDENTIFICATION),
          this.transport,
        )
    } else if (first >> 4 !== 6 || !this.read6()) return false
    if (this.fragment === LATER_FRAGMENT) return true
    const { protocol, transport } = this
    let needed = SHORT_HEADER_BYTES
    if (protocol === IPPROTO_TCP) needed = isQuote ? needed : TCP_HEADER_SIZE
    else if (protocol !== IPPROTO_UDP && protocol !== IPPROTO_SCTP && !this.isIcmp)
      needed = this.fragment === FIRST_FRAGMENT && !this.isLastFragment ? PORTS_BYTES : 0
    if (transport + needed > end) return false
    this.ports = transport + PORTS_BYTES <= end ? this.word(transport) : 0
    if (this.fragment === FIRST_FRAGMENT) this.fragmentOffset += transport + needed
    return true
  }

  /** @param data - position at which the data of the fragment begins */
  private recordFragment(offset: number, isLast: boolean, id: number, data: number): void {
    this.fragmentBytes = this.size - (data - this.at)
    this.fragmentEnd = offset + this.fragmentBytes
    this.isLastFragment = isLast
    this.fragment = offset === 0 ? FIRST_FRAGMENT : LATER_FRAGMENT
    this.fragmentOffset = offset === 0 ? 0 - data : offset
    this.fragmentId = id
  }

  private read6(): boolean {
    const { bytes, at, end } = this
    if (end - at < IPV6_HEADER_SIZE) return false
    this.family = 6
    this.source = this.sourceWord(3)
    this.destination = this.destinationWord(3)
    let next = bytes[at + IPV6_NEXT_HEADER]!
    let header = at + IPV6_HEADER_SIZE
    for (let count = 0; isExtension(next) && this.fragment !== LATER_FRAGMENT; count++) {
      if (count > HEADERS_MAX || header + FRAGMENT_HEADER_SIZE > end) return false
      let length = (bytes[header + 1]! + 1) << 3
      if (next === NH_FRAGMENT) {
        if (this.fragment !== UNFRAGMENTED) return false
        length = FRAGMENT_HEADER_SIZE
        const field = u16(bytes, header + FRAGMENT_OFFSET)
        const id = this.word(header + FRAGMENT_IDENTIFICATION)
        this.recordFragment(field & FRAGMENT_OFFSET_MASK, (field & FRAGMENT_MORE) === 0, id, header + length)
      }
      next = bytes[header]!
      header += length
    }
    this.protocol = next
    this.transport = header
    return header - at <= IPV6_HEADER_SIZE + HEADERS_BYTES_MAX
  }
}

const isExtension = (next: number): boolean =>
  next === NH_HOP_BY_HOP || next === NH_ROUTING || next === NH_DESTINATION || next === NH_FRAGMENT
