/** Options and settings of endpoints: of a stream of `udp`, and of the request `udp.set`. */
import { StackError } from '../base/errors.ts'
import { fields, flag, integer } from './arguments.ts'

/** Settings of an endpoint; those not named stay as they are. */
export interface EndpointSettings {
  /** TTL or hop limit, 1 to 255; 0 for the stack's. */
  readonly ttl?: number
  /** All 8 bits of the type of service or traffic class. */
  readonly trafficClass?: number
  /** May send to broadcast addresses. */
  readonly broadcast?: boolean
  /** TTL or hop limit of what goes to multicast groups, 0 to 255; 1 by default, 0 keeps it in this stack. */
  readonly multicastTtl?: number
  /** Whether datagrams sent to a group are also delivered to its members in this stack; true by default. */
  readonly multicastLoopback?: boolean
  /** An address of the link by which datagrams to groups leave, or `::%eth0`; the routes' choice if it is empty. */
  readonly multicastInterface?: string
  /** Too big for the path is an error, not fragments. */
  readonly dontFragment?: boolean
  /** Takes super-datagrams whole, with `SEGMENT_BYTES` set. */
  readonly superDatagrams?: boolean
  /** Bytes that may wait for the program, control blocks included. */
  readonly receiveBytes?: number
}

/** Options of `Stream.open(runtime, 'udp', { options })` for an endpoint. */
export interface EndpointOptions extends EndpointSettings {
  /** 6 by default: both families, unless `ipv6Only`. */
  readonly family?: 4 | 6
  readonly reuseAddress?: boolean
  readonly ipv6Only?: boolean
  /** Binds at once. */
  readonly bind?: { readonly address?: string; readonly port?: number }
  /** Connects at once. */
  readonly connect?: { readonly address: string; readonly port: number }
}

export const RECEIVE_BYTES_MIN = 2_048
export const RECEIVE_BYTES_MAX = 64 * 1024 * 1024

export const SETTINGS = [
  'ttl',
  'trafficClass',
  'broadcast',
  'multicastTtl',
  'multicastLoopback',
  'multicastInterface',
  'dontFragment',
  'superDatagrams',
  'receiveBytes',
] as const

const OPEN_OPTIONS = ['family', 'reuseAddress', 'ipv6Only', 'bind', 'connect', ...SETTINGS]

/** The options that an endpoint is opened with; its settings are still to be checked. @throws StackError `ERR_BAD_ARGUMENT` */
export function readOpen(options: unknown): EndpointOptions & { readonly family: 4 | 6 } {
  const given = fields('udp', options, OPEN_OPTIONS)
  const family = given['family'] === undefined ? 6 : integer('udp', 'family', given['family'], 4, 6)
  if (family === 5) throw new StackError('ERR_BAD_ARGUMENT', 'udp: family is 4 or 6')
  const reuseAddress = flag(given, 'reuseAddress', false)
  return { ...given, family: family as 4 | 6, reuseAddress, ipv6Only: flag(given, 'ipv6Only', false) }
}
