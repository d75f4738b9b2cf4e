/** Reads the kernel's count of a link's drops. @see linux/if_link.h */
import type { LinkControl } from './links.ts'
import { LITTLE_ENDIAN, type NetlinkAttributes, parseAttributes } from './netlink.ts'
import { encodeLinkQuery, IFINFO_SIZE } from './rtnetlink.ts'

const IFLA_STATS64 = 23
/** Offsets of `rx_dropped` and `tx_dropped` in `struct rtnl_link_stats64`. */
const [RX_DROPPED, TX_DROPPED] = [48, 56]

export function queryAttributes(control: LinkControl, name: string): NetlinkAttributes {
  const [reply] = control.request(`find ${name}`, sequence => encodeLinkQuery(sequence, name))
  return parseAttributes(reply!.body, IFINFO_SIZE)
}

const readLinkCounter = (control: LinkControl, name: string, offset: number): number =>
  Number(queryAttributes(control, name).get(IFLA_STATS64)!.getBigUint64(offset, LITTLE_ENDIAN))

export const droppedOnSend = (control: LinkControl, name: string): number =>
  readLinkCounter(control, name, TX_DROPPED)

export const droppedOnReceive = (control: LinkControl, name: string): number =>
  readLinkCounter(control, name, RX_DROPPED)
