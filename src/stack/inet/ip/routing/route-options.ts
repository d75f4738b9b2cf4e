/** Reads and validates routes that are given as text. */
import {
  formatPrefix,
  type IpAddress,
  isMulticast,
  type Prefix,
  parseAddress,
  parsePrefix,
} from '../../../base/address/address.ts'
import { StackError } from '../../../base/errors.ts'
import type { IpInterface } from '../addresses/interfaces.ts'
import type { Ip } from '../ip.ts'
import { type IpRoute, METRIC_MAX } from './routes.ts'

/** A route, as `InetStack.addRoute` accepts it. */
export interface RouteOptions {
  /** `10.0.0.0/8`, an address, or `default` for both families (`0.0.0.0/0` or `::/0` for one). */
  readonly prefix: string
  /** Interface name. If omitted, it is derived from the gateway. */
  readonly interface?: string | undefined
  /** Gateway address. Must be on one of our subnets. That of an IPv4 route may be an IPv6 address. */
  readonly gateway?: string | undefined
  /** Metric from 0 to 1,000,000; 0 by default. The lowest wins. */
  readonly metric?: number | undefined
  /** `blackhole` drops packets without an ICMP error. Such a route has no interface or gateway. */
  readonly type?: 'blackhole' | undefined
}

export type ParsedRoute = Pick<IpRoute, 'prefix' | 'gateway' | 'metric' | 'type'>

const badRoute = (text: string): StackError => new StackError('ERR_BAD_ARGUMENT', `route: ${text}`)

/** @returns a route for each family that the options cover @throws StackError */
export function readRoutes(options: RouteOptions): ParsedRoute[] {
  const { gateway, metric = 0, type } = options
  if (!Number.isInteger(metric) || metric < 0 || metric > METRIC_MAX)
    throw badRoute(`metric has to be 0 to ${METRIC_MAX}`)
  if (type !== undefined && type !== 'blackhole')
    throw badRoute(`the only type is "blackhole", not ${JSON.stringify(type)}`)
  const prefixes = routePrefixes(options)
  const hasNextHop = gateway !== undefined || options.interface !== undefined
  if (hasNextHop && type !== undefined) throw badRoute('a blackhole has no next hop or link')
  if (!hasNextHop && type === undefined) throw badRoute('a next hop or a link has to be given')
  return prefixes.map(prefix => ({
    prefix,
    gateway: gateway === undefined ? null : readGateway(prefix, gateway),
    metric,
    type,
  }))
}

export function routePrefixes(options: RouteOptions): Prefix[] {
  if (options.prefix !== 'default') return [readPrefix(options.prefix)]
  const family = typeof options.gateway === 'string' ? (parseAddress(options.gateway)?.family ?? 0) : 0
  const both = ['0.0.0.0/0', '::/0'].map(readPrefix)
  return family === 0 ? both : both.filter(prefix => prefix.address.family === family)
}

export function readPrefix(text: string): Prefix {
  const prefix = typeof text === 'string' ? parsePrefix(text) : null
  if (prefix === null)
    throw new StackError('ERR_BAD_ADDRESS', `bad address or prefix ${JSON.stringify(text)}`)
  return prefix
}

/** IPv4 may go through an IPv6 gateway (RFC 8950, RFC 9229), but not the other way round. */
function readGateway(prefix: Prefix, text: string): IpAddress {
  const gateway = typeof text === 'string' ? parseAddress(text) : null
  if (gateway === null || gateway.family < prefix.address.family || isMulticast(gateway))
    throw new StackError(
      'ERR_BAD_ADDRESS',
      `${JSON.stringify(text)} is not a gateway to ${formatPrefix(prefix)}`,
    )
  return gateway
}

/** The link that has a gateway's subnet. It may be down, like a wire whose other end has not started yet. */
export function subnetLink(ip: Ip, gateway: IpAddress): IpInterface | null {
  const near = ip.routes.covering(gateway).filter(each => each.origin === 'connected')
  return (near.find(each => each.interface.up) ?? near[0])?.interface ?? null
}
