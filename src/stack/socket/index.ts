/// <reference types="node" preserve="true" />
/**
 * `putnext/dgram` is a replacement for `node:dgram`. `createSocket` takes a stack as its first argument, followed by
 * the usual arguments. `UdpEndpoint` sends and receives datagrams without copying them. See docs/guides/sockets.md.
 */

export type { TcpConnectOptions, TcpListenOptions } from '../transport/settings.ts'
export type { CodedError } from './coded-error.ts'
export { createSocket, DatagramSocket, type Dgram, dgramOn } from './dgram/dgram.ts'
export type {
  AddressInfo,
  Lookup,
  RemoteInfo,
  SendCallback,
  SocketEvents,
  SocketOptions,
  SocketType,
} from './dgram/types.ts'
export {
  type Destination,
  destination,
  localOf,
  readUdpError,
  remoteOf,
  type SendOptions,
  UdpEndpoint,
  type UdpError,
} from './endpoint.ts'
export type { SystemCallError } from './errors.ts'
export type { Hosts, Keepalive, SocketHost } from './host.ts'
export type { Net } from './net/net.ts'
export {
  connectTls,
  createAgent,
  createSecureAgent,
  createUndiciConnector,
  netOn,
  serve,
} from './net/net.ts'
export { TcpConnection } from './tcp/connection.ts'
export { TcpListener } from './tcp/listener.ts'
