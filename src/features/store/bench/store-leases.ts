/** Holds many leases in one store, each with an attached key, and checks that each expires on time. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Grant } from '../../../distributed/store/protocol/store-types.ts'
import { type LocalStore, putUnder } from './store-local.ts'

export interface HoldResult {
  /** Number of leases held at the same time. */
  readonly held: number
  /** Memory per lease, including its key. */
  readonly bytes: number
  /** Number of leases that expired too early. */
  readonly early: number
  /** Number of leases still alive {@link GRACE_MS} after their deadline. */
  readonly missed: number
  /** Longest time that a lease outlived its deadline, in ms. */
  readonly latestMs: number
}

const TTL_MS = 60_000
/** Renewal interval of each lease, in ms. Renewals run in batches. */
const RENEW_MS = 30_000
const RENEW_BATCH_MS = 50
/** Number of leases granted per batch. */
const GRANT_BATCH = 1_000
/** A lease that outlives its deadline by more than this many ms counts as missed. */
const GRACE_MS = 1_000

/** Holds and renews `count` leases, then lets them expire. @returns once all should have expired */
export async function holdLeases({ store }: LocalStore, count: number): Promise<HoldResult> {
  const before = memory()
  const grants: Grant[] = []
  /** Per lease: time of the last renewal, and time its key was removed. */
  const renewedAt = new Float64Array(count)
  const endedAt = new Float64Array(count)
  const unwatch = store.watch({
    key: 'held/',
    end: 'held0',
    onChanges: (_, changes) => {
      for (const { now } of changes)
        if (now.changes === 0n) endedAt[Number(now.key.slice('held/'.length))] = performance.now()
    },
  })
  let next = 0
  const renewBatch = (): void => {
    for (let i = Math.ceil((count * RENEW_BATCH_MS) / RENEW_MS); i > 0 && grants.length > 0; i--) {
      next = next < grants.length ? next : 0
      renewedAt[next] = performance.now()
      store.renew(grants[next++]!)
    }
  }
  const renewing = setInterval(renewBatch, RENEW_BATCH_MS)
  while (grants.length < count) {
    const first = grants.length
    const wanted = Math.min(GRANT_BATCH, count - first)
    const requestedAt = performance.now()
    const made = await Promise.all(
      Array.from({ length: wanted }, () => store.grant({ ttlMs: TTL_MS, savepoint: false })),
    )
    renewedAt.fill(requestedAt, first, first + wanted)
    grants.push(...made)
    await store.txn(putUnder(made.map(({ lease }, i) => ({ key: `held/${first + i}`, lease }))))
  }
  await delay(RENEW_MS)
  clearInterval(renewing)
  const held = store.leaseCount
  const bytes = (memory() - before) / count
  await delay(TTL_MS + 2 * GRACE_MS)
  unwatch()
  let [early, missed, latestMs] = [0, 0, 0]
  for (let i = 0; i < count; i++) {
    const lateMs = endedAt[i]! - renewedAt[i]! - TTL_MS
    if (endedAt[i] === 0 || lateMs > GRACE_MS) missed++
    else if (lateMs < 0) early++
    latestMs = Math.max(latestMs, lateMs)
  }
  return { held, bytes, early, missed, latestMs }
}

const memory = (): number => {
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}
