/**
 * An endpoint of the kernel's UDP: the state of the queue pair of the `udp` driver. Each received datagram goes up
 * without a copy, behind a control block. Requests go to Node at once, and their blocks stay in use until the kernel
 * has accepted them.
 */

import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { formatAddress, type IpAddress, isUnspecified, parseAddress } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { onKernel } from '../base/on-kernel.ts'
import { IPPROTO_UDP } from '../base/wire.ts'
import { esballoc, freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { canputnext } from '../streams/queue.ts'
import { HEAD_HIWAT } from '../streams/stream-head.ts'
import type { DatagramEnd, EndpointNames } from '../transport/datagram-end.ts'
import type { SocketName } from '../transport/names.ts'
import type { EndpointOptions, EndpointSettings } from '../transport/udp-options.ts'
import {
  allocUnitdata,
  ERROR_CODE,
  ERROR_IND,
  FAMILY,
  LOCAL,
  LOCAL_PORT,
  PROTOCOL,
  REMOTE,
  REMOTE_PORT,
  UNITDATA_IND,
} from '../transport/unitdata.ts'
import { AddressCache } from './address-cache.ts'
import { DatagramOutbox } from './datagram-outbox.ts'
import { KernelUdpSocket } from './datagram-socket.ts'
import { errnoOf, indicationOf, kernelError } from './errors.ts'
import type { HostAddress } from './host-addresses.ts'
import { lookupLiteral } from './ipv6.ts'
import { LocalSockets } from './local-sockets.ts'
import type { KernelSockets } from './sockets.ts'
import { readUdpSettings } from './udp-options.ts'

/** Attempts to bind a port chosen by the kernel. */
const PORT_ATTEMPTS = 3

export class KernelEndpoint implements DatagramEnd {
  readonly q: AnyQueue
  readonly family: 4 | 6
  /** Local and remote address. Null while unbound or unconnected. */
  local: IpAddress | null = null
  localPort = 0
  remote: IpAddress | null = null
  remotePort = 0
  settings: Required<EndpointSettings>
  private readonly sockets: KernelSockets
  private readonly options: EndpointOptions
  private readonly peers: AddressCache
  private readonly outbox: DatagramOutbox
  /** The primary socket, bound to the wildcard or to a single address. */
  private main: KernelUdpSocket
  /** Extra sockets, one per local address, for a server bound to the wildcard. */
  private locals: LocalSockets | null = null
  /** The error of the call in progress. */
  private callError: Error | null = null
  private calling = false
  private closed = false

  constructor(q: AnyQueue, sockets: KernelSockets, options: EndpointOptions) {
    this.q = q
    this.sockets = sockets
    this.family = options.family ?? 6
    this.peers = new AddressCache(this.family)
    this.settings = readUdpSettings(options, null)
    this.options = options
    this.outbox = new DatagramOutbox(this, sockets, this.peers)
    this.main = this.makeSocket(options.reuseAddress === true, null)
    if (this.settings.receiveBytes !== HEAD_HIWAT) this.applyReceiveLimit()
  }

  private makeSocket(reuseAddr: boolean, local: IpAddress | null): KernelUdpSocket {
    const { sockets, options } = this
    const socket = onKernel(() =>
      createSocket({
        type: this.family === 4 ? 'udp4' : 'udp6',
        reuseAddr,
        reusePort: options.reusePort === true,
        ipv6Only: options.ipv6Only === true,
        lookup: lookupLiteral as never,
      }),
    )
    const udpSocket = new KernelUdpSocket(sockets, socket, local, mp => this.outbox.done(mp))
    this.listen(socket, udpSocket)
    sockets.add(socket)
    return udpSocket
  }

  private listen(socket: Socket, udpSocket: KernelUdpSocket): void {
    const { sockets } = this
    const { loop } = sockets
    socket.on('message', (data: Buffer, from: RemoteInfo) => {
      loop.enter()
      try {
        this.datagram(data, from, udpSocket)
      } finally {
        loop.leave()
      }
    })
    socket.on('error', error => {
      if (this.calling) this.callError = error
      else loop.within(() => this.indicate(error))
    })
    socket.on('close', () => sockets.remove(socket))
  }

  get isBound(): boolean {
    return this.local !== null
  }

  get names(): EndpointNames {
    return {
      local: this.nameOf(this.local, this.localPort),
      remote: this.nameOf(this.remote, this.remotePort),
    }
  }

  /** The socket name for an address and port. An endpoint of family 6 shows an IPv4 address as v4-mapped. */
  private nameOf(address: IpAddress | null, port: number): SocketName | null {
    if (address === null) return null
    return { address: this.formatForFamily(address), family: this.family, port }
  }

  /** Formats an address as the kernel requires for this socket's family. */
  formatForFamily(address: IpAddress): string {
    const text = formatAddress(address)
    return this.family === 6 && address.family === 4 ? `::ffff:${text}` : text
  }

  // ---- up

  private datagram(data: Buffer, { address, port }: RemoteInfo, udpSocket: KernelUdpSocket): void {
    const { q, sockets } = this
    const { counters } = sockets
    sockets.countKernelCopy(data.length)
    if (!canputnext(q)) {
      counters['receive-full']++
      return
    }
    const remote = this.peers.parseCached(address)
    const local = udpSocket.local ?? this.guessLocalAddress(remote)
    const mp = this.control(UNITDATA_IND, remote, port, local)
    const body = mp === null ? null : esballoc(q.stream.runtime.arena, data, noopFree)
    if (mp === null || body === null) {
      if (mp !== null) freemsg(mp)
      counters['no-buffers']++
      return
    }
    mp.cont = body
    counters['in-datagrams']++
    putnext(q, mp)
  }

  /**
   * Guesses the local address of a datagram that arrived on the wildcard socket. If a rescan finds exactly one new
   * address of the machine in that family, the datagram was sent to that address.
   */
  private guessLocalAddress({ family }: IpAddress): IpAddress | null {
    if (this.remote !== null) return this.local
    const opened = this.locals?.rescan().filter(({ local }) => local!.family === family)
    return opened?.length === 1 ? opened[0]!.local : this.local
  }

  /** Picks the socket that sends a request. @param at - first word of its control block */
  lineFor(words: Int32Array, at: number): KernelUdpSocket {
    return this.locals?.find(words, at + LOCAL) ?? this.main
  }

  /** @param remote - an address of this endpoint's family, or v4-mapped @returns null if no block is left */
  private control(kind: number, remote: IpAddress, port: number, local: IpAddress | null): Mblk | null {
    const { arena } = this.q.stream.runtime
    const mp = allocUnitdata(arena, kind)
    if (mp === null) return null
    const { words } = arena
    const at = mp.rptr >> 2
    words[at + FAMILY] = remote.family
    words[at + PROTOCOL] = IPPROTO_UDP
    words[at + REMOTE_PORT] = port
    words[at + LOCAL_PORT] = this.localPort
    for (let i = 0; i < 4; i++) {
      words[at + REMOTE + i] = remote.words[i]!
      words[at + LOCAL + i] = local?.words[i] ?? 0
    }
    return mp
  }

  /** Passes a kernel error, usually from ICMP, up to a connected endpoint as an ERROR_IND. */
  private indicate(error: Error): void {
    if (this.closed || this.remote === null) return
    const mp = this.control(ERROR_IND, this.remote, this.remotePort, this.local)
    if (mp === null) return
    mp.dblk.arena.words[(mp.rptr >> 2) + ERROR_CODE] = indicationOf(error)
    if (canputnext(this.q)) putnext(this.q, mp)
    else freemsg(mp)
  }

  // ---- down

  /** @param mp - consumed: an UNITDATA_REQ, or data */
  write(mp: Mblk): void {
    this.outbox.write(mp)
  }

  serveWrite(): void {
    this.outbox.serve()
  }

  // ---- binding and connecting

  /** Runs a Node call whose events fire synchronously. @throws StackError */
  private call(action: () => void): void {
    this.callError = null
    this.calling = true
    try {
      action()
    } catch (error) {
      throw kernelError(error)
    } finally {
      this.calling = false
    }
    if (this.callError !== null) throw kernelError(this.callError)
  }

  /**
   * Binds the endpoint.
   * @param address - null for the wildcard
   * @param isServer - the endpoint is a server: if bound to the wildcard, it must reply from the address that the
   * client used
   * @throws StackError `ERR_ADDR_IN_USE`, `ERR_ADDR_NOT_AVAILABLE`, `ERR_BAD_ARGUMENT` …
   */
  bind(address: IpAddress | null, port: number, isServer = false): void {
    if (this.local !== null) throw new StackError('ERR_BAD_ARGUMENT', 'bind: the endpoint is bound already')
    if (address !== null) this.checkFamily('bind', address)
    const text = address === null ? (this.family === 4 ? '0.0.0.0' : '::') : this.formatForFamily(address)
    for (let left = PORT_ATTEMPTS; ; left--) {
      try {
        this.bindSocket(this.main, text, port)
        if (isServer && (address === null || isUnspecified(address))) this.bindLocals(text)
        break
      } catch (error) {
        // Retry if another socket took the kernel-chosen port between our two bind calls.
        if (port !== 0 || left === 0) throw error
      }
    }
    this.refreshNames()
    this.apply(readUdpSettings({}, null), this.main)
  }

  private bindSocket({ socket }: KernelUdpSocket, address: string, port: number): void {
    this.call(() => socket.bind({ address, port, exclusive: true }))
  }

  /** Now that the exclusive bind proved the port free, rebinds it as shareable and opens the per-address sockets. */
  private bindLocals(any: string): void {
    const { port } = this.main.socket.address()
    if (this.options.reuseAddress !== true) {
      this.closeSocket(this.main)
      this.main = this.makeSocket(true, null)
      this.bindSocket(this.main, any, port)
    }
    this.locals = new LocalSockets(
      address => this.openLocal(address, port),
      line => this.closeSocket(line),
    )
    this.locals.rescan()
  }

  /** @returns null if this endpoint does not accept the address, or binding fails */
  private openLocal({ text, family }: HostAddress, port: number): KernelUdpSocket | null {
    const isTaken = family === 4 ? this.options.ipv6Only !== true : this.family === 6
    const address = isTaken ? parseAddress(text) : null
    if (address === null) return null
    const udpSocket = this.makeSocket(true, address)
    try {
      this.bindSocket(udpSocket, this.formatForFamily(address), port)
      this.apply(readUdpSettings({}, null), udpSocket)
      return udpSocket
    } catch {
      // The address is not ready yet, or descriptors ran out. The wildcard socket receives its datagrams instead.
      this.closeSocket(udpSocket)
      return null
    }
  }

  private closeSocket(udpSocket: KernelUdpSocket): void {
    this.outbox.drop(udpSocket.close())
  }

  /** @throws StackError `ERR_NETWORK_UNREACHABLE`, `ERR_BAD_ADDRESS`, and what {@link bind} throws */
  connect(address: IpAddress, port: number): void {
    this.checkFamily('connect', address)
    if (this.local === null) this.bind(null, 0)
    if (this.remote !== null) this.disconnect()
    // The peer's datagrams must arrive at the main socket.
    this.locals?.close()
    this.call(() => this.main.socket.connect(port, this.formatForFamily(address), ignore))
    if (!this.isConnected())
      // Throw a generic error: Node reports the real reason a tick later, too late for the caller.
      throw new StackError(
        'ERR_NETWORK_UNREACHABLE',
        `connect: no way to ${this.formatForFamily(address)} port ${port}`,
      )
    // Read the peer back from the kernel, which resolves 0.0.0.0 and link-local addresses without a zone.
    const peer = this.main.socket.remoteAddress()
    this.remote = this.peers.parse(peer.address)
    this.remotePort = peer.port
    this.refreshNames()
  }

  private isConnected(): boolean {
    try {
      return this.main.socket.remoteAddress() !== undefined
    } catch (error) {
      if (errnoOf(error) === 'ERR_SOCKET_DGRAM_NOT_CONNECTED') return false
      throw error
    }
  }

  /** @throws StackError `ERR_NOT_CONNECTED` */
  disconnect(): void {
    if (this.remote === null)
      throw new StackError('ERR_NOT_CONNECTED', 'disconnect: the endpoint is not connected')
    this.call(() => this.main.socket.disconnect())
    this.remote = null
    this.remotePort = 0
    this.refreshNames()
    this.locals?.rescan()
  }

  private checkFamily(command: string, address: IpAddress): void {
    if (address.family === 6 && this.family === 4)
      throw new StackError('ERR_BAD_ADDRESS', `${command}: ${formatAddress(address)} at an IPv4 endpoint`)
  }

  private refreshNames(): void {
    const { address, port } = this.main.socket.address()
    this.local = this.peers.parse(address)
    this.localPort = port
  }

  // ---- settings

  /** @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_SUPPORTED`, leaving the settings unchanged */
  change(given: EndpointSettings): void {
    const before = this.settings
    this.settings = readUdpSettings(given, before)
    if (this.settings.receiveBytes !== before.receiveBytes) this.applyReceiveLimit()
    if (this.local !== null) this.applyToAll(before)
  }

  private applyReceiveLimit(): void {
    const { receiveBytes } = this.settings
    this.q.stream.setReadLimits(receiveBytes, receiveBytes >> 2)
  }

  private applyToAll(before: Required<EndpointSettings>): void {
    this.apply(before, this.main)
    for (const udpSocket of this.locals?.all ?? []) this.apply(before, udpSocket)
  }

  /**
   * Joins or leaves a multicast group.
   * @throws StackError with the kernel's error; `ERR_BAD_ARGUMENT` if the endpoint is not bound
   */
  group(action: 'join' | 'leave', group: string, at?: string, source?: string): void {
    const { socket } = this.main
    if (this.local === null) throw new StackError('ERR_BAD_ARGUMENT', `${action}: the endpoint is not bound`)
    this.call(() => {
      if (action === 'join' && source === undefined) socket.addMembership(group, at)
      else if (action === 'join') socket.addSourceSpecificMembership(source!, group, at)
      else if (source === undefined) socket.dropMembership(group, at)
      else socket.dropSourceSpecificMembership(source, group, at)
    })
  }

  /** Applies changed settings to a socket, which must be bound. */
  private apply(before: Required<EndpointSettings>, { socket }: KernelUdpSocket): void {
    const { settings } = this
    const { ttl, broadcast, receiveBytes, multicastInterface, multicastLoopback, multicastTtl } = settings
    if (ttl !== before.ttl) this.call(() => socket.setTTL(ttl || 64))
    if (broadcast !== before.broadcast) this.call(() => socket.setBroadcast(broadcast))
    if (multicastTtl !== before.multicastTtl) this.call(() => socket.setMulticastTTL(multicastTtl))
    if (multicastLoopback !== before.multicastLoopback)
      this.call(() => socket.setMulticastLoopback(multicastLoopback))
    if (multicastInterface !== before.multicastInterface)
      this.call(() =>
        socket.setMulticastInterface(multicastInterface || (this.family === 4 ? '0.0.0.0' : '::')),
      )
    // Only ever grow the buffer. The kernel charges for its overhead too, so a smaller one would drop short bursts.
    if (receiveBytes !== before.receiveBytes && receiveBytes > socket.getRecvBufferSize())
      this.call(() => socket.setRecvBufferSize(receiveBytes))
  }

  // ---- the end

  close(): void {
    if (this.closed) return
    this.closed = true
    this.closeSocket(this.main)
    this.locals?.close()
  }

  describe(): object {
    const { local, remote } = this.names
    return {
      local,
      remote,
      waitingMessages: this.q.next?.zero.messages ?? 0,
      waitingBytes: this.q.next?.zero.count ?? 0,
      waitingToSendBytes: this.q.other.count + this.outbox.bytes,
    }
  }
}

function ignore(): void {}

/** Does nothing: the garbage collector frees Node's memory. */
function noopFree(): void {}
