/** The store's clients follow TypeScript's habits: signals, `await using`, text as values, and a program's own group. */
import { getEventListeners } from 'node:events'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { Member } from '../../src/distributed/cluster/member.ts'
import { commitTogether, transactTogether } from '../../src/distributed/store/commit/index.ts'
import {
  CompareTarget,
  Comparison,
  connectStore,
  connectStoreGroup,
  OperationKind,
  openStore,
  type StoreClient,
  type TextTxn,
} from '../../src/distributed/store/index.ts'
import { Journal } from '../../src/distributed/store/journal/journal.ts'
import { Leases } from '../../src/distributed/store/lease/index.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { Names } from '../../src/features/naming/service/names.ts'
import { ETCD_DEFAULTS } from '../../src/features/store/service/etcd/declaration.ts'
import { connectEtcd } from '../../src/features/store/service/etcd-client/connect.ts'
import { delay } from '../../src/stack/base/delay.ts'
import { memberConfig, place, routerConfig, text } from './site.ts'

const NOT_DONE = { code: 'ERR_CONN_ABORTED', mayHaveRun: false, cause: 'enough' }
const UNKNOWN = { ...NOT_DONE, mayHaveRun: true }
const ABORTED = { signal: AbortSignal.abort('enough') }

let world: World
let router: Node
const until = <T>(promise: Promise<T>): Promise<T> => world.until(promise)
const failureOf = (call: Promise<unknown>): Promise<unknown> => call.then(() => 'done').catch(error => error)
const valueAt = async (store: StoreClient, key: string) => text((await until(store.get(key)))?.value)

function startMember(member: number): Promise<Node> {
  const { services, ...machine } = memberConfig(member)
  return world.start({ ...machine, services: { ...services, etcd: ETCD_DEFAULTS } })
}

async function found(member: number): Promise<void> {
  await using group = await connectStoreGroup(router, place(member))
  await group.found()
}

const swap = (from: string, value: string): TextTxn => ({
  compares: [
    {
      key: 'a',
      end: '',
      target: CompareTarget.COMPARE_VALUE,
      result: Comparison.EQUAL,
      number: 0n,
      value: from,
    },
  ],
  success: [
    {
      kind: OperationKind.PUT,
      put: { key: 'a', value, lease: 0n, previous: false, keepValue: false, keepLease: false },
    },
  ],
  failure: [],
})

const readsOf = (store: StoreClient, options: { signal: AbortSignal }): Promise<unknown>[] => [
  store.get('a', options),
  store.list('', options),
  store.range({ key: 'a', ...options }),
  store.begin(options).get('a'),
  store.transact(txn => txn.list(''), options),
  store.changes({ key: 'a', end: '', since: 1n, skip: 0, waitMs: 0, ...options }),
  store.watch('', 1n, options).next(),
]

const changesOf = (store: StoreClient, options: { signal: AbortSignal }): Promise<unknown>[] => [
  store.put('b', 'new', options),
  store.put('c', 'new', options),
  store.remove('a', options),
  store.txn(swap('old', 'new'), options),
  store.transact(txn => txn.put('d', 'new'), options),
  store.grant({ ttlMs: 60_000, savepoint: false, ...options }),
]

beforeEach(async () => {
  world = new World({ seed: 7 })
  await startMember(1)
  router = await world.start(routerConfig(3))
})
afterEach(() => world.end())

const CLIENTS = {
  remote: () => connectStore(router, place(1)),
  etcd: () => connectEtcd(router, `etcd://${place(1).address}`),
  local: () => openStore('/own', { machine: world.machine('own') }),
}

describe.each(['remote', 'etcd', 'local'] as const)('a %s store', kind => {
  let store: StoreClient
  beforeEach(async () => {
    await until(found(1))
    store = await until(CLIENTS[kind]())
    await until(store.put('a', 'old'))
  })
  afterEach(() => until(store[Symbol.asyncDispose]()))

  it('does nothing under a signal that is aborted already', async () => {
    const calls = [...readsOf(store, ABORTED), ...changesOf(store, ABORTED)]
    for (const failure of await until(Promise.all(calls.map(failureOf))))
      expect(failure).toMatchObject(NOT_DONE)
    await world.run(100)
    expect((await until(store.list(''))).values.map(({ key }) => key)).toEqual(['a'])
  })

  it('shares one listener among its calls, and removes it', async () => {
    const { signal } = new AbortController()
    const calls = [...readsOf(store, { signal }), ...changesOf(store, { signal })]
    // The RPC client has one too.
    expect(getEventListeners(signal, 'abort').length).toBeLessThanOrEqual(2)
    await until(Promise.all(calls))
    expect(getEventListeners(signal, 'abort')).toEqual([])
    expect(await valueAt(store, 'd')).toBe('new')
  })

  it('ends a watch that waits', async () => {
    const stop = new AbortController()
    await using watch = store.watch('a', 0n, { signal: stop.signal })
    const next = failureOf(watch.next())
    await world.run(100)
    stop.abort('enough')
    expect(await next).toMatchObject(NOT_DONE)
    await world.run(10)
    expect(getEventListeners(stop.signal, 'abort')).toEqual([])
  })

  it.each([0, 100])('closes a watch that has waited for %i ms at the end of its block', async ms => {
    const watch = store.watch('a')
    const next = watch.next()
    await world.run(ms)
    const ended = Promise.all([next, watch[Symbol.asyncDispose]()])
    const late = world.run(100).then(() => 'late')
    expect(await Promise.race([ended, late])).toEqual([{ done: true, value: undefined }, undefined])
    await late
  })

  it('compares with text, and puts text, in a transaction', async () => {
    expect((await until(store.txn(swap('öld', 'x')))).result.succeeded).toBe(false)
    expect((await until(store.txn(swap('old', 'nëw')))).result.succeeded).toBe(true)
    expect(await valueAt(store, 'a')).toBe('nëw')
  })

  it('refuses a signal in the wrong place', async () => {
    const { signal } = new AbortController()
    const wrong = (value: unknown) => value as never
    for (const call of [
      () => store.get('a', wrong(signal)),
      () => store.list('a', wrong(signal)),
      () => store.remove('a', wrong(signal)),
      () => store.remove('a', wrong({ singal: signal })),
      () => store.put('a', '', { signal: wrong(new AbortController()) }),
      () => store.watch('a', wrong({ signal })).next(),
    ])
      await expect(call()).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
  })
})

it.each([
  ['remote', true],
  ['remote', false],
  ['etcd', true],
] as const)(
  'calls to a %s store that is down end, and are not sent later (used before: %s)',
  async (kind, isUsed) => {
    await until(found(1))
    const store = await until(CLIENTS[kind]())
    if (isUsed) await until(store.put('z', 'old'))
    await world.kill('n1')
    const stop = new AbortController()
    const [reads, changes] = [readsOf, changesOf].map(callsOf =>
      callsOf(store, { signal: stop.signal }).map(failureOf),
    )
    const other = store.put('other', 'new')
    await world.run(3_000)
    stop.abort('enough')
    for (const failure of await Promise.all(reads!)) expect(failure).toMatchObject(NOT_DONE)
    for (const failure of await Promise.all(changes!)) expect(failure).toMatchObject(UNKNOWN)
    await world.run(1_000)
    await startMember(1)
    await until(other)
    await world.run(5_000)
    const keys = (await until(store.list(''))).values.map(({ key }) => key)
    expect(keys.filter(key => key !== 'z')).toEqual(['other'])
    expect(getEventListeners(stop.signal, 'abort')).toEqual([])
    await until(store.close())
  },
)

it('connecting takes a signal', async () => {
  await world.losePower('n1')
  const stop = new AbortController()
  const connecting = failureOf(connectStore(router, { ...place(1), signal: stop.signal }))
  await world.run(1_000)
  stop.abort('enough')
  expect(await connecting).toMatchObject(NOT_DONE)
  expect(await failureOf(connectEtcd(router, 'etcd://10.0.0.1', ABORTED))).toMatchObject(NOT_DONE)
  await world.run(1_000)
})

it('an abort of a transaction over two stores says whether the commit was sent', async () => {
  await startMember(2)
  const stores = await until(
    Promise.all([1, 2].map(member => found(member).then(() => connectStore(router, place(member))))),
  )
  const [left, right] = stores as [StoreClient, StoreClient]
  const early = new AbortController()
  const steps = transactTogether(
    [left, right],
    (one, other) => {
      one.put('a', 'new')
      other.put('a', 'new')
      early.abort('enough')
    },
    { signal: early.signal },
  )
  expect(await until(failureOf(steps))).toMatchObject(NOT_DONE)
  await world.run(100)
  expect(await until(left.get('a'))).toBeNull()

  const late = new AbortController()
  const commit = commitTogether([left, left.begin()], [right, right.begin({ signal: late.signal })])
  late.abort('enough')
  expect(await failureOf(commit)).toMatchObject(UNKNOWN)
  for (const store of stores) await until(store.close())
})

it('the end of a block frees a lease, and commits only what was released', async () => {
  await until(found(1))
  const work = async () => {
    await using store = await CLIENTS.remote()
    const leases = new Leases(store, router.runtime)
    for (const value of ['released', 'left']) {
      await using lease = await leases.acquire('job', { savepoint: true, waitMs: 0 })
      await lease.store.put('a', value)
      await expect(lease.release(ABORTED)).rejects.toMatchObject(NOT_DONE)
      await expect(lease.release(ABORTED.signal as never)).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
      if (value === 'released') await lease.release()
    }
    await using _ = await leases.acquire('job', { waitMs: 0 })
    const txn = store.begin()
    {
      using ending = txn
      ending.put('a', 'never')
    }
    await expect(txn.commit()).rejects.toMatchObject({ code: 'ERR_ALREADY' })
    return { store, value: text((await store.get('a'))?.value) }
  }
  const { store, value } = await until(work())
  expect(value).toBe('released')
  await expect(until(store.get('a'))).rejects.toMatchObject({ code: 'ERR_STREAM_CLOSED' })
})

it('the end of a block closes a journal, ends registrations, and leaves a cluster', async () => {
  const store = await until(CLIENTS.local())
  const { disk, runtime } = router
  const options = { disk, folder: '/journal', owner: 'r', random: runtime.identity, found: true }
  const leased = async () => (await store.list('')).values.filter(({ lease }) => lease !== 0n).length
  const work = async () => {
    {
      await using journal = await Journal.open(options)
      journal.append(1, Uint8Array.of(7))
      await journal.flush()
      await using names = new Names(store, runtime)
      await names.register('web', { name: 'w1', addresses: ['10.0.0.5'], port: 80 })
      const registered = await leased()
      await using _ = new Member(store, runtime, { cluster: 'school', name: 'anna' })
      await delay(runtime, 1_000)
      expect(registered).toBeGreaterThan(0)
      expect(await leased()).toBeGreaterThan(registered)
    }
    expect(await leased()).toBe(0)
    // An open journal would still have the folder's lock.
    await using again = await Journal.open(options)
    expect(again.lastIndex).toBe(1)
  }
  await until(work())
  await until(store.close())
})

it('a program founds a group, and changes its members', async () => {
  for (const member of [2, 3]) await startMember(member)
  const work = async () => {
    await using group = await connectStoreGroup(router, place(1))
    const seen = async () =>
      (await group.members()).map(({ name, votes, leads }) => `${name}${votes ? '' : '?'}${leads ? '!' : ''}`)
    await expect(group.found([], ABORTED)).rejects.toMatchObject(NOT_DONE)
    expect(await seen()).toEqual([])
    await group.found([place(2).address])
    await expect(group.found()).rejects.toMatchObject({ code: 'ERR_ALREADY', mayHaveRun: false })
    await group.add(place(3))
    expect(await seen()).toEqual(['n1!', 'n2', 'n3'])
    const stop = new AbortController()
    const removal = group.remove('n3', { signal: stop.signal })
    stop.abort('enough')
    await expect(removal).rejects.toMatchObject(UNKNOWN)
    await group.transferTo('n2')
    await group.remove('n1')
    expect(await seen()).toEqual(['n2!', 'n3'])
    return group
  }
  const closed = await until(work())
  await expect(closed.members()).rejects.toMatchObject({ code: 'ERR_STREAM_CLOSED' })
})
