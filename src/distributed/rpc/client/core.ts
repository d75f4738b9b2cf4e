/**
 * Tracks a client's calls: which wait to be sent, which await a reply, and when the next timeout is due. Reads no clock
 * and sends nothing. See RFC 5531 §5 and §9 for the purpose of xids.
 *
 * Each xid is used once. They count up from a random start, and a call is refused if its xid would be 2^31 or more
 * ahead of the oldest outstanding one.
 */
import { assert } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'

/** Call states: unused; waiting to be sent; sent and awaiting a reply. */
export const FREE = 0
export const WAITING = 1
export const SENT = 2

/** Maximum calls per client whose procedures block by design (see {@link CallSlot.isBlocking}). Each uses about 1 KiB. */
export const BLOCKING_MAX = 131_072

/** Reusable slot for one call. Times are microseconds on the runtime's clock. */
export class CallSlot {
  xid = 0
  state: typeof FREE | typeof WAITING | typeof SENT = FREE
  startedAt = 0
  /** When the caller gives up; Infinity for never. */
  deadline = 0
  /** When to retransmit if no reply arrives; Infinity for never. */
  resendAt = Number.POSITIVE_INFINITY
  /** Retransmission interval, in µs; doubles each time. */
  intervalUs = 0
  transmissions = 0
  /** Whether the call steps aside: its procedure blocks by design, so it does not hold up other calls. */
  isBlocking = false
  // Links in the list for the call's state, and in its hash bucket.
  prev: CallSlot | null = null
  next: CallSlot | null = null
  hashNext: CallSlot | null = null
}

/** Calls in one state, by xid. */
class CallList<C extends CallSlot> {
  first: C | null = null
  last: C | null = null
  size = 0

  /** Inserts a call in xid order, searching from the end that is probably closer. */
  insert(call: C, fromFront: boolean): void {
    let prev: C | null = this.last
    if (fromFront) {
      let next = this.first
      while (next !== null && isOlder(next.xid, call.xid)) next = next.next as C | null
      prev = next === null ? this.last : (next.prev as C | null)
    } else {
      while (prev !== null && isOlder(call.xid, prev.xid)) prev = prev.prev as C | null
    }
    const next = prev === null ? this.first : (prev.next as C | null)
    call.prev = prev
    call.next = next
    if (prev === null) this.first = call
    else prev.next = call
    if (next === null) this.last = call
    else next.prev = call
    this.size++
  }

  remove(call: C): void {
    const { prev, next } = call
    if (prev === null) this.first = next as C | null
    else prev.next = next
    if (next === null) this.last = prev as C | null
    else next.prev = prev
    call.prev = null
    call.next = null
    this.size--
  }
}

/** Whether `xid` was issued before `than`, allowing for wraparound. */
export function isOlder(xid: number, than: number): boolean {
  return ((xid - than) | 0) < 0
}

export interface CoreLimits {
  /** Maximum calls sent but not yet answered. */
  readonly maxInFlight: number
  /** Maximum calls queued for sending, in addition to those in flight. */
  readonly maxWaiting: number
  /** Initial and maximum retransmission interval; null if the transport retransmits by itself. */
  readonly retransmit: { readonly firstUs: number; readonly maxUs: number } | null
}

/** Actions for a call whose timer is due. */
export interface DueHandler<C extends CallSlot> {
  /** The call's deadline has passed; the handler must remove it. */
  expired(call: C): void
  /** The call is due for retransmission. */
  resend(call: C): void
}

export class ClientCore<C extends CallSlot> {
  readonly limits: CoreLimits
  /**
   * Number of calls that the server keeps per session. A call is not sent if its xid is this far or further ahead of
   * the oldest outstanding one.
   */
  windowCalls = 0x7fff_ffff
  /** When to call {@link due} next; Infinity for never. May be earlier than necessary. */
  nextDueAt = Number.POSITIVE_INFINITY
  private readonly random: Random
  private readonly createCall: () => C
  private readonly waitingList = new CallList<C>()
  private readonly sentList = new CallList<C>()
  private readonly buckets: (C | null)[]
  private readonly mask: number
  private readonly freeSlots: C[] = []
  private nextXid: number
  /** Number of xids issued so far. */
  private issued = 0
  /** Number of calls with {@link CallSlot.isBlocking} set: in total, and already sent. */
  private blocking = 0
  private blockingSent = 0

  /** @param make - creates a slot, including the client's own fields */
  constructor(limits: CoreLimits, random: Random, make: () => C) {
    this.limits = limits
    this.random = random
    this.createCall = make
    this.nextXid = random.int32()
    const size =
      2 ** Math.ceil(Math.log2(Math.min(4_096, Math.max(16, limits.maxInFlight + limits.maxWaiting))))
    this.buckets = new Array<C | null>(size).fill(null)
    this.mask = size - 1
  }

  get waiting(): number {
    return this.waitingList.size
  }

  get inFlight(): number {
    return this.sentList.size
  }

  get outstanding(): number {
    return this.waitingList.size + this.sentList.size
  }

  /** The xid of the oldest call that is neither answered nor abandoned; the next xid if there is none. */
  get oldestXid(): number {
    const sent = this.sentList.first
    const waiting = this.waitingList.first
    if (sent === null) return waiting === null ? this.nextXid : waiting.xid
    return waiting === null || isOlder(sent.xid, waiting.xid) ? sent.xid : waiting.xid
  }

  /** Whether this client ever issued `xid`. If so, a reply with it is late rather than foreign. */
  wasUsed(xid: number): boolean {
    return isOlder(xid, this.nextXid) && (this.nextXid - xid) >>> 0 <= this.issued
  }

  /**
   * Starts a call and queues it for sending.
   * @param timeoutUs - time until the caller gives up; Infinity for never
   * @param isExtra - an internal call, which does not count against the limits
   * @param isBlocking - as {@link CallSlot.isBlocking}
   * @returns null if too many calls are queued
   */
  begin(now: number, timeoutUs: number, isExtra = false, isBlocking = false): C | null {
    const xid = this.nextXid
    if (!isExtra && !this.hasRoom(isBlocking)) return null
    if (isOlder(xid, this.oldestXid)) return null
    this.takeXid()
    const call = this.freeSlots.pop() ?? this.createCall()
    call.xid = xid
    call.state = WAITING
    call.startedAt = now
    call.deadline = now + timeoutUs
    call.resendAt = Number.POSITIVE_INFINITY
    call.transmissions = 0
    call.isBlocking = isBlocking
    if (isBlocking) this.blocking++
    if (call.deadline < this.nextDueAt) this.nextDueAt = call.deadline
    this.waitingList.insert(call, false)
    const bucket = xid & this.mask
    call.hashNext = this.buckets[bucket] ?? null
    this.buckets[bucket] = call
    return call
  }

  /** Uses up the next xid. */
  takeXid(): number {
    const xid = this.nextXid
    this.nextXid = (xid + 1) | 0
    this.issued++
    return xid
  }

  private hasRoom(isBlocking: boolean): boolean {
    if (isBlocking) return this.blocking < BLOCKING_MAX
    return this.outstanding - this.blocking < this.limits.maxInFlight + this.limits.maxWaiting
  }

  /** The call to be sent next; null if none waits, or none may be sent now. */
  nextToSend(): C | null {
    const call = this.waitingList.first
    if (call === null) return null
    if (!call.isBlocking && this.sentList.size - this.blockingSent >= this.limits.maxInFlight) return null
    return ((call.xid - this.oldestXid) | 0) < this.windowCalls ? call : null
  }

  firstWaiting(): C | null {
    return this.waitingList.first
  }

  firstSent(): C | null {
    return this.sentList.first
  }

  /** A call was sent, for the first time or again. */
  sent(call: C, now: number): void {
    assert(call.state !== FREE, 'a call that is over is not sent')
    const { retransmit } = this.limits
    call.transmissions++
    if (retransmit !== null) {
      call.intervalUs =
        call.transmissions === 1 ? retransmit.firstUs : Math.min(retransmit.maxUs, call.intervalUs * 2)
      // Add ±25% jitter, so that callers that saw a loss at the same moment do not retry at the same moment.
      call.resendAt = now + call.intervalUs * (0.75 + this.random.unit() / 2)
      if (call.resendAt < this.nextDueAt) this.nextDueAt = call.resendAt
    }
    if (call.state === SENT) return
    this.waitingList.remove(call)
    call.state = SENT
    if (call.isBlocking) this.blockingSent++
    this.sentList.insert(call, false)
  }

  /** Postpones a retransmission that is due but cannot be sent now. */
  postpone(call: C, now: number): void {
    call.resendAt = now + call.intervalUs
    if (call.resendAt < this.nextDueAt) this.nextDueAt = call.resendAt
  }

  /** Requeues a sent call after the connection or the session was lost. */
  requeue(call: C): void {
    assert(call.state === SENT, 'only what was sent is sent again')
    this.sentList.remove(call)
    if (call.isBlocking) this.blockingSent--
    call.state = WAITING
    call.resendAt = Number.POSITIVE_INFINITY
    this.waitingList.insert(call, true)
  }

  /** @returns the outstanding call; null if there is none, or it was not sent */
  find(xid: number): C | null {
    let call = this.buckets[xid & this.mask] ?? null
    while (call !== null && call.xid !== xid) call = call.hashNext as C | null
    return call !== null && call.state === SENT ? call : null
  }

  /** Ends a call. {@link begin} reuses the slot, so the client must clear it first. */
  end(call: C): void {
    assert(call.state !== FREE, 'a call ends once')
    if (call.isBlocking) {
      this.blocking--
      if (call.state === SENT) this.blockingSent--
    }
    if (call.state === SENT) this.sentList.remove(call)
    else this.waitingList.remove(call)
    call.state = FREE
    this.unchain(call)
    this.freeSlots.push(call)
    // Leave `nextDueAt` as it is: noticing a stale deadline when it fires is cheaper than checking each time.
  }

  private unchain(call: C): void {
    const bucket = call.xid & this.mask
    let at: C | null = this.buckets[bucket] ?? null
    if (at === call) this.buckets[bucket] = call.hashNext as C | null
    else {
      while (at !== null && at.hashNext !== call) at = at.hashNext as C | null
      at!.hashNext = call.hashNext
    }
    call.hashNext = null
  }

  /** Checks all deadlines and recomputes {@link nextDueAt}. The handler may end the given call, and others too. */
  due(now: number, handler: DueHandler<C>): void {
    this.nextDueAt = Number.POSITIVE_INFINITY
    this.runDueIn(this.sentList, now, handler)
    this.runDueIn(this.waitingList, now, handler)
  }

  private runDueIn(list: CallList<C>, now: number, handler: DueHandler<C>): void {
    let next: C | null
    for (let call = list.first; call !== null; call = next) {
      next = call.next as C | null
      const { state } = call
      if (call.deadline <= now) handler.expired(call)
      else if (call.resendAt <= now) handler.resend(call)
      if (call.state !== FREE) this.nextDueAt = Math.min(this.nextDueAt, call.deadline, call.resendAt)
      if (next !== null && next.state !== state) {
        // The handler also ended the next call. Check the rest in another pass, due immediately.
        this.nextDueAt = now
        return
      }
    }
  }
}
