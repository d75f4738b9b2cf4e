/** Many leases in one store, each with a key that ends with it; and whether each ended when it had to. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Grant } from '../store/protocol/store-types.ts'
import { type LocalStore, putUnder } from './store-local.ts'

export interface HoldResult {
  /** All at the same time. */
  readonly held: number
  /** Memory per lease, including its key. */
  readonly bytes: number
  /** Ended before its time. */
  readonly early: number
  /** Not ended {@link GRACE_MS} after its time. */
  readonly missed: number
  /** The longest time that one lasted beyond its own. */
  readonly latestMs: number
}

const TTL_MS = 60_000
/** Every lease is renewed so often, in portions. */
const RENEWED_MS = 30_000
const PORTION_MS = 50
/** Granted at once. */
const GRANTED = 1_000
/** A lease that lasts longer beyond its time counts as missed. */
const GRACE_MS = 1_000

/** Holds so many leases, renewing all of them; then lets them end. @returns when they should all have ended */
export async function holdLeases({ store }: LocalStore, count: number): Promise<HoldResult> {
  const before = memory()
  const grants: Grant[] = []
  /** When each was renewed last, and when its key was removed. */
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
  const renewPortion = (): void => {
    for (let i = Math.ceil((count * PORTION_MS) / RENEWED_MS); i > 0 && grants.length > 0; i--) {
      next = next < grants.length ? next : 0
      renewedAt[next] = performance.now()
      store.renew(grants[next++]!)
    }
  }
  const renewing = setInterval(renewPortion, PORTION_MS)
  while (grants.length < count) {
    const first = grants.length
    const wanted = Math.min(GRANTED, count - first)
    const askedAt = performance.now()
    const made = await Promise.all(
      Array.from({ length: wanted }, () => store.grant({ ttlMs: TTL_MS, savepoint: false })),
    )
    renewedAt.fill(askedAt, first, first + wanted)
    grants.push(...made)
    await store.txn(putUnder(made.map(({ lease }, i) => ({ key: `held/${first + i}`, lease }))))
  }
  await delay(RENEWED_MS)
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
