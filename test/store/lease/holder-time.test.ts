/** A right ends for its holder before it ends in the store, although answers are late or the holder's clock is slow. */
import { beforeEach, describe, expect, it } from 'vitest'
import { Member, type Piece } from '../../../src/distributed/cluster/index.ts'
import type { StoreClient } from '../../../src/distributed/store/client/client.ts'
import { Leases, type LeaseTime } from '../../../src/distributed/store/lease/index.ts'
import { Names } from '../../../src/features/naming/service/names.ts'
import { lockFile } from '../../../src/features/nfs/client/lock-file.ts'
import { FileLocks } from '../../../src/features/nfs/service/file/locks.ts'
import { anyAborted } from '../../../src/stack/base/delay.ts'
import { createTimers } from '../../../src/stack/machine/deadline.ts'
import { Site } from '../site.ts'
import { LATE_MS, lateLink } from './late-link.ts'

let site: Site
beforeEach(async () => {
  site = new Site()
  await site.open()
})

/** Waits for an exclusive right. @returns the signal that ends it */
type Take = (store: StoreClient, time: LeaseTime, name: string) => Promise<AbortSignal>

const lease: Take = async (store, time) => (await new Leases(store, time).acquire('printer')).signal

const fileLock: Take = async (store, time, machine) => {
  const server = new FileLocks(site.client, site.time, ['data'])
  const { signal } = await lockFile(store, time, 'data/a', { machine })
  server.close()
  return signal
}

const piece: Take = async (store, time, name) => {
  const member = new Member(store, time, { cluster: 'c', name, address: name })
  const { signal } = await new Promise<Piece>(resolve => {
    const program = (given: Piece): Promise<unknown> => {
      resolve(given)
      return anyAborted(given.signal)
    }
    // The first member keeps the piece even if it counts as slow.
    const weight = name === 'first' ? 100 : 1
    void member.work('w', program, { weight }).then(() => member.add('w', ['p']))
  })
  return signal
}

describe.each([
  ['a lease', lease],
  ['a file lock', fileLock],
  ["a member's piece", piece],
])('%s ends for a holder that is cut off before the next holder gets it', (_, take) => {
  it.each([
    ['the grant is answered late', 'grant', 1, 1_000],
    ['renewals are answered late', 'renew', 1, 5_000],
    ["the holder's clock is 0.9 % slow", null, 0.991, 5_000],
  ] as const)('%s', async (_, late, clockSpeed, heldMs) => {
    const { world } = site
    const machine = world.machine('first')
    machine.clockSpeed = clockSpeed
    const { client, cut } = lateLink(world, site.client, late)
    const first = await world.until(
      take(client, { clock: machine.clock, timers: createTimers(machine) }, 'first'),
    )
    const hasEndedBefore = take(site.client, site.time, 'next').then(() => first.aborted)
    await world.run(heldMs)
    expect(first.aborted).toBe(false)
    cut()
    expect(await world.until(hasEndedBefore, 20_000)).toBe(true)
  })
})

it('cached names are valid for 10 s from the request, although its answer is late', async () => {
  const { world } = site
  const { client, cut } = lateLink(world, site.client, 'txn')
  const names = new Names(client, site.time)
  cut()
  await world.run(LATE_MS + 1)
  expect(names.isValid).toBe(true)
  await world.run(10_000 - LATE_MS)
  expect(names.isValid).toBe(false)
})
