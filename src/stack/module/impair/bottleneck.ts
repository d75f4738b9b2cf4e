/**
 * The queue and the rate of one direction. Every packet takes the same way: it waits in the queue's discipline, is
 * chosen when the link is free, and leaves when its last byte is sent. Only that one packet has a time, so a new rate
 * applies to all bytes that are not sent yet.
 *
 * The steps need no timer of their own. {@link Bottleneck.serve} makes up for them before anything reads or changes
 * the state, each with the time at which it was due.
 */
import { SharedNumber } from '../../base/shared-number.ts'
import { type Instant, instant } from '../../base/time.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { headerBytesOf } from '../../streams/mblk/segmentation.ts'
import type { Stream } from '../../streams/stream.ts'
import { packetsIn, repeatedBytes } from '../impair-packet.ts'
import { dropTail } from './discipline.ts'
import { customQueuesOf, type QueueConfig, resolveQueue } from './disciplines.ts'
import { framingBytes } from './flow-fields.ts'
import { fqCodel } from './fq-codel.ts'
import { type ImpairSettings, NO_IMPAIRMENT } from './impair-options.ts'
import { type QueueLink, QueueRunner } from './queue-runner.ts'
import { SharedCount } from './shared-count.ts'
import { Transmitter, US_BITS } from './transmitter.ts'
import type { UseMeter, UseReading } from './use-meter.ts'

/**
 * Longest time in µs that a GSO packet may take on a link in real time. Single packets would cost more CPU time
 * than a fast link leaves. Its packets arrive together with the first one, so this is the largest error. The next link
 * of a chain spreads them out again, whereas waiting for the last one would add this time at every hop.
 */
export const GSO_US_MAX = 1_000
/** The same under FQ-CoDel, where other flows wait for the piece: a share of `target`, and at most a time in µs. */
const FAIR_SHARE_OF_TARGET = 1 / 25
const FAIR_US_MAX = 200

/** The direction around a bottleneck. */
export interface BottleneckOwner extends Pick<QueueLink, 'holderName' | 'counters' | 'random' | 'onDrop'> {
  /** @param mp - consumed */
  onSent(mp: Mblk, at: Instant): void
  /** Cuts a GSO packet into pieces of `packets` each. @param mp - consumed */
  cut(mp: Mblk, packets: number, each: (piece: Mblk) => void): void
}

const segmentFills = new WeakMap<SharedNumber, SharedNumber>()

function fillOf(segment: SharedNumber): SharedNumber {
  if (!segmentFills.has(segment)) segmentFills.set(segment, new SharedNumber())
  return segmentFills.get(segment)!
}

export class Bottleneck {
  /** True if the link has a rate or a trace. */
  isLimited = false
  /** True from the arrival of a packet until the link finds the queue empty. */
  isBusy = false
  /** When the link has sent its packet, and takes the next one. */
  freeAt = 0 as Instant
  /** The medium of a segment, whose members take turns with one packet each. */
  segment: SharedNumber | null = null
  /** Null unless the link is measured. */
  meter: UseMeter | null = null
  private queue: QueueRunner
  private sending: Mblk | null = null
  private sendingPackets = 0
  private sendingBytes = 0
  /** The bytes of that packet that count against the rate, when it reached the link, and when its first bit is sent. */
  private countedBytes = 0
  private queuedUs = 0
  private startUs = 0
  /** Bytes of a GSO packet's later packets. They occupy the link after it has left. */
  private trailingBytes = 0
  /** The exact time behind `freeAt`, which is rounded to µs. */
  private sentAt = 0
  private settings = NO_IMPAIRMENT
  /** Size of the queue in bytes; 0 if it counts packets. */
  private queueBytes = 0
  private readonly stream: Stream
  private readonly owner: BottleneckOwner
  readonly transmitter: Transmitter
  /** The packets and bytes in all queues of one sender, such as those of its processors; null if it has only this. */
  private fill: SharedNumber | null = null
  /** Counts the bytes in the queues of a segment's members, since a limit in bytes or time is that of the medium. */
  private segmentFill: SharedNumber | null = null
  private readonly sharedPackets = new SharedCount(0)
  private readonly sharedBytes = new SharedCount(1)

  constructor(stream: Stream, owner: BottleneckOwner, medium: SharedNumber) {
    this.stream = stream
    this.owner = owner
    this.transmitter = new Transmitter(medium)
    this.queue = this.createRunner({ discipline: dropTail, options: {} })
  }

  /** Number of packets, including the one that is being sent. */
  get packets(): number {
    return this.queue.packets + this.sendingPackets
  }

  get bytes(): number {
    return this.queue.bytes + this.sendingBytes
  }

  get fault(): string | null {
    return this.queue.fault
  }

  /** True if {@link serve} must be called at `freeAt`, since others use the same link and the order matters. */
  get isShared(): boolean {
    return this.segment !== null || this.fill !== null
  }

  /** Bytes that are still to be sent. */
  backlog(now: Instant): number {
    return this.queue.bytes + Math.round(this.unsent(now))
  }

  rateAt(now: Instant): number {
    return this.transmitter.rateAt(now)
  }

  measure(meter: UseMeter, now: Instant): void {
    this.meter = meter
    meter.change(this.settings, this.transmitter.traceStart, now)
  }

  readMeter(now: Instant): UseReading | undefined {
    if (this.meter === null) return undefined
    if (!this.isShared) this.serve(now)
    const isSending = this.sending !== null && this.settings.rate > 0
    const partialBytes = isSending ? this.countedBytes - this.trailingBytes - this.unsent(now) : 0
    return this.meter.read(now, partialBytes, this.startUs)
  }

  /** Counts the packets of all queues that get the same number against `limit`. */
  shareLimit(fill: SharedNumber): void {
    this.fill = fill
    this.publish()
  }

  /** Takes no further packet, since a segment's other members may still have to get their new times. */
  change(settings: ImpairSettings, now: Instant, segment = this.segment): void {
    const { traceData, rate, queueBytes, queueTime } = settings
    this.serve(now)
    const toGo = this.transmitter.remainingBytes(now)
    const isSameQueue = settings.queue === this.settings.queue
    const isNewRate = this.transmitter.change(settings, segment, now)
    this.segment = segment
    this.segmentFill = segment && fillOf(segment)
    this.settings = settings
    this.isLimited = rate > 0 || traceData !== null
    this.queueBytes = queueBytes + (queueTime * (traceData?.meanRate ?? rate)) / US_BITS
    this.meter?.change(settings, this.transmitter.traceStart, now)
    if (isNewRate) this.sendRest(toGo, now)
    const qdisc = resolveQueue(settings, customQueuesOf(this.stream.runtime))
    const mustCut = isNewRate && this.queue.hasGsoPackets
    if (isSameQueue && this.queue.discipline === qdisc.discipline && !mustCut)
      this.queue.options = qdisc.options
    else this.replaceQueue(qdisc, now)
    this.publish()
  }

  restartTrace(now: Instant): void {
    this.serve(now)
    const toGo = this.transmitter.remainingBytes(now)
    this.transmitter.rewind(now)
    this.meter?.change(this.settings, this.transmitter.traceStart, now)
    this.sendRest(toGo, now)
  }

  /** The number of a GSO packet's packets that may stay together. @param mp - borrowed */
  burstPackets(mp: BorrowedMblk): number {
    if (!this.isLimited) return Number.POSITIVE_INFINITY
    const { discipline } = this.queue
    // Virtual time is exact, and a user's queue decides about single packets.
    if (this.stream.runtime.processorUsage === null || (discipline !== dropTail && discipline !== fqCodel))
      return 1
    const { rate, target } = this.settings
    const us = discipline === dropTail ? GSO_US_MAX : Math.min(FAIR_US_MAX, target * FAIR_SHARE_OF_TARGET)
    const bytes = (us * rate) / US_BITS
    return Math.max(1, Math.floor(bytes / (headerBytesOf(mp) + mp.gsoSize)))
  }

  /** True if the discipline makes room itself, after a packet has entered. */
  get sheds(): boolean {
    return this.queue.discipline.shed !== undefined
  }

  /** Applies the limit of drop-tail, which includes the packet that is being sent. One packet always fits. */
  fits(packets: number, bytes: number, now: Instant): boolean {
    if (this.queueBytes === 0)
      return this.sharedPackets.othersTotal + this.packets + packets <= this.settings.limit
    const backlog =
      this.sharedBytes.othersTotal + this.queue.bytes + Math.round(this.transmitter.backlog(now))
    return backlog + bytes <= this.queueBytes || (backlog === 0 && packets === 1)
  }

  /** True if a discipline that sheds is over its limit. */
  get overflows(): boolean {
    const { packets, bytes } = this.queue
    return this.queueBytes === 0 ? packets > this.settings.limit : packets > 1 && bytes > this.queueBytes
  }

  /** @returns false if the queue is empty */
  shed(): boolean {
    if (this.queue.packets === 0) return false
    this.queue.shed()
    return true
  }

  /** Call {@link serve} before and after. @param mp - consumed */
  enqueue(mp: Mblk, now: Instant): void {
    this.queue.enqueue(mp, now)
    if (this.isShared) this.publish()
    if (this.isBusy) return
    this.isBusy = true
    this.sentAt = this.freeAt = now
  }

  /** Does all that was due until `now`. */
  serve(now: Instant): void {
    while (this.isBusy && this.freeAt <= now) {
      this.endSending()
      const mp = this.queue.dequeue(this.freeAt)
      if (mp === null) this.isBusy = false
      else this.beginSending(mp)
    }
    if (this.isShared) this.publish()
  }

  /** Gives all packets their times at once, in the order of their arrival. The link stays busy until the last one. */
  sendAll(): void {
    this.endSending()
    this.queue.drain(mp => {
      this.beginSending(mp)
      this.endSending()
    })
    this.publish()
  }

  /** Keeps an idle link busy, since the packets of an earlier sender are still being sent. */
  occupy(until: Instant): void {
    if (this.isBusy || !this.isLimited) return
    this.isBusy = true
    this.sentAt = this.freeAt = until
  }

  /** Frees all packets. @returns their number */
  discard(now: Instant): number {
    const { packets, sending } = this
    this.queue.discard()
    this.publish()
    if (sending !== null) this.transmitter.abort(now)
    this.isBusy = false
    this.freeAt = now
    this.hold(null)
    if (sending !== null) freemsg(sending)
    return packets
  }

  /** Call it when the link no longer uses its discipline. */
  endQueue(): void {
    this.queue.end()
  }

  private unsent(now: Instant): number {
    return this.sending === null ? 0 : this.transmitter.unsent(now)
  }

  private beginSending(mp: Mblk): void {
    this.hold(mp)
    const { sendingPackets, sendingBytes } = this
    // The opportunities of a trace are for IP packets, as in Mahimahi.
    const uncounted = this.settings.traceData === null ? 0 : framingBytes(mp)
    const bytes = sendingBytes + repeatedBytes(mp, sendingPackets) - uncounted
    this.trailingBytes = sendingPackets === 1 ? 0 : bytes - headerBytesOf(mp) - mp.gsoSize
    const freeUs = this.sentAt
    const { rate } = this.settings
    this.endAt(this.transmitter.send(bytes - this.trailingBytes, freeUs))
    this.countedBytes = bytes
    this.queuedUs = this.queue.lastQueuedUs
    // The packet may still wait for the other members of a segment, or for an opportunity of a trace.
    const durationUs = rate === 0 ? 0 : ((bytes - this.trailingBytes) * US_BITS) / rate
    this.startUs = Math.max(freeUs, this.sentAt - durationUs)
  }

  /** Gives the packet that is being sent a new time, after the rate or the medium has changed. */
  private sendRest(bytes: number, now: Instant): void {
    if (this.sending === null) return
    this.sentAt = this.freeAt = now
    if (bytes > 0) this.endAt(this.transmitter.resend(bytes, now))
    if (this.startUs > now) this.startUs = this.settings.rate > 0 ? now : this.sentAt
  }

  private endAt(sentAt: number): void {
    this.sentAt = sentAt
    this.freeAt = instant(Math.max(this.freeAt, Math.round(this.sentAt)))
  }

  private endSending(): void {
    const { sending } = this
    if (sending === null) return
    this.meter?.sent(this.sendingPackets, this.countedBytes, this.queuedUs, this.startUs, this.sentAt)
    this.hold(null)
    if (this.trailingBytes > 0) this.transmitter.send(this.trailingBytes, this.sentAt)
    this.owner.onSent(sending, this.freeAt)
  }

  private hold(mp: Mblk | null): void {
    if (this.sending !== null) this.sending.at = null
    if (mp !== null) mp.at = this.queue
    this.sending = mp
    this.sendingPackets = mp === null ? 0 : packetsIn(mp)
    this.sendingBytes = mp === null ? 0 : messageBytes(mp)
  }

  /** The waiting packets enter the new queue in the order of their arrival. */
  private replaceQueue(qdisc: QueueConfig, now: Instant): void {
    const waiting: [mp: Mblk, queuedUs: number][] = []
    this.queue.drain(mp => waiting.push([mp, this.queue.lastQueuedUs]))
    this.endQueue()
    this.queue = this.createRunner(qdisc)
    for (const [mp, queuedUs] of waiting) {
      const enqueue = (part: Mblk): void => this.queue.enqueue(part, now, queuedUs)
      if (packetsIn(mp) === 1 || packetsIn(mp) <= this.burstPackets(mp)) enqueue(mp)
      else this.owner.cut(mp, this.burstPackets(mp), enqueue)
    }
  }

  private createRunner(qdisc: QueueConfig): QueueRunner {
    return new QueueRunner(qdisc, {
      ...this.owner,
      stream: this.stream,
      onDrop: mp => {
        this.meter?.count('drops', packetsIn(mp), this.queue.nowUs)
        this.owner.onDrop(mp)
      },
      onMark: () => this.meter?.count('marks', 1, this.queue.nowUs),
      rateAt: at => this.transmitter.rateAt(at),
    })
  }

  private publish(): void {
    this.sharedPackets.publish(this.fill, this.queue.packets)
    this.sharedBytes.publish(this.segmentFill ?? this.fill, this.queue.bytes)
  }
}
