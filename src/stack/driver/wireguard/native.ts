/** The fast way: the shim encrypts a batch with one call, and moves it with one system call. */

import { assert } from '../../base/errors.ts'
import { payloadWatcher } from '../../base/payload.ts'
import { ERRNO, errnoName, orThrow } from '../../host/host-error.ts'
import { DESC_WORDS, POLL_READABLE, POLL_WRITABLE, type Shim } from '../../host/shim.ts'
import { openUdp } from '../../host/udp.ts'
import {
  type BatchCipher,
  type Carrier,
  type CarrierEvents,
  SOCKET_BUFFER_BYTES,
  TRAIN_OFFSET,
  TRAIN_SEGMENT_FIELD,
  TRAIN_SIZE_FIELD,
  TRAIN_WORDS,
} from './carrier.ts'
import { copyEndpoint } from './endpoint.ts'
import { listenError } from './portable.ts'

const { EAGAIN, EINTR, EINVAL, EIO, EMSGSIZE } = ERRNO

/** Trains read with one call. */
const SLOTS = 32
/** Room for the longest train. It is no power of two, so that the slots do not share lines of the cache. */
const SLOT_BYTES = 65_536 + 1_536

/** Levels and names for setsockopt(2). */
const SO_SNDBUF = [1, 7] as const
const SO_RCVBUF = [1, 8] as const
const SO_SNDBUFFORCE = [1, 32] as const
const SO_RCVBUFFORCE = [1, 33] as const
const IP_MTU_DISCOVER = [0, 10] as const
const IPV6_MULTICAST_LOOP = [41, 19] as const
const UDP_SEGMENT = [17, 103] as const
const UDP_GRO = [17, 104] as const

/** Whether the shim has the calls, and this Node exports OpenSSL's cipher to it. */
export const hasNativePath = (shim: Shim | null): shim is Shim => shim?.aeadAvailable?.() === 1

export function nativeCipher(shim: Shim): BatchCipher {
  return {
    seal: (key, from, to, jobs, count) =>
      assert(shim.aeadSeal(key, from, to, jobs, count) === 0, 'the native addon cannot encrypt'),
    open: (key, from, to, jobs, count) =>
      assert(shim.aeadOpen(key, from, to, jobs, count) === 0, 'the native addon cannot decrypt'),
  }
}

export class NativeCarrier implements Carrier {
  readonly port: number
  readonly trains: Int32Array
  readonly bytes: Uint8Array
  readonly localOutlet = null
  readonly fd: number
  private readonly shim: Shim
  private readonly events: CarrierEvents
  private readonly family: 4 | 6
  private readonly poll: number
  /** Whether the kernel cuts trains into datagrams (UDP_SEGMENT, since Linux 4.18). */
  private readonly hasUdpGso: boolean
  private readonly single = new Int32Array(TRAIN_WORDS)
  private isFull = false

  /**
   * @param arenaId - the shim's number of the stack's arena
   * @param socket - a port to listen on, or a bound socket, which may read into the memory of another carrier
   */
  constructor(
    shim: Shim,
    arenaId: number,
    socket: number | { readonly fd: number; readonly sharesWith?: Carrier },
    events: CarrierEvents,
  ) {
    const fd = typeof socket === 'number' ? openUdp(shim, socket) : socket.fd
    if (typeof socket === 'number' && fd < 0) throw listenError(socket, -fd)
    const other = typeof socket === 'number' ? undefined : socket.sharesWith
    this.trains = other?.trains ?? new Int32Array(SLOTS * TRAIN_WORDS)
    this.bytes = other?.bytes ?? new Uint8Array(SLOTS * SLOT_BYTES)
    this.shim = shim
    this.events = events
    this.fd = fd
    payloadWatcher?.carrier(fd)
    this.port = shim.udpPort(fd)
    const set = ([level, name]: readonly [number, number], value: number): boolean =>
      shim.packetOption(fd, level, name, value) === 0
    // Only an IPv6 socket accepts this option, and the value is its default.
    this.family = set(IPV6_MULTICAST_LOOP, 1) ? 6 : 4
    if (!set(SO_RCVBUFFORCE, SOCKET_BUFFER_BYTES)) set(SO_RCVBUF, SOCKET_BUFFER_BYTES)
    if (!set(SO_SNDBUFFORCE, SOCKET_BUFFER_BYTES)) set(SO_SNDBUF, SOCKET_BUFFER_BYTES)
    // As Linux's WireGuard does, let routers fragment: their ICMP errors would never reach the inner sender.
    set(IP_MTU_DISCOVER, 0)
    set(UDP_GRO, 1)
    this.hasUdpGso = set(UDP_SEGMENT, 0)
    this.poll = shim.attach(fd, arenaId, new Int32Array(DESC_WORDS), new Float64Array(1), status => {
      // libuv stops polling after an error of the socket. The next read clears that error.
      if (this.isFull || status < 0) shim.pollStart(this.poll, POLL_READABLE)
      this.isFull = false
      events.ready()
    })
    if (this.poll < 0) shim.fdClose(fd)
    orThrow(this.poll, 'poll a UDP socket')
    shim.pollStart(this.poll, POLL_READABLE)
    shim.portRef(this.poll, 0)
  }

  receive(most = SLOTS): number {
    const count = this.shim.udpReceive(this.fd, this.bytes, this.trains, most)
    if (count >= 0) return count
    if (count !== -EAGAIN && count !== -EINTR) this.events.failed('rx', errnoName(-count))
    return 0
  }

  send(bytes: Uint8Array, trains: Int32Array, first: number, end: number): number {
    let train = first
    while (train < end) {
      const result = this.hasUdpGso
        ? this.shim.udpSend(this.fd, this.family, bytes, trains, train, end - train)
        : -EIO
      // The kernel refuses to cut a train for a device without checksum offload, or into datagrams above the MTU.
      const isRefused = result === -EIO || result === -EINVAL || result === -EMSGSIZE
      const sent = isRefused ? this.sendIndividually(bytes, trains, train * TRAIN_WORDS) : result
      if (sent === -EAGAIN) {
        this.isFull = true
        this.shim.pollStart(this.poll, POLL_READABLE | POLL_WRITABLE)
        break
      }
      if (sent < 0) this.events.failed('tx', errnoName(-sent))
      train += Math.max(sent, 1)
    }
    return train
  }

  /** Sends a train's datagrams one by one, and takes each off the train. @returns 1, or -errno */
  private sendIndividually(bytes: Uint8Array, trains: Int32Array, at: number): number {
    const { single } = this
    copyEndpoint(single, 0, trains, at)
    while (trains[at + TRAIN_SIZE_FIELD]! > 0) {
      const size = Math.min(trains[at + TRAIN_SEGMENT_FIELD]!, trains[at + TRAIN_SIZE_FIELD]!)
      single[TRAIN_OFFSET] = trains[at + TRAIN_OFFSET]!
      single[TRAIN_SIZE_FIELD] = size
      single[TRAIN_SEGMENT_FIELD] = size
      const result = this.shim.udpSend(this.fd, this.family, bytes, single, 0, 1)
      if (result < 0) return result
      trains[at + TRAIN_OFFSET]! += size
      trains[at + TRAIN_SIZE_FIELD]! -= size
    }
    return 1
  }

  close(): void {
    this.shim.detach(this.poll)
  }
}
