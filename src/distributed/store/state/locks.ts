/**
 * Locks of prepared transactions. Until a transaction is decided, keys that it reads cannot be changed, and keys that
 * it writes cannot be read.
 */

import { type Operation, OperationKind, type Txn } from '../protocol/store-types.ts'
import { rangeEnd } from './history.ts'
import { RangeIndex } from './range-index.ts'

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
export function txnAccess(txn: Txn): Access {
  const reads = txn.compares.map(spanOf)
  const writes: Span[] = []
  const add = (operation: Operation): void => {
    if (operation.kind === OperationKind.RANGE) reads.push(spanOf(operation.range))
    else if (operation.kind === OperationKind.PUT) writes.push(spanOf({ key: operation.put.key, end: '' }))
    else if (operation.kind === OperationKind.REMOVE) writes.push(spanOf(operation.remove))
    else {
      const inner = txnAccess(operation.txn)
      reads.push(...inner.reads)
      writes.push(...inner.writes)
    }
  }
  txn.success.forEach(add)
  txn.failure.forEach(add)
  return { reads, writes }
}

export class Locks {
  /** Each transaction's spans are numbered from `first` on, once for its reads and once for its writes. */
  private readonly held = new Map<string, { readonly access: Access; readonly first: number }>()
  private readonly index = { reads: new RangeIndex(), writes: new RangeIndex() }
  private nextNumber = 0

  add(id: string, access: Access): void {
    this.delete(id)
    const first = this.nextNumber
    this.nextNumber += Math.max(access.reads.length, access.writes.length)
    this.held.set(id, { access, first })
    for (const use of USES)
      for (const [i, { start, end }] of access[use].entries()) this.index[use].add(first + i, start, end)
  }

  delete(id: string): void {
    const lock = this.held.get(id)
    if (lock === undefined) return
    this.held.delete(id)
    for (const use of USES)
      for (const [i, { start }] of lock.access[use].entries()) this.index[use].remove(lock.first + i, start)
  }

  /** Whether `txn` conflicts with a prepared transaction: both use the same key, and at least one of them writes it. */
  conflictsWith(txn: Txn): boolean {
    if (this.held.size === 0) return false
    const { reads, writes } = txnAccess(txn)
    const { index } = this
    return overlap(reads, index.writes) || overlap(writes, index.writes) || overlap(writes, index.reads)
  }
}

const USES = ['reads', 'writes'] as const

const overlap = (spans: readonly Span[], theirs: RangeIndex): boolean =>
  spans.some(({ start, end }) => theirs.overlapping(start, end).length > 0)
