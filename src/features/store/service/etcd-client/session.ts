/**
 * Numbers this program's changes, under a lease that lasts while the program runs. When the lease ends, etcd deletes
 * its record of those changes.
 */

import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { notDone } from '../../../../distributed/store/client/unanswered.ts'
import { RenewedLease } from '../../../../distributed/store/lease/lease.ts'
import type { Request } from '../../../../distributed/store/protocol/store-types.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'

const SESSION_MS = 60_000

export class EtcdSession {
  private readonly client: () => StoreClient
  private readonly runtime: Runtime
  private keptLease: Promise<RenewedLease> | null = null
  /** The lease of the latest session. */
  private lasts = 0n
  private next = 1
  /** Numbers of the changes not yet answered, in order. */
  private readonly open = new Set<number>()

  /** @param client - the client that owns the lease */
  constructor(client: () => StoreClient, runtime: Runtime) {
    this.client = client
    this.runtime = runtime
  }

  async numbered<T>(act: (request: Request) => Promise<T>): Promise<T> {
    const session = await this.lease()
    const number = this.next++
    this.open.add(number)
    try {
      const [settled = number] = this.open
      return await act({ session, number, settled })
    } finally {
      this.open.delete(number)
    }
  }

  async lease(): Promise<bigint> {
    this.keptLease ??= this.begin()
    return (await this.keptLease).grant.lease
  }

  private async begin(): Promise<RenewedLease> {
    const askedAt = this.runtime.clock.now()
    const client = this.client()
    try {
      const grant = await client.grant({ ttlMs: SESSION_MS, savepoint: false })
      const lease = new RenewedLease(client, this.runtime, grant, askedAt)
      lease.signal.addEventListener('abort', () => this.lost(grant.lease))
      this.lasts = grant.lease
      return lease
    } catch (error) {
      this.keptLease = null
      // The change that waits for the session was not sent.
      throw notDone(error)
    }
  }

  /** Marks the session as lost. The next change starts a new one. */
  lost(lease: bigint): void {
    if (this.lasts === lease) this.keptLease = null
  }

  /** Stops renewing the lease. */
  abandon(): void {
    void this.keptLease?.then(lease => lease.release()).catch(() => {})
  }

  async close(): Promise<void> {
    const lease = await this.keptLease?.catch(() => null)
    await lease?.release().catch(() => {})
  }
}
