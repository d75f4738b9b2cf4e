/**
 * Limits a client's changes to the time in which its owner has a right that is shorter than its lease, such as one piece
 * of work. The store checks the right in the same step as the change, so a change that is delayed is refused too.
 */
import { StoreRefusal } from '../protocol/refusal.ts'
import { type Compare, OperationKind, type Txn, type TxnDone } from '../protocol/store-types.ts'

export interface WriteFence {
  /** Comparisons that hold for as long as the right lasts. */
  readonly compares: readonly Compare[]
  /** True if the owner has given the right up, although the store may not know yet. */
  readonly hasEnded: () => boolean
  /** The message of a refusal. */
  readonly message: string
}

/** Has the reason `lease-lost`, which programs already take to mean that they are a former owner. */
class FencedError extends StoreRefusal {
  override readonly hint = 'stop this work when its signal aborts'

  constructor({ message }: WriteFence) {
    super('lease-lost')
    this.message = message
  }
}

/** @throws StoreRefusal `lease-lost` if the owner has given its right up */
export function checkFence(fence: WriteFence): void {
  if (fence.hasEnded()) throw new FencedError(fence)
}

/**
 * Runs a transaction behind a fence.
 * @throws StoreRefusal `lease-lost` if the right has ended; nothing is changed then
 */
export async function sendFenced(
  fence: WriteFence,
  txn: Txn,
  send: (txn: Txn) => Promise<TxnDone>,
): Promise<TxnDone> {
  checkFence(fence)
  const { compares } = fence
  // The caller's comparisons stay at the top, where a store in etcd needs them. The inner ones tell which have failed.
  const { revision, result } = await send({
    compares: [...compares, ...txn.compares],
    success: txn.success,
    failure: [{ kind: OperationKind.TXN, txn: { compares, success: txn.failure, failure: [] } }],
  })
  if (result.succeeded) return { revision, result }
  const [inner] = result.results
  if (inner?.kind !== OperationKind.TXN || !inner.txn.succeeded) throw new FencedError(fence)
  return { revision, result: { succeeded: false, results: inner.txn.results } }
}
