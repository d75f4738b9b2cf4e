/** The getters and setters of a datagram socket: the part of node:dgram's calls that moves no data. */
import { EventEmitter } from 'node:events'
import type { Stream } from '../streams/stream.ts'
import { checkNumber, checkString } from './dgram-arguments.ts'
import { checkGroupInterface, groupRequest } from './dgram-groups.ts'
import type { DgramSender } from './dgram-sender.ts'
import type { SocketEvents } from './dgram-types.ts'
import {
  argumentTypeError,
  bufferSizeError,
  errnoNameOf,
  missingArgumentError,
  systemError,
  usageError,
} from './errors.ts'
import { keepaliveOf, type SocketHost } from './host.ts'

const BUFFER_BYTES_MIN = 2_048
const BUFFER_BYTES_MAX = 64 * 1024 * 1024
const BUFFER_BYTES = 256 * 1024

const clamp = (size: number): number => Math.min(BUFFER_BYTES_MAX, Math.max(BUFFER_BYTES_MIN, size))

/** A buffer size from the options of a socket, in bytes. @throws TypeError */
export function optionSize(name: string, size: unknown): number {
  if (!size) return BUFFER_BYTES
  if (typeof size !== 'number') throw argumentTypeError(`options.${name}`, 'of type number', size)
  return clamp(size)
}

export abstract class DgramSettings extends EventEmitter<SocketEvents> {
  protected abstract readonly host: SocketHost
  protected abstract readonly family: 4 | 6
  protected abstract readonly stream: Stream
  protected abstract readonly sender: DgramSender
  protected closed = false
  protected bound: 'no' | 'binding' | 'yes' = 'no'
  private isBoundForGroup = false
  protected recvBufferSize = BUFFER_BYTES
  protected sendBufferSize = BUFFER_BYTES
  private wantsRef = true
  private holdsRef = false

  protected mustRun(): void {
    if (this.closed) throw usageError('ERR_SOCKET_DGRAM_NOT_RUNNING')
  }

  /** For the calls that Node passes on to a descriptor, which is there from `bind` on. */
  protected mustHaveDescriptor(call: string): void {
    this.mustRun()
    if (this.bound !== 'yes' && !this.isBoundForGroup) throw systemError('EBADF', call)
  }

  setBroadcast(on: boolean): void {
    this.mustHaveDescriptor('setBroadcast')
    this.set({ broadcast: Boolean(on) })
  }

  /** @param ttl - 1 to 255 */
  setTTL(ttl: number): number {
    checkNumber('ttl', ttl)
    this.mustRun()
    if (!(ttl >= 1 && ttl <= 255)) throw systemError('EINVAL', 'setTTL')
    this.mustHaveDescriptor('setTTL')
    this.set({ ttl: Math.trunc(ttl) })
    return ttl
  }

  private set(settings: object): void {
    this.sender.verdicts?.reset()
    // Values were checked; nothing is left to refuse.
    this.stream.ioctl('udp.set', settings).catch(() => {})
  }

  setRecvBufferSize(size: number): void {
    this.recvBufferSize = this.bufferSize(size, 'uv_recv_buffer_size')
    this.set({ receiveBytes: this.recvBufferSize })
  }

  setSendBufferSize(size: number): void {
    this.sendBufferSize = this.bufferSize(size, 'uv_send_buffer_size')
    this.sender.limitBytes = this.sendBufferSize
  }

  getRecvBufferSize(): number {
    this.bufferSize(0, 'uv_recv_buffer_size')
    return this.recvBufferSize
  }

  getSendBufferSize(): number {
    this.bufferSize(0, 'uv_send_buffer_size')
    return this.sendBufferSize
  }

  private bufferSize(size: number, call: string): number {
    if (size >>> 0 !== size) throw usageError('ERR_SOCKET_BAD_BUFFER_SIZE')
    this.mustRun()
    if (this.bound !== 'yes') throw bufferSizeError('EBADF', call)
    return clamp(size)
  }

  /** Bytes of datagrams that wait for room. */
  getSendQueueSize(): number {
    return this.sender.waitingBytes
  }

  /** Datagrams that wait for room. */
  getSendQueueCount(): number {
    return this.sender.waitingCount
  }

  // ---- multicast

  /** @param ttl - 0 to 255; 0 keeps datagrams to groups in this stack */
  setMulticastTTL(ttl: number): number {
    checkNumber('ttl', ttl)
    this.mustRun()
    if (!(ttl >= 0 && ttl <= 255)) throw systemError('EINVAL', 'setMulticastTTL')
    this.mustHaveDescriptor('setMulticastTTL')
    this.set({ multicastTtl: Math.trunc(ttl) })
    return ttl
  }

  setMulticastLoopback(on: boolean): boolean {
    this.mustHaveDescriptor('setMulticastLoopback')
    this.set({ multicastLoopback: Boolean(on) })
    return on
  }

  /** @param address - one of the link's; for IPv6 `::%eth0` */
  setMulticastInterface(address: string): void {
    this.mustRun()
    checkString('interfaceAddress', address)
    this.mustHaveDescriptor('setMulticastInterface')
    checkGroupInterface('setMulticastInterface', address, this.family)
    this.askNowOrLater('setMulticastInterface', 'udp.set', { multicastInterface: address })
  }

  /** @param at - an address of the link on which to join, for IPv6 `::%eth0`; without it the one that the routes choose */
  addMembership(group: string, at?: string): void {
    this.membership('addMembership', 'udp.join', group, at)
  }

  dropMembership(group: string, at?: string): void {
    this.membership('dropMembership', 'udp.leave', group, at)
  }

  addSourceSpecificMembership(source: string, group: string, at?: string): void {
    this.sourceMembership('addSourceSpecificMembership', 'udp.join', source, group, at)
  }

  dropSourceSpecificMembership(source: string, group: string, at?: string): void {
    this.sourceMembership('dropSourceSpecificMembership', 'udp.leave', source, group, at)
  }

  private membership(call: string, command: string, group: string, at: string | undefined): void {
    this.mustRun()
    if (!group) throw missingArgumentError('multicastAddress')
    const request = groupRequest(call, this.family, group, at)
    this.bindForGroup(call)
    this.askNowOrLater(call, command, request)
  }

  private sourceMembership(
    call: string,
    command: string,
    source: string,
    group: string,
    at: string | undefined,
  ): void {
    this.mustRun()
    checkString('sourceAddress', source)
    checkString('groupAddress', group)
    const request = groupRequest(call, this.family, group, at, source)
    this.bindForGroup(call)
    this.askNowOrLater(call, command, request)
  }

  /** As Node does, a socket that is not bound gets a port for its group, and cannot be bound after that. */
  private bindForGroup(call: string): void {
    if (this.bound === 'yes' || this.isBoundForGroup) return
    this.askNowOrLater(call, 'udp.bind', { port: 0 }, names => this.named(names))
    this.isBoundForGroup = true
  }

  /** It is bound, though the program has not bound it. */
  protected abstract named(names: unknown): void

  /** @throws SystemCallError; over a port to another process the answer comes later, to {@link answeredLate} */
  private askNowOrLater(
    call: string,
    command: string,
    argument: object,
    done: (answer: unknown) => void = () => {},
  ): void {
    const failed = (error: unknown): Error =>
      systemError(errnoNameOf(error), call, undefined, undefined, error)
    try {
      const answer = this.stream.ioctlNow(command, argument, late => {
        if (!('error' in late)) done(late.value)
        this.answeredLate('error' in late ? failed(late.error) : null)
      })
      if (answer !== undefined) done(answer)
    } catch (error) {
      throw failed(error)
    }
  }

  /** Handles another process's answer about a group, which arrives long after the call returned. */
  protected answeredLate(error: Error | null): void {
    if (error !== null && !this.closed) this.emit('error', error)
  }

  // ---- keeping the program running

  ref(): this {
    this.wantsRef = true
    if (this.bound === 'yes' && !this.closed) this.hold()
    return this
  }

  unref(): this {
    this.wantsRef = false
    this.letGo()
    return this
  }

  protected hold(): void {
    if (!this.wantsRef || this.holdsRef) return
    this.holdsRef = true
    keepaliveOf(this.host)?.ref()
  }

  protected letGo(): void {
    if (!this.holdsRef) return
    this.holdsRef = false
    keepaliveOf(this.host)?.unref()
  }
}
