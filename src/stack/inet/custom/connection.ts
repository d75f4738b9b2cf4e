/** One connection of a user's transport: the driver's end of the program's stream, and the calls of the protocol, unchecked. */

import { plainCounters } from '../../base/counters.ts'
import type { StackError } from '../../base/errors.ts'
import { refuseUnusedHandlers } from '../../checks/definition.ts'
import { KINDS } from '../../checks/kinds.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { dropEmptyHead, messageBytes } from '../../streams/mblk/message.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { canputnext, holdq, qenable, releaseq } from '../../streams/queue.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { HEAD_HIWAT } from '../../streams/stream-head.ts'
import { type CloseReason, closeError } from '../../transport/close-reason.ts'
import type { UndeliveredScope } from '../../transport/custom.ts'
import type { SocketName } from '../../transport/names.ts'
import { describePathError, ERROR_TOO_BIG } from '../../transport/path-errors.ts'
import type { ConnectionEnd } from '../../transport/primitives.ts'
import * as tpi from '../../transport/primitives.ts'
import { CONNECTION_SETTINGS, type ConnectionSettings, TCP_SETTINGS } from '../../transport/settings.ts'
import type { StateName } from '../../transport/states.ts'
import { HOP_LIMIT, TRAFFIC_CLASS } from '../../transport/unitdata.ts'
import { ConnectionBuffers, HELD_MAX } from './buffers.ts'
import { COUNTERS, type ProtocolCarrier, pathError, type WordPath } from './carrier.ts'
import { CheckedConnection } from './checked-connection.ts'
import type { TransportFraming } from './framing.ts'
import { checkHandlers, type ProtocolRunner, protocolRunner, TimerGroup } from './guards.ts'
import type { ProtocolTimer, TransportDefinition, TransportHandlers } from './types.ts'

/** Unsent bytes, and blocks, at which the program must wait. */
const [SEND_BYTES, SEND_BLOCKS] = [64 * 1024, 256]
/** Longest handshake, and longest time without progress after the program has closed, in ms. */
const TIMEOUT_MS = 60_000
/** Time for which a finished connection still answers its peer, whose last acknowledgement may be lost, in ms. */
const LINGER_MS = 30_000
/** Wait for free blocks, in ms. */
export const RETRY_MS = 10

export interface CustomConnectionOwner {
  readonly definition: TransportDefinition
  /** The result of the definition's `options`. */
  readonly options: unknown
  readonly framing: TransportFraming
  /** Connections that give way to new ones in a full table, oldest first. */
  readonly evictable: Set<CustomConnection>
  settings(given: unknown, before: ConnectionSettings): ConnectionSettings
  retryLater(q: AnyQueue): void
  onEstablished(connection: CustomConnection): void
  remove(connection: CustomConnection): void
}

export class CustomConnection implements ConnectionEnd {
  readonly runtime: Runtime
  readonly carrier: ProtocolCarrier
  readonly path: WordPath
  readonly local: SocketName
  readonly remote: SocketName
  readonly header: DataView
  readonly runner: ProtocolRunner
  readonly counters = plainCounters(COUNTERS)
  readonly urgentAhead = 0
  isClient = false
  settings = CONNECTION_SETTINGS
  reason: CloseReason | null = null
  error: StackError | null = null
  silent = false
  losesData = false
  peerEnded = false
  private readonly owner: CustomConnectionOwner
  private readonly buffers = new ConnectionBuffers()
  private readonly timers: TimerGroup
  /** The one deadline of each phase: handshake, keep-alive, closing, lingering. */
  private readonly deadline: ProtocolTimer
  private readonly wake: ProtocolTimer
  /** Primitives that wait for the stream, or for a block. */
  private readonly unreported: number[] = []
  private handlers: TransportHandlers | null = null
  /** Null before the program has accepted the connection, and after it has closed it. */
  private q: AnyQueue | null = null
  private isOpen = false
  private isShutDown = false
  private isOrphan = false
  private isDiscarded = false
  private isResetting = false
  private hasWarned = false
  private probes = 0
  private softError = 0

  constructor(
    owner: CustomConnectionOwner,
    carrier: ProtocolCarrier,
    path: WordPath,
    from: number,
    to: number,
  ) {
    this.owner = owner
    this.carrier = carrier
    this.runtime = carrier.runtime
    this.path = path
    this.local = { ...path.local, port: from }
    this.remote = { ...path.remote, port: to }
    this.header = new DataView(new ArrayBuffer(owner.framing.headerRoom))
    this.runner = protocolRunner(this.runtime, 'transport', owner.definition, error => this.onFault(error))
    this.timers = new TimerGroup(this.runtime)
    this.deadline = this.timer(() => this.onDeadline())
    this.wake = this.timer(() => this.serveWrite())
  }

  // ---- calls of the multiplexor

  /** @param q - the stream of a client; null on a server */
  start(settings: ConnectionSettings, q: AnyQueue | null): void {
    this.isClient = q !== null
    this.apply(settings)
    this.deadline.set(TIMEOUT_MS)
    this.runner.run('connection', () => {
      const { definition } = this.owner
      const handlers = definition.connection(new CheckedConnection(this), this.owner.options as undefined)
      checkHandlers(this.runner, 'connection', handlers, '{ input, ready, probe, reset }')
      refuseUnusedHandlers(KINDS.transport, definition, handlers)
      this.handlers = handlers
    })
    if (q !== null) this.attach(q)
  }

  attach(q: AnyQueue): this {
    this.q = q
    this.apply(this.settings)
    qenable(q)
    return this
  }

  input(header: DataView, data: BorrowedMblk): void {
    this.counters['packets-in']++
    this.softError = 0
    if (this.settings.keepAlive) this.restartKeepAlive()
    if (!this.isDiscarded) this.runner.call(this.handlers!, 'input', header, data)
  }

  /** As in TCP, an ICMP error ends only a handshake (RFC 5927 §5.2). */
  onPathError(code: number): void {
    this.counters['errors-in']++
    const isFirstError = code !== ERROR_TOO_BIG && this.softError === 0
    if (code !== ERROR_TOO_BIG) this.softError = code
    if (this.handlers!.pathError) this.runner.call(this.handlers!, 'pathError', pathError(code))
    if (!this.isOpen && describePathError(code).hard) this.end('unreachable')
    else if (isFirstError && this.settings.troubleReports && this.q !== null && canputnext(this.q))
      this.report(tpi.SOFT_ERROR_IND)
  }

  /** The end of the data counts as one byte until the connection ends: only then is it known to have arrived. */
  owed(by: UndeliveredScope): number {
    const { pendingBytes } = this.buffers
    if (by === 'closed') return this.isOrphan ? pendingBytes : 0
    if (this.isShutDown && this.reason === null) return pendingBytes + 1
    return by === 'all' ? pendingBytes : 0
  }

  private onFault(error: StackError): void {
    if (this.isResetting) return
    if (this.reason === null) this.error ??= error
    this.abort()
  }

  /** Whether the connection is established, and belongs to a program or a listener. */
  private get isInUse(): boolean {
    return this.isOpen && !this.isOrphan && this.reason === null
  }

  private restartKeepAlive(): void {
    if (!this.isInUse) return
    this.probes = 0
    if (this.settings.keepAlive) this.deadline.set(this.settings.keepIdleMs || TCP_SETTINGS.keepIdleMs)
    else this.deadline.cancel()
  }

  private onDeadline(): void {
    const { keepProbes, keepIntervalMs } = this.settings
    if (!this.isInUse || this.probes++ >= (keepProbes || TCP_SETTINGS.keepProbes))
      return this.abort('timed-out')
    this.deadline.set(keepIntervalMs || TCP_SETTINGS.keepIntervalMs)
    this.runner.call(this.handlers!, 'probe')
  }

  // ---- calls of the protocol, through `CheckedConnection`

  get nowMs(): number {
    return this.runtime.clock.now() / 1_000
  }

  get payloadMax(): number {
    const fitting = this.carrier.payloadMax(this.path) - this.owner.framing.bytes
    return Math.max(1, Math.min(fitting, this.settings.maxSegment || fitting))
  }

  get fragmentedMax(): number {
    return this.carrier.fragmentedMax(this.path) - this.owner.framing.bytes
  }

  get writeEnded(): boolean {
    return this.isShutDown && this.buffers.unsentBytes === 0
  }

  send(data: BorrowedMblk | null): boolean {
    if (this.isDiscarded) return false
    const isSent = this.carrier.send(
      this.path,
      this.owner.framing.write(this.path, this.local.port, this.remote.port, this.header, data),
    )
    if (isSent) this.counters['packets-out']++
    else this.counters['send-dropped']++
    return isSent
  }

  take(maxBytes: number): BorrowedMblk | null {
    const { buffers, q } = this
    const data = buffers.take(maxBytes)
    if (data === null && buffers.unsentBytes > 0) this.wake.set(RETRY_MS)
    if (data === null) this.warnAtLimit()
    else this.countPayload('bytes-out', messageBytes(data))
    if (q !== null && 2 * buffers.unsentBytes <= this.messageRoom && 2 * buffers.unsentBlocks <= SEND_BLOCKS)
      releaseq(q.other)
    return data
  }

  keep(data: BorrowedMblk): BorrowedMblk | null {
    const held = this.buffers.keep(data)
    if (held === null) this.warnAtLimit()
    return held
  }

  /** A transport that forgets `free` would otherwise stall without a message. */
  private warnAtLimit(): void {
    if (this.hasWarned || !this.buffers.isAtLimit) return
    this.hasWarned = true
    const text = `${this.owner.definition.name} holds ${HELD_MAX} messages of one connection, and gets no more`
    this.runtime.event(
      'warn',
      'module.holds-too-many',
      `${text}: call c.free on each result of take and keep`,
    )
  }

  free(held: BorrowedMblk): boolean {
    if (this.reason !== null) return true
    const before = this.owed('closed')
    const wasHeld = this.buffers.free(held as Mblk)
    if (this.owed('closed') < before) this.deadline.set(TIMEOUT_MS)
    return wasHeld
  }

  deliver(data: BorrowedMblk): boolean {
    const { q } = this
    const bytes = messageBytes(data)
    if (bytes === 0) return true
    if (this.isOrphan) this.abort()
    if (q === null || this.unreported.length > 0 || !canputnext(q)) return false
    // Programs that do not read must leave blocks for those that do.
    const copy = this.runtime.arena.isLow && q.stream.top.first !== null ? null : dupmsg(data)
    if (copy === null) {
      this.wake.set(RETRY_MS)
      return false
    }
    this.countPayload('bytes-in', bytes)
    copy.markBits = 0
    putnext(q, dropEmptyHead(copy))
    return true
  }

  private countPayload(name: 'bytes-in' | 'bytes-out', bytes: number): void {
    this.counters[name] += bytes
    this.carrier.counters[name] += bytes
  }

  deliverEnd(): void {
    if (this.peerEnded || this.reason !== null) return
    this.peerEnded = true
    this.report(tpi.ORDREL_IND)
  }

  established(): void {
    if (this.isOpen || this.reason !== null) return
    this.isOpen = true
    this.restartKeepAlive()
    if (this.isClient) this.report(tpi.CONN_CON)
    else this.owner.onEstablished(this)
  }

  end(reason: CloseReason): void {
    if (this.reason !== null) return
    this.reason = reason
    this.error ??= closeError(reason, this.softError)
    this.buffers.clear()
    if (reason === 'done') {
      this.deadline.set(LINGER_MS)
      this.owner.evictable.add(this)
    } else this.discard()
    if (this.q !== null) releaseq(this.q.other)
    this.report(tpi.DISCON_IND)
  }

  timer(callback: () => void): ProtocolTimer {
    return this.timers.add(() => this.runner.run('timer', callback))
  }

  private discard(): void {
    if (this.isDiscarded) return
    this.isDiscarded = true
    this.timers.close()
    this.owner.remove(this)
  }

  private report(primitive: number): void {
    this.unreported.push(primitive)
    this.reportAll()
  }

  private reportAll(): void {
    const { arena } = this.runtime
    while (this.unreported.length > 0 && this.q !== null && !this.silent) {
      const kind = this.unreported[0]!
      const mp =
        kind === tpi.DISCON_IND
          ? tpi.makeDisconnect(arena, this.reason!)
          : tpi.makePrimitive(arena, kind, this.softError)
      if (mp === null) return this.retryLater(this.q)
      this.unreported.shift()
      putnext(this.q, mp)
    }
  }

  // ---- calls of the program's stream

  get stateName(): StateName {
    if (this.reason !== null) return 'CLOSED'
    if (!this.isOpen) return 'SYN-SENT'
    if (this.peerEnded) return this.isShutDown ? 'LAST-ACK' : 'CLOSE-WAIT'
    return this.isShutDown ? 'FIN-WAIT-1' : 'ESTABLISHED'
  }

  get messageRoom(): number {
    return this.settings.sendBytes || SEND_BYTES
  }

  serveRead(): void {
    this.reportAll()
    this.serveWrite()
  }

  serveWrite(): void {
    if (this.reason === null) this.runner.call(this.handlers!, 'ready')
  }

  /** @param mp - consumed. Urgency is only a hint, so urgent data is sent as ordinary data */
  write(mp: Mblk): void {
    const { buffers } = this
    const down = this.q!.other
    if (tpi.primitiveOf(mp) === tpi.ORDREL_REQ) this.isShutDown = true
    if (mp.type === M_DATA && !this.isShutDown && this.reason === null) buffers.write(mp)
    else freemsg(mp)
    if (buffers.unsentBytes >= this.messageRoom || buffers.unsentBlocks >= SEND_BLOCKS) holdq(down)
    qenable(down)
  }

  shutdownNow(): boolean {
    const down = this.q!.other
    if (down.stream.top.other.next !== down) return false
    this.isShutDown = true
    qenable(down)
    return true
  }

  flush(): void {
    if (this.isOpen && this.buffers.unsentBytes > 0) this.serveWrite()
  }

  abort(reason: CloseReason = 'aborted'): void {
    if (this.reason === null && this.handlers !== null && !this.isResetting) {
      this.isResetting = true
      this.runner.call(this.handlers, 'reset')
    }
    this.end(reason)
    this.discard()
  }

  /** Written data is still sent. If the program leaves data unread, a reset follows at once (RFC 2525 §2.17). */
  close(): void {
    this.losesData ||= this.q!.stream.top.first?.type === M_DATA
    if (this.losesData) this.flush()
    this.q = null
    this.isOrphan = this.isShutDown = true
    if (this.reason !== null) return
    if (this.losesData || (!this.isOpen && this.buffers.pendingBytes === 0)) return this.abort()
    this.deadline.set(TIMEOUT_MS)
    this.wake.set(0)
  }

  change(given: Partial<ConnectionSettings>): void {
    this.apply(this.owner.settings(given, this.settings))
  }

  private apply(settings: ConnectionSettings): void {
    this.settings = settings
    const { ttl, trafficClass, receiveBytes } = this.settings
    this.path.words[HOP_LIMIT] = ttl
    this.path.words[TRAFFIC_CLASS] = trafficClass
    this.q?.stream.setReadLimits(receiveBytes || HEAD_HIWAT, receiveBytes || HEAD_HIWAT)
    this.restartKeepAlive()
  }

  info(): null {
    return null
  }

  undelivered(): { notSentBytes: number; unackedBytes: number } | null {
    const { unsentBytes, pendingBytes } = this.buffers
    return this.reason === null
      ? { notSentBytes: unsentBytes, unackedBytes: pendingBytes - unsentBytes }
      : null
  }

  retryLater(q: AnyQueue): void {
    this.owner.retryLater(q)
  }

  describe(): object {
    return { state: this.stateName, over: this.reason, waitingToSendBytes: this.buffers.pendingBytes }
  }
}
