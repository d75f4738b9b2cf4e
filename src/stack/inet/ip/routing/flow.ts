/** The fields that tell flows apart, as they are read from a request or a packet. */
import { MAPPED_WORD } from '../../../base/address/address.ts'
import { i32 } from '../../../base/bytes.ts'
import {
  FRAGMENT_HEADER_SIZE,
  ICMP_HEADER_SIZE,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPV4_HEADER_SIZE,
  IPV4_MF,
  IPV4_OFFSET_MASK,
  IPV6_HEADER_SIZE,
  NH_FRAGMENT,
} from '../../../base/wire.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { isIcmp4Error, isIcmp6Error } from '../../wire/icmp.ts'

/** Offsets in the IP headers. A quoted header may span blocks, so the readers of `wire` do not serve. */
const V4 = { fragment: 6, protocol: 9, source: 12, destination: 16 }
const V6 = { nextHeader: 6, source: 8, destination: 24 }

/** Reads up to four bytes in network order, across blocks. @returns 0 if the message ends before them */
function numberAt(mp: Mblk, offset: number, size: number): number {
  const first = mp.rptr + offset
  if (size === 4 && first + 4 <= mp.wptr) return i32(mp.bytes, first)
  let value = 0
  let missing = size
  let skip = offset
  for (let bp: Mblk | null = mp; bp !== null && missing > 0; bp = bp.cont) {
    for (let at = bp.rptr + skip; at < bp.wptr && missing > 0; at++, missing--)
      value = (value << 8) | bp.bytes[at]!
    skip = Math.max(0, skip - (bp.wptr - bp.rptr))
  }
  return missing === 0 ? value : 0
}

/** One instance is reused for all packets. */
export class Flow {
  /** All zero while a flow of this node has no source yet. */
  readonly source: [number, number, number, number] = [0, 0, 0, 0]
  readonly destination: [number, number, number, number] = [0, 0, 0, 0]
  protocol = 0
  /** The first four bytes of the transport's header, whatever the protocol. */
  ports = 0
  /** Only a first fragment has ports, so a fragment is known by its addresses alone. */
  isFragment = false

  setSource(w0: number, w1: number, w2: number, w3: number): this {
    const { source } = this
    source[0] = w0
    source[1] = w1
    source[2] = w2
    source[3] = w3
    return this
  }

  setDestination(w0: number, w1: number, w2: number, w3: number): this {
    const { destination } = this
    destination[0] = w0
    destination[1] = w1
    destination[2] = w2
    destination[3] = w3
    return this
  }

  setTransport(protocol: number, ports: number): this {
    this.protocol = protocol
    this.ports = ports
    this.isFragment = false
    return this
  }

  /** @param data - borrowed: begins with the transport's header */
  readTransport(protocol: number, data: Mblk): this {
    return this.setTransport(protocol, numberAt(data, 0, 4))
  }

  /**
   * An ICMP error belongs to the flow that answers the quoted packet. It so reaches the one of several servers with an
   * address that sent this packet (RFC 7690).
   * @param mp - borrowed
   */
  readPacket(mp: Mblk): this {
    const isV4 = numberAt(mp, 0, 1) >> 4 === 4
    const at = this.read(mp, 0, false)
    if (this.isFragment || this.protocol !== (isV4 ? IPPROTO_ICMP : IPPROTO_ICMPV6)) return this
    const type = this.ports >>> 24
    const quote = at + ICMP_HEADER_SIZE
    const isError = isV4 ? isIcmp4Error(type) : isIcmp6Error(type)
    return isError && numberAt(mp, quote, 1) >> 4 === (isV4 ? 4 : 6) ? this.readReverse(mp, quote) : this
  }

  /** The flow in the other direction. @param mp - borrowed @param at - the offset of a packet, or of its first fragment */
  readReverse(mp: Mblk, at = 0): this {
    this.read(mp, at, true)
    return this.setTransport(this.protocol, (this.ports << 16) | (this.ports >>> 16))
  }

  /** @returns the offset of the transport's header */
  private read(mp: Mblk, at: number, isReversed: boolean): number {
    const from = isReversed ? this.destination : this.source
    const to = isReversed ? this.source : this.destination
    const first = numberAt(mp, at, 1)
    let transport = at + IPV6_HEADER_SIZE
    if (first >> 4 === 4) {
      from[0] = from[1] = to[0] = to[1] = 0
      from[2] = to[2] = MAPPED_WORD
      from[3] = numberAt(mp, at + V4.source, 4)
      to[3] = numberAt(mp, at + V4.destination, 4)
      this.protocol = numberAt(mp, at + V4.protocol, 1)
      this.isFragment = (numberAt(mp, at + V4.fragment, 2) & (IPV4_MF | IPV4_OFFSET_MASK)) !== 0
      transport = at + Math.max(IPV4_HEADER_SIZE, (first & 0x0f) * 4)
    } else {
      for (let i = 0; i < 4; i++) {
        from[i] = numberAt(mp, at + V6.source + 4 * i, 4)
        to[i] = numberAt(mp, at + V6.destination + 4 * i, 4)
      }
      this.protocol = numberAt(mp, at + V6.nextHeader, 1)
      this.isFragment = this.protocol === NH_FRAGMENT
      if (this.isFragment) {
        this.protocol = numberAt(mp, transport, 1)
        transport += FRAGMENT_HEADER_SIZE
      }
    }
    this.ports = numberAt(mp, transport, 4)
    return transport
  }
}
