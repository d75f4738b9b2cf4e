/** The hook by which the stacks of a node's processors pass packets to each other (`../share/share.ts`). */
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { IpInterface } from './addresses/interfaces.ts'

/** For filters, which may be on a link and know no IP. */
export const sharings = new WeakMap<Runtime, Sharing>()

/** Offers a filter a packet from another processor. @param mp - consumed, unless the result is false: no room */
export type FilterOffer = (mp: Mblk, way: number) => boolean

export interface Sharing {
  /** Number of connections that the filters of all processors track, by a hash of filter and connection. */
  readonly tracked: Int32Array
  /** The memory for the ports that the node keeps from a kernel above it. */
  readonly kernelPorts: SharedArrayBuffer
  /** The filters of this processor, by a number that is the same on all. */
  readonly filters: Map<number, FilterOffer>
  /** Copies a packet to the same filter on the next processor. @returns false if it has been to all of them */
  steerToFilter(filter: number, way: number, mp: BorrowedMblk): boolean
  /**
   * Offers a packet that has just come from a link, before any check.
   * @param mp - consumed if the result is true: the packet went to the first processor
   */
  steerToPrimary(from: IpInterface, mp: Mblk): boolean
  /**
   * Offers a complete datagram for one of our addresses, which are in `ip.packet`.
   * @param mp - consumed if the result is true: nothing here wants it, so it went to the next processor
   * @param offset - of the transport header from the IP header
   * @param nextHeaderAt - offset of the field that names the protocol; only for IPv6
   */
  steerToNext(
    from: IpInterface,
    mp: Mblk,
    protocol: number,
    offset: number,
    nextHeaderAt: number,
    notUnicast: boolean,
  ): boolean
}
