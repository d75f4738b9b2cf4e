import { describe, expect, it, vi } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { Journal } from '../../src/distributed/store/journal/journal.ts'
import { Scrubber } from '../../src/distributed/store/replication/scrubber.ts'
import { openStore } from '../../src/distributed/store/server/open.ts'
import { World } from '../../src/entry/sim.ts'
import { StackError } from '../../src/stack/base/errors.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { seedsOf } from '../support/run-size.ts'
import { Site } from './site.ts'

const text = (value: Uint8Array | null | undefined): string | null =>
  value == null ? null : new TextDecoder().decode(value)

/** A program on a store that has just been made. */
async function onStore(program: (client: StoreClient, site: Site) => Promise<void>): Promise<void> {
  const site = new Site()
  await site.open()
  await site.world.until(program(site.client, site))
}

describe('store', () => {
  it('a transaction sees what was at its first read, and its own changes; others see them when it is committed', () =>
    onStore(async client => {
      await client.put('a', '1')
      await client.put('b', '1')
      const [one, other] = [client.begin(), client.begin()]
      expect(text(await other.get('b'))).toBe('1')
      expect(text(await one.get('a'))).toBe('1')
      one.put('a', '2')
      one.remove('b')
      one.put('c', '2')
      expect((await one.list('')).map(({ key, value }) => `${text(key)}${text(value)}`)).toEqual(['a2', 'c2'])
      expect(text((await client.get('a'))?.value)).toBe('1')
      await one.commit()
      expect(text(await other.get('a'))).toBe('1')
      other.put('d', 'of the old a')
      await expect(other.commit()).rejects.toMatchObject({ code: 'ERR_CONFLICT' })
      expect((await client.list('')).values.map(({ key }) => key)).toEqual(['a', 'c'])
      await expect(other.get('a')).rejects.toThrow('committed or aborted')
    }))

  it('what a program does with its buffers, and with what it was given, changes nothing in the store', async () => {
    const world = new World()
    const store = await world.until(openStore('/s', { machine: world.machine('n1') }))
    const program = async (): Promise<void> => {
      const buffer = Buffer.from('one')
      const txn = store.begin()
      txn.put('a', buffer)
      const put = store.put('b', buffer)
      buffer.fill('x')
      await Promise.all([put, txn.commit()])
      for (const key of ['a', 'b']) {
        const found = (await store.get(key))!.value
        expect(text(found)).toBe('one')
        found.fill(0)
        expect(text((await store.get(key))?.value)).toBe('one')
      }
      const { changes } = (await store.watch('a', 2n).next()).value
      changes[0].now.value.fill(0)
      expect(text((await store.get('a'))?.value)).toBe('one')
      await store.close()
    }
    await world.until(program())
  })

  it('openStore() keeps a program running while it waits for changes, and no longer', async () => {
    const world = new World()
    const machine = world.machine('n1')
    let holds = 0
    vi.spyOn(machine, 'hold').mockImplementation(() => {
      holds++
      return () => void holds--
    })
    const store = await world.until(openStore('/s', { machine }))
    const first = store.watch('a').next()
    await world.run(100_000)
    expect(holds).toBe(1)
    await world.until(Promise.all([first, store.put('a', '1')]))
    expect(holds).toBe(0)
    void store.watch('a').next()
    await world.run(100)
    expect(holds).toBe(1)
    await world.until(store.close())
    await world.run(100_000)
    expect(holds).toBe(0)
  })

  it('transact() begins again until nobody is faster', () =>
    onStore(async client => {
      const increment = () =>
        client.transact(async txn => {
          const value = Number(text(await txn.get('n')) ?? 0) + 1
          txn.put('n', `${value}`)
          return value
        })
      const results = await Promise.all(Array.from({ length: 20 }, increment))
      expect(results.sort((a, b) => a - b)).toEqual(Array.from({ length: 20 }, (_, i) => i + 1))
    }))

  it('transact() begins again if what it reads is compacted meanwhile', () =>
    onStore(async client => {
      for (const value of ['1', '2', '3']) await client.put('a', value)
      let attempts = 0
      const seen = await client.transact(async txn => {
        await txn.get('a')
        if (attempts++ === 0) await client.api.compact(await client.put('a', 'later'))
        return text(await txn.get('b'))
      })
      expect([attempts, seen]).toEqual([2, null])
    }))

  it('a lease that nobody renews expires with its keys; a manager that starts again gives it its whole time', async () => {
    const site = new Site()
    await site.open()
    const { world } = site
    const grant = await world.until(site.store.grant({ ttlMs: 10_000, savepoint: false }))
    await world.until(site.client.put('held', 'x', { lease: grant.lease, holder: grant }))
    await world.run(9_000)
    expect(site.store.renew({ ...grant, cookie: new Uint8Array(16) })).toBeNull()
    expect(site.store.renew(grant)).toBe(10_000)
    await world.run(9_000)
    await site.open()
    await world.run(9_000)
    expect(await world.until(site.client.get('held'))).not.toBeNull()
    await world.run(2_000)
    expect(await world.until(site.client.get('held'))).toBeNull()
    expect(site.store.renew(grant)).toBeNull()
    const late = site.client.put('held', 'y', { holder: grant })
    await expect(world.until(late)).rejects.toMatchObject({ reason: 'lease-lost' })
  })

  it('a lease ends although the disk has too much to do when it expires', async () => {
    const site = new Site()
    await site.open()
    const { world, store } = site
    const grant = await world.until(store.grant({ ttlMs: 1_000, savepoint: false }))
    const append = vi.spyOn(Journal.prototype, 'append').mockImplementation(() => {
      throw new StackError('ERR_BUSY', 'the disk is too slow for what is to be stored')
    })
    await world.run(5_000)
    expect([store.leaseCount, store.renew(grant)]).toEqual([1, null])
    append.mockRestore()
    await world.run(1_100)
    expect(store.leaseCount).toBe(0)
  })

  it('watches begin in the past, wait for what comes, and miss nothing', () =>
    onStore(async (client, { world }) => {
      await client.put('a', '1')
      const first = await client.put('b', '1')
      const seen: string[] = []
      const watching = (async () => {
        for await (const { revision, changes } of client.watch('b', first)) {
          seen.push(`${revision} ${changes.map(({ now }) => now.key)}`)
          if (seen.length === 4) return
        }
      })()
      await world.delay(40_000)
      await client.put('c', '1')
      await client.put('b1', '1')
      await client.remove('b')
      await client.put('b', '2')
      await watching
      expect(seen).toEqual(['3 b', '5 b1', '6 b', '7 b'])
      await client.api.compact(5n)
      await expect(client.watch('b', 2n).next()).rejects.toMatchObject({ reason: 'compacted' })
    }))
})

it('a node rereads its disk once a day, part by part, until it ends', async () => {
  const site = new Site()
  await site.open()
  const parts: boolean[] = []
  const scrubber = new Scrubber(site.time, async pause => {
    while (await pause()) parts.push(true)
    parts.push(false)
  })
  await site.world.run(23.9 * 3_600_000)
  expect(parts).toEqual([])
  await site.world.run(0.1 * 3_600_000 + 175)
  scrubber.end()
  await site.world.run(48 * 3_600_000)
  expect(parts).toEqual([true, true, true, false])
})

it('what rots on the disk while the store runs is found and saved anew', async () => {
  const site = new Site()
  const told: string[] = []
  await site.open({ onUpkeepFailed: error => told.push(error.message) })
  const { world, store, client, disk } = site
  await world.until(client.put('a', 'x'.repeat(10_000)))
  await world.until(store.save())
  const scrub = (): Promise<void> => world.until(store.scrub(async () => true))
  await scrub()
  expect(told).toEqual([])
  const [name] = disk.platter.list('/s').filter(name => name.startsWith('snapshot'))
  disk.platter.find(`/s/${name}`).rot(new Prng(1))
  await scrub()
  expect(told).toEqual([expect.stringContaining('J10')])
  await scrub()
  expect(told).toHaveLength(1)
  await site.open()
  expect(text((await world.until(site.client.get('a')))?.value)).toHaveLength(10_000)
})

it('a snapshot that fails leaves nothing on the disk', async () => {
  const site = new Site()
  await site.open()
  const { world, store, client, disk } = site
  await world.until(client.put('a', '1'))
  const before = disk.platter.list('/s')
  disk.settings.fault = (operation, path) =>
    operation === 'write' && path.includes('snapshot') ? { kind: 'full' } : null
  await expect(world.until(store.save())).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
  expect(disk.platter.list('/s')).toEqual(before)
})

describe('store: after a loss of power', () => {
  it.each(seedsOf(8))('seed %i: what was acknowledged is there, and nothing half done', async seed => {
    const random = new Prng(seed)
    const site = new Site(seed)
    /** The last number that each client was told is stored, and the last that it tried. */
    const told = Array.from({ length: 8 }, () => 0)
    const asked = [...told]
    const numberAt = async (key: string): Promise<number> =>
      Number(text((await site.client.get(key))?.value) ?? 0)
    const check = async (): Promise<void> => {
      for (const [client, least] of told.entries()) {
        const value = await numberAt(`a${client}`)
        expect(value).toBe(await numberAt(`b${client}`))
        expect(value).toBeGreaterThanOrEqual(least)
        expect(value).toBeLessThanOrEqual(asked[client]!)
      }
    }
    const write = async (client: number): Promise<never> => {
      for (; ; await site.world.delay(0.1)) {
        const value = ++asked[client]!
        await site.client.transact(txn => {
          txn.put(`a${client}`, `${value}`)
          txn.put(`b${client}`, `${value}`)
        })
        told[client] = value
      }
    }
    for (let life = 0; life < 12; life++) {
      await site.open({ snapshotBytes: 2_000, historyRevisions: 50 })
      await site.world.until(check())
      for (const client of told.keys()) void write(client)
      await site.world.run(1 + random.below(20))
      site.disk.losePower()
    }
    expect(Math.min(...told)).toBeGreaterThan(5)
  })
})

it('store: the log of earlier runs counts towards the next snapshot', async () => {
  const site = new Site()
  const saves = vi.spyOn(Journal.prototype, 'saveSnapshot')
  for (let run = 0; run < 5; run++) {
    await site.open({ snapshotBytes: 3_500 })
    await site.world.until(site.client.put('a', 'x'.repeat(1_000)))
    await site.world.run(100)
    site.disk.losePower()
  }
  expect(saves).toHaveBeenCalledTimes(1)
  saves.mockRestore()
})

it('store: whichever operation of the disk fails while a store is opened, the same program opens it the next time', async () => {
  const site = new Site()
  await site.open({ snapshotBytes: 500 })
  for (let i = 0; i < 20; i++) await site.world.until(site.client.put('a', `${i}`))
  const disk = site.disk.mount()
  let failures = 0
  for (let failing = 1; failures === failing - 1; failing++) {
    let operations = 0
    site.disk.settings.fault = () => (++operations === failing ? { kind: 'error' } : null)
    await site.open({ disk }).catch(() => failures++)
    site.disk.settings.fault = null
    if (failures < failing) break
    await site.open({ disk })
    expect(text((await site.world.until(site.client.get('a')))?.value)).toBe('19')
    await site.world.until(site.store.close())
  }
  expect(failures).toBeGreaterThan(20)
})
