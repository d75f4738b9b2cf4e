/** The hook by which the stacks of a node's processors pass packets to each other (`../share/share.ts`). */
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { IpInterface } from './interfaces.ts'

export interface Sharing {
  /**
   * Offers a packet that has just come from a link, before any check.
   * @param mp - consumed if the result is true: the packet went to the first processor
   */
  givesToFirst(from: IpInterface, mp: Mblk): boolean
  /**
   * Offers a complete datagram for one of our addresses, which are in `ip.packet`.
   * @param mp - consumed if the result is true: nothing here wants it, so it went to the next processor
   * @param offset - of the transport header from the IP header
   * @param nextHeaderAt - offset of the field that names the protocol; only for IPv6
   */
  passesOn(
    from: IpInterface,
    mp: Mblk,
    protocol: number,
    offset: number,
    nextHeaderAt: number,
    notUnicast: boolean,
  ): boolean
}
