/** Answers queries for changes: immediately if there are any, otherwise as soon as one occurs. */

import type { GrpcClient } from '../../../../distributed/grpc/client.ts'
import { GrpcError } from '../../../../distributed/grpc/status.ts'
import { make } from '../../../../distributed/protobuf/fields.ts'
import { refuseIf, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import type {
  ChangesRequest,
  ChangesTold,
  KeyValue,
} from '../../../../distributed/store/protocol/store-types.ts'
import { delay } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { kvMethods, rangeRequest } from '../etcd/messages/kv.ts'
import { ChangeBatch } from './change-batch.ts'
import { ChangesQuery, type ChangesRange, type Compacted } from './changes-query.ts'
import type { EtcdLink } from './link.ts'
import { etcdRefusal, isRetryable, reasonOf } from './refusals.ts'
import { holderKey, toEtcdRange } from './reserved.ts'
import { toKeyValue } from './results.ts'
import type { EtcdSession } from './session.ts'

/** Maximum time that a query waits, in ms. */
const WAIT_MS_MAX = 60_000
/** Maximum concurrent waiting queries. Each holds one etcd call open. */
const WAITING_MAX = 10_000
/** Delay before retrying a member, in ms. */
const RETRY_MS = 50
/**
 * Number of landmarks to wait for: extra watches on a known key, whose events show that earlier events have arrived. A
 * lagging watch catches up in the same round as the first landmark, and so before the second.
 */
const SENTINELS = 2

export class EtcdChanges {
  private readonly link: EtcdLink
  private readonly session: EtcdSession
  private waiting = 0

  /** @param session - provides a key whose history is known */
  constructor(link: EtcdLink, session: EtcdSession) {
    this.link = link
    this.session = session
  }

  /** @param signal - aborted when the caller no longer waits @throws StoreRefusal `compacted`, `too-many-wait` */
  async answer(
    { key, end, since, skip, waitMs }: ChangesRequest,
    signal: AbortSignal | null = null,
  ): Promise<ChangesTold> {
    const { clock } = this.link.host.runtime
    const range = toEtcdRange(key, end)
    const lateAt = after(clock.now(), milliseconds(Math.min(waitMs, WAIT_MS_MAX)))
    const next = since > 0n ? since : (await this.link.revision()) + 1n
    if (since === 0n && waitMs === 0) return { next, skip: 0, revisions: [] }
    refuseIf(this.waiting >= WAITING_MAX, 'too-many-wait')
    this.waiting++
    const found = await this.find({ ...range, since: next, skip }, lateAt, signal).finally(() => {
      this.waiting--
    })
    if ('compacted' in found) throw new StoreRefusal(`compacted ${found.compacted}`)
    return found
  }

  /** Returns the revision before which history is compacted; 0 if none is. */
  async compacted(): Promise<bigint> {
    const key = holderKey(await this.session.lease())
    const range = { key, rangeEnd: '', since: 1n, skip: 0 }
    const found = await this.find(range, this.link.host.runtime.clock.now())
    return 'compacted' in found ? found.compacted : 0n
  }

  /** Asks until a member answers. @throws StackError as `EtcdLink.request` */
  private async find(
    range: ChangesRange,
    lateAt: Instant,
    signal: AbortSignal | null = null,
  ): Promise<ChangesTold | Compacted> {
    for (;;)
      try {
        const client = await this.link.client()
        const found = await this.query(client, range, lateAt, signal)
        if (!(found instanceof ChangeBatch)) return found
        return await found.toReply((key, revision) => this.readAtRevision(client, key, revision))
      } catch (error) {
        if (error instanceof GrpcError && !isRetryable(error)) throw etcdRefusal(error)
        if (!(error instanceof GrpcError || error instanceof StackError) || this.link.isClosed) throw error
        await delay(this.link.host.runtime, RETRY_MS)
        // Throws if the whole cluster stays unreachable.
        await this.link.revision()
      }
  }

  private async query(
    client: GrpcClient,
    range: ChangesRange,
    lateAt: Instant,
    signal: AbortSignal | null,
  ): Promise<ChangeBatch | ChangesTold | Compacted> {
    const { timers } = this.link.host.runtime
    const query = new ChangesQuery(this.link, client, range)
    const { promise: late, resolve } = Promise.withResolvers<null>()
    const stop = (): void => resolve(null)
    const timer = new Timer(stop)
    timers.arm(timer, lateAt)
    signal?.addEventListener('abort', stop)
    try {
      const found = await Promise.race([query.result, late])
      return found ?? (await Promise.race([query.result, this.confirmUnchanged(client, query, range.since)]))
    } finally {
      timers.cancel(timer)
      signal?.removeEventListener('abort', stop)
      query.end()
    }
  }

  private async readAtRevision(client: GrpcClient, key: string, revision: bigint): Promise<KeyValue | null> {
    try {
      const { kvs } = await this.link.once(client, kvMethods.range, make(rangeRequest, { key, revision }))
      return kvs[0] === undefined ? null : toKeyValue(kvs[0])
    } catch (error) {
      if (error instanceof GrpcError && reasonOf(error) === 'compacted') return null
      throw error
    }
  }

  /** Confirms that nothing has changed up to the current revision. */
  private async confirmUnchanged(
    client: GrpcClient,
    query: ChangesQuery,
    since: bigint,
  ): Promise<ChangesTold> {
    const lease = await this.session.lease()
    const request = make(rangeRequest, { key: holderKey(lease) })
    const { header, kvs } = await this.link.once(client, kvMethods.range, request)
    const revision = header?.revision ?? 0n
    if (kvs.length === 0) {
      this.session.markLost(lease)
      throw new GrpcError('UNAVAILABLE', 'the session with etcd has ended')
    }
    for (let i = 0; i < SENTINELS; i++) await query.barrier(kvs[0]!)
    return { next: revision >= since ? revision + 1n : since, skip: 0, revisions: [] }
  }
}
