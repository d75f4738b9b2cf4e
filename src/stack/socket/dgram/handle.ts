/**
 * The handle below a datagram socket: implements the methods that node:dgram calls on libuv's UDP handle, over a stream
 * of our stack. Where libuv returns an error number, these methods throw the complete error, with the stack's error as
 * `cause`.
 */

import { type BlockList, isIP } from 'node:net'
import { StackError } from '../../base/errors.ts'
import type { Stream } from '../../streams/stream.ts'
import type { EndpointNames } from '../../transport/datagram-end.ts'
import { openAs } from '../../transport/port-claims.ts'
import { checkDatagramPort } from '../../transport/trust.ts'
import { RECEIVE_BYTES_MAX, RECEIVE_BYTES_MIN } from '../../transport/udp-options.ts'
import { bufferSizeError, errnoNameOf, systemError } from '../errors.ts'
import { type Keepalive, keepaliveOf, type SocketHost } from '../host.ts'
import { datagramLookupOf } from '../lookup.ts'
import { blockedError } from '../net/errors.ts'
import { toAddressInfo } from '../net/types.ts'
import { ClosedHandle } from '../node-handle.ts'
import { openDatagrams, protocolOf } from '../open-datagrams.ts'
import { checkGroupInterface, groupRequest } from './groups.ts'
import { type DatagramReceiver, DgramReceiver } from './receiver.ts'
import { DgramSender, isCallbackDue } from './sender.ts'
import type { Lookup, SendCallback, SocketOptions } from './types.ts'

/** Default size of both buffers, in bytes. */
const BUFFER_BYTES = 256 * 1024

const clamp = (size: number): number => Math.min(RECEIVE_BYTES_MAX, Math.max(RECEIVE_BYTES_MIN, size))

const isListed = (list: BlockList | undefined, address: string): boolean =>
  list?.check(address, isIP(address) === 4 ? 'ipv4' : 'ipv6') === true

/** The socket above a handle. */
export interface UdpHandleOwner extends Omit<DatagramReceiver, 'onRefused' | 'mustWait'> {
  /** Receives the result of a multicast request that a node in another process answered after the call had returned. */
  onLateReply(error: Error | null): void
  /** The stream broke, or the stack was closed. */
  onDown(error: Error | null): void
}

/** Node's continuation after a lookup. It goes on to call `bind`, `connect` or `send`. */
type AfterLookup = (error: Error | null, address: string) => void

/** Node's record of one call of `send`. */
interface SendRequest {
  readonly address: string | undefined
  readonly port: number | undefined
  readonly callback?: SendCallback
}

/** Thrown through Node's continuation to suspend it: see {@link UdpHandle.lookup}. */
class Suspension {
  readonly call: 'bind' | 'connect'
  readonly port: number

  constructor(call: 'bind' | 'connect', port: number) {
    this.call = call
    this.port = port
  }
}

export class UdpHandle extends ClosedHandle {
  readonly stream: Stream
  private readonly family: 4 | 6
  private readonly service: SocketHost['service']
  private readonly program: SocketHost['program']
  private readonly owner: UdpHandleOwner
  private readonly resolve: Lookup
  private readonly keepalive: Keepalive | null
  readonly sender: DgramSender
  private readonly receiver: DgramReceiver
  /** Only for {@link requestNow}: Node checks the other calls. */
  private readonly sendBlockList: BlockList | undefined
  private names: EndpointNames = { local: null, remote: null }
  /** True from the first bind on, when libuv would have a descriptor. */
  private isBound = false
  /** The stack has already done the `bind` or `connect` that Node calls next. */
  private isResumed = false
  /** The size that the program has set; 0 for the default. */
  requestedBytes: number
  private isReceiving = false
  private wantsRef = true
  private holdsRef = false

  /** @throws StackError if the stack has no UDP */
  constructor(host: SocketHost, options: SocketOptions, owner: UdpHandleOwner) {
    super()
    this.family = options.type === 'udp4' ? 4 : 6
    this.service = host.service
    this.owner = owner
    this.resolve = options.lookup ?? datagramLookupOf(host)
    this.keepalive = keepaliveOf(host)
    this.sendBlockList = options.sendBlockList || undefined
    this.requestedBytes = options.recvBufferSize || 0
    this.stream = openAs(host.runtime, host.service, () =>
      openDatagrams(host.runtime, 'dgram', {
        ...protocolOf(host, options.protocol),
        family: this.family,
        reuseAddress: options.reuseAddr === true,
        reusePort: Boolean(options.reusePort),
        ipv6Only: options.ipv6Only === true,
        receiveBytes: this.receiveBytes,
      }),
    )
    this.sender = new DgramSender(this.stream, this.family)
    this.sender.limitBytes = clamp(options.sendBufferSize || BUFFER_BYTES)
    const blocked = options.receiveBlockList || undefined
    this.receiver = new DgramReceiver(this.stream, this.family, {
      onData: (data, remote) => !isListed(blocked, remote.address) && owner.onData(data, remote),
      onError: owner.onError,
      allocate: owner.allocate,
      // The stack may run in a tick, but a datagram must not overtake the callback of its own `send`. A simulated
      // program gets both in order from `bind`.
      mustWait: () => isCallbackDue() && this.keepalive !== null && this.program === undefined,
      lacksListener: () =>
        owner.lacksListener?.() === true && this.keepalive !== null && this.program === undefined,
      onRefused: refusal => this.sender.verdicts?.onRefused(refusal),
    })
    this.stream.onDown = () => owner.onDown(this.stream.poll().error)
    this.program = host.program
    this.program?.handles.add(this)
  }

  private get receiveBytes(): number {
    return clamp(this.requestedBytes || BUFFER_BYTES)
  }

  // ---- bind and connect

  /**
   * Node expects `bind` and `connect` to complete synchronously, which is impossible if the stack is in another
   * process. But Node calls them first thing in the lookup's callback, `next`. So they throw a {@link Suspension}, and
   * `next` runs again once the stack has answered.
   */
  lookup(name: string | undefined, next: AfterLookup): void {
    this.resolve(name || (this.family === 4 ? '127.0.0.1' : '::1'), this.family, (error, address) => {
      try {
        next(error, address)
      } catch (thrown) {
        if (!(thrown instanceof Suspension)) throw thrown
        this.resume(thrown, name ?? '', address, next)
      }
    })
  }

  /** Node passes the port unconverted, so convert it to a number as libuv's handle does. */
  bind(_address: string, port: unknown): number {
    return this.suspend('bind', Number(port))
  }

  connect(_address: string, port: number): number {
    return this.suspend('connect', port)
  }

  private suspend(call: Suspension['call'], port: number): number {
    if (!this.isResumed) throw new Suspension(call, port)
    this.isResumed = false
    return 0
  }

  private resume({ call, port }: Suspension, name: string, address: string, next: AfterLookup): void {
    const { stream } = this
    const finish = (error: Error | null): void => {
      stream.release()
      this.isResumed = error === null
      next(error, address)
    }
    const failed = (cause: unknown): Error =>
      systemError(errnoNameOf(cause), call, call === 'bind' ? address : name, port, cause)
    let names: unknown
    try {
      this.checkFamily(address)
      if (call === 'bind') checkDatagramPort(stream.runtime, this.service, port)
      stream.hold()
      names = stream.ioctlNow(`udp.${call}`, { address, port }, late => {
        if ('value' in late) this.setNames(late.value)
        process.nextTick(finish, 'error' in late ? failed(late.error) : null)
      })
    } catch (error) {
      return finish(failed(error))
    }
    if (names === undefined) return
    this.setNames(names)
    finish(null)
  }

  /** Binds or connects within the call. @throws SystemCallError; `ENOTSUP` if the node is in another process */
  requestNow(call: Suspension['call'], address: string, port: number): void {
    if (call === 'connect' && isListed(this.sendBlockList, address)) throw blockedError(address)
    try {
      this.checkFamily(address)
      if (call === 'bind') checkDatagramPort(this.stream.runtime, this.service, port)
      this.setNames(this.stream.ioctlNow(`udp.${call}`, { address, port }))
    } catch (error) {
      const late = error instanceof StackError && error.code === 'ERR_WOULD_BLOCK'
      throw systemError(late ? 'ENOTSUP' : errnoNameOf(error), call, address, port, error)
    }
  }

  /** An IPv6 socket accepts an IPv4 address only in its v4-mapped form, as the kernel's does. */
  private checkFamily(address: string): void {
    if (isIP(address) !== this.family)
      throw new StackError('ERR_BAD_ADDRESS', `${address} is not an address for udp${this.family}`)
  }

  private setNames(names: unknown): void {
    this.names = names as EndpointNames
    this.isBound = true
    this.sender.verdicts?.reset()
  }

  disconnect(): number {
    this.stream.ioctl('udp.disconnect').then(
      names => this.setNames(names),
      () => {},
    )
    return 0
  }

  getsockname(out: object): number {
    if (this.names.local === null) throw systemError('EBADF', 'getsockname')
    Object.assign(out, toAddressInfo(this.names.local, false))
    return 0
  }

  getpeername(out: object): number {
    Object.assign(out, toAddressInfo(this.names.remote!, false))
    return 0
  }

  // ---- data

  /** Node passes no port or address for a connected socket. The program's callback is always called, by `sender`. */
  send(
    request: SendRequest,
    list: ArrayBufferView[],
    _count: number,
    _port: unknown,
    address?: string,
  ): number {
    const callback = request.callback && (this.program?.bind(request.callback) ?? request.callback)
    if (address === undefined) this.sender.send(list, null, undefined, undefined, callback)
    else this.sender.send(list, address, request.port, request.address, callback)
    return 0
  }

  recvStart(): void {
    this.isReceiving = true
    this.updateRef()
    this.receiver.start()
  }

  /** Node calls it only before `close`. */
  recvStop(): void {}

  close(): void {
    this.isReceiving = false
    this.sender.close()
    this.stream.close()
    this.updateRef()
    this.program?.handles.delete(this)
  }

  waitsFor(): string | null {
    return this.holdsRef ? `a datagram on port ${this.names.local?.port}` : null
  }

  // ---- settings

  setBroadcast(on: number): number {
    return this.set('setBroadcast', { broadcast: on !== 0 })
  }

  setTTL(ttl: number): number {
    if (!(ttl >= 1 && ttl <= 255)) throw systemError('EINVAL', 'setTTL')
    return this.set('setTTL', { ttl: Math.trunc(ttl) })
  }

  setMulticastTTL(ttl: number): number {
    if (!(ttl >= 0 && ttl <= 255)) throw systemError('EINVAL', 'setMulticastTTL')
    return this.set('setMulticastTTL', { multicastTtl: Math.trunc(ttl) })
  }

  setMulticastLoopback(on: number): number {
    return this.set('setMulticastLoopback', { multicastLoopback: on !== 0 })
  }

  /** @param bytes - 0 only reads the size */
  bufferSize(bytes: number, isReceive: boolean): number {
    if (!this.isBound) throw bufferSizeError('EBADF', `uv_${isReceive ? 'recv' : 'send'}_buffer_size`)
    if (bytes > 0 && isReceive) {
      this.requestedBytes = bytes
      this.set('setRecvBufferSize', { receiveBytes: this.receiveBytes })
    } else if (bytes > 0) this.sender.limitBytes = clamp(bytes)
    if (!isReceive) return this.sender.limitBytes
    return this.program?.receiveBytesFor(this.requestedBytes) ?? this.receiveBytes
  }

  private set(call: string, settings: object): number {
    if (!this.isBound) throw systemError('EBADF', call)
    this.sender.verdicts?.reset()
    // The values were already validated, so the stack cannot refuse them.
    this.stream.ioctl('udp.set', settings).catch(() => {})
    return 0
  }

  // ---- multicast

  setMulticastInterface(address: string): number {
    const call = 'setMulticastInterface'
    if (!this.isBound) throw systemError('EBADF', call)
    checkGroupInterface(call, address, this.family)
    return this.request(call, 'udp.set', { multicastInterface: address })
  }

  addMembership(group: string, at?: string): number {
    return this.membership('addMembership', 'udp.join', group, at)
  }

  dropMembership(group: string, at?: string): number {
    return this.membership('dropMembership', 'udp.leave', group, at)
  }

  addSourceSpecificMembership(source: string, group: string, at?: string): number {
    return this.membership('addSourceSpecificMembership', 'udp.join', group, at, source)
  }

  dropSourceSpecificMembership(source: string, group: string, at?: string): number {
    return this.membership('dropSourceSpecificMembership', 'udp.leave', group, at, source)
  }

  private membership(call: string, command: string, group: string, at?: string, source?: string): number {
    const request = groupRequest(call, this.family, group, at, source)
    // As in libuv, a multicast call binds an unbound socket to a free port; the socket cannot be bound again.
    if (!this.isBound) this.request(call, 'udp.bind', { port: 0 }, names => this.setNames(names))
    this.isBound = true
    return this.request(call, command, request)
  }

  /**
   * @throws SystemCallError. If the node is in another process, its answer goes to {@link UdpHandleOwner.onLateReply}
   */
  private request(call: string, command: string, argument: object, done?: (answer: unknown) => void): number {
    const failed = (error: unknown): Error =>
      systemError(errnoNameOf(error), call, undefined, undefined, error)
    try {
      const reply = this.stream.ioctlNow(command, argument, late => {
        if ('value' in late) done?.(late.value)
        this.owner.onLateReply('error' in late ? failed(late.error) : null)
      })
      if (reply !== undefined) done?.(reply)
      return 0
    } catch (error) {
      throw failed(error)
    }
  }

  // ---- keeping the program running

  ref(): void {
    this.wantsRef = true
    this.updateRef()
  }

  unref(): void {
    this.wantsRef = false
    this.updateRef()
  }

  private updateRef(): void {
    const holds = this.wantsRef && this.isReceiving
    if (holds === this.holdsRef) return
    this.holdsRef = holds
    if (holds) this.keepalive?.ref()
    else this.keepalive?.unref()
  }
}
