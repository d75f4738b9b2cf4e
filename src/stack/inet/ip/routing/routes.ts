/**
 * The routing table. Picks the longest prefix, then the lowest metric, then a route without an owner, then the oldest.
 * Among the routes to one prefix, those with dead gateways come last, and after them those over links that a lab has
 * cut.
 */

import {
  type Family,
  formatAddress,
  formatPrefix,
  type IpAddress,
  maskWord,
  network,
  type Prefix,
} from '../../../base/address/address.ts'
import { StackError } from '../../../base/errors.ts'
import { IPV6_MTU_MIN } from '../../../base/wire.ts'
import type { DeferredLinks } from '../../../streams/deferred-links.ts'
import { HOPS_MAX } from '../../../transport/settings.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import { Gateways } from './gateways.ts'

/** Maximum routes per stack, without those that have an owner. Each owner can have as many. */
export const ROUTES_MAX = 4_096
export const METRIC_MAX = 1_000_000

export interface IpRoute {
  /** Destination prefix, with host bits cleared. */
  readonly prefix: Prefix
  /** The loopback for a blackhole. */
  readonly interface: IpInterface
  /** The next hop on a link with neighbours; on a point-to-point link it is only displayed. */
  readonly gateway: IpAddress | null
  readonly metric: number
  /** `connected`: added with an address. `static`: added by hand. `advertised`: learned from the network. */
  readonly origin: 'connected' | 'static' | 'advertised' | 'protocol' | 'service'
  /** The name of the protocol or service. */
  readonly owner?: string | undefined
  readonly type?: 'blackhole' | undefined
}

/** A route of the table. */
export interface InstalledRoute extends IpRoute {
  /** Number of its gateway in {@link RouteTable.gateways}; 0 if the destination is on the link. */
  readonly nextHop: number
  /**
   * 0 while the gateway is considered alive. Otherwise the failure's sequence number, which is larger for later
   * failures.
   */
  failure: number
}

export class RouteTable {
  private readonly list: InstalledRoute[] = []
  /** The routes by {@link hashPrefix} their prefix, and by next hop. Each group has the order of the list. */
  private readonly byPrefix: Groups = new Map()
  private readonly byHop: Groups = new Map()
  /** The prefix lengths that routes have had, longest first. A search tries each once. */
  private readonly lengths: Record<Family, number[]> = { 4: [], 6: [] }
  /** The {@link keyOf} of each route without an owner. */
  private readonly keys = new Set<string>()
  /** The gateways of the routes, and a balancer's backends, which are next hops too. */
  readonly gateways = new Gateways()

  /**
   * Cached results of {@link hasFallback} by gateway: 1 for yes, -1 for no, 0 if not computed since the routes changed.
   */
  private fallbacks = new Int8Array(ROUTES_MAX + HOPS_MAX + 1)
  private failures = 0
  /** The names of the links that a lab has cut. */
  private readonly cutLinks = new Set<string>()

  /** The runtime, which may have routes that are not added yet. @internal */
  owner: { readonly deferred: DeferredLinks | null } = { deferred: null }

  get all(): readonly InstalledRoute[] {
    this.owner.deferred?.openAll()
    return this.list
  }

  /** @throws StackError `ERR_ALREADY` if a route with the same prefix, interface, gateway and metric exists */
  add(route: IpRoute): InstalledRoute {
    this.owner.deferred?.openAll()
    const prefix = network(route.prefix)
    const { interface: out, gateway, metric, origin, owner, type } = route
    const added = { prefix, interface: out, gateway, metric, origin, owner, type, nextHop: 0, failure: 0 }
    if (owner === undefined) this.admit(added)
    added.nextHop = this.gateways.hold(route.gateway)
    if (added.nextHop >= this.fallbacks.length) this.fallbacks = new Int8Array(2 * added.nextHop)
    this.fallbacks.fill(0)
    this.list.splice(insertionIndex(added, this.list), 0, added)
    const { family, words } = prefix.address
    addToGroup(this.byPrefix, hashPrefix(family, words, prefix.length), added)
    addToGroup(this.byHop, added.nextHop, added)
    const lengths = this.lengths[family]
    if (!lengths.includes(prefix.length))
      this.lengths[family] = [...lengths, prefix.length].sort((a, b) => b - a)
    return added
  }

  private admit(route: IpRoute): void {
    const key = keyOf(route)
    if (this.keys.has(key)) {
      const text = `${formatPrefix(route.prefix)} by ${route.type ?? route.interface.name} with metric ${route.metric}`
      throw new StackError('ERR_ALREADY', `there is a route to ${text}`)
    }
    if (this.keys.size >= ROUTES_MAX)
      throw new StackError('ERR_NO_BUFFERS', `a stack has at most ${ROUTES_MAX} routes`)
    this.keys.add(key)
  }

  /**
   * Removes all routes for which `matches` is true.
   * @param among - the only routes that can match, each once
   * @returns the number removed
   */
  remove(matches: (route: InstalledRoute) => boolean, among: readonly InstalledRoute[] = this.all): number {
    const removed = among.filter(matches)
    for (const route of removed) {
      const { address, length } = route.prefix
      this.list.splice(this.list.indexOf(route), 1)
      removeFromGroup(this.byPrefix, hashPrefix(address.family, address.words, length), route)
      removeFromGroup(this.byHop, route.nextHop, route)
      if (route.owner === undefined) this.keys.delete(keyOf(route))
      this.gateways.release(route.nextHop)
    }
    this.fallbacks.fill(0)
    return removed.length
  }

  /** The routes whose prefix contains an address, in the order of {@link all}. */
  covering({ family, words }: IpAddress): InstalledRoute[] {
    this.owner.deferred?.openAll()
    return this.lengths[family].flatMap(length =>
      (this.byPrefix.get(hashPrefix(family, words, length)) ?? NONE).filter(({ prefix }) =>
        isPrefixOf(prefix, family, words, length),
      ),
    )
  }

  /** Whether another route could replace a route through this gateway. Cheap enough to call per packet. */
  hasFallback(nextHop: number): boolean {
    if (this.fallbacks[nextHop] === 0) this.fallbacks[nextHop] = this.computeFallback(nextHop) ? 1 : -1
    return this.fallbacks[nextHop] === 1
  }

  private computeFallback(nextHop: number): boolean {
    return (this.byHop.get(nextHop) ?? NONE).some(route =>
      this.covering(route.prefix.address).some(other => canReplace(other, route)),
    )
  }

  /** Notes whether a lab has cut a link. @returns true if that may change the choice of a route */
  setCut(link: string, isCut: boolean): boolean {
    if (this.cutLinks.has(link) === isCut) return false
    this.cutLinks[isCut ? 'add' : 'delete'](link)
    const areConflicting = (one: InstalledRoute, other: InstalledRoute): boolean =>
      (isUserRoute(one) || isUserRoute(other)) && (other.type === 'blackhole' || canReplace(other, one))
    return [...this.byPrefix.values()].some(routes =>
      routes.some(one => one.interface.name === link && routes.some(other => areConflicting(one, other))),
    )
  }

  /** Marks an unresponsive gateway as dead. @returns false if nothing changed, because its routes have no fallback */
  markDead(link: IpInterface, nextHop: number): boolean {
    const routes = nextHop !== 0 && this.hasFallback(nextHop) ? this.routesVia(link, nextHop) : []
    for (const route of routes) route.failure = ++this.failures
    return routes.length > 0
  }

  markAlive(link: IpInterface, nextHop: number): void {
    for (const route of this.routesVia(link, nextHop)) route.failure = 0
  }

  isDead(link: IpInterface, nextHop: number): boolean {
    return this.routesVia(link, nextHop).some(({ failure }) => failure !== 0)
  }

  usesGateway(link: IpInterface, nextHop: number): boolean {
    return nextHop !== 0 && this.routesVia(link, nextHop).length > 0
  }

  private routesVia(link: IpInterface, nextHop: number): InstalledRoute[] {
    return (this.byHop.get(nextHop) ?? NONE).filter(route => route.interface === link)
  }

  /** As {@link match}, but null for a blackhole. */
  find(family: Family, words: IpAddress['words'], only: IpInterface | null): InstalledRoute | null {
    const route = this.match(family, words, only)
    return route?.type === 'blackhole' ? null : route
  }

  /**
   * Finds the best route whose interface is up. If all gateways are dead, picks them round-robin (RFC 4861 §6.3.6).
   * @param only - consider only routes through this interface; null for any
   */
  match(family: Family, words: IpAddress['words'], only: IpInterface | null): InstalledRoute | null {
    if (only === null) this.owner.deferred?.openWayTo(family, words)
    else this.owner.deferred?.openAll()
    let dead: InstalledRoute | null = null
    const lengths = this.lengths[family]
    for (let i = 0; i < lengths.length; i++) {
      const routes = this.byPrefix.get(hashPrefix(family, words, lengths[i]!))
      if (routes === undefined) continue
      let cut: InstalledRoute | null = null
      for (let k = 0; k < routes.length; k++) {
        const route = routes[k]!
        const { prefix, interface: out } = route
        if (!isPrefixOf(prefix, family, words, lengths[i]!) || !supportsFamily(out, family)) continue
        if ((only !== null && out !== only) || (dead !== null && !canReplace(route, dead))) continue
        if (this.cutLinks.has(out.name)) cut ??= route
        else if (route.failure === 0) return route
        else if (dead === null || route.failure < dead.failure) dead = route
      }
      if (cut !== null) return dead ?? cut
    }
    return dead
  }

  /** The usable static routes with the prefix and metric of one that {@link find} returned, that one included. */
  equalTo(best: InstalledRoute): InstalledRoute[] {
    const isShared = ({ origin, type, failure, interface: out }: InstalledRoute): boolean =>
      origin === 'static' && type === undefined && failure === 0 && !this.cutLinks.has(out.name)
    if (!isShared(best)) return [best]
    const { address } = best.prefix
    return this.covering(address).filter(
      route => rank(route, best) === 0 && isShared(route) && supportsFamily(route.interface, address.family),
    )
  }
}

type Groups = Map<number, InstalledRoute[]>
const NONE: readonly InstalledRoute[] = []

function addToGroup(groups: Groups, key: number, route: InstalledRoute): void {
  const group = groups.get(key)
  if (group === undefined) groups.set(key, [route])
  else group.splice(insertionIndex(route, group), 0, route)
}

function removeFromGroup(groups: Groups, key: number, route: InstalledRoute): void {
  const group = groups.get(key)!
  if (group.length === 1) groups.delete(key)
  else group.splice(group.indexOf(route), 1)
}

/** Hashes the first `length` bits of an address into 30 bits, which V8 does not box. Prefixes can share a hash. */
function hashPrefix(family: Family, words: IpAddress['words'], length: number): number {
  let hash = length
  for (let i = family === 4 ? 3 : 0, bits = length; bits > 0; i++, bits -= 32) {
    hash = Math.imul(hash ^ (words[i]! & maskWord(bits)), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash >>> 2
}

/** Whether a prefix is the first `length` bits of an address. */
const isPrefixOf = (prefix: Prefix, family: Family, words: IpAddress['words'], length: number): boolean =>
  prefix.length === length && prefix.address.family === family && covers(prefix, words)

/** Whether a user or a user's code has added a route. */
const isUserRoute = ({ origin }: IpRoute): boolean => origin !== 'connected' && origin !== 'advertised'

/** RFC 8200 §5: a link that cannot carry 1280 bytes cannot carry IPv6. */
const supportsFamily = (out: IpInterface, family: Family): boolean =>
  out.up && (family === 4 || out.mtu >= IPV6_MTU_MIN)

/**
 * Whether `other` can replace `route`. It must have the same prefix, or packets could reach a network that they are not
 * meant for. Only a route advertised by an IPv6 router may fall back to a shorter prefix (RFC 4191 §3.2).
 */
function canReplace(other: InstalledRoute, route: InstalledRoute): boolean {
  if (other.type === 'blackhole') return false
  if (other.nextHop === route.nextHop && other.interface === route.interface) return false
  const { address, length } = route.prefix
  const mayBeShorter = route.origin === 'advertised' && address.family === 6
  if (mayBeShorter ? other.prefix.length > length : other.prefix.length !== length) return false
  return other.prefix.address.family === address.family && covers(other.prefix, address.words)
}

function covers(prefix: Prefix, words: IpAddress['words']): boolean {
  const { family, words: own } = prefix.address
  if (family === 4) return ((own[3] ^ words[3]) & maskWord(prefix.length)) === 0
  for (let i = 0; i < 4; i++) {
    if (((own[i]! ^ words[i]!) & maskWord(prefix.length - 32 * i)) !== 0) return false
  }
  return true
}

/** Longer prefixes first, then lower metrics. Owners go by name, so that replacing a route does not change its place. */
export function rank(a: IpRoute, b: IpRoute): number {
  const first = a.owner ?? ''
  const second = b.owner ?? ''
  return b.prefix.length - a.prefix.length || a.metric - b.metric || +(first > second) - +(first < second)
}

/** The index at which a new route belongs in a sorted list: after the older routes of its rank. */
function insertionIndex(route: IpRoute, list: readonly IpRoute[]): number {
  let [low, high] = [0, list.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (rank(list[middle]!, route) > 0) high = middle
    else low = middle + 1
  }
  return low
}

/** Two routes with the same key are duplicates. */
function keyOf({ prefix, interface: out, gateway, metric, type }: IpRoute): string {
  const { family, words } = prefix.address
  return [out.index, metric, prefix.length, family, words, gateway?.family, gateway?.words, type].join()
}

/** Describes a route for display. */
export function describeRoute(route: InstalledRoute): Record<string, unknown> {
  return {
    prefix: formatPrefix(route.prefix),
    ...(route.type === undefined ? { interface: route.interface.name } : { type: route.type }),
    ...(route.gateway === null ? {} : { gateway: formatAddress(route.gateway) }),
    metric: route.metric,
    origin: route.origin,
    ...(route.owner === undefined ? {} : { owner: route.owner }),
    usable: route.interface.up,
    ...(route.failure === 0 ? {} : { gatewayDead: true }),
  }
}
