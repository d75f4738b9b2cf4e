/**
 * A connection of the kernel's TCP: the state of the queue pair of the driver `tcp`. Data that Node reads goes up
 * without a copy, or waits on the read queue while Node stops reading. Data sent down during a turn is given to Node in
 * one write at its end, and its blocks stay in use until the kernel has taken them.
 */
import type { Socket } from 'node:net'
import { StackError } from '../base/errors.ts'
import { resetSocket } from '../base/reset-socket.ts'
import { onOrderlyEnd } from '../socket/missed-reset.ts'
import { esballoc, freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import type { AnyQueue } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import {
  canputnext,
  FLUSHALL,
  flushq,
  getq,
  holdq,
  putbq,
  putq,
  qenable,
  releaseq,
} from '../streams/queue.ts'
import { HEAD_HIWAT } from '../streams/stream-head.ts'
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
} from '../transport/primitives.ts'
import type { ConnectionSettings } from '../transport/settings.ts'
import type { StateName } from '../transport/states.ts'
import type { TcpInfo } from '../transport/tcp-info.ts'
import { closeReasonOf, kernelError } from './errors.ts'
import type { WriteBatcher } from './loop.ts'
import { KernelConnectionOutbox } from './outbox.ts'
import type { KernelSockets } from './sockets.ts'
import { applySettings, readKernelSettings } from './tcp-options.ts'

/** Maximum bytes buffered in Node while the kernel is full. The last message may exceed it. */
const SEND_HIWAT = 256 * 1024

export interface ConnectionNames {
  readonly local: SocketName
  readonly remote: SocketName
}

export class KernelConnection implements ConnectionEnd, WriteBatcher {
  readonly q: AnyQueue
  readonly isClient: boolean
  stateName: StateName
  local: SocketName
  remote: SocketName
  settings: ConnectionSettings
  reason: CloseReason | null = null
  error: StackError | null = null
  silent = false
  /** Always 0: kernel sockets in Node do not report urgent data. */
  readonly urgentAhead = 0
  readonly messageRoom = Infinity
  private readonly sockets: KernelSockets
  private readonly socket: Socket
  private readonly outbox: KernelConnectionOutbox
  /**
   * Data that Node read while no block was free. It is delivered after the read queue, and limited to what Node had
   * already read.
   */
  private readonly unwrapped: Buffer[] = []
  private paused = false
  /** The write queue counts as full. */
  private held = false
  private isFlushScheduled = false
  private isEndRequested = false
  private endSent = false
  /** The program has closed the connection, which stays open until its written data is sent. */
  private closing = false
  /** The program closed the connection with unread data. */
  losesData = false
  /** Primitives to be delivered after the data. 0 stands for the disconnect indication. */
  private readonly pendingPrimitives: number[] = []

  constructor(
    q: AnyQueue,
    sockets: KernelSockets,
    socket: Socket,
    names: ConnectionNames,
    settings: ConnectionSettings,
    state: StateName,
  ) {
    this.q = q
    this.sockets = sockets
    this.socket = socket
    this.local = names.local
    this.remote = names.remote
    this.settings = settings
    this.isClient = state === 'SYN-SENT'
    this.stateName = state
    this.outbox = new KernelConnectionOutbox(sockets, socket, () => this.drained())
    q.stream.setReadLimits(settings.receiveBytes || HEAD_HIWAT, settings.receiveBytes || HEAD_HIWAT)
    applySettings(socket, null, settings)
    this.listen()
  }

  private listen(): void {
    const { socket, sockets } = this
    const { loop } = sockets
    socket.on('data', (chunk: Buffer) => {
      loop.enter()
      try {
        this.data(chunk)
      } finally {
        loop.leave()
      }
    })
    onOrderlyEnd(socket, () => loop.within(() => this.onEnd()))
    socket.on('error', error => {
      this.error ??= kernelError(error)
    })
    socket.on('close', () => loop.within(() => this.onClose()))
  }

  /** Called by Node when the handshake completes. */
  connected(names: ConnectionNames): void {
    this.local = names.local
    this.remote = names.remote
    if (this.stateName === 'SYN-SENT') this.stateName = 'ESTABLISHED'
    this.sendUp(CONN_CON)
  }

  // ---- up

  private data(chunk: Buffer): void {
    this.sockets.countKernelCopy(chunk.length)
    if (this.closing) return this.reset()
    if (this.silent || this.reason !== null) return
    const { q } = this
    const mp = this.unwrapped.length > 0 ? null : esballoc(q.stream.runtime.arena, chunk, noopFree)
    if (mp === null) {
      this.unwrapped.push(chunk)
      this.pause()
      this.sockets.retryLater(q)
    } else if (q.first === null && canputnext(q)) putnext(q, mp)
    else {
      putq(q, mp)
      this.pause()
    }
    // Stop reading until there is room, so that the kernel's buffer fills and closes the window.
    if (!this.paused && !canputnext(q)) this.pause()
  }

  private pause(): void {
    if (this.paused) return
    this.paused = true
    this.socket.pause()
  }

  /** The read queue's service procedure. Runs when there is room above or a block is free. */
  serveRead(): void {
    const { q } = this
    while (q.first !== null) {
      if (!canputnext(q)) return
      putnext(q, getq(q)!)
    }
    if (!this.wrapAll()) return
    this.reportEnds()
    if (!this.paused || !canputnext(q)) return
    this.paused = false
    if (!this.socket.destroyed) this.socket.resume()
  }

  /** @returns false if there is still no block, or no room */
  private wrapAll(): boolean {
    const { unwrapped, q } = this
    while (unwrapped.length > 0) {
      if (!canputnext(q)) return false
      const mp = esballoc(q.stream.runtime.arena, unwrapped[0]!, noopFree)
      if (mp === null) {
        this.sockets.retryLater(q)
        return false
      }
      unwrapped.shift()
      putnext(q, mp)
    }
    return true
  }

  private onEnd(): void {
    if (this.stateName === 'ESTABLISHED') this.stateName = 'CLOSE-WAIT'
    else if (this.stateName === 'FIN-WAIT-1' || this.stateName === 'FIN-WAIT-2') this.stateName = 'TIME-WAIT'
    this.sendUp(ORDREL_IND)
  }

  private sendUp(primitive: number): void {
    if (this.closing || this.silent) return
    this.pendingPrimitives.push(primitive)
    this.reportEnds()
  }

  private reportEnds(): void {
    const { arena } = this.q.stream.runtime
    const { pendingPrimitives: ends, q } = this
    while (ends.length > 0 && !this.silent) {
      const kind = ends[0]!
      // Deliver events after the queued data, except for the connect confirmation.
      if (kind !== CONN_CON && (q.first !== null || this.unwrapped.length > 0)) return
      const mp = kind === 0 ? makeDisconnect(arena, this.reason!) : makePrimitive(arena, kind)
      if (mp === null) return this.sockets.retryLater(q)
      ends.shift()
      putnext(q, mp)
    }
  }

  /** Node is done with the socket. */
  private onClose(): void {
    this.sockets.remove(this.socket)
    this.outbox.clear()
    const error =
      this.error ?? (this.isGracefulClose ? null : new StackError('ERR_CONN_RESET', 'the connection broke'))
    this.finish(error === null ? 'done' : closeReasonOf(error), error)
  }

  private get isGracefulClose(): boolean {
    return this.socket.readableEnded && this.socket.writableFinished
  }

  private finish(reason: CloseReason, error: StackError | null): void {
    if (this.reason !== null) return
    this.reason = reason
    this.error = error
    this.stateName = 'CLOSED'
    if (this.closing) return
    // Nothing is sent any more: release writers that wait for room, so that they learn of the end.
    flushq(this.q.other, FLUSHALL)
    this.release()
    this.sendUp(0)
  }

  // ---- down

  private get maySend(): boolean {
    return this.reason === null && !this.isEndRequested
  }

  private get isFull(): boolean {
    return this.outbox.bytes >= (this.settings.sendBytes || SEND_HIWAT)
  }

  /** @param mp - consumed: M_DATA, an ORDREL_REQ or an URGENT_REQ */
  write(mp: Mblk): void {
    const wq = this.q.other
    if (!this.maySend) freemsg(mp)
    else if (wq.first === null && (mp.type !== M_DATA || !this.isFull)) this.take(mp)
    else putq(wq, mp)
  }

  /** @param mp - consumed */
  private take(mp: Mblk): void {
    if (mp.type === M_DATA) {
      this.outbox.put(mp, messageBytes(mp))
      this.scheduleFlush()
      if (this.isFull && !this.held && !this.closing) {
        this.held = true
        holdq(this.q.other)
      }
      return
    }
    // Ignore urgency. It is only a hint, and Node's sockets have no call for it.
    if (primitiveOf(mp) === ORDREL_REQ) this.requestEnd()
    freemsg(mp)
  }

  private scheduleFlush(): void {
    if (this.isFlushScheduled) return
    this.isFlushScheduled = true
    this.sockets.loop.gathers(this)
  }

  flush(): void {
    this.isFlushScheduled = false
    if (this.socket.destroyed) return this.outbox.clear()
    this.outbox.flush()
    if (!this.isEndRequested || this.endSent) return
    this.endSent = true
    this.socket.end()
  }

  /** Called when the kernel has accepted some of the written data. */
  private drained(): void {
    const { q } = this
    if (this.losesData) return this.resetLast()
    if (this.held && this.outbox.bytes < (this.settings.sendBytes || SEND_HIWAT) / 2) {
      this.release()
      if (q.other.first !== null) qenable(q.other)
    }
    this.sockets.retryStarved()
  }

  private release(): void {
    if (!this.held) return
    this.held = false
    releaseq(this.q.other)
  }

  /** The write queue's service procedure: there is room. */
  serveWrite(): void {
    const wq = this.q.other
    while (wq.first !== null) {
      const mp = getq(wq)!
      if (!this.maySend) freemsg(mp)
      else if (mp.type === M_DATA && this.isFull) {
        putbq(wq, mp)
        return
      } else this.take(mp)
    }
  }

  private requestEnd(): void {
    if (this.isEndRequested) return
    this.isEndRequested = true
    if (this.stateName === 'ESTABLISHED') this.stateName = 'FIN-WAIT-1'
    else if (this.stateName === 'CLOSE-WAIT') this.stateName = 'LAST-ACK'
    this.scheduleFlush()
  }

  shutdownNow(): boolean {
    const wq = this.q.other
    if (wq.first !== null || this.q.stream.top.other.next !== wq) return false
    if (this.reason === null) this.requestEnd()
    return true
  }

  // ---- the end

  abort(): void {
    if (this.reason !== null) return
    this.reset()
    this.finish('aborted', new StackError('ERR_CONN_ABORTED', 'this side aborted the connection'))
  }

  private reset(): void {
    const { socket } = this
    if (socket.destroyed) return
    resetSocket(socket)
    this.outbox.clear()
  }

  /** Called when the program closes its stream. Queued data is still sent. */
  close(): void {
    const { q, socket } = this
    this.silent = true
    if (this.reason !== null) return
    const unread = q.first !== null || this.unwrapped.length > 0 || socket.readableLength > 0
    this.unwrapped.length = 0
    this.closing = true
    for (let mp = getq(q.other); mp !== null; mp = getq(q.other)) this.take(mp)
    this.reason = 'done'
    this.stateName = 'CLOSED'
    if (socket.connecting && this.outbox.bytes === 0) return this.reset()
    // Check for unread data now, because the head's queue is freed next.
    this.losesData ||= unread || q.stream.top.first?.type === M_DATA
    if (this.losesData) {
      this.pause()
      return this.resetLast()
    }
    // The kernel finishes the close on its own, and answers any later data with a reset.
    if (socket.writableFinished) socket.destroy()
    else socket.once('finish', () => socket.destroy())
    this.isEndRequested = true
    if (!this.endSent) this.scheduleFlush()
    if (this.paused) socket.resume()
  }

  /**
   * Resets a connection that has unread data (RFC 2525 §2.17). Waits for our writes first, since the peer discards data
   * that a reset overtakes. After a shutdown libuv cannot send a reset, but the kernel sends one on close if it has
   * unread data.
   */
  private resetLast(): void {
    const { socket } = this
    if (this.outbox.bytes > 0) return
    if (!this.isEndRequested) this.reset()
    else if (socket.writableFinished) socket.destroy()
    else socket.once('finish', () => socket.destroy())
  }

  // ---- what the program asks

  change(given: Partial<ConnectionSettings>): void {
    const before = this.settings
    this.settings = readKernelSettings(given, before)
    if (this.reason !== null) return
    applySettings(this.socket, before, this.settings)
    const { receiveBytes } = this.settings
    this.q.stream.setReadLimits(receiveBytes || HEAD_HIWAT, receiveBytes || HEAD_HIWAT)
    if (!this.isFull) this.drained()
  }

  info(): TcpInfo | null {
    return null
  }

  retryLater(q: AnyQueue): void {
    this.sockets.retryLater(q)
  }

  describe(): object {
    return {
      state: this.stateName,
      over: this.reason,
      unreadBytes: this.q.next?.forward.count ?? 0,
      waitingToSendBytes: this.q.other.count + this.outbox.bytes,
      settings: this.settings,
    }
  }
}

/** Does nothing: the garbage collector frees Node's memory. */
function noopFree(): void {}
