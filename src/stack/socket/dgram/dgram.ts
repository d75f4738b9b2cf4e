/**
 * Datagram sockets of our stack: Node's own `dgram.Socket`, with a {@link UdpHandle} in place of libuv's handle. The
 * differences are in `docs/reference/supported.md`. Data is copied once at this edge, both ways, because a program may keep the
 * buffers it gets; {@link UdpEndpoint} is the way without copies.
 */

import dgram from 'node:dgram'
import { errorMonitor } from 'node:events'
import { isIP } from 'node:net'
import { isPort } from '../../base/address/hosts.ts'
import { requireNode } from '../../base/other-runtime.ts'
import { newChunk } from '../../memory/chunks.ts'
import type { Stream } from '../../streams/stream.ts'
import { boundClass } from '../bound-class.ts'
import { argumentTypeError } from '../coded-error.ts'
import { badPortError, errnoNameOf, systemError, usageError } from '../errors.ts'
import type { HostedProgram, SocketHost } from '../host.ts'
import { checkPortRange } from '../net/arguments.ts'
import { argumentValueError, descriptorError } from '../net/errors.ts'
import { dgramStateOf } from '../node-handle.ts'
import { UdpHandle } from './handle.ts'
import type { DgramSender } from './sender.ts'
import type { AddressInfo, RemoteInfo, SendCallback, SocketOptions, SocketType } from './types.ts'

/** The state that node:dgram keeps under a symbol. */
interface NodeState {
  /** Null once the socket is closed. */
  handle: UdpHandle | null
  bindState: number
  connectState: number
  /** Calls that wait for the socket to be bound. */
  readonly queue: unknown[] | undefined
}

/** Values of `bindState` and `connectState`. */
const NOT_STARTED = 0
const DONE = 2

/** `dgram.Socket` with the members that its published types lack or leave vague. */
interface NodeDatagramSocket extends dgram.Socket {
  readonly type: SocketType
  address(): AddressInfo
  remoteAddress(): AddressInfo
  connect(port: number, address?: string, callback?: (error?: Error) => void): void
  connect(port: number, callback: (error?: Error) => void): void
  /** The old name of `send` with all arguments. */
  sendto(
    data: string | NodeJS.ArrayBufferView,
    offset: number,
    length: number,
    port: number,
    address: string,
    callback?: SendCallback,
  ): void
}

const NodeSocket = dgram.Socket as unknown as new (options: object, listener: unknown) => NodeDatagramSocket

/**
 * A `dgram.Socket` of Node.js that sends and receives through a Putnext stack. Create one with {@link createSocket}.
 *
 * The socket copies each datagram once, so a program may keep the buffers that it receives. `UdpEndpoint` avoids that
 * copy. docs/reference/supported.md lists the differences from Node.js.
 *
 * These smaller differences also apply. The hosts of `simulate` follow Node.js in the first four.
 *
 * - A datagram to 224.0.0.1 also reaches a socket on `::` that accepts IPv4, because every host is in that group.
 * - `disconnect` keeps the port, so the old peer can still reach the socket. The kernel releases a port that it chose.
 * - `close` behind a `send`, during a bind that fails, closes the socket. Node.js ignores that call.
 * - `bindSync` and `connectSync` also exist before Node.js 26.4. Over IPC, the two calls fail with `ENOTSUP`.
 * - The socket has one hop limit, so `setTTL` on a socket for both families also applies to IPv4.
 * - An unknown zone fails in `addMembership` and `setMulticastInterface`, instead of selecting the default link. Under
 *   `putnext run`, `setMulticastInterface` does use the default link.
 * - `getSendQueueSize` and `getSendQueueCount` count only datagrams that wait because the stack is full, and return 0
 *   after `close`. `--test-udp-no-try-send` has no effect.
 * - The socket closes when its stack closes.
 * - Few nodes have a default or multicast route. So without a route, a datagram to 255.255.255.255 uses the only link
 *   of a node, and `addMembership` uses the first link. Linux gives `ENETUNREACH` and `ENODEV`.
 * - Over `putnext/ipc`, which is asynchronous, `addMembership` and similar calls report failures as `error` events.
 */
export class DatagramSocket extends NodeSocket {
  readonly #state: NodeState
  readonly #isSimulated: boolean

  /** Use {@link createSocket}. */
  constructor(
    host: SocketHost,
    type: SocketType | SocketOptions,
    listener?: (data: Buffer, remote: RemoteInfo) => void,
  ) {
    requireNode('putnext/dgram', process.versions)
    const options: SocketOptions = typeof type === 'object' && type !== null ? type : { type }
    super(options, listener)
    const state = dgramStateOf<NodeState>(this)
    this.#state = state
    this.#isSimulated = host.program !== undefined
    // An aborted signal has closed the socket already.
    if (state.handle === null) return
    // This is still libuv's handle, which has no descriptor yet.
    state.handle.close()
    state.handle = null
    const bind: HostedProgram['bind'] = host.program?.bind ?? (callback => callback)
    const onData = (data: Buffer, remote: RemoteInfo): unknown =>
      this.closed || this.emit('message', data, remote)
    state.handle = new UdpHandle(host, options, {
      onData: host.program?.buffer(onData, () => state.handle?.requestedBytes ?? 0) ?? onData,
      allocate: bytes => this.allocate(bytes),
      lacksListener: () => this.listenerCount('message') === 0,
      onError: bind(error => this.closed || this.emit('error', error)),
      onLateReply: error => this.onLateReply(error),
      onDown: bind(error => process.nextTick(() => this.#onDown(error))),
    })
  }

  /** Returns the memory for a received datagram. @internal */
  protected allocate(bytes: number): Buffer {
    return newChunk(bytes)
  }

  protected get closed(): boolean {
    return this.#state.handle === null
  }

  /** @throws Error `ERR_SOCKET_DGRAM_NOT_RUNNING` */
  get #handle(): UdpHandle {
    if (this.#state.handle === null) throw usageError('ERR_SOCKET_DGRAM_NOT_RUNNING')
    return this.#state.handle
  }

  protected get stream(): Stream {
    return this.#handle.stream
  }

  /** @internal */
  protected get sender(): DgramSender {
    return this.#handle.sender
  }

  /** Handles the late answer to a multicast request, from a node in another process. */
  protected onLateReply(error: Error | null): void {
    if (error !== null && !this.closed) this.emit('error', error)
  }

  #onDown(cause: Error | null): void {
    if (this.closed) return
    this.close()
    if (cause !== null)
      this.emit('error', systemError(errnoNameOf(cause), 'recvmsg', undefined, undefined, cause))
  }

  override bind(port?: number, address?: string, callback?: () => void): this
  override bind(port?: number, callback?: () => void): this
  override bind(callback?: () => void): this
  override bind(options: dgram.BindOptions, callback?: () => void): this
  override bind(...args: readonly unknown[]): this {
    const [first, second] = args
    const { port, address, fd } = (
      typeof first === 'object' && first !== null
        ? first
        : { port: typeof first === 'function' ? 0 : first, address: typeof second === 'string' ? second : '' }
    ) as dgram.BindOptions
    if (typeof fd === 'number' && fd > 0) throw descriptorError('options.fd', fd)
    // Without `exclusive`, Node would ask a cluster's primary for a socket of the kernel.
    return super.bind({ port, address, exclusive: true }, args.at(-1) as () => void)
  }

  override close(callback?: () => void): this {
    // Node queues `close` behind a pending bind, and drops it if the bind fails. So close again after the error.
    if (dgramStateOf<NodeState>(this).queue !== undefined && !this.#isSimulated)
      this.once(errorMonitor as never, () => process.nextTick(() => this.closed || this.close()))
    return super.close(callback)
  }

  /**
   * Bytes of queued datagrams. Unlike Node's method, this also works in the callback of a send that `close` cancelled.
   */
  override getSendQueueSize(): number {
    return this.#state.handle?.sender.waitingBytes ?? 0
  }

  override getSendQueueCount(): number {
    return this.#state.handle?.sender.waitingCount ?? 0
  }

  /** Binds before it returns; no name is looked up. @throws SystemCallError, and what Node throws for wrong options */
  override bindSync(options: dgram.BindOptions = {}): AddressInfo {
    const handle = this.#handle
    if (typeof options !== 'object' || options === null)
      throw argumentTypeError('options', 'of type object', options)
    if (this.#state.bindState !== NOT_STARTED) throw usageError('ERR_SOCKET_ALREADY_BOUND')
    const port = checkPortRange(options.port ?? 0, 'options.port')
    const address = checkNumericAddress('options.address', options.address, 'bindSync')
    handle.requestNow('bind', address ?? (this.type === 'udp4' ? '0.0.0.0' : '::'), port)
    handle.recvStart()
    this.#state.bindState = DONE
    process.nextTick(() => this.closed || this.emit('listening'))
    return this.address()
  }

  /** Connects before it returns, and binds first if need be; no name is looked up. @throws as {@link bindSync} */
  override connectSync(port: number, address?: string): void {
    const handle = this.#handle
    const checked = Number(port)
    if (!isPort(checked)) throw badPortError(port)
    if (this.#state.connectState !== NOT_STARTED) throw usageError('ERR_SOCKET_DGRAM_IS_CONNECTED')
    const to = checkNumericAddress('address', address, 'connectSync')
    if (this.#state.bindState !== DONE) this.bindSync()
    handle.requestNow('connect', to ?? (this.type === 'udp4' ? '127.0.0.1' : '::1'), checked)
    this.#state.connectState = DONE
    process.nextTick(() => this.closed || this.emit('connect'))
  }
}

/** @returns null for the default @throws TypeError `ERR_INVALID_ARG_TYPE`, `ERR_INVALID_ARG_VALUE` */
function checkNumericAddress(name: string, value: unknown, call: string): string | null {
  if (value === undefined || value === null || value === '') return null
  if (typeof value !== 'string') throw argumentTypeError(name, 'of type string', value)
  if (isIP(value) !== 0) return value
  throw argumentValueError(
    name,
    value,
    `must be a numeric IP address; ${call} does not perform DNS resolution`,
  )
}

/**
 * Creates a UDP socket on a stack, like `dgram.createSocket`.
 * @throws TypeError `ERR_SOCKET_BAD_TYPE`; StackError if the stack has no UDP
 * @example
 * ```js
 * import { createSocket } from 'putnext/dgram'
 * import { checkNodeConfig, Node } from 'putnext/node'
 *
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * const socket = createSocket(node, 'udp4')
 * socket.on('message', data => {
 *   console.log(`${data}`)
 *   socket.close()
 * })
 * socket.bind(7000, () => socket.send('hello', 7000, '127.0.0.1'))
 * ```
 * Output:
 * ```text
 * hello
 * ```
 */
export function createSocket(
  host: SocketHost,
  type: SocketType | SocketOptions,
  listener?: (data: Buffer, remote: RemoteInfo) => void,
): DatagramSocket {
  return new DatagramSocket(host, type, listener)
}

/** The commonly used part of node:dgram, bound to one stack. Pass it to a library in place of the module. */
export interface Dgram {
  /** Supports `extends` and `instanceof`. */
  readonly Socket: new (
    type: SocketType | SocketOptions,
    listener?: (data: Buffer, remote: RemoteInfo) => void,
  ) => DatagramSocket
  createSocket(
    type: SocketType | SocketOptions,
    listener?: (data: Buffer, remote: RemoteInfo) => void,
  ): DatagramSocket
}

/** Returns a replacement for the `node:dgram` module whose sockets use the given stack. */
export function dgramOn(host: SocketHost): Dgram {
  return {
    Socket: boundClass(DatagramSocket, host),
    createSocket: (type, listener) => createSocket(host, type, listener),
  }
}
