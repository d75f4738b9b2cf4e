/**
 * Derives a link's configuration from its DHCP lease and from what its routers have advertised. The result depends on
 * no earlier one, so the order in which they spoke leaves no trace. `learned-link.ts` applies it.
 */
import {
  type AddressWords,
  formatV4Word,
  formatV6Words,
  fromV4Word,
  type IpAddress,
  type Prefix,
} from '../../base/address/address.ts'
import type { MacAddress } from '../../base/address/mac.ts'
import type { AdvertisedSettings } from '../ip/addresses/interfaces.ts'
import type { DhcpReply } from '../wire/dhcp.ts'
import { interfaceIdentifier } from './interface-identifier.ts'
import type { NameServers } from './link-configurer.ts'
import type { RouterStatements } from './routers.ts'

/** Base metric of learned routes, high enough that routes added by hand win. */
const METRIC = 1_024
/** Metric step between low, medium and high preference. */
const PREFERENCE_STEP = 256
/** Metric of on-link prefixes, which win over a router for the same prefix (RFC 4861 §5.2). */
const ON_LINK_METRIC = 256
/** Maximum routes per lease, so that a server cannot fill the routing table. */
export const LEASE_ROUTES_MAX = 512
/** A lease's MTU is ignored below the size that every host must accept (RFC 791 §3.1). */
const LEASE_MTU_MIN = 576

export interface LearnedRoute {
  readonly prefix: Prefix
  readonly gateway: IpAddress | null
  readonly metric: number
}

export interface LinkConfiguration {
  readonly addresses: readonly Prefix[]
  readonly routes: readonly LearnedRoute[]
  readonly names: NameServers
  readonly advertised: AdvertisedSettings
}

interface LinkIdentity {
  readonly name: string
  readonly zone: number
  readonly mac: MacAddress
  /** The addresses that it gave up as duplicates. */
  readonly lost: { has(address: string): boolean }
}

export function deriveConfiguration(
  link: LinkIdentity,
  lease: DhcpReply | null,
  { all, attachment }: RouterStatements,
  now: number,
): LinkConfiguration {
  const addresses = lease === null ? [] : [{ address: fromV4Word(lease.address), length: lease.prefixLength }]
  const routes = lease === null ? [] : leaseRoutes(lease)
  const names = { servers: lease?.dns.map(formatV4Word) ?? [], search: [...(lease?.search ?? [])] }
  const sources: AdvertisedSettings['sources'][number][] = []
  const parameters = { mtu: 0, 'hop-limit': 0 }
  const hasSubnet = (kind: 'address' | 'on-link', [w0, w1]: AddressWords): boolean =>
    all.some(
      each =>
        each.kind === kind &&
        each.words[0] === w0 &&
        each.words[1] === w1 &&
        (!('length' in each) || each.length === 64),
    )
  const slaacAddress = ([w0, w1]: AddressWords): AddressWords => [w0, w1, ...interfaceIdentifier(link.mac)]
  const isStale = (each: (typeof all)[number]): boolean => each.attachment < attachment
  for (const each of [...all.filter(each => !isStale(each)), ...all.filter(isStale)]) {
    switch (each.kind) {
      case 'router':
      case 'route': {
        const gateway = v6([each.router[0], link.zone, each.router[2], each.router[3]])
        const metric = METRIC - (isStale(each) ? -2 : each.preference) * PREFERENCE_STEP
        routes.push({ prefix: { address: v6(each.words), length: each.length }, gateway, metric })
        break
      }
      case 'on-link':
        // An address with the prefix's length brings this route with it.
        if (
          each.length !== 64 ||
          !hasSubnet('address', each.words) ||
          link.lost.has(formatV6Words(...slaacAddress(each.words)))
        )
          routes.push({
            prefix: { address: v6(each.words), length: each.length },
            gateway: null,
            metric: ON_LINK_METRIC,
          })
        break
      case 'address': {
        const words = slaacAddress(each.words)
        addresses.push({ address: v6(words), length: hasSubnet('on-link', words) ? 64 : 128 })
        sources.push({
          words,
          isDeprecated: isStale(each) || each.preferredUntil <= now,
          routers: each.routers,
        })
        break
      }
      case 'server':
        // A link-local address needs its zone.
        names.servers.push(each.name.startsWith('fe80:') ? `${each.name}%${link.name}` : each.name)
        break
      case 'search':
        if (!names.search.includes(each.name)) names.search.push(each.name)
        break
      default:
        if (!isStale(each)) parameters[each.kind] = each.value
    }
  }
  return {
    addresses,
    routes,
    names,
    advertised: { mtu4: leaseMtu(lease), mtu6: parameters.mtu, hopLimit: parameters['hop-limit'], sources },
  }
}

const v6 = (words: AddressWords): IpAddress => ({ family: 6, words })

const leaseMtu = (lease: DhcpReply | null): number =>
  lease?.mtu !== undefined && lease.mtu >= LEASE_MTU_MIN ? lease.mtu : 0

/** Shorter prefixes come first, so that the default route is included if not all routes fit. */
const leaseRoutes = ({ routes }: DhcpReply): LearnedRoute[] =>
  routes
    .toSorted((a, b) => a.length - b.length)
    .slice(0, LEASE_ROUTES_MAX)
    .map(({ destination, length, gateway }, i) => ({
      prefix: { address: fromV4Word(destination), length },
      gateway: gateway === 0 ? null : fromV4Word(gateway),
      metric: METRIC + i,
    }))
