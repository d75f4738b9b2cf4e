/** A TCP connection of a kernel host, as the sources and sinks of flows use it. */

import {
  EDGE_TRIGGERED,
  FAILED,
  PEER_CLOSED,
  READABLE,
  WRITABLE,
} from '../../../node/gateway/relay/host-sockets.ts'
import type {
  BufferMax,
  BulkConnection,
  BulkSample,
  EndName,
  PendingBytes,
  SenderFigures,
} from '../../../node/services/iperf/bulk.ts'
import { ERRNO, hostError } from '../../../stack/host/host-error.ts'
import { LITTLE_ENDIAN } from '../../../stack/host/netlink/netlink.ts'
import { kernelSample } from '../../../stack/host/netlink/tcp-diag.ts'
import { CONSECUTIVE_CALLS_MAX, type FlowSockets, KERNEL_BLOCK_BYTES, SOL_SOCKET } from './kernel-sockets.ts'

export const SOL_TCP = 6
export const TCP_CONGESTION = 13
const [TCP_INFO, TCP_CC_INFO, SO_MEMINFO] = [11, 26, 55]
/** Room for the value of each of these, in bytes. */
const OPTION_BYTES = 256
/** Offsets of tcpi_rwnd_limited and tcpi_sndbuf_limited. */
const [RWND_LIMITED, SNDBUF_LIMITED] = [176, 184]
/** TCP_CA_NAME_MAX */
const NAME_BYTES = 16
/** Indexes of 32-bit words in struct tcp_info (linux/tcp.h). */
const [SND_MSS, RTT, SND_CWND, TOTAL_RETRANS, NOTSENT_BYTES] = [4, 17, 20, 25, 36]
const info = new Uint32Array(NOTSENT_BYTES + 1)
const infoBytes = new Uint8Array(info.buffer)
const NO_BYTES = new Uint8Array(0)

export class KernelBulk implements BulkConnection {
  onConnect: (() => void) | null = null
  onReadable: (() => void) | null = null
  onWritable: (() => void) | null = null
  onEnd: (() => void) | null = null
  onClosed: ((error: Error | null) => void) | null = null
  readonly bufferMax: (side: 'send' | 'receive') => BufferMax | null
  private readonly sockets: FlowSockets
  /** -1 once the socket is closed. */
  private fd: number
  private isConnected: boolean
  /** Bytes that were accepted, and that the kernel does not have yet: first the head, then this much padding. */
  private head: Uint8Array = NO_BYTES
  private padding = 0
  private output: 'open' | 'closing' | 'ended' = 'open'
  /** `seen`: a read has found the end, and {@link onEnd} is still to be called. */
  private input: 'open' | 'seen' | 'ended' = 'open'
  /** The errno of a read or write that failed. */
  private errno = 0
  private consecutiveCalls = 0
  private isScheduled = false
  private last: SenderFigures | null = null
  private lastUnsent = 0

  constructor(sockets: FlowSockets, fd: number, isConnected: boolean, bufferMax: KernelBulk['bufferMax']) {
    this.bufferMax = bufferMax
    this.sockets = sockets
    this.fd = fd
    this.isConnected = isConnected
    // A process that is killed must not leave its data in the lab.
    sockets.calls.socketResetOnClose(fd, 1)
    sockets.watch(fd, this, READABLE | WRITABLE | PEER_CLOSED | EDGE_TRIGGERED)
  }

  get local(): EndName {
    return this.sockets.name(this.fd, 'local')
  }

  get remote(): EndName {
    return this.sockets.name(this.fd, 'remote')
  }

  /** The bytes wait for those of the next {@link sendShared}, so that they get no segment of their own. */
  write(bytes: Uint8Array): number {
    if (!this.hasRoom()) return 0
    const taken = bytes.subarray(0, KERNEL_BLOCK_BYTES - this.head.length)
    this.head = Buffer.concat([this.head, taken])
    this.schedule()
    return taken.length
  }

  sendShared(size: number): boolean {
    if (!this.hasRoom()) return false
    this.padding = size
    this.flush()
    return true
  }

  fill(into: Uint8Array, offset: number, length: number): number {
    return length === 0 ? 0 : this.read(length, into.subarray(offset))
  }

  drain(): number {
    let size = 0
    for (let got = 1; got > 0; size += got) got = this.mayCall() ? this.read(KERNEL_BLOCK_BYTES) : 0
    return size
  }

  figures(): SenderFigures | null {
    if (this.fd < 0 || this.sockets.calls.socketOption(this.fd, SOL_TCP, TCP_INFO, infoBytes, 0) < 0)
      return this.last
    const cwndBytes = info[SND_CWND]! * info[SND_MSS]!
    this.last = { retransmits: info[TOTAL_RETRANS]!, cwndBytes, rttUs: info[RTT]! }
    this.lastUnsent = info[NOTSENT_BYTES]!
    return this.last
  }

  pending(): PendingBytes {
    this.figures()
    const unacked = Math.max(0, this.sockets.calls.socketUnsent(this.fd) - this.lastUnsent)
    return { unsent: this.lastUnsent + this.head.length + this.padding, unacked }
  }

  sample(): BulkSample | null {
    if (this.fd < 0) return null
    const read = (level: number, option: number): DataView => {
      const value = new Uint8Array(OPTION_BYTES)
      this.sockets.calls.socketOption(this.fd, level, option, value, 0)
      return new DataView(value.buffer)
    }
    const [info, congestion] = [read(SOL_TCP, TCP_INFO), this.congestion()]
    const usAt = (at: number): number => Number(info.getBigUint64(at, LITTLE_ENDIAN))
    const [local, remote] = [this.local, this.remote].map(({ address, port }) =>
      address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`,
    )
    const sample = kernelSample({
      ...{ local: local!, remote: remote!, congestion, info, unread: 0 },
      memory: read(SOL_SOCKET, SO_MEMINFO),
      bbr: congestion === 'bbr' ? read(SOL_TCP, TCP_CC_INFO) : undefined,
      queued: this.sockets.calls.socketUnsent(this.fd),
    })
    return { ...sample, limitedUs: { receive: usAt(RWND_LIMITED), send: usAt(SNDBUF_LIMITED) } }
  }

  congestion(): string {
    const name = Buffer.alloc(NAME_BYTES)
    this.sockets.calls.socketOption(this.fd, SOL_TCP, TCP_CONGESTION, name, 0)
    const text = name.toString('latin1', 0, name.indexOf(0))
    return text === 'reno' ? 'newreno' : text
  }

  close(): void {
    if (this.output !== 'open' || this.fd < 0) return
    this.output = 'closing'
    this.flush()
    this.schedule()
  }

  abort(): void {
    if (this.fd < 0) return
    this.figures()
    this.sockets.close(this.fd)
    this.fd = -1
  }

  ready(events: number): void {
    if (this.fd < 0) return
    this.consecutiveCalls = 0
    if ((events & FAILED) !== 0) this.errno ||= -this.sockets.calls.socketError(this.fd)
    if (this.errno !== 0) return this.finish(hostError(this.isConnected ? 'send' : 'connect', this.errno))
    if (!this.isConnected && (events & WRITABLE) !== 0) {
      this.isConnected = true
      this.onConnect?.()
    }
    if (!this.isConnected) return
    this.flush()
    if (this.fd >= 0 && this.input === 'open' && (events & (READABLE | PEER_CLOSED)) !== 0) {
      if (this.onReadable === null) this.drain()
      else this.onReadable()
    }
    if (this.fd >= 0 && this.input === 'seen') {
      this.input = 'ended'
      this.onEnd?.()
    }
    if (this.fd >= 0 && this.output === 'open' && this.padding === 0) this.onWritable?.()
    if (this.fd >= 0 && this.output === 'ended' && this.input === 'ended') this.finish(null)
  }

  private hasRoom(): boolean {
    return this.fd >= 0 && this.errno === 0 && this.output === 'open' && this.padding === 0 && this.mayCall()
  }

  /** On a fast link the kernel never makes a sender wait, nor runs out of data for a receiver. */
  private mayCall(): boolean {
    if (++this.consecutiveCalls <= CONSECUTIVE_CALLS_MAX) return true
    this.schedule()
    return false
  }

  /** Goes on without an event of the kernel. */
  private schedule(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    setImmediate(() => {
      this.isScheduled = false
      this.ready(READABLE)
    })
  }

  private flush(): void {
    while (this.fd >= 0 && this.isConnected && this.head.length + this.padding > 0) {
      const size = Math.min(KERNEL_BLOCK_BYTES, this.head.length + this.padding)
      const sent = this.sockets.write(this.fd, this.head, size)
      if (sent < 0) return this.onErrno(-sent)
      this.padding -= Math.max(0, sent - this.head.length)
      this.head = this.head.subarray(sent)
    }
    // A shutdown during the handshake would cancel it.
    if (this.fd < 0 || !this.isConnected || this.output !== 'closing') return
    this.output = 'ended'
    this.sockets.calls.socketShutdown(this.fd)
  }

  private read(size: number, into?: Uint8Array): number {
    if (this.fd < 0 || this.input !== 'open') return 0
    const got = this.sockets.read(this.fd, size, into)
    if (got < 0) this.onErrno(-got)
    if (got === 0) {
      this.input = 'seen'
      this.schedule()
    }
    return Math.max(0, got)
  }

  private onErrno(errno: number): void {
    if (errno === ERRNO.EAGAIN) return
    this.errno ||= errno
    this.schedule()
  }

  private finish(error: Error | null): void {
    if (error === null) this.sockets.calls.socketResetOnClose(this.fd, 0)
    // The callback may still ask for figures.
    this.output = 'ended'
    this.onClosed?.(error)
    this.abort()
  }
}
