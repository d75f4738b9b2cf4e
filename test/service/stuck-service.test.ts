// @module-tag short
import { expect, it } from 'vitest'
import { add as described } from '../../docs/examples/programs/counter.mjs'
import type { RpcProcedure } from '../../src/distributed/rpc/stub-types.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { callByName } from '../../src/features/cluster/service/moving/follow.ts'
import { listServices, moveService } from '../../src/features/cluster/service/moving/move.ts'
import { startSimulation } from '../support/sim/simulation.ts'

const ABLE = '{ services: { names: { store: keeper }, programs: { stuck: test/service/stuck-service.mjs } } }'
const LAB = `version: 1
name: stuck
nodes: { keeper: { services: { store: { directory: /store }, names: { store: keeper } } }, a: ${ABLE}, b: ${ABLE} }
links: [{ segment: lan, members: [keeper, a, b] }]
`

it('a service whose save() never ends stays where it is, and takes calls again', async () => {
  const lab = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
    log: () => {},
    isSilent: true,
  })
  const until = <T>(promise: Promise<T>): Promise<T> => lab.world.until(promise)
  const keeper = lab.lab.node('keeper')
  const add = described as unknown as RpcProcedure<number, number>
  const { program, version } = add
  const client = callByName(keeper, keeper.names!, 'stuck', { program, version, atMostOnce: 'required' })
  expect(await until(client.call(add, 1))).toBe(1)
  const store = await until(connectStore(keeper, { address: '127.0.0.1' }))
  const { node, candidates } = (await until(listServices(store)))[0]!
  const moved = moveService(store, 'stuck', candidates.find(one => one !== node)!)
  await expect(until(moved)).rejects.toThrow(`stuck runs on ${node}: save() did not end within 8 s`)
  expect(await until(client.call(add, 1))).toBe(2)
  client.close()
  await until(store.close())
  await lab.end()
})
