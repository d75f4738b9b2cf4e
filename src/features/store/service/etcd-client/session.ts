/**
 * Numbers this program's changes, under a lease that lasts while the program runs. When the lease ends, etcd deletes
 * its record of those changes.
 */

import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { notDone } from '../../../../distributed/store/client/unanswered.ts'
import { KeptLease } from '../../../../distributed/store/lease/lease.ts'
import type { Request } from '../../../../distributed/store/protocol/store-types.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'

const SESSION_MS = 60_000

export class EtcdSession {
  private readonly client: () => StoreClient
  private readonly runtime: Runtime
  private kept: Promise<KeptLease> | null = null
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
    this.kept ??= this.begin()
    return (await this.kept).grant.lease
  }

  private async begin(): Promise<KeptLease> {
    const askedAt = this.runtime.clock.now()
    const client = this.client()
    try {
      const grant = await client.grant({ ttlMs: SESSION_MS, savepoint: false })
      const kept = new KeptLease(client, this.runtime, grant, askedAt)
      kept.signal.addEventListener('abort', () => this.lost(grant.lease))
      this.lasts = grant.lease
      return kept
    } catch (error) {
      this.kept = null
      // The change that waits for the session was not sent.
      throw notDone(error)
    }
  }

  /** Marks the session as lost. The next change starts a new one. */
  lost(lease: bigint): void {
    if (this.lasts === lease) this.kept = null
  }

  /** Stops renewing the lease. */
  abandon(): void {
    void this.kept?.then(kept => kept.release()).catch(() => {})
  }

  async close(): Promise<void> {
    const kept = await this.kept?.catch(() => null)
    await kept?.release().catch(() => {})
  }
}
