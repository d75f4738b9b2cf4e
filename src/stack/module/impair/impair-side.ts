/**
 * One direction of an impaired link. A packet meets chance (loss, duplication, corruption), then the bottleneck if the
 * link has a rate, and then the delay line. Due packets go through the module's queue, so flow control applies to the
 * delay line too.
 */

import { type Counters, declareCounters, NO_MEMORY, REQUESTED, SPLIT, TALLY } from '../../base/counters.ts'
import type { Random } from '../../base/prng.ts'
import { SharedNumber } from '../../base/shared-number.ts'
import { earlier, type Instant, instant } from '../../base/time.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { linkBytesOf } from '../../streams/mblk/datagrams.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { segment } from '../../streams/mblk/segmentation.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { bcanput, bcanputnext, putq } from '../../streams/queue.ts'
import { corruptPacket, packetsIn, repeatedBytes } from '../impair-packet.ts'
import { Bottleneck } from './bottleneck.ts'
import { dropTail } from './discipline.ts'
import { ImpairLine } from './impair-line.ts'
import { hasRandomImpairment, type ImpairSettings, isPassThrough } from './impair-options.ts'
import { CAPACITY_LIMITS, exceedsBounds, exceedsLimitBytes } from './link-capacity.ts'
import type { LinkTiming } from './link-timing.ts'
import { LossModel } from './loss-model.ts'
import { CORRUPTED, DUPLICATED, LOST, sampleOutcome } from './outcome.ts'
import { impairInRuns, NOT_SAMPLED, type OutcomeOwner } from './outcome-runs.ts'
import { Spill, unpark } from './spill.ts'

/** Longest time in µs that a packet held for reordering waits for others to overtake it. */
export const REORDER_WAIT_US = 50_000

const COUNTERS = declareCounters({
  packets: TALLY,
  /** Bytes of the packets that the link has sent. */
  bytes: TALLY,
  delayed: TALLY,
  lost: REQUESTED,
  duplicated: TALLY,
  reordered: TALLY,
  corrupted: REQUESTED,
  partitioned: REQUESTED,
  marked: TALLY,
  'dropped-codel': REQUESTED,
  /** Dropped by the decision of a user's queue. */
  'dropped-early': REQUESTED,
  'dropped-queue-fault': REQUESTED,
  /** The default of `limit` is at least Linux's 1,000 packets. The limits are in link-capacity.ts. */
  'dropped-limit': SPLIT,
  'dropped-no-buffers': NO_MEMORY,
  'dropped-corrupt-super': REQUESTED,
})
type CounterName = (typeof COUNTERS.names)[number]

/** Sees the packets that reach the queue in front of a rate, and those that the queue drops. */
export interface QueueObserver {
  arrive(mp: BorrowedMblk, now: Instant): void
  drop(mp: BorrowedMblk): void
}

export class ImpairSide {
  readonly line: ImpairLine
  readonly rate: Bottleneck
  readonly counters: Counters<CounterName>
  /** Time in µs that a packet spends on the link outside this module. */
  transit = 0
  /** Time in µs that the arriving packet has spent in the process. It counts as sending time on a link without a delay. */
  headStart = 0
  /** Null in virtual time. */
  timing: LinkTiming | null = null
  /** Null unless the link is watched. */
  observer: QueueObserver | null = null
  private readonly q: AnyQueue
  private random: Random
  private isPassThrough = true
  private settings: ImpairSettings
  private readonly loss = new LossModel()
  private readonly place: string
  private readonly spill = new Spill()
  /** The arrival of the GSO packet that is being split. */
  private splitAt = 0 as Instant
  private readonly onSegment = (mp: Mblk): void => this.arrive(mp, this.splitAt)
  private readonly outcomes: OutcomeOwner = {
    sampleOutcome: () => sampleOutcome(this.settings, this.loss, this.random),
    sampleDelay: () => (this.rate.isLimited ? NOT_SAMPLED : this.sampleDelay()),
    isDueWith: (firstUs, secondUs, now) =>
      !this.settings.jitterReorder && (secondUs <= firstUs || now + secondUs <= (this.line.lastDue ?? now)),
    applyOutcome: (mp, outcome, delayUs, now) => this.applyOutcome(mp, outcome, delayUs, now),
    onNoBuffers: packets => {
      this.counters['dropped-no-buffers'] += packets
    },
  }
  /** Flow control has held back due packets, and the time at which it last stopped doing so. */
  private isBlocked = false
  private unblockedAt = 0
  private held: Mblk | null = null
  private heldLeft = 0
  private heldUntil = 0 as Instant

  constructor(q: AnyQueue, settings: ImpairSettings, random: Random, medium = new SharedNumber()) {
    this.counters = q.stream.runtime.drops.counters(COUNTERS, q)
    this.q = q
    this.place = `link ${q.stream.name}`
    this.line = new ImpairLine(`${q.holderName} delay line`)
    this.settings = settings
    this.isPassThrough = isPassThrough(settings)
    this.random = random
    this.rate = new Bottleneck(
      q.stream,
      {
        holderName: q.holderName,
        counters: this.counters,
        random: () => this.random,
        onDrop: mp => this.observer?.drop(mp),
        onSent: (mp, at) => this.delay(mp, at, this.sampleDelay()),
        cut: (mp, packets, each) => void this.cut(mp, packets, each),
      },
      medium,
    )
    this.rate.change(settings, this.now)
  }

  private get now(): Instant {
    return this.q.stream.runtime.clock.now()
  }

  /** Whether no impairment is active and no packet is queued, so that packets pass straight through. */
  get idle(): boolean {
    return this.isPassThrough && this.line.packets === 0 && this.held === null
  }

  /** All that this direction holds. */
  get waiting(): { packets: number; bytes: number } {
    const { line, rate } = this
    return { packets: line.segments + rate.packets, bytes: line.bytes + rate.bytes }
  }

  /** Brings the counters and {@link waiting} up to date. It passes no packet on, and changes no result. */
  settle(now: Instant): void {
    // The timer keeps those up to date that share a link, and decides their order.
    if (!this.rate.isShared) this.rate.serve(now)
  }

  /** The bytes in front of the rate, without those that are only delayed, and the current rate in bit/s. */
  bottleneck(now: Instant): { bytes: number; rate: number } {
    this.settle(now)
    return { bytes: this.rate.backlog(now), rate: this.rate.rateAt(now) }
  }

  /** The reason why the queue drops everything; null if it works. */
  get queueFault(): string | null {
    return this.rate.fault
  }

  /** Shares the rate or trace with all that get the same number; each keeps its queue. Null ends that. */
  shareRate(medium: SharedNumber | null): void {
    this.rate.change(this.settings, this.now, medium)
  }

  /** Shares `limit` with all that get the same number, since they are parts of one sender's queue. */
  shareLimit(fill: SharedNumber): void {
    this.rate.shareLimit(fill)
  }

  setRandom(random: Random): void {
    this.rate.serve(this.now)
    this.random = random
  }

  /**
   * Applies new settings to all packets that are not sent yet. A partition drops the delayed packets too, and removing
   * the delay delivers them.
   * @param medium - as for {@link shareRate}; by default it stays
   */
  change(settings: ImpairSettings, now: Instant, medium?: SharedNumber | null): void {
    this.rate.serve(now)
    const cutOff = settings.partition ? this.discard() : 0
    this.counters.partitioned += cutOff
    this.rate.meter?.count('losses', cutOff, now)
    this.settings = settings
    this.isPassThrough = isPassThrough(settings)
    this.timing?.change(settings)
    this.rate.change(settings, now, medium)
    if (settings.delay + settings.jitter === 0 && !this.rate.isLimited) this.expire(now, true)
  }

  /** Moves all packets of the queue to the delay line, with the times of the present rate. */
  emptyQueue(): void {
    this.rate.serve(this.now)
    this.rate.sendAll()
  }

  /** When the link has sent its present packet, or all packets after {@link emptyQueue}. */
  get freeAt(): Instant {
    return this.rate.freeAt
  }

  /** Lets new packets wait behind those that an earlier instance has left on the link. */
  occupy(until: Instant): void {
    this.rate.occupy(until)
  }

  /** Starts the trace anew, if there is one. Packets that wait for an opportunity get the first new ones. */
  restartTrace(now: Instant): void {
    if (this.settings.traceData !== null) this.rate.restartTrace(now)
  }

  /** Applies the impairments to a new packet. @param mp - consumed: M_DATA */
  arrive(mp: Mblk, now: Instant): void {
    const { settings, counters } = this
    this.rate.serve(now)
    const packets = packetsIn(mp)
    if (packets > 1 && this.splits(mp, packets, now)) return
    counters.packets += packets
    if (settings.partition) return this.drop(mp, 'partitioned')
    if (packets > 1 && hasRandomImpairment(settings)) impairInRuns(this.outcomes, mp, packets, now)
    else this.applyOutcome(mp, sampleOutcome(settings, this.loss, this.random), NOT_SAMPLED, now)
  }

  /** @param mp - consumed */
  private applyOutcome(mp: Mblk, outcome: number, delayUs: number, now: Instant): void {
    if (outcome === LOST) return this.drop(mp, 'lost')
    const twice = (outcome & DUPLICATED) !== 0 ? dupmsg(mp) : null
    if ((outcome & CORRUPTED) !== 0) this.corrupt(mp, now)
    else this.enter(mp, now, delayUs)
    if (twice === null) return
    this.counters.duplicated++
    this.enter(twice, now)
  }

  /** Whether the fates of all segments of a GSO packet can be drawn on its arrival, so that it is cut into runs. */
  private allowsRuns(packets: number, bytes: number): boolean {
    const { settings, line, rate } = this
    // A receiver answers a GSO packet differently, and a simulation must give the results of single packets.
    if (this.q.stream.runtime.processorUsage === null) return false
    // These are drawn later, when a packet leaves the delay line or the queue.
    if (settings.reorder > 0 || (rate.isLimited && settings.jitter > 0)) return false
    // A limit drops single packets, and those draw no delay.
    if (settings.hasLimitBytes) return false
    return !exceedsBounds(settings, line.packets + rate.packets + packets, line.bytes + bytes, rate.bytes)
  }

  /** Lets a GSO packet arrive in pieces, unless it can stay whole. @param mp - consumed if the result is true */
  private splits(mp: Mblk, packets: number, now: Instant): boolean {
    const { rate } = this
    const bytes = messageBytes(mp)
    let each =
      hasRandomImpairment(this.settings) && !this.allowsRuns(packets, bytes) ? 1 : rate.burstPackets(mp)
    if (each >= packets && rate.isLimited && !rate.fits(packets, bytes, now)) each = 1
    if (each >= packets) return false
    this.splitAt = now
    const missing = this.cut(mp, each, this.onSegment)
    this.counters.packets += missing
    return true
  }

  /** @returns the number of packets for which no block was left */
  private cut(mp: Mblk, each: number, emit: (piece: Mblk) => void): number {
    const packets = packetsIn(mp)
    const missing = Math.max(0, packets - each * segment(mp, linkBytesOf(mp), messageBytes(mp), emit, each))
    this.counters['dropped-no-buffers'] += missing
    return missing
  }

  private corrupt(mp: Mblk, now: Instant): void {
    // Drop a GSO packet that is still whole: its receiver would split it into packets with valid checksums, and so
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

  private enter(mp: Mblk, now: Instant, delayUs = NOT_SAMPLED): void {
    const { line, rate } = this
    const packets = packetsIn(mp)
    const bytes = messageBytes(mp)
    this.observer?.arrive(mp, now)
    if (!this.admits(packets, bytes, now)) return this.drop(mp, 'dropped-limit')
    this.timing?.enter(mp, packets, bytes, rate.bytes, now)
    const isLinkIdle = line.packets === 0 && !rate.isBusy
    if (rate.isLimited) {
      if (rate.isBusy) rate.enqueue(this.spill.park(mp), now)
      else rate.enqueue(mp, this.headStart === 0 ? now : instant(Math.max(rate.freeAt, now - this.headStart)))
      while (rate.sheds && (rate.overflows || this.isFull(-1, 0)) && rate.shed());
      rate.serve(now)
    } else this.delay(mp, now, delayUs === NOT_SAMPLED ? this.sampleDelay() : delayUs)
    if (isLinkIdle && line.packets > 0 && line.firstDue! <= now && bcanput(this.q, line.firstBand))
      this.release(line.shift(), now)
    else this.counters.delayed += packets
  }

  private admits(packets: number, bytes: number, now: Instant): boolean {
    const { line, rate, settings } = this
    if (!rate.sheds && ((rate.isLimited && !rate.fits(packets, bytes, now)) || this.isFull(0, bytes)))
      return false
    if (!exceedsBounds(settings, line.packets + rate.packets, line.bytes + bytes, rate.bytes)) return true
    // A receiver that is paused, or does not read, explains the drop.
    if (bcanput(this.q, line.firstBand))
      this.q.stream.runtime.drops.at(CAPACITY_LIMITS, this.place).full += packets
    return false
  }

  /** Applies the user's `limitBytes`. The arguments are added to the packets and bytes that are held. */
  private isFull(packets: number, bytes: number): boolean {
    const { line, rate } = this
    return exceedsLimitBytes(
      this.settings,
      line.packets + rate.packets + packets,
      line.bytes + rate.bytes + bytes,
    )
  }

  /** The delay without jitter, in µs. */
  private get delayUs(): number {
    const { delay } = this.settings
    // Some delay is left, because only a timer that runs corrects the estimate.
    return delay - Math.min(0.9 * delay, this.transit)
  }

  /** The delay of one packet, in µs. It is rounded, and not the due time, because the host's clock has fractions. */
  private sampleDelay(): number {
    const { jitter } = this.settings
    return Math.max(0, Math.round(this.delayUs + (jitter > 0 ? jitter * (2 * this.random.unit() - 1) : 0)))
  }

  /** Puts a packet that has been sent into the delay line. @param mp - consumed */
  private delay(mp: Mblk, sentAt: Instant, delayUs: number): void {
    const { settings } = this
    const { jitterReorder } = settings
    const due = sentAt + delayUs
    const last = this.line.lastDue
    const packets = packetsIn(mp)
    // A link that decides about each segment counts the headers of each, wherever it happens to cut.
    const countsEach =
      packets > 1 &&
      (hasRandomImpairment(settings) || (this.rate.isLimited && settings.queue !== dropTail.name))
    this.counters.bytes += messageBytes(mp) + (countsEach ? repeatedBytes(mp, packets) : 0)
    this.line.add(
      due > sentAt || last !== null ? this.spill.park(mp) : mp,
      instant(last !== null && last > due && !jitterReorder ? last : due),
    )
  }

  /** Releases a due packet, unless it is chosen for reordering. */
  private release(parked: Mblk, now: Instant): void {
    const { settings } = this
    const mp = this.unpark(parked)
    if (mp === null) return
    const isReordered = settings.reorder > 0 && this.random.unit() < settings.reorder
    if (isReordered && this.held === null) {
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

  private unpark(parked: Mblk): Mblk | null {
    const mp = unpark(parked)
    if (mp === null) this.counters['dropped-no-buffers']++
    return mp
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
    this.rate.serve(now)
    for (let due = line.firstDue; due !== null && (all || due <= now); due = line.firstDue) {
      if (!bcanput(this.q, line.firstBand)) {
        this.isBlocked = true
        return
      }
      if (this.isBlocked) this.unblockedAt = now
      this.isBlocked = false
      const mp = line.shift()
      // A module or a paused node that holds packets back is the user's doing.
      this.timing?.lateness.leave(packetsIn(mp), Math.max(0, now - Math.max(due, this.unblockedAt)), now)
      this.release(mp, now)
    }
    if (this.held !== null && (all || this.heldLeft <= 0 || this.heldUntil <= now)) this.releaseHeld()
  }

  /** When to call {@link expire} next; null if no packet is waiting, or while the module's queue is full. */
  pollAt(): Instant | null {
    const { line, rate } = this
    let due = line.firstDue
    if (rate.isBusy) {
      const leastUs = rate.isShared ? 0 : Math.max(0, Math.round(this.delayUs - this.settings.jitter))
      due = earlier(due, instant(rate.freeAt + leastUs))
    }
    const first = due !== null && bcanput(this.q, line.firstBand) ? due : null
    this.isBlocked ||= first !== due
    if (this.held === null || !bcanput(this.q, this.held.band)) return first
    return earlier(first, this.heldUntil)
  }

  /** Frees all queued packets. @returns the number freed */
  discard(): number {
    const { now } = this
    this.rate.serve(now)
    let count = this.rate.discard(now)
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
    // A segment's other members must not wait for these packets.
    this.shareRate(null)
    this.rate.meter?.close(this.now)
    this.emptyQueue()
    this.rate.meter = null
    this.rate.endQueue()
    while (line.packets > 0 && q.first === null && bcanputnext(q, line.firstBand)) {
      const mp = this.unpark(line.shift())
      if (mp !== null) putnext(q, mp)
    }
    const { held } = this
    if (held !== null && line.packets === 0 && q.first === null && bcanputnext(q, held.band)) {
      this.held = null
      putnext(q, held)
    }
    this.discard()
  }

  private drop(mp: Mblk, reason: CounterName): void {
    this.counters[reason] += packetsIn(mp)
    this.rate.meter?.count(reason === 'dropped-limit' ? 'drops' : 'losses', packetsIn(mp), this.now)
    if (reason === 'dropped-limit') this.observer?.drop(mp)
    freemsg(mp)
  }
}

/** Forwards a message, or queues it if the next module is full. @param mp - consumed */
export function pass(q: AnyQueue, mp: Mblk): void {
  if (q.first !== null || !bcanputnext(q, mp.band)) putq(q, mp)
  else putnext(q, mp)
}
