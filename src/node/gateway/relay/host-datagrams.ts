/** Moves datagrams between the host's sockets and the arena's blocks. */
import { ERRNO } from '../../../stack/host/host-error.ts'
import { STREAM_FRAGMENT_MAX } from '../../../stack/host/shim.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { type Arena, FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { msgpullup } from '../../../stack/streams/mblk/pullup.ts'
import type { HostSockets } from './host-sockets.ts'

// Indexes into HostDatagrams.words, which begin with the address of the peer, or of an ICMP error's sender.
/** Peer's port. With 0, a datagram goes to the connected peer. */
export const PEER_PORT = 4
/** Number of words that name both ends: the peer's address, port and scope, then the host's own address. */
export const ENDS_WORDS = 10
export const HOST_HOP_LIMIT = 10
export const HOST_TRAFFIC_CLASS = 11
/** An error's `type << 8 | code`; 0 if the host's kernel raised it without ICMP. */
export const HOST_ICMP = 12
export const HOST_MTU = 13
const IOVECS = 14

/** Options of setsockopt(2), for IPv4 and IPv6. */
export const RECEIVE_ERRORS = [11, 25] as const
export const RECEIVE_OWN_ADDRESS = [8, 49] as const
const RECEIVE_HOP_LIMIT = [12, 51] as const
const RECEIVE_TRAFFIC_CLASS = [13, 66] as const
const MTU_DISCOVER = [10, 23] as const
const PMTUDISC_WANT = 1
const PMTUDISC_DO = 2
export const IPPROTO_IPV6 = 41
export const SOL_SOCKET = 1
const SO_RCVBUF = 8
const MSG_TRUNC = 0x20
const MSG_ERRQUEUE = 0x2000
const HEAD_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES
/** Maximum reads of one socket in a turn. */
export const READS_MAX = 64

export class HostDatagrams {
  /** Details of the datagram that was last received, or is sent next. */
  readonly words: Int32Array = new Int32Array(IOVECS + 2 * STREAM_FRAGMENT_MAX)
  private readonly calls: HostSockets['calls']
  private readonly arena: Arena
  private readonly counters: { 'no-buffers': number }

  constructor(sockets: HostSockets, arena: Arena, counters: { 'no-buffers': number }) {
    this.calls = sockets.calls
    this.arena = arena
    this.counters = counters
  }

  /** Sets a new socket's options. One of IPv6 may carry both families; one of IPv4 refuses those of IPv6. */
  prepare(fd: number, also: readonly [number, number]): void {
    this.calls.packetOption(fd, SOL_SOCKET, SO_RCVBUF, 1 << 20)
    for (const [v4, v6] of [RECEIVE_HOP_LIMIT, RECEIVE_TRAFFIC_CLASS, also]) {
      this.calls.packetOption(fd, 0, v4, 1)
      this.calls.packetOption(fd, IPPROTO_IPV6, v6, 1)
    }
  }

  /** Without fragments, a datagram above the path's MTU fails with EMSGSIZE, and the error queue gets that MTU. */
  allowFragments(fd: number, isAllowed: boolean): void {
    const mode = isAllowed ? PMTUDISC_WANT : PMTUDISC_DO
    this.calls.packetOption(fd, 0, MTU_DISCOVER[0], mode)
    this.calls.packetOption(fd, IPPROTO_IPV6, MTU_DISCOVER[1], mode)
  }

  /** @param data - stays the caller's @returns bytes sent, or `-errno` */
  send(fd: number, data: Mblk): number {
    let count = 0
    for (let bp: Mblk | null = data; bp !== null; bp = bp.cont) {
      if (bp.rptr === bp.wptr) continue
      if (bp.bytes !== this.arena.bytes || count === STREAM_FRAGMENT_MAX) return this.sendCopy(fd, data)
      this.setIovec(count++, bp.rptr, bp.wptr - bp.rptr)
    }
    return this.calls.datagramMove(fd, this.arena.bytes, this.words, count, 0)
  }

  /** Sends a message that a module has built from its own memory, or from very many blocks. */
  private sendCopy(fd: number, data: Mblk): number {
    const copy = msgpullup(data, -1)
    if (copy === null) return -ERRNO.ENOBUFS
    this.setIovec(0, copy.rptr, copy.wptr - copy.rptr)
    const sent = this.calls.datagramMove(fd, copy.dblk.bytes, this.words, 1, 0)
    freemsg(copy)
    return sent
  }

  /** Reads a datagram, or the data that an error quotes. Without blocks it is discarded: the socket would stay ready. */
  receive(fd: number, isError: boolean): Mblk | null {
    const head = allocb(this.arena, HEAD_BYTES, HEADROOM_BYTES)
    const tail = head === null ? null : allocb(this.arena, 0xffff)
    let count = 0
    if (head !== null) this.setIovec(count++, head.wptr, HEAD_BYTES)
    if (tail !== null) this.setIovec(count++, tail.wptr, 0xffff)
    const size = this.calls.datagramMove(
      fd,
      this.arena.bytes,
      this.words,
      count,
      isError ? MSG_ERRQUEUE : MSG_TRUNC,
    )
    if (tail !== null && size > HEAD_BYTES) {
      tail.wptr += size - HEAD_BYTES
      head!.cont = tail
    } else if (tail !== null) freemsg(tail)
    if (head !== null && size >= 0 && (size <= HEAD_BYTES || tail !== null)) {
      head.wptr += Math.min(size, HEAD_BYTES)
      return head
    }
    if (size >= 0) this.counters['no-buffers']++
    if (head !== null) freemsg(head)
    return null
  }

  private setIovec(index: number, offset: number, bytes: number): void {
    this.words[IOVECS + 2 * index] = offset
    this.words[IOVECS + 2 * index + 1] = bytes
  }
}
