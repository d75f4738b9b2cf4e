/// <reference types="node" preserve="true" />
/**
 * `putnext/net` is a replacement for `node:net`. Its functions take a stack as their first argument, followed by the
 * usual arguments. {@link netOn} returns a whole module bound to one stack, to pass to a library. For HTTP, TLS and
 * other protocols, see docs/guides/sockets.md.
 */

import net from 'node:net'
import { boundClass } from '../bound-class.ts'
import type { SocketHost } from '../host.ts'
import { Server } from './server.ts'
import { type ConnectArguments, connect, Socket } from './socket.ts'
import { checkStack } from './stack.ts'
import type { ServerOptions, SocketOptions } from './types.ts'

export type { TcpConnectOptions, TcpListenOptions } from '../../transport/settings.ts'
export type { CodedError } from '../coded-error.ts'
export type { SystemCallError } from '../errors.ts'
export type { Hosts, Keepalive, SocketHost } from '../host.ts'
export { relay } from '../relay.ts'
export { TcpConnection } from '../tcp/connection.ts'
export { TcpListener } from '../tcp/listener.ts'
export { connectTrusted } from '../trusted.ts'
export { createAgent, createSecureAgent } from './agent.ts'
export { type ConnectionInjector, serve } from './serve.ts'
export { Server } from './server.ts'
export { type ConnectArguments, connect, peerOf, Socket } from './socket.ts'
export { connectTls } from './tls.ts'
export type { ServerOptions, SocketOptions } from './types.ts'
export {
  createUndiciConnector,
  type UndiciCallback,
  type UndiciConnectOptions,
  type UndiciConnectorOptions,
} from './undici.ts'

/** Alias of `connect`. */
export const createConnection = connect

/**
 * Creates a TCP server on a stack, like `net.createServer`.
 * @throws TypeError as {@link connect}
 * @example
 * ```js
 * import { connect, createServer } from 'putnext/net'
 * import { checkNodeConfig, Node } from 'putnext/node'
 *
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * const server = createServer(node, socket => socket.end('hello')).listen(7000, () => {
 *   connect(node, 7000, '127.0.0.1')
 *     .on('data', data => console.log(`${data}`))
 *     .on('close', () => server.close())
 * })
 * ```
 * Output:
 * ```text
 * hello
 * ```
 */
export function createServer(
  host: SocketHost,
  options?: ServerOptions | ((socket: Socket) => void),
  listener?: (socket: Socket) => void,
): Server {
  return new Server(checkStack(host, 'createServer'), options, listener)
}

/** The interface of `node:net`, bound to one stack. {@link netOn} returns it. */
export interface Net
  extends Omit<
    typeof net,
    'BoundSocket' | 'Socket' | 'Server' | 'connect' | 'createConnection' | 'createServer'
  > {
  readonly Socket: new (options?: SocketOptions) => Socket
  /** The old name of `Socket`. */
  readonly Stream: Net['Socket']
  readonly Server: new (
    options?: ServerOptions | ((socket: Socket) => void),
    listener?: (socket: Socket) => void,
  ) => Server
  connect(...args: ConnectArguments): Socket
  createConnection(...args: ConnectArguments): Socket
  createServer(
    options?: ServerOptions | ((socket: Socket) => void),
    listener?: (socket: Socket) => void,
  ): Server
}

/**
 * Returns a replacement for the `node:net` module whose sockets use the given stack. As in Node.js, its `Socket` and
 * `Server` can be extended, and can be called without `new`.
 * @throws TypeError as {@link connect}
 */
export function netOn(host: SocketHost): Net {
  checkStack(host, 'netOn')
  const BoundSocket = boundClass(Socket, host)
  // Omit Node's `BoundSocket`, which binds on the kernel and not on this stack, so that feature checks do not find it.
  const { BoundSocket: _, ...shared } = net
  return {
    ...shared,
    BlockList: net.BlockList,
    SocketAddress: net.SocketAddress,
    Socket: BoundSocket,
    Stream: BoundSocket,
    Server: boundClass(Server, host),
    connect: (...args) => connect(host, ...args),
    createConnection: (...args) => connect(host, ...args),
    createServer: (options, listener) => new Server(host, options, listener),
  }
}
