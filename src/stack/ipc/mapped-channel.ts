/**
 * The mapped channel: two rings of descriptors in memory that both processes map. Each side interprets the descriptors
 * (`mapped-node.ts`, `mapped-client.ts`); this file handles order, room, sleeping and waking. The Unix socket (the
 * "bell") carries only wake-ups.
 */
import { after, milliseconds } from '../base/time.ts'
import type { Timer } from '../base/timers.ts'
import { freeb, freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { qenable } from '../streams/queue.ts'
import {
  CHANNEL_HIWAT,
  CHANNEL_LOWAT,
  type Channel,
  type ChannelEnd,
  type ChannelUser,
  makeChannelCounters,
  TEXT_HIWAT,
  TEXT_LOWAT,
  WAITING_FRAMES_MAX,
} from './channel.ts'
import { FrameQueue } from './frame-queue.ts'
import { BODY_BYTES_MAX, CREDIT, RETURN, WAKE } from './protocol.ts'
import { RING_ENTRIES, type RingReader, type RingWriter } from './ring.ts'
import type { SocketChannel } from './socket-channel.ts'

// Word offsets in a ring entry.
const STREAM = 0
export const KIND = 1
const DETAIL = 2
export const SPACE = 3
export const NUMBER = 4
export const OFFSET = 5
export const LENGTH = 6
export const TAG = 7

/** Flag: the body continues in the next entry. */
const MORE = 1 << 16

/** Values of SPACE: no block, a block that the node lent to the client, or one that it granted the client to fill. */
export const NOTHING = 0
export const LENT = 1
export const GRANTED = 2

/** Time in µs to poll for the next entry before sleeping, as long as polling pays off. */
const LINGER_US = 40
/**
 * Polling credit. A successful poll earns one unit, up to `CREDIT_MAX`, and a failed one costs `CREDIT_LOSS`. Below
 * zero, polling stops for `BACKOFF_SLEEPS` sleeps.
 */
const CREDIT_MAX = 16
const CREDIT_LOSS = 4
const BACKOFF_SLEEPS = 256
/** Maximum full rings read before yielding to other work. */
const READ_TURNS = 4
/** Retry delay when no block is free for a body. */
const RETRY = milliseconds(5)

/** One side's bookkeeping of shared blocks. */
export interface BlockSide {
  /**
   * Writes a descriptor for the next block of a body into the ring entry at word `entry`.
   * @param bp - a single non-empty block; consumed if all its bytes are described, otherwise the described part is
   * trimmed off
   * @param stream - the sending stream
   * @returns bytes described, or 0 to retry once blocks are returned. Do not read the count from the entry, which the
   * other side can overwrite
   */
  describe(bp: Mblk, entry: number, stream: number): number
  /** @returns the block that an entry describes, or null if the entry is invalid */
  resolve(space: number, number: number, offset: number, length: number, tag: number): Mblk | null
  /** Handles a block returned by the other side. @returns false if that side did not hold it */
  onReturned(number: number): boolean
  /** Dequeues the number of the next block to return to the other side; -1 if there is none. */
  nextReturn(): number
  /** Whether the other side holds so many blocks that data should wait. */
  readonly isUnderPressure: boolean
  /** Whether blocks stay valid when the other side is gone. */
  readonly canReadAfterExit: boolean
  close(): void
}

interface MappedChannelContext {
  readonly words: Int32Array
  readonly now: () => number
  /** Runs the run queue now. */
  readonly run: () => void
}

export class MappedChannel implements Channel, ChannelUser {
  readonly counters = makeChannelCounters()
  private readonly context: MappedChannelContext
  private readonly doorbell: SocketChannel
  private readonly q: AnyQueue
  private readonly user: ChannelUser
  private readonly writer: RingWriter
  private readonly reader: RingReader
  private readonly side: BlockSide
  private readonly queue = new FrameQueue()
  /** Credit frames have their own queue. Waiting behind a body could deadlock the two ends. */
  private readonly credits = new FrameQueue()
  /** The frame being sent: the rest of its body, and its header words. */
  private rest: Mblk | null = null
  private restBytes = 0
  private restStream = 0
  private restKind = 0
  private restDetail = 0
  /** The part of a body received so far. */
  private body: Mblk | null = null
  private last: Mblk | null = null
  private bodyBytes = 0
  private closed = false
  private paused = false
  private wasFull = false
  isTruncated = false
  private inspect = 0
  private isPolling = false
  /** Whether a poll has found nothing since the last entry arrived. */
  private hadEmptyPoll = false
  private pollCredit = CREDIT_MAX
  private backoffSleeps = 0
  /** Retry timer for a body that found no free block. */
  private readonly retry: Timer

  constructor(
    context: MappedChannelContext,
    bell: SocketChannel,
    q: AnyQueue,
    rings: { readonly writer: RingWriter; readonly reader: RingReader },
    side: BlockSide,
    user: ChannelUser,
  ) {
    this.context = context
    this.doorbell = bell
    this.q = q
    this.writer = rings.writer
    this.reader = rings.reader
    this.side = side
    this.user = user
    this.retry = q.stream.runtime.timer(q, () => qenable(q))
    bell.user = this
    qenable(q)
  }

  get isFull(): boolean {
    if (this.queue.cost < CHANNEL_HIWAT && !this.side.isUnderPressure) return false
    this.wasFull = true
    return true
  }

  get isTextFull(): boolean {
    if (this.queue.textBytes < TEXT_HIWAT) return false
    this.wasFull = true
    return true
  }

  get waitingBytes(): number {
    return this.queue.bytes + this.queue.count + this.restBytes + (RING_ENTRIES - this.writer.freeEntries)
  }

  send(stream: number, kind: number, detail: number, mp: Mblk | null): void {
    if (this.closed) {
      if (mp !== null) freemsg(mp)
      return
    }
    this.counters['frames-out']++
    if (kind === CREDIT && mp === null) this.credits.push(stream, kind, detail, null)
    else this.queue.push(stream, kind, detail, mp)
    qenable(this.q)
  }

  /** Schedules the return of blocks to the other side. */
  scheduleReturns(): void {
    if (!this.closed) qenable(this.q)
  }

  recheck(): void {
    this.doorbell.recheck()
    if (!this.closed) qenable(this.q)
  }

  // ---- the bell

  frame(stream: number, kind: number, _detail: number, mp: Mblk | null): boolean {
    if (mp !== null) freemsg(mp)
    if (stream !== 0 || kind !== WAKE) return false
    qenable(this.q)
    this.context.run()
    return true
  }

  drained(): void {}

  down(end: ChannelEnd): void {
    // The other side may have published more entries than it signalled.
    this.paused = false
    if (end === 'gone' && this.side.canReadAfterExit) this.readAll()
    this.end(end)
  }

  private ringDoorbell(): void {
    this.counters.wakes++
    this.doorbell.send(0, WAKE, 0, null)
  }

  // ---- service

  /** Whether something has arrived; for callers that poll instead of sleeping. */
  poll(): boolean {
    if (this.closed || this.paused || this.reader.waiting === 0) return false
    qenable(this.q)
    return true
  }

  serve(): void {
    if (this.closed) return
    this.doorbell.serve()
    if (this.closed) return
    const hasReceived = this.readAll()
    if (this.closed) return
    this.writeAll()
    if (this.closed) return
    this.doorbell.serve()
    if (this.closed) return
    if (this.wasFull && this.hasRoom) {
      this.wasFull = false
      this.user.drained()
    }
    this.linger(hasReceived)
  }

  private get hasRoom(): boolean {
    const { cost, textBytes } = this.queue
    return cost < CHANNEL_LOWAT && textBytes < TEXT_LOWAT && !this.side.isUnderPressure
  }

  /** Polls again soon, or sleeps until the bell rings. */
  private linger(hasReceived: boolean): void {
    const now = this.context.now()
    if (hasReceived) {
      if (this.hadEmptyPoll && this.pollCredit < CREDIT_MAX) this.pollCredit++
      this.hadEmptyPoll = false
      this.inspect = now
    }
    if (this.isPolling || this.paused) return
    if (now - this.inspect >= (this.backoffSleeps > 0 ? 0 : LINGER_US)) {
      this.chargeEmptyPoll()
      if (this.reader.sleep()) return
    }
    this.hadEmptyPoll = !hasReceived
    this.isPolling = true
    setImmediate(() => {
      this.isPolling = false
      if (this.closed) return
      qenable(this.q)
      this.context.run()
    })
  }

  /** Charges a failed poll. If both sides share a processor, polling keeps the other from running. */
  private chargeEmptyPoll(): void {
    if (this.backoffSleeps > 0) this.backoffSleeps--
    else if (this.hadEmptyPoll) this.pollCredit -= CREDIT_LOSS
    this.hadEmptyPoll = false
    if (this.pollCredit >= 0) return
    this.pollCredit = 0
    this.backoffSleeps = BACKOFF_SLEEPS
  }

  // ---- writing

  private writeAll(): void {
    const { writer, queue, credits, side } = this
    const { timers, clock } = this.q.stream.runtime
    for (;;) {
      if (writer.freeEntries <= 0) {
        if (writer.publish()) this.ringDoorbell()
        if (writer.requestWakeUp()) return
      }
      // Block returns and credit must not wait behind a blocked body.
      const number = side.nextReturn()
      if (number >= 0) this.putEntry(0, RETURN, number)
      else if (credits.count > 0) this.putCredit()
      else if (this.rest !== null) {
        if (this.putBlock(this.rest)) continue
        // Retry by timer: other users of the shared memory free blocks without signalling this channel.
        timers.arm(this.retry, after(clock.now(), RETRY))
        break
      } else if (queue.count > 0) this.begin()
      else break
    }
    if (writer.publish()) this.ringDoorbell()
    if (queue.count + credits.count > WAITING_FRAMES_MAX) this.end('overrun')
  }

  private putCredit(): void {
    const { credits } = this
    const stream = credits.word(0, 0)
    const detail = credits.word(0, 3)
    credits.shift()
    this.putEntry(stream, CREDIT, detail)
  }

  private begin(): void {
    const { queue } = this
    const stream = queue.word(0, 0)
    const kind = queue.word(0, 1)
    const length = queue.word(0, 2)
    const detail = queue.word(0, 3)
    const mp = dropEmpty(queue.shift())
    this.counters['bytes-out'] += length
    if (mp === null) return this.putEntry(stream, kind, detail)
    this.rest = mp
    this.restBytes = length
    this.restStream = stream
    this.restKind = kind
    this.restDetail = detail
  }

  private putEntry(stream: number, kind: number, detail: number): void {
    const { words } = this.context
    const { entry } = this.writer
    words[entry + STREAM] = stream
    words[entry + KIND] = kind
    words[entry + DETAIL] = detail
    words[entry + SPACE] = NOTHING
    this.writer.next()
  }

  private putBlock(bp: Mblk): boolean {
    const { words } = this.context
    const { entry } = this.writer
    const size = bp.wptr - bp.rptr
    const next = bp.cont
    bp.cont = null
    const described = this.side.describe(bp, entry, this.restStream)
    if (described === 0) {
      bp.cont = next
      return false
    }
    // A block may be sent in parts. Its remainder stays at the front.
    const isComplete = described === size
    const rest = isComplete ? dropEmpty(next) : bp
    if (!isComplete) bp.cont = next
    words[entry + STREAM] = this.restStream
    words[entry + KIND] = this.restKind | (rest === null ? 0 : MORE)
    words[entry + DETAIL] = this.restDetail
    this.restBytes -= described
    this.rest = rest
    this.writer.next()
    return true
  }

  // ---- reading

  private readAll(): boolean {
    const { reader } = this
    let hasReceived = false
    for (let turn = 0; ; turn++) {
      const waiting = this.paused ? 0 : reader.waiting
      if (waiting < 0 || waiting > RING_ENTRIES) {
        this.end('malformed')
        return true
      }
      if (waiting === 0) return hasReceived
      // Limit the turn of a sender that writes as fast as this side reads.
      if (turn === READ_TURNS) {
        qenable(this.q)
        return true
      }
      hasReceived = true
      for (let i = 0; i < waiting && !this.paused; i++) {
        const { entry } = reader
        // Advance first, so that an entry that throws is not processed twice.
        reader.next()
        if (!this.readEntry(entry)) {
          this.end('malformed')
          return true
        }
        if (this.closed) return true
      }
      if (reader.release()) this.ringDoorbell()
    }
  }

  /** @returns false if the entry is invalid */
  private readEntry(entry: number): boolean {
    const { words } = this.context
    // Read each word only once, because the other side could still modify it.
    const stream = words[entry + STREAM]!
    const kind = words[entry + KIND]!
    const detail = words[entry + DETAIL]!
    const space = words[entry + SPACE]!
    if (kind === RETURN) return this.side.onReturned(detail)
    // A credit frame may arrive between the parts of a body.
    if (kind === CREDIT) {
      this.counters['frames-in']++
      return this.user.frame(stream, kind, detail, null)
    }
    if (space !== NOTHING) {
      const length = words[entry + LENGTH]!
      const bp = this.side.resolve(
        space,
        words[entry + NUMBER]!,
        words[entry + OFFSET]!,
        length,
        words[entry + TAG]!,
      )
      if (bp === null) return false
      this.append(bp, length)
      if (this.bodyBytes > BODY_BYTES_MAX) return false
    }
    if ((kind & MORE) !== 0) return space !== NOTHING
    const mp = this.body
    this.body = this.last = null
    this.bodyBytes = 0
    this.counters['frames-in']++
    return this.user.frame(stream, kind, detail, mp)
  }

  private append(bp: Mblk, length: number): void {
    if (this.last === null) this.body = bp
    else this.last.cont = bp
    this.last = bp
    this.bodyBytes += length
    this.counters['bytes-in'] += length
  }

  // ---- the end

  pause(on: boolean): void {
    this.paused = on
    if (!on && !this.closed) qenable(this.q)
  }

  ref(on: boolean): void {
    this.doorbell.ref(on)
  }

  private end(reason: ChannelEnd): void {
    if (this.closed) return
    this.release()
    this.user.down(reason)
  }

  close(): void {
    if (this.closed) return
    this.writeAll()
    if (!this.closed) this.release()
  }

  private release(): void {
    this.closed = true
    this.isTruncated = this.body !== null
    this.q.stream.runtime.timers.cancel(this.retry)
    this.doorbell.close()
    this.queue.clear()
    this.credits.clear()
    for (const mp of [this.rest, this.body]) if (mp !== null) freemsg(mp)
    this.rest = this.body = this.last = null
    this.side.close()
  }
}

/** Frees blocks without bytes at the front. */
function dropEmpty(mp: Mblk | null): Mblk | null {
  while (mp !== null && mp.rptr === mp.wptr) {
    const next: Mblk | null = mp.cont
    freeb(mp)
    mp = next
  }
  return mp
}
