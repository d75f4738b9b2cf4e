/**
 * The queue of a named lease, as clients and stores agree on it. Each holder and waiter has an entry: a key that is
 * attached to its lease, and ends in that lease's id. Keys are in the wire's form.
 *
 * A waiter learns its turn from one read-only transaction, which is the same in every release. The store recognizes it,
 * and answers by leases and not by keys alone: an entry that was removed keeps its place until its lease has ended, and
 * a key that is no entry has no place.
 */
import { prefixEnd } from './bytes.ts'
import { FULL_RANGE } from './requests.ts'
import {
  type ChangesRequest,
  CompareTarget,
  Comparison,
  type KeyValue,
  OperationKind,
  SortOrder,
  SortTarget,
  type Txn,
  type TxnResult,
} from './store-types.ts'

export interface LeaseEntry {
  readonly key: string
  /** Revision that created the key: larger for later arrivals. */
  readonly number: bigint
}

/**
 * The id of a lease without keys that a restore grants. While it lasts, holders of the lost store may still run, so it is
 * ahead of every entry. Its bytes are "restored".
 */
export const RESTORE_LEASE = 0x726573746f726564n

/** Longest wait for a change of a displaced entry, in ms. The end of its lease changes no key, so waiters poll. */
const POLL_MS = 100
const EMPTY_BYTES = new Uint8Array(0)
/** Queues that are recognized by their root. */
const KNOWN_QUEUE = /^lease(?:-run)?\/[^/]+\/$/
/** Marks the entries of other queues, which would otherwise look like the keys of etcd's locks. */
const TAG = 'putnext-'
const ID = /\/(?:putnext-)?([0-9a-f]{16})$/

/** The prefix of the queue that has this entry. */
export const queueOf = (key: string): string => key.slice(0, key.lastIndexOf('/') + 1)

export const entryKey = (queue: string, lease: bigint): string =>
  queue + (KNOWN_QUEUE.test(queue) ? '' : TAG) + lease.toString(16).padStart(16, '0')

export const isEntryOf = (key: string, lease: bigint): boolean => key === entryKey(queueOf(key), lease)

/** @returns the lease whose id ends the key; null if there is none */
export function parseLeaseId(key: string): bigint | null {
  const digits = ID.exec(key)?.[1]
  return digits === undefined ? null : BigInt(`0x${digits}`)
}

/** Whether a key is attached to the lease that it names. That is also true of the keys of etcd's locks. */
export const isQueued = ({ key, lease }: KeyValue): boolean =>
  lease !== 0n && key.endsWith(lease.toString(16))

/** Asks whether an entry is still in line, and for the last key that was created before a revision. */
export function turnQuery({ key, number }: LeaseEntry, before: bigint = number): Txn {
  const queue = queueOf(key)
  const range = {
    ...FULL_RANGE,
    key: queue,
    end: prefixEnd(queue),
    keysOnly: true,
    maxCreateRevision: before - 1n,
    limit: 1n,
    order: SortOrder.SORT_DESCENDING,
    target: SortTarget.SORT_CREATE,
  }
  const target = CompareTarget.COMPARE_CREATE
  return {
    compares: [{ key, end: '', target, number, result: Comparison.EQUAL, value: EMPTY_BYTES }],
    success: [{ kind: OperationKind.RANGE, range }],
    failure: [],
  }
}

/** @returns the entry that asks, if the transaction is a {@link turnQuery}; otherwise null */
export function parseTurnQuery({ compares, success, failure }: Txn): LeaseEntry | null {
  if (compares.length !== 1 || success.length !== 1 || failure.length > 0) return null
  const [compare, operation] = [compares[0]!, success[0]!]
  if (operation.kind !== OperationKind.RANGE || parseLeaseId(compare.key) === null) return null
  const entry = { key: compare.key, number: compare.number }
  const query = turnQuery(entry)
  const { range } = query.success[0] as typeof operation
  const isSame =
    matchesFields(compare, { ...query.compares[0]!, value: compare.value }) &&
    matchesFields(operation.range, range)
  return isSame ? entry : null
}

const matchesFields = <T extends object>(given: T, wanted: T): boolean =>
  (Object.keys(wanted) as (keyof T)[]).every(name => given[name] === wanted[name])

/** The answer to an entry that has lost its place. */
export const NOT_QUEUED: TxnResult = { succeeded: false, results: [] }

/** @param before - the entry to wait for; null if it is the asker's turn */
export function turnReply(before: LeaseEntry | null): TxnResult {
  const values = (before === null ? [] : [before]).map(({ key, number }) => ({
    key,
    value: EMPTY_BYTES,
    createRevision: number,
    modRevision: number,
    changes: 1n,
    lease: parseLeaseId(key) ?? 0n,
  }))
  const range = { values, more: false, count: BigInt(values.length) }
  return { succeeded: true, results: [{ kind: OperationKind.RANGE, range }] }
}

/** @returns the key that an answer to {@link turnQuery} names; null if it names none */
export function keyInTurnReply({ results: [found] }: TxnResult): KeyValue | null {
  return found?.kind === OperationKind.RANGE ? (found.range.values[0] ?? null) : null
}

/** Whether a request for changes is that of a waiter, for the entry before its own. */
export const awaitsEntry = ({ key, end }: ChangesRequest): boolean => end === '' && parseLeaseId(key) !== null

/** How long such a request may wait, in ms. @param now - the awaited key; null if it does not exist */
export const entryWaitMs = ({ waitMs }: ChangesRequest, now: KeyValue | null): number =>
  now !== null && isQueued(now) ? waitMs : Math.min(waitMs, POLL_MS)
