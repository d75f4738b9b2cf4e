/** Leases by their number alone, for interfaces without cookies: any client that knows the number holds the lease. */

import type { LeaseSeen } from '../protocol/store-types.ts'
import type { LeaseTable } from '../state/leases.ts'
import type { LeaseClock } from './lease-clock.ts'

/** The facts about a lease that are in the log, and so known to every member. */
export interface LeaseLogged {
  readonly ttlMs: number
  /** That end with it. */
  readonly keys: ReadonlySet<string>
}

export interface LeaseTimed extends LeaseLogged {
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

  /** Without the sessions of this store's own clients. */
  get ids(): bigint[] {
    return this.leases.plain
  }

  /** @returns null if there is none */
  logged(lease: bigint): LeaseLogged | null {
    const found = this.leases.get(lease)
    return found && { ttlMs: found.grant.ttlMs, keys: found.keys ?? NONE }
  }

  /** @returns null if it has ended */
  look(lease: bigint): LeaseTimed | null {
    const logged = this.logged(lease)
    return logged === null || !this.clock.isRunning(lease)
      ? null
      : { ...logged, leftMs: this.clock.leftMs(lease) }
  }

  /** Gives it its whole time again. @returns that time, in milliseconds; null if it has ended */
  renew(lease: bigint): number | null {
    return this.clock.renew(lease)
  }
}

/** A store, as far as it is needed here. */
interface LeaseKeeper {
  readonly revision: bigint
  readonly isCertain: boolean
  readonly leasesById: LeasesById
  confirm(): Promise<void> | null
}

/** How long a lease lasts, for another member; 0 milliseconds if it has ended. @throws StoreRefusal `leader-lost` */
export async function leaseTime(
  store: LeaseKeeper,
  lease: bigint,
  renews: boolean,
): Promise<Omit<LeaseSeen, 'refusal'>> {
  // A leader that was replaced, and does not know it, would let two have a lease.
  if (!store.isCertain) await store.confirm()
  if (renews) store.leasesById.renew(lease)
  const { ttlMs = 0, leftMs = 0 } = store.leasesById.look(lease) ?? {}
  return { ttlMs, leftMs, revision: store.revision }
}
