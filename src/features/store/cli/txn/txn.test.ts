/** Transactions that are not over, by commands. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { Transaction } from '../../../../distributed/store/client/transaction.ts'
import { Store } from '../../../../distributed/store/server/store.ts'
import { createTimers } from '../../../../stack/machine/deadline.ts'
import { HostMachine } from '../../../../stack/machine/host.ts'

const node = new StoreNode()
const run = node.run.bind(node)

/** Two transactions wait for a coordinator that is gone. */
beforeAll(async () => {
  const machine = new HostMachine()
  const { disk, identity: random } = machine.beginLife()
  const time = { clock: machine.clock, timers: createTimers(machine) }
  const store = await Store.open({ disk, folder: node.folder, name: 'n1', found: true, random, ...time })
  for (const number of [1, 2]) {
    const txn = new Transaction(() => Promise.reject(), null)
    txn.put(`stock/ä${number}`, 'new')
    await store.joint.prepare({
      ...{ id: new Uint8Array(16).fill(number), participant: store.cluster, atMs: machine.wallMs() - 60_000 },
      coordinator: { cluster: 5n, name: 'shop', address: '127.0.0.1', port: 1 },
      others: [],
      change: txn.finish(),
    })
  }
  await store.close()
  await node.start()
})
afterAll(() => node.end())

it('txn list shows what is in doubt; txn resolve decides it, and the journal keeps that', async () => {
  const { stdout } = await run('txn list n1 --in-doubt')
  expect(stdout).toMatch(/^(01){16} in doubt, \d+ s old$/m)
  expect(stdout).toContain('  coordinator: shop (127.0.0.1:1)\n  locked here: stock/ä1\n')
  expect(stdout).toContain('putnext txn locate n1 ADDRESS')
  expect(await run('txn locate n1 shop')).toMatchObject({ code: 2 })
  expect((await run('txn locate n1 127.0.0.1:1')).stderr).toContain('no store answers this one')
  expect((await run('txn locate n1 127.0.0.1')).stderr).toContain('takes part in no unfinished transaction')
  expect(await run('txn resolve n1 0 abort')).toMatchObject({ code: 2 })
  expect(await run('txn resolve n1 03 abort')).toMatchObject({ code: 1 })
  expect(await run('txn resolve n1 01 maybe')).toMatchObject({ code: 2 })
  expect(await run('txn resolve n1 01 commit')).toMatchObject({ code: 0 })
  expect(await run('txn resolve n1 02 abort')).toMatchObject({ code: 0 })
  expect((await run('kv list n1 stock/')).stdout).toBe('stock/ä1 = new\n')
  expect((await run('txn list n1 --in-doubt')).stdout).toBe('none\n')
  const { result } = JSON.parse((await run('txn list n1 --json')).stdout)
  expect(result.transactions).toMatchObject([
    { state: 'decided by hand', decision: 'commit', coordinator: 'shop (127.0.0.1:1)' },
    { state: 'decided by hand', decision: 'abort' },
  ])
})
