/** What a client of a store says when that does not answer: it speaks of keys, not of remote procedures. */
import { expect, it, vi } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { StoreRefusal } from '../../src/distributed/store/protocol/refusal.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, storeConfig } from './site.ts'

const PROCEDURES = /STORE_|procedure|idempotent|atMostOnce|interface file/

it('a store that is gone: whether something was changed, and how to find out', async () => {
  const world = new World()
  await world.start(storeConfig(1))
  const router = await world.start(routerConfig(1))
  const store = await world.until(connectStore(router, { address: '10.0.1.2', timeoutMs: 1_000 }))
  await world.until(store.put('a', '1'))
  const failed = (act: Promise<unknown>) =>
    world.until(
      act.then(
        () => null,
        error => error,
      ),
    )
  const grant = await world.until(store.grant({ ttlMs: 60_000, savepoint: false }))
  const underWay = [
    failed(store.put('a', '2')),
    failed(store.get('a')),
    failed((async () => store.api.renew(grant))()),
  ]
  await world.kill('n1')
  const errors = [...(await Promise.all(underWay)), await failed(store.put('a', '3'))]
  expect(errors[0]).toMatchObject({
    ...{ name: 'RpcError', outcome: 'unknown', mayHaveRun: true },
    message: expect.stringMatching(/^the store did not answer: /),
    hint: 'the change may have been done: read the key to find out',
  })
  expect(errors[1]).toMatchObject({ name: 'RpcError', hint: 'nothing was changed: ask again' })
  expect(errors[2]).toMatchObject({ hint: expect.stringMatching(/^it may have been done: ask again/) })
  errors.push(await failed(connectStore(router, { address: '10.0.1.2', timeoutMs: 1_000 })))
  for (const { message, hint } of errors) expect(`${message} ${hint}`).not.toMatch(PROCEDURES)
})

it('members without a majority: nobody leads', async () => {
  const world = new World({ seed: 7 })
  for (const member of [1, 2]) await world.start(memberConfig(member))
  const router = await world.start(routerConfig(2))
  await world.until(foundGroup(router, [place(1), place(2)]))
  await world.kill('n1')
  await world.run(3_000)
  const connected = connectStore(router, { address: '10.0.2.2', timeoutMs: 1_000 })
  await expect(world.until(connected)).rejects.toMatchObject({
    reason: 'not-leader',
    message: expect.stringMatching(/^no member leads this store now/),
  })
})

it('a majority is lost during a change of leaders: calls say so, and not that the client was closed', async () => {
  const world = new World({ seed: 7 })
  for (const member of [1, 2, 3]) await world.start(memberConfig(member))
  const router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  const store = await world.until(connectStore(router, { address: '10.0.1.2', timeoutMs: 2_000 }))
  await world.until(store.put('a', '1'))
  await world.kill('n1')
  // The client leaves n1 for the next leader, which stands still before it has the change.
  const { close } = RpcClient.prototype
  const closing = vi.spyOn(RpcClient.prototype, 'close').mockImplementation(function (this: RpcClient) {
    const leads = (name: string): boolean =>
      world
        .node(name)
        .events.since()
        .some(event => event.name === 'store.leads')
    if (leads('n2') || leads('n3')) world.machine(leads('n2') ? 'n2' : 'n3').isPaused = true
    return close.call(this)
  })
  const error = await world.until(store.put('a', '2').catch(error => error))
  closing.mockRestore()
  expect(error).toMatchObject({
    mayHaveRun: true,
    message: expect.stringContaining('no member leads this store now'),
  })
})

it('a store in an etcd that does not answer: whose loopback 127.0.0.1 is', async () => {
  const world = new World()
  const node = await world.start(
    checkNodeConfig({
      version: 1,
      name: 'n1',
      control: false,
      services: { store: 'etcd://127.0.0.1:2379' },
    }),
  )
  const place = { address: '127.0.0.1', port: STORE_PORT }
  const client = await world.until(RpcClient.connect(node, { ...place, transport: 'tcp' }))
  const txn = { compares: [], success: [], failure: [] }
  const reply = await world.until(new StoreV1Client(client).txn({ txn, holder: null, request: null }))
  expect(reply).toEqual({ isDone: false, refusal: 'etcd-away' })
  expect(new StoreRefusal('etcd-away').hint).toContain('127.0.0.1 is the node itself')
  client.close()
  const connected = connectStore(node, { address: '127.0.0.1', timeoutMs: 1_000 })
  await expect(world.until(connected)).rejects.toMatchObject({ reason: 'etcd-away' })
})
