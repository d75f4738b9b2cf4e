/** The packets of a user's transport: two ports, the protocol's header, and the payload. */
import { putU16 } from '../../base/bytes.ts'
import { shown } from '../../base/user-code.ts'
import { IPPROTO_TCP } from '../../base/wire.ts'
import { allocb, dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { type Arena, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'
import {
  type BorrowedMblk,
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_CSUM_VALID,
} from '../../streams/mblk/mblk.ts'
import { adjmsg, messageBytes } from '../../streams/mblk/message.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { pseudoHeaderSum } from '../wire/udp.ts'
import type { WordPath } from './carrier.ts'
import { LentHeader } from './lent-header.ts'
import type { TransportDefinition } from './types.ts'

/** The ports come first, as in TCP and UDP, where filters and ICMP errors expect them. */
const PORTS_BYTES = 4
/** The longest header, with its options. */
export const HEADER_BYTES_MAX = 124
/** Number of headers that are used in turn. A header that a protocol has kept is refused until its turn comes again. */
const HEADERS = 251

export class TransportFraming {
  /** Bytes in front of the payload, without options. */
  readonly bytes: number
  /** The latest version reads and writes the options of all connections. */
  definition: TransportDefinition
  private readonly headers: LentHeader[] = []
  private nextHeader = 0
  private readonly arena: Arena

  constructor(arena: Arena, definition: TransportDefinition) {
    this.arena = arena
    this.definition = definition
    this.bytes = PORTS_BYTES + definition.headerBytes
  }

  /** Bytes that a header may need. */
  get headerRoom(): number {
    return this.definition.optionBytes === undefined ? this.definition.headerBytes : HEADER_BYTES_MAX
  }

  /**
   * Leaves only the payload in the packet. A GSO packet stays whole, as one long segment.
   * @returns its header, lent; null if the packet is short or damaged
   * @throws what `optionBytes` throws
   */
  read(path: WordPath, packet: Mblk): LentHeader | null {
    const size = messageBytes(packet)
    if (size < this.bytes || !this.isIntact(path, packet, size)) return null
    const header = (this.headers[this.nextHeader] ??= new LentHeader(
      new ArrayBuffer(PORTS_BYTES + this.headerRoom),
      PORTS_BYTES,
    ))
    this.nextHeader = (this.nextHeader + 1) % HEADERS
    for (let i = 0; i < this.bytes; i++) header.packet.setUint8(i, byteAt(packet, i))
    header.size = this.definition.headerBytes
    header.isLent = true
    const optionBytes = this.optionBytes(header)
    const end = this.bytes + optionBytes
    header.isLent = this.hasRoom(optionBytes) && end <= size
    if (!header.isLent) return null
    for (let i = this.bytes; i < end; i++) header.packet.setUint8(i, byteAt(packet, i))
    header.size += optionBytes
    adjmsg(packet, end)
    packet.offload = packet.gsoSize = 0
    return header
  }

  /** @returns null if no block is left @throws RangeError if the header gives itself an impossible length */
  write(path: WordPath, from: number, to: number, header: DataView, data: BorrowedMblk | null): Mblk | null {
    const { checksumAt } = this.definition
    const optionBytes = this.optionBytes(header)
    if (!this.hasRoom(optionBytes))
      throw new RangeError(
        `optionBytes returns ${optionBytes} for the header to send: fill in the header's length before sending it`,
      )
    const end = this.bytes + optionBytes
    const payload = data === null ? null : dupmsg(data)
    const packet = data !== null && payload === null ? null : allocb(this.arena, end, HEADROOM_BYTES)
    if (packet === null) {
      if (payload !== null) freemsg(payload)
      return null
    }
    const { bytes } = packet.dblk
    const at = packet.rptr + PORTS_BYTES
    putU16(bytes, packet.rptr, from)
    putU16(bytes, packet.rptr + 2, to)
    if (checksumAt !== undefined) header.setUint16(checksumAt, 0)
    for (let i = 0; i < end - PORTS_BYTES; i++) bytes[at + i] = header.getUint8(i)
    packet.wptr += end
    packet.cont = payload
    if (checksumAt !== undefined)
      putU16(bytes, at + checksumAt, this.sum(path, packet, messageBytes(packet)) ^ 0xffff)
    return packet
  }

  private optionBytes(header: DataView): number {
    if (this.definition.optionBytes === undefined) return 0
    const bytes = this.definition.optionBytes(header)
    if (Number.isInteger(bytes)) return bytes
    throw new TypeError(`optionBytes must return a whole number, not ${shown(bytes)}`)
  }

  private hasRoom(optionBytes: number): boolean {
    return optionBytes >= 0 && this.definition.headerBytes + optionBytes <= HEADER_BYTES_MAX
  }

  private isIntact(path: WordPath, packet: Mblk, size: number): boolean {
    const { over, checksumAt } = this.definition
    if (checksumAt === undefined) return true
    // A device vouches only for TCP's checksum, or leaves it unfinished in a packet that never left this host.
    const isTcp = 'ip' in over && over.ip === IPPROTO_TCP
    if (isTcp && (packet.offload & (OFFLOAD_CSUM_NEEDED | OFFLOAD_CSUM_VALID)) !== 0) return true
    return this.sum(path, packet, size) === 0xffff
  }

  private sum({ words }: WordPath, packet: Mblk, size: number): number {
    const { over, pseudoHeader } = this.definition
    if (pseudoHeader !== true || !('ip' in over)) return sumMessage(packet, 0, size)
    return sumMessage(packet, 0, size, pseudoHeaderSum(words, 0, size, over.ip))
  }
}
