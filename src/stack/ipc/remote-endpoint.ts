/**
 * A datagram endpoint whose UDP is in another process: the state of the queue pair of a client's `udp` driver. Outgoing
 * datagrams that lack credit or room in the channel wait on the write queue, which then counts as full. Incoming
 * datagrams beyond this side's credit wait in the node's endpoint, which drops and counts any overflow
 * (`receive-full`), like any socket's buffer.
 */

import { readZone } from '../base/address/zone.ts'
import { type Counters, declareCounters, plainCounters, REQUESTED } from '../base/counters.ts'
import type { StackError } from '../base/errors.ts'
import { deserializeStackError, type ErrorSummary } from '../base/serialized-error.ts'
import { makeError, makeHangup } from '../streams/condition.ts'
import { nakIoctl, readIoctl } from '../streams/ioctl.ts'
import { freeb, freemsg } from '../streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES } from '../streams/mblk/arena.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { M_DATA, M_IOCTL } from '../streams/mblk/types.ts'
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
import { BARRIER_REQUEST, type DatagramEnd, type EndpointNames } from '../transport/datagram-end.ts'
import { allocUnitdata, KIND, UNITDATA_BYTES, UNITDATA_REQ } from '../transport/unitdata.ts'
import type { ClientPort, RemoteStream } from './client-port.ts'
import { isDatagram, strip, toUnitdata } from './datagram-body.ts'
import {
  CLOSE,
  CREDIT,
  costOf,
  DATAGRAM,
  DATAGRAM_CREDIT_BYTES,
  DATAGRAM_CREDIT_STEP_BYTES,
  ERROR_REPLY,
  NAMES,
  REPLY,
  readText,
  STREAM_CLOSED,
} from './protocol.ts'
import { RemoteRequests, streamClosedError } from './remote-requests.ts'

/** Least credit that is returned along with a datagram, where it needs no write of its own. */
const PIGGYBACK_CREDIT_BYTES = DATAGRAM_CREDIT_STEP_BYTES / 4

const COUNTERS = declareCounters({
  'request-malformed': REQUESTED,
})

export class RemoteEndpoint implements DatagramEnd, RemoteStream {
  readonly q: AnyQueue
  readonly id: number
  readonly port: ClientPort
  /** The endpoint's addresses, as last reported by the node. */
  names: EndpointNames = { local: null, remote: null }
  readonly refusesLate = true
  readonly counters: Counters<'request-malformed'> = plainCounters(COUNTERS)
  private readonly requests: RemoteRequests
  private credit = DATAGRAM_CREDIT_BYTES
  /** Credit not yet returned to the node. */
  private unreturnedCredit = 0
  private isClosed = false
  private error: StackError | null = null
  /** The end of the stream has not been reported to the program yet, because no block was free. */
  private unreported = false
  private silent = false

  constructor(q: AnyQueue, port: ClientPort, id: number) {
    this.q = q
    this.port = port
    this.id = id
    this.requests = new RemoteRequests(port, id, q.other)
  }

  // ---- from the node

  /** @param mp - consumed */
  frame(kind: number, detail: number, mp: Mblk | null): void {
    switch (kind) {
      case DATAGRAM:
        if (mp !== null) this.data(mp)
        return
      case CREDIT:
        this.credit += detail
        this.drained()
        break
      case NAMES: {
        const { zones = [], ...names } = readText(mp) as EndpointNames & { zones?: readonly string[] }
        // Register the zone names, because datagrams carry only zone numbers.
        for (const zone of zones) readZone(zone)
        this.names = names
        break
      }
      case STREAM_CLOSED: {
        const { error } = readText(mp) as { error: ErrorSummary }
        this.over('aborted', deserializeStackError(error))
        break
      }
      case REPLY:
      case ERROR_REPLY:
        this.requests.answer(kind, detail, mp)
        break
    }
    if (mp !== null) freemsg(mp)
  }

  private data(mp: Mblk): void {
    const { arena } = this.q.stream.runtime
    const cost = costOf(messageBytes(mp))
    if (this.silent || !isDatagram(mp)) return freemsg(mp)
    const message = toUnitdata(arena, mp)
    if (message === null) {
      this.port.count('no-buffers')
      return this.addCredit(cost)
    }
    if (this.q.first === null && canputnext(this.q)) this.up(message)
    else putq(this.q, message)
  }

  /** @param mp - consumed */
  private up(mp: Mblk): void {
    const cost = costOf(messageBytes(mp))
    putnext(this.q, mp)
    this.addCredit(cost)
  }

  private addCredit(cost: number): void {
    this.unreturnedCredit += cost
    this.returnCredit(DATAGRAM_CREDIT_STEP_BYTES)
  }

  private returnCredit(leastBytes: number): void {
    if (this.unreturnedCredit < leastBytes || this.isClosed) return
    this.port.send(this.id, CREDIT, this.unreturnedCredit, null)
    this.unreturnedCredit = 0
  }

  /** The read queue's service procedure. Runs when there is room above or a block is free. */
  serveRead(): void {
    while (this.q.first !== null) {
      if (!canputnext(this.q)) return
      this.up(getq(this.q)!)
    }
    if (this.unreported) this.notify()
  }

  over(_reason: 'aborted', error: StackError | null): void {
    if (this.isClosed) return
    this.isClosed = true
    this.error = error
    this.port.remove(this.id)
    this.requests.fail(error ?? streamClosedError())
    flushq(this.q.other, FLUSHALL)
    releaseq(this.q.other)
    this.unreported = !this.silent
    if (this.unreported && this.q.first === null) this.notify()
  }

  private notify(): void {
    const { arena } = this.q.stream.runtime
    const mp = this.error === null ? makeHangup(arena) : makeError(arena, this.error.code, this.error.message)
    if (mp === null) return this.port.retryLater(this.q)
    this.unreported = false
    putnext(this.q, mp)
  }

  // ---- to the node

  /** @param mp - consumed: an UNITDATA_REQ, or data for the connected peer */
  write(mp: Mblk): void {
    const wq = this.q.other
    if (this.isClosed) freemsg(mp)
    else {
      const rest = wq.first === null ? this.transmit(mp) : mp
      if (rest !== null) putq(wq, rest)
    }
  }

  serveWrite(): void {
    const wq = this.q.other
    for (let mp = getq(wq); mp !== null; mp = getq(wq)) {
      const rest = this.transmit(mp)
      if (rest !== null) return putbq(wq, rest)
    }
  }

  /**
   * @param mp - consumed
   * @returns the message, owned by the caller, if it must be queued; null if it was sent or is invalid
   */
  private transmit(mp: Mblk): Mblk | null {
    if (mp.type === M_IOCTL) {
      this.requests.send(mp)
      return null
    }
    if (!this.silent && (this.credit <= 0 || this.port.isFull(this))) return mp
    const request = mp.type === M_DATA ? this.requestFor(mp) : mp
    if (request !== null && !isRequest(request)) {
      this.counters['request-malformed']++
      freemsg(request)
      return null
    }
    if (request === null || !this.makeSendable(request)) {
      this.port.waitForBlocks(this)
      return request ?? mp
    }
    strip(request)
    this.credit -= costOf(messageBytes(request))
    this.port.send(this.id, DATAGRAM, 0, request)
    this.returnCredit(PIGGYBACK_CREDIT_BYTES)
    // Block the write queue while blocks are scarce, so that a writer that checks for room first can always allocate
    // one.
    if (this.q.stream.runtime.arena.spares(FRAME_BLOCK_BYTES)) return null
    holdq(this.q.other)
    this.port.waitForBlocks(this)
    return null
  }

  private requestFor(data: Mblk): Mblk | null {
    const block = allocUnitdata(this.q.stream.runtime.arena, UNITDATA_REQ)
    if (block !== null) block.cont = data
    return block
  }

  /** Replaces blocks that the node cannot access with copies. @param mp - borrowed @returns false if blocks ran out */
  private makeSendable(mp: Mblk): boolean {
    const { memory } = this.port
    let before = mp
    for (let bp = mp.cont; bp !== null; bp = before.cont) {
      if (memory.canSendInPlace(bp)) {
        before = bp
        continue
      }
      const copy = bp.rptr === bp.wptr ? null : memory.copyFront(bp)
      if (copy === null && bp.rptr < bp.wptr) return false
      if (copy !== null) {
        before.cont = copy
        copy.cont = bp
        before = copy
      }
      if (bp.rptr < bp.wptr) continue
      before.cont = bp.cont
      freeb(bp)
    }
    return true
  }

  /** Resumes sending after credit, room or blocks became available. */
  drained(): void {
    const wq = this.q.other
    if (this.isClosed || this.silent) return
    if (wq.first !== null) qenable(wq)
    else if (this.q.stream.runtime.arena.spares(FRAME_BLOCK_BYTES)) releaseq(wq)
    else this.port.waitForBlocks(this)
  }

  /** Forwards an M_IOCTL to the node, which replies later. @param mp - consumed */
  request(mp: Mblk): void {
    if (this.isClosed) nakIoctl(this.q.other, mp, this.error ?? streamClosedError())
    else if (readIoctl(mp).command === BARRIER_REQUEST) this.write(mp)
    else this.requests.send(mp)
  }

  /** The program closed its stream. The one datagram that may wait for credit counts as sent, so it goes without. */
  close(): void {
    this.silent = true
    if (this.isClosed) return
    this.flushOnClose()
    this.isClosed = true
    this.requests.fail(streamClosedError())
    this.port.send(this.id, CLOSE, 0, null)
    this.port.remove(this.id)
  }

  private flushOnClose(): void {
    const wq = this.q.other
    const rest = wq.first === null || wq.first.type === M_IOCTL ? null : this.transmit(getq(wq)!)
    if (rest === null) return
    this.port.count('no-buffers')
    freemsg(rest)
  }
}

function isRequest(mp: Mblk): boolean {
  if (mp.wptr - mp.rptr < UNITDATA_BYTES || (mp.rptr & 3) !== 0 || !isDatagram(mp)) return false
  const { arena } = mp.dblk
  return mp.bytes === arena.bytes && arena.words[(mp.rptr >> 2) + KIND] === UNITDATA_REQ
}
