/** Keeps a frame's Ethernet header and VLAN tags while the IP packet behind them is replaced. */
import { putU16 } from '../base/bytes.ts'
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../base/wire.ts'
import { HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { byteAt } from '../streams/mblk/byte-at.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { prepend } from '../streams/mblk/message.ts'
import type { PacketLayout } from './layout.ts'

export const etherTypeOf = (version: number): number => (version === 4 ? ETHERTYPE_IPV4 : ETHERTYPE_IPV6)

export class LinkHeader {
  private readonly bytes = new Uint8Array(HEADROOM_BYTES)
  private size = 0

  /** Copies all that precedes the packet's IP header. @returns false if it is too long */
  save(packet: PacketLayout): boolean {
    if (packet.networkAt > this.bytes.length) return false
    this.size = packet.networkAt
    for (let i = 0; i < this.size; i++) this.bytes[i] = packet.u8(i)
    return true
  }

  /**
   * Frames an IP packet, with the EtherType of its version.
   * @param mp - consumed
   * @returns null if no block is left
   */
  prependTo(mp: Mblk): Mblk | null {
    const { bytes, size } = this
    if (size === 0) return mp
    putU16(bytes, size - 2, etherTypeOf(byteAt(mp, 0) >> 4))
    const frame = prepend(mp, size)
    for (let i = 0; frame !== null && i < size; i++) frame.dblk.bytes[frame.rptr + i] = bytes[i]!
    return frame
  }
}
