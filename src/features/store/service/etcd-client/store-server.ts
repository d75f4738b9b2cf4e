/**
 * Serves an etcd cluster as the store of a node: clients of that store need no knowledge of etcd.
 *
 * The node starts even if no member of etcd answers, and uses only the cluster that answered first. A lease, or a change
 * without effect, can take a revision.
 */

import { within } from '../../../../distributed/base/serial-task.ts'
import { RpcServer, type SocketHost } from '../../../../distributed/rpc/index.ts'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { decodeChangeBatch } from '../../../../distributed/store/protocol/change-batch.ts'
import { CENTRE_KEYS_RULE, STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { type RefusalReason, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import {
  type Change,
  type ChangesReply,
  type ChangesRequest,
  type GrantReply,
  type GrantRequest,
  type Holder,
  type LeaseSummary,
  type LeasesReply,
  MemberStage,
  type MembersReply,
  Outcome,
  type SavepointsSeen,
  type StoreStatus,
  type StoreV1Service,
  storeV1Service,
  TXN_ID_BYTES,
  type TxnReply,
  type UndoCounts,
} from '../../../../distributed/store/protocol/store-types.ts'
import { weightOfResult } from '../../../../distributed/store/protocol/weight.ts'
import { isReadOnly } from '../../../../distributed/store/state/execute.ts'
import { AuthTable } from '../../../../distributed/store/users/auth-table.ts'
import { CENTRE_MARK, hasCentreKeys } from '../../../../distributed/store/users/centre-keys.ts'
import { Permit } from '../../../../distributed/store/users/permit.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { CallerGate, NODE_FILE } from '../../../../stack/socket/caller-gate.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import { EtcdApi } from './connect.ts'
import { EtcdHealth } from './etcd-health.ts'

/**
 * Time in ms after which a client gets the answer that etcd is unavailable. A command cannot repeat its change, so this
 * outlasts an election of several rounds, and ends before the command's own 10 seconds.
 */
const TIMEOUT_MS = 8_500
/** Longest time that a new connection's check waits for the first answer of etcd, in ms. A later answer is kept. */
const IDENTITY_MS = 1_000
/** Most concurrent calls, of all clients and of one. Calls that wait for changes are not counted. */
const CALLS_MAX = 4_096
const CLIENT_CALLS_MAX = 1_024

/** Most bytes in the answer to a read: an RPC message holds 4 MiB. */
const ANSWER_BYTES_MAX = 3 * 1024 * 1024

/** The cluster name that an etcd-backed store reports. No member of Putnext's own store has this name. */
export const ETCD_CLUSTER = 'a cluster of etcd'

const TOO_LONG = 'answer-too-long' satisfies RefusalReason
const LOST = 'answer-lost' satisfies RefusalReason
const STORES = 'etcd-stores' satisfies RefusalReason
const MEMBERS = 'etcd-members' satisfies RefusalReason
const UNAVAILABLE = 'etcd-away' satisfies RefusalReason
const CENTRE_KEYS = 'centre-keys' satisfies RefusalReason

/** Permits all but a centre's keys. */
const RESTRICTED_PERMIT = new Permit(AuthTable.NONE, null, () => [], { isBarred: true })

/** Only the first keys of a lease are listed, so one with more may have any. */
const mayHaveCentreKeys = ({ keys, keyCount }: LeaseSummary): boolean =>
  keyCount > keys.length || keys.some(key => hasCentreKeys({ key, end: '' }))

export interface EtcdStoreOptions {
  /** The cluster's URL, as for `connectEtcd`. */
  readonly url: string
  readonly port?: number
}

export class EtcdStoreServer {
  private readonly api: EtcdApi
  private readonly server: RpcServer
  private readonly etcd: EtcdHealth

  private constructor(host: SocketHost, url: string) {
    this.api = new EtcdApi(host, url, TIMEOUT_MS)
    this.etcd = new EtcdHealth(host.runtime, () => this.api.client.get(CENTRE_MARK))
    const onError = (error: unknown): void =>
      host.runtime.event('error', 'store.failed', (error as Error).message)
    this.server = new RpcServer(host, {
      onError,
      gate: new CallerGate(host, { noun: 'the store', place: NODE_FILE }),
    })
  }

  /** Starts the server, even if etcd is not up yet. @throws StackError `ERR_BAD_ARGUMENT`, `ERR_ADDR_IN_USE` */
  static async start(
    host: SocketHost,
    { url, port = STORE_PORT }: EtcdStoreOptions,
  ): Promise<EtcdStoreServer> {
    const started = new EtcdStoreServer(host, url)
    const { server } = started
    server.add(storeV1Service(new EtcdStoreService(started.api)), {
      concurrency: CALLS_MAX,
      concurrencyPerConnection: CLIENT_CALLS_MAX,
    })
    try {
      await server.listen({ port })
      return started
    } catch (error) {
      started.abandon()
      throw error
    }
  }

  health(): string | null {
    return this.etcd.problem
  }

  async close(): Promise<void> {
    this.etcd.end()
    await this.server.close()
    this.api.abandon()
  }

  /** Stops as if the process had died. */
  abandon(): void {
    this.etcd.end()
    void this.server.close()
    this.api.abandon()
  }
}

class EtcdStoreService implements StoreV1Service {
  private readonly api: EtcdApi

  constructor(api: EtcdApi) {
    this.api = api
  }

  /** Returns the refusal for a use of a centre's keys, or '' if the caller may have them or there is no centre. */
  private async centreRefusal({ principal }: RpcContext): Promise<string> {
    const trust = trustOf(this.api.link.host.runtime)
    if (!trust?.refusalOf(CENTRE_KEYS_RULE, principal.identity ?? null, true)) return ''
    const refusal = this.api.client.get(CENTRE_MARK).then(mark => (mark === null ? '' : CENTRE_KEYS))
    return unlessUnavailable<string>(refusal, UNAVAILABLE)
  }

  async txn(change: Change, context: RpcContext): Promise<TxnReply> {
    const refusal = RESTRICTED_PERMIT.mayRun(change.txn) ? '' : await this.centreRefusal(context)
    if (refusal !== '') return { isDone: false, refusal }
    const reply = await unlessUnavailable(this.api.txn(change), { isDone: false, refusal: UNAVAILABLE })
    const isLong = reply.isDone && weightOfResult(reply.done.result) > ANSWER_BYTES_MAX
    if (!isLong) return reply
    return { isDone: false, refusal: isReadOnly(change.txn) ? TOO_LONG : LOST }
  }

  changeAll(command: Uint8Array, context: RpcContext): Promise<TxnReply[]> {
    return Promise.all(decodeChangeBatch(command).map(change => this.txn(change, context)))
  }

  grant(request: GrantRequest): Promise<GrantReply> {
    return unlessUnavailable(this.api.grant(request), { isGranted: false, refusal: UNAVAILABLE })
  }

  renew(holder: Holder): Promise<number> {
    return unlessUnavailable(this.api.renew(holder), -1)
  }

  release(holder: Holder): Promise<string> {
    return unlessUnavailable(this.api.release(holder), UNAVAILABLE)
  }

  compact(revision: bigint): Promise<string> {
    return unlessUnavailable(this.api.compact(revision), UNAVAILABLE)
  }

  async changes(request: ChangesRequest, context: RpcContext): Promise<ChangesReply> {
    context.stepAside()
    const reply = await unlessUnavailable(this.api.changes(request, context.signal), {
      isTold: false,
      refusal: UNAVAILABLE,
    })
    // Checked afterwards, since a centre may have begun while the call waited.
    const refusal = hasCentreKeys(request) ? await this.centreRefusal(context) : ''
    return refusal === '' ? reply : { isTold: false, refusal }
  }

  status(): Promise<StoreStatus> {
    return this.api.status()
  }

  async leases(context: RpcContext): Promise<LeasesReply> {
    const all = await this.api.leases.describe()
    if ((await this.centreRefusal(context)) === '') return all
    const leases = all.leases.filter(one => !mayHaveCentreKeys(one))
    return { leases, others: all.others + all.leases.length - leases.length }
  }

  async revoke(lease: bigint, context: RpcContext): Promise<string> {
    const refusal = await this.centreRefusal(context)
    if (
      refusal === UNAVAILABLE ||
      (refusal !== '' && mayHaveCentreKeys(await this.api.leases.timeToLive(lease)))
    )
      return refusal
    return unlessUnavailable(this.api.revoke(lease), UNAVAILABLE)
  }

  async savepoints(known: UndoCounts, context: RpcContext): Promise<SavepointsSeen> {
    const refusal = await this.centreRefusal(context)
    const none = { refusal: refusal || UNAVAILABLE, revision: 0n, savepoints: [], more: false }
    return refusal === '' ? unlessUnavailable(this.api.savepoints(known), none) : none
  }

  leader() {
    return { address: '', port: 0 }
  }

  async members(): Promise<MembersReply> {
    // The node has no fellow members, so this can be answered even while etcd is unavailable.
    const { link } = this.api
    if (link.clusters.current === null)
      await within(
        link.host.runtime,
        IDENTITY_MS,
        link.header().catch(() => {}),
      )
    return {
      cluster: link.clusters.current ?? 0n,
      name: ETCD_CLUSTER,
      self: 0n,
      stage: MemberStage.ALONE,
      term: 0,
      address: '',
      port: 0,
      members: [],
      witness: '',
      witnessSilent: false,
    }
  }

  jump = (): RefusalReason => 'etcd-jump'
  // Without a jump, clients of a predecessor would meet revisions and fencing numbers that they have seen before.
  succeed = (): RefusalReason => 'etcd-successor'
  // The link may have followed a restore, if a store of Putnext serves etcd's API.
  predecessors = () => this.api.link.clusters.former
  people = () => ({ refusal: 'etcd-people' satisfies RefusalReason, revision: 0n, records: null })
  changePeople = (): RefusalReason => 'etcd-people'
  // Only members of a store call these on each other.
  lease = () => ({ refusal: MEMBERS, ttlMs: 0, leftMs: 0, revision: 0n })
  grantAs = () => ({ isGranted: false, refusal: MEMBERS }) as const
  found = () => MEMBERS
  changeMembers = () => MEMBERS
  together = () => this.api.together()
  among = () => this.api.among()
  prepare = () => STORES
  check = () => STORES
  decide = () => STORES
  site = () => STORES
  joint = () => STORES
  introduce = () => ({ refusal: STORES, latest: new Uint8Array(TXN_ID_BYTES) })
  /** This store coordinates nothing, so the question is meant for a store that had its address before. */
  outcome = () => Outcome.MOVED
  conclude = () => Outcome.MOVED
  openTxns = () => []
}

/**
 * Returns `fallback` if etcd times out. The client then resends its change with the same number, so it takes effect once.
 */
async function unlessUnavailable<T>(reply: Promise<T>, fallback: T): Promise<T> {
  try {
    return await reply
  } catch (error) {
    if (error instanceof StackError && !(error instanceof StoreRefusal) && error.code === 'ERR_TIMED_OUT')
      return fallback
    throw error
  }
}
