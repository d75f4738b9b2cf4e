// @module-tag short
/** What the caller of a transaction over several stores is told, message by message. */
import { expect, it } from 'vitest'
import type { StoreClient } from '../../../src/distributed/store/client/client.ts'
import type { Transaction } from '../../../src/distributed/store/client/transaction.ts'
import { transactTogether } from '../../../src/distributed/store/commit/together.ts'
import { Outcome } from '../../../src/distributed/store/protocol/store-types.ts'
import { text } from '../site.ts'
import { StoreGroup, wrapped } from '../store-group.ts'

async function two(): Promise<[StoreGroup, [StoreClient, StoreClient]]> {
  const group = await StoreGroup.open('a', 'b')
  return [group, [group.at('a').client, group.at('b').client]]
}

const set = (stores: [StoreClient, StoreClient], ...values: number[]): Promise<void> =>
  transactTogether(stores, (...txns) => {
    for (const [at, txn] of txns.entries()) txn.put('k', `${values[at]}`)
  })
const numberIn = async (txn: Transaction): Promise<number> => Number(text(await txn.get('k')))
const idOf = (number: number): Uint8Array => new Uint8Array(Uint32Array.of(number, 1, 1, 1).buffer)

it.each(['throws', 'is refused', 'returns'])(
  'a function that %s after reading half of a transfer runs again',
  async how => {
    const [{ world }, stores] = await two()
    await world.until(set(stores, 5, 5))
    const sums: number[] = []
    const adding = transactTogether(stores, async (left, right) => {
      const first = await numberIn(left)
      if (sums.length === 0) await set(stores, 4, 6)
      sums.push(first + (await numberIn(right)))
      if (how === 'throws' && sums.at(-1) !== 10) throw new Error('the sum is wrong')
      if (how === 'is refused' && sums.at(-1) !== 10) await right.get('')
      return sums.at(-1)
    })
    expect([await world.until(adding), sums]).toEqual([10, [11, 10]])
  },
)

it('an error on reads that were true together reaches the caller unchanged', async () => {
  const [{ world }, stores] = await two()
  const error = new Error('too little money')
  let runs = 0
  const failing = transactTogether(stores, async (...txns) => {
    runs++
    for (const txn of txns) await txn.get('k')
    txns[0]!.abort()
    throw error
  })
  await expect(world.until(failing)).rejects.toBe(error)
  expect(runs).toBe(1)
})

it('a transaction on one store never reads half of another', async () => {
  const [{ world }, [store]] = await two()
  const read: unknown[] = []
  const reading = store.transact(async txn => {
    read.push(await txn.get('x'))
    await store.transact(other => ['x', 'y'].map(key => other.put(key, '1')))
    read.push(await txn.get('y'))
    throw new Error('own')
  })
  await expect(world.until(reading)).rejects.toThrow('own')
  expect(read).toEqual([null, null])
})

it("a participant's full disk leaves nothing unknown", async () => {
  const [group, stores] = await two()
  group.between = (_, peer) => ({ ...wrapped(peer), prepare: () => 'disk-full' })
  await expect(group.world.until(set(stores, 1, 1))).rejects.toMatchObject({
    code: 'ERR_DISK_FULL',
    mayHaveRun: false,
  })
})

it('a commit that arrives after its client was told "aborted" is refused', async () => {
  const [{ world, members }, stores] = await two()
  const { service, store } = members.get('a')!
  const [own, other] = stores.map(client => {
    const txn = client.begin()
    txn.put('k', 'late')
    return { store: client.place!, change: txn.finish() }
  })
  const together = { coordinator: own!.store, own: own!.change, parts: [other!] }
  const among = { protocol: 0, parts: [own!, other!] } as const
  const id = idOf(1)
  expect(await world.until(service.conclude({ id, cluster: store.cluster, since: idOf(0) }))).toBe(
    Outcome.ABORTED,
  )
  expect(await world.until(service.joint({ id, commit: { hasCoordinator: true, together } }))).toBe('decided')
  expect(await world.until(service.joint({ id, commit: { hasCoordinator: false, among } }))).toBe('decided')
  // Nor does another store take it, as one that was restored from this one.
  const atOther = members.get('b')!.service.joint({ id: idOf(2), commit: { hasCoordinator: true, together } })
  expect(await world.until(atOther)).toBe('moved')
})

it('a store presumes no abort if it may have forgotten the decision, or is another store', async () => {
  const [{ world, members }] = await two()
  const { service, store } = members.get('a')!
  const { cluster, joint } = store
  const decide = (number: number) =>
    joint.decide({ id: idOf(number), participant: cluster, isCommitted: true, byHand: false })
  await world.until(Promise.all(Array.from({ length: 10_002 }, (_, number) => decide(number))))
  const { latest } = await world.until(service.introduce([]))
  const conclude = (number: number, since: Uint8Array, at = cluster) =>
    world.until(service.conclude({ id: idOf(number), cluster: at, since }))
  expect(await conclude(1, idOf(0))).toBe(Outcome.MOVED)
  expect(await conclude(20_000, latest, cluster + 1n)).toBe(Outcome.MOVED)
  expect(await conclude(20_000, latest)).toBe(Outcome.ABORTED)
})

it('E3PC: a member that leads again goes on from the log, not from what it had in memory', async () => {
  const [group, stores] = await two()
  const { store, service } = group.at('b')
  const states: unknown[] = []
  group.between = (_, peer) => ({
    ...wrapped(peer),
    site: ({ body }) => {
      states.push(body)
      return ''
    },
  })
  const about = {
    id: idOf(1),
    protocol: 0,
    sites: stores.map(({ place }) => place!),
    from: 0,
    to: 1,
  } as const
  const body = { kind: 'vote?', phase: '', round: 0, attempt: 0 }
  await group.world.until(service.site({ ...about, body, change: stores[1].begin().finish() }))
  // Another member leads meanwhile, and prepares to commit.
  await group.world.until(store.joint.saveSite({ ...store.joint.sites[0]!, phase: 'pre-commit', attempt: 0 }))
  store.follow()
  await store.lead()
  await group.world.until(
    service.site({ ...about, body: { ...body, kind: 'elect', round: 2 }, change: null }),
  )
  await group.world.run(10)
  expect(states.at(-1)).toMatchObject({ kind: 'state', phase: 'pre-commit' })
})
