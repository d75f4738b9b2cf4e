/// <reference types="node" preserve="true" />
/**
 * The exports that most programs need; each folder's own subpath (`putnext/streams`, `putnext/dgram`, …) has the rest.
 */

import './with-plugins.ts'

export { NodeLoop } from '../node/loop/loop.ts'
export { Node } from '../node/node.ts'
export { AssertionError, assert, unreachable } from '../stack/base/assert.ts'
export {
  addSum,
  fold,
  type ReadonlyBytes,
  sumBytes,
  swapSum,
  updateChecksum,
} from '../stack/base/checksum.ts'
export { addCounter, type Counters, makeCounters, nonZero, sumCounters } from '../stack/base/counters.ts'
export { ERROR_CODES, type ErrorCode, StackError, type StackErrorOptions } from '../stack/base/errors.ts'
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
export { InetStack } from '../stack/inet/stack.ts'
export {
  type AddressInfo,
  argumentTypeError,
  badPortError,
  bufferSizeError,
  type CodedError,
  coded,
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
  type ErrorKind,
  errnoNameOf,
  type Hosts,
  type Keepalive,
  type keepaliveOf,
  type Lookup,
  localOf,
  missingArgumentError,
  type Net,
  netOn,
  outOfBoundsError,
  type RemoteInfo,
  readUdpError,
  received,
  remoteOf,
  type SendCallback,
  type SendOptions,
  type SocketEvents,
  type SocketHost,
  type SocketOptions,
  type SocketType,
  type SystemCallError,
  serve,
  systemError,
  TcpConnection,
  type TcpConnectOptions,
  TcpListener,
  type TcpListenOptions,
  UdpEndpoint,
  type UdpError,
  usageError,
} from '../stack/socket/index.ts'
export { Arena } from '../stack/streams/mblk/arena.ts'
export type { DriverInfo, ModuleInfo } from '../stack/streams/module.ts'
export { Runtime } from '../stack/streams/runtime.ts'
export { Stream } from '../stack/streams/stream.ts'
