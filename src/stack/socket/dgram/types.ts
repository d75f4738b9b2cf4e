/** The types that a datagram socket and its program exchange, as in node:dgram. */
import type { BlockList } from 'node:net'

/** The address family of a datagram socket, as in `node:dgram`. */
export type SocketType = 'udp4' | 'udp6'

/** Finds the address of a name, as `dns.lookup` does. */
export type Lookup = (
  hostname: string,
  family: 4 | 6,
  callback: (error: Error | null, address: string, family: number) => void,
) => void

/** Called when a datagram was handed to the network, or could not be. */
export type SendCallback = (error: Error | null, bytes: number) => void

/** Options of `createSocket`, as in `node:dgram`. */
export interface SocketOptions {
  readonly type: SocketType
  /** The name of a user-defined protocol with `sockets`, which carries this socket's datagrams in place of UDP. */
  readonly protocol?: string
  readonly reuseAddr?: boolean
  readonly ipv6Only?: boolean
  /**
   * Allows several sockets on one address and port, if they all set this option. All datagrams from one sender go to
   * the same socket.
   */
  readonly reusePort?: boolean
  readonly recvBufferSize?: number
  readonly sendBufferSize?: number
  /** Name lookup function. Default: the host's lookup; a host without one resolves only addresses and `localhost`. */
  readonly lookup?: Lookup
  /** Datagrams from these addresses are not delivered. */
  readonly receiveBlockList?: BlockList
  /** Addresses to which sending and connecting fail with `ERR_IP_BLOCKED`. */
  readonly sendBlockList?: BlockList
  /** Closes the socket when it is aborted. */
  readonly signal?: AbortSignal
}

/** Where a socket is bound or connected. */
export interface AddressInfo {
  readonly address: string
  readonly family: 'IPv4' | 'IPv6'
  readonly port: number
}

/** The sender of a received datagram, and the datagram's size in bytes. */
export interface RemoteInfo extends AddressInfo {
  readonly size: number
}

/** The events of a datagram socket, with their arguments, as in `node:dgram`. */
export interface SocketEvents {
  close: []
  connect: []
  error: [error: Error]
  listening: []
  message: [data: Buffer, remote: RemoteInfo]
}
