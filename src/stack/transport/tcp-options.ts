/** The `connect` and `listen` options of a `tcp` stream, with which a program opens a connection or a listener. */
import type { ConnectionSettings } from './settings.ts'

/** Options of `TcpConnection.connect`. */
export interface TcpConnectOptions {
  /**
   * An IP address; names are not resolved here. A v4-mapped address is treated as IPv4. 0.0.0.0 and :: mean this host.
   */
  readonly address: string
  readonly port: number
  /** One of the stack's addresses; IP chooses by default. */
  readonly localAddress?: string
  /** Local port. The default, 0, picks one as in RFC 6056. */
  readonly localPort?: number
  /** Whether {@link localPort} may be one that this stack listens on. */
  readonly reuseAddress?: boolean
  readonly settings?: Partial<ConnectionSettings>
  /** Name of a custom transport that the stack has loaded. Default: `tcp`. */
  readonly transport?: string | undefined
}

/** Options of `TcpListener.open`. */
export interface TcpListenOptions {
  /** Local address. Default: `::`, which also accepts IPv4 unless `ipv6Only`; `0.0.0.0` accepts only IPv4. */
  readonly address?: string
  /** Port to listen on; 0 for any free port. */
  readonly port: number
  /** Connections that may wait to be accepted; 511 by default. */
  readonly backlog?: number
  readonly ipv6Only?: boolean
  readonly reuseAddress?: boolean
  /**
   * Allows several listeners on one address and port, if they all set this option. A hash of the client's address and
   * port selects the listener.
   */
  readonly reusePort?: boolean
  /** Initial settings of accepted connections. */
  readonly settings?: Partial<ConnectionSettings>
  /** Name of a custom transport that the stack has loaded. Default: `tcp`. */
  readonly transport?: string | undefined
}

export const CONNECT_FIELDS = ['address', 'port', 'localAddress', 'localPort', 'reuseAddress', 'settings']
export const LISTEN_FIELDS = [
  'address',
  'port',
  'backlog',
  'ipv6Only',
  'reuseAddress',
  'reusePort',
  'settings',
]
