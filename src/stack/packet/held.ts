/** The packets that wait for a module's verdict. One that gets none is dropped, so that a filter never opens. */

import { StackError } from '../base/errors.ts'
import { didYouMean } from '../base/text/did-you-mean.ts'
import { after, type Instant, milliseconds } from '../base/time.ts'
import type { Timer } from '../base/timers.ts'
import { FRAME_BLOCK_BYTES, HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import type { Holder } from '../streams/mblk/mblk.ts'
import { pinnedBytes } from '../streams/mblk/message.ts'
import type { AnyQueue } from '../streams/module.ts'
import type { PacketAccess } from './checked/access.ts'
import { copyRange } from './payload.ts'
import type { PacketLimit, PacketTally } from './tally.ts'

/**
 * The bounds of `packet.hold()`, for both directions of one instance together.
 *
 * The counter `held` counts all packets that were held, and `holding` those that wait now. Held packets are dropped and
 * counted as follows, and the first of each kind but the last is logged as `module.hold-dropped`:
 * - `hold-full`: a bound is reached, or three quarters of the stack's blocks of some size are in use.
 * - `hold-timeout`: no decision came in time, on the stack's clock.
 * - `hold-removed`: the module was popped, was reloaded or has failed, or its link was closed. `plumb set` keeps them.
 * - `hold-flushed`: an `M_FLUSH` named the packet's direction.
 */
export interface HoldLimits {
  /** Most packets that are held at once. Default 1,024. */
  readonly packets?: number
  /**
   * Most memory of the blocks that held packets occupy, in bytes. Default 4 MiB. A packet of more than 1,920 bytes
   * occupies a block of up to 65 KiB.
   */
  readonly bytes?: number
  /** Longest time for which a packet may be held, in ms. Default 5,000. */
  readonly timeoutMs?: number
}

const DEFAULTS: Required<HoldLimits> = { packets: 1_024, bytes: 4 * 1024 * 1024, timeoutMs: 5_000 }

/** @throws StackError `ERR_BAD_CONFIG` */
export function checkHoldLimits(module: string, given: HoldLimits = {}): Required<HoldLimits> {
  const refuse = (text: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `${module}: holdLimits${text}`)
  }
  if (typeof given !== 'object' || given === null) refuse(' must be an object, such as { packets: 100 }')
  const known = Object.keys(DEFAULTS)
  const entries = Object.entries(given).filter(([, value]) => value !== undefined)
  for (const [key, value] of entries) {
    if (!known.includes(key)) refuse(` has no key "${key}"; ${didYouMean(key, known)}`)
    if (!Number.isSafeInteger(value) || value < 1) refuse(`.${key} must be a whole number from 1 up`)
  }
  return { ...DEFAULTS, ...Object.fromEntries(entries) }
}

type Loss = 'hold-full' | 'hold-timeout' | 'hold-flushed' | 'hold-removed'

export class HeldPackets implements Holder {
  /** In the order of their deadlines. */
  private readonly waiting = new Map<PacketAccess, { readonly bytes: number; readonly until: Instant }>()
  private bytes = 0
  private timer: Timer | null = null
  private readonly warned = new Set<Loss>()
  private readonly queue: AnyQueue
  private readonly limits: Required<HoldLimits>
  private readonly tally: PacketTally

  constructor(queue: AnyQueue, limits: Required<HoldLimits>, tally: PacketTally) {
    this.queue = queue
    this.limits = limits
    this.tally = tally
  }

  get holderName(): string {
    return `${this.queue.stream.name}/${this.queue.info.name}`
  }

  get size(): number {
    return this.waiting.size
  }

  /** @param access - of a packet that has its message */
  add(access: PacketAccess): void {
    const { queue, limits, waiting } = this
    const { runtime } = queue.stream
    const { cursor } = access
    if (queue.removed) return this.discard(access, 'hold-removed')
    if (waiting.size >= limits.packets) return this.overflow(access, `it holds ${waiting.size} packets`)
    if (runtime.arena.isLow) return this.overflow(access, "the stack's memory is low", 'no-memory')
    // A device may have read a small packet into a block of 64 KiB.
    const isWasteful =
      cursor.size + HEADROOM_BYTES <= FRAME_BLOCK_BYTES && pinnedBytes(cursor.message!) > FRAME_BLOCK_BYTES
    if (isWasteful && !cursor.compact()) return this.tally.countDrop(cursor.dropped)
    const mp = cursor.message!
    const bytes = pinnedBytes(mp)
    if (this.bytes + bytes > limits.bytes) return this.overflow(access, `it holds ${this.bytes} bytes`)
    // The check for leaks leaves messages alone that built-in code holds.
    mp.at = this
    const until = after(runtime.clock.now(), milliseconds(limits.timeoutMs))
    waiting.set(access, { bytes, until })
    this.bytes += bytes
    this.tally.count('held')
    this.timer ??= runtime.timer(queue, now => this.expire(now))
    if (!this.timer.armed) runtime.timers.arm(this.timer, until)
  }

  /** Ends a packet's wait, and counts it if it was dropped. Does nothing if it no longer waits. */
  remove(access: PacketAccess): void {
    const entry = this.waiting.get(access)
    if (entry === undefined) return
    this.waiting.delete(access)
    this.bytes -= entry.bytes
    this.tally.countDrop(access.cursor.dropped)
    if (this.waiting.size === 0) this.queue.stream.runtime.timers.cancel(this.timer!)
  }

  /** Drops the packets of one direction, for an `M_FLUSH`. */
  flush(q: AnyQueue): void {
    for (const access of this.waiting.keys())
      if (access.owner!.queue === q) this.evict(access, 'hold-flushed')
  }

  /** Drops all packets. The counters may go with the instance, so the log has their number. */
  close(): void {
    let count = 0
    for (const access of this.waiting.keys()) if (this.evict(access, 'hold-removed')) count++
    if (count > 0)
      this.warn('hold-removed', `it was removed or replaced, with ${count} of them waiting for a verdict`)
  }

  private expire(now: Instant): void {
    for (const [access, { until }] of this.waiting) {
      if (until > now) return this.queue.stream.runtime.timers.arm(this.timer!, until)
      if (!this.evict(access, 'hold-timeout')) continue
      this.tally.report('hold-limit')
      const advice = 'Call accept() or drop() on each held packet, or raise holdLimits.timeoutMs'
      this.warn('hold-timeout', `no verdict came in ${this.limits.timeoutMs} ms. ${advice}`)
    }
  }

  private overflow(access: PacketAccess, reason: string, limit: PacketLimit = 'hold-limit'): void {
    this.tally.report(limit)
    this.discard(access, 'hold-full')
    this.warn('hold-full', `${reason}. Hold fewer packets, or change holdLimits`)
  }

  /** @returns false if the packet had lost its message before */
  private evict(access: PacketAccess, reason: Loss): boolean {
    const mp = access.cursor.message
    this.remove(access)
    if (mp !== null && access.owns(mp)) this.discard(access, reason)
    else access.abandon()
    return mp !== null
  }

  /**
   * Drops a packet, and lets its cursor read a copy outside the arena. The module's code does not expect the drop, and
   * must not fail when it reads the packet afterwards.
   */
  private discard(access: PacketAccess, reason: Loss): void {
    const { cursor } = access
    const framed = cursor.etherType >= 0
    const copy = copyRange(cursor, this.queue.stream.runtime.arena, 0, cursor.size)
    access.abandon()
    cursor.drop(reason)
    cursor.readBytes(copy, 0, copy.length, framed)
    this.tally.count(reason)
  }

  /** Logs the first loss of each kind. */
  private warn(reason: Loss, text: string): void {
    if (this.warned.has(reason)) return
    this.warned.add(reason)
    const line = `${this.holderName} drops held packets as ${reason}: ${text}`
    this.queue.stream.runtime.event('warn', 'module.hold-dropped', line)
  }
}
