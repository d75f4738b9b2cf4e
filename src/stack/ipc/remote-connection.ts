/**
 * A connection whose TCP is in another process: the state of the queue pair of a client's `tcp` driver. Written data
 * goes to the node as credit allows. The rest waits on the write queue, which then counts as full. Data from the node
 * waits on the read queue until there is room above, and only then is its credit returned.
 */

import { StackError } from '../base/errors.ts'
import { deserializeStackError, type ErrorSummary } from '../base/serialized-error.ts'
import { nakIoctl } from '../streams/ioctl.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES, HEADROOM_BYTES, SUPER_BLOCK_BYTES } from '../streams/mblk/arena.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { M_DATA, M_PCPROTO } from '../streams/mblk/types.ts'
import type { AnyQueue } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { canputnext, FLUSHALL, flushq, getq, putbq, putq, qenable } from '../streams/queue.ts'
import type { CloseReason } from '../transport/close-reason.ts'
import type { SocketName } from '../transport/names.ts'
import {
  CONN_CON,
  type ConnectionEnd,
  makeDisconnect,
  makePrimitive,
  ORDREL_IND,
  ORDREL_REQ,
  primitiveOf,
  SOFT_ERROR_IND,
  URGENT_IND,
  URGENT_REQ,
} from '../transport/primitives.ts'
import { readConnectionSettings } from '../transport/setting-ranges.ts'
import type { ConnectionSettings } from '../transport/settings.ts'
import type { StateName } from '../transport/states.ts'
import type { TcpInfo } from '../transport/tcp-info.ts'
import type { ClientPort, RemoteStream } from './client-port.ts'
import { CreditGranter } from './credit.ts'
import {
  ABORT,
  BODY_BYTES_MAX,
  BROKEN,
  CLOSE,
  CONNECTED,
  CREDIT,
  costOf,
  DATA,
  END,
  ERROR_REPLY,
  FIRST_CREDIT_BYTES,
  NAMES,
  REPLY,
  readText,
  SET,
  SHUTDOWN,
  SOFT_ERROR,
  STREAM_CLOSED,
  URGENT,
  URGENT_DATA,
} from './protocol.ts'
import { RemoteRequests, streamClosedError } from './remote-requests.ts'
import { bodyCost } from './send-data.ts'

/** Limit on unread bytes at the stream head. Small, because all connections share this memory. */
const HEAD_BYTES = 128 * 1024
/**
 * Bytes that may be sent beyond the credit: the one extra body that the node tolerates, less a margin for a copied
 * block.
 */
const CLOSE_ALLOWANCE_BYTES = BODY_BYTES_MAX - SUPER_BLOCK_BYTES

export interface StreamNames {
  readonly local: SocketName
  readonly remote: SocketName
  readonly settings: ConnectionSettings
}

interface StreamClosedBody {
  readonly reason: CloseReason
  readonly error: ErrorSummary | null
}

export class RemoteConnection implements ConnectionEnd, RemoteStream {
  readonly q: AnyQueue
  readonly id: number
  readonly port: ClientPort
  readonly isClient: boolean
  stateName: StateName
  local: SocketName
  remote: SocketName
  settings: ConnectionSettings
  reason: CloseReason | null = null
  error: StackError | null = null
  silent = false
  peerEnded = false
  /** The program closed the connection with unread data. */
  losesData = false
  /** Settings that the program has changed. */
  private readonly changed: Partial<ConnectionSettings> = {}
  /** Bytes that may still be sent. Negative after a message that exceeded the credit. */
  private credit = FIRST_CREDIT_BYTES
  /**
   * Bytes of shared memory that the node holds for this connection. Limited, so that one stalled peer cannot block the
   * others.
   */
  private shared = 0
  private readonly granter: CreditGranter
  /** Bytes that the program had read when credit was last given. */
  private readThen = 0
  /** Data bytes received, and the stream offset at which urgent data ends. */
  private received = 0
  private urgentEnd = 0
  /** Frames that arrived before the stream was fully set up. They are deferred so that modules can be pushed first. */
  private readonly earlyFrames: { kind: number; detail: number; mp: Mblk | null }[] = []
  /** Primitives to be delivered after the data. */
  private readonly pendingPrimitives: number[] = []
  /** Data that had no credit yet when the program closed the connection. */
  private readonly leftover: Mblk[] = []
  private closing = false
  /** The node has dropped the stream. A failure sets `reason` earlier, while the node may still hold unread data. */
  private isClosed = false
  private readonly requests: RemoteRequests

  constructor(q: AnyQueue, port: ClientPort, id: number, names: StreamNames, state: StateName) {
    this.q = q
    this.port = port
    this.id = id
    this.local = names.local
    this.remote = names.remote
    this.settings = names.settings
    this.isClient = state === 'SYN-SENT'
    this.stateName = state
    this.requests = new RemoteRequests(port, id, q.other)
    this.granter = new CreditGranter(port.credits)
    q.stream.setReadLimits(HEAD_BYTES, HEAD_BYTES)
  }

  /**
   * Size limit for the next message. Credit enforces the buffer limit, so this is small only if other connections hold
   * all large blocks.
   */
  get messageRoom(): number {
    const { arena } = this.q.stream.runtime
    return arena.spares(SUPER_BLOCK_BYTES) ? Infinity : FRAME_BLOCK_BYTES - HEADROOM_BYTES
  }

  // ---- from the node

  frame(kind: number, detail: number, mp: Mblk | null): void {
    if (this.earlyFrames.length > 0) this.earlyFrames.push({ kind, detail, mp })
    else this.handleFrame(kind, detail, mp)
  }

  /** @param mp - consumed */
  private handleFrame(kind: number, detail: number, mp: Mblk | null): void {
    switch (kind) {
      case DATA:
        if (mp !== null) this.data(mp)
        return
      case CREDIT:
        this.credit += detail
        if (this.credit > 0) this.resumeSending()
        break
      case NAMES:
        this.applyNames(readText(mp) as StreamNames)
        break
      case CONNECTED:
        this.stateName = 'ESTABLISHED'
        this.sendUp(CONN_CON)
        break
      case END:
        this.peerEnded = true
        this.stateName = this.stateName === 'ESTABLISHED' ? 'CLOSE-WAIT' : this.stateName
        this.sendUp(ORDREL_IND)
        break
      case URGENT:
        // The node sends the position modulo 2^32.
        this.urgentEnd = this.received + ((detail - this.received) | 0)
        this.interrupt(URGENT_IND, 0)
        break
      case SOFT_ERROR:
        this.interrupt(SOFT_ERROR_IND, detail)
        break
      case BROKEN:
      case STREAM_CLOSED: {
        const text = readText(mp) as StreamClosedBody
        const error = text.error === null ? null : deserializeStackError(text.error)
        if (kind === STREAM_CLOSED) this.over(text.reason, error)
        else this.markBroken(text.reason, error)
        break
      }
      case REPLY:
      case ERROR_REPLY:
        this.requests.answer(kind, detail, mp)
        break
    }
    if (mp !== null) freemsg(mp)
  }

  /**
   * Applies the addresses and settings that the node reported, keeping any settings that the program has changed
   * meanwhile.
   */
  private applyNames({ local, remote, settings }: StreamNames): void {
    this.local = local
    this.remote = remote
    this.settings = { ...settings, ...this.changed }
  }

  /** Queues the frames that arrived before the program accepted the connection. */
  replay(frames: readonly { kind: number; detail: number; mp: Mblk | null }[]): void {
    for (const { kind, detail, mp } of frames) this.earlyFrames.push({ kind, detail, mp })
    qenable(this.q)
  }

  private data(mp: Mblk): void {
    if (this.silent) return freemsg(mp)
    this.received += messageBytes(mp)
    mp.type = M_DATA
    if (this.q.first === null && canputnext(this.q)) this.up(mp)
    else putq(this.q, mp)
  }

  /** @param mp - consumed */
  private up(mp: Mblk): void {
    const cost = costOf(messageBytes(mp))
    putnext(this.q, mp)
    if (this.isClosed) return
    const { readBytes: read } = this
    // Grow the credit only if the program has read data since the last grant. Data that only reached the stream head
    // does not count.
    const given = this.granter.consume(cost, read !== this.readThen)
    if (given === 0) return
    this.readThen = read
    this.port.send(this.id, CREDIT, given, null)
  }

  /** The read queue's service procedure: there is room above. */
  serveRead(): void {
    for (let next = this.earlyFrames.shift(); next !== undefined; next = this.earlyFrames.shift())
      this.handleFrame(next.kind, next.detail, next.mp)
    while (this.q.first !== null) {
      if (!canputnext(this.q)) return
      this.up(getq(this.q)!)
    }
    this.reportEnds()
  }

  private sendUp(primitive: number): void {
    this.pendingPrimitives.push(primitive)
    if (this.q.first === null) this.reportEnds()
  }

  private reportEnds(): void {
    const { arena } = this.q.stream.runtime
    while (this.pendingPrimitives.length > 0 && !this.silent) {
      const [kind] = this.pendingPrimitives as [number]
      const mp =
        kind === CONN_CON || kind === ORDREL_IND
          ? makePrimitive(arena, kind)
          : makeDisconnect(arena, this.reason!)
      if (mp === null) return this.retryLater(this.q)
      this.pendingPrimitives.shift()
      putnext(this.q, mp)
    }
  }

  private interrupt(primitive: number, detail: number): void {
    const mp = this.silent ? null : makePrimitive(this.q.stream.runtime.arena, primitive, detail)
    if (mp === null) return
    mp.type = M_PCPROTO
    putnext(this.q, mp)
  }

  /** Marks the connection as unable to send. A writer gets the error immediately, even if the program does not read. */
  private markBroken(reason: CloseReason, error: StackError | null): void {
    if (this.reason !== null) return
    this.reason = reason
    this.error = error
    this.stateName = 'CLOSED'
    for (const mp of this.leftover) freemsg(mp)
    this.leftover.length = 0
    this.requests.fail(error ?? streamClosedError())
    if (this.closing) this.abort()
    else flushq(this.q.other, FLUSHALL)
  }

  /** Marks the connection as ended. A reader sees that after the remaining data. */
  over(reason: CloseReason, error: StackError | null): void {
    if (this.isClosed) return
    this.isClosed = true
    this.granter.close()
    this.port.remove(this.id)
    this.markBroken(reason, error)
    if (!this.closing) this.sendUp(0)
  }

  // ---- to the node

  /** Resumes sending after credit or room became available. */
  private resumeSending(): void {
    if (this.closing) this.sendLeftover()
    else if (this.q.other.first !== null) qenable(this.q.other)
  }

  private get maySend(): boolean {
    if (this.closing) return this.closeAllowanceBytes > 0
    return this.credit > 0 && this.shared < this.port.memory.shareBytes && !this.port.isFull(this)
  }

  returned(bytes: number): void {
    this.shared -= bytes
    this.resumeSending()
  }

  /**
   * Bytes that may still be sent after the program closed the connection: the credit plus the excess that the node
   * tolerates.
   */
  private get closeAllowanceBytes(): number {
    return this.credit + CLOSE_ALLOWANCE_BYTES
  }

  /** @param mp - consumed: M_DATA, an ORDREL_REQ or an URGENT_REQ */
  write(mp: Mblk): void {
    const wq = this.q.other
    if (this.reason !== null) freemsg(mp)
    else if (wq.first === null && (mp.type !== M_DATA || this.maySend)) {
      const rest = this.transmit(mp)
      if (rest !== null) putq(wq, rest)
    } else putq(wq, mp)
  }

  serveWrite(): void {
    const wq = this.q.other
    while (wq.first !== null) {
      if (this.reason === null && wq.first.type === M_DATA && !this.maySend) return
      const rest = this.transmit(getq(wq)!)
      if (rest === null) continue
      putbq(wq, rest)
      if (this.port.isStarved(this)) return
    }
  }

  /**
   * @param mp - consumed: a primitive, or data if {@link maySend} is true
   * @returns the data that exceeds the credit; the node would disconnect a client that sent it
   */
  private transmit(mp: Mblk): Mblk | null {
    if (this.reason === null && mp.type === M_DATA) {
      const { splitter: cutter } = this.port
      let rest: Mblk | null = mp
      do {
        const most = this.closing
          ? Math.min(BODY_BYTES_MAX, this.closeAllowanceBytes)
          : Math.min(BODY_BYTES_MAX, Math.max(this.credit, FIRST_CREDIT_BYTES))
        const result = cutter.splitOff(rest, most)
        rest = cutter.rest
        if (result === 'no-block') {
          this.port.waitForBlocks(this)
          return rest
        }
        if (result === 'no-view') return this.abortOnLoss(rest!)
        this.credit -= bodyCost(cutter.body!)
        this.shared += this.port.memory.sharedBytes(cutter.body!)
        this.port.send(this.id, DATA, 0, cutter.body)
      } while (rest !== null && this.maySend)
      return rest
    }
    this.handlePrimitive(mp)
    return null
  }

  /** Aborts the connection, because a byte stream must not lose data. @param mp - consumed */
  private abortOnLoss(mp: Mblk): null {
    freemsg(mp)
    this.port.count('no-views')
    this.reset(new StackError('ERR_NO_BUFFERS', 'too many views of blocks are alive'))
    return null
  }

  private handlePrimitive(mp: Mblk): void {
    if (this.reason !== null) return freemsg(mp)
    const primitive = primitiveOf(mp)
    freemsg(mp)
    if (primitive === ORDREL_REQ) this.sendShutdown()
    else if (primitive === URGENT_REQ) this.port.send(this.id, URGENT_DATA, 0, null)
  }

  private sendShutdown(): void {
    if (this.stateName === 'ESTABLISHED') this.stateName = 'FIN-WAIT-1'
    else if (this.stateName === 'CLOSE-WAIT') this.stateName = 'LAST-ACK'
    this.port.send(this.id, SHUTDOWN, 0, null)
  }

  /** The channel has room again. */
  drained(): void {
    this.resumeSending()
  }

  shutdownNow(): boolean {
    const wq = this.q.other
    if (wq.first !== null || this.q.stream.top.other.next !== wq) return false
    if (this.reason === null) this.sendShutdown()
    return true
  }

  // ---- the end

  abort(): void {
    if (!this.isClosed) this.reset(new StackError('ERR_CONN_ABORTED', 'this side aborted the connection'))
  }

  private reset(error: StackError): void {
    this.port.send(this.id, ABORT, 0, null)
    this.over('aborted', error)
  }

  /** Called when the program closes its stream. Queued data is still sent. */
  close(): void {
    this.silent = true
    const { q } = this
    if (this.reason !== null) return this.abort()
    for (const { mp } of this.earlyFrames) if (mp !== null) freemsg(mp)
    const unread = this.earlyFrames.length > 0
    this.earlyFrames.length = 0
    // RFC 2525 §2.17: unread data causes a reset after the written data. Check now, because the head's queue is freed
    // next.
    this.losesData ||= unread || q.first !== null || q.stream.top.first?.type === M_DATA
    this.closing = true
    for (let mp = getq(q.other); mp !== null; mp = getq(q.other)) this.leftover.push(mp)
    this.sendLeftover()
  }

  private sendLeftover(): void {
    while (this.leftover.length > 0) {
      if (this.leftover[0]!.type === M_DATA && !this.maySend) return
      const rest = this.transmit(this.leftover.shift()!)
      if (rest !== null) this.leftover.unshift(rest)
      if (this.reason !== null || this.port.isStarved(this)) return
    }
    this.port.send(this.id, CLOSE, this.losesData ? 1 : 0, null)
    this.reason = 'done'
    this.isClosed = true
    this.stateName = 'CLOSED'
    this.granter.close()
    this.port.remove(this.id)
  }

  // ---- what the program asks

  /** Bytes that the program has read from the stream head. */
  private get readBytes(): number {
    return this.received - this.q.count - this.q.stream.top.count
  }

  get urgentAhead(): number {
    return this.reason !== null ? 0 : Math.max(0, this.urgentEnd - this.readBytes)
  }

  change(given: Partial<ConnectionSettings>): void {
    this.settings = readConnectionSettings(given, this.settings, this.port.controls)
    for (const name of Object.keys(given) as (keyof ConnectionSettings)[])
      Object.assign(this.changed, { [name]: this.settings[name] })
    if (this.reason === null) this.port.sendText(this.id, SET, 0, given)
  }

  info(): TcpInfo | null {
    return null
  }

  retryLater(q: AnyQueue): void {
    this.port.retryLater(q)
  }

  /** Forwards an M_IOCTL to the node, which replies later. @param mp - consumed */
  request(mp: Mblk): void {
    if (this.reason !== null) nakIoctl(this.q.other, mp, this.error ?? streamClosedError())
    else this.requests.send(mp)
  }
}
