import { expect, it } from 'vitest'
import { decodeChangeBatch, encodeChangeBatch } from './change-batch.ts'
import { arePlainPuts, PlainPuts } from './plain-puts.ts'
import {
  type Change,
  CompareTarget,
  Comparison,
  type Operation,
  OperationKind,
  type Put,
} from './store-types.ts'

const NO_OPTIONS = { lease: 0n, previous: false, keepValue: false, keepLease: false }
const put = (bytes: number, more: Partial<Put> = {}): Operation => ({
  kind: OperationKind.PUT,
  put: { key: '\xff'.repeat(bytes % 7), value: new Uint8Array(bytes).fill(bytes), ...NO_OPTIONS, ...more },
})
const change = (operation: Operation, number = 1): Change => ({
  txn: { compares: [], success: [operation], failure: [] },
  holder: null,
  request: { session: -5n - BigInt(number), number: 2 ** 40 + number, settled: 2 ** 31 + number },
})

it('reads what the decoder reads', () => {
  const entry = encodeChangeBatch([0, 1, 2, 3, 4, 5, 300].map(bytes => change(put(bytes), bytes)))
  expect(arePlainPuts(entry)).toBe(true)
  const puts = new PlainPuts(entry)
  for (const wanted of decodeChangeBatch(entry)) {
    expect(puts.next()).toBe(true)
    expect(puts.command.change).toEqual(wanted)
  }
  expect(puts.next()).toBe(false)
})

it('leaves a batch with any other change to the decoder', () => {
  const plain = change(put(3))
  const compare = { key: 'k', end: '', number: 0n, value: new Uint8Array(0) }
  const txns = [
    { compares: [{ ...compare, target: CompareTarget.COMPARE_MOD, result: Comparison.EQUAL }] },
    { success: [] },
    { success: [put(1), put(2)] },
    { failure: [put(1)] },
  ]
  const options = [
    { lease: 1n },
    { lease: 1n << 32n },
    { previous: true },
    { keepValue: true },
    { keepLease: true },
  ]
  const others: Change[] = [
    ...txns.map(txn => ({ ...plain, txn: { ...plain.txn, ...txn } })),
    ...options.map(more => change(put(3, more))),
    change({ kind: OperationKind.REMOVE, remove: { key: 'k', end: '', previous: false } }),
    { ...plain, holder: { lease: 0n, cookie: new Uint8Array(16) } },
    { ...plain, request: null },
  ]
  for (const other of others)
    for (const batch of [[other], [plain, other, plain]])
      expect(arePlainPuts(encodeChangeBatch(batch))).toBe(false)
  expect(arePlainPuts(encodeChangeBatch([plain]).subarray(0, -4))).toBe(false)
})

it('does not take the change behind a put without a request for that request', () => {
  const nested = (inner: Operation): Operation => ({
    kind: OperationKind.TXN,
    txn: { compares: [], success: [inner], failure: [] },
  })
  const remove: Operation = { kind: OperationKind.REMOVE, remove: { key: '', end: '', previous: false } }
  // The two levels are as long as a request, and the rest looks like a plain put.
  const txn = { compares: [], success: [nested(nested(put(3)))], failure: [remove] }
  const batch = [
    { ...change(put(3)), request: null },
    { txn, holder: null, request: null },
  ]
  expect(arePlainPuts(encodeChangeBatch(batch))).toBe(false)
})
