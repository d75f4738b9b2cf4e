/**
 * A member's heartbeats, which renew the short lease that shows others that it is healthy. That lease gives no right, so
 * only the store decides when it has ended. A heartbeat does not wait for the answer to the one before: they reach the
 * store at the same intervals however long the round trip is.
 */
import { after, between, type Duration, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { StoreClient } from '../store/client/client.ts'
import type { LeaseTime } from '../store/lease/lease.ts'
import type { Grant } from '../store/protocol/store-types.ts'

/** Unanswered heartbeats beyond those of one round trip. Then they pause, so a member without replies sends nothing. */
const OVERDUE_MAX = 2

export class Pulse {
  private readonly store: StoreClient
  private readonly time: LeaseTime
  private readonly grant: Grant
  private readonly heartbeat: Duration
  private readonly onReply: (took: Duration) => void
  private readonly controller = new AbortController()
  private readonly timer = new Timer(() => void this.beat())
  private unanswered = 0
  private roundTrip: number

  /**
   * @param grantLatency - the first measure of the round trip
   * @param onReply - called with each heartbeat's latency, measured from when it was due. So it reflects a slow machine
   * as well as a slow network
   */
  constructor(
    { store, time }: { readonly store: StoreClient; readonly time: LeaseTime },
    grant: Grant,
    heartbeatMs: number,
    grantLatency: Duration,
    onReply: (took: Duration) => void,
  ) {
    this.store = store
    this.time = time
    this.grant = grant
    this.heartbeat = milliseconds(heartbeatMs)
    this.roundTrip = grantLatency
    this.onReply = onReply
    time.timers.arm(
      this.timer,
      after(time.clock.now(), Math.max(0, this.heartbeat - grantLatency) as Duration),
    )
  }

  /** Aborted when the store has ended the lease. */
  get signal(): AbortSignal {
    return this.controller.signal
  }

  private async beat(): Promise<void> {
    const { clock, timers } = this.time
    const dueAt = this.timer.at
    const sentAt = clock.now()
    timers.arm(this.timer, after(sentAt, this.heartbeat))
    if (this.unanswered >= OVERDUE_MAX + Math.floor(this.roundTrip / this.heartbeat)) return
    this.unanswered++
    const isRenewed = await this.renew()
    this.unanswered--
    if (isRenewed === null || this.signal.aborted) return
    if (!isRenewed) return this.stop()
    this.roundTrip = between(sentAt, clock.now())
    this.onReply(between(dueAt, clock.now()))
  }

  /** @returns null if the store could not be asked */
  private async renew(): Promise<boolean | null> {
    try {
      return (await this.store.api.renew(this.grant)) > 0
    } catch {
      return null
    }
  }

  private stop(): void {
    this.time.timers.cancel(this.timer)
    this.controller.abort()
  }

  async release(): Promise<void> {
    if (this.signal.aborted) return
    this.stop()
    await this.store.api.release(this.grant)
  }
}
