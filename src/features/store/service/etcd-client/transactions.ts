/** Transactions on an etcd cluster. Each takes effect once, however often it is resent. */

import type { GrpcError } from '../../../../distributed/grpc/status.ts'
import { make } from '../../../../distributed/protobuf/fields.ts'
import { RpcError } from '../../../../distributed/rpc/index.ts'
import { stopIfAborted, type WithSignal } from '../../../../distributed/store/client/abortable.ts'
import { asMayHaveRun, rethrowAsNotRun } from '../../../../distributed/store/client/unanswered.ts'
import type { LeaseEntry } from '../../../../distributed/store/protocol/queue.ts'
import { type RefusalReason, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import type {
  Change,
  Holder,
  Operation,
  Request,
  Txn,
  TxnDone,
} from '../../../../distributed/store/protocol/store-types.ts'
import { isReadOnly } from '../../../../distributed/store/state/execute.ts'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import { kvMethods, rangeRequest, type TxnResponse } from '../etcd/messages/kv.ts'
import { guardChange, type PriorAttempt, readGuarded } from './guard.ts'
import type { EtcdLink } from './link.ts'
import * as lostAnswer from './lost-response.ts'
import { etcdRefusal, mayFollowChange } from './refusals.ts'
import { toTxnRequest } from './requests.ts'
import { holderKey } from './reserved.ts'
import { toTxnResult } from './results.ts'
import type { EtcdSession } from './session.ts'
import * as unchanged from './unchanged.ts'

/** Maximum number of sessions that may expire while one change is retried. */
const SESSIONS_MAX = 3
/** Maximum number of holders whose entries are remembered. */
const ENTRIES_MAX = 10_000

export class Transactions {
  /** The entries of named leases, by lease. A holder names its entry when it asks for its turn, after each renewal. */
  readonly entries: Map<bigint, LeaseEntry> = new BoundedMap(ENTRIES_MAX)
  private readonly link: EtcdLink
  private readonly session: EtcdSession

  /** @param session - for changes that have no number yet */
  constructor(link: EtcdLink, session: EtcdSession) {
    this.link = link
    this.session = session
  }

  /** @throws StackError; nothing was changed, unless the error's `mayHaveRun` is true */
  async execute({ txn, holder, request, signal }: WithSignal<Change>): Promise<TxnDone> {
    const change = {
      txn: await this.rewriteHistoricCompares(txn).catch(rethrowAsNotRun),
      holder,
      request,
      signal,
    }
    if (isReadOnly(txn)) return holder === null ? this.read(change.txn) : this.send(change, null)
    // The client may already have sent this change over another connection.
    if (request !== null) return this.send(change, request, true).catch(unavailableIfIndeterminate)
    for (let attempt = 1; ; attempt++)
      try {
        return await this.session.withRequestId(own => this.send(change, own))
      } catch (error) {
        const isExpired = error instanceof SessionExpired
        if (isExpired) this.session.markLost(error.session)
        if (!isExpired || error.mayHaveRun || attempt === SESSIONS_MAX) throw error
      }
  }

  async read(txn: Txn): Promise<TxnDone> {
    return doneOf(txn, await this.link.call(kvMethods.txn, toTxnRequest(txn)))
  }

  private async ranges(operations: readonly Operation[]): Promise<TxnDone['result']> {
    return (await this.read({ compares: [], success: operations, failure: [] })).result
  }

  /**
   * Rewrites comparisons with past revisions, which etcd lacks.
   * @throws StoreRefusal `conflict` if the revision to compare with was compacted
   */
  private async rewriteHistoricCompares(txn: Txn): Promise<Txn> {
    const past = txn.compares.filter(unchanged.isHistoric)
    if (past.length === 0) return txn
    const others = txn.compares.filter(compare => !unchanged.isHistoric(compare))
    const found = await this.ranges(unchanged.comparedReads(past)).catch(rethrowCompactedAs('conflict'))
    return { ...txn, compares: [...others, ...unchanged.comparesFrom(past, found)] }
  }

  /** @param isCopy - the change may have been sent before */
  private async send(change: Change, request: Request | null, isCopy = false): Promise<TxnDone> {
    const entry = this.entries.get(change.holder?.lease ?? 0n)
    const requestFor = (isUnsure: boolean) => {
      stopIfAborted(change)
      return guardChange(change, request, isUnsure || isCopy, entry)
    }
    const reply = await this.link.request(kvMethods.txn, requestFor)
    if (!reply.isDone)
      throw await this.refusalError(
        reply.error,
        request !== null && (reply.mayHaveRun || mayFollowChange(reply.error)),
        request,
      )
    const found = readGuarded(change, request, reply.answer, entry)
    return found.kind === 'answer' ? doneOf(change.txn, found.response) : this.recoverResponse(found)
  }

  private async recoverResponse(before: PriorAttempt): Promise<TxnDone> {
    // The change is done, whatever keeps its answer from being read.
    const found = await this.ranges(lostAnswer.lostResponseReads(before)).catch(error => {
      throw error instanceof StoreRefusal ? new StoreRefusal('answer-lost') : asMayHaveRun(error)
    })
    return { revision: before.revision, result: lostAnswer.rebuildResponse(before, found) }
  }

  /** Returns the error for a refused change. A refused retry does not prove that earlier attempts had no effect. */
  private async refusalError(error: GrpcError, isUnsure: boolean, request: Request | null): Promise<Error> {
    const refusal = etcdRefusal(error)
    const isLease = refusal instanceof StoreRefusal && refusal.reason === 'lease-missing'
    if (isLease && request !== null && !(await this.isSessionAlive(request.session).catch(() => true)))
      return new SessionExpired(request.session, isUnsure)
    if (!isUnsure) return refusal
    return new RpcError('unknown', refusal.code, `etcd answered late: ${refusal.message}`, {
      hint: 'it may have been done: read what it changes before you do it again',
      cause: refusal,
    })
  }

  private async isSessionAlive(session: bigint): Promise<boolean> {
    const request = make(rangeRequest, { key: holderKey(session), countOnly: true })
    return (await this.link.call(kvMethods.range, request)).count > 0n
  }

  /** Whether this holder has the lease. */
  async holds({ lease, cookie }: Holder): Promise<boolean> {
    const { kvs } = await this.link.call(kvMethods.range, make(rangeRequest, { key: holderKey(lease) }))
    return kvs.length > 0 && Buffer.compare(kvs[0]!.value, cookie) === 0
  }
}

/** A session's lease has expired, and with it the cluster's record of the session's changes. */
class SessionExpired extends StoreRefusal {
  readonly session: bigint

  /** @param isUnsure - an earlier attempt may have taken effect */
  constructor(session: bigint, isUnsure: boolean) {
    super('session-lost' satisfies RefusalReason, isUnsure)
    this.session = session
  }
}

/** A client takes `session-lost` to mean that this attempt had no effect, and sends the change in a new session. */
function unavailableIfIndeterminate(error: unknown): never {
  throw error instanceof SessionExpired && error.mayHaveRun ? new StoreRefusal('etcd-away') : error
}

const doneOf = (txn: Txn, response: TxnResponse): TxnDone => ({
  revision: response.header?.revision ?? 0n,
  result: toTxnResult(txn, response),
})

const rethrowCompactedAs =
  (reason: RefusalReason) =>
  (error: unknown): never => {
    throw error instanceof StoreRefusal && error.reason === 'compacted' ? new StoreRefusal(reason) : error
  }
