/** One socket of an endpoint, with its pending send requests. Node completes them in order. */
import type { Socket } from 'node:dgram'
import type { IpAddress } from '../base/address/address.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { ERROR_CODE } from '../transport/unitdata.ts'
import { indicationOf } from './errors.ts'
import { type KernelSockets, viewOf } from './sockets.ts'

export class KernelUdpSocket {
  readonly socket: Socket
  /** The address that the socket is bound to. Null for the wildcard. */
  readonly local: IpAddress | null
  private readonly sockets: KernelSockets
  /** Receives each completed request, with any error code in its control block. */
  private readonly done: (mp: Mblk) => void
  /** Pending requests in order, linked by `next`. */
  private first: Mblk | null = null
  private last: Mblk | null = null
  /** Number of completed send calls of the first request. */
  private firstCalls = 0
  private readonly calls: number[] = []
  private closed = false

  constructor(sockets: KernelSockets, socket: Socket, local: IpAddress | null, done: (mp: Mblk) => void) {
    this.sockets = sockets
    this.socket = socket
    this.local = local
    this.done = done
  }

  /** Whether the socket is bound to the address in the four words at `at`. */
  isAt(words: Int32Array, at: number): boolean {
    const { local } = this
    if (local === null) return false
    for (let i = 0; i < 4; i++) if (words[at + i] !== local.words[i]) return false
    return true
  }

  /**
   * Passes a request to Node, split into datagrams if it is a super-datagram.
   * @param mp - consumed
   * @param size - bytes of data
   * @param segment - bytes per datagram
   * @param address - null for the peer of a connected socket
   */
  send(mp: Mblk, size: number, segment: number, address: string | null, port: number): void {
    mp.next = null
    if (this.last === null) this.first = mp
    else this.last.next = mp
    this.last = mp
    this.calls.push(0)
    if (segment === 0 || segment >= size) return this.sendRange(mp, 0, size, address, port)
    for (let from = 0; from < size; from += segment)
      this.sendRange(mp, from, Math.min(size, from + segment), address, port)
  }

  private sendRange(mp: Mblk, from: number, to: number, address: string | null, port: number): void {
    const { socket, calls } = this
    calls[calls.length - 1]!++
    const data = gather(mp.cont, from, to)
    if (address === null) socket.send(data as Buffer, this.onSent)
    else socket.send(data as Buffer, port, address, this.onSent)
  }

  private readonly onSent = (error: Error | null, bytes: number): void => {
    if (this.closed) return
    const { loop } = this.sockets
    loop.enter(true)
    try {
      this.completeSend(error, bytes)
    } finally {
      loop.leave()
    }
  }

  private completeSend(error: Error | null, bytes: number): void {
    const mp = this.first!
    if (error === null) {
      this.sockets.counters['out-datagrams']++
      this.sockets.countKernelCopy(bytes)
    } else mp.dblk.arena.words[(mp.rptr >> 2) + ERROR_CODE] = indicationOf(error)
    if (++this.firstCalls < this.calls[0]!) return
    this.firstCalls = 0
    this.calls.shift()
    this.first = mp.next
    if (this.first === null) this.last = null
    mp.next = null
    this.done(mp)
  }

  /**
   * Closes the socket, so that Node stops reading the pending requests. @returns those requests, linked and owned by
   * the caller
   */
  close(): Mblk | null {
    this.closed = true
    this.socket.close()
    const { first } = this
    this.first = this.last = null
    this.calls.length = 0
    return first
  }
}

/** Returns views of a byte range of a message, without copying. */
function gather(data: Mblk | null, from: number, to: number): Buffer | Buffer[] {
  if (data === null || from === to) return EMPTY
  if (data.cont === null) return viewOf(data, data.rptr + from, data.rptr + to)
  const list: Buffer[] = []
  let at = 0
  for (let bp: Mblk | null = data; bp !== null && at < to; bp = bp.cont) {
    const size = bp.wptr - bp.rptr
    const first = Math.max(0, from - at)
    const end = Math.min(size, to - at)
    if (end > first) list.push(viewOf(bp, bp.rptr + first, bp.rptr + end))
    at += size
  }
  return list
}

const EMPTY = Buffer.alloc(0)
