/**
 * Locks of prepared transactions. Until a transaction is decided, keys that it reads cannot be changed, and keys that
 * it writes cannot be read.
 */

import { type Operation, OperationKind, type Txn } from '../protocol/store-types.ts'
import { rangeEnd } from './history.ts'

interface Span {
  readonly start: string
  /** Exclusive end key; null for no upper bound. */
  readonly end: string | null
}

export interface Access {
  readonly reads: readonly Span[]
  readonly writes: readonly Span[]
}

const spanOf = ({ key, end }: { readonly key: string; readonly end: string }): Span => ({
  start: key,
  end: rangeEnd(key, end),
})

/** Returns all keys that a transaction may read or write, on either branch. */
export function accessOf(txn: Txn): Access {
  const reads = txn.compares.map(spanOf)
  const writes: Span[] = []
  const add = (operation: Operation): void => {
    if (operation.kind === OperationKind.RANGE) reads.push(spanOf(operation.range))
    else if (operation.kind === OperationKind.PUT) writes.push(spanOf({ key: operation.put.key, end: '' }))
    else if (operation.kind === OperationKind.REMOVE) writes.push(spanOf(operation.remove))
    else {
      const inner = accessOf(operation.txn)
      reads.push(...inner.reads)
      writes.push(...inner.writes)
    }
  }
  txn.success.forEach(add)
  txn.failure.forEach(add)
  return { reads, writes }
}

export class Locks {
  private readonly held = new Map<string, Access>()

  add(id: string, access: Access): void {
    this.held.set(id, access)
  }

  delete(id: string): void {
    this.held.delete(id)
  }

  /** Whether `txn` conflicts with a prepared transaction: both use the same key, and at least one of them writes it. */
  meets(txn: Txn): boolean {
    if (this.held.size === 0) return false
    const { reads, writes } = accessOf(txn)
    for (const other of this.held.values())
      if (overlap(reads, other.writes) || overlap(writes, other.writes) || overlap(writes, other.reads))
        return true
    return false
  }
}

const overlap = (ours: readonly Span[], theirs: readonly Span[]): boolean =>
  ours.some(a => theirs.some(b => (b.end === null || a.start < b.end) && (a.end === null || b.start < a.end)))
