/**
 * An alarm that is right to a few µs, where Node's timers count whole milliseconds. It sleeps on a timerfd.
 * Waking takes time, so it wakes that much earlier, and spins for what is left.
 */

import { towardsMedian } from '../base/running-median.ts'
import type { Clock, Instant } from '../base/time.ts'
import { DESC_WORDS, POLL_READABLE, type Shim } from '../host/shim.ts'

/** Longest time by which the alarm wakes early, and so the longest spin, in µs. */
const LEAD_US_MAX = 100
/** Shortest time between two rings, in µs: on a fast link, one ring serves several packets. */
const GAP_US = 50
/** The shortest scheduler slice, in µs. A thread that asks for it gets a busy CPU sooner, but no larger share. */
const SLICE_US = 100
const SLEEP_US_MAX = 60_000_000

/** Lets this thread run soon after it wakes. A kernel that cannot do that keeps its usual slice. */
export const shortenSlice = (shim: Shim): void => void shim.shortenSlice?.(SLICE_US)

export class PreciseAlarm {
  private readonly shim: Shim
  private readonly clock: Clock
  /** A port needs an arena, even if it moves no data. */
  private readonly arenaId: number
  private readonly onAlarm: () => void
  private readonly fd: number
  private port: number
  private at = Number.POSITIVE_INFINITY
  private firedAt = 0
  /** Estimate of the median time that waking takes, in µs. */
  lead: number
  private readonly leadMax: number
  /** Time spent spinning, in µs. */
  spunUs = 0
  private isLeading = false

  /** @param spins - false wakes at the deadline, and so a little late */
  constructor(shim: Shim, clock: Clock, ring: () => void, spins = true) {
    this.leadMax = spins ? LEAD_US_MAX : 0
    this.lead = this.leadMax / 4
    this.shim = shim
    this.clock = clock
    this.onAlarm = ring
    shortenSlice(shim)
    this.arenaId = shim.bindArena(new Uint8Array(new SharedArrayBuffer(1)))
    this.fd = shim.timerOpen()
    this.port = this.fd
    if (this.fd < 0) return
    this.port = shim.attach(this.fd, this.arenaId, new Int32Array(DESC_WORDS), new Float64Array(1), () =>
      this.wake(),
    )
    if (this.port < 0) shim.fdClose(this.fd)
    shim.pollStart(this.port, POLL_READABLE)
    shim.portRef(this.port, 0)
  }

  /** Rings at `due`, unless it is set to ring earlier. @returns false if the host has no descriptor left for it */
  set(due: Instant): boolean {
    const at = Math.max(due, this.firedAt + GAP_US)
    if (at >= this.at) return true
    if (this.port < 0) return false
    const now = this.clock.now()
    this.at = Math.min(at, now + SLEEP_US_MAX)
    // Between rings that follow each other closely, spinning would take the whole core.
    const lead = at - this.firedAt > GAP_US + LEAD_US_MAX ? this.lead : 0
    const sleep = Math.ceil(this.at - now - lead)
    this.isLeading = lead > 0 && sleep > 0
    this.shim.timerSet(this.fd, Math.max(1, sleep))
    return true
  }

  private wake(): void {
    const { shim, clock, at } = this
    let now = clock.now()
    if (this.isLeading) this.lead = towardsMedian(this.lead, this.lead + now - at, LEAD_US_MAX)
    if (now < at && at - now <= this.leadMax) this.spunUs += at - now
    while (now < at && at - now <= this.leadMax) now = clock.now()
    this.firedAt = now
    this.at = Number.POSITIVE_INFINITY
    this.onAlarm()
    // The descriptor stays readable until its timer is set again.
    if (this.at === Number.POSITIVE_INFINITY && this.port >= 0) shim.timerSet(this.fd, 0)
  }

  close(): void {
    this.shim.detach(this.port)
    this.shim.releaseArena(this.arenaId)
    this.port = -1
  }
}
