/** One transfer over a connection that stays open. It ends when the sink confirms it with a byte. */

import type { BulkConnection } from '../services/iperf/bulk.ts'
import type { PersistentConnections, PersistentConnectionUser } from './persistent-connections.ts'
import type { FlowSender } from './sender.ts'
import { StreamSender } from './stream-sender.ts'

export class PersistentSender extends StreamSender implements PersistentConnectionUser {
  private readonly pool: PersistentConnections

  constructor(pool: PersistentConnections, ...rest: ConstructorParameters<typeof FlowSender>) {
    super(...rest)
    this.pool = pool
  }

  protected override open(): void {
    this.pool.acquire(this)
  }

  begin(connection: BulkConnection): void {
    this.use(connection)
    this.warmUpCounts = { bytes: 0, retransmits: connection.figures()?.retransmits ?? null }
    this.onConnected()
  }

  writable(): void {
    this.send()
  }

  finish(failure: string | null): void {
    this.end(failure === null, failure)
  }

  protected override releaseConnection(connection: BulkConnection, isComplete: boolean): void {
    this.pool.release(connection, isComplete)
  }
}
