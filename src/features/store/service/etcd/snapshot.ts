/** A snapshot that etcd's own tools read, and restore a cluster from. */

import { Encoder } from '../../../../distributed/protobuf/encode.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { type KeyValue, peopleRecordsXdr } from '../../../../distributed/store/protocol/store-types.ts'
import type { Steps } from '../../../../stack/base/steps.ts'
import { type BoltBucket, type BoltFile, boltFile } from './bolt-file.ts'
import type { EtcdStore } from './etcd-store.ts'
import { AUTH_BUCKET, AUTH_KEY, storedLease } from './snapshot-reader.ts'
import { revisionKey, storedRevisions } from './stored-revisions.ts'

const encoder = new Encoder()

/** Buckets that etcd expects, even though they are empty. */
const EMPTY = ['alarm', 'auth', 'authRoles', 'authUsers', 'cluster', 'members', 'members_removed']

/** Builds a snapshot of the store as it is at the generator's first step. */
export function* buildSnapshot(store: EtcdStore): Steps<BoltFile> {
  const { history, compactedRevision, applied, auth } = store
  const buckets = new Map<string, BoltBucket>(EMPTY.map(name => [name, []]))
  buckets.set('lease', leaseBucket(store))
  // etcd cannot check our password hashes, so users go into a bucket that only `kv load` reads.
  if (auth.revision > 0n) {
    const value = Buffer.from(new XdrBytes().encode(peopleRecordsXdr, auth.saved.records))
    buckets.set(AUTH_BUCKET, [{ key: Buffer.from(AUTH_KEY), value }])
  }
  buckets.set('key', yield* storedRevisions(history, store.revision, rollbackChanges(store)))
  const meta = [{ key: Buffer.from('consistent_index'), value: uint64(BigInt(applied.index)) }]
  if (compactedRevision > 0n)
    for (const name of ['finishedCompactRev', 'scheduledCompactRev'])
      meta.push({ key: Buffer.from(name), value: revisionKey(compactedRevision, 0) })
  buckets.set('meta', meta)
  return yield* boltFile(buckets)
}

/** The changes that would roll back all open savepoints, as one more revision. A snapshot cannot keep them open. */
function rollbackChanges(store: EtcdStore): KeyValue[] {
  const modRevision = store.revision + 1n
  const removed = { value: new Uint8Array(0), createRevision: 0n, modRevision, changes: 0n, lease: 0n }
  return store.undoEntries.flatMap(({ key, before }) => {
    const now = store.history.get(key)
    // The lease of the earlier value may have ended meanwhile.
    if (before === null || (before.lease !== 0n && store.logged(before.lease) === null))
      return now === null ? [] : { ...removed, key }
    const { createRevision = modRevision, changes = 0n } = now ?? {}
    return { ...before, createRevision, modRevision, changes: changes + 1n }
  })
}

function leaseBucket(store: EtcdStore): BoltBucket {
  const ids = BigUint64Array.from(store.leases).sort()
  const ttlsMs = Array.from(ids, id => store.logged(BigInt.asIntN(64, id))!.ttlMs)
  return {
    length: ids.length,
    at: i => {
      const lease = { id: ids[i]!, ttl: BigInt(Math.ceil(ttlsMs[i]! / 1_000)) }
      return { key: uint64(lease.id), value: encoder.encode(storedLease, lease) }
    },
  }
}

function uint64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeBigUInt64BE(BigInt.asUintN(64, value))
  return bytes
}
