/**
 * Numbers this program's changes, under a lease that lasts while the program runs. When the lease ends, etcd deletes
 * its record of those changes.
 */

import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { asNotRun } from '../../../../distributed/store/client/unanswered.ts'
import { RenewedLease } from '../../../../distributed/store/lease/lease.ts'
import type { Request } from '../../../../distributed/store/protocol/store-types.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'

const SESSION_MS = 60_000

export class EtcdSession {
  private readonly client: () => StoreClient
  private readonly runtime: Runtime
  private renewedLease: Promise<RenewedLease> | null = null
  /** The lease of the latest session. */
  private latestLease = 0n
  private next = 1
  /** Numbers of the changes not yet answered, in order. */
  private readonly open = new Set<number>()

  /** @param client - the client that owns the lease */
  constructor(client: () => StoreClient, runtime: Runtime) {
    this.client = client
    this.runtime = runtime
  }

  async withRequestId<T>(action: (request: Request) => Promise<T>): Promise<T> {
    const session = await this.lease()
    const number = this.next++
    this.open.add(number)
    try {
      const [settled = number] = this.open
      return await action({ session, number, settled })
    } finally {
      this.open.delete(number)
    }
  }

  async lease(): Promise<bigint> {
    this.renewedLease ??= this.begin()
    return (await this.renewedLease).grant.lease
  }

  private async begin(): Promise<RenewedLease> {
    const requestedAt = this.runtime.clock.now()
    const client = this.client()
    try {
      const grant = await client.grant({ ttlMs: SESSION_MS, savepoint: false })
      const lease = new RenewedLease(client, this.runtime, grant, requestedAt)
      lease.signal.addEventListener('abort', () => this.markLost(grant.lease))
      this.latestLease = grant.lease
      return lease
    } catch (error) {
      this.renewedLease = null
      // The change that waits for the session was not sent.
      throw asNotRun(error)
    }
  }

  /** Marks the session as lost. The next change starts a new one. */
  markLost(lease: bigint): void {
    if (this.latestLease === lease) this.renewedLease = null
  }

  /** Stops renewing the lease. */
  abandon(): void {
    void this.renewedLease?.then(lease => lease.release()).catch(() => {})
  }

  async close(): Promise<void> {
    const lease = await this.renewedLease?.catch(() => null)
    await lease?.release().catch(() => {})
  }
}
