/** IP's services to transports for endpoints that join multicast groups. */
import type { IpAddress } from '../../../base/address/address.ts'
import { readZone } from '../../../base/address/zone.ts'
import { StackError } from '../../../base/errors.ts'
import type { GroupChoice } from '../../../transport/groups.ts'
import type { Ip } from '../ip.ts'
import { DEST_INTERFACE } from '../routing/destinations.ts'
import { type JoinedGroup, mergedSources } from './groups.ts'
import type { IpInterface } from './interfaces.ts'
import { lanOrLink } from './lan.ts'

export function groupsOf(ip: Ip): GroupChoice {
  const notify = (joined: JoinedGroup | undefined): void => {
    if (joined === undefined) return
    ip.destinations.invalidate()
    ip.interfaces[joined.link]?.announcer?.groupChanged(joined.words, mergedSources(joined))
  }
  return {
    linkFor: (group, at) => linkFor(ip, group, at).index,
    join: member => notify(ip.groups.add(member)),
    changed: member => notify(ip.groups.find(member)),
    leave: member => notify(ip.groups.remove(member)),
  }
}

function linkFor(ip: Ip, group: IpAddress, at = ''): IpInterface {
  const percent = at.indexOf('%')
  const isAny = percent < 0 && (at === '' || at === '0.0.0.0' || at === '::')
  const { destinations } = ip
  const found = isAny
    ? ip.interfaces[destinations.table[destinations.find(...group.words, 0) + DEST_INTERFACE]!]
    : percent < 0
      ? ip.addresses.interfaceOf(at)
      : ip.interfaces.find(each => each?.zone === readZone(at.slice(percent + 1)))
  if (found) return lanOrLink(ip, found)
  const known = ip.interfaces.flatMap(each => (each === null ? [] : [each.name]))
  throw new StackError('ERR_DEVICE_GONE', `this stack has no link that matches ${JSON.stringify(at)}`, {
    hint: `give an address of the link, or ::% and its name: ${known.join(', ')}`,
  })
}
