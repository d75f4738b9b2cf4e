/**
 * The queues of named leases on etcd; see `store/protocol/queue.ts`. etcd does not remember an entry that was removed.
 * So the first in line also takes a reserved key, which ends only with its lease, and the next one waits for that.
 */

import { make } from '../../../../distributed/protobuf/fields.ts'
import { keyBytes } from '../../../../distributed/store/protocol/bytes.ts'
import {
  awaitsEntry,
  entryWaitMs,
  isQueued,
  keyInTurnReply,
  type LeaseEntry,
  NOT_QUEUED,
  parseLeaseId,
  queueOf,
  turnQuery,
  turnReply,
} from '../../../../distributed/store/protocol/queue.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { FULL_RANGE } from '../../../../distributed/store/protocol/requests.ts'
import {
  type ChangesRequest,
  CompareTarget,
  Comparison,
  OperationKind,
  type TxnDone,
} from '../../../../distributed/store/protocol/store-types.ts'
import {
  compare,
  deleteRangeRequest,
  kvMethods,
  putRequest,
  rangeRequest,
  requestOp,
  txnRequest,
} from '../etcd/messages/kv.ts'
import type { EtcdLink } from './link.ts'
import { holderKey, turnKey } from './reserved.ts'
import type { Transactions } from './transactions.ts'

const { COMPARE_CREATE, COMPARE_LEASE } = CompareTarget

export class EtcdQueues {
  private readonly link: EtcdLink
  private readonly transactions: Transactions

  constructor(link: EtcdLink, transactions: Transactions) {
    this.link = link
    this.transactions = transactions
  }

  /** Answers an entry that asks for its turn. */
  async answer(requester: LeaseEntry): Promise<TxnDone> {
    const lease = parseLeaseId(requester.key)!
    for (let before = requester.number; ;) {
      const query = turnQuery(requester, before)
      const isAttached = { ...query.compares[0]!, target: COMPARE_LEASE, number: lease }
      const done = await this.transactions.read({ ...query, compares: [...query.compares, isAttached] })
      if (done.result.succeeded) this.transactions.entries.set(lease, requester)
      else await this.disown(requester.key, lease)
      const found = keyInTurnReply(done.result)
      if (!done.result.succeeded || (found !== null && isQueued(found))) return done
      if (found === null) return { ...done, result: await this.takeTurn(requester.key, lease) }
      before = found.createRevision
    }
  }

  private async takeTurn(entry: string, lease: bigint): Promise<TxnDone['result']> {
    const key = turnKey(queueOf(entry))
    const request = make(txnRequest, {
      compare: [make(compare, { target: COMPARE_CREATE, key })],
      success: [make(requestOp, { requestPut: make(putRequest, { key, value: keyBytes(entry), lease }) })],
      failure: [make(requestOp, { requestRange: make(rangeRequest, { key }) })],
    })
    try {
      const other = (await this.link.call(kvMethods.txn, request)).responses[0]?.responseRange?.kvs[0]
      if (other === undefined || other.lease === lease) return turnReply(null)
      return turnReply({ key: Buffer.from(other.value).toString('latin1'), number: other.createRevision })
    } catch (error) {
      if (error instanceof StoreRefusal && error.reason === 'lease-missing') return NOT_QUEUED
      throw error
    }
  }

  /** Removes the cookie of a holder whose entry is displaced, so that its renewals and changes are refused. */
  private async disown(entry: string, lease: bigint): Promise<void> {
    const requestDeleteRange = make(deleteRangeRequest, { key: holderKey(lease) })
    const request = make(txnRequest, {
      compare: [
        make(compare, {
          target: CompareTarget.COMPARE_VALUE,
          key: turnKey(queueOf(entry)),
          value: keyBytes(entry),
        }),
        make(compare, { target: COMPARE_LEASE, key: entry, result: Comparison.NOT_EQUAL, lease }),
      ],
      success: [make(requestOp, { requestDeleteRange })],
    })
    await this.link.call(kvMethods.txn, request)
  }

  /** Shortens the wait of a request for the changes of a displaced entry. */
  async limitWait(request: ChangesRequest): Promise<ChangesRequest> {
    if (!awaitsEntry(request)) return request
    const success = [{ kind: OperationKind.RANGE, range: { ...FULL_RANGE, key: request.key } } as const]
    const { result } = await this.transactions.read({ compares: [], success, failure: [] })
    return { ...request, waitMs: entryWaitMs(request, keyInTurnReply(result)) }
  }
}
