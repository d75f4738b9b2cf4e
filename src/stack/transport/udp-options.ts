/** Options and settings of endpoints, for opening a `udp` stream and for the request `udp.set`. */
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
  /** TTL or hop limit of multicast datagrams, 0 to 255. Default: 1. With 0 they stay within this stack. */
  readonly multicastTtl?: number
  /** Whether datagrams sent to a group are also delivered to its members in this stack; true by default. */
  readonly multicastLoopback?: boolean
  /** An address of the outgoing link for multicast, or `::%eth0`. If empty, routing chooses. */
  readonly multicastInterface?: string
  /** Makes a datagram that exceeds the path MTU an error, instead of fragmenting it. */
  readonly dontFragment?: boolean
  /** Whether to receive super-datagrams whole, with `SEGMENT_BYTES` set. */
  readonly superDatagrams?: boolean
  /** Receive buffer size in bytes, including control blocks. */
  readonly receiveBytes?: number
}

/** Options of `Stream.open(runtime, 'udp', { options })` for an endpoint. */
export interface EndpointOptions extends EndpointSettings {
  /** Address family. Default: 6, which covers both families unless `ipv6Only`. */
  readonly family?: 4 | 6
  /** The name of a user-defined protocol with `sockets`, which carries the datagrams in place of UDP. */
  readonly protocol?: string
  readonly reuseAddress?: boolean
  /** Lets endpoints that all set it have one address and port. A hash of the sender's address and port picks one. */
  readonly reusePort?: boolean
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

const OPEN_OPTIONS = ['family', 'reuseAddress', 'reusePort', 'ipv6Only', 'bind', 'connect', ...SETTINGS]

/** Validates an endpoint's open options, except for its settings. @throws StackError `ERR_BAD_ARGUMENT` */
export function readOpen(options: unknown): EndpointOptions & { readonly family: 4 | 6 } {
  const given = fields('udp', options, OPEN_OPTIONS)
  const family = given['family'] === undefined ? 6 : integer('udp', 'family', given['family'], 4, 6)
  if (family === 5) throw new StackError('ERR_BAD_ARGUMENT', 'udp: family is 4 or 6')
  const reuseAddress = flag(given, 'reuseAddress', false)
  const reusePort = flag(given, 'reusePort', false)
  return {
    ...given,
    family: family as 4 | 6,
    reuseAddress,
    reusePort,
    ipv6Only: flag(given, 'ipv6Only', false),
  }
}
