/** Requests whose answers can have any size. They are read from this member's history in steps, all as of one revision. */

import type { CallContext } from '../../../../distributed/grpc/exchange.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { FULL_RANGE } from '../../../../distributed/store/protocol/requests.ts'
import {
  type Operation,
  OperationKind,
  type Txn,
  type TxnDone,
} from '../../../../distributed/store/protocol/store-types.ts'
import { readInSteps } from '../../../../distributed/store/state/execute.ts'
import { rangeInSteps } from '../../../../distributed/store/state/range.ts'
import type { Pacer } from '../../../../stack/base/steps.ts'
import { failIf } from './errors.ts'
import type { EtcdStore } from './etcd-store.ts'
import type { DeleteRangeRequest } from './messages/kv.ts'
import { removeOperation, single } from './requests.ts'

/** Maximum operations in a small transaction. With more, even single keys can add up to a large response. */
const SMALL_OPERATIONS = 8

const isLarge = (operation: Operation): boolean =>
  operation.kind === OperationKind.TXN
    ? hasRanges(operation.txn)
    : operation.kind === OperationKind.RANGE && operation.range.end !== ''

/** Whether a transaction may read more than a few keys. */
export const hasRanges = ({ success, failure }: Txn): boolean =>
  success.length + failure.length > SMALL_OPERATIONS || success.some(isLarge) || failure.some(isLarge)

export class LargeReads {
  private readonly store: EtcdStore
  private readonly pacer: Pacer

  constructor(store: EtcdStore, pacer: Pacer) {
    this.store = store
    this.pacer = pacer
  }

  /** @param txn - a read-only transaction @throws StoreRefusal */
  async read(txn: Txn, isSerializable: boolean, context: CallContext): Promise<TxnDone> {
    // A read barrier: the failure branch never runs, so nothing is read. But the store waits as it would for the real
    // read: for the leader's revision, and for locked keys.
    const barrier = { compares: [], success: [], failure: [{ kind: OperationKind.TXN, txn } as const] }
    if (isSerializable) this.store.read(barrier)
    else await this.store.txn(barrier)
    return this.pacer.run(readInSteps(this.store.history, txn), () => context.isCancelled)
  }

  /**
   * Deletes a range. If the store cannot return all previous values, they are read afterwards from the preceding
   * revision.
   * @throws StoreRefusal
   */
  async remove(request: DeleteRangeRequest, context: CallContext): Promise<TxnDone> {
    const { store } = this
    try {
      return await store.txn(single(removeOperation(request)))
    } catch (error) {
      if (!(error instanceof StoreRefusal && error.reason === 'answer-too-long')) throw error
    }
    const { history } = store
    const release = history.hold()
    try {
      const done = await store.txn(single(removeOperation({ ...request, prevKv: false })))
      const { revision, result } = done
      const [removal] = result.results
      if (removal?.kind !== OperationKind.REMOVE || removal.remove.removed === 0n) return done
      failIf(history.revision < revision, 'timed-out')
      const range = { ...FULL_RANGE, key: request.key, end: request.rangeEnd }
      const { values } = await this.pacer.run(
        rangeInSteps(history, range, revision - 1n),
        () => context.isCancelled,
      )
      return {
        revision,
        result: { ...result, results: [{ ...removal, remove: { ...removal.remove, previous: values } }] },
      }
    } finally {
      release()
    }
  }
}
