/** Batches the changes that a program makes in one turn, so that they share one call and one log entry. */
import type { RefusalReason } from '../protocol/refusal.ts'
import { type Change, type Operation, OperationKind, type TxnReply } from '../protocol/store-types.ts'

/** Limits of one call. A larger change is sent by itself. */
const CHANGES_MAX = 256
const BYTES_MAX = 256 * 1024
const DONE = Promise.resolve()

interface PendingReply {
  readonly resolve: (reply: TxnReply | Promise<TxnReply>) => void
  readonly reject: (error: unknown) => void
}

export type Replies = readonly (TxnReply | Promise<TxnReply>)[]
type Send = (changes: readonly Change[]) => Promise<Replies>

const LOCKED = 'locked' satisfies RefusalReason

/** A change that was refused for locked keys is retried separately, so that the rest of its batch does not wait. */
export const hitLocks = (reply: TxnReply): boolean => !reply.isDone && reply.refusal === LOCKED

class ChangeBatcher {
  private readonly send: Send
  private changes: Change[] = []
  private waiting: PendingReply[] = []
  private bytes = 0

  /** @param send - returns a reply for each change, in order */
  constructor(send: Send) {
    this.send = send
  }

  /** @param bytes - see {@link batchableBytes} */
  add(change: Change, bytes: number): Promise<TxnReply> {
    return new Promise((resolve, reject) => {
      if (this.changes.length === 0) void DONE.then(() => this.flush())
      this.changes.push(change)
      this.waiting.push({ resolve, reject })
      this.bytes += bytes
      if (this.changes.length === CHANGES_MAX || this.bytes > BYTES_MAX) this.flush()
    })
  }

  private flush(): void {
    const { changes, waiting } = this
    if (changes.length === 0) return
    this.changes = []
    this.waiting = []
    this.bytes = 0
    this.send(changes).then(
      replies => {
        for (let i = 0; i < waiting.length; i++) waiting[i]!.resolve(replies[i]!)
      },
      error => {
        for (const { reject } of waiting) reject(error)
      },
    )
  }
}

/**
 * Batches eligible changes made in one turn, and sends the others individually.
 * @param all - applies several changes, without waiting for locked keys
 */
export function batching(
  sendOne: (change: Change) => Promise<TxnReply>,
  all: (changes: readonly Change[]) => Promise<readonly TxnReply[]>,
): (change: Change) => Promise<TxnReply> {
  return batchingWith(sendOne, async changes =>
    (await all(changes)).map((reply, i) => (hitLocks(reply) ? sendOne(changes[i]!) : reply)),
  )
}

/** Like {@link batching}, but `several` itself retries the changes that meet locked keys. */
export function batchingWith(
  sendOne: (change: Change) => Promise<TxnReply>,
  several: Send,
): (change: Change) => Promise<TxnReply> {
  const batcher = new ChangeBatcher(async changes =>
    changes.length === 1 ? [sendOne(changes[0]!)] : several(changes),
  )
  return change => {
    const bytes = batchableBytes(change)
    return bytes === null ? sendOne(change) : batcher.add(change, bytes)
  }
}

/** @returns the size of a change that can be batched (small reply, no lease to check); null for any other */
function batchableBytes({ txn: { compares, success, failure }, holder }: Change): number | null {
  if (holder !== null || compares.length > 0 || failure.length > 0) return null
  let bytes = 0
  for (const operation of success) {
    const own = operationBytes(operation)
    if (own === null) return null
    bytes += own
  }
  return bytes < BYTES_MAX ? bytes : null
}

function operationBytes(operation: Operation): number | null {
  if (operation.kind === OperationKind.PUT)
    return operation.put.previous ? null : operation.put.key.length + operation.put.value.length
  if (operation.kind !== OperationKind.REMOVE || operation.remove.previous) return null
  return operation.remove.key.length + operation.remove.end.length
}
