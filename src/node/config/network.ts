/** Finds links, addresses and routes of a node that the stack or the kernel would refuse, before anything is opened. */

import {
  formatAddress,
  formatPrefix,
  type IpAddress,
  isMulticast,
  network,
  type Prefix,
  parseAddress,
  parsePrefix,
  prefixContains,
} from '../../stack/base/address/address.ts'
import { hasZone } from '../../stack/base/address/zone.ts'
import { StackError } from '../../stack/base/errors.ts'
import { IPV6_MTU_MIN } from '../../stack/base/wire.ts'
import { ADDRESSES_MAX, addressFault } from '../../stack/inet/ip/addresses/addresses.ts'
import { ROUTES_MAX } from '../../stack/inet/ip/routing/routes.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { noConnections } from '../../stack/streams/autopush-port.ts'
import { MODULES_MAX } from '../../stack/streams/plumbing.ts'
import { upperOf } from './own-link.ts'
import type { LinkConfig, NodeConfig, RouteConfig } from './schema.ts'

export type ConfigPath = readonly (string | number)[]
type ReportError = (path: ConfigPath, message: string) => void

/** The built-in drivers that declare `isConnectionless`. A file is checked before any driver exists. */
const CONNECTIONLESS = ['tun', 'tap', 'ethernet', 'wire', 'wireguard', 'loop', 'ip', 'icmp', 'udp']

/** Why an entry of `autopush` cannot have a `port`; null if it can, or if the driver is not built in. */
export const portDriverProblem = (driver: string): string | null =>
  CONNECTIONLESS.includes(driver) ? noConnections(driver) : null

/** A link's subnet, which implies a route. */
interface Subnet {
  readonly link: string
  readonly prefix: Prefix
}

const LOOPBACK_SUBNETS: readonly Subnet[] = ['127.0.0.0/8', '::1/128'].map(text => ({
  link: 'lo',
  prefix: parsePrefix(text)!,
}))
const LINK_LOCAL = parsePrefix('fe80::/64')!

export const hasFrames = (link: LinkConfig): boolean =>
  'ethernet' in link ? link.ethernet : link.driver === 'tap' || link.driver === 'ethernet'

/** Whether the link's device belongs to another program, so that the node only opens it. */
export const isPrepared = (link: { readonly driver: unknown }): boolean =>
  'prepared' in link && link.prepared === true

export const driverName = (link: LinkConfig): string => (link.driver === 'own' ? link.module : link.driver)

export function checkNetwork(config: NodeConfig, reportError: ReportError): void {
  checkLinks(config, reportError)
  if (config.kind === 'switch') return
  checkRoutes(config, checkAddresses(config, reportError), reportError)
}

/** Counts how often each key was seen. */
function counter(): (key: string) => number {
  const counts = new Map<string, number>()
  return key => counts.set(key, (counts.get(key) ?? 0) + 1).get(key)!
}

function checkLinks({ autopush, kind, links }: NodeConfig, reportError: ReportError): void {
  const count = counter()
  for (const [i, link] of links.entries()) {
    const at = (...keys: ConfigPath): ConfigPath => ['links', i, ...keys]
    if (link.name === 'lo' && kind === 'host') reportError(at('name'), 'lo is the name of the loopback')
    if (link.driver === 'wire') {
      if (count(`wire ${link.wire}`) > 2) reportError(at('wire'), `a third end of the wire ${link.wire}`)
    } else if (link.driver === 'tun' || link.driver === 'tap') {
      const device = link.device ?? link.name
      if (link.driver === 'tun' && link.above === true) {
        if (kind !== 'host') reportError(at('above'), 'a switch has no addresses that a kernel could share')
        else if (count('above') > 1) reportError(at('above'), 'a node can have only one link with "above"')
        if (link.kernel.addresses.length + link.kernel.routes.length > 0)
          reportError(at('kernel'), 'with "above", the kernel has the addresses of the node: remove "kernel"')
      }
      // Skip a link with a duplicate name, which gets its own error.
      if (count(`link ${link.name}`) === 1 && count(`device ${link.netns} ${device}`) > 1)
        reportError(at('device'), `a second device named ${device}`)
      for (const [j, { to, via }] of link.kernel.routes.entries())
        if (via !== undefined && to !== 'default' && via.includes(':') !== to.includes(':'))
          reportError(at('kernel', 'routes', j, 'via'), `${via} is not in the same address family as ${to}`)
      const ipv6 = link.kernel.addresses.findIndex(address => address.includes(':'))
      if (ipv6 >= 0 && link.mtu < IPV6_MTU_MIN)
        reportError(at('kernel', 'addresses', ipv6), `IPv6 needs an mtu of ${IPV6_MTU_MIN} or more`)
    }
    if ('memory' in link && link.memory !== undefined && link.memory.in === link.memory.out)
      reportError(at('memory'), 'in and out must be different files')
    const hasEther = kind === 'host' && hasFrames(link) && upperOf(link) === undefined
    const written = link.modules.filter(({ module }) => !hasEther || module !== 'ether').length
    const own = Number(hasEther) + Number('memory' in link && link.memory !== undefined)
    const modules = written + own + (autopush[driverName(link)]?.length ?? 0)
    if (modules > MODULES_MAX)
      reportError(at('modules'), `the link needs ${modules} modules, but the limit is ${MODULES_MAX}`)
    checkImpair(link.modules, at('modules'), reportError)
  }
  for (const [driver, modules] of Object.entries(autopush)) {
    checkImpair(modules, ['autopush', driver], reportError)
    const at = modules.findIndex(({ port }) => port !== undefined)
    const problem = at < 0 ? null : portDriverProblem(driver)
    if (problem !== null) reportError(['autopush', driver, at], problem)
  }
}

function checkImpair(modules: LinkConfig['modules'], path: ConfigPath, reportError: ReportError): void {
  for (const [j, { module, options }] of modules.entries())
    try {
      if (module === 'impair') parseImpairOptions(options)
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      reportError([...path, j], error.message)
    }
}

/** @returns the subnets of the node */
function checkAddresses({ links }: NodeConfig, reportError: ReportError): Subnet[] {
  const owners = new Map<string, string>()
  const subnets = new Map<string, Subnet>()
  let count = LOOPBACK_SUBNETS.length
  for (const [i, link] of links.entries()) {
    const connect = (prefix: Prefix): void =>
      void subnets.set(`${link.name} ${formatPrefix(prefix)}`, { link: link.name, prefix })
    const add = (text: string, path: ConfigPath): void => {
      const prefix = parsePrefix(text)!
      const address = formatAddress(prefix.address)
      // Link-local addresses such as fe80::1 need to be unique only per link.
      const key = hasZone(prefix.address.words[0]) ? `${address}%${link.name}` : address
      const fault = addressFault(prefix, false, link.driver === 'wireguard')
      if (fault !== null) reportError(path, `${text} cannot be an address of a link: ${fault}`)
      else if (owners.has(key)) reportError(path, `${address} is an address of ${owners.get(key)} already`)
      if (++count === ADDRESSES_MAX + 1)
        reportError(
          path,
          `too many addresses: a node has at most ${ADDRESSES_MAX}, with loopback and link-local ones`,
        )
      owners.set(key, link.name)
      connect(network(prefix))
    }
    for (const [j, text] of link.addresses.entries()) add(text, ['links', i, 'addresses', j])
    // An Ethernet link generates a link-local address if the address table has room.
    const hasLinkLocal = link.addresses.some(text => prefixContains(LINK_LOCAL, parsePrefix(text)!.address))
    if (hasFrames(link) && upperOf(link) === undefined && !hasLinkLocal && count < ADDRESSES_MAX) {
      count++
      connect(LINK_LOCAL)
    }
    for (const [j, text] of (link.silent ?? []).entries()) add(text, ['links', i, 'silent', j])
  }
  return [...LOOPBACK_SUBNETS, ...subnets.values()]
}

function checkRoutes(
  { links, routes }: NodeConfig,
  subnets: readonly Subnet[],
  reportError: ReportError,
): void {
  const mayLearnSubnets = links.some(
    link => link.driver === 'wireguard' || ('dhcp' in link && (link.dhcp || link.slaac)),
  )
  const count = counter()
  let total = subnets.length
  for (const [i, route] of routes.entries()) {
    const via = route.via === undefined ? null : parseAddress(route.via)
    const link = route.link ?? route.via?.split('%')[1] ?? (via === null ? undefined : linkTo(via, subnets))
    if (via !== null && isMulticast(via))
      reportError(['routes', i, 'via'], `${route.via} is a multicast address, not a next hop`)
    else if (via !== null && link === undefined && !mayLearnSubnets)
      reportError(
        ['routes', i, 'via'],
        `${route.via} is on no subnet of this node: correct it, or name the link`,
      )
    const prefixes = prefixesOf(route, via)
    const nextHopKey = `${link} ${via === null ? '' : formatAddress(via)} ${route.metric ?? 0}`
    const isConnected = (prefix: string): boolean =>
      via === null &&
      !route.metric &&
      subnets.some(each => each.link === link && formatPrefix(each.prefix) === prefix)
    if (prefixes.some(prefix => count(`${prefix} ${nextHopKey}`) > 1 || isConnected(prefix)))
      reportError(['routes', i], `there is such a route to ${route.to} already`)
    total += prefixes.length
  }
  if (total > ROUTES_MAX && subnets.length <= ROUTES_MAX)
    reportError(
      ['routes'],
      `the node needs ${total} routes with those of its subnets, but a stack holds at most ${ROUTES_MAX}`,
    )
}

/** Without a next hop, `default` means both families. */
function prefixesOf({ to }: RouteConfig, via: IpAddress | null): string[] {
  if (to !== 'default') return [formatPrefix(network(parsePrefix(to)!))]
  return via === null ? ['0.0.0.0/0', '::/0'] : [via.family === 4 ? '0.0.0.0/0' : '::/0']
}

function linkTo(address: IpAddress, subnets: readonly Subnet[]): string | undefined {
  const near = subnets.filter(({ prefix }) => prefixContains(prefix, address))
  return near.toSorted((a, b) => b.prefix.length - a.prefix.length)[0]?.link
}

/** Expands `default` to the zero-length prefix of the next hop's family. */
export function prefixOf(to: string, via: string | undefined): string {
  if (to !== 'default') return to
  return via?.includes(':') === true ? '::/0' : '0.0.0.0/0'
}
