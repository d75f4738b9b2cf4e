/**
 * Executes transactions on a history. All comparisons and checks come before any change, so a transaction is atomic.
 */
import { unreachable } from '../../../stack/base/errors.ts'
import type { Steps } from '../../../stack/base/steps.ts'
import { refuseIf } from '../protocol/refusal.ts'
import {
  type Compare,
  CompareTarget,
  Comparison,
  type KeyValue,
  type Operation,
  OperationKind,
  type OperationResult,
  type Put,
  type Remove,
  type Txn,
  type TxnDone,
  type TxnResult,
} from '../protocol/store-types.ts'
import { weightOf, weightOfAll } from '../protocol/weight.ts'
import { type History, owned, rangeEnd } from './history.ts'
import { checkRange, rangeInSteps, readRange } from './range.ts'

/** Maximum nesting depth of transactions. */
const DEPTH_MAX = 16
/**
 * Maximum reply size of a transaction that writes, in bytes. Checked beforehand: a failure to send would come after the
 * change.
 */
const REPLY_BYTES_MAX = 2 * 1024 * 1024

/** The lease bookkeeping that transactions use. */
export interface LeaseRegistry {
  has(lease: bigint): boolean
  /** Records that a key moved from one lease to another; 0n means no lease. */
  move(key: string, from: bigint, to: bigint): void
  /** Whether {@link isClaimed} can be true for any key. */
  readonly hasClaims: boolean
  /** Whether a lease other than `by` may have to restore this key's earlier value. */
  isClaimed(key: string, by: bigint): boolean
}

/** A transaction whose comparisons have been evaluated, with the steps it will run. */
interface Plan {
  readonly succeeded: boolean
  readonly steps: readonly Step[]
}
type Step = { readonly operation: Operation; readonly plan: Plan | null }

/**
 * @param by - the lease on which the transaction is conditional; 0n for none
 * @throws StoreRefusal; nothing is changed then
 */
export function execute(history: History, leases: LeaseRegistry, txn: Txn, by = 0n): TxnResult {
  const single = onlyPut(txn)
  if (single !== null) return putOnly(history, leases, single, by)
  const plan = planTxn(history, txn, DEPTH_MAX)
  checkChanges(history, leases, plan, by)
  return run(history, leases, plan)
}

/**
 * Answers a read-only transaction, as of the revision at its first step. Values are not copied: see
 * {@link rangeInSteps}.
 */
export function* readInSteps(history: History, txn: Txn): Steps<TxnDone> {
  const { revision } = history
  const plan = planTxn(history, txn, DEPTH_MAX)
  for (const operation of operationsOf(plan))
    if (operation.kind === OperationKind.RANGE) checkRange(history, operation.range)
  const release = history.hold()
  try {
    return { revision, result: yield* readPlan(history, plan, revision) }
  } finally {
    release()
  }
}

function* readPlan(history: History, { succeeded, steps }: Plan, revision: bigint): Steps<TxnResult> {
  const results: OperationResult[] = []
  for (const { operation, plan } of steps) {
    if (results.length > 0) yield
    if (operation.kind === OperationKind.RANGE)
      results.push({ kind: operation.kind, range: yield* rangeInSteps(history, operation.range, revision) })
    else results.push({ kind: OperationKind.TXN, txn: yield* readPlan(history, plan!, revision) })
  }
  return { succeeded, results }
}

/** Detects the most common transaction: one unconditional put. */
function onlyPut({ compares, success }: Txn): Put | null {
  const first = success[0]
  if (first?.kind !== OperationKind.PUT || success.length > 1 || compares.length > 0) return null
  const { put } = first
  return put.keepValue || put.keepLease || put.previous ? null : put
}

const PUT_DONE: TxnResult = {
  succeeded: true,
  results: [{ kind: OperationKind.PUT, put: { previous: null } }],
}

/** Fast path for a single put, with the same result as the general path. */
function putOnly(history: History, leases: LeaseRegistry, request: Put, by: bigint): TxnResult {
  const { key, value, lease } = request
  checkPut(history, leases, request)
  refuseIf(leases.isClaimed(key, by), 'key-claimed')
  leases.move(key, history.put(key, value, lease), lease)
  return PUT_DONE
}

/**
 * Checks that this store's part of a cross-store transaction could be applied now.
 * @throws StoreRefusal `conflict` if its comparisons do not hold
 */
export function checkPart(history: History, leases: LeaseRegistry, txn: Txn, by: bigint): void {
  refuseIf(
    txn.success.some(({ kind }) => kind === OperationKind.TXN),
    'too-deep',
  )
  const plan = planTxn(history, txn, DEPTH_MAX)
  refuseIf(!plan.succeeded, 'conflict')
  checkChanges(history, leases, plan, by)
}

/**
 * Applies a prepared part. If a lease has expired since the prepare, the part still commits, but keys attached to that
 * lease are gone at once.
 */
export function executePart(history: History, leases: LeaseRegistry, txn: Txn): TxnResult {
  const steps = txn.success.filter(operation => {
    if (operation.kind !== OperationKind.PUT) return true
    const { key, lease, keepValue, keepLease } = operation.put
    return (lease === 0n || leases.has(lease)) && (!(keepValue || keepLease) || history.get(key) !== null)
  })
  return run(history, leases, { succeeded: true, steps: steps.map(operation => ({ operation, plan: null })) })
}

export const isReadOnly = ({ success, failure }: Txn): boolean =>
  success.every(isRead) && failure.every(isRead)

const isRead = (operation: Operation): boolean =>
  operation.kind === OperationKind.RANGE ||
  (operation.kind === OperationKind.TXN && isReadOnly(operation.txn))

function planTxn(history: History, txn: Txn, depth: number): Plan {
  refuseIf(depth === 0, 'too-deep')
  const succeeded = txn.compares.every(compare => compareHolds(history, compare))
  const steps = (succeeded ? txn.success : txn.failure).map(operation => ({
    operation,
    plan: operation.kind === OperationKind.TXN ? planTxn(history, operation.txn, depth - 1) : null,
  }))
  return { succeeded, steps }
}

function compareHolds(history: History, compare: Compare): boolean {
  refuseIf(compare.key === '' && compare.end === '', 'key-empty')
  if (compare.target === CompareTarget.COMPARE_CHANGED)
    return matchesResult(
      compareBigints(history.lastChangeIn(compare.key, compare.end), compare.number),
      compare.result,
    )
  let isEmpty = true
  let all = true
  history.visit(compare.key, compare.end, history.next, value => {
    isEmpty = false
    all = matchesResult(compareTarget(value, compare), compare.result)
    return all
  })
  // As in etcd, a missing key or empty range has 0 for all numbers, and no value to compare.
  if (isEmpty)
    return (
      compare.target !== CompareTarget.COMPARE_VALUE &&
      matchesResult(compareBigints(0n, compare.number), compare.result)
    )
  return all
}

function compareTarget(value: KeyValue, { target, number, value: wanted }: Compare): number {
  switch (target) {
    case CompareTarget.COMPARE_CHANGES:
      return compareBigints(value.changes, number)
    case CompareTarget.COMPARE_CREATE:
      return compareBigints(value.createRevision, number)
    case CompareTarget.COMPARE_MOD:
    case CompareTarget.COMPARE_CHANGED:
      return compareBigints(value.modRevision, number)
    case CompareTarget.COMPARE_LEASE:
      return compareBigints(value.lease, number)
    case CompareTarget.COMPARE_VALUE:
      return Buffer.compare(value.value, wanted)
    default:
      return unreachable(target)
  }
}

const compareBigints = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0)

function matchesResult(order: number, result: Comparison): boolean {
  switch (result) {
    case Comparison.EQUAL:
      return order === 0
    case Comparison.GREATER:
      return order > 0
    case Comparison.LESS:
      return order < 0
    case Comparison.NOT_EQUAL:
      return order !== 0
    default:
      return unreachable(result)
  }
}

/** Refuses invalid changes, including two changes to one key. */
function checkChanges(history: History, leases: LeaseRegistry, plan: Plan, by: bigint): void {
  const puts = new Set<string>()
  const removed: Remove[] = []
  for (const operation of operationsOf(plan))
    if (operation.kind === OperationKind.PUT) {
      checkPut(history, leases, operation.put)
      refuseIf(puts.has(operation.put.key), 'key-twice')
      refuseIf(leases.isClaimed(operation.put.key, by), 'key-claimed')
      puts.add(operation.put.key)
    } else if (operation.kind === OperationKind.REMOVE) {
      const { key, end } = operation.remove
      refuseIf(key === '' && end === '', 'key-empty')
      if (leases.hasClaims)
        history.visit(key, end, history.next, found => {
          refuseIf(leases.isClaimed(found.key, by), 'key-claimed')
          return true
        })
      removed.push(operation.remove)
    } else if (operation.kind === OperationKind.RANGE) checkRange(history, operation.range)
  for (const { key, end } of removed) {
    const last = rangeEnd(key, end)
    for (const put of puts) refuseIf(put >= key && (last === null || put < last), 'key-twice')
  }
  if (puts.size + removed.length > 0) refuseIf(replyBytes(history, plan) > REPLY_BYTES_MAX, 'answer-too-long')
}

/**
 * Returns an upper bound on the reply's size, assuming that each range read also returns all earlier puts of the plan.
 */
function replyBytes(history: History, plan: Plan): number {
  let [bytes, put, ranges] = [0, 0, 0]
  for (const operation of operationsOf(plan))
    if (operation.kind === OperationKind.RANGE) {
      ranges++
      bytes += weightOfAll(
        readRange(history, { ...operation.range, bytes: operation.range.bytes || REPLY_BYTES_MAX + 1 })
          .values,
      )
    } else if (operation.kind === OperationKind.PUT) {
      put += weightOf(operation.put)
      const before = operation.put.previous ? history.get(operation.put.key) : null
      if (before !== null) bytes += weightOf(before)
    } else if (operation.kind === OperationKind.REMOVE && operation.remove.previous) {
      const { key, end } = operation.remove
      history.visit(key, end, history.next, value => (bytes += weightOf(value)) <= REPLY_BYTES_MAX)
    }
  return bytes + ranges * put
}

function* operationsOf({ steps }: Plan): Generator<Operation> {
  for (const { operation, plan } of steps)
    if (plan === null) yield operation
    else yield* operationsOf(plan)
}

function checkPut(history: History, leases: LeaseRegistry, put: Put): void {
  refuseIf(put.key === '', 'key-empty')
  refuseIf((put.keepValue && put.value.length > 0) || (put.keepLease && put.lease !== 0n), 'value-given')
  refuseIf((put.keepValue || put.keepLease) && history.get(put.key) === null, 'key-missing')
  refuseIf(put.lease !== 0n && !leases.has(put.lease), 'lease-missing')
}

function run(history: History, leases: LeaseRegistry, { succeeded, steps }: Plan): TxnResult {
  const results = steps.map(({ operation, plan }): OperationResult => {
    switch (operation.kind) {
      case OperationKind.RANGE:
        return { kind: operation.kind, range: readRange(history, operation.range) }
      case OperationKind.PUT:
        return { kind: operation.kind, put: { previous: put(history, leases, operation.put) } }
      case OperationKind.REMOVE:
        return { kind: operation.kind, remove: remove(history, leases, operation.remove) }
      case OperationKind.TXN:
        return { kind: operation.kind, txn: run(history, leases, plan!) }
      default:
        return unreachable(operation)
    }
  })
  return { succeeded, results }
}

function put(history: History, leases: LeaseRegistry, request: Put): KeyValue | null {
  const { key, keepValue, keepLease, previous } = request
  const before = keepValue || keepLease || previous ? history.get(key) : null
  const lease = keepLease ? before!.lease : request.lease
  leases.move(key, history.put(key, keepValue ? before!.value : request.value, lease), lease)
  return previous && before !== null ? owned(before) : null
}

function remove(history: History, leases: LeaseRegistry, { key, end, previous }: Remove) {
  const found: KeyValue[] = []
  if (previous) history.visit(key, end, history.next, value => found.push(owned(value)) > 0)
  const removed = history.removeRange(key, end, (leased, lease) => leases.move(leased, lease, 0n))
  return { removed: BigInt(removed), previous: found }
}
