/** A store's replies to changes. */
import { type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import type { TxnDone, TxnReply } from '../protocol/store-types.ts'
import { weightOfResult } from '../protocol/weight.ts'
import type { ApplyResult } from './state.ts'

/** Largest answer to a read over RPC, where a message has at most 4 MiB. */
const REPLY_BYTES_MAX = 3 * 1024 * 1024
const TOO_LONG = 'answer-too-long' satisfies RefusalReason

export const toTxnDone = ({ revision, txn }: ApplyResult): TxnDone => ({ revision, result: txn! })

export const toTxnReply = (done: TxnDone): TxnReply => ({ isDone: true, done })

export const sizeCheckedReply = (done: TxnDone): TxnReply =>
  weightOfResult(done.result) > REPLY_BYTES_MAX ? { isDone: false, refusal: TOO_LONG } : toTxnReply(done)

/** @throws `refusal` itself if it is not a StoreRefusal */
export function refusalReply(refusal: unknown): TxnReply {
  if (refusal instanceof StoreRefusal) return { isDone: false, refusal: refusal.told }
  throw refusal
}

/** @throws StoreRefusal */
export function unwrapTxnReply(reply: TxnReply): TxnDone {
  if (reply.isDone) return reply.done
  throw new StoreRefusal(reply.refusal)
}
