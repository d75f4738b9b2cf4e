/** One transfer over a connection that stays open. It ends when the sink confirms it with a byte. */

import type { BulkConnection } from '../services/iperf/bulk.ts'
import type { PersistentConnections, PersistentConnectionUser } from './persistent-connections.ts'
import type { FlowSender } from './sender.ts'
import { StreamSender } from './stream-sender.ts'

export class PersistentSender extends StreamSender implements PersistentConnectionUser {
  private readonly kept: PersistentConnections

  constructor(kept: PersistentConnections, ...rest: ConstructorParameters<typeof FlowSender>) {
    super(...rest)
    this.kept = kept
  }

  protected override open(): void {
    this.kept.take(this)
  }

  begin(connection: BulkConnection): void {
    this.use(connection)
    this.before = { bytes: 0, retransmits: connection.figures()?.retransmits ?? null }
    this.connected()
  }

  writable(): void {
    this.send()
  }

  finish(failure: string | null): void {
    this.end(failure === null, failure)
  }

  protected override letGo(connection: BulkConnection, isWhole: boolean): void {
    this.kept.release(connection, isWhole)
  }
}
