/** The figures of one flow's datagrams, as they arrive. Pure. */

import type { ReceivedFlow } from './orders.ts'

/** A duplicate is recognised while it is at most this many datagrams behind the newest. A power of two. */
const WINDOW = 4_096
/** Delays keep four significant digits, which bounds their table. */
const DIGITS_LIMIT = 10_000
/** RFC 3550 §6.4.1. */
const JITTER_GAIN = 1 / 16

export class ArrivalMeter {
  private readonly id: number
  private readonly seen = new Uint8Array(WINDOW / 8)
  private readonly delays = new Map<number, number>()
  private newest = 0
  private count = 0
  private bytes = 0
  private readonly firstUs: number
  private fromUs = 0
  private firstDelayUs = 0
  /** The bytes that count in the run's total. */
  totalBytes = 0
  private lastUs = 0
  private lastDelayUs = 0
  private delaySumUs = 0
  private jitterUs = 0

  constructor(id: number, firstUs: number) {
    this.id = id
    this.firstUs = firstUs
  }

  /** @param number - counts the flow's datagrams in 32 bits @returns false for a duplicate */
  isNew(number: number): boolean {
    const { seen } = this
    const ahead = (number - this.newest) | 0
    if (ahead <= -WINDOW) return true
    for (let i = Math.max(1, ahead - WINDOW + 1); i <= ahead; i++) {
      const slot = (this.newest + i) & (WINDOW - 1)
      seen[slot >> 3]! &= ~(1 << (slot & 7))
    }
    if (ahead > 0) this.newest = number | 0
    const slot = number & (WINDOW - 1)
    const bit = 1 << (slot & 7)
    if ((seen[slot >> 3]! & bit) !== 0) return false
    seen[slot >> 3]! |= bit
    return true
  }

  add(bytes: number, delayUs: number, nowUs: number): void {
    if (this.count++ === 0) {
      this.fromUs = nowUs
      this.firstDelayUs = delayUs
    } else this.jitterUs += (Math.abs(delayUs - this.lastDelayUs) - this.jitterUs) * JITTER_GAIN
    this.bytes += bytes
    this.lastUs = nowUs
    this.lastDelayUs = delayUs
    this.delaySumUs += delayUs
    let scale = 1
    while (delayUs >= DIGITS_LIMIT * scale) scale *= 10
    const rounded = Math.round(delayUs / scale) * scale
    this.delays.set(rounded, (this.delays.get(rounded) ?? 0) + 1)
  }

  /** @returns null if no datagram counted */
  get record(): ReceivedFlow | null {
    const { id, firstUs, lastUs, fromUs, bytes, totalBytes, count, jitterUs, delaySumUs } = this
    if (count === 0) return null
    const stretchUs = Math.max(0, this.lastDelayUs - this.firstDelayUs)
    const datagrams = { count, jitterUs, delaySumUs, stretchUs, delays: [...this.delays] }
    return { id, firstUs, lastUs, fromUs, toUs: lastUs, bytes, totalBytes, datagrams }
  }
}
