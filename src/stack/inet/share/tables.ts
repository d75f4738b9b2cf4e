/**
 * The tables that the processors of a node have in common, as values that can be sent to a thread. The first owns
 * addresses and routes, and the others have copies. Groups go the other way: the first reports and receives for all.
 */

import type { IpAddress, Prefix } from '../../base/address/address.ts'
import type { GroupMember } from '../../transport/groups.ts'
import { networkChanges, noteNetworkChange } from '../../transport/network-changes.ts'
import { Ether } from '../ether/ether.ts'
import type { NameServers } from '../ether/link-configurer.ts'
import { FollowerEther } from '../ether/shared-neighbours.ts'
import type { AddressRole, OwnAddress } from '../ip/addresses/addresses.ts'
import { groupsOf } from '../ip/addresses/group-choice.ts'
import { mergedSources } from '../ip/addresses/groups.ts'
import type { AdvertisedSettings } from '../ip/addresses/interfaces.ts'
import type { Ip } from '../ip/ip.ts'
import type { IpRoute } from '../ip/routing/routes.ts'

interface AddressRow {
  readonly link: string
  readonly prefix: Prefix
  readonly role: AddressRole
}

interface RouteRow {
  readonly link: string
  readonly prefix: Prefix
  readonly gateway: IpAddress | null
  readonly metric: number
  readonly origin: IpRoute['origin']
  readonly type: IpRoute['type']
}

export interface OwnedTables {
  readonly addresses: readonly AddressRow[]
  readonly routes: readonly RouteRow[]
  readonly networkChanges: number
  /** Settings that links have learned from routers and DHCP servers. */
  readonly links: readonly {
    readonly name: string
    readonly mtu: number
    readonly advertised: AdvertisedSettings
    readonly names: NameServers | null
  }[]
}

const addressRow = ({ interface: { name }, prefix, role }: OwnAddress): AddressRow => ({
  link: name,
  prefix,
  role,
})

const routeRow = ({ interface: { name }, prefix, gateway, metric, origin, type }: IpRoute): RouteRow => ({
  link: name,
  prefix,
  gateway,
  metric,
  origin,
  type,
})

const keyOf = (row: object): string => JSON.stringify(row)
const keysOf = (rows: readonly object[]): Set<string> => new Set(rows.map(keyOf))

export class StackTables {
  private readonly ip: Ip
  /** On the first processor: the members that stand for those of each other one. */
  private readonly proxies = new Map<number, readonly GroupMember[]>()

  constructor(ip: Ip) {
    this.ip = ip
  }

  /** Calls `listener` whenever a table may have changed, possibly in the middle of the change. */
  watch(listener: () => void): void {
    this.ip.destinations.watchers.push(listener)
  }

  owned(): OwnedTables {
    const { addresses, routes, interfaces } = this.ip
    return {
      addresses: addresses.all.map(addressRow),
      routes: routes.all.map(routeRow),
      networkChanges: networkChanges(this.ip.runtime),
      links: interfaces
        .filter(link => link !== null)
        .map(({ name, mtu, advertised, announcer }) => ({
          name,
          mtu,
          advertised,
          names: announcer instanceof Ether ? announcer.nameServers() : null,
        })),
    }
  }

  /** Makes this stack's tables equal to those of the first. A route that stays keeps what is known of its gateway. */
  copy(first: OwnedTables): void {
    const { addresses, routes, interfaces, destinations } = this.ip
    const links = new Map(interfaces.flatMap(link => (link === null ? [] : [[link.name, link] as const])))
    const before = this.owned()
    const had = keysOf([...before.addresses, ...before.routes])
    const retained = keysOf([...first.addresses, ...first.routes])
    const isNew = (row: AddressRow | RouteRow): boolean => links.has(row.link) && !had.has(keyOf(row))
    for (const own of addresses.all)
      if (!retained.has(keyOf(addressRow(own)))) addresses.remove(own.interface, own.prefix.address)
    routes.remove(route => !retained.has(keyOf(routeRow(route))))
    for (const { link, prefix, role } of first.addresses.filter(isNew))
      addresses.add(links.get(link)!, prefix, role)
    for (const { link, ...route } of first.routes.filter(isNew))
      routes.add({ ...route, interface: links.get(link)! })
    for (const { name, mtu, advertised, names } of first.links) {
      const link = links.get(name)
      link?.applyLinkInfo(mtu, link.capabilities, link.up)
      link?.advertise(advertised)
      if (names !== null && link?.announcer instanceof FollowerEther) link.announcer.names = names
    }
    noteNetworkChange(this.ip.runtime, first.networkChanges)
    destinations.invalidate()
  }

  /** The groups that this stack's endpoints are in, as one member for each group and link. */
  groups(): GroupMember[] {
    return this.ip.groups.all.map(joined => ({
      link: joined.link,
      group: joined.words,
      sources: mergedSources(joined),
    }))
  }

  /** On the first processor: joins what another one's {@link groups} has, and leaves what it had before. */
  joinFor(processor: number, members: readonly GroupMember[]): void {
    const groups = groupsOf(this.ip)
    const before = this.proxies.get(processor) ?? []
    this.proxies.set(processor, members)
    try {
      // Join first, so that routers never see a group left that is still wanted.
      for (const member of members) groups.join(member)
    } finally {
      for (const member of before) groups.leave(member)
    }
  }
}
