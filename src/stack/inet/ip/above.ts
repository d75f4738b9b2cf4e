/** What IP asks of a kernel that has the stack's addresses; see `../above/kernel-above.ts`. */
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import type { IpInterface } from './addresses/interfaces.ts'

/** `flag`: the stack's copy of a broadcast or multicast datagram of the kernel, which has made its own. */
export const MSG_FROM_ABOVE = 0x40

export interface KernelAboveHooks {
  /** The link that leads to the kernel. */
  readonly link: IpInterface
  /**
   * Offers a complete datagram for this node, after the filter. Its addresses are in `ip.packet`.
   * @param mp - consumed if the result is true
   * @param offset - of the transport header
   */
  takes(from: IpInterface, mp: Mblk, protocol: number, offset: number, size: number, toMany: boolean): boolean
  /** True for a unicast datagram to a port that no processor's TCP or UDP can have. */
  isOnlyForKernel(mp: BorrowedMblk, protocol: number, offset: number): boolean
  /** Sends a packet of the kernel. @param mp - consumed */
  output(mp: Mblk): void
}
