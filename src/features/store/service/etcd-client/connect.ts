/** Uses an etcd cluster as a store, through the same client as Putnext's own store. */

import { make } from '../../../../distributed/protobuf/fields.ts'
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { abortable, type WithSignal } from '../../../../distributed/store/client/abortable.ts'
import { checkOptions } from '../../../../distributed/store/client/arguments.ts'
import { type StoreApi, StoreClient } from '../../../../distributed/store/client/client.ts'
import { ETCD_STORE } from '../../../../distributed/store/client/status.ts'
import { isUnavailable } from '../../../../distributed/store/client/unavailable.ts'
import { parseTurnQuery } from '../../../../distributed/store/protocol/queue.ts'
import {
  type RefusalReason,
  refusalOr,
  StoreRefusal,
} from '../../../../distributed/store/protocol/refusal.ts'
import {
  type Change,
  type ChangesReply,
  type ChangesRequest,
  type GrantReply,
  type GrantRequest,
  type Holder,
  type SavepointsSeen,
  type StoreStatus,
  savepointsSeenXdr,
  type TxnReply,
  type UndoCounts,
  undoCountsXdr,
} from '../../../../distributed/store/protocol/store-types.ts'
import { backoff, delay } from '../../../../stack/base/delay.ts'
import { milliseconds, requireTime } from '../../../../stack/base/time.ts'
import { compactionRequest, kvMethods, rangeRequest } from '../etcd/messages/kv.ts'
import { savepointsMethod } from '../etcd/messages/savepoints.ts'
import { EtcdChanges } from './changes.ts'
import { parseEtcdEndpoints } from './endpoints.ts'
import { EtcdLeases } from './leases.ts'
import { EtcdLink } from './link.ts'
import { EtcdQueues } from './queues.ts'
import { etcdRefusal } from './refusals.ts'
import { toEtcdRange } from './reserved.ts'
import { EtcdSession } from './session.ts'
import { Transactions } from './transactions.ts'

export interface EtcdConnectOptions {
  /** Gives up connecting. It has no effect on later calls. */
  readonly signal?: AbortSignal | undefined
  /** Maximum time to keep retrying a change, in ms. Default: 30 seconds. */
  readonly timeoutMs?: number
}

const TIMEOUT_MS = 30_000
/** Longest pause between attempts of a transaction, in ms. */
const PAUSE_MS_MAX = 256

/**
 * Connects to an etcd cluster, version 3.4 or later: with TLS if the stack has `trust`, and without a password.
 * @param url - the members' client endpoints: `etcd://10.0.0.5:2379,10.0.0.6:2379`
 * @throws StackError `ERR_BAD_ARGUMENT`; RpcError if no member answers in time
 */
export async function connectEtcd(
  host: SocketHost,
  url: string,
  options: EtcdConnectOptions = {},
): Promise<StoreClient> {
  checkOptions('connectEtcd()', options, ['timeoutMs', 'signal'])
  const { timeoutMs = TIMEOUT_MS } = options
  requireTime('connectEtcd(): timeoutMs', timeoutMs, 'ms')
  const api = new EtcdApi(host, url, timeoutMs)
  try {
    await abortable(options.signal, false, () => api.link.revision())
  } catch (error) {
    api.link.close()
    throw error
  }
  return api.client
}

const COMPACTED = 'compacted' satisfies RefusalReason
const STORES = 'etcd-stores' satisfies RefusalReason

/** The store API on top of an etcd cluster. It connects on first use. */
export class EtcdApi implements StoreApi {
  readonly link: EtcdLink
  readonly client: StoreClient
  readonly leases: EtcdLeases
  private readonly session: EtcdSession
  private readonly transactions: Transactions
  private readonly queues: EtcdQueues
  private readonly watches: EtcdChanges
  readonly isAway = isUnavailable

  /** @throws StackError `ERR_BAD_ARGUMENT` */
  constructor(host: SocketHost, url: string, timeoutMs = TIMEOUT_MS) {
    const { runtime } = host
    this.link = new EtcdLink(host, parseEtcdEndpoints(url), milliseconds(timeoutMs))
    this.client = new StoreClient(this)
    this.session = new EtcdSession(() => this.client, runtime)
    this.transactions = new Transactions(this.link, this.session)
    this.leases = new EtcdLeases(this.link, this.transactions, runtime.identity)
    this.queues = new EtcdQueues(this.link, this.transactions)
    this.watches = new EtcdChanges(this.link, this.session)
  }

  async txn(change: Change): Promise<TxnReply> {
    const requester = change.holder === null ? parseTurnQuery(change.txn) : null
    const done = await this.refusalOr(() =>
      requester === null ? this.transactions.execute(change) : this.queues.answer(requester),
    )
    return typeof done === 'string' ? { isDone: false, refusal: done } : { isDone: true, done }
  }

  async grant(request: GrantRequest): Promise<GrantReply> {
    const grant = await refusalOr(() => this.leases.grant(request))
    return typeof grant === 'string' ? { isGranted: false, refusal: grant } : { isGranted: true, grant }
  }

  /** Adds the compacted revision to a compaction refusal, since etcd's error does not include it. */
  private async refusalOr<T>(action: () => Promise<T>): Promise<T | string> {
    const outcome = await refusalOr(action)
    return outcome === COMPACTED ? `${COMPACTED} ${await this.watches.compacted()}` : outcome
  }

  renew(holder: Holder): Promise<number> {
    return this.leases.renew(holder)
  }

  async release(holder: Holder): Promise<string> {
    return (await refusalOr(() => this.leases.release(holder))) ?? ''
  }

  /** Revokes a lease that its holder has not released. */
  async revoke(lease: bigint): Promise<string> {
    return (await refusalOr(() => this.leases.revoke(lease))) ?? ''
  }

  async compact(revision: bigint): Promise<string> {
    const compact = async (): Promise<void> => {
      const reply = await this.link.request(kvMethods.compact, () => make(compactionRequest, { revision }))
      if (reply.isDone) return
      const refusal = etcdRefusal(reply.error)
      // A repeated compaction is refused if the first was done.
      if (!(reply.mayHaveRun && refusal instanceof StoreRefusal && refusal.reason === COMPACTED))
        throw refusal
    }
    return (await this.refusalOr(compact)) ?? ''
  }

  async changes(
    request: WithSignal<ChangesRequest>,
    signal: AbortSignal | null = request.signal ?? null,
  ): Promise<ChangesReply> {
    const reported = await refusalOr(async () =>
      this.watches.answer(await this.queues.limitWait(request), signal),
    )
    return typeof reported === 'string'
      ? { isTold: false, refusal: reported }
      : { isTold: true, told: reported }
  }

  async status(): Promise<StoreStatus> {
    const everything = make(rangeRequest, { ...toEtcdRange('', '\0'), countOnly: true })
    const { header, count } = await this.link.call(kvMethods.range, everything)
    const { clusterId = 0n, revision = 0n } = header ?? {}
    return {
      cluster: BigInt.asIntN(64, clusterId),
      name: ETCD_STORE,
      revision,
      keys: count,
      compacted: await this.watches.compacted(),
      leases: BigInt(await this.leases.count()),
    }
  }

  async savepoints(known: UndoCounts): Promise<SavepointsSeen> {
    const xdr = new XdrBytes()
    const reply = await this.link.request(savepointsMethod, () => ({ xdr: xdr.encode(undoCountsXdr, known) }))
    if (reply.isDone) return xdr.decode(savepointsSeenXdr, reply.answer.xdr)
    if (reply.error.status !== 'UNIMPLEMENTED') throw etcdRefusal(reply.error)
    // Only a store of Putnext has savepoints. Revision 0 stands for the present.
    return { refusal: '', revision: 0n, savepoints: [], more: false }
  }

  async together(): Promise<TxnReply> {
    return { isDone: false, refusal: STORES }
  }

  async among(): Promise<string> {
    return STORES
  }

  pause(attempt: number): Promise<void> {
    const { runtime } = this.link.host
    return delay(runtime, 1 + runtime.random.below(backoff(1, PAUSE_MS_MAX, attempt)))
  }

  async close(): Promise<void> {
    await this.session.close()
    this.link.close()
  }

  /** Disconnects immediately and lets the session expire. */
  abandon(): void {
    this.link.close()
    this.session.abandon()
  }
}
