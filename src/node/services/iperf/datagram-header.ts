/**
 * The header that iperf3 puts on each datagram of a UDP test, and the statistics that a receiver derives from it. Pure.
 */

/**
 * Header offsets: seconds, microseconds and a counter, each 32 bits in network order. The counter has 64 bits if
 * negotiated.
 */
const SECONDS = 0
const MICROSECONDS = 4
const COUNT = 8
export const DATAGRAM_HEADER_BYTES = 16
/** Smallest header, in bytes. */
const NARROW_BYTES = 12
const WORD = 2 ** 32

/**
 * The client's first datagram on a stream (the hello), and the server's reply. Each is a number in the sender's byte
 * order, so the bytes may arrive reversed. Before iperf3 3.12 the numbers were 123456789 and 987654321, and neither
 * side checked them.
 */
const HELLO = [0x39, 0x38, 0x37, 0x36]
const HELLO_REPLY = [0x36, 0x37, 0x38, 0x39]
export const HELLO_BYTES = 4

export const helloBytes = (): Uint8Array => Uint8Array.from(HELLO)

/**
 * A server's answer to a hello, in the client's byte order; null if the datagram is not a hello. Any number counts as a
 * hello: no other datagram is that short.
 */
export function helloReply(bytes: Uint8Array, size: number): Uint8Array | null {
  if (size !== HELLO_BYTES) return null
  return Uint8Array.from(HELLO_REPLY.every((byte, i) => bytes[i] === byte) ? HELLO : HELLO_REPLY)
}

/** Writes a header. @param nowUs - time on any steady clock */
export function writeHeader(into: Uint8Array, nowUs: number, count: number, wide: boolean): void {
  const view = new DataView(into.buffer, into.byteOffset, DATAGRAM_HEADER_BYTES)
  view.setUint32(SECONDS, Math.floor(nowUs / 1e6) % WORD)
  view.setUint32(MICROSECONDS, Math.floor(nowUs % 1e6))
  view.setUint32(COUNT, wide ? Math.floor(count / WORD) : count % WORD)
  if (wide) view.setUint32(COUNT + 4, count % WORD)
}

/** Measures arriving datagrams: jitter as in RFC 1889 §6.3.1, and loss from gaps in the counter. */
export class DatagramMeter {
  /** Highest counter received so far; on a sender, the number sent. */
  packets = 0
  lost = 0
  outOfOrder = 0
  /** Jitter, in seconds. */
  jitter = 0
  /** The value of `packets` when counting began anew. */
  packetsBefore = 0
  private transit = Number.NaN
  private readonly wide: boolean

  constructor(wide: boolean) {
    this.wide = wide
  }

  /**
   * @param head - the first bytes of a datagram
   * @param nowUs - arrival time on the receiver's clock
   * @returns false if it is not a test datagram
   */
  record(head: Uint8Array, size: number, nowUs: number): boolean {
    if (size < (this.wide ? DATAGRAM_HEADER_BYTES : NARROW_BYTES)) return false
    const view = new DataView(head.buffer, head.byteOffset, head.byteLength)
    const upper = view.getUint32(COUNT)
    const count = this.wide ? upper * WORD + view.getUint32(COUNT + 4) : upper
    if (count > this.packets) {
      this.lost += count - this.packets - 1
      this.packets = count
    } else {
      this.outOfOrder++
      // This datagram was counted as lost when a later one overtook it.
      if (this.lost > 0) this.lost--
    }
    const sentUs = view.getUint32(SECONDS) * 1e6 + view.getUint32(MICROSECONDS)
    const transit = (nowUs - sentUs) / 1e6
    if (!Number.isNaN(this.transit)) this.jitter += (Math.abs(transit - this.transit) - this.jitter) / 16
    this.transit = transit
    return true
  }

  /** Starts counting anew: datagrams received until now are ignored. */
  beginCounting(): void {
    this.packetsBefore = this.packets
    this.lost = 0
    this.outOfOrder = 0
    this.jitter = 0
  }

  /** Statistics since counting began. */
  get figures(): DatagramFigures {
    const { packets, packetsBefore, lost, outOfOrder, jitter } = this
    return { packets: packets - packetsBefore, lost, outOfOrder, jitterMs: jitter * 1_000 }
  }
}

/** Datagram statistics of a stream. */
export interface DatagramFigures {
  /** Datagrams sent according to the counter, including lost ones. */
  readonly packets: number
  readonly lost: number
  readonly outOfOrder: number
  readonly jitterMs: number
}
