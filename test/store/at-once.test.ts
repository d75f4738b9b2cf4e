/** Changes that a program makes in one turn: they go to the store together, and each is done by itself. */
import { expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { Journal } from '../../src/distributed/store/journal/journal.ts'
import { encodeChangeBatch } from '../../src/distributed/store/protocol/change-batch.ts'
import { OperationKind, StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { openStore } from '../../src/distributed/store/server/open.ts'
import { StoreService } from '../../src/distributed/store/server/service.ts'
import { World } from '../../src/entry/sim.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { routerConfig, Site, storeConfig } from './site.ts'

const COUNT = 600

it('each has a revision, in order, and one that is refused does not concern the others; the log has a few entries', async () => {
  const world = new World()
  const machine = world.machine('n1')
  const store = await world.until(openStore('/s', { machine }))
  const puts = Array.from({ length: COUNT }, (_, i) => store.put(`k${i}`, `${i}`))
  const refused = store.put('x', '1', { lease: 9n })
  refused.catch(() => {})
  const removed = store.remove('k7')
  const revisions = await world.until(Promise.all(puts))
  expect(revisions).toEqual(Array.from({ length: COUNT }, (_, i) => BigInt(i + 2)))
  await expect(refused).rejects.toMatchObject({ reason: 'lease-missing' })
  expect(await world.until(removed)).toBe(true)
  expect((await world.until(store.list('k'))).count).toBe(BigInt(COUNT - 1))
  await world.until(store.close())
  const disk = machine.disk.mount()
  const journal = await world.until(Journal.open({ disk, folder: '/s', owner: 'store', random: new Prng(1) }))
  expect(journal.lastIndex).toBeLessThan(10)
  await world.until(journal.close())
  const again = await world.until(openStore('/s', { machine }))
  expect((await world.until(again.get('k599')))?.modRevision).toBe(BigInt(COUNT + 1))
  await world.until(again.close())
})

it('one whose key a transaction has waits for it; the others do not', async () => {
  const world = new World()
  await world.start(storeConfig(1))
  const caller = await world.start(routerConfig(1))
  const store = await world.until(connectStore(caller, { address: '10.0.1.2' }))
  const { cluster } = store.place!
  const rpc = await world.until(
    RpcClient.connect(caller, { address: '10.0.1.2', port: store.place!.port, transport: 'tcp' }),
  )
  const api = new StoreV1Client(rpc)
  const put = { key: 'a', value: new Uint8Array(1), lease: 0n }
  const never = { previous: false, keepValue: false, keepLease: false }
  const id = new Uint8Array(16).fill(7)
  const prepared = api.prepare({
    ...{ id, participant: cluster, others: [], atMs: 0 },
    coordinator: { cluster: 5n, name: 'gone', address: '10.0.1.2', port: 9 },
    change: {
      txn: { compares: [], success: [{ kind: OperationKind.PUT, put: { ...put, ...never } }], failure: [] },
      ...{ holder: null, request: null },
    },
  })
  expect(await world.until(prepared)).toBe('')
  let isDone = false
  const waits = store.put('a', 'later').then(() => {
    isDone = true
  })
  await world.until(Promise.all([store.put('b', '1'), store.put('c', '1')]))
  expect(isDone).toBe(false)
  expect(await world.until(api.decide({ id, participant: cluster, isCommitted: true, byHand: true }))).toBe(
    '',
  )
  await world.until(waits)
  expect(new TextDecoder().decode((await world.until(store.get('a')))?.value)).toBe('later')
  rpc.close()
  await world.until(store.close())
  await world.end()
})

it('if the store stops leading before they are decided, each is told that it may have been done', async () => {
  const site = new Site()
  await site.open()
  const service = new StoreService(() => site.store, 's1', site.time)
  const put = { value: new Uint8Array(1), lease: 0n, previous: false, keepValue: false, keepLease: false }
  const replies = service.changeAll(
    encodeChangeBatch(
      ['a', 'b'].map(key => ({
        txn: { compares: [], success: [{ kind: OperationKind.PUT, put: { key, ...put } }], failure: [] },
        ...{ holder: null, request: null },
      })),
    ),
  )
  site.store.follow()
  const lost = { isDone: false, refusal: 'leader-lost' }
  expect(await site.world.until(replies)).toEqual([lost, lost])
})

it('each has the value that its memory had at the call, whatever its length', async () => {
  const world = new World()
  const store = await world.until(openStore('/s', { machine: world.machine('n1') }))
  const lengths = Array.from({ length: 40 }, (_, i) => 61 * i)
  const memory = new Uint8Array(lengths.at(-1)!)
  await world.until(
    Promise.all(lengths.map((length, i) => store.put(`${100 + i}`, memory.fill(i).subarray(0, length)))),
  )
  const { values } = await world.until(store.list('1'))
  expect(values.map(({ value }) => value.join())).toEqual(
    lengths.map((length, i) => new Array(length).fill(i).join()),
  )
  await world.until(store.close())
})
