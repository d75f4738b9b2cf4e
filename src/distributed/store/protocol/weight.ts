/** Estimates the size of records, to limit what is sent or saved at once. */
import { type KeyValue, OperationKind, type TxnResult } from './store-types.ts'

/** Bytes counted for a record, in addition to its key and value. */
export const RECORD_BYTES = 64

export const weightOf = ({ key, value }: Pick<KeyValue, 'key' | 'value'>, isKeyOnly = false): number =>
  RECORD_BYTES + key.length + (isKeyOnly ? 0 : value.length)

export const weightOfAll = (values: readonly KeyValue[]): number =>
  values.reduce((bytes, value) => bytes + weightOf(value), 0)

export function weightOfResult({ results }: TxnResult): number {
  let bytes = RECORD_BYTES
  for (const result of results)
    if (result.kind === OperationKind.RANGE) bytes += weightOfAll(result.range.values)
    else if (result.kind === OperationKind.PUT)
      bytes += result.put.previous === null ? RECORD_BYTES : weightOf(result.put.previous)
    else if (result.kind === OperationKind.REMOVE) bytes += weightOfAll(result.remove.previous)
    else bytes += weightOfResult(result.txn)
  return bytes
}
