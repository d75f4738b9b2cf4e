/**
 * Leases by number alone, for interfaces that carry no cookie (a lease's secret): any client that knows the number
 * holds the lease.
 */

import type { Mark } from '../../../stack/base/mark.ts'
import { peerAddress } from '../../rpc/peer-address.ts'
import { endedMark } from '../lease/marks.ts'
import type { LeaseReply } from '../protocol/store-types.ts'
import type { LeaseTable } from '../state/leases.ts'
import type { LeaseClock } from './lease-clock.ts'

/** The facts about a lease that are in the log, and so known to every member. */
export interface LoggedLease {
  readonly ttlMs: number
  /** Keys attached to the lease. */
  readonly keys: ReadonlySet<string>
}

export interface TimedLease extends LoggedLease {
  /** Time until the lease ends, unless it is renewed. */
  readonly leftMs: number
}

const NONE: ReadonlySet<string> = new Set()

export class LeasesById {
  private readonly leases: LeaseTable
  private readonly clock: LeaseClock

  constructor(leases: LeaseTable, clock: LeaseClock) {
    this.leases = leases
    this.clock = clock
  }

  /** The IDs of all leases, except the sessions of this store's own clients. */
  get ids(): bigint[] {
    return this.leases.nonSessionIds
  }

  /** @returns null if there is no such lease */
  logged(lease: bigint): LoggedLease | null {
    const found = this.leases.get(lease)
    return found && { ttlMs: found.grant.ttlMs, keys: found.keys ?? NONE }
  }

  /** @returns null if the lease has ended */
  timeToLive(lease: bigint): TimedLease | null {
    const logged = this.logged(lease)
    return logged === null || !this.clock.isRunning(lease)
      ? null
      : { ...logged, leftMs: this.clock.leftMs(lease) }
  }

  /** The mark for a lease that ends now. */
  endMark(lease: bigint, isReleased: boolean): Mark {
    const cause = isReleased ? 'released' : this.clock.isRunning(lease) ? 'broken' : 'expired'
    const mark = endedMark(lease, this.logged(lease), cause)
    const holder = this.clock.holderOf(lease)
    return cause === 'expired' && holder?.includes(':') ? { ...mark, misses: peerAddress(holder) } : mark
  }

  /** Notes the client whose silence an expiry would mean. */
  noteHolder(lease: bigint, peer: string | undefined): void {
    this.clock.noteHolder(lease, peer)
  }

  /**
   * Restarts a lease's TTL. A displaced entry looks like a lock that an etcd session has unlocked, so its lease goes on,
   * but the renewal does not extend its place in the queue. A lease with a savepoint is no such session, and must end.
   * @returns the TTL in ms; null if the lease has ended
   */
  renew(lease: bigint): number | null {
    const { leases } = this
    if (leases.queues.displacedOf(lease) !== null) {
      if (leases.hasSavepoint(lease)) return null
      if (this.clock.hasOutlivedHolder(lease)) leases.queues.vacate(lease)
    }
    return this.clock.renew(lease)
  }
}

/** The part of a store that is needed here. */
interface LeaseStore {
  readonly revision: bigint
  readonly isCertain: boolean
  readonly leasesById: LeasesById
  confirm(): Promise<void> | null
}

/** Returns a lease's remaining time for another member; 0 ms if it has ended. @throws StoreRefusal `leader-lost` */
export async function leaseTime(
  store: LeaseStore,
  lease: bigint,
  renews: boolean,
): Promise<Omit<LeaseReply, 'refusal'>> {
  // Confirm leadership first: a leader that was replaced without knowing it could give a lease two holders.
  if (!store.isCertain) await store.confirm()
  if (renews) store.leasesById.renew(lease)
  const { ttlMs = 0, leftMs = 0 } = store.leasesById.timeToLive(lease) ?? {}
  return { ttlMs, leftMs, revision: store.revision }
}
