/**
 * One direction of an impaired link. Delayed packets wait in a bounded delay queue. Due packets go through the module's
 * queue, so flow control applies to the delay queue too.
 *
 * A queue's discipline chooses a packet when the link is free, and holds the others. The choices of `dropTail` are known
 * in advance, so it is not called: a packet gets its due time when it arrives, and enters the delay queue at once.
 * Calling it would cost a second timer for each packet and split every super-packet. It would also change results:
 * waiting packets would follow a new rate or delay, and the members of a segment would no longer share one backlog.
 * Otherwise both ways give the same times and drops, which bottleneck.test.ts checks.
 */

import { type Counters, makeCounters } from '../../base/counters.ts'
import { Prng, type Random } from '../../base/prng.ts'
import { SharedNumber } from '../../base/shared-number.ts'
import { earlier, type Instant, instant } from '../../base/time.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES } from '../../streams/mblk/arena.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { segment, segmentHeaderBytes } from '../../streams/mblk/segmentation.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { bcanput, bcanputnext, putq } from '../../streams/queue.ts'
import { corruptPacket, linkBytesOf, packetsIn } from '../impair-packet.ts'
import { dropTail } from './discipline.ts'
import { chooseQueue, ownQueuesOf } from './disciplines.ts'
import { framingBytes } from './flow-fields.ts'
import { ImpairLine } from './impair-line.ts'
import { actsByChance, type ImpairSettings, isHarmless } from './impair-options.ts'
import { LossModel } from './loss-model.ts'
import { forgetQueueFailure, noteQueueFailure } from './queue-failures.ts'
import { QueueRunner } from './queue-runner.ts'
import { spill } from './spill.ts'
import { Transmitter } from './transmitter.ts'

/** Longest time in µs that a packet held for reordering waits for others to overtake it. */
export const REORDER_WAIT_US = 50_000
/** Delay in µs from which `transit` is ignored: it matters little there, and an estimate can make a packet early. */
const SHORT_DELAY_US = 5_000

const COUNTERS = [
  'packets',
  /** Bytes of the packets that were not dropped. */
  'bytes',
  'delayed',
  'lost',
  'duplicated',
  'reordered',
  'corrupted',
  'partitioned',
  'marked',
  'dropped-codel',
  /** Dropped by the decision of a user's queue. */
  'dropped-early',
  'dropped-queue-fault',
  'dropped-limit',
  'dropped-no-buffers',
  'dropped-corrupt-super',
] as const
type CounterName = (typeof COUNTERS)[number]

/** Sees the packets that reach the queue in front of a rate, and those that the queue drops. */
export interface QueueObserver {
  arrive(mp: BorrowedMblk, now: Instant): void
  drop(mp: BorrowedMblk): void
}

export class ImpairSide {
  readonly line: ImpairLine
  readonly counters: Counters<CounterName> = makeCounters(COUNTERS)
  /** Time in µs that a packet spends on the link outside this module. */
  transit = 0
  /** Null unless the link is watched. */
  observer: QueueObserver | null = null
  private readonly q: AnyQueue
  private random: Random
  private harmless = true
  private settings: ImpairSettings
  private readonly loss = new LossModel()
  private readonly transmitter: Transmitter
  /** Null for drop-tail. */
  private queue: QueueRunner | null = null
  /** When the link takes the next packet from `queue`. */
  private freeAt = 0 as Instant
  /** The arrival of the super-packet that is being split. */
  private splitAt = 0 as Instant
  private readonly onSegment = (mp: Mblk): void => this.arrive(mp, this.splitAt)
  private held: Mblk | null = null
  private heldLeft = 0
  private heldUntil = 0 as Instant

  constructor(q: AnyQueue, settings: ImpairSettings, seed: number, sentAt = new SharedNumber()) {
    this.q = q
    this.transmitter = new Transmitter(sentAt)
    this.line = new ImpairLine(`${q.holderName} delay line`)
    this.settings = settings
    this.harmless = isHarmless(settings)
    this.random = new Prng(seed)
    this.changeQueue(q.stream.runtime.clock.now(), false)
  }

  /** Whether no impairment is active and no packet is queued, so that packets pass straight through. */
  get idle(): boolean {
    return this.harmless && this.line.packets === 0 && this.held === null
  }

  /** All that this direction holds. */
  get waiting(): { packets: number; bytes: number } {
    const { line, queue } = this
    return { packets: line.packets + (queue?.packets ?? 0), bytes: line.bytes + (queue?.bytes ?? 0) }
  }

  /** The bytes in front of the rate, without those that are only delayed, and the current rate in bit/s. */
  bottleneck(now: Instant): { bytes: number; rate: number } {
    const { transmitter, queue, line } = this
    // The backlog is that of all processors, and outlasts a flush.
    const bytes = Math.min(line.bytes, transmitter.backlog(now)) + (queue?.bytes ?? 0)
    return { bytes, rate: transmitter.rateAt(now) }
  }

  /** The reason why the queue drops everything; null if it works. */
  get queueFault(): string | null {
    return this.queue?.fault ?? null
  }

  /** Shares the rate or trace with all that get the same number; each keeps its queue. Null ends that. */
  shareRate(medium: SharedNumber | null): void {
    this.transmitter.share(medium, this.q.stream.runtime.clock.now())
  }

  reseed(seed: number): void {
    this.random = new Prng(seed)
  }

  /** Applies new settings to future packets. A partition drops the queued packets; removing the delay delivers them. */
  change(settings: ImpairSettings, now: Instant): void {
    this.serve(now)
    const isSameQueue = settings.queue === this.settings.queue
    this.settings = settings
    this.harmless = isHarmless(settings)
    if (settings.partition) this.counters.partitioned += this.discard()
    this.changeQueue(now, isSameQueue)
    if (settings.delay + settings.jitter === 0 && !this.transmitter.isLimited) this.expire(now, true)
  }

  private changeQueue(now: Instant, isSameQueue: boolean): void {
    if (!this.transmitter.change(this.settings, now)) this.freeAt = now
    const { runtime, name } = this.q.stream
    const chosen = chooseQueue(this.settings, ownQueuesOf(runtime))
    if (isSameQueue && this.queue?.discipline === chosen.discipline) {
      this.queue.options = chosen.options
      return
    }
    this.endQueue()
    if (chosen.discipline === dropTail) return
    this.queue = new QueueRunner(chosen, {
      holderName: this.q.holderName,
      counters: this.counters,
      random: () => this.random,
      rateAt: at => this.transmitter.rateAt(at),
      onDrop: mp => this.observer?.drop(mp),
      onFault: text =>
        runtime.event('error', 'impair.queue-fault', `${name} drops all packets, since ${text}`),
      onStopped: failure => noteQueueFailure(this.q.stream, failure),
    })
  }

  private endQueue(): void {
    this.emptyQueue()
    const failure = this.queue?.end()
    if (failure) forgetQueueFailure(this.q.stream, failure)
    this.queue = null
  }

  /** Moves all packets of the discipline to the delay queue. */
  emptyQueue(): void {
    this.queue?.drain(mp => this.transmit(mp))
  }

  /** Starts the trace anew, if there is one. Packets that wait for an opportunity get the first new ones. */
  restartTrace(now: Instant): void {
    const { line, settings, transmitter } = this
    if (settings.traceData === null) return
    this.serve(now)
    transmitter.rewind(now)
    this.freeAt = now
    const delayed: [Mblk, Instant][] = []
    for (let due = line.firstDue; due !== null; due = line.firstDue) delayed.push([line.shift(), due])
    for (const [mp, due] of delayed) {
      const isSent = due <= now + settings.delay + settings.jitter
      if (!isSent) this.freeAt = instant(transmitter.send(1, messageBytes(mp) - this.uncounted(mp), now))
      line.add(mp, isSent ? due : this.dueAt(this.freeAt, now))
    }
  }

  /** Applies the impairments to a new packet. @param mp - consumed: M_DATA */
  arrive(mp: Mblk, now: Instant): void {
    const { settings, random, counters } = this
    const packets = packetsIn(mp)
    if (packets > 1 && !this.takesWhole(mp, packets, now)) return this.split(mp, packets, now)
    counters.packets += packets
    if (settings.partition) return this.drop(mp, 'partitioned')
    if (this.loss.loses(settings, random)) return this.drop(mp, 'lost')
    const twice = settings.duplicate > 0 && random.unit() < settings.duplicate ? dupmsg(mp) : null
    if (settings.corrupt > 0 && random.unit() < settings.corrupt) this.corrupt(mp, now)
    else this.enter(mp, now)
    if (twice === null) return
    counters.duplicated++
    this.enter(twice, now)
  }

  private takesWhole(mp: Mblk, packets: number, now: Instant): boolean {
    if (actsByChance(this.settings) || this.queue !== null || this.settings.traceData !== null) return false
    return this.transmitter.hasRoom(packets, messageBytes(mp), now)
  }

  private split(mp: Mblk, packets: number, now: Instant): void {
    this.splitAt = now
    const missing = packets - segment(mp, linkBytesOf(mp), messageBytes(mp), this.onSegment)
    this.counters.packets += missing
    this.counters['dropped-no-buffers'] += missing
  }

  private corrupt(mp: Mblk, now: Instant): void {
    // Drop a super-packet that is still whole: its receiver would split it into packets with valid checksums, and so
    // hide the damage.
    if ((mp.offload & OFFLOAD_GSO) !== 0) return this.drop(mp, 'dropped-corrupt-super')
    const broken = corruptPacket(mp, this.random)
    if (broken === null) {
      this.counters['dropped-no-buffers']++
      return
    }
    this.counters.corrupted++
    this.enter(broken, now)
  }

  private enter(mp: Mblk, now: Instant): void {
    const { line } = this
    const size = messageBytes(mp)
    this.observer?.arrive(mp, now)
    if (this.queue !== null) return this.enterQueue(this.queue, mp, now)
    if (!this.transmitter.hasRoom(1, size, now) || this.isFull(line.packets, line.bytes + size))
      return this.drop(mp, 'dropped-limit')
    this.counters.bytes += size
    const packets = packetsIn(mp)
    const repeated = packets === 1 ? 0 : (packets - 1) * (mp.csumStart + segmentHeaderBytes(mp, mp.csumStart))
    const due = this.dueAt(this.transmitter.send(packets, size + repeated - this.uncounted(mp), now), now)
    if (due <= now && line.packets === 0 && bcanput(this.q, mp.band)) return this.release(mp, now)
    this.counters.delayed += packets
    line.add(spill(this.q, mp), due)
  }

  private enterQueue(queue: QueueRunner, mp: Mblk, now: Instant): void {
    this.serve(now)
    if (this.freeAt < now) this.freeAt = now
    const sheds = queue.discipline.shed !== undefined
    if (!sheds && !this.fits(queue, messageBytes(mp), now)) return this.drop(mp, 'dropped-limit')
    queue.enqueue(mp, now)
    while (sheds && queue.packets > 0 && this.overflows(queue)) queue.shed()
    this.serve(now)
  }

  /** The limit of drop-tail, which includes the packet that is being sent. */
  private fits({ packets, bytes }: QueueRunner, size: number, now: Instant): boolean {
    const { transmitter, line } = this
    if (this.isFull(line.packets + packets, line.bytes + bytes + size)) return false
    if (transmitter.queueBytes === 0) return packets + (this.freeAt > now ? 1 : 0) < this.settings.limit
    const backlog = transmitter.backlog(now) + bytes
    return backlog === 0 || backlog + size <= transmitter.queueBytes
  }

  private overflows({ packets, bytes }: QueueRunner): boolean {
    const { queueBytes } = this.transmitter
    if (queueBytes === 0 ? packets > this.settings.limit : packets > 1 && bytes > queueBytes) return true
    return this.isFull(this.line.packets + packets - 1, this.line.bytes + bytes)
  }

  /** Takes packets from the queue, each at the time when the link became free, however late this call is. */
  private serve(now: Instant): void {
    const { queue } = this
    while (queue !== null && this.freeAt <= now) {
      const mp = queue.dequeue(this.freeAt)
      if (mp === null) return
      this.transmit(mp)
    }
  }

  private transmit(mp: Mblk): void {
    const size = messageBytes(mp)
    const start = this.freeAt
    this.freeAt = instant(this.transmitter.send(1, size - this.uncounted(mp), start))
    this.counters.bytes += size
    this.counters.delayed++
    this.line.add(spill(this.q, mp), this.dueAt(this.freeAt, start))
  }

  /** The opportunities of a trace are for IP packets, as in Mahimahi. */
  private uncounted(mp: Mblk): number {
    return this.settings.traceData === null ? 0 : framingBytes(mp)
  }

  /** @param packets - held before a new one. @param bytes - held with it */
  private isFull(packets: number, bytes: number): boolean {
    const { limit, limitBytes } = this.settings
    // A small packet holds a whole block, too.
    return bytes > limitBytes || (packets >= limit && packets * FRAME_BLOCK_BYTES >= limitBytes)
  }

  private dueAt(sentAt: number, now: Instant): Instant {
    const { settings } = this
    let due = sentAt + settings.delay
    // Some delay is left, because only a timer that runs corrects the estimate.
    if (settings.delay < SHORT_DELAY_US) due -= Math.min(0.9 * settings.delay, this.transit)
    if (settings.jitter > 0) due += settings.jitter * (2 * this.random.unit() - 1)
    // Round the delay, not the due time, because the host's clock has fractional microseconds.
    due = now + Math.max(0, Math.round(due - now))
    const last = this.line.lastDue
    return instant(last !== null && last > due && !settings.jitterReorder ? last : due)
  }

  /** Releases a due packet, unless it is chosen for reordering. */
  private release(mp: Mblk, now: Instant): void {
    const { settings } = this
    const chosen = settings.reorder > 0 && this.random.unit() < settings.reorder
    if (chosen && this.held === null) {
      this.counters.reordered++
      this.held = mp
      mp.at = this.line
      this.heldLeft = settings.gap
      this.heldUntil = instant(now + REORDER_WAIT_US)
      return
    }
    pass(this.q, mp)
    this.heldLeft--
    if (this.held !== null && this.heldLeft <= 0) this.releaseHeld()
  }

  private releaseHeld(): void {
    const mp = this.held
    if (mp === null || !bcanput(this.q, mp.band)) return
    this.held = null
    pass(this.q, mp)
  }

  /** Releases due packets, or all packets if `all` is set, while the queue has room. */
  expire(now: Instant, all = false): void {
    const { line } = this
    this.serve(now)
    for (let due = line.firstDue; due !== null && (all || due <= now); due = line.firstDue) {
      if (!bcanput(this.q, line.firstBand)) return
      this.release(line.shift(), now)
    }
    if (this.held !== null && (all || this.heldLeft <= 0 || this.heldUntil <= now)) this.releaseHeld()
  }

  /** When to call {@link expire} next; null if no packet is waiting, or while the module's queue is full. */
  pollAt(): Instant | null {
    const due = earlier(
      this.line.firstDue,
      this.queue !== null && this.queue.packets > 0 ? this.freeAt : null,
    )
    const first = due !== null && bcanput(this.q, this.line.firstBand) ? due : null
    if (this.held === null || !bcanput(this.q, this.held.band)) return first
    return earlier(first, this.heldUntil)
  }

  /** Frees all queued packets. @returns the number freed */
  discard(): number {
    let count = this.queue?.packets ?? 0
    this.queue?.discard()
    while (this.line.packets > 0) {
      const mp = this.line.shift()
      count += packetsIn(mp)
      freemsg(mp)
    }
    if (this.held === null) return count
    freemsg(this.held)
    this.held = null
    return count + 1
  }

  /**
   * Called when the module is removed. Forwards queued packets in order while the next module has room, and frees the
   * rest.
   */
  finish(): void {
    const { q, line } = this
    this.endQueue()
    while (line.packets > 0 && q.first === null && bcanputnext(q, line.firstBand)) putnext(q, line.shift())
    const { held } = this
    if (held !== null && line.packets === 0 && q.first === null && bcanputnext(q, held.band)) {
      this.held = null
      putnext(q, held)
    }
    this.discard()
  }

  private drop(mp: Mblk, reason: CounterName): void {
    this.counters[reason] += packetsIn(mp)
    if (reason === 'dropped-limit') this.observer?.drop(mp)
    freemsg(mp)
  }
}

/** Forwards a message, or queues it if the next module is full. @param mp - consumed */
export function pass(q: AnyQueue, mp: Mblk): void {
  if (q.first !== null || !bcanputnext(q, mp.band)) putq(q, mp)
  else putnext(q, mp)
}
