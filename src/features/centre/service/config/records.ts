/** The form of this folder's records in the store: JSON with a format version. */

import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { VALUE_BYTES } from '../../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'

const FORMAT = 1

/** @throws StackError `ERR_MSG_TOO_LONG` */
export function recordText(value: unknown): string {
  const text = JSON.stringify({ format: FORMAT, value })
  if (Buffer.byteLength(text) <= VALUE_BYTES) return text
  throw new StackError('ERR_MSG_TOO_LONG', `the change is larger than ${VALUE_BYTES} bytes`, {
    hint: 'make it in several steps',
  })
}

function parseRecord(key: string, bytes: Uint8Array): unknown {
  try {
    const { format, value } = JSON.parse(Buffer.from(bytes).toString())
    if (format === FORMAT && value !== undefined) return value
  } catch {
    // Reported below.
  }
  throw new StackError('ERR_DAMAGED', `the store's key ${key} is not a record of format ${FORMAT}`, {
    hint: 'run the centre with the version of Putnext that wrote it, or restore the key from a backup',
  })
}

/** @returns the records by the rest of their keys, in order @throws StackError `ERR_DAMAGED` */
export async function readRecords<T>(store: StoreClient, prefix: string): Promise<Map<string, T>> {
  const { values } = await store.list(prefix)
  return new Map(values.map(({ key, value }) => [key.slice(prefix.length), parseRecord(key, value) as T]))
}
