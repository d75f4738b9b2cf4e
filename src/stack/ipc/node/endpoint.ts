/**
 * The node's proxy for a datagram endpoint whose program is in another process. Received datagrams go to the client as
 * credit allows. The rest queue in the endpoint, and UDP drops and counts any overflow (`receive-full`).
 */

import { StackError } from '../../base/errors.ts'
import { errorSummary } from '../../base/serialized-error.ts'
import type { UdpEndpoint } from '../../socket/endpoint.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { putnext } from '../../streams/putnext.ts'
import { UD_DONT_FRAGMENT } from '../../transport/unitdata.ts'
import { isDatagram, sanitizeRequest, strip, toUnsharedUnitdata } from '../datagram-body.ts'
import {
  ABORT,
  CLOSE,
  CREDIT,
  costOf,
  DATAGRAM,
  DATAGRAM_CREDIT_BYTES,
  DATAGRAM_CREDIT_STEP_BYTES,
  ERROR_REPLY,
  NAMES,
  REPLY,
  REQUEST,
  STREAM_CLOSED,
  takeText,
} from '../protocol.ts'
import type { IpcStream, StreamAgent } from './stream.ts'

/** Most data that a client may have in flight: its credit, one datagram more, and a last one as it closes. */
const IN_FLIGHT_MAX = DATAGRAM_CREDIT_BYTES + 2 * costOf(128 * 1024)

interface Request {
  readonly command: string
  readonly argument: unknown
}

export class IpcEndpoint implements IpcStream {
  private readonly agent: StreamAgent
  private readonly id: number
  private readonly endpoint: UdpEndpoint
  /** Remaining credit for datagrams sent to the client. */
  private credit = DATAGRAM_CREDIT_BYTES
  /**
   * Cost of the client's datagrams that UDP has not accepted yet, or whose acceptance is not yet reported to the
   * client.
   */
  private inFlight = 0
  private consumed = 0
  private readonly waiting: Mblk[] = []
  /** Whether the client has been sent the endpoint's local address. */
  private hasSentNames: boolean
  private isClosed = false

  constructor(agent: StreamAgent, id: number, endpoint: UdpEndpoint) {
    this.agent = agent
    this.id = id
    this.endpoint = endpoint
    this.hasSentNames = endpoint.names.local !== null
    endpoint.onWritable = () => this.drainQueue()
    endpoint.stream.onDown = () => this.down()
    endpoint.stream.onReadable = () => this.pump()
  }

  // ---- to the client

  private pump(): void {
    const { endpoint, agent, id } = this
    while (this.credit > 0 && !this.isClosed) {
      if (endpoint.stream.top.first === null || agent.isFull(this)) return
      const mp = endpoint.getmsg()
      if (mp === null) return
      strip(mp)
      this.credit -= costOf(messageBytes(mp))
      agent.send(id, DATAGRAM, 0, mp)
    }
  }

  drained(): void {
    this.pump()
  }

  /** Called when the stream fails or the stack is removed. */
  private down(): void {
    if (this.isClosed) return
    const error = this.endpoint.stream.poll().error ?? new StackError('ERR_HANGUP', 'the stack is gone')
    this.agent.sendText(this.id, STREAM_CLOSED, 0, { error: errorSummary(error) })
    this.end()
  }

  // ---- from the client

  frame(kind: number, detail: number, mp: Mblk | null): boolean {
    if (kind === DATAGRAM) return mp !== null && this.data(mp)
    const text = takeText(mp)
    switch (kind) {
      case CREDIT:
        if (detail <= 0 || this.credit + detail > DATAGRAM_CREDIT_BYTES) return false
        this.credit += detail
        this.pump()
        return true
      case CLOSE:
      case ABORT:
        this.end()
        return true
      case REQUEST:
        this.request(detail, text as Request)
        return true
      default:
        return false
    }
  }

  private data(mp: Mblk): boolean {
    const cost = costOf(messageBytes(mp))
    this.inFlight += cost
    if (!isDatagram(mp) || this.inFlight > IN_FLIGHT_MAX) {
      freemsg(mp)
      return false
    }
    const request = toUnsharedUnitdata(this.endpoint.stream.runtime.arena, mp)
    if (request === null) this.agent.count('no-buffers')
    else sanitizeRequest(request, UD_DONT_FRAGMENT)
    if (request === null || (this.waiting.length === 0 && this.put(request))) this.onConsumed(cost)
    else {
      this.waiting.push(request)
      this.agent.holds(cost)
    }
    return true
  }

  /** @returns false if UDP has no room, in which case the caller still owns `mp` */
  private put(mp: Mblk): boolean {
    try {
      if (!this.endpoint.send(mp)) return false
    } catch {
      // The endpoint is down: the client was notified, or will be.
    }
    if (!this.hasSentNames) this.reportNames()
    return true
  }

  private onConsumed(cost: number): void {
    this.inFlight -= cost
    this.consumed += cost
    if (this.consumed < DATAGRAM_CREDIT_STEP_BYTES || this.isClosed) return
    this.agent.send(this.id, CREDIT, this.consumed, null)
    this.consumed = 0
  }

  /** Passes queued datagrams to UDP once it has room. */
  private drainQueue(): void {
    while (this.waiting.length > 0) {
      const next = this.waiting[0]!
      const cost = costOf(messageBytes(next))
      if (!this.put(next)) return
      this.waiting.shift()
      this.agent.holds(-cost)
      this.onConsumed(cost)
    }
  }

  private request(number: number, request: Request): void {
    const { command, argument } = request ?? {}
    this.endpoint.stream.ioctl(typeof command === 'string' ? command : '', argument).then(
      result => {
        if (this.isClosed) return
        // Deliver errors for earlier datagrams before the reply to this request.
        this.pump()
        this.reportNames()
        this.agent.sendText(this.id, REPLY, number, result)
      },
      error => {
        if (!this.isClosed) this.agent.sendText(this.id, ERROR_REPLY, number, errorSummary(error))
      },
    )
  }

  private reportNames(): void {
    const { names } = this.endpoint
    this.hasSentNames = names.local !== null
    this.agent.sendText(this.id, NAMES, 0, names)
  }

  // ---- the end

  abandon(): void {
    this.end()
  }

  private end(): void {
    if (this.isClosed) return
    this.isClosed = true
    const { stream } = this.endpoint
    for (const mp of this.waiting) {
      this.agent.holds(-costOf(messageBytes(mp)))
      // These were reported to the program as sent, so UDP gets them although it is full.
      if (stream.isClosed) freemsg(mp)
      else putnext(stream.topNow.other, mp)
    }
    this.waiting.length = 0
    this.agent.forget(this.id, this)
    this.endpoint.close()
  }
}
