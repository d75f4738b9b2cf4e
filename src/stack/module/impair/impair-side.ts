/**
 * One direction of an impaired link. Delayed packets wait in a bounded delay queue. Due packets go through the module's
 * queue, so flow control applies to the delay queue too.
 */
import { type Counters, makeCounters } from '../../base/counters.ts'
import { Prng, type Random } from '../../base/prng.ts'
import { SharedNumber } from '../../base/shared-number.ts'
import { type Instant, instant } from '../../base/time.ts'
import {
  type AnyQueue,
  bcanput,
  bcanputnext,
  dupmsg,
  freemsg,
  type Mblk,
  messageBytes,
  OFFLOAD_GSO,
  putnext,
  putq,
} from '../../streams/index.ts'
import { FRAME_BLOCK_BYTES } from '../../streams/mblk/arena.ts'
import { segment, segmentHeaderBytes } from '../../streams/mblk/segmentation.ts'
import { corruptPacket, linkBytesOf, packetsIn } from '../impair-packet.ts'
import { ImpairLine } from './impair-line.ts'
import { actsByChance, type ImpairSettings, isHarmless } from './impair-options.ts'

/** Longest time in µs that a packet held for reordering waits for others to overtake it. */
export const REORDER_WAIT_US = 50_000
const US_BITS = 8_000_000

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
  'dropped-limit',
  'dropped-no-buffers',
  'dropped-corrupt-super',
] as const
type CounterName = (typeof COUNTERS)[number]

export class ImpairSide {
  readonly line: ImpairLine
  readonly counters: Counters<CounterName> = makeCounters(COUNTERS)
  private readonly q: AnyQueue
  private random: Random
  private harmless = true
  private settings: ImpairSettings
  /** When the rate-limited link will have finished sending its backlog. All processors of a node send over it. */
  private readonly sentAt: SharedNumber
  /** When each of the last `limit` packets leaves the queue in front of the rate; a ring whose oldest is `oldest`. */
  private leavesAt = new Float64Array(0)
  private oldest = 0
  /** The arrival of the super-packet that is being split. */
  private splitAt = 0 as Instant
  private readonly onSegment = (mp: Mblk): void => this.arrive(mp, this.splitAt)
  private held: Mblk | null = null
  private heldLeft = 0
  private heldUntil = 0 as Instant

  constructor(q: AnyQueue, settings: ImpairSettings, seed: number, sentAt = new SharedNumber()) {
    this.q = q
    this.sentAt = sentAt
    this.line = new ImpairLine(`${q.holderName} delay line`)
    this.settings = settings
    this.harmless = isHarmless(settings)
    this.random = new Prng(seed)
    this.forgetBacklog(q.stream.runtime.clock.now())
  }

  /** Whether no impairment is active and no packet is queued, so that packets pass straight through. */
  get idle(): boolean {
    return this.harmless && this.line.packets === 0 && this.held === null
  }

  reseed(seed: number): void {
    this.random = new Prng(seed)
  }

  /** Applies new settings to future packets. A partition drops the queued packets; removing the delay delivers them. */
  change(settings: ImpairSettings, now: Instant): void {
    this.settings = settings
    this.harmless = isHarmless(settings)
    if (settings.partition) this.counters.partitioned += this.discard()
    else if (settings.delay + settings.jitter + settings.rate === 0) this.expire(now, true)
    this.forgetBacklog(now)
  }

  private forgetBacklog(now: Instant): void {
    const { value } = this.sentAt
    value[0] = Math.min(value[0]!, now)
    this.leavesAt = new Float64Array(this.settings.rate > 0 ? this.settings.limit : 0)
    this.oldest = 0
  }

  /** Applies the impairments to a new packet. @param mp - consumed: M_DATA */
  arrive(mp: Mblk, now: Instant): void {
    const { settings, random, counters } = this
    const packets = packetsIn(mp)
    if (packets > 1 && (actsByChance(settings) || !this.hasRoom(packets, now)))
      return this.split(mp, packets, now)
    counters.packets += packets
    if (settings.partition) return this.drop(mp, 'partitioned')
    if (settings.loss > 0 && random.unit() < settings.loss) return this.drop(mp, 'lost')
    const twice = settings.duplicate > 0 && random.unit() < settings.duplicate ? dupmsg(mp) : null
    if (settings.corrupt > 0 && random.unit() < settings.corrupt) this.corrupt(mp, now)
    else this.enter(mp, now)
    if (twice === null) return
    counters.duplicated++
    this.enter(twice, now)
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
    if (this.isFull(size, now)) return this.drop(mp, 'dropped-limit')
    this.counters.bytes += size
    const packets = packetsIn(mp)
    const repeated = packets === 1 ? 0 : (packets - 1) * (mp.csumStart + segmentHeaderBytes(mp, mp.csumStart))
    const due = this.dueAt(size + repeated, packets, now)
    if (due <= now && line.packets === 0 && bcanput(this.q, mp.band)) return this.release(mp, now)
    this.counters.delayed += packets
    line.add(mp, due)
  }

  /** True if the queue in front of the rate has room for `packets` more. */
  private hasRoom(packets: number, now: Instant): boolean {
    const { rate, limit } = this.settings
    return rate === 0 || (packets <= limit && this.leavesAt[(this.oldest + packets - 1) % limit]! <= now)
  }

  private isFull(size: number, now: Instant): boolean {
    const { settings, line } = this
    if (!this.hasRoom(1, now)) return true
    if (line.bytes + size > settings.limitBytes) return true
    // A small packet holds a whole block, too.
    return line.packets >= settings.limit && line.packets * FRAME_BLOCK_BYTES >= settings.limitBytes
  }

  private dueAt(size: number, packets: number, now: Instant): Instant {
    const { settings } = this
    let due = now as number
    if (settings.rate > 0) {
      const credit = (settings.burst * US_BITS) / settings.rate
      const { sentAt } = this
      sentAt.lock()
      sentAt.value[0] = Math.max(sentAt.value[0]!, now - credit) + (size * US_BITS) / settings.rate
      due = Math.max(now, sentAt.value[0])
      sentAt.unlock()
      for (let i = 0; i < packets; i++) {
        this.leavesAt[this.oldest] = due
        this.oldest = (this.oldest + 1) % settings.limit
      }
    }
    due += settings.delay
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
    for (let due = line.firstDue; due !== null && (all || due <= now); due = line.firstDue) {
      if (!bcanput(this.q, line.firstBand)) return
      this.release(line.shift(), now)
    }
    if (this.held !== null && (all || this.heldLeft <= 0 || this.heldUntil <= now)) this.releaseHeld()
  }

  /** When to call {@link expire} next; null if no packet is waiting, or while the module's queue is full. */
  pollAt(): Instant | null {
    const due = this.line.firstDue
    const first = due !== null && bcanput(this.q, this.line.firstBand) ? due : null
    if (this.held === null || !bcanput(this.q, this.held.band)) return first
    return first === null || this.heldUntil < first ? this.heldUntil : first
  }

  /** Frees all queued packets. @returns the number freed */
  discard(): number {
    let count = 0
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
    freemsg(mp)
  }
}

/** Forwards a message, or queues it if the next module is full. @param mp - consumed */
export function pass(q: AnyQueue, mp: Mblk): void {
  if (q.first !== null || !bcanputnext(q, mp.band)) putq(q, mp)
  else putnext(q, mp)
}
