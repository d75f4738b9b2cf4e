// @module-tag short
/** Leases as an interface without cookies has them. */
import { expect, it } from 'vitest'
import { leaseTime } from '../../../src/distributed/store/server/leases-by-id.ts'
import { Site } from '../site.ts'

it('a lease is seen and renewed by its number alone, until it ends', async () => {
  const site = new Site()
  await site.open()
  const { world, store, client } = site
  const { lease } = await world.until(store.grant({ ttlMs: 10_000, savepoint: false }, 7n))
  await world.until(client.put('a', '1', { lease }))
  await world.run(4_000)
  const { leasesById } = store
  expect(leasesById.ids).toEqual([7n])
  expect(leasesById.timeToLive(lease)).toMatchObject({ ttlMs: 10_000, keys: new Set(['a']) })
  expect(Math.round(leasesById.timeToLive(lease)!.leftMs / 1_000)).toBe(6)
  expect(leasesById.renew(lease)).toBe(10_000)
  await world.run(9_000)
  expect(leasesById.timeToLive(lease)).not.toBeNull()
  await world.run(2_000)
  expect([leasesById.timeToLive(lease), leasesById.renew(lease), leasesById.ids]).toEqual([null, null, []])
  expect(store.applied.index).toBeGreaterThan(2)
})

it('a lease whose number and cookie its client chose is granted once, though it is asked for twice', async () => {
  const site = new Site()
  await site.open()
  const { world, store } = site
  const grant = { lease: 7n, ttlMs: 10_000, cookie: new Uint8Array(16).fill(1), savepoint: false }
  const both = await world.until(Promise.all([store.grantAs(grant), store.grantAs(grant)]))
  expect([...both, await world.until(store.grantAs(grant))]).toEqual([grant, grant, grant])
  const other = { ...grant, cookie: new Uint8Array(16).fill(2) }
  await expect(world.until(store.grantAs(other))).rejects.toMatchObject({ reason: 'lease-taken' })
  expect(await world.until(leaseTime(store, 7n, false))).toMatchObject({ ttlMs: 10_000, leftMs: 10_000 })
  expect(await world.until(leaseTime(store, 8n, true))).toMatchObject({ ttlMs: 0 })
})
