/** Many leases in one store, in virtual time: PUTNEXT_LEASES of them, 20,000 by default. */
import { expect, it } from 'vitest'
import type { Grant } from '../../../src/distributed/store/protocol/store-types.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { Site } from '../site.ts'

const COUNT = Number(process.env['PUTNEXT_LEASES'] ?? 20_000)
const AT_ONCE = 1_000
const TTL_MS = 100_000
/** From a lease's end to that of its keys: a flush, and those before it. */
const LATE_MS_MAX = 100

it(`${COUNT} leases: each ends after its time, not before, and soon`, async () => {
  const random = new Prng(1)
  const site = new Site()
  await site.open({ segmentBytes: 1024 * 1024, snapshotBytes: 2 ** 40 })
  const { world, store } = site
  const grants: Grant[] = []
  const deadlines = new Map<bigint, number>()
  const renewed = (lease: bigint): unknown => deadlines.set(lease, world.nowMs + TTL_MS)
  while (grants.length < COUNT) {
    const asked = Array.from({ length: AT_ONCE }, () => store.grant({ ttlMs: TTL_MS, savepoint: false }))
    const made = await world.until(Promise.all(asked))
    for (const { lease } of made) renewed(lease)
    grants.push(...made)
  }
  expect(store.leaseCount).toBe(COUNT)
  // Some are renewed, at any time; a lease that has ended cannot be.
  for (let i = 0; i < COUNT; i++) {
    const grant = grants[random.below(COUNT)]!
    if (i % AT_ONCE === 0) await world.run(10)
    expect(store.renew(grant)).toBe(TTL_MS)
    renewed(grant.lease)
  }
  const due = [...deadlines.values()].sort((a, b) => a - b)
  /** How many are over at the most, and at least. */
  let [most, least] = [0, 0]
  while (least < COUNT) {
    await world.run(10)
    while (most < COUNT && due[most]! <= world.nowMs) most++
    while (least < COUNT && due[least]! <= world.nowMs - LATE_MS_MAX) least++
    const gone = COUNT - store.leaseCount
    expect(gone).toBeLessThanOrEqual(most)
    expect(gone).toBeGreaterThanOrEqual(least)
  }
  expect(store.leaseCount).toBe(0)
  expect(grants.every(grant => store.renew(grant) === null)).toBe(true)
})
