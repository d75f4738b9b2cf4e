/** The packets of a user's transport: two ports, the protocol's header, and the payload. */
import { putU16 } from '../../base/bytes.ts'
import { allocb, dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { type Arena, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { byteAt } from '../../streams/mblk/byte-at.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { adjmsg, messageBytes } from '../../streams/mblk/message.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import type { TransportDefinition } from './types.ts'

/** The ports come first, as in TCP and UDP, where filters and ICMP errors expect them. */
const PORTS_BYTES = 4

export class TransportFraming {
  /** Bytes in front of the payload. */
  readonly bytes: number
  /** The ports and the header of the packet that was read last. */
  readonly ports: DataView
  readonly header: DataView
  private readonly arena: Arena
  private readonly checksumAt: number | undefined

  constructor(arena: Arena, { headerBytes, checksumAt }: TransportDefinition) {
    this.arena = arena
    this.checksumAt = checksumAt
    this.bytes = PORTS_BYTES + headerBytes
    this.ports = new DataView(new ArrayBuffer(this.bytes))
    this.header = new DataView(this.ports.buffer, PORTS_BYTES)
  }

  /** Leaves only the payload in the packet. @returns false if it is short or damaged */
  read(packet: Mblk): boolean {
    const size = messageBytes(packet)
    if (size < this.bytes) return false
    if (this.checksumAt !== undefined && sumMessage(packet, 0, size) !== 0xffff) return false
    for (let i = 0; i < this.bytes; i++) this.ports.setUint8(i, byteAt(packet, i))
    return adjmsg(packet, this.bytes)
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
