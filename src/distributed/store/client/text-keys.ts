/** Converts the keys of requests from text to the store's form, and those of results back. */
import { type Bytes, keyOf, prefixEnd, storedValue } from '../protocol/bytes.ts'
import { encodeKey, keyAsText } from '../protocol/key-text.ts'
import {
  type ChangesOfRevision,
  type Compare,
  type KeyValue,
  type Operation,
  OperationKind,
  type OperationResult,
  type Range,
  type RangeResult,
  type Txn,
  type TxnResult,
} from '../protocol/store-types.ts'

/** A request in which each `key` and `end` is text or bytes. */
export type WithKeys<T> = T extends Uint8Array | string | number | bigint | boolean | null | undefined
  ? T
  : { readonly [K in keyof T]: K extends 'key' | 'end' ? Bytes : WithKeys<T[K]> }

type WithText<T> = T extends Uint8Array | string | number | bigint | boolean | null | undefined
  ? T
  : { readonly [K in keyof T]: K extends 'key' | 'end' | 'value' ? Bytes : WithText<T[K]> }

/** A {@link Txn} in which each key and each value is text or bytes. */
export type TextTxn = WithText<Txn>

/** A result in which each key is text, and has its bytes beside it. */
export type WithKeyBytes<T> = T extends KeyValue
  ? KeyValue & { readonly keyBytes: Uint8Array }
  : T extends string | number | bigint | boolean | null
    ? T
    : { readonly [K in keyof T]: WithKeyBytes<T[K]> }

/** The `end` of the range of all keys that begin with `prefix`. */
export const endOfPrefix = (prefix: Bytes): string => keyAsText(prefixEnd(keyOf(prefix)))

export const storedRange = (range: WithKeys<Partial<Range>>): Partial<Range> =>
  storedSpan({ ...range, key: range.key ?? '', end: range.end ?? '' })

export const storedSpan = <T extends { readonly key: Bytes; readonly end: Bytes }>(
  span: T,
): T & { readonly key: string; readonly end: string } => ({
  ...span,
  key: keyOf(span.key),
  end: keyOf(span.end),
})

export const storedTxn = ({ compares, success, failure }: TextTxn): Txn => ({
  compares: compares.map(storedCompare),
  success: success.map(storedOperation),
  failure: failure.map(storedOperation),
})

const toBytes = (value: Bytes): Uint8Array => (typeof value === 'string' ? storedValue(value) : value)

const storedCompare = (compare: WithText<Compare>): Compare => ({
  ...compare,
  key: keyOf(compare.key),
  end: keyOf(compare.end),
  value: toBytes(compare.value),
})

function storedOperation(operation: WithText<Operation>): Operation {
  switch (operation.kind) {
    case OperationKind.RANGE:
      return { kind: operation.kind, range: storedSpan(operation.range) }
    case OperationKind.PUT: {
      const { put } = operation
      return { kind: operation.kind, put: { ...put, key: keyOf(put.key), value: toBytes(put.value) } }
    }
    case OperationKind.REMOVE:
      return { kind: operation.kind, remove: storedSpan(operation.remove) }
    case OperationKind.TXN:
      return { kind: operation.kind, txn: storedTxn(operation.txn) }
    default:
      // The encoder refuses it, and names the field.
      return operation
  }
}

/** Not enumerable, so results print and compare as plain records; a getter, so only its users pay for it. */
const KEY_BYTES: PropertyDescriptor = {
  get(this: KeyValue): Uint8Array {
    return encodeKey(this.key)
  },
}

const textValue = (value: KeyValue): WithKeyBytes<KeyValue> =>
  Object.defineProperty(
    { ...value, key: keyAsText(value.key) },
    'keyBytes',
    KEY_BYTES,
  ) as WithKeyBytes<KeyValue>

export const textRange = (range: RangeResult): WithKeyBytes<RangeResult> => ({
  ...range,
  values: range.values.map(textValue),
})

export const textResult = (result: TxnResult): WithKeyBytes<TxnResult> => ({
  ...result,
  results: result.results.map(textOperation),
})

function textOperation(result: OperationResult): WithKeyBytes<OperationResult> {
  switch (result.kind) {
    case OperationKind.RANGE:
      return { ...result, range: textRange(result.range) }
    case OperationKind.PUT:
      return { ...result, put: { previous: result.put.previous && textValue(result.put.previous) } }
    case OperationKind.REMOVE:
      return { ...result, remove: { ...result.remove, previous: result.remove.previous.map(textValue) } }
    case OperationKind.TXN:
      return { ...result, txn: textResult(result.txn) }
  }
}

export const textChanges = (revision: ChangesOfRevision): WithKeyBytes<ChangesOfRevision> => ({
  ...revision,
  changes: revision.changes.map(({ now, before }) => ({
    now: textValue(now),
    before: before && textValue(before),
  })),
})
