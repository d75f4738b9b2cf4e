/** The packets of a user's transport: two ports, the protocol's header, and the payload. */
import { putU16 } from '../../base/bytes.ts'
import { allocb, dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { type Arena, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { adjmsg, messageBytes } from '../../streams/mblk/message.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { LentHeader } from './lent-header.ts'
import type { TransportDefinition } from './types.ts'

/** The ports come first, as in TCP and UDP, where filters and ICMP errors expect them. */
const PORTS_BYTES = 4
/** Number of headers that are used in turn. A header that a protocol has kept is refused until its turn comes again. */
const HEADERS = 251

export class TransportFraming {
  /** Bytes in front of the payload. */
  readonly bytes: number
  private readonly headers: LentHeader[] = []
  private nextHeader = 0
  private readonly arena: Arena
  private readonly checksumAt: number | undefined

  constructor(arena: Arena, { headerBytes, checksumAt }: TransportDefinition) {
    this.arena = arena
    this.checksumAt = checksumAt
    this.bytes = PORTS_BYTES + headerBytes
  }

  /** Leaves only the payload in the packet. @returns its header, lent; null if the packet is short or damaged */
  read(packet: Mblk): LentHeader | null {
    const size = messageBytes(packet)
    if (size < this.bytes) return null
    if (this.checksumAt !== undefined && sumMessage(packet, 0, size) !== 0xffff) return null
    const header = (this.headers[this.nextHeader] ??= new LentHeader(
      new ArrayBuffer(this.bytes),
      PORTS_BYTES,
    ))
    this.nextHeader = (this.nextHeader + 1) % HEADERS
    for (let i = 0; i < this.bytes; i++) header.packet.setUint8(i, byteAt(packet, i))
    adjmsg(packet, this.bytes)
    header.isLent = true
    return header
  }

  /** @returns null if no block is left */
  write(from: number, to: number, header: DataView, data: BorrowedMblk | null): Mblk | null {
    const { checksumAt } = this
    const payload = data === null ? null : dupmsg(data)
    const packet = data !== null && payload === null ? null : allocb(this.arena, this.bytes, HEADROOM_BYTES)
    if (packet === null) {
      if (payload !== null) freemsg(payload)
      return null
    }
    const { bytes } = packet.dblk
    const at = packet.rptr + PORTS_BYTES
    putU16(bytes, packet.rptr, from)
    putU16(bytes, packet.rptr + 2, to)
    if (checksumAt !== undefined) header.setUint16(checksumAt, 0)
    for (let i = 0; i < header.byteLength; i++) bytes[at + i] = header.getUint8(i)
    packet.wptr += this.bytes
    packet.cont = payload
    if (checksumAt !== undefined)
      putU16(bytes, at + checksumAt, sumMessage(packet, 0, messageBytes(packet)) ^ 0xffff)
    return packet
  }
}
