// @module-tag heavy
/** A store that three nodes have, in virtual time: nothing that was acknowledged is lost, whichever of them is gone. */
import { describe, expect, it } from 'vitest'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { LeaderLink } from '../../src/distributed/store/client/leader-link.ts'
import { Leases } from '../../src/distributed/store/lease/index.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { memberConfig, place, storeConfig, text } from './site.ts'
import {
  eachHasThreeStores,
  eventMs,
  events,
  leader,
  members,
  rotLastFlush,
  router,
  store,
  withGroup,
  world,
} from './three-stores.ts'

eachHasThreeStores()

async function keys(): Promise<(string | null)[]> {
  const { values } = await world.until(store.list('k'))
  return values.map(({ key, value }) => `${key}=${text(value)}`)
}

it('a client writes, its leader dies, and it goes on with another one', async () => {
  await world.until(store.put('k1', 'a'))
  const first = await leader()
  await world.kill(first)
  await world.until(store.put('k2', 'b'))
  expect(await keys()).toEqual(['k1=a', 'k2=b'])
  expect(await leader()).not.toBe(first)
})

it('who found a member that could not name the others finds them later', async () => {
  const first = await leader()
  const other = ['n1', 'n2'].find(name => name !== first)!
  const { settings } = world.machine(other).disk
  settings.fault = () => ({ kind: 'error' })
  await world.until(store.put('k', 'a'))
  await world.run(100)
  const late = await world.until(LeaderLink.connect(router, [place(Number(other[1]))]))
  settings.fault = null
  // It opens its store anew.
  await world.run(3_000)
  for (let i = 0; i < 3; i++) await world.until(late.backOff())
  expect(late.endpoint).toEqual(place(Number(first[1])))
  late.close()
})

describe('a member that leads and is stopped in order', () => {
  /** What happens while it ends. */
  async function stop(name: string): Promise<readonly string[]> {
    const before = events.length
    await world.stop(name)
    return events.slice(before)
  }

  it('lets another one lead before it ends, while clients write', async () => {
    const writing = (async () => {
      for (let i = 0; i < 500; i++) await store.put('k', `${i}`)
    })()
    for (let stops = 0; stops < 5; stops++) {
      await world.run(50)
      const first = await leader()
      expect(await stop(first)).toEqual(['store.follows', 'store.leads', 'node.closed'])
      await world.start(memberConfig(Number(first.slice(1))))
      expect(await leader()).not.toBe(first)
    }
    await world.until(writing)
    expect(await keys()).toEqual(['k=499'])
  })

  it('waits for nobody if nobody is there', async () => {
    const first = await leader()
    for (const name of ['n1', 'n2', 'n3']) if (name !== first) await world.kill(name)
    await world.run(300)
    const { nowMs } = world
    expect(await stop(first)).toEqual(['store.follows', 'node.closed'])
    expect(eventMs.get('store.follows')).toBe(nowMs)
  })
})

it('all lose their power at once, and have what was acknowledged', async () => {
  for (let i = 0; i < 50; i++) await world.until(store.put(`k${i % 7}`, `${i}`))
  const before = await keys()
  for (const member of [1, 2, 3]) await world.losePower(`n${member}`)
  for (const member of [1, 2, 3]) await world.start(memberConfig(member))
  expect(await keys()).toEqual(before)
})

describe('a last flush that rotted on two disks is there again when the third member comes', () => {
  it.each([
    // Nobody can tell it from a flush that was not completed: the others are waited for.
    ['at once, if they died in the middle of writing', 10, 0],
    ['at any time, if they had nothing to write', 300, 60_000],
  ])('%s', async (_, quietMs, lateMs) => {
    for (let i = 0; i < 20; i++) await world.until(store.put('k', `${i}`))
    await world.run(quietMs)
    for (const member of [1, 2, 3]) await world.kill(`n${member}`)
    for (const member of [1, 2]) await rotLastFlush(member)
    for (const member of [1, 2]) await world.start(memberConfig(member))
    await world.run(lateMs)
    await world.start(memberConfig(3))
    expect(await keys()).toEqual(['k=19'])
  })
})

describe('a member whose disk lost something in the middle', () => {
  const folder = '/store'
  /** Changes something that later writes follow, while the member is down. */
  async function spoil(
    member: number,
    kind: 'log' | 'snapshot',
    at: (bytes: Uint8Array) => number,
  ): Promise<void> {
    const disk = world.machine(`n${member}`).disk.mount()
    const name = (await world.until(disk.list(folder))).find(one => one.startsWith(`${kind}-`))!
    const file = await world.until(disk.open(`${folder}/${name}`, 'write'))
    const bytes = new Uint8Array(await world.until(file.size()))
    await world.until(file.read(bytes, 0))
    await world.until(file.writeDurably(Uint8Array.of(bytes[at(bytes)]! ^ 1), at(bytes)))
  }
  const filesOf = (member: number): Promise<string[]> =>
    world.until(world.machine(`n${member}`).disk.share().list(folder))

  it.each([
    ['log', 10],
    ['log', 300],
    ['snapshot', 300],
  ] as const)('%s', async (kind, writes) => {
    for (let i = 0; i < writes; i++) await world.until(store.put(`k${i % 7}`, `${i}`))
    const before = await keys()
    const number = (await members()).members.find(({ name }) => name === 'n2')!.id
    await world.kill('n2')
    await spoil(2, kind, kind === 'log' ? () => 500 : bytes => bytes.length >> 1)
    await world.start(memberConfig(2))
    expect(events.filter(name => name === 'store.damaged')).toHaveLength(1)
    expect((await filesOf(2)).filter(name => name.endsWith('.damaged'))).not.toEqual([])
    await world.run(3_000)
    const told = (await members()).members.find(({ name }) => name === 'n2')!
    expect([told.id, told.votes, told.behind]).toEqual([number, true, 0])
    // It has all again, and counts.
    await world.kill('n1')
    expect(await keys()).toEqual(before)
    await world.start(memberConfig(1))
    await world.run(3_000)
    await world.kill('n3')
    expect(await keys()).toEqual(before)
  })

  it('leads, and saves anew what another member needs', async () => {
    const first = await leader()
    const late = ['n1', 'n2', 'n3'].find(name => name !== first)!
    await world.kill(late)
    for (let i = 0; i < 80; i++) await world.until(store.put(`k${i % 3}`, 'x'.repeat(100)))
    const { platter } = world.machine(first).disk
    const random = new Prng(1)
    for (const { path, inode } of platter.files)
      if (/\/(log|snapshot)-\d+$/.test(path)) for (let i = 0; i < 5; i++) inode.rot(random, 300, 700)
    await world.start(memberConfig(Number(late.slice(1))))
    await world.run(3_000)
    expect(events).toContain('store.not-saved')
    expect((await members()).members.map(({ behind }) => behind)).toEqual([0, 0, 0])
  })

  it('has no vote until then', async () => {
    await world.until(store.put('k', 'old'))
    const first = await leader()
    const [second, third] = ['n1', 'n2', 'n3']
      .filter(name => name !== first)
      .map(name => Number(name.slice(1)))
    await world.kill(`n${third}`)
    for (let i = 0; i < 10; i++) await world.until(store.put('k', 'new'))
    await world.kill(`n${second}`)
    await world.kill(first)
    await spoil(second!, 'log', () => 500)
    for (const member of [second!, third!]) await world.start(memberConfig(member))
    // Together they would have a majority, and know nothing of what was acknowledged.
    await expect(world.until(store.get('k'))).rejects.toThrow()
    await world.start(memberConfig(Number(first.slice(1))))
    expect(text((await world.until(store.get('k')))?.value)).toBe('new')
  })
})

it('a lease is held, and a watch misses nothing, while leaders come and go', async () => {
  const lease = await world.until(new Leases(store, router.runtime).acquire('job', { ttlMs: 2_000 }))
  const seen: (string | null)[] = []
  const watch = store.watch('k')
  const watching = (async () => {
    for await (const { changes } of watch) {
      seen.push(...changes.map(({ now }) => text(now.value)))
      if (seen.length === 30) return
    }
  })()
  await world.run(10)
  for (let i = 0; i < 30; i++) {
    if (i % 10 === 5) {
      const name = await leader()
      await world.kill(name)
      await world.until(store.put(`k${i}`, `${i}`, { holder: lease.holder }))
      await world.start(memberConfig(Number(name.slice(1))))
    } else await world.until(store.put(`k${i}`, `${i}`, { holder: lease.holder }))
  }
  await world.until(watching)
  expect(seen).toEqual(Array.from({ length: 30 }, (_, i) => `${i}`))
  expect(lease.signal.aborted).toBe(false)
  await world.until(lease.release())
})

it('a member with an empty disk is another member: it is added, gets a snapshot, and takes the place of the former one', async () => {
  await world.kill('n2')
  for (let i = 0; i < 200; i++) await world.until(store.put(`k${i % 5}`, 'x'.repeat(200)))
  await world.start(memberConfig(2, { directory: '/new' }))
  expect((await members()).members.filter(({ name }) => name === 'n2')).toHaveLength(1)
  await withGroup(group => group.add(place(2)))
  expect(events).toContain('store.opened')
  await world.run(5_000)
  const told = (await members()).members
  expect(told.map(({ name, votes, behind }) => [name, votes, behind])).toEqual(
    expect.arrayContaining(['n1', 'n2', 'n3'].map(name => [name, true, 0])),
  )
  expect(told).toHaveLength(3)
})

it('a member that comes back at another address is added again, and goes on with its log and its vote', async () => {
  await world.until(store.put('k1', 'a'))
  const { id } = (await members()).members.find(({ name }) => name === 'n2')!
  await world.kill('n2')
  await world.until(store.put('k2', 'b'))
  await world.start({ ...memberConfig(4), name: 'n2' })
  await withGroup(group => group.add(place(4)))
  await world.run(1_000)
  const { address } = place(4)
  const told = (await members()).members
  expect(told).toHaveLength(3)
  expect(told.find(({ name }) => name === 'n2')).toMatchObject({ id, address, votes: true, behind: 0 })
  await world.kill('n1')
  expect(await keys()).toEqual(['k1=a', 'k2=b'])
})

it('a member that leads tells the others if its address has changed', async () => {
  await world.kill('n3')
  await world.until(store.put('k', 'a'))
  for (const name of ['n1', 'n2']) await world.kill(name)
  // Only n2 has all that was acknowledged.
  await world.start({ ...memberConfig(4), name: 'n2' })
  await world.start(memberConfig(3))
  expect(await keys()).toEqual(['k=a'])
  expect((await members()).members.find(({ leads }) => leads)).toMatchObject({ name: 'n2', ...place(4) })
})

it('nodes that have a store already, alone or with others, are not taken into this one', async () => {
  await world.start(storeConfig(4))
  await expect(withGroup(group => group.add(place(4)))).rejects.toThrow('one node has this store alone')
  await world.kill('n4')
  await world.start(memberConfig(4, { directory: '/other' }))
  await world.until(foundGroup(router, [place(4)]))
  await expect(withGroup(group => group.add(place(4)))).rejects.toThrow('belongs to another store')
  await expect(world.until(foundGroup(router, [place(4)]))).rejects.toThrow('belongs to a store already')
})

it('another member leads when it is asked to; one that is removed has no vote any more', async () => {
  await withGroup(group => group.transferLeadership('n2'))
  expect(await leader()).toBe('n2')
  await world.until(store.put('k', '1'))
  await withGroup(group => group.remove('n2'))
  await world.until(store.put('k', '2'))
  expect((await members()).members.map(({ name }) => name)).toEqual(['n1', 'n3'])
  expect(await keys()).toEqual(['k=2'])
})

it('a member that is started as if it had its store alone does not open it', async () => {
  await world.until(store.put('k', '1'))
  await world.kill('n1')
  await expect(world.start(storeConfig(1))).rejects.toThrow('the store in /store is replicated')
  await world.start(memberConfig(1))
})

it('a member whose disk is slow gets a snapshot, opens its store anew, and goes on from there', async () => {
  const late = (await leader()) === 'n2' ? 3 : 2
  await world.kill(`n${late}`)
  for (let i = 0; i < 200; i++) await world.until(store.put(`k${i % 5}`, 'x'.repeat(200)))
  const { settings } = world.machine(`n${late}`).disk
  settings.fault = () => ({ kind: 'stall', ms: 60 })
  await world.start(memberConfig(late))
  for (let i = 0; i < 100; i++) {
    await world.run(100)
    await world.until(store.put(`k${i % 5}`, 'x'.repeat(200)))
  }
  settings.fault = () => null
  await world.run(2_000)
  expect((await members()).members.map(({ behind }) => behind)).toEqual([0, 0, 0])
})
