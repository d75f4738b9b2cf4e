/**
 * The node's proxy for a connection whose program is in another process. Received data goes to the client as credit
 * allows; the rest stays in the stream and closes the window. The client's data queues here, within its credit, while
 * TCP is full.
 */

import { StackError } from '../../base/errors.ts'
import { errorSummary } from '../../base/serialized-error.ts'
import type { TcpConnection } from '../../socket/tcp/connection.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { M_DATA } from '../../streams/mblk/types.ts'
import { putnext } from '../../streams/putnext.ts'
import { type ConnectionEnd, makePrimitive, URGENT_REQ } from '../../transport/primitives.ts'
import { CreditGranter } from '../credit.ts'
import { SEAL_REQUEST, sealForProgram } from '../node-trust.ts'
import {
  ABORT,
  BODY_BYTES_MAX,
  BROKEN,
  CLOSE,
  CONNECTED,
  CREDIT,
  CREDIT_BYTES,
  costOf,
  DATA,
  END,
  ERROR_REPLY,
  FIRST_CREDIT_BYTES,
  REPLY,
  REQUEST,
  SET,
  SHUTDOWN,
  SOFT_ERROR,
  STREAM_CLOSED,
  takeText,
  URGENT,
  URGENT_DATA,
} from '../protocol.ts'
import { ANY_MEMORY, BodySplitter, bodyCost } from '../send-data.ts'
import { isNodeRefusal } from './refused-settings.ts'
import type { IpcStream, StreamAgent } from './stream.ts'

/** Most data that a client may have in flight: its credit, and one message more. */
const IN_FLIGHT_MAX = CREDIT_BYTES + costOf(BODY_BYTES_MAX)

/** One cutter serves all: each message is sent before the next is cut. */
const splitter = new BodySplitter(ANY_MEMORY)

interface Request {
  readonly command: string
  readonly argument: unknown
}

export class IpcConnection implements IpcStream {
  private readonly agent: StreamAgent
  private readonly id: number
  private readonly connection: TcpConnection
  /** Remaining credit for data sent to the client. */
  private credit = FIRST_CREDIT_BYTES
  /** Cost of the client's data that TCP has not accepted yet. */
  private inFlight = 0
  private readonly granter: CreditGranter
  /** Bytes that went to the client. */
  private sent = 0
  /** Data that waits for room in TCP, interleaved in order with SHUTDOWN, URGENT_DATA and CLOSE markers. */
  private readonly waiting: (Mblk | number)[] = []
  /** The client has closed the connection and gets no more frames. */
  private isClientClosed = false
  /** The client has shut down its sending side. */
  private isWriteShutdown = false
  private isClosed = false
  private hasReportedBroken = false

  constructor(agent: StreamAgent, id: number, connection: TcpConnection) {
    this.agent = agent
    this.id = id
    this.connection = connection
    this.granter = new CreditGranter(agent.credits)
    connection.onConnect = () => this.sendFrame(CONNECTED, 0)
    connection.onEnd = () => this.sendFrame(END, 0)
    connection.onWritable = () => this.drainQueue()
    connection.onUrgent = () => this.sendFrame(URGENT, (this.sent + connection.urgentAhead) | 0)
    connection.onTrouble = (_error, code) => this.sendFrame(SOFT_ERROR, code)
    connection.onClosed = (reason, error) => {
      this.sendFrame(STREAM_CLOSED, 0, { reason, error: error === null ? null : errorSummary(error) })
      this.end()
    }
    connection.onReadable = () => this.pump()
  }

  private sendFrame(kind: number, detail: number, text?: unknown): void {
    if (this.isClientClosed) return
    if (text === undefined) this.agent.send(this.id, kind, detail, null)
    else this.agent.sendText(this.id, kind, detail, text)
  }

  // ---- to the client

  /** Sends the stream's queued data to the client, as credit and the channel allow. */
  private pump(): void {
    const { connection, agent } = this
    while (this.credit > 0 && !this.isClientClosed && !this.isClosed) {
      if (connection.stream.topNow.first === null || agent.isFull(this)) return
      const mp = connection.getmsg()
      if (mp === null) return
      this.sent = (this.sent + messageBytes(mp)) | 0
      if (!this.send(mp)) return this.abortOnLoss()
    }
  }

  /** @param mp - consumed @returns false if the message can be neither split nor sent */
  private send(mp: Mblk): boolean {
    for (let rest: Mblk | null = mp; rest !== null; rest = splitter.rest) {
      if (splitter.splitOff(rest) === 'no-view') {
        freemsg(splitter.rest!)
        return false
      }
      this.credit -= bodyCost(splitter.body!)
      this.agent.send(this.id, DATA, 0, splitter.body)
    }
    return true
  }

  /** Aborts the connection, because a byte stream must not lose data. */
  private abortOnLoss(): void {
    this.agent.count('no-views')
    const error = errorSummary(new StackError('ERR_NO_BUFFERS', 'too many views of blocks are alive'))
    this.sendFrame(STREAM_CLOSED, 0, { reason: 'aborted', error })
    this.abort()
  }

  drained(): void {
    this.pump()
  }

  // ---- from the client

  frame(kind: number, detail: number, mp: Mblk | null): boolean {
    if (kind === DATA) return mp === null || this.data(mp)
    const text = takeText(mp)
    switch (kind) {
      case CREDIT:
        if (detail <= 0 || this.credit + detail > CREDIT_BYTES) return false
        this.credit += detail
        this.pump()
        return true
      case SHUTDOWN:
      case URGENT_DATA:
      case CLOSE:
        // RFC 2525 §2.17: the client did not read all that it was sent.
        if (kind === CLOSE && detail === 1) this.markDataLost()
        this.queueMarker(kind)
        return true
      case ABORT:
        this.isClientClosed = true
        this.abort()
        return true
      case SET:
        this.set(text)
        return true
      case REQUEST:
        this.request(detail, text as Request)
        return true
      default:
        return false
    }
  }

  /** Marks the connection to be reset after its remaining data is sent. */
  private markDataLost(): void {
    const end = this.connection.stream.driverState as ConnectionEnd
    end.losesData = true
  }

  /**
   * Queues a marker after the data. Drops a marker repeated without data in between, since credit does not limit
   * markers.
   */
  private queueMarker(kind: number): void {
    const { waiting } = this
    const last = waiting[waiting.length - 1]
    if (this.isClientClosed) return
    if (kind === CLOSE) this.isClientClosed = true
    if (kind === SHUTDOWN) this.isWriteShutdown = true
    const isNew = typeof last !== 'number' || (last === URGENT_DATA && kind === SHUTDOWN)
    if (waiting.length === 0) this.handleCommand(kind)
    else if (isNew || kind === CLOSE) waiting.push(kind)
  }

  private data(mp: Mblk): boolean {
    const cost = costOf(messageBytes(mp))
    this.inFlight += cost
    if (this.inFlight > IN_FLIGHT_MAX || this.isClientClosed) {
      freemsg(mp)
      return false
    }
    mp.type = M_DATA
    if (this.waiting.length === 0 && this.put(mp)) this.onConsumed(cost)
    else {
      this.waiting.push(mp)
      this.agent.holds(cost)
    }
    return true
  }

  /** @returns false if TCP is full, in which case the caller still owns `mp` */
  private put(mp: Mblk): boolean {
    try {
      return this.connection.putmsg(mp)
    } catch {
      this.reportBroken()
      return true
    }
  }

  /**
   * Reports a failure early. `onClosed` fires only after all data is read, and a client blocked on writing may never
   * read.
   */
  private reportBroken(): void {
    const { reason, error } = this.connection.stream.driverState as ConnectionEnd
    if (error === null || this.hasReportedBroken) return
    this.hasReportedBroken = true
    this.sendFrame(BROKEN, 0, { reason, error: errorSummary(error) })
  }

  private onConsumed(cost: number): void {
    this.inFlight -= cost
    if (this.isClientClosed || this.isClosed) return
    const given = this.granter.consume(cost, true)
    if (given > 0) this.sendFrame(CREDIT, given)
  }

  /** Passes queued data and commands to TCP once it has room. */
  private drainQueue(): void {
    while (this.waiting.length > 0) {
      const next = this.waiting[0]!
      if (typeof next === 'number') this.handleCommand(next)
      else {
        const cost = costOf(messageBytes(next))
        if (!this.put(next)) return
        this.agent.holds(-cost)
        this.onConsumed(cost)
      }
      this.waiting.shift()
    }
  }

  private handleCommand(kind: number): void {
    const { connection } = this
    if (this.isClosed) return
    if (kind === CLOSE) {
      connection.close()
      this.end()
    } else if (kind === SHUTDOWN) this.shutdown()
    else {
      const mp = makePrimitive(connection.stream.runtime.arena, URGENT_REQ)
      // Urgency is only a hint. If no block is free, the data is sent as ordinary data.
      if (mp !== null) putnext(connection.stream.topNow.other, mp)
    }
  }

  private shutdown(): void {
    try {
      this.connection.shutdown()
    } catch {
      // No block is left to notify a module of the end, so abort instead of leaving the connection open.
      this.abort()
    }
  }

  private set(settings: unknown): void {
    try {
      this.connection.set(settings as object)
    } catch (error) {
      // Our client validates the settings with the same code, but cannot know what a user's code refuses.
      if (!isNodeRefusal(error, settings)) return
      this.sendFrame(STREAM_CLOSED, 0, { reason: 'aborted', error: errorSummary(error as StackError) })
      this.abort()
    }
  }

  private request(number: number, request: Request): void {
    const { command, argument } = request ?? {}
    const pending =
      command === SEAL_REQUEST
        ? sealForProgram(this.connection, argument)
        : this.connection.stream.ioctl(typeof command === 'string' ? command : '', argument)
    pending.then(
      result => this.sendFrame(REPLY, number, result),
      error => this.sendFrame(ERROR_REPLY, number, errorSummary(error)),
    )
  }

  // ---- the end

  /**
   * Handles the client's departure. Written data is still sent, as a kernel does for a killed process, followed by a
   * reset if the program may have written more. If this node disconnected the client, the connection is reset instead,
   * unless the client had already shut it down or closed it.
   */
  abandon(): void {
    if (this.isClosed) return
    const { departure } = this.agent
    // Both directions are full. The peer may be blocked writing and never read, so it would miss a reset queued after
    // the data.
    if (!this.isWriteShutdown && !this.isClientClosed && this.waiting.length > 0 && this.credit <= 0)
      return this.abort()
    if (!this.isWriteShutdown && !(departure === 'died' && this.granter.senderHasCredit(this.inFlight)))
      this.markDataLost()
    if (this.isWriteShutdown || departure !== 'ended') this.queueMarker(CLOSE)
    if (this.isClosed) return
    if (this.isClientClosed && this.waiting.length > 0 && this.agent.parent.linger(this, this.waitingCost))
      return
    this.isClientClosed = true
    this.abort()
  }

  private get waitingCost(): number {
    let cost = 0
    for (const each of this.waiting) if (typeof each !== 'number') cost += bodyCost(each)
    return cost
  }

  /** Aborts the connection immediately with a reset. */
  abort(): void {
    if (this.isClosed) return
    this.connection.abort()
    this.end()
  }

  private end(): void {
    if (this.isClosed) return
    this.isClosed = true
    for (const each of this.waiting) {
      if (typeof each === 'number') continue
      this.agent.holds(-costOf(messageBytes(each)))
      freemsg(each)
    }
    this.waiting.length = 0
    this.granter.close()
    this.agent.forget(this.id, this)
    this.agent.parent.onLingerEnd(this)
    this.connection.close()
  }
}
