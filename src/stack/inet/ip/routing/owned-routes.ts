/**
 * The routes of one protocol or service, one for each prefix. A route is in the table whenever the node has its link.
 * Each version of a protocol is an owner of its own, so a new version's routes are in place before the old ones go.
 */
import { formatPrefix, type IpAddress, network, type Prefix } from '../../../base/address/address.ts'
import { LINK_LOCAL_WORD, zoneNumber } from '../../../base/address/zone.ts'
import { declareCounters, limit } from '../../../base/counters.ts'
import { StackError } from '../../../base/errors.ts'
import type { Instant } from '../../../base/time.ts'
import { Timer } from '../../../base/timers.ts'
import { fields } from '../../../transport/arguments.ts'
import type { OwnedRoute, RouteOwner } from '../../../transport/route-owner.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import type { Ip } from '../ip.ts'
import { type ParsedRoute, readRoutes, routePrefixes, subnetLink } from './route-options.ts'
import { type InstalledRoute, ROUTES_MAX } from './routes.ts'

const KEYS = ['to', 'via', 'link', 'metric', 'type']
/** A node opens its links after its protocols. A link that takes longer than this is probably misspelt. In µs. */
const LINK_WAIT = 10_000_000
const LIMITS = declareCounters({
  'routes-refused': limit(
    'cap',
    `not added, because a protocol or service has ${ROUTES_MAX} already`,
    'announce fewer prefixes, or aggregate them',
    'route',
  ),
})

interface Entry {
  readonly route: ParsedRoute
  readonly link: string | undefined
  /** The route's link or next hop, for a message. */
  readonly needs: string
  /** Null while the node lacks the link. */
  installed: InstalledRoute | null
}

const keyOf = (prefix: Prefix): string => formatPrefix(network(prefix))
const nextHopKey = ({ route, link }: Entry): string =>
  [link, route.gateway?.words, route.metric, route.type].join()

/** The zone of a link-local gateway; 0 if it has none, and null for any other gateway. */
const zoneOf = (gateway: IpAddress | null): number | null =>
  gateway?.words[0] === LINK_LOCAL_WORD ? gateway.words[1] : null

export class OwnedRoutes implements RouteOwner {
  private readonly entries = new Map<string, Entry>()
  private readonly ip: Ip
  private readonly origin: 'protocol' | 'service'
  private readonly name: string
  private readonly syncTimer = new Timer(() => this.syncLinks())
  private readonly linkWait = new Timer(() => this.warnOfLinks())
  /** IP is in the middle of a change when it calls a watcher. */
  private readonly watcher = (): void => this.arm(this.syncTimer, 1)
  private isClosed = false

  constructor(ip: Ip, origin: 'protocol' | 'service', name: string) {
    this.ip = ip
    this.origin = origin
    this.name = name
  }

  get size(): number {
    return this.entries.size
  }

  /** @returns false if there is no room. Neighbours choose how many routes there are, so that is no exception. */
  add(given: OwnedRoute): boolean {
    const { entries, ip } = this
    if (this.isClosed)
      throw new StackError('ERR_STREAM_CLOSED', `addRoute: the ${this.origin} ${this.name} has stopped`)
    const wanted = this.read(given)
    if (entries.size + wanted.filter(({ route }) => !entries.has(keyOf(route.prefix))).length > ROUTES_MAX) {
      ip.runtime.drops.at(LIMITS, this.name)['routes-refused']++
      return false
    }
    if (!ip.destinations.watchers.includes(this.watcher)) ip.destinations.watchers.push(this.watcher)
    for (const entry of wanted) {
      const key = keyOf(entry.route.prefix)
      const former = entries.get(key)
      if (former !== undefined && nextHopKey(former) === nextHopKey(entry)) continue
      entries.set(key, entry)
      // Add first, so that a gateway of both keeps its number, which queued packets carry.
      this.install(entry)
      if (entry.installed === null) this.arm(this.linkWait, LINK_WAIT)
      this.withdraw(former)
      ip.destinations.invalidate()
    }
    return true
  }

  remove(to: string): void {
    for (const key of routePrefixes({ prefix: to }).map(keyOf)) {
      this.withdraw(this.entries.get(key))
      if (this.entries.delete(key)) this.ip.destinations.invalidate()
    }
  }

  removeAll(): void {
    const { destinations, runtime } = this.ip
    if (destinations.watchers.includes(this.watcher))
      destinations.watchers.splice(destinations.watchers.indexOf(this.watcher), 1)
    runtime.timers.cancel(this.syncTimer)
    runtime.timers.cancel(this.linkWait)
    if (this.entries.size === 0) return
    for (const entry of this.entries.values()) this.withdraw(entry)
    this.entries.clear()
    destinations.invalidate()
  }

  close(): void {
    this.isClosed = true
    this.removeAll()
  }

  /** @throws StackError `ERR_BAD_ARGUMENT`, `ERR_BAD_ADDRESS` */
  private read(given: OwnedRoute): Entry[] {
    const refuse = (text: string): never => {
      throw new StackError('ERR_BAD_ARGUMENT', `addRoute: ${text}`)
    }
    if (typeof given !== 'object' || fields('addRoute', given, KEYS)['to'] === undefined)
      refuse("pass a route, such as { to: '10.1.0.0/24', via: '10.0.0.2' }")
    const { to, via, metric, type } = given
    const link = given.link ?? undefined
    if (link !== undefined && typeof link !== 'string') refuse("link is the name of a link, such as 'eth0'")
    return readRoutes({ prefix: to, gateway: via, interface: link, metric, type }).map(route => {
      const zone = zoneOf(route.gateway)
      if (zone === 0 && link === undefined) refuse(`${via} is link-local, so the route needs a link`)
      if (zone && link !== undefined && zone !== zoneNumber(link)) refuse(`${via} is not on ${link}`)
      const needs = link === undefined ? `a link to ${via}` : `the link ${link}`
      return { route, link, needs, installed: null }
    })
  }

  private linkOf({ route: { gateway, type }, link }: Entry): IpInterface | null {
    const { ip } = this
    if (type === 'blackhole') return ip.loopback
    if (link !== undefined) return ip.interfaces.find(each => each?.name === link) ?? null
    const zone = zoneOf(gateway)
    return zone ? (ip.interfaces.find(each => each?.zone === zone) ?? null) : subnetLink(ip, gateway!)
  }

  /** Puts a route on the link that it should have now. @returns whether the table has changed */
  private install(entry: Entry): boolean {
    const link = this.linkOf(entry)
    if (link === (entry.installed?.interface ?? null)) return false
    this.withdraw(entry)
    const { origin, name: owner } = this
    entry.installed = link && this.ip.routes.add({ ...entry.route, interface: link, origin, owner })
    return true
  }

  private withdraw(entry: Entry | undefined): void {
    const { numbered, routes } = this.ip
    const installed = entry?.installed
    // A link that was removed took its routes with it.
    if (installed && numbered[installed.interface.index] === installed.interface)
      routes.remove(() => true, [installed])
  }

  private syncLinks(): void {
    let hasChanged = false
    for (const entry of this.entries.values()) hasChanged = this.install(entry) || hasChanged
    if (hasChanged) this.ip.destinations.invalidate()
  }

  private warnOfLinks(): void {
    const waiting = this.entries.values().find(({ installed }) => installed === null)
    if (waiting === undefined) return
    const links = this.ip.interfaces.flatMap(link => link?.name ?? []).join(', ')
    const { runtime } = this.ip
    const problem = `the route to ${keyOf(waiting.route.prefix)} waits for ${waiting.needs}, but the links are: ${links}`
    runtime.event('warn', `${this.origin}.no-link`, `${this.name}: ${problem}`)
    runtime.deviations.note({
      kind: 'skipped',
      place: `${this.name}.addRoute`,
      count: 1,
      unit: 'route',
      text: `not in the table: ${problem}`,
      remedy: 'give addRoute a link of this node, or a next hop on one of its subnets',
    })
  }

  private arm(timer: Timer, microseconds: number): void {
    if (!timer.armed) this.ip.runtime.timers.arm(timer, (this.ip.now() + microseconds) as Instant)
  }
}
