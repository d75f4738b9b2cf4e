/** The history in etcd's storage format: one entry per change, keyed by revision and position within the revision. */

import { Encoder } from '../../../../distributed/protobuf/encode.ts'
import type { KeyValue } from '../../../../distributed/store/protocol/store-types.ts'
import { exists, type History } from '../../../../distributed/store/state/history.ts'
import { crc32c } from '../../../../stack/base/crc32c.ts'
import { Budget, type Steps, sortInSteps } from '../../../../stack/base/steps.ts'
import type { BoltBucket, BoltEntry } from './bolt-file.ts'
import { keyValue } from './messages/kv.ts'
import { toKeyValueMessage } from './responses.ts'

const encoder = new Encoder()

/**
 * Builds the entries from the history as it is at the generator's first step.
 * @param revision - later changes are left out
 * @param last - the changes of one more revision
 */
export function* storedRevisions(
  history: History,
  revision: bigint,
  last: readonly KeyValue[] = [],
): Steps<BoltBucket> {
  const { compacted } = history
  const budget = new Budget()
  const release = history.hold()
  try {
    // Compaction loses the order of changes within a revision, so the surviving entries are written in key order.
    const old: KeyValue[] = []
    for (const value of history.values(compacted, compacted)) {
      if (value.modRevision < compacted) old.push(value)
      if (budget.spend()) yield
    }
    const values = yield* sortInSteps(old, (a, b) => Number(a.modRevision - b.modRevision))
    const positions: number[] = []
    for (const [i, { modRevision }] of values.entries()) {
      positions.push(modRevision === values[i - 1]?.modRevision ? positions[i - 1]! + 1 : 0)
      if (budget.spend()) yield
    }
    for (let next = compacted; next <= revision; next++)
      for (const [i, position] of history.positionsAt(next).entries()) {
        const value = history.valueOf(position)
        if (next > compacted || exists(value)) {
          values.push(value)
          positions.push(i)
        }
        if (budget.spend()) yield
      }
    for (const [i, value] of last.entries()) {
      values.push(value)
      positions.push(i)
    }
    return { length: values.length, at: i => toBoltEntry(values[i]!, positions[i]!) }
  } finally {
    release()
  }
}

function toBoltEntry(value: KeyValue, position: number): BoltEntry {
  const isDeletion = !exists(value)
  const written = isDeletion ? { key: value.key } : toKeyValueMessage(value)
  return {
    key: revisionKey(value.modRevision, position, isDeletion),
    value: encoder.encode(keyValue, written),
  }
}

export function revisionKey(revision: bigint, position: number, isDeletion = false): Buffer {
  const key = Buffer.alloc(isDeletion ? 18 : 17, isDeletion ? '_t' : '_')
  key.writeBigUInt64BE(revision, 0)
  key.write('_', 8)
  key.writeBigUInt64BE(BigInt(position), 9)
  if (isDeletion) key.write('t', 17)
  return key
}

/** Computes the same hash as an etcd with the same history. */
export function* hashHistory(history: History, revision: bigint): Steps<number> {
  const entries = yield* storedRevisions(history, revision)
  const budget = new Budget()
  let sum = crc32c(Buffer.from('key'))
  for (let i = 0; i < entries.length; i++) {
    const { key, value } = entries.at(i)!
    sum = crc32c(value, 0, value.length, crc32c(key, 0, key.length, sum))
    if (budget.spend(value.length)) yield
  }
  return sum >>> 0
}
