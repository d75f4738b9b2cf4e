/**
 * Keeps a restored store from giving away what a client of the lost store may still hold. Such a client stops within one
 * TTL. So saved keys with a lease come back for their TTL, under a lease that is not renewed, and {@link RESTORE_LEASE}
 * stands for the leases that were granted after the backup.
 */

import { StoreClient } from '../../../distributed/store/client/client.ts'
import { isPresence, isRunningKey } from '../../../distributed/store/protocol/presence.ts'
import { entryKey, isEntryOf, queueOf, RESTORE_LEASE } from '../../../distributed/store/protocol/queue.ts'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import {
  COOKIE_BYTES,
  CompareTarget,
  Comparison,
  type Operation,
  OperationKind,
  type StoreV1Client,
} from '../../../distributed/store/protocol/store-types.ts'
import { weightOf } from '../../../distributed/store/protocol/weight.ts'
import { PREFIX as NAMES } from '../../naming/service/registry.ts'
import type { LeasedKey } from './leased-keys.ts'

/** Limits per transaction, small enough for an etcd backend too. */
const BATCH_KEYS = 50
const BATCH_BYTES = 1024 * 1024

/** Putnext's own services write these keys again. An entry of a queue, or {@link RESTORE_LEASE}, guards what they mean. */
const REWRITTEN = [NAMES, 'member/', 'service/', 'centre/', 'nfs-lock/', 'nfs-callers/']

/** @returns for how long the store grants no lease, in ms; 0 if it cannot do that: it is kept in etcd, or its leader is too old */
export async function suspendGrants(
  api: StoreV1Client,
  leased: readonly LeasedKey[],
  unsavedTtlMs: number,
): Promise<number> {
  const actors = leased.filter(({ key }) => isPresence(key) || isRunningKey(key))
  const ttlMs = Math.ceil(actors.reduce((longest, one) => Math.max(longest, one.ttlMs), unsavedTtlMs))
  if (ttlMs === 0) return 0
  const cookie = crypto.getRandomValues(new Uint8Array(COOKIE_BYTES))
  const grant = { lease: RESTORE_LEASE, ttlMs, cookie, savepoint: false }
  let reply = await api.grantAs(grant)
  // An earlier load has granted it.
  if (!reply.isGranted && reply.refusal === 'lease-taken') {
    await api.revoke(RESTORE_LEASE)
    reply = await api.grantAs(grant)
  }
  if (reply.isGranted) return (await refusesLocks(api)) ? ttlMs : 0
  if (reply.refusal === 'etcd-members') return 0
  throw new StoreRefusal(reply.refusal)
}

/** Any release grants {@link RESTORE_LEASE}, but 0.7.0 gives it no meaning. The lock's condition never holds, so nothing is written. */
async function refusesLocks(api: StoreV1Client): Promise<boolean> {
  const [key, value] = [`restore/${RESTORE_LEASE.toString(16)}`, new Uint8Array(0)]
  const never = {
    key,
    end: '',
    target: CompareTarget.COMPARE_CREATE,
    result: Comparison.LESS,
    number: 0n,
    value,
  }
  const put = { key, value, lease: RESTORE_LEASE, previous: false, keepValue: false, keepLease: false }
  try {
    await new StoreClient(api).txn({
      compares: [never],
      success: [{ kind: OperationKind.PUT, put }],
      failure: [],
    })
    return false
  } catch (error) {
    // A lease that is missing has lasted its time.
    if (error instanceof StoreRefusal && ['restored', 'lease-missing'].includes(error.reason)) return true
    throw error
  }
}

/** Brings the keys back. A key that the store has already stays as it is. */
export async function restoreLeasedKeys(api: StoreV1Client, leased: readonly LeasedKey[]): Promise<void> {
  const store = new StoreClient(api)
  const byTtl = new Map<number, LeasedKey[]>()
  for (const saved of leased) {
    if (!isEntryOf(saved.key, saved.lease) && REWRITTEN.some(prefix => saved.key.startsWith(prefix))) continue
    if (!byTtl.has(saved.ttlMs)) byTtl.set(saved.ttlMs, [])
    byTtl.get(saved.ttlMs)!.push(saved)
  }
  for (const [ttlMs, keys] of byTtl) {
    const { lease } = await store.grant({ ttlMs, savepoint: false })
    try {
      for (const batch of batchesOf(keys, lease))
        await store.txn({ compares: [], success: batch, failure: [] })
    } catch (error) {
      // The TTL has passed, so the holders have stopped.
      if (!(error instanceof StoreRefusal && error.reason === 'lease-missing')) throw error
    }
  }
}

function* batchesOf(keys: readonly LeasedKey[], lease: bigint): Generator<Operation[]> {
  const batch: Operation[] = []
  const seen = new Set<string>()
  let bytes = 0
  for (const { value, ...saved } of keys) {
    const key = isEntryOf(saved.key, saved.lease) ? entryKey(queueOf(saved.key), lease) : saved.key
    if (seen.has(key)) continue
    seen.add(key)
    const weight = 2 * weightOf({ key, value })
    if (batch.length === BATCH_KEYS || (batch.length > 0 && bytes + weight > BATCH_BYTES)) {
      yield batch.splice(0)
      bytes = 0
    }
    bytes += weight
    const put = { key, value, lease, previous: false, keepValue: false, keepLease: false }
    const target = CompareTarget.COMPARE_CREATE
    const isNew = { key, end: '', target, result: Comparison.EQUAL, number: 0n, value: new Uint8Array(0) }
    const txn = { compares: [isNew], success: [{ kind: OperationKind.PUT, put } as const], failure: [] }
    batch.push({ kind: OperationKind.TXN, txn })
  }
  if (batch.length > 0) yield batch
}
