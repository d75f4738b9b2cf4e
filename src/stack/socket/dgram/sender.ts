/** The sending half of a datagram socket: one block per datagram, and a bounded queue while the stack is full. */
import { type IpAddress, parseAddress } from '../../base/address/address.ts'
import { allocb, freemsg } from '../../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import { copyBytes } from '../../streams/mblk/copy.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { rmvq } from '../../streams/queue.ts'
import type { Stream } from '../../streams/stream.ts'
import { DROPPED_REQUEST, datagramEndOf } from '../../transport/datagram-end.ts'
import {
  allocUnitdata,
  ERROR_IND,
  FAMILY,
  FLAGS,
  isUnitdata,
  KIND,
  REMOTE,
  REMOTE_PORT,
  TAG,
  UD_REFUSED_HERE,
  UDP_PAYLOAD_MAX_V4,
  UDP_PAYLOAD_MAX_V6,
  UNITDATA_REQ,
} from '../../transport/unitdata.ts'
import { readUdpError } from '../endpoint.ts'
import { errnoNameOf, systemError } from '../errors.ts'
import type { SendCallback } from './types.ts'
import { DgramVerdicts } from './verdicts.ts'

/** Maximum bytes of queued datagrams. Beyond it, sending fails with `ENOBUFS`. */
const LIMIT_BYTES = 256 * 1024
/** Maximum number of queued datagrams. */
const LIMIT_COUNT = 1_024

interface QueuedDatagram {
  readonly mp: Mblk
  readonly size: number
  /** Numeric destination; null for the connected peer. */
  readonly resolved: string | null
  readonly address: string | undefined
  readonly port: number | undefined
  readonly callback: SendCallback | undefined
}

/** Number of this thread's sends that succeeded, and whose callback waits for its tick. */
let callbacksDue = 0

export const isCallbackDue = (): boolean => callbacksDue > 0

function reportSent(callback: SendCallback, size: number): void {
  callbacksDue--
  callback(null, size)
}

export class DgramSender {
  private readonly stream: Stream
  private readonly family: 4 | 6
  private waiting: QueuedDatagram[] = []
  private nextTag = 1
  /** Number of datagrams without a callback that were dropped, and not yet reported to UDP. */
  private unreported = 0
  /** Tracks late refusals; null if the stack refuses datagrams synchronously. */
  readonly verdicts: DgramVerdicts | null
  waitingBytes = 0
  limitBytes = LIMIT_BYTES
  /** Called when the last queued datagram has left. */
  onDrained: (() => void) | null = null
  /** The last destination, kept because parsing it costs an eighth of a datagram's time. */
  private remoteText: string | null = null
  private remote: IpAddress | null = null

  constructor(stream: Stream, family: 4 | 6) {
    this.stream = stream
    this.family = family
    this.verdicts = datagramEndOf(stream)?.refusesLate === true ? new DgramVerdicts(stream) : null
  }

  get waitingCount(): number {
    return this.waiting.length
  }

  /**
   * Sends one datagram. The callback is always asynchronous.
   * @param resolved - address to send to; null for the connected peer
   * @param address - as the program gave it, for errors
   */
  send(
    list: readonly ArrayBufferView[],
    resolved: string | null,
    port: number | undefined,
    address: string | undefined,
    callback: SendCallback | undefined,
  ): void {
    let size = 0
    for (const part of list) size += part.byteLength
    const mp = this.request(list, size, resolved, port)
    if (typeof mp === 'string') return this.reportFailure(mp, address, port, callback)
    this.put({ mp, size, resolved, address, port, callback })
  }

  /** @returns the request, or an errno name */
  private request(
    list: readonly ArrayBufferView[],
    size: number,
    found: string | null,
    port: number | undefined,
  ): Mblk | string {
    if (found !== this.remoteText) this.remote = found === null ? null : parseAddress(found)
    this.remoteText = found
    const { remote } = this
    if (found !== null && remote?.family !== this.family) return 'EINVAL'
    const max = this.family === 4 ? UDP_PAYLOAD_MAX_V4 : UDP_PAYLOAD_MAX_V6
    if (size > max) return 'EMSGSIZE'
    const { arena } = this.stream.runtime
    const mp = allocUnitdata(arena, UNITDATA_REQ)
    const data = mp === null ? null : allocb(arena, size, HEADROOM_BYTES)
    if (mp === null || data === null) {
      if (mp !== null) freemsg(mp)
      return 'ENOBUFS'
    }
    for (const part of list) {
      const bytes =
        part instanceof Uint8Array ? part : new Uint8Array(part.buffer, part.byteOffset, part.byteLength)
      copyBytes(arena, 'edge', data.dblk.bytes, data.wptr, bytes, 0, part.byteLength)
      data.wptr += part.byteLength
    }
    this.stream.runtime.watcher?.copied(this.stream, size)
    mp.cont = data
    const at = mp.rptr >> 2
    if (remote !== null) {
      arena.words[at + FAMILY] = remote.family
      for (let i = 0; i < 4; i++) arena.words[at + REMOTE + i] = remote.words[i]!
      arena.words[at + REMOTE_PORT] = port!
    }
    arena.words[at + TAG] = this.nextTag
    this.nextTag = (this.nextTag + 1) & 0x7fffffff
    return mp
  }

  private put(one: QueuedDatagram): void {
    if (this.waiting.length > 0) return this.wait(one)
    const { words } = this.stream.runtime.arena
    const tag = words[(one.mp.rptr >> 2) + TAG]!
    let sent: boolean
    try {
      sent = this.stream.putmsg(one.mp)
    } catch (error) {
      return this.reportFailure(errnoNameOf(error), one.address, one.port, one.callback)
    }
    if (!sent) return this.wait(one)
    const refused = this.refusal(tag)
    if (refused === null && one.callback !== undefined && this.verdicts?.mustWait(one.resolved) === true)
      this.verdicts.wait(tag, one.resolved, late => this.report(one, late))
    else this.report(one, refused)
  }

  private report(one: QueuedDatagram, refused: string | null): void {
    if (refused !== null) this.reportFailure(refused, one.address, one.port, one.callback)
    else if (one.callback !== undefined) {
      callbacksDue++
      process.nextTick(reportSent, one.callback, one.size)
    }
  }

  /**
   * Returns the errno name if the stack refused this request at once, else null. Such a refusal is last in the read
   * queue.
   */
  private refusal(tag: number): string | null {
    const { top } = this.stream
    const mp = top.last
    if (mp === null || !isUnitdata(mp)) return null
    const { words } = mp.dblk.arena
    const at = mp.rptr >> 2
    if (words[at + KIND] !== ERROR_IND || words[at + TAG] !== tag) return null
    if ((words[at + FLAGS]! & UD_REFUSED_HERE) === 0) return null
    rmvq(top, mp)
    const { error } = readUdpError(mp)
    freemsg(mp)
    return error.errnoName
  }

  private wait(one: QueuedDatagram): void {
    if (this.waitingBytes + one.size > this.limitBytes || this.waiting.length >= LIMIT_COUNT) {
      freemsg(one.mp)
      return this.reportFailure('ENOBUFS', one.address, one.port, one.callback)
    }
    this.waiting.push(one)
    this.waitingBytes += one.size
    this.stream.onWritable = () => this.flush()
  }

  private flush(): void {
    const { waiting } = this
    this.waiting = []
    this.waitingBytes = 0
    // Datagrams that do not fit now are queued again, in order.
    for (const one of waiting) this.put(one)
    if (this.waiting.length === 0) this.onDrained?.()
  }

  /** As in Node, a program that gave no callback is not notified. UDP then counts a drop for lack of room. */
  private reportFailure(
    code: string,
    address: string | undefined,
    port: number | undefined,
    callback: SendCallback | undefined,
  ): void {
    if (callback !== undefined)
      process.nextTick(callback as (error: Error) => void, systemError(code, 'send', address, port))
    else if ((code === 'ENOBUFS' || code === 'ECANCELED') && this.unreported++ === 0)
      process.nextTick(() => this.reportDrops())
  }

  private reportDrops(): void {
    const sent = this.unreported
    this.unreported = 0
    if (sent > 0 && !this.stream.isClosed) this.stream.ioctl(DROPPED_REQUEST, { sent }).catch(() => {})
  }

  /** Drops the queued datagrams, as a Node socket does. */
  close(): void {
    this.verdicts?.close()
    for (const one of this.waiting) {
      freemsg(one.mp)
      this.reportFailure('ECANCELED', one.address, one.port, one.callback)
    }
    this.waiting = []
    this.waitingBytes = 0
    this.reportDrops()
  }
}
