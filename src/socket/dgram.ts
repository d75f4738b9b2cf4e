/**
 * Datagram sockets of our stack in the shape of node:dgram: the same calls, events, errors and order as in the version
 * of Node that runs them. The differences are in `docs/divergence.md`. Data is copied once at this edge, both ways,
 * because a program may keep the buffers it gets; {@link UdpEndpoint} is the way without copies.
 */
import dgram from 'node:dgram'
import { errorMonitor } from 'node:events'
import { type BlockList, isIP } from 'node:net'
import { StackError } from '../base/errors.ts'
import { Stream } from '../streams/stream.ts'
import { boundClass } from './bound-class.ts'
import {
  type BindOptions,
  blockedError,
  checkBlockList,
  checkNumber,
  checkNumericAddress,
  checkPort,
  checkString,
  type DatagramData,
  readBind,
  readBindSync,
  readSend,
  type SendCall,
  type SendCallback,
} from './dgram-arguments.ts'
import { DgramReceiver } from './dgram-receiver.ts'
import { DgramSender } from './dgram-sender.ts'
import { DgramSettings, optionSize } from './dgram-settings.ts'
import type { AddressInfo, Lookup, RemoteInfo, SocketOptions, SocketType } from './dgram-types.ts'
import { argumentTypeError, errnoNameOf, systemError, usageError } from './errors.ts'
import type { SocketHost } from './host.ts'
import { findAddress, lookupOf } from './lookup.ts'
import { rethrow } from './uncaught.ts'

/**
 * Versions of Node with `bindSync` leave a failed bind to the program's own `error` listener, even if `bind` got a
 * callback.
 */
const ERROR_EVENT = 'bindSync' in dgram.Socket.prototype ? errorMonitor : 'error'

export class DatagramSocket extends DgramSettings {
  readonly type: SocketType
  protected readonly host: SocketHost
  protected readonly stream: Stream
  protected readonly sender: DgramSender
  private readonly receiver: DgramReceiver
  private readonly find: Lookup
  private readonly sendBlockList: BlockList | null
  private connected: 'no' | 'connecting' | 'yes' = 'no'
  private local: AddressInfo | null = null
  private remote: AddressInfo | null = null
  /** Closed, as soon as it is bound or cannot be. */
  private closing = false
  /** Calls that wait for the socket to be bound. */
  private waiting: (() => void)[] = []

  /** Use {@link createSocket}. */
  constructor(
    host: SocketHost,
    type: SocketType | SocketOptions,
    listener?: (data: Buffer, remote: RemoteInfo) => void,
  ) {
    super()
    const options: SocketOptions = typeof type === 'object' && type !== null ? type : { type }
    if (options.type !== 'udp4' && options.type !== 'udp6') throw usageError('ERR_SOCKET_BAD_TYPE')
    if (options.lookup !== undefined && typeof options.lookup !== 'function')
      throw argumentTypeError('lookup', 'of type function', options.lookup)
    this.type = options.type
    this.host = host
    this.find = options.lookup ?? finderOf(host)
    this.sendBlockList = checkBlockList('sendBlockList', options.sendBlockList)
    const blocked = checkBlockList('receiveBlockList', options.receiveBlockList)
    this.recvBufferSize = optionSize('recvBufferSize', options.recvBufferSize)
    this.sendBufferSize = optionSize('sendBufferSize', options.sendBufferSize)
    checkSignal(options.signal)
    this.stream = Stream.open(host.runtime, 'udp', {
      name: 'dgram',
      options: {
        family: this.family,
        reuseAddress: options.reuseAddr === true || options.reusePort === true,
        ipv6Only: options.ipv6Only === true,
        receiveBytes: this.recvBufferSize,
      },
    })
    this.sender = new DgramSender(this.stream, this.family)
    this.receiver = new DgramReceiver(this.stream, this.family, {
      onData: (data, remote) => {
        if (blocked?.check(remote.address, remote.family === 'IPv4' ? 'ipv4' : 'ipv6') !== true)
          this.emit('message', data, remote)
      },
      onError: error => this.emit('error', error),
      onRefused: refusal => this.sender.verdicts?.refused(refusal),
    })
    this.stream.onUncaught = rethrow
    this.stream.onDown = () => this.down()
    if (typeof listener === 'function') this.on('message', listener)
    if (options.signal !== undefined) this.obey(options.signal)
  }

  protected get family(): 4 | 6 {
    return this.type === 'udp4' ? 4 : 6
  }

  private isBlocked(address: string): boolean {
    return this.sendBlockList?.check(address, isIP(address) === 4 ? 'ipv4' : 'ipv6') === true
  }

  private obey(signal: AbortSignal): void {
    const abort = (): void => {
      if (!this.closed) this.close()
    }
    if (signal.aborted) return abort()
    signal.addEventListener('abort', abort, { once: true })
    this.once('close', () => signal.removeEventListener('abort', abort))
  }

  private get ownLoopback(): string {
    return this.family === 4 ? '127.0.0.1' : '::1'
  }

  /** Finds an address as Node does, never within the call. */
  private resolve(name: string, found: (error: Error | null, address: string) => void): void {
    this.find(name || this.ownLoopback, this.family, (error, address) => found(error, address))
  }

  // ---- bind

  bind(port?: number, address?: string, callback?: () => void): this
  bind(port?: number, callback?: () => void): this
  bind(callback?: () => void): this
  bind(options: BindOptions, callback?: () => void): this
  bind(...args: readonly unknown[]): this {
    this.mustRun()
    if (this.bound !== 'no') throw usageError('ERR_SOCKET_ALREADY_BOUND')
    this.bound = 'binding'
    const { port, address, callback } = readBind(args)
    if (callback !== undefined) this.onceListening(callback)
    this.resolve(address || (this.family === 4 ? '0.0.0.0' : '::'), (error, found) => {
      if (this.closed) return
      if (error !== null) return this.bindFailed(error)
      const failed = (cause: unknown): void =>
        this.bindFailed(systemError(errnoNameOf(cause), 'bind', found, port, cause))
      this.ask('udp.bind', found, port).then(names => {
        if (!this.closed) this.listening(names)
      }, failed)
    })
    return this
  }

  /** Binds before it returns; no name is looked up. @throws SystemCallError, and what Node throws for wrong options */
  bindSync(options: BindOptions = {}): AddressInfo {
    this.mustRun()
    if (typeof options !== 'object' || options === null)
      throw argumentTypeError('options', 'of type object', options)
    if (this.bound !== 'no') throw usageError('ERR_SOCKET_ALREADY_BOUND')
    const { port, address } = readBindSync(options)
    this.local = infoOf(this.askNow('bind', address ?? (this.family === 4 ? '0.0.0.0' : '::'), port), 'local')
    this.receives()
    process.nextTick(() => {
      if (!this.closed) this.emit('listening')
    })
    return this.address()
  }

  /** @throws SystemCallError */
  private askNow(call: 'bind' | 'connect', address: string, port: number): unknown {
    try {
      this.checkFamily(address)
      return this.stream.ioctlNow(`udp.${call}`, { address, port })
    } catch (error) {
      // Over a port to another process there is no answer yet: the calls with callbacks wait for it.
      const late = error instanceof StackError && error.code === 'ERR_WOULD_BLOCK'
      throw systemError(late ? 'ENOTSUP' : errnoNameOf(error), call, address, port, error)
    }
  }

  /** IPv6 sockets know IPv4 by its v4-mapped text only, as the kernel's. */
  private checkFamily(address: string): void {
    if (isIP(address) !== this.family)
      throw new StackError('ERR_BAD_ADDRESS', `${address} is no address for ${this.type}`)
  }

  private async ask(command: string, address: string, port: number): Promise<unknown> {
    this.checkFamily(address)
    // Over a port to another process the answer takes a while, and what is to be sent waits for it.
    this.stream.hold()
    try {
      return await this.stream.ioctl(command, { address, port })
    } finally {
      this.stream.release()
    }
  }

  private onceListening(callback: () => void): void {
    const remove = (): void => {
      this.removeListener(ERROR_EVENT as 'error', remove)
      this.removeListener('listening', listening)
    }
    const listening = (): void => {
      remove()
      callback.call(this)
    }
    this.on(ERROR_EVENT as 'error', remove)
    this.on('listening', listening)
  }

  private bindFailed(error: Error): void {
    if (this.closed) return
    this.bound = 'no'
    this.waiting = []
    this.connected = 'no'
    this.tell(() => this.emit('error', error))
    if (this.closing && !this.closed) this.close()
  }

  private listening(names: unknown): void {
    this.local = infoOf(names, 'local')
    this.receives()
    const { waiting } = this
    this.waiting = []
    this.tell(() => {
      this.emit('listening')
      for (const call of waiting) call()
    })
  }

  protected named(names: unknown): void {
    this.local = infoOf(names, 'local')
  }

  private receives(): void {
    this.bound = 'yes'
    this.hold()
    this.receiver.start()
  }

  /** A listener's exception belongs to the program, and must not reject the stack's promise. */
  private tell(action: () => void): void {
    try {
      action()
    } catch (error) {
      rethrow(error)
    }
  }

  private whenBound(call: () => void): void {
    if (this.bound === 'no') this.bind({ port: 0 })
    if (this.bound === 'yes') call()
    else this.waiting.push(call)
  }

  // ---- connect

  connect(port: number, address?: string, callback?: (error?: Error) => void): void
  connect(port: number, callback: (error?: Error) => void): void
  connect(port: unknown, address?: unknown, callback?: unknown): void {
    const checked = checkPort(port)
    if (typeof address === 'function') {
      callback = address
      address = ''
    }
    const name = checkString('address', address ?? '')
    if (this.connected !== 'no') throw usageError('ERR_SOCKET_DGRAM_IS_CONNECTED')
    this.mustRun()
    this.connected = 'connecting'
    const done = typeof callback === 'function' ? (callback as (error?: Error) => void) : undefined
    this.whenBound(() => {
      if (done !== undefined) this.once('connect', done)
      this.resolve(name, (error, found) => this.connectTo(error, found, checked, name, done))
    })
  }

  private connectTo(
    error: Error | null,
    found: string,
    port: number,
    name: string,
    callback: ((error?: Error) => void) | undefined,
  ): void {
    if (this.closed) return
    if (error !== null) return this.connectFailed(error, callback)
    if (this.isBlocked(found)) return this.connectFailed(blockedError(found), callback)
    this.ask('udp.connect', found, port).then(
      names => this.connectedAs(names),
      cause => this.connectFailed(systemError(errnoNameOf(cause), 'connect', name, port, cause), callback),
    )
  }

  private connectedAs(names: unknown): void {
    this.connected = 'yes'
    this.sender.verdicts?.reset()
    this.local = infoOf(names, 'local')
    this.remote = infoOf(names, 'remote')
    process.nextTick(() => {
      this.emit('connect')
    })
  }

  /** Connects before it returns, and binds first if need be; no name is looked up. @throws as {@link bindSync} */
  connectSync(port: number, address?: string): void {
    this.mustRun()
    const checked = checkPort(port)
    if (this.connected !== 'no') throw usageError('ERR_SOCKET_DGRAM_IS_CONNECTED')
    const to = checkNumericAddress('address', address, 'connectSync') ?? this.ownLoopback
    if (this.bound === 'no') this.bindSync()
    else if (this.bound === 'binding') throw usageError('ERR_SOCKET_ALREADY_BOUND')
    if (this.isBlocked(to)) throw blockedError(to)
    this.connectedAs(this.askNow('connect', to, checked))
  }

  private connectFailed(error: Error, callback: ((error?: Error) => void) | undefined): void {
    this.connected = 'no'
    process.nextTick(() => {
      if (callback === undefined) return this.emit('error', error)
      this.removeListener('connect', callback)
      return callback(error)
    })
  }

  disconnect(): void {
    if (this.connected !== 'yes') throw usageError('ERR_SOCKET_DGRAM_NOT_CONNECTED')
    this.connected = 'no'
    this.remote = null
    this.stream.ioctl('udp.disconnect').then(
      names => {
        this.local = infoOf(names, 'local')
      },
      () => {},
    )
  }

  // ---- send

  send(
    data: DatagramData | readonly DatagramData[],
    port?: number,
    address?: string,
    callback?: SendCallback,
  ): void
  send(data: DatagramData | readonly DatagramData[], port?: number, callback?: SendCallback): void
  send(data: DatagramData | readonly DatagramData[], callback?: SendCallback): void
  send(
    data: DatagramData,
    offset: number,
    length: number,
    port?: number,
    address?: string,
    callback?: SendCallback,
  ): void
  send(data: DatagramData, offset: number, length: number, port?: number, callback?: SendCallback): void
  send(data: DatagramData, offset: number, length: number, callback?: SendCallback): void
  send(...args: readonly unknown[]): void {
    const call = readSend(this.connected === 'yes', args)
    this.mustRun()
    this.whenBound(() => this.sendBound(call))
  }

  private sendBound(call: SendCall): void {
    if (this.closed) return
    // Connected meanwhile, or no longer: as Node, which reads the arguments again.
    if (call.port === null) return this.sender.send(call.list, null, undefined, undefined, call.callback)
    if (this.connected === 'yes') throw usageError('ERR_SOCKET_DGRAM_IS_CONNECTED')
    const { list, port, address, callback } = call
    this.resolve(address ?? '', (error, found) => {
      if (this.closed) return
      if (error === null && !this.isBlocked(found))
        return this.sender.send(list, found, port!, address, callback)
      // Without a callback, a datagram to a blocked address fails silently, like one that the network refuses.
      if (error === null && callback === undefined) return
      const told = error ?? blockedError(found)
      process.nextTick(() =>
        callback === undefined ? this.emit('error', told) : (callback as (error: Error) => void)(told),
      )
    })
  }

  /** The old name of `send` with all arguments. */
  sendto(
    data: DatagramData,
    offset: number,
    length: number,
    port: number,
    address: string,
    callback?: SendCallback,
  ): void {
    checkNumber('offset', offset)
    checkNumber('length', length)
    checkNumber('port', port)
    checkString('address', address)
    this.send(data, offset, length, port, address, callback)
  }

  /** The stream broke, or the stack was taken away. */
  private down(): void {
    if (this.closed) return
    const { error } = this.stream.poll()
    process.nextTick(() => {
      if (this.closed) return
      this.close()
      if (error !== null)
        this.emit('error', systemError(errnoNameOf(error), 'recvmsg', undefined, undefined, error))
    })
  }

  // ---- close

  close(callback?: () => void): this {
    if (typeof callback === 'function') this.on('close', callback)
    if (this.bound === 'binding' && this.waiting.length > 0) {
      // Calls made before the socket is bound are still done.
      this.closing = true
      this.waiting.push(() => this.close())
      return this
    }
    this.mustRun()
    this.closed = true
    this.sender.close()
    this.stream.close()
    this.letGo()
    process.nextTick(() => {
      this.emit('close')
    })
    return this
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.closed) return
    await new Promise<void>(resolve => this.close(resolve))
  }

  // ---- what is asked and set

  address(): AddressInfo {
    this.mustHaveDescriptor('getsockname')
    return { ...this.local! }
  }

  remoteAddress(): AddressInfo {
    this.mustRun()
    if (this.connected !== 'yes') throw usageError('ERR_SOCKET_DGRAM_NOT_CONNECTED')
    return { ...this.remote! }
  }
}

/**
 * A socket on a stack, as `dgram.createSocket`.
 * @throws TypeError `ERR_SOCKET_BAD_TYPE`; StackError if the stack has no UDP
 */
export function createSocket(
  host: SocketHost,
  type: SocketType | SocketOptions,
  listener?: (data: Buffer, remote: RemoteInfo) => void,
): DatagramSocket {
  return new DatagramSocket(host, type, listener)
}

/** The part of node:dgram that programs use, for one stack: what is handed to a library in the place of the module. */
export interface Dgram {
  /** To be extended, and asked with `instanceof`. */
  readonly Socket: new (
    type: SocketType | SocketOptions,
    listener?: (data: Buffer, remote: RemoteInfo) => void,
  ) => DatagramSocket
  createSocket(
    type: SocketType | SocketOptions,
    listener?: (data: Buffer, remote: RemoteInfo) => void,
  ): DatagramSocket
}

export function dgramOn(host: SocketHost): Dgram {
  return {
    Socket: boundClass(DatagramSocket, host),
    createSocket: (type, listener) => createSocket(host, type, listener),
  }
}

/** The host's look-up, if it has one; else addresses and this host's name alone. */
function finderOf(host: SocketHost): Lookup {
  if (host.lookup === undefined && host.hosts === undefined) return findAddress
  const lookup = lookupOf(host)
  return (name, family, callback) =>
    isIP(name) === 0
      ? lookup(name, { family }, (error, found, version) =>
          callback(error, found as string, version ?? family),
        )
      : findAddress(name, family, callback)
}

function infoOf(names: unknown, side: 'local' | 'remote'): AddressInfo | null {
  const name = (names as Record<string, { address: string; family: 4 | 6; port: number } | null>)[side]
  if (!name) return null
  return { address: name.address, family: name.family === 4 ? 'IPv4' : 'IPv6', port: name.port }
}

function checkSignal(signal: unknown): void {
  if (signal === undefined || signal instanceof AbortSignal) return
  throw argumentTypeError('options.signal', 'an instance of AbortSignal', signal)
}
