/**
 * A program's requests to an endpoint, by ioctl or when it opens one: `udp.bind`, `udp.connect`, `udp.disconnect`,
 * `udp.name`, `udp.set`, `udp.join`, `udp.leave`, `udp.share`, `udp.links`, `udp.dropped`; and `udp.ports` to the
 * control stream. Arguments come from outside and are checked here.
 */

import { type IpAddress, isUnspecified, parseAddress, UNSPECIFIED_V6 } from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import { addressArgument, type Fields, fields, flag, integer } from '../../transport/arguments.ts'
import { DROPPED_REQUEST, type EndpointNames } from '../../transport/datagram-end.ts'
import {
  type EndpointSettings,
  RECEIVE_BYTES_MAX,
  RECEIVE_BYTES_MIN,
  SETTINGS,
} from '../../transport/udp-options.ts'
import { bind, connect, disconnect } from './bind.ts'
import { claim } from './claims.ts'
import { SEND_LIMITS } from './counters.ts'
import type { UdpState } from './endpoint.ts'
import { join, leave, linkOrNone } from './groups.ts'
import type { Udp } from './state.ts'

const GROUP_FIELDS = ['group', 'interface', 'source']

/** Handles one request. @throws StackError if the request is invalid */
export function request(udp: Udp, e: UdpState, command: string, argument: unknown): unknown {
  switch (command) {
    case 'udp.bind':
      return handleBind(udp, e, fields(command, argument, ['address', 'port']))
    case 'udp.connect':
      return handleConnect(udp, e, fields(command, argument, ['address', 'port']))
    case 'udp.disconnect':
      disconnect(udp, e)
      return e.names
    case 'udp.name':
      return e.names
    case 'udp.set':
      set(udp, e, fields(command, argument, SETTINGS))
      return settingsOf(e)
    case 'udp.share':
      // Like SO_REUSEADDR after bind, so that another process that gets this socket can bind to the same port.
      e.reuseAddress = true
      if (e.port !== 0) claim(udp, e, e.localAddress, e.port)
      return e.names
    case DROPPED_REQUEST:
      countDropped(udp, e, fields(command, argument, ['received', 'sent']))
      return e.names
    case 'udp.links':
      return udp.sources?.links?.() ?? []
    case 'udp.join':
      join(udp, e, fields(command, argument, GROUP_FIELDS))
      return e.names
    case 'udp.leave':
      leave(udp, e, fields(command, argument, GROUP_FIELDS))
      return e.names
    default:
      throw new StackError('ERR_IOCTL', `an endpoint of udp does not know "${command}"`)
  }
}

function countDropped(udp: Udp, e: UdpState, argument: Fields): void {
  const countOf = (key: string): number => integer(DROPPED_REQUEST, key, argument[key] ?? 0, 0, 2 ** 31)
  const [received, sent] = [countOf('received'), countOf('sent')]
  e.counters['receive-full'] += received
  udp.counters['receive-full'] += received
  if (sent > 0) udp.runtime.drops.at(SEND_LIMITS, 'udp')['send-full'] += sent
}

/** Settings and bindings of a new endpoint. */
export function applyOptions(udp: Udp, e: UdpState, options: Fields): void {
  set(udp, e, options)
  if (options['bind'] !== undefined) handleBind(udp, e, fields('bind', options['bind'], ['address', 'port']))
  if (options['connect'] !== undefined)
    handleConnect(udp, e, fields('connect', options['connect'], ['address', 'port']))
}

function handleBind(udp: Udp, e: UdpState, argument: Fields): EndpointNames {
  const { address } = argument
  const port = argument['port'] === undefined ? 0 : integer('bind', 'port', argument['port'], 0, 65_535)
  bind(
    udp,
    e,
    address === undefined || address === '' ? null : withZone(udp, addressArgument('bind', address)),
    port,
  )
  return e.names
}

function handleConnect(udp: Udp, e: UdpState, argument: Fields): EndpointNames {
  const port = integer('connect', 'port', argument['port'], 1, 65_535)
  connect(udp, e, withZone(udp, addressArgument('connect', argument['address'])), port)
  return e.names
}

const withZone = ({ sources }: Udp, address: IpAddress): IpAddress => sources?.withZone?.(address) ?? address

/** All or nothing: everything is checked before anything changes. */
function set(udp: Udp, e: UdpState, argument: Fields): void {
  const isSet = (name: string): boolean => argument[name] !== undefined
  const ttl = isSet('ttl') ? integer('set', 'ttl', argument['ttl'], 0, 255) : e.ttl
  const trafficClass = isSet('trafficClass')
    ? integer('set', 'trafficClass', argument['trafficClass'], 0, 255)
    : e.trafficClass
  const broadcast = flag(argument, 'broadcast', e.broadcast)
  const multicastTtl = isSet('multicastTtl')
    ? integer('set', 'multicastTtl', argument['multicastTtl'], 0, 255)
    : e.multicastTtl
  const multicastLoopback = flag(argument, 'multicastLoopback', e.multicastLoopback)
  const dontFragment = flag(argument, 'dontFragment', e.dontFragment)
  const superDatagrams = flag(argument, 'superDatagrams', e.superDatagrams)
  if (isSet('multicastInterface')) setGroupLink(udp, e, argument['multicastInterface'])
  if (isSet('receiveBytes')) {
    const requestedBytes = argument['receiveBytes']
    e.setReceiveBytes(integer('set', 'receiveBytes', requestedBytes, RECEIVE_BYTES_MIN, RECEIVE_BYTES_MAX))
  }
  e.ttl = ttl
  e.trafficClass = trafficClass
  e.broadcast = broadcast
  e.multicastTtl = multicastTtl
  e.multicastLoopback = multicastLoopback
  e.dontFragment = dontFragment
  e.superDatagrams = superDatagrams
}

/** @throws StackError `ERR_ADDR_NOT_AVAILABLE` if `at` names no link */
function setGroupLink({ groups }: Udp, e: UdpState, at: unknown): void {
  if (typeof at !== 'string')
    throw new StackError('ERR_BAD_ARGUMENT', 'set: multicastInterface has to be text')
  const address = parseAddress(at)
  const isAny = at === '' || (address !== null && isUnspecified(address) && !at.includes('%'))
  if (!isAny && groups === null) throw new StackError('ERR_NETWORK_DOWN', 'set: nothing is below udp')
  const link = isAny ? 0 : linkOrNone(groups!, address ?? UNSPECIFIED_V6, at)
  if (link < 0)
    throw new StackError(
      'ERR_ADDR_NOT_AVAILABLE',
      `set: this stack has no link that matches ${JSON.stringify(at)}`,
    )
  e.multicastLink = link
  e.multicastSource = !isAny && address?.family === 4 ? address.words[3] : 0
  e.multicastInterface = isAny ? '' : at
}

function settingsOf(e: UdpState): EndpointSettings {
  const { ttl, trafficClass, broadcast, dontFragment, superDatagrams, receiveBytes } = e
  const { multicastTtl, multicastLoopback, multicastInterface } = e
  return {
    ttl,
    trafficClass,
    broadcast,
    dontFragment,
    superDatagrams,
    receiveBytes,
    multicastTtl,
    multicastLoopback,
    multicastInterface,
  }
}
