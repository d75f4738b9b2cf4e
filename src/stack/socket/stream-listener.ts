/** Connections in the shape of node:net, as a node hands them to its services and its control port. */
import type { Duplex } from 'node:stream'

/** The interface required of a connection; the sockets of `putnext/net` and of `node:net` both implement it. */
export interface StreamSocket extends Duplex {
  readonly localAddress?: string | undefined
  readonly localPort?: number | undefined
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  setNoDelay(noDelay?: boolean): unknown
  destroySoon(): unknown
  resetAndDestroy(): unknown
}

/** Options of `listenStreams` of a node's network. */
export interface ListenOptions {
  readonly port: number
  /** Local address to listen on. Default: all of the node's addresses, in both families. */
  readonly address?: string
  /** On a node with `trust`: the rule that admits callers. Without it, the listener has no TLS. */
  readonly service?: string
}

/** A node's listener. Each connection is a `node:net`-style socket that stays half-open after the peer's FIN. */
export interface StreamListener {
  readonly address: string
  readonly port: number
  onConnection: ((socket: StreamSocket) => void) | null
  /** Stops listening. Accepted connections stay open. */
  close(): void
}

/** Where a service gets its connections. */
export interface StreamNetwork {
  /** @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_BAD_ADDRESS` */
  listenStreams(options: ListenOptions): Promise<StreamListener>
}
