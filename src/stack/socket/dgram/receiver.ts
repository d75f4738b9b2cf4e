/** The receiving half of a datagram socket: messages out of the stream, copied once, as `message` events. */

import { formatV4Word, formatV6Words } from '../../base/address/address.ts'
import { newChunk } from '../../memory/chunks.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { readMessage } from '../../streams/mblk/pullup.ts'
import { qenable } from '../../streams/queue.ts'
import { releaseReads } from '../../streams/read-bound.ts'
import type { Stream } from '../../streams/stream.ts'
import { takeQueued } from '../../streams/stream-head.ts'
import { ERROR_IND, KIND, REMOTE, REMOTE_PORT } from '../../transport/unitdata.ts'
import { readUdpError, type UdpError } from '../endpoint.ts'
import { systemError } from '../errors.ts'
import type { RemoteInfo } from './types.ts'

/** Maximum messages delivered to the program before other streams get their turn. */
const TURN_MESSAGES = 64

/** The callbacks for received datagrams and errors. */
export interface DatagramReceiver {
  /** @returns true if the datagram had a listener */
  onData(data: Buffer, remote: RemoteInfo): unknown
  onError(error: Error): void
  /** Returns the memory for a datagram's data; by default a new chunk. */
  readonly allocate?: ((bytes: number) => Buffer) | undefined
  /** A node in another process refused a datagram, after `send` had returned. */
  onRefused?(refusal: UdpError): void
  /** Whether datagrams must wait until the ticks and promises of this turn of Node's event loop have run. */
  mustWait?(): boolean
  /** If a datagram removes the last listener, as with `await once(…)`, the next waits until promises have run. */
  lacksListener?(): boolean
}

export class DgramReceiver {
  private readonly stream: Stream
  private readonly family: 4 | 6
  private readonly handler: DatagramReceiver
  /** The last peer's address as words and as text: most datagrams come from the same peer as the previous one. */
  private lastWords: [number, number, number, number] = [0, 0, 0, 0]
  private lastText = ''
  private isWaiting = false
  private hasLostListener = false

  constructor(stream: Stream, family: 4 | 6, to: DatagramReceiver) {
    this.stream = stream
    this.family = family
    this.handler = to
  }

  start(): void {
    this.stream.onReadable = () => this.receive()
  }

  private receive(): void {
    const { stream } = this
    if (this.hasLostListener || this.handler.mustWait?.() === true) return this.wait()
    try {
      for (let left = TURN_MESSAGES; left > 0 && !stream.isClosed; left--) {
        const mp = takeQueued(stream.topNow)
        if (mp === null) return
        if (mp.dblk.arena.words[(mp.rptr >> 2) + KIND] === ERROR_IND) this.receiveError(mp)
        else this.receiveData(mp)
        if (this.hasLostListener) return this.wait()
      }
    } finally {
      if (!stream.isClosed && stream.top.first !== null) qenable(stream.top)
    }
  }

  /** Counts as a pending event, so that the stack's turn ends soon, and does not fill the queue meanwhile. */
  private wait(): void {
    if (this.isWaiting) return
    this.isWaiting = true
    this.stream.runtime.scheduler.programEvents++
    this.stream.runtime.scheduler.waitingReaders++
    setImmediate(DgramReceiver.resume, this)
  }

  private static resume(receiver: DgramReceiver): void {
    const { stream } = receiver
    receiver.isWaiting = receiver.hasLostListener = false
    stream.runtime.scheduler.waitingReaders--
    stream.runtime.scheduler.eventDue()
    if (!stream.isClosed) qenable(stream.top)
    releaseReads(stream.runtime.scheduler)
  }

  private receiveData(mp: Mblk): void {
    const size = mp.cont === null ? 0 : messageBytes(mp.cont)
    const data = this.handler.allocate?.(size) ?? newChunk(size)
    if (size > 0) readMessage(mp.cont!, 0, data, 0, size, 'edge')
    this.stream.runtime.watcher?.copied(this.stream, size)
    const remote: RemoteInfo = {
      address: this.formatSender(mp),
      family: this.family === 4 ? 'IPv4' : 'IPv6',
      port: mp.dblk.arena.words[(mp.rptr >> 2) + REMOTE_PORT]!,
      size,
    }
    freemsg(mp)
    const hadListener = this.handler.onData(data, remote) === true
    this.hasLostListener = hadListener && this.handler.lacksListener?.() === true && !this.stream.isClosed
  }

  private formatSender(mp: Mblk): string {
    const { words } = mp.dblk.arena
    const at = (mp.rptr >> 2) + REMOTE
    const last = this.lastWords
    const same =
      words[at + 3] === last[3] &&
      words[at + 2] === last[2] &&
      words[at + 1] === last[1] &&
      words[at] === last[0]
    if (same && this.lastText !== '') return this.lastText
    this.lastWords = [words[at]!, words[at + 1]!, words[at + 2]!, words[at + 3]!]
    this.lastText = this.family === 4 ? formatV4Word(this.lastWords[3]) : formatV6Words(...this.lastWords)
    return this.lastText
  }

  /** As on Linux, only a hard error from the network is an error of the socket. */
  private receiveError(mp: Mblk): void {
    const report = readUdpError(mp)
    freemsg(mp)
    if (report.refusedHere) return this.handler.onRefused?.(report)
    if (!report.hard) return
    this.handler.onError(systemError(report.error.errnoName, 'recvmsg', undefined, undefined, report.error))
  }
}
