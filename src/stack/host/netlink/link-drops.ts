/** Reads the kernel's count of a link's drops. @see linux/if_link.h */
import type { LinkControl } from './links.ts'
import { LITTLE_ENDIAN, type NetlinkAttributes, parseAttributes } from './netlink.ts'
import { encodeLinkQuery, IFINFO_SIZE } from './rtnetlink.ts'

const IFLA_STATS64 = 23
/** Offset of `tx_dropped` in `struct rtnl_link_stats64`. */
const TX_DROPPED = 56

export function attributesOf(control: LinkControl, name: string): NetlinkAttributes {
  const [answer] = control.request(`find ${name}`, sequence => encodeLinkQuery(sequence, name))
  return parseAttributes(answer!.body, IFINFO_SIZE)
}

export const droppedOnSend = (control: LinkControl, name: string): number =>
  Number(attributesOf(control, name).get(IFLA_STATS64)!.getBigUint64(TX_DROPPED, LITTLE_ENDIAN))
