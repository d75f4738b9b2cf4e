/** The addresses and routes that a kernel above the stack needs. All its routes lead down to the stack. */
import {
  type Family,
  formatAddress,
  formatPrefix,
  formatV4Word,
  isLinkLocal,
  maskWord,
  type Prefix,
  parsePrefix,
  prefixContains,
} from '../../base/address/address.ts'
import { IPV6_MTU_MIN } from '../../base/wire.ts'
import type { OwnAddress } from '../ip/addresses/addresses.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import type { Ip } from '../ip/ip.ts'

/** How the kernel sends to a prefix. */
export interface KernelRouteAttributes {
  readonly source: string
  /** Null if the MTU of the kernel's device applies. */
  readonly mtu: number | null
}

export interface KernelView {
  /** Each address, with the broadcast address of its subnet or ''. */
  readonly addresses: ReadonlyMap<string, string>
  /** By prefix. */
  readonly routes: ReadonlyMap<string, KernelRouteAttributes>
}

function broadcastAddress({ interface: link, prefix: { address, length } }: OwnAddress): string {
  if (address.family === 6 || length > 30 || link.isTunnel) return ''
  return formatV4Word(address.words[3] | ~maskWord(length))
}

/** @param up - the link that leads to the kernel */
export function buildKernelView(ip: Ip, up: IpInterface, families: readonly Family[]): KernelView {
  // An address that is link-local in IPv6 means nothing on the kernel's device, which is another link.
  const shared = ip.addresses.all.filter(
    ({ interface: link, prefix: { address } }) =>
      !link.loopback && families.includes(address.family) && (address.family === 4 || !isLinkLocal(address)),
  )
  const addressesByFamily = (family: Family): OwnAddress[] =>
    shared.filter(own => own.prefix.address.family === family)
  return {
    addresses: new Map(shared.map(own => [formatAddress(own.prefix.address), broadcastAddress(own)])),
    routes: new Map(families.flatMap(family => buildRoutes(ip, up, family, addressesByFamily(family)))),
  }
}

const covers = (outer: Prefix, inner: Prefix): boolean =>
  outer.length <= inner.length && prefixContains(outer, inner.address)

/** The link to each prefix that may need a way of its own, the shortest prefix first. */
function egressLinks(ip: Ip, up: IpInterface, family: Family): [Prefix, IpInterface][] {
  const links = ip.interfaces.filter((link): link is IpInterface => link !== null && !link.loopback)
  const all = parsePrefix(family === 4 ? '0.0.0.0/0' : '::/0')!
  // The best route to a prefix comes first in the table.
  const routes = ip.routes.all.filter(
    ({ prefix: { address }, interface: link }) =>
      link.up && !link.loopback && address.family === family && (family === 4 || !isLinkLocal(address)),
  )
  const exits = new Map<string, [Prefix, IpInterface]>()
  const add = (prefix: Prefix, link: IpInterface): void => {
    const key = formatPrefix(prefix)
    if (!exits.has(key)) exits.set(key, [prefix, link])
  }
  for (const route of routes) add(route.prefix, route.interface)
  const longestFirst = routes.toSorted((a, b) => b.prefix.length - a.prefix.length)
  for (const prefix of links.flatMap(({ source }) => source?.except ?? [])) {
    const route = longestFirst.find(one => covers(one.prefix, prefix))
    if (route !== undefined) add(prefix, route.interface)
  }
  add(all, links.find(link => link !== up) ?? up)
  return [...exits.values()].sort(([a], [b]) => a.length - b.length)
}

/** The kernel sends from the same address as the stack would. It needs a route only where that or the MTU changes. */
function buildRoutes(
  ip: Ip,
  up: IpInterface,
  family: Family,
  all: readonly OwnAddress[],
): [string, KernelRouteAttributes][] {
  if (all.length === 0) return []
  const own = all.filter(({ role }) => role === 'own')
  const attributesFor = (prefix: Prefix, link: IpInterface): KernelRouteAttributes => {
    const ofLink = own.filter(one => one.interface === link)
    const onSubnet = ofLink.find(one => covers(one.prefix, prefix))
    const lender = link.source?.except.some(one => covers(one, prefix)) ? undefined : link.source?.link
    const borrowed = own.find(one => one.interface.name === lender)
    const { address } = (onSubnet ?? borrowed ?? ofLink[0] ?? own[0] ?? all[0]!).prefix
    const mtu = Math.max(link.mtuOf(family), family === 6 ? IPV6_MTU_MIN : 0)
    return { source: formatAddress(address), mtu: mtu < up.mtu ? mtu : null }
  }
  const routes: [Prefix, KernelRouteAttributes][] = []
  for (const [prefix, link] of egressLinks(ip, up, family)) {
    const attributes = attributesFor(prefix, link)
    const wider = routes.findLast(([one]) => covers(one, prefix))?.[1]
    if (wider?.source !== attributes.source || wider.mtu !== attributes.mtu) routes.push([prefix, attributes])
  }
  return routes.map(([prefix, attributes]) => [formatPrefix(prefix), attributes])
}
