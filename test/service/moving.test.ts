/** A service that moves, in virtual time: its clients go on, whoever dies meanwhile. */
import { readFileSync } from 'node:fs'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { add as described } from '../../docs/examples/programs/counter.mjs'
import { sellTicket } from '../../docs/examples/programs/tickets.mjs'
import type { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import type { RpcProcedure } from '../../src/distributed/rpc/stub-types.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { callByName } from '../../src/features/cluster/service/moving/follow.ts'
import { listServices, moveService } from '../../src/features/cluster/service/moving/move.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'

const LAB = `version: 1
name: moving
nodes:
  keeper: { services: { store: { directory: /store } } }
  a: &able
    services:
      names: { store: keeper }
      programs: { counter: docs/examples/programs/counter.mjs, tickets: docs/examples/programs/tickets.mjs }
  b: *able
  caller: { services: { names: { store: keeper } } }
links: [{ segment: lan, members: [keeper, a, b, caller], impair: { delay: 5ms } }]
`

// The package's own types and those of the source are not the same.
const add = described as unknown as RpcProcedure<number, number>
let lab: Simulation
let store: StoreClient
let client: RpcClient
const until = <T>(promise: Promise<T>): Promise<T> => lab.world.until(promise)
const runsOn = async (): Promise<string | null> => (await until(listServices(store)))[0]!.node

beforeEach(async () => {
  lab = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
    log: () => {},
    isSilent: true,
  })
  const caller = lab.lab.node('caller')
  const { store: place } = caller.config.services.names!
  store = await until(connectStore(caller, { address: place[0]! }))
  client = callByName(caller, caller.names!, 'counter', {
    ...COUNTER,
    atMostOnce: 'required',
    timeoutMs: 60_000,
  })
})
const COUNTER = { program: add.program, version: add.version }
afterEach(async () => {
  client.close()
  await lab.end()
})

/** Calls without a pause, some at a time, and says what each was told. */
function calls(count: number): Promise<number[]> {
  const told: number[] = []
  const one = async (): Promise<void> => {
    while (told.length < count) told.push(await client.call(add, 1))
  }
  return Promise.all([one(), one(), one()]).then(() => told.sort((a, b) => a - b))
}
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)

describe('services that move', () => {
  it('clients go on, with calls in flight that run once', async () => {
    expect(await until(client.call(add, 0))).toBe(0)
    const from = (await runsOn())!
    const to = from === 'a' ? 'b' : 'a'
    const done = calls(300)
    await lab.world.run(50)
    await until(moveService(store, 'counter', to))
    expect(await runsOn()).toBe(to)
    await until(moveService(store, 'counter', from))
    const told = await until(done)
    expect(told).toEqual(numbers(told.length))
  })

  it('tickets.mjs, which the guide shows, sells no number twice, though its node dies', async () => {
    const program = readFileSync('docs/examples/programs/tickets.mjs', 'utf8')
    const shown = program.slice(program.indexOf('export function start'))
    expect(readFileSync('docs/distributed/cluster-services.md', 'utf8')).toContain(shown)
    const sell = sellTicket as unknown as RpcProcedure<undefined, number>
    const caller = lab.lab.node('caller')
    const options = { program: sell.program, version: sell.version, timeoutMs: 60_000 }
    const office = callByName(caller, caller.names!, 'tickets', { ...options, atMostOnce: 'required' })
    const sold = [await until(office.call(sell, undefined)), await until(office.call(sell, undefined))]
    const { node } = (await until(listServices(store))).find(({ name }) => name === 'tickets')!
    await lab.lab.killNode(node!)
    // Nobody knows of this one whether it reached the dead node.
    await expect(until(office.call(sell, undefined))).rejects.toMatchObject({ outcome: 'unknown' })
    sold.push(await until(office.call(sell, undefined)))
    expect(sold).toEqual([1, 2, 3])
    office.close()
  })
})
