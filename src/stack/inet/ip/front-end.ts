/**
 * The load balancer's hook into IP (`../balancer/balancer.ts`). It takes packets for an address that several backends
 * share, before this stack's transports see them.
 */
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { Quote } from '../icmp/quote.ts'
import type { IpInterface } from './addresses/interfaces.ts'

export interface FrontEnd {
  /**
   * Offers an unfragmented packet, whatever its destination; its addresses are in `ip.packet`. Packets of open
   * connections are taken here, before any address lookup, because their addresses were valid when the connection
   * began.
   * @param mp - consumed if it is taken
   * @param headerBytes - offset of the transport header from the IP header
   * @returns whether it was taken
   */
  takeKnown(mp: Mblk, family: number, protocol: number, headerBytes: number, size: number): boolean
  /**
   * Offers a complete datagram for one of our addresses. Its addresses are in `ip.packet`.
   * @param mp - consumed if it is taken
   * @param headerBytes - offset of the transport header from the IP header
   * @returns null if it was taken; otherwise the datagram, for local delivery
   */
  take(
    from: IpInterface,
    mp: Mblk,
    family: number,
    protocol: number,
    headerBytes: number,
    size: number,
  ): Mblk | null
  /** Offers an ICMP error with a valid checksum about the packet in `quote`. Returns the same as {@link take}. */
  takeError(
    from: IpInterface,
    mp: Mblk,
    family: number,
    headerBytes: number,
    size: number,
    quote: Quote,
  ): Mblk | null
}
