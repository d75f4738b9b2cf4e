/**
 * Makes a resent change take effect only once. The change also writes a marker key, and a duplicate that finds this key
 * does nothing. The key lasts until the client has its answer or its session ends.
 */

import { make } from '../../../../distributed/protobuf/fields.ts'
import type { LeaseEntry } from '../../../../distributed/store/protocol/queue.ts'
import { refuseIf, StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import {
  type Change,
  type Operation,
  OperationKind,
  type Request,
  type Txn,
} from '../../../../distributed/store/protocol/store-types.ts'
import {
  type Compare,
  compare,
  deleteRangeRequest,
  type KeyValueMessage,
  putRequest,
  type RequestOp,
  rangeRequest,
  requestOp,
  type TxnRequest,
  type TxnResponse,
} from '../etcd/messages/kv.ts'
import { toTxnRequest } from './requests.ts'
import { doneKey, holderKey, settledEnd, settledKey } from './reserved.ts'
import { given } from './results.ts'

/** The marker keys of answered changes are deleted once every this many changes. */
const SWEEP_INTERVAL = 64
const VALUE = 3
const CREATE = 1
const LEASE = 4
/** The values of a marker: which of its two branches a transaction ran. */
const MARKS = { success: Buffer.from('success'), failure: Buffer.from('failure') } as const

const changes = (operations: readonly Operation[]): boolean =>
  operations.some(
    operation =>
      operation.kind === OperationKind.PUT ||
      operation.kind === OperationKind.REMOVE ||
      (operation.kind === OperationKind.TXN &&
        (changes(operation.txn.success) || changes(operation.txn.failure))),
  )

const put = (key: string, value: Uint8Array, lease: bigint): RequestOp =>
  make(requestOp, { requestPut: make(putRequest, { key, value, lease }) })
const removeAll = (key: string, rangeEnd: string): RequestOp =>
  make(requestOp, { requestDeleteRange: make(deleteRangeRequest, { key, rangeEnd }) })
const read = (key: string): RequestOp => make(requestOp, { requestRange: make(rangeRequest, { key }) })

/** Builds a comparison that holds if the key, or every key in the range, is absent. */
const isAbsent = (key: string, rangeEnd = ''): Compare => make(compare, { target: CREATE, key, rangeEnd })

/**
 * Wraps a change in the checks that stop duplicates.
 * @param request - null for a read-only transaction
 * @param isUnsure - the change was sent before, so write the marker even if nothing changes, to stop a late duplicate
 * @param entry - the holder's entry in the queue of its lease, if that is known
 */
export function guardChange(
  { txn, holder }: Change,
  request: Request | null,
  isUnsure: boolean,
  entry?: LeaseEntry,
): TxnRequest {
  const inner = toTxnRequest(txn)
  const guards: Compare[] =
    holder === null
      ? []
      : [make(compare, { target: VALUE, key: holderKey(holder.lease), value: holder.cookie })]
  const holderReads = holder === null ? [] : [read(holderKey(holder.lease))]
  if (holder !== null && entry !== undefined) {
    guards.push(
      make(compare, { target: LEASE, key: entry.key, lease: holder.lease }),
      make(compare, { target: CREATE, key: entry.key, createRevision: entry.number }),
    )
    holderReads.push(read(entry.key))
  }
  if (request === null)
    return { compare: guards, success: [make(requestOp, { requestTxn: inner })], failure: holderReads }
  const { session, number } = request
  const key = doneKey(session, number)
  const marked = (list: 'success' | 'failure'): readonly RequestOp[] =>
    isUnsure || changes(txn[list]) ? [...inner[list], put(key, MARKS[list], session)] : inner[list]
  const requestTxn = { ...inner, success: marked('success'), failure: marked('failure') }
  return {
    compare: [isAbsent(key), isAbsent(settledKey(session, number + 1), settledEnd(session)), ...guards],
    success: [make(requestOp, { requestTxn }), ...sweep(request)],
    failure: [read(key), ...holderReads],
  }
}

/**
 * Deletes the markers of answered changes, and in the same step writes a "settled" key. A late duplicate then finds
 * either its marker or that key.
 */
function sweep({ session, number, settled }: Request): readonly RequestOp[] {
  if (number % SWEEP_INTERVAL !== 0) return []
  return [
    removeAll(doneKey(session, 0), doneKey(session, settled)),
    removeAll(settledKey(session, 0), settledKey(session, settled)),
    put(settledKey(session, settled), Buffer.alloc(0), session),
  ]
}

export interface PriorAttempt {
  readonly txn: Txn
  readonly revision: bigint
  readonly succeeded: boolean
}

/** The outcome: the transaction's response, or the marker left by an earlier attempt. */
export type Guarded =
  { readonly kind: 'answer'; readonly response: TxnResponse } | ({ readonly kind: 'before' } & PriorAttempt)

/** @throws StoreRefusal `lease-lost`, `settled` */
export function readGuarded(
  { txn, holder }: Change,
  request: Request | null,
  response: TxnResponse,
  entry?: LeaseEntry,
): Guarded {
  const { succeeded, responses } = response
  if (succeeded) {
    const inner = given(responses[0]?.responseTxn)
    return { kind: 'answer', response: { ...inner, header: response.header } }
  }
  const found = responses.map(({ responseRange }) => responseRange?.kvs[0] ?? null)
  const mark = request === null ? null : (found[0] ?? null)
  if (mark !== null) return { kind: 'before', txn, revision: mark.modRevision, succeeded: isSuccess(mark) }
  const [held = null, inLine] = found.slice(request === null ? 0 : 1)
  const isHeld = holder === null || (held !== null && Buffer.compare(held.value, holder.cookie) === 0)
  const isInLine =
    entry === undefined || (inLine?.lease === holder?.lease && inLine?.createRevision === entry.number)
  refuseIf(!isHeld || !isInLine, 'lease-lost')
  throw new StoreRefusal('settled')
}

const isSuccess = ({ value }: KeyValueMessage): boolean => MARKS.success.equals(value)
