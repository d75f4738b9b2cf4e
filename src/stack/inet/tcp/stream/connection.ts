/**
 * The stream side of one connection: the state of the driver's queue pair. Received data goes up while there is room,
 * and the rest stays in the core, which enforces the window and memory limits. Written data goes to the core as it has
 * room. The rest waits on the write queue, which then counts as full.
 */

import type { StackError } from '../../../base/errors.ts'
import { freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { M_DATA, M_PCPROTO } from '../../../streams/mblk/types.ts'
import type { AnyQueue } from '../../../streams/module.ts'
import { putnext } from '../../../streams/putnext.ts'
import { FLUSHALL, flushq, getq, holdq, putq, qenable, releaseq } from '../../../streams/queue.ts'
import type { Stream } from '../../../streams/stream.ts'
import { type CloseReason, closeError } from '../../../transport/close-reason.ts'
import type { SocketName } from '../../../transport/names.ts'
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
} from '../../../transport/primitives.ts'
import type { ConnectionSettings } from '../../../transport/settings.ts'
import { CLOSED, type StateName, stateName } from '../../../transport/states.ts'
import type { TcpInfo } from '../../../transport/tcp-info.ts'
import { changeSettings } from '../change-settings.ts'
import { abort, release, shutdown } from '../close/close.ts'
import { tcpInfo } from '../info.ts'
import { localName, remoteName } from '../names.ts'
import { heldBytes } from '../receive/held-bytes.ts'
import { atEof, programRead, takeDataCharged, windowOpened } from '../receive/receive.ts'
import { unreadBytes } from '../receive/receive-window.ts'
import { urgentAhead, urgentOut } from '../receive/urgent.ts'
import { send, sendRoom } from '../send/send.ts'
import {
  type ConnectionUser,
  F_EOF_REPORTED,
  F_FIN_QUEUED,
  F_FIN_RECEIVED,
  F_WANTS_ROOM,
  type Tcb,
} from '../tcb.ts'
import type { TcpTransport } from './transport.ts'

/** Most messages passed up before the program reads. The core cannot reclaim them when memory is short. */
const HEAD_MESSAGES = 32
/** A send buffer of at least this many bytes accepts its last message whole, whatever its size. */
const SEND_BUFFER_LARGE = 256 * 1024

export class ConnectionStream implements ConnectionUser, ConnectionEnd {
  readonly stream: Stream
  readonly transport: TcpTransport
  isClient = false
  /** The control block. Kept after the connection closes, for its addresses and unread data. */
  tcb: Tcb | null = null
  /** Why the connection closed. Null while it is open. */
  reason: CloseReason | null = null
  /** Some data passed up will never be read. That data is not queued here, but in another process. */
  losesData = false
  /** Nothing goes up any more: the program was notified of the end, or has closed. */
  silent = false

  constructor(q: AnyQueue, transport: TcpTransport) {
    this.stream = q.stream
    this.transport = transport
    q.stream.shareQueues(transport.queues)
  }

  /** Read queue of the driver's end of its stream: `putnext(q, mp)` goes to the program. Never store it. */
  get q(): AnyQueue {
    return this.stream.bottomNow
  }

  /**
   * Attaches the connection that the program opened or accepted.
   * @param reason - why the connection has already closed; null if it is open
   */
  begin(tcb: Tcb, reason: CloseReason | null = null): void {
    this.tcb = tcb
    if (reason !== null) this.reason = reason
    // Pass up input that has already arrived from the service procedure, since modules may still be pushed on the
    // stream.
    if (reason !== null || tcb.rcv !== null || (tcb.flags & F_FIN_RECEIVED) !== 0) qenable(this.q)
  }

  // ---- up

  /** Whether the queue above has room. If not, it back-enables ours when it does. */
  private hasRoom(): boolean {
    const above = this.q.next!.forward
    if (!above.full && above.messages < HEAD_MESSAGES) return true
    above.wantsWriter = true
    return false
  }

  /** Bytes passed up that the program has not read. Also asks for a back-enable when the program reads them. */
  unread(): number {
    if (this.stream.isResting) return 0
    const above = this.q.next?.forward
    if (above === undefined || above.count === 0) return 0
    above.wantsWriter = true
    // Do not count primitives. They are queued either before the data (open, urgent) or after it (end).
    let bytes = above.count
    let mp = above.first
    for (; mp !== null && mp.type !== M_DATA; mp = mp.next) bytes -= mp.queuedBytes
    if (mp === null) return bytes
    for (mp = above.last; mp !== null && mp.type !== M_DATA; mp = mp.prev) bytes -= mp.queuedBytes
    return bytes
  }

  /** Memory held by data that was passed up but not yet read. */
  unreadHeld(): number {
    if (this.stream.isResting) return 0
    const above = this.q.next?.forward
    if (above === undefined || above.count === 0) return 0
    above.wantsWriter = true
    let bytes = 0
    for (let mp = above.first; mp !== null; mp = mp.next) if (mp.type === M_DATA) bytes += heldBytes(mp)
    return bytes
  }

  /** Passes in-order data up. */
  pull(): void {
    const { tcb, q, transport } = this
    if (tcb === null || this.silent) return
    const { tcp } = transport
    // The program has read everything passed up so far.
    if (q.next!.forward.count === 0) {
      programRead(tcp, tcb)
      if (this.reason === null) windowOpened(tcp, tcb)
    }
    while (this.hasRoom()) {
      const mp = takeDataCharged(tcp, tcb)
      if (mp === null) return this.reportEnd(tcb)
      // The window is at most half open, so ask to be notified when the program reads: the sender may be blocked.
      if (2 * ((tcb.rcvAdv - tcb.rcvNxt) | 0) <= tcb.rcvBuf) q.next!.forward.wantsWriter = true
      putnext(q, mp)
    }
  }

  /** The read queue's service procedure: the program read something. */
  serveRead(): void {
    const { tcb, transport } = this
    if (tcb === null || this.silent) return
    transport.updateClock()
    programRead(transport.tcp, tcb)
    if (this.reason === null) windowOpened(transport.tcp, tcb)
    this.pull()
  }

  private reportEnd(tcb: Tcb): void {
    if (atEof(tcb) && (tcb.flags & F_EOF_REPORTED) === 0) {
      if (!this.sendUp(makePrimitive(this.arena, ORDREL_IND))) return
      tcb.flags |= F_EOF_REPORTED
    }
    if (this.reason === null) return
    if (this.sendUp(makeDisconnect(this.arena, this.reason))) this.silent = true
  }

  private sendUp(mp: Mblk | null): boolean {
    if (mp === null) this.transport.retryLater(this.q)
    else putnext(this.q, mp)
    return mp !== null
  }

  private get arena() {
    return this.transport.runtime.arena
  }

  // ---- events from the core

  connected(): void {
    const mp = makePrimitive(this.arena, CONN_CON)
    // Abort if no block is free: without the confirmation, the program would wait forever.
    if (mp === null) abort(this.transport.tcp, this.tcb!)
    else putnext(this.q, mp)
  }

  /** MUST-32: the program is notified at once, even with data still unread. */
  urgent(): void {
    const mp = makePrimitive(this.arena, URGENT_IND)
    if (mp === null) return
    mp.type = M_PCPROTO
    putnext(this.q, mp)
  }

  /**
   * Reports a soft error to the program, ahead of any unread data (RFC 9293 §3.9.1.8, SHLD-9, SHLD-25).
   * @param code - an ICMP error code, or 0
   */
  onSoftError(code: number): void {
    if (this.silent) return
    const mp = makePrimitive(this.arena, SOFT_ERROR_IND, code)
    if (mp === null) return
    mp.type = M_PCPROTO
    putnext(this.q, mp)
  }

  /** @param tcb - passed in because the connection may close before `connect` returns and {@link begin} is called */
  closed(tcb: Tcb, reason: CloseReason): void {
    this.tcb = tcb
    this.reason = reason
    if (this.silent) return
    // Nothing is sent any more: release writers that wait for room, so that they learn of the end.
    flushq(this.q.other, FLUSHALL)
    releaseq(this.q.other)
    this.pull()
  }

  // ---- down

  get maySend(): boolean {
    return this.reason === null && this.tcb !== null && (this.tcb.flags & F_FIN_QUEUED) === 0
  }

  /** @param mp - consumed: M_DATA, an ORDREL_REQ or an URGENT_REQ */
  write(mp: Mblk): void {
    const wq = this.q.other
    const { tcb } = this
    if (!this.maySend || tcb === null) return freemsg(mp)
    this.transport.updateClock()
    if (wq.first === null && (mp.type !== M_DATA || this.hasSendRoom(tcb))) {
      this.sendNow(tcb, mp)
      this.holdIfFull(tcb)
      return
    }
    // The writer did not check for room.
    putq(wq, mp)
    tcb.flags |= F_WANTS_ROOM
  }

  private hasSendRoom(tcb: Tcb): boolean {
    return sendRoom(this.transport.tcp, tcb) > 0
  }

  /**
   * Size limit for the next message. Without it, one large message could overrun a small buffer that has a single byte
   * free.
   */
  get messageRoom(): number {
    const { tcb } = this
    if (tcb === null || tcb.sndBuf >= SEND_BUFFER_LARGE) return SEND_BUFFER_LARGE
    return Math.max(sendRoom(this.transport.tcp, tcb), tcb.sndBuf >> 2, 1)
  }

  /**
   * Blocks the write queue once the core's limit (`sendBytes`) is reached, so that the next message stays with the
   * program.
   */
  private holdIfFull(tcb: Tcb): void {
    if (!this.maySend || this.hasSendRoom(tcb)) return
    tcb.flags |= F_WANTS_ROOM
    holdq(this.q.other)
  }

  /** The write queue's service procedure: there is room. */
  serveWrite(): void {
    const wq = this.q.other
    const { tcb } = this
    if (tcb === null) return
    this.transport.updateClock()
    while (wq.first !== null) {
      if (this.maySend && wq.first.type === M_DATA && !this.hasSendRoom(tcb)) break
      this.sendNow(tcb, getq(wq)!)
    }
    if (wq.first !== null || (this.maySend && !this.hasSendRoom(tcb))) {
      tcb.flags |= F_WANTS_ROOM
      holdq(wq)
    } else releaseq(wq)
  }

  /** @param mp - consumed */
  private sendNow(tcb: Tcb, mp: Mblk): void {
    if (mp.type === M_DATA && this.maySend) return send(this.transport.tcp, tcb, mp)
    const primitive = primitiveOf(mp)
    if (primitive === ORDREL_REQ && this.maySend) shutdown(this.transport.tcp, tcb)
    else if (primitive === URGENT_REQ) urgentOut(this.transport.tcp, tcb)
    freemsg(mp)
  }

  /**
   * Shuts down the sending side now if no data is queued. @returns false if an ORDREL_REQ must follow the queued data
   */
  shutdownNow(): boolean {
    const wq = this.q.other
    if (wq.first !== null || this.stream.topNow.other.next !== wq) return false
    if (!this.maySend) return true
    this.transport.updateClock()
    shutdown(this.transport.tcp, this.tcb!)
    return true
  }

  // ---- the end

  flush(): void {
    if (this.tcb !== null) this.transport.flushOne(this.tcb)
  }

  /** Resets the connection; the program is notified as for any other end. */
  abort(): void {
    if (this.reason !== null || this.tcb === null) return
    this.transport.updateClock()
    abort(this.transport.tcp, this.tcb)
  }

  /** Called when the program closes its stream. The core takes over any unsent data. */
  close(): void {
    const { tcb } = this
    this.silent = true
    if (tcb === null) return
    const wq = this.q.other
    this.transport.updateClock()
    for (let mp = getq(wq); mp !== null; mp = getq(wq)) this.sendNow(tcb, mp)
    const { tcp } = this.transport
    if (tcp.mimicsLinux && (this.losesData || unreadBytes(tcp, tcb) > 0)) this.flush()
    release(tcp, tcb, this.losesData)
  }

  /** The error to report to the program; null if the connection is open or closed normally. */
  get error(): StackError | null {
    return this.reason === null ? null : closeError(this.reason, this.tcb?.softError ?? 0)
  }

  get peerEnded(): boolean {
    return this.tcb !== null && (this.tcb.flags & F_FIN_RECEIVED) !== 0
  }

  get isClosed(): boolean {
    return this.reason !== null || this.tcb === null || this.tcb.state === CLOSED
  }

  // ---- what the program asks

  get stateName(): StateName {
    return this.isClosed ? 'CLOSED' : stateName(this.tcb!.state)
  }

  get local(): SocketName {
    return localName(this.tcb!)
  }

  get remote(): SocketName {
    return remoteName(this.tcb!)
  }

  get urgentAhead(): number {
    return this.isClosed ? 0 : urgentAhead(this.transport.tcp, this.tcb!)
  }

  get settings(): ConnectionSettings {
    return this.tcb!.settings
  }

  change(settings: Partial<ConnectionSettings>): void {
    changeSettings(this.transport, this.tcb!, settings)
  }

  outOfOrderBytes(): number {
    const ranges = this.tcb?.rcv?.reassembly
    let bytes = 0
    for (let i = 0; ranges && i < ranges.count; i++) bytes += (ranges.endAt(i) - ranges.startAt(i)) | 0
    return bytes
  }

  info(): TcpInfo | null {
    if (this.isClosed) return null
    this.transport.updateClock()
    return tcpInfo(this.transport.tcp, this.tcb!)
  }

  retryLater(q: AnyQueue): void {
    this.transport.retryLater(q)
  }
}
