/**
 * One incarnation of a member, from its registration in the store until its renewals stop. It renews two leases. The
 * short "pulse" lease shows other members that this member is healthy. While the long "life" lease lasts, no other
 * member gets this member's work.
 */

import { anyAborted, delay } from '../../stack/base/delay.ts'
import { between } from '../../stack/base/time.ts'
import type { XdrBytes } from '../rpc/xdr/bytes.ts'
import type { StoreClient } from '../store/client/client.ts'
import { type LeaseTime, RenewedLease } from '../store/lease/lease.ts'
import { type Latency, UNKNOWN, updateLatency } from './health.ts'
import { type Presence, presenceXdr } from './member-types.ts'
import type { ClusterKeys } from './names.ts'
import { Pulse } from './pulse.ts'
import { createdAt, doIf, put, remove, unchanged, unleased } from './steps.ts'

/** Missed heartbeats until other members suspect a member. */
const PULSE_HEARTBEATS = 3
/** Missed heartbeats until a member drops out. */
export const TTL_HEARTBEATS = 9

export interface MemberSessionOptions {
  readonly store: StoreClient
  readonly time: LeaseTime
  readonly keys: ClusterKeys
  readonly xdr: XdrBytes
  readonly name: string
}

export class MemberSession {
  /** Larger for members that join later. */
  readonly incarnation: bigint
  readonly lease: RenewedLease
  /** Changes through this client are refused once this incarnation has dropped out. */
  readonly store: StoreClient
  private readonly options: MemberSessionOptions
  /** The presence that this member last reported. */
  presence: Presence
  /** Whether the latest attempt to publish {@link presence} has failed. The next heartbeat tries again. */
  private isUnpublished = false
  private latency: Latency = UNKNOWN
  private publishing: Promise<unknown> = Promise.resolve()

  private constructor(
    options: MemberSessionOptions,
    lease: RenewedLease,
    incarnation: bigint,
    presence: Presence,
  ) {
    this.options = options
    this.lease = lease
    this.incarnation = incarnation
    this.presence = presence
    this.store = options.store.under(lease.grant)
    lease.afterRenewal = () => {
      if (this.isUnpublished) void this.publish({}).catch(() => {})
    }
  }

  /** @returns null if the name is taken @throws StackError if the store does not answer */
  static async acquire(options: MemberSessionOptions, presence: Presence): Promise<MemberSession | null> {
    const { store, time, keys, xdr, name } = options
    const sentAt = time.clock.now()
    const grant = await store.grant({ ttlMs: presence.heartbeatMs * TTL_HEARTBEATS, savepoint: false })
    const lease = new RenewedLease(store, time, grant, sentAt, { everyMs: presence.heartbeatMs })
    try {
      const key = keys.here(name)
      const written = put(key, xdr.encode(presenceXdr, presence), grant.lease)
      const { revision, result } = await doIf(store.under(grant), [unchanged(key, 0n)], [written])
      if (result.succeeded) {
        const session = new MemberSession(options, lease, revision, presence)
        void session.runHeartbeats()
        return session
      }
      // A key that was overwritten without its lease would block the name forever.
      await doIf(store, [unleased(key)], [remove(key)])
    } catch (error) {
      await lease.release().catch(() => {})
      throw error
    }
    await lease.release().catch(() => {})
    return null
  }

  get signal(): AbortSignal {
    return this.lease.signal
  }

  /** Renews the short (pulse) lease until this incarnation ends, and reacquires the lease if it is lost. */
  private async runHeartbeats(): Promise<void> {
    const { time, keys, name, store } = this.options
    const { heartbeatMs } = this.presence
    while (!this.signal.aborted)
      try {
        const sentAt = time.clock.now()
        const grant = await store.grant({ ttlMs: heartbeatMs * PULSE_HEARTBEATS, savepoint: false })
        const elapsed = between(sentAt, time.clock.now())
        const pulse = new Pulse(this.options, grant, heartbeatMs, elapsed, us => this.measure(us))
        try {
          await doIf(this.store, [], [put(keys.heartbeat(name), new Uint8Array(0), grant.lease)])
          await anyAborted(pulse.signal, this.signal)
        } finally {
          void pulse.release().catch(() => {})
        }
      } catch {
        await delay(time, heartbeatMs)
      }
  }

  private measure(us: number): void {
    this.latency = updateLatency(this.latency, us, this.presence.heartbeatMs)
    const { reportedUs: latencyUs } = this.latency
    if (latencyUs !== this.presence.latencyUs) void this.publish({ latencyUs }).catch(() => {})
  }

  /** Updates this member's published presence. If this fails, the change is still made once the store answers. */
  publish(more: Partial<Presence>): Promise<void> {
    this.presence = { ...this.presence, ...more }
    this.isUnpublished = false
    const { keys, xdr, name } = this.options
    const published = this.publishing.then(async () => {
      const written = put(keys.here(name), xdr.encode(presenceXdr, this.presence), this.lease.grant.lease)
      await doIf(this.store, [createdAt(keys.here(name), this.incarnation)], [written])
    })
    this.publishing = published.catch(() => {
      this.isUnpublished = true
    })
    return published
  }

  /** Releases the seat, so that others can take over its work at once. Call it only after all its work has stopped. */
  async release(): Promise<void> {
    if (!this.signal.aborted) return this.lease.release()
    // Release the lease in the store anyway: it has expired by our clock, but perhaps not by the store's.
    await this.options.store.api.release(this.lease.grant)
  }
}
