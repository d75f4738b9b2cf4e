/**
 * A LAN made of one link to each other host, as in simulated tests. One further link has the host's addresses, and
 * stands for them all in broadcasts and multicast.
 */
import { StackError } from '../../../base/errors.ts'
import type { Ip } from '../ip.ts'
import type { IpInterface } from './interfaces.ts'

/**
 * Call it before the first broadcast, since known destinations stay as they are.
 * @param length - prefix length of the LAN's IPv4 subnet
 * @throws StackError `ERR_NOT_FOUND`
 */
export function makeLan(ip: Ip, name: string, length: number): void {
  const link = ip.interfaces.find(each => each?.name === name)
  if (!link) throw new StackError('ERR_NOT_FOUND', `there is no link named ${name}`)
  link.lanLength = length
  ip.addresses.reindex()
  ip.lan = link
}

/** Returns the LAN if a link is a part of it, and otherwise the link. */
export const lanOrLink = ({ lan }: Ip, link: IpInterface): IpInterface =>
  lan === null || link.loopback || link.isTunnel ? link : lan
