/// <reference types="node" preserve="true" />
/** `putnext` re-exports the most used classes and functions of the other entry points. */

export { NodeLoop } from '../node/loop/loop.ts'
export type { ReadonlyBytes } from '../stack/base/checksum.ts'
export type { Counters } from '../stack/base/counters.ts'
export {
  AssertionError,
  ERROR_CODES,
  type ErrorCode,
  StackError,
  type StackErrorOptions,
} from '../stack/base/errors.ts'
export { HostRandom } from '../stack/base/host-random.ts'
export type { Mark, MarkKind } from '../stack/base/mark.ts'
export { Prng, type Random } from '../stack/base/prng.ts'
export {
  after,
  between,
  type Clock,
  type Duration,
  earlier,
  type Instant,
  instant,
  ManualClock,
  microseconds,
  milliseconds,
  seconds,
} from '../stack/base/time.ts'
export { CheckedRuntime as Runtime } from '../stack/checks/runtime.ts'
export { InetStack } from '../stack/inet/stack.ts'
export {
  type AddressInfo,
  type CodedError,
  connectTls,
  createAgent,
  createSecureAgent,
  createSocket,
  createUndiciConnector,
  DatagramSocket,
  type Destination,
  type Dgram,
  destination,
  dgramOn,
  type Hosts,
  type Keepalive,
  type Lookup,
  localOf,
  type Net,
  netOn,
  type RemoteInfo,
  readUdpError,
  remoteOf,
  type SendCallback,
  type SendOptions,
  type SocketEvents,
  type SocketHost,
  type SocketOptions,
  type SocketType,
  type SystemCallError,
  serve,
  TcpConnection,
  type TcpConnectOptions,
  TcpListener,
  type TcpListenOptions,
  UdpEndpoint,
  type UdpError,
} from '../stack/socket/index.ts'
export { Arena } from '../stack/streams/mblk/arena.ts'
export type { DriverInfo, ModuleInfo } from '../stack/streams/module.ts'
export { Stream } from '../stack/streams/stream.ts'
export { Node } from './node-class.ts'
