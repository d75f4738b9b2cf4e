/** Requests about links that only the relay between a lab's machines makes. @see linux/if_link.h */
import type { StackError } from '../../base/errors.ts'
import { queryAttributes } from './link-drops.ts'
import type { LinkControl } from './links.ts'
import { attributeU32, NetlinkWriter, NLM_F_ACK } from './netlink.ts'
import {
  IFLA_LINK,
  IFLA_LINKINFO,
  type KernelLink,
  linkHeader,
  parseLink,
  RTM_GETLINK,
  RTM_NEWLINK,
} from './rtnetlink.ts'

const [IFLA_LINK_NETNSID, IFLA_TARGET_NETNSID] = [37, 46]
const [IFLA_INFO_SLAVE_DATA, IFLA_BRPORT_ISOLATED] = [5, 33]

/** A bridge forwards no frame from one isolated port to another. */
export function isolatePort(control: LinkControl, name: string): void {
  const { index } = control.get(name)
  control.request(`isolate the port ${name}`, sequence =>
    linkHeader(new NetlinkWriter(RTM_NEWLINK, NLM_F_ACK, sequence), index)
      .nested(IFLA_LINKINFO, info =>
        info.nested(IFLA_INFO_SLAVE_DATA, port => port.u8(IFLA_BRPORT_ISOLATED, 1)),
      )
      .finish(),
  )
}

/** @returns the other end of a veth, under any name and in any namespace; null if the pair is gone */
export function findPeer(control: LinkControl, name: string): KernelLink | null {
  try {
    const own = queryAttributes(control, name)
    const namespace = own.get(IFLA_LINK_NETNSID)
    const [reply] = control.request(`find the peer of ${name}`, sequence => {
      const query = linkHeader(
        new NetlinkWriter(RTM_GETLINK, NLM_F_ACK, sequence),
        attributeU32(own.get(IFLA_LINK), 0),
      )
      if (namespace !== undefined) query.u32(IFLA_TARGET_NETNSID, attributeU32(namespace, 0))
      return query.finish()
    })
    return parseLink(reply!)
  } catch (error) {
    // The kernel answers EINVAL while it destroys the peer's namespace.
    if (['ERR_NOT_FOUND', 'ERR_BAD_ARGUMENT'].includes((error as StackError).code)) return null
    throw error
  }
}
