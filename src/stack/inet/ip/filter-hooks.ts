/** The packet filter's hooks into IP (`../filter/ip-hooks.ts`). Each consumes the packet unless it returns true. */
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { IpInterface } from './addresses/interfaces.ts'

/** `flag`: an ICMP error that the filter has accepted, on this processor or another. */
export const MSG_FILTERED = 0x80
/** Position in `flag` of the `ct state` that a packet takes through the loopback, if no entry can tell it. */
export const MSG_STATE_SHIFT = 8

export interface FilterHooks {
  /** Called for a new link. @throws StackError if a rule is for traffic of a link that bypasses the filter */
  checkLinks?(): void
  /** A super-datagram from a link, still unchecked. If there are rules, its datagrams enter IP one by one. */
  superDatagram(mp: Mblk, from: IpInterface): boolean
  /** A complete datagram for this stack. */
  input(mp: Mblk, size: number, from: IpInterface, notUnicast: boolean): boolean
  /** A packet or fragment for another host. */
  forward(mp: Mblk, size: number, from: IpInterface, out: IpInterface): boolean
  /** A packet of this stack, before it is cut into segments or fragments. */
  output(mp: Mblk, size: number, out: IpInterface): boolean
  /** In place of {@link output}: an ICMP error with which this stack answers a packet. */
  error(mp: Mblk, size: number, out: IpInterface): boolean
}
