/** When leases expire, solely by the clock of the member that manages them. */
import { after, type Clock, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer, type Timers } from '../../../stack/base/timers.ts'
import type { Grant } from '../protocol/store-types.ts'

/** Delay before retrying to expire a lease when the disk was too busy, in ms. */
const RETRY_MS = 1_000

interface Entry {
  readonly timer: Timer
  readonly ttlMs: number
  deadline: Instant
  /** The last deadline that a displaced holder can know of. */
  holderDeadline?: Instant
  /** Address and port of the client that last asked for the lease. */
  holder: string | undefined
}

export class LeaseClock {
  private readonly entries = new Map<bigint, Entry>()
  private readonly clock: Clock
  private readonly timers: Timers
  private readonly onExpired: (lease: bigint) => Promise<void>

  /** @param onExpired - ends a lease that was not renewed; called again if it fails, until {@link stop} */
  constructor(clock: Clock, timers: Timers, onExpired: (lease: bigint) => Promise<void>) {
    this.clock = clock
    this.timers = timers
    this.onExpired = onExpired
  }

  /** Starts a lease's TTL now. After a restart, every lease gets its full TTL again. */
  start({ lease, ttlMs }: Grant): void {
    const deadline = after(this.clock.now(), milliseconds(ttlMs))
    const entry = {
      deadline,
      ttlMs,
      holder: undefined,
      timer: new Timer(now => this.expireIfDue(lease, now)),
    }
    this.entries.set(lease, entry)
    this.timers.arm(entry.timer, deadline)
  }

  /** Expires a lease or re-arms its timer. A renewal only updates the deadline, not the timer. */
  private expireIfDue(lease: bigint, now: Instant): void {
    const entry = this.entries.get(lease)!
    if (entry.deadline > now) this.timers.arm(entry.timer, entry.deadline)
    else this.onExpired(lease).catch(() => this.retry(entry, lease))
  }

  private retry(entry: Entry, lease: bigint): void {
    const at = after(this.clock.now(), milliseconds(RETRY_MS))
    if (this.entries.get(lease) === entry) this.timers.arm(entry.timer, at)
  }

  /** @returns false if the lease has expired, even if the log does not say so yet */
  isRunning(lease: bigint): boolean {
    const entry = this.entries.get(lease)
    return entry !== undefined && entry.deadline > this.clock.now()
  }

  /** Time until the lease ends, unless it is renewed. */
  leftMs(lease: bigint): number {
    const { deadline } = this.entries.get(lease) ?? {}
    return deadline === undefined ? 0 : Math.max(0, Math.round((deadline - this.clock.now()) / 1_000))
  }

  /** Restarts a lease's TTL. @returns the TTL; null if the lease has expired */
  renew(lease: bigint): number | null {
    const entry = this.entries.get(lease)
    const now = this.clock.now()
    if (entry === undefined || entry.deadline <= now) return null
    entry.deadline = after(now, milliseconds(entry.ttlMs))
    return entry.ttlMs
  }

  /** For a lease whose holder can no longer renew it: whether the deadline that it had at the first call has passed. */
  hasOutlivedHolder(lease: bigint): boolean {
    const entry = this.entries.get(lease)
    if (entry === undefined) return false
    entry.holderDeadline ??= entry.deadline
    return entry.holderDeadline <= this.clock.now()
  }

  noteHolder(lease: bigint, peer: string | undefined): void {
    const entry = this.entries.get(lease)
    if (entry !== undefined) entry.holder = peer
  }

  holderOf(lease: bigint): string | undefined {
    return this.entries.get(lease)?.holder
  }

  stop(lease: bigint): void {
    const entry = this.entries.get(lease)
    if (entry !== undefined) this.timers.cancel(entry.timer)
    this.entries.delete(lease)
  }

  stopAll(): void {
    for (const lease of [...this.entries.keys()]) this.stop(lease)
  }
}
