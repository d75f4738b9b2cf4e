/** Validated changes to a running IP instance, and reports of its state. Nothing here is on the data path. */

import {
  formatAddress,
  formatPrefix,
  fromWords,
  type IpAddress,
  network,
  type Prefix,
  parseAddress,
  sameAddress,
} from '../../base/address/address.ts'
import { formerLinkHint } from '../../base/address/former-names.ts'
import { formatMac } from '../../base/address/mac.ts'
import { LINK_LOCAL_WORD, unlinkZone, zoneNumber } from '../../base/address/zone.ts'
import { StackError } from '../../base/errors.ts'
import { checkKnownKeys } from '../../base/text/did-you-mean.ts'
import { IPV6_MTU_MIN } from '../../base/wire.ts'
import type { AnyQueue } from '../../streams/module.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { LinkAddresses } from '../../transport/link-addresses.ts'
import type { NewFlow } from '../../transport/new-flow.ts'
import { LOCAL, LOCAL_PORT, PROTOCOL, REMOTE, REMOTE_PORT } from '../../transport/unitdata.ts'
import type { RateLimitOptions } from '../icmp/rate-limit.ts'
import { sendIcmpError } from '../icmp/send-error.ts'
import { type AddressRole, KIND_BROADCAST, KIND_LOCAL, KIND_LOOPBACK } from './addresses/addresses.ts'
import {
  capabilityNames,
  checkInterfaceOptions,
  INTERFACES_MAX,
  IpInterface,
} from './addresses/interfaces.ts'
import { HOP_LIMIT_DEFAULT, Ip, type IpOptions } from './ip.ts'
import { emitSplit } from './output/transmit.ts'
import { DEST_INTERFACE, DEST_KIND, DEST_MTU } from './routing/destinations.ts'
import { writeSource } from './routing/own-route.ts'
import {
  type RouteOptions,
  readPrefix,
  readRoutes,
  routePrefixes,
  subnetLink,
} from './routing/route-options.ts'
import { describeRoute } from './routing/routes.ts'

/** The datagram size that every host can reassemble (RFC 791 §3.1). */
const IPV4_MTU_MIN = 576

/** Creates an IP instance without links. `makeIpDriver` wraps it as a driver. */
export function createIp(runtime: Runtime, options: IpOptions = {}): Ip {
  return new Ip(runtime, emitSplit, sendIcmpError, options)
}

/**
 * Returns the IP interface with this name.
 * @throws StackError `ERR_NOT_FOUND`
 */
export function findInterface(ip: Ip, name: string): IpInterface {
  const found = ip.interfaces.find(each => each?.name === name)
  if (found) return found
  const known = ip.interfaces.flatMap(each => (each === null ? [] : [each.name]))
  throw new StackError('ERR_NOT_FOUND', `ip has no interface "${name}"`, {
    hint: formerLinkHint(name, known) ?? `known: ${known.join(', ') || 'none'}`,
  })
}

/** Creates the interface for a newly linked stream. @throws StackError, leaving the state unchanged */
export function attachInterface(ip: Ip, out: AnyQueue, options: unknown): IpInterface {
  const checked = checkInterfaceOptions(options)
  if (ip.interfaces.some(each => each?.zone === zoneNumber(checked.name)))
    throw new StackError('ERR_ADDR_IN_USE', `ip: there is an interface named ${checked.name}`)
  if (checked.loopback === true && ip.loopback !== null)
    throw new StackError('ERR_ALREADY', 'ip: there is a loopback interface')
  const free = ip.interfaces.indexOf(null, 1)
  const index = ip.runtime.deferred?.numberOf(checked.name) ?? (free < 0 ? ip.interfaces.length : free)
  if (index > INTERFACES_MAX) throw new StackError('ERR_NO_BUFFERS', 'ip: too many interfaces')
  const added = new IpInterface(index, checked, out)
  while (ip.interfaces.length < index) ip.interfaces.push(null)
  ip.interfaces[index] = added
  if (added.loopback) ip.loopback = added
  try {
    for (const prefix of checked.prefixes) assignAddress(ip, added, prefix)
  } catch (error) {
    detachInterface(ip, added)
    throw error
  }
  ip.destinations.invalidate()
  return added
}

/** Removes an interface, with its addresses and routes, before its stream is unlinked. */
export function detachInterface(ip: Ip, link: IpInterface): void {
  link.up = false
  link.announcer?.detached()
  unlinkZone(link.zone)
  ip.addresses.removeAll(link)
  ip.groups.removeLink(link.index)
  ip.routes.remove(route => route.interface === link)
  ip.interfaces[link.index] = null
  if (ip.loopback === link) ip.loopback = null
  if (ip.above?.link === link) ip.above = null
  ip.destinations.invalidate()
}

/** Marks a link that failed or disappeared as down. It stays linked, but unusable, until it is unlinked. */
export function markLinkDown(ip: Ip, link: IpInterface, reason: string): void {
  link.up = false
  ip.destinations.invalidate()
  ip.runtime.event('warn', 'ip.link', `${link.name} ${reason}`)
}

function assignAddress(ip: Ip, owner: IpInterface, prefix: Prefix, role: AddressRole = 'own'): void {
  ip.addresses.add(owner, prefix, role)
  if (role !== 'silent') owner.announcer?.addressAdded(prefix.address, role === 'virtual')
  connectSubnet(ip, owner, prefix)
}

function connectSubnet(ip: Ip, owner: IpInterface, prefix: Prefix): void {
  const route = {
    prefix: network(prefix),
    interface: owner,
    gateway: null,
    metric: 0,
    origin: 'connected' as const,
  }
  // Two addresses of one subnet share the route.
  const known = ip.routes
    .covering(route.prefix.address)
    .some(
      each =>
        each.origin === 'connected' && each.interface === owner && samePrefix(each.prefix, route.prefix),
    )
  if (!known) ip.routes.add(route)
  ip.destinations.invalidate()
}

function samePrefix(a: Prefix, b: Prefix): boolean {
  return a.length === b.length && sameAddress(a.address, b.address)
}

/** Gives an interface an address, and a route to its subnet. @throws StackError */
export function addAddress(ip: Ip, interfaceName: string, text: string, role?: AddressRole): void {
  assignAddress(ip, findInterface(ip, interfaceName), readPrefix(text), role)
}

/** Takes an address away, and the route to its subnet if no other address needs it. @throws StackError `ERR_NOT_FOUND` */
export function removeAddress(ip: Ip, interfaceName: string, text: string): void {
  const owner = findInterface(ip, interfaceName)
  const removed = ip.addresses.remove(owner, readPrefix(text).address)
  if (removed === null) throw new StackError('ERR_NOT_FOUND', `${interfaceName} has no address ${text}`)
  if (removed.role !== 'silent') owner.announcer?.addressRemoved(removed.prefix.address)
  disconnectSubnet(ip, owner, network(removed.prefix))
}

/** Changes the prefix length of an address that an interface has. The address stays in use. @throws StackError */
export function resizeSubnet(ip: Ip, owner: IpInterface, prefix: Prefix): void {
  const before = ip.addresses.resize(owner, prefix)
  disconnectSubnet(ip, owner, network(before))
  connectSubnet(ip, owner, prefix)
  owner.announcer?.anycastChanged()
}

function disconnectSubnet(ip: Ip, owner: IpInterface, subnet: Prefix): void {
  const needed = ip.addresses.all.some(
    own => own.interface === owner && samePrefix(network(own.prefix), subnet),
  )
  if (!needed)
    ip.routes.remove(
      route => route.origin === 'connected' && route.interface === owner && samePrefix(route.prefix, subnet),
      ip.routes.covering(subnet.address),
    )
  ip.destinations.invalidate()
}

/**
 * Validates a route and adds it to the routing table.
 * @throws StackError, leaving the state unchanged
 */
export function addRoute(ip: Ip, options: RouteOptions): void {
  for (const route of readRoutes(options))
    ip.routes.add({ ...route, interface: routeInterface(ip, options, route.gateway), origin: 'static' })
  ip.destinations.invalidate()
}

/** Removes the static routes that match all given options. @throws StackError `ERR_NOT_FOUND` if none does */
export function removeRoute(ip: Ip, options: RouteOptions): void {
  const prefixes = routePrefixes(options).map(network)
  const out = options.interface === undefined ? null : findInterface(ip, options.interface)
  const gateway = options.gateway === undefined ? null : parseAddress(options.gateway)
  const removed = ip.routes.remove(
    route =>
      route.origin === 'static' &&
      (gateway === null || (route.gateway !== null && sameAddress(route.gateway, gateway))) &&
      prefixes.some(prefix => samePrefix(prefix, route.prefix)) &&
      (options.type === undefined || route.type === options.type) &&
      (out === null || route.interface === out) &&
      (options.metric === undefined || route.metric === options.metric),
    prefixes.flatMap(({ address }) => ip.routes.covering(address)),
  )
  if (removed === 0) throw new StackError('ERR_NOT_FOUND', `there is no static route to ${options.prefix}`)
  ip.destinations.invalidate()
}

function routeInterface(ip: Ip, options: RouteOptions, gateway: IpAddress | null): IpInterface {
  if (options.interface !== undefined) return findInterface(ip, options.interface)
  if (gateway === null) return findInterface(ip, 'lo')
  if (gateway.words[0] === LINK_LOCAL_WORD && gateway.words[1] !== 0) return zoneInterface(ip, gateway)
  const link = subnetLink(ip, gateway)
  if (link === null)
    throw new StackError('ERR_NETWORK_UNREACHABLE', `route: ${options.gateway} is on no subnet of ours`)
  return link
}

/** The link that a link-local address names. @throws StackError `ERR_BAD_ADDRESS` */
function zoneInterface(ip: Ip, address: IpAddress): IpInterface {
  const found = ip.interfaces.find(each => each?.zone === address.words[1])
  if (found) return found
  const known = ip.interfaces.flatMap(each => (each === null ? [] : [each.name]))
  throw new StackError(
    'ERR_BAD_ADDRESS',
    `${formatAddress(address)}: this stack has no link of the name behind the %`,
    { hint: `links: ${known.join(', ') || 'none'}` },
  )
}

/**
 * Adds the zone to a link-local address that has none. Uses the link that has the address, or that leads to the
 * address.
 * @throws StackError `ERR_BAD_ADDRESS` if the zone names no link of this stack
 */
export function withZone(ip: Ip, address: IpAddress): IpAddress {
  const [w0, w1, w2, w3] = address.words
  if (w0 !== LINK_LOCAL_WORD) return address
  if (w1 !== 0) {
    zoneInterface(ip, address)
    return address
  }
  const { destinations, numbered } = ip
  const egress = numbered[destinations.table[destinations.find(w0, w1, w2, w3, 0) + DEST_INTERFACE]!]
  const link = ip.addresses.ownerOf(w0, w1, w2, w3) ?? egress ?? null
  return link === null ? address : { family: 6, words: [w0, link.zone, w2, w3] }
}

/** Enables or disables forwarding of packets for other hosts (RFC 1812). Off by default. */
export function setForwarding(ip: Ip, on: boolean): void {
  if (typeof on !== 'boolean') throw new StackError('ERR_BAD_ARGUMENT', 'forwarding has to be true or false')
  if (on === ip.forwarding) return
  ip.forwarding = on
  // Only a router has anycast addresses.
  ip.destinations.invalidate()
  for (const link of ip.interfaces) link?.announcer?.anycastChanged()
}

/** Sets the default TTL and hop limit, 1 to 255. */
export function setHopLimit(ip: Ip, hopLimit: number): void {
  if (!Number.isInteger(hopLimit) || hopLimit < 1 || hopLimit > 255)
    throw new StackError('ERR_BAD_ARGUMENT', 'the hop limit has to be 1 to 255')
  ip.hopLimit = hopLimit
  ip.isHopLimitSet = true
}

/** Returns to the default hop limit, or to the one that a router advertises. */
export function resetHopLimit(ip: Ip): void {
  ip.hopLimit = HOP_LIMIT_DEFAULT
  ip.isHopLimitSet = false
}

/** Sets the rate limits for outgoing ICMP errors. Omitted limits are unchanged. */
export function setErrorLimit(ip: Ip, limits: Partial<RateLimitOptions>): void {
  checkKnownKeys('ICMP limits', limits, Object.keys(ip.errorLimit.options), 'ERR_BAD_ARGUMENT', 'key')
  for (const [name, value] of Object.entries(limits)) {
    if (typeof value !== 'number' || !(value >= 0 && value <= 1e9))
      throw new StackError('ERR_BAD_ARGUMENT', `ICMP limits: ${name} has to be 0 to 1,000,000,000`)
  }
  ip.errorLimit.configure({ ...ip.errorLimit.options, ...limits })
}

/** Forgets every path MTU that was learnt. */
export function clearPathMtu(ip: Ip): void {
  ip.pathMtu.clear()
  ip.destinations.invalidate()
}

/**
 * Handles a transport's negative advice (RFC 1122 §3.3.1.4) that an address is not answering. Drops the cached route,
 * so that the next packet is routed afresh. Keeps any learnt path MTU.
 * @param w0 - the address, four int32 words
 */
export function negativeAdvice(ip: Ip, w0: number, w1: number, w2: number, w3: number): void {
  ip.counters['paths-doubted']++
  ip.destinations.evict(w0, w1, w2, w3)
}

/** Describes IP's whole state as a JSON value. */
export function describeIp(ip: Ip): Record<string, unknown> {
  return {
    forwarding: ip.forwarding,
    hopLimit: ip.hopLimit,
    icmpLimits: ip.errorLimit.options,
    interfaces: ip.interfaces.flatMap(each => (each === null ? [] : [describeInterface(ip, each)])),
    routes: ip.routes.all.map(describeRoute),
    pathMtu: ip.pathMtu.describe(ip.nowSeconds()),
    protocols: ip.bound.flatMap((q, protocol) => (q === null ? [] : [protocol])),
    reassembly: { ...ip.reassembly.counters, bytes: ip.reassembly.bytes, datagrams: ip.reassembly.datagrams },
    routeCacheMisses: ip.destinations.misses,
  }
}

const prefixesOf = (ip: Ip, link: IpInterface): string[] =>
  ip.addresses.all.filter(own => own.interface === link).map(own => formatPrefix(own.prefix))

/** Lists the addresses of each interface, with their prefix lengths. */
export const interfaceAddresses = (ip: Ip): { name: string; addresses: string[] }[] =>
  ip.interfaces.flatMap(link => (link === null ? [] : [{ name: link.name, addresses: prefixesOf(ip, link) }]))

function describeInterface(ip: Ip, link: IpInterface): Record<string, unknown> {
  return {
    name: link.name,
    index: link.index,
    up: link.up,
    mtu: link.mtu,
    ...(link.mtu4 === link.mtu ? {} : { mtu4: link.mtu4 }),
    ...(link.mtu6 === link.mtu ? {} : { mtu6: link.mtu6 }),
    loopback: link.loopback,
    capabilities: capabilityNames(link.capabilities),
    addresses: prefixesOf(ip, link),
    packetsIn: link.packetsIn,
    packetsOut: link.packetsOut,
  }
}

/** Lists the links that are up, in the form in which programs see a host's interfaces. */
export function linkAddresses(ip: Ip): LinkAddresses[] {
  return ip.interfaces.flatMap(link => {
    if (!link?.up) return []
    const { index, announcer, loopback, name } = link
    const own = ip.addresses.all.filter(each => each.interface === link)
    const mac = announcer === null ? null : formatMac(announcer.mac.high, announcer.mac.low)
    return [{ name, index, isLoopback: loopback, mac, addresses: own.map(each => formatPrefix(each.prefix)) }]
  })
}

/** Whether a program may bind to an address: it is one of ours, or loopback. */
export function isOwnAddress(ip: Ip, address: IpAddress): boolean {
  const kind = ip.destinations.table[ip.destinations.find(...address.words, 0) + DEST_KIND]
  return kind === KIND_LOCAL || kind === KIND_LOOPBACK
}

/** Returns true if this stack treats the address as a broadcast address. */
export function isBroadcast(ip: Ip, address: IpAddress): boolean {
  return ip.addresses.kindOf(...address.words) === KIND_BROADCAST
}

/** Describes all routes, or those that an address takes. @throws StackError `ERR_BAD_ADDRESS` */
export function describeRoutes(ip: Ip, to?: string): Record<string, unknown>[] {
  if (to === undefined) return ip.routes.all.map(describeRoute)
  const { address } = readPrefix(to)
  const route = ip.routes.match(address.family, address.words, null)
  if (route === null) return []
  if (isOwnAddress(ip, address)) return [{ ...describeRoute(route), type: 'local' }]
  return (ip.multipath === null ? [route] : ip.routes.equalTo(route)).map(describeRoute)
}

/** Whether a route leads to an address, by a link that is up. */
export function hasRoute(ip: Ip, remote: IpAddress): boolean {
  return ip.destinations.table[ip.destinations.find(...remote.words, 0) + DEST_INTERFACE] !== 0
}

/** The flow of {@link sourceFor}. */
const flowWords = new Int32Array(LOCAL + 4)

/** The source address that packets to `remote` get; null if no route leads there, or no address can be the source. */
export function sourceFor(ip: Ip, remote: IpAddress, flow?: NewFlow): IpAddress | null {
  const at = ip.destinations.find(...remote.words, 0)
  if (ip.destinations.table[at + DEST_INTERFACE] === 0) return null
  const words = flowWords
  words.set(remote.words, REMOTE)
  words[PROTOCOL] = flow?.protocol ?? 0
  words[LOCAL_PORT] = flow?.localPort ?? 0
  words[REMOTE_PORT] = flow?.remotePort ?? 0
  writeSource(ip, at, words, 0)
  const word = (i: number): number => words[LOCAL + i]!
  if ((word(0) | word(1) | word(2) | word(3)) === 0) return null
  return fromWords(remote.family, word(0), word(1), word(2), word(3))
}

/**
 * Returns the MTU of the outgoing link for an address, ignoring any learnt path MTU.
 * @param w0 - the address, four int32 words
 * @returns the family's minimum MTU if there is no route
 */
export function linkMtu(ip: Ip, family: number, w0: number, w1: number, w2: number, w3: number): number {
  const at = ip.destinations.find(w0, w1, w2, w3, 0)
  const out = ip.numbered[ip.destinations.table[at + DEST_INTERFACE]!]
  return out?.mtuOf(family) ?? (family === 4 ? IPV4_MTU_MIN : IPV6_MTU_MIN)
}

/**
 * Returns the path MTU for an address: the outgoing link's MTU, or less if a router reported so.
 * @param w0 - the address, four int32 words
 * @returns the family's minimum MTU (RFC 791, RFC 8200 §5) if there is no route
 */
export function pathMtu(ip: Ip, family: number, w0: number, w1: number, w2: number, w3: number): number {
  const { table } = ip.destinations
  const at = ip.destinations.find(w0, w1, w2, w3, 0)
  if (table[at + DEST_INTERFACE] === 0) return family === 4 ? IPV4_MTU_MIN : IPV6_MTU_MIN
  return table[at + DEST_MTU]!
}
