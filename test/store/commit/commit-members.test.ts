// @module-tag heavy
/** Transactions over replicated stores whose members die and change, and what the client is told. In virtual time. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { PROC_UNAVAIL, RpcStatusError } from '../../../src/distributed/rpc/index.ts'
import type { StoreClient } from '../../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../../src/distributed/store/client/group.ts'
import { MemberConnection } from '../../../src/distributed/store/client/member-connection.ts'
import { connectStore, connectToStore } from '../../../src/distributed/store/client/remote.ts'
import { AddressBook, STORES_MAX } from '../../../src/distributed/store/commit/address-book.ts'
import {
  commitAmong,
  commitTogether,
  type Share,
  transactTogether,
} from '../../../src/distributed/store/commit/together.ts'
import { JointTxns } from '../../../src/distributed/store/server/joint-txns.ts'
import { StoreService } from '../../../src/distributed/store/server/service.ts'
import type { Node } from '../../../src/entry/node.ts'
import { startLab, World } from '../../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, storeConfig, text } from '../site.ts'

const PROTOCOLS = ['two-phase', 'e3pc', 'three-phase'] as const

let world: World
let router: Node
/** Has the members n1, n2 and n3, of which n1 leads. */
let seats: StoreClient
/** Is on n4 alone. */
let bank: StoreClient

const connect = (number: number, timeoutMs = 30_000): Promise<StoreClient> =>
  world.until(connectStore(router, { ...place(number), timeoutMs }))
const read = async (store: StoreClient): Promise<string | null> =>
  text((await world.until(store.get('k')))?.value)

/** Writes a key on each store. @returns what the client is told */
function write(protocol: (typeof PROTOCOLS)[number], ...stores: StoreClient[]): Promise<string> {
  const shares = stores.map((store): Share => {
    const txn = store.begin()
    txn.put('k', 'new')
    return [store, txn]
  }) as [Share, Share]
  return (protocol === 'two-phase' ? commitTogether(...shares) : commitAmong(protocol, ...shares)).then(
    () => 'done',
    error => (error.mayHaveRun ? 'unknown' : 'not done'),
  )
}

/** Lets the next fitting call of a method hang, before or after its work. @returns a promise for that moment */
function hang<T extends object, A>(
  prototype: T,
  method: keyof T,
  when: 'before' | 'after',
  fits: (argument: A) => boolean = () => true,
): Promise<void> {
  const target = prototype as Record<string, (...all: unknown[]) => Promise<unknown>>
  const original = target[method as string]!
  return new Promise(resolve => {
    const spy = vi.spyOn(target, method as string).mockImplementation(async function (this: T, ...all) {
      if (!fits(all[0] as A)) return original.apply(this, all)
      spy.mockRestore()
      if (when === 'after') await original.apply(this, all)
      resolve()
      return new Promise(() => {})
    })
  })
}
const atDecision = (when: 'before' | 'after'): Promise<void> =>
  hang(JointTxns.prototype, 'commit', when, ({ atMs }: { atMs: number }) => atMs > 0)

/** Makes all stores keep only one address of each other store, as the data of 0.4.0 has. */
function asOld(): void {
  vi.spyOn(AddressBook.prototype, 'save').mockResolvedValue()
  vi.spyOn(StoreService.prototype, 'introduce').mockResolvedValue({ refusal: '', latest: new Uint8Array(16) })
}

/** Gives the store of n2 the members n5 and n6 alone, and ends the former ones. */
async function replaceMembers(...running: string[]): Promise<void> {
  const group = await world.until(Group.connect(router, place(2)))
  await world.until(group.remove('n1'))
  for (const member of [5, 6]) {
    await world.start(memberConfig(member))
    await world.until(group.add(place(member)))
  }
  await world.until(group.transferLeadership('n5'))
  for (const name of ['n2', 'n3']) await world.until(group.remove(name))
  for (const name of running) await world.kill(name)
  group.close()
}

afterEach(async () => {
  vi.restoreAllMocks()
  await world.end()
})

describe('a replicated store and a single one', () => {
  beforeEach(async () => {
    world = new World({ seed: 7 })
    router = await world.start(routerConfig(6))
    for (const member of [1, 2, 3]) await world.start(memberConfig(member))
    await world.start(storeConfig(4))
    await world.until(foundGroup(router, [place(1), place(2), place(3)]))
    seats = await connect(1)
    bank = await connect(4)
  })

  it.each(PROTOCOLS)('%s reaches a store whose leader died after the client connected', async protocol => {
    await world.kill('n1')
    expect(await world.until(write(protocol, bank, seats))).toBe('done')
    expect([await read(seats), await read(bank)]).toEqual(['new', 'new'])
    expect(seats.place!.address).not.toBe(place(1).address)
  })

  it.each([
    ['before', 'not done', null],
    ['after', 'done', 'new'],
  ] as const)(
    'the leader dies %s its decision, and the other store restarts: %s',
    async (when, told, value) => {
      const deciding = atDecision(when)
      const writing = write('two-phase', seats, bank)
      await world.until(deciding)
      for (const name of ['n1', 'n4']) await world.kill(name)
      // The participant has to find the coordinator by its own log.
      asOld()
      await world.start(storeConfig(4))
      expect(await world.until(writing)).toBe(told)
      expect([await read(seats), await read(bank)]).toEqual([value, value])
    },
  )

  it.each(PROTOCOLS)('%s: the client learns of a commit that all stores have finished', async protocol => {
    const replying = hang(StoreService.prototype, 'joint', 'after')
    const writing = write(protocol, seats, bank)
    await world.until(replying)
    await world.run(3_000)
    for (const name of ['n1', 'n4']) await world.kill(name)
    expect(await world.until(writing)).toBe('done')
  })

  it('the client learns of a commit in which the other store is only read', async () => {
    const replying = hang(StoreService.prototype, 'joint', 'after')
    let runs = 0
    const writing = transactTogether([seats, bank], async (own, other) => {
      await other.get('k')
      own.put('k', `run ${++runs}`)
    })
    await world.until(replying)
    await world.run(1_000)
    await world.kill('n1')
    await world.until(writing)
    expect(await read(seats)).toBe('run 1')
  })

  it.each(['e3pc', 'three-phase'] as const)(
    '%s ends when the first leader dies after the votes',
    async protocol => {
      const counting = hang(StoreService.prototype, 'site', 'before', ({ to }: { to: number }) => to === 0)
      const writing = write(protocol, seats, bank)
      await world.until(counting)
      await world.kill('n1')
      expect(await world.until(writing)).toBe('not done')
      expect([await read(seats), await read(bank)]).toEqual([null, null])
    },
  )

  it('with the coordinator down, the outcome is unknown only if the commit was sent', async () => {
    const hasty = await connect(4, 3_000)
    const deciding = atDecision('after')
    const writing = write('two-phase', hasty, seats)
    await world.until(deciding)
    await world.kill('n4')
    expect(await world.until(writing)).toBe('unknown')
    await world.run(5_000)
    expect(await world.until(write('two-phase', hasty, seats))).toBe('not done')
  })

  it('the address book keeps its limit when many stores are introduced at once', async () => {
    const keeping = vi.spyOn(JointTxns.prototype, 'saveAddresses')
    const { callLeader: ask } = await world.until(connectToStore(router, place(4)))
    for (const first of [1, 201]) {
      const places = Array.from({ length: 400 }, (_, at) => ({
        cluster: BigInt(first + (at >> 1)),
        name: '',
        ...place(5 + (at % 2)),
      }))
      await world.until(ask(api => api.introduce(places)))
    }
    await world.run(3_000)
    const { knownStores } = keeping.mock.contexts[0] as JointTxns
    expect([knownStores.length, knownStores.at(-1)]).toEqual([STORES_MAX, 400n])
  })

  it('a retired store is left alone by a link, and gets ever fewer announcements', async () => {
    expect(await world.until(write('two-phase', bank, seats))).toBe('done')
    await world.start(memberConfig(5))
    await world.until(foundGroup(router, [place(5)]))
    const lone = await connect(5)
    expect(await world.until(write('two-phase', lone, seats))).toBe('done')
    await world.run(3_000)
    await world.until(seats.close())
    for (const name of ['n1', 'n2', 'n3', 'n5']) await world.kill(name)
    await world.start(memberConfig(5))
    await world.run(100_000)
    const calls = [
      vi.spyOn(MemberConnection.prototype, 'poll'),
      vi.spyOn(MemberConnection.prototype, 'connect'),
    ]
    await world.run(70_000)
    const [asked, dialled] = calls.map(
      ({ mock }) =>
        (mock.contexts as MemberConnection[]).filter(line => line.endpoint.address === place(1).address)
          .length,
    )
    expect([asked, dialled]).toEqual([0, 1])
  })

  /** Leaves the bank in doubt and down, while all members of the coordinator are replaced. */
  async function missAllChanges(): Promise<void> {
    const deciding = atDecision('before')
    void write('two-phase', seats, bank)
    await world.until(deciding)
    for (const name of ['n1', 'n4']) await world.kill(name)
    await replaceMembers('n2', 'n3')
  }

  it('a store in doubt is sent the new members of a coordinator that has none of its old ones', async () => {
    await missAllChanges()
    await world.start(storeConfig(4))
    expect(await read(bank)).toBe(null)
  })

  it('a commit is sent to a participant whose members were all replaced while the coordinator was down', async () => {
    const deciding = atDecision('after')
    void write('two-phase', bank, seats)
    await world.until(deciding)
    for (const name of ['n1', 'n4']) await world.kill(name)
    await replaceMembers('n2', 'n3')
    await world.start(storeConfig(4))
    await world.run(15_000)
    const { callLeader: ask } = await world.until(connectToStore(router, place(4)))
    expect(await world.until(ask(api => api.openTxns()))).toEqual([])
    expect(await read(await connect(5))).toBe('new')
  })

  it('a store that is too old to take addresses is refused, by a client and by a coordinator', async () => {
    const stores = [await connect(2), await connect(4)] as const
    const commit = () =>
      world.until(transactTogether(stores, (...txns) => void txns.map(txn => txn.put('old', ''))))
    const introduce = vi.spyOn(StoreService.prototype, 'introduce')
    introduce.mockRejectedValue(RpcStatusError.accepted(PROC_UNAVAIL))
    await expect(commit()).rejects.toThrow(/^the member at .* too old$/)
    introduce.mockResolvedValueOnce({ refusal: '', latest: new Uint8Array(16) })
    await expect(commit()).rejects.toMatchObject({ reason: 'store-upgrade', mayHaveRun: false })
  })

  it.each(['a later transaction', 'a client that meets the lock', 'an operator'])(
    'a doubt that an older version left ends when %s brings an address',
    async means => {
      asOld()
      await missAllChanges()
      await world.kill('n5')
      await world.start(memberConfig(5))
      vi.restoreAllMocks()
      await world.start(storeConfig(4))
      await world.start(storeConfig(1, {}, { directory: '/other' }))
      await expect(read(bank)).rejects.toMatchObject({ hint: expect.stringContaining('putnext txn locate') })
      const stores = [await connect(5), await connect(4)] as const
      const { callLeader: ask } = await world.until(connectToStore(router, place(4)))
      const locate = async (number: number) =>
        (await world.until(ask(api => api.introduce([{ cluster: 0n, name: '', ...place(number) }])))).refusal
      if (means === 'an operator') expect([await locate(1), await locate(6)]).toEqual(['not-awaited', ''])
      else if (means === 'a later transaction')
        await world.until(transactTogether(stores, (_, other) => other.put('later', '')))
      else await world.until(transactTogether(stores, (_, other) => other.get('k')))
      expect(await read(bank)).toBe(null)
    },
  )
})

it.each(PROTOCOLS)('%s commits at once between stores that are 600 ms apart, with TLS', async protocol => {
  const single = { services: { store: { directory: '/data' } } }
  const member = { services: { store: { directory: '/data', replicated: true } } }
  const far = (name: string) => ({ endpoints: ['n4', name], impair: { delay: '300ms' } })
  const started = await startLab({
    seed: 2,
    trust: true,
    nodes: { n1: member, n2: member, n3: member, n4: single, n5: single },
    links: ['n1 -- n2', 'n2 -- n3', 'n1 -- n3', far('n1'), far('n2'), far('n3'), 'n4 -- n5'],
  })
  world = started.world
  const at = (number: number) => ({ address: `10.77.${number}.2`, port: 7379 })
  const client = started.lab.node('n4')
  await world.until(foundGroup(started.lab.node('n2'), [at(1), at(2), at(3)]))
  const stores = await world.until(Promise.all([4, 1, 5].map(number => connectStore(client, at(number)))))
  await world.kill('n1')
  expect(await world.until(write(protocol, ...stores))).toBe('done')
  expect([await read(stores[0]!), await read(stores[1]!)]).toEqual(['new', 'new'])
})
