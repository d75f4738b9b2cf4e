/**
 * TCP requests other than data: how a stream is opened, settings of a connection (`tcp.set`), its snapshot
 * (`tcp.info`), settings of the stack. Arguments come from outside and are checked here.
 */

import { resolveDestination } from '../../../base/address/address.ts'
import { StackError } from '../../../base/errors.ts'
import { addressArgument, fields, integer } from '../../../transport/arguments.ts'
import type { ConnectionEnd } from '../../../transport/primitives.ts'
import { readTcpSettings } from '../../../transport/setting-ranges.ts'
import {
  CONNECT_FIELDS,
  type ConnectionSettings,
  LISTEN_FIELDS,
  type TcpConnectOptions,
  type TcpListenOptions,
  type TcpSettings,
} from '../../../transport/settings.ts'
import type { ListenRequest } from '../open/listener.ts'
import type { ConnectRequest } from '../open/open.ts'
import type { ConnectionUser } from '../tcb.ts'
import type { Listening } from './listening.ts'
import type { TcpTransport } from './transport.ts'

/** Options of `Stream.open(runtime, 'tcp', { options })`: exactly one of them. */
export type TcpOpenOptions =
  | { readonly connect: TcpConnectOptions }
  | { readonly listen: TcpListenOptions }
  /** Accepts the next connection from this listener, which must have one pending. */
  | { readonly accept: Listening }

export function connectRequest(
  transport: TcpTransport,
  options: unknown,
  user: ConnectionUser,
): ConnectRequest {
  const given = fields('connect', options, CONNECT_FIELDS)
  const { localAddress } = given
  const local =
    localAddress === undefined ? undefined : transport.withZone(addressArgument('connect', localAddress))
  return {
    remote: resolveDestination(
      transport.withZone(addressArgument('connect', given['address'])),
      local ?? null,
    ),
    remotePort: integer('connect', 'port', given['port'], 0, 65_535),
    local,
    localPort: parsePort('connect', 'localPort', given['localPort']),
    reuseAddress: given['reuseAddress'] === true,
    settings: parseSettings(transport, given['settings'], transport.tcp.connectionDefaults),
    user,
  }
}

export function listenRequest(transport: TcpTransport, options: unknown): ListenRequest {
  const given = fields('listen', options, [...LISTEN_FIELDS, 'onlyBinds'])
  const { address, backlog } = given
  return {
    address:
      address === undefined || address === '' ? null : transport.withZone(addressArgument('listen', address)),
    port: parsePort('listen', 'port', given['port']),
    ...(backlog === undefined ? {} : { backlog: integer('listen', 'backlog', backlog, 0, 2 ** 31 - 1) }),
    ipv6Only: given['ipv6Only'] === true,
    onlyBinds: given['onlyBinds'] === true,
    reusePort: given['reusePort'] === true,
    reuseAddress: given['reuseAddress'] === true,
    settings: parseSettings(transport, given['settings'], transport.tcp.connectionDefaults),
  }
}

function parsePort(command: string, name: string, value: unknown): number {
  return value === undefined ? 0 : integer(command, name, value, 0, 65_535)
}

function parseSettings(
  transport: TcpTransport,
  given: unknown,
  before: ConnectionSettings,
): ConnectionSettings {
  return given === undefined ? before : transport.readSettings(given, before)
}

/** Answers a request on a connection's stream. */
export function connectionRequest(c: ConnectionEnd, command: string, argument: unknown): unknown {
  switch (command) {
    case 'tcp.info':
      return c.info()
    case 'tcp.set':
      c.change(argument ?? {})
      return c.settings
    default:
      throw new StackError('ERR_IOCTL', `a connection of tcp does not know "${command}"`, {
        hint: 'try tcp.info or tcp.set',
      })
  }
}

/** Changes the stack's TCP settings atomically. @throws StackError `ERR_BAD_CONFIG` */
export function setTcp(transport: TcpTransport, given: unknown): Readonly<TcpSettings> {
  const { tcp } = transport
  Object.assign(tcp.settings, readTcpSettings(given, tcp.settings, tcp.controls))
  transport.applyCongestion()
  tcp.halfOpen.limit = tcp.settings.synBacklog
  tcp.timeWait.limit = tcp.settings.timeWaitMax
  return tcp.settings
}
