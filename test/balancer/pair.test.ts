/** Planned changes of a pair of balancers, and the loss of their links. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { connectStore } from '../../src/distributed/store/index.ts'
import { Leases } from '../../src/distributed/store/lease/index.ts'
import { entryKey } from '../../src/distributed/store/protocol/queue.ts'
import { parseLab } from '../../src/entry/lab.ts'
import type { Node } from '../../src/entry/node.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'
import { Caller, ECHO, FarmWorld, serverAddress, VIRTUAL } from './farm-world.ts'

const KEEPER = '10.0.0.210'
const [A, B, C] = [VIRTUAL, '10.0.0.220', '10.0.0.221']

describe('a pair whose addresses change', () => {
  let farm: FarmWorld
  let client: Node
  /** The lists of the balancers that run, and of the imitated balancer of 0.5.0 while it serves. */
  let lists: Map<string, readonly string[]>
  let doubled: Set<string>

  const active = (): string[] =>
    [...lists.keys()].filter(name => name === 'old' || farm.world.node(name).balancer!.status().serves)

  beforeEach(async () => {
    lists = new Map()
    doubled = new Set()
    const serving = new Set<string>()
    farm = new FarmWorld({
      onEvent(node, { name }) {
        if (name === 'farm.lost' || name === 'node.closed') serving.delete(node)
        if (name === 'farm.serves') serving.add(node)
      },
    })
    farm.world.onIdle = () => {
      const held = [...lists].flatMap(([name, list]) => (name === 'old' || serving.has(name) ? list : []))
      for (const [i, address] of held.entries()) if (held.indexOf(address) < i) doubled.add(address)
    }
    await farm.begin()
    await farm.add('keeper', KEEPER, { services: { store: { directory: 'store' } } })
    for (const number of [1, 2]) await farm.addServer(number, 'nat')
    client = await farm.add('client', '10.0.0.202')
  })
  afterEach(async () => {
    expect([...doubled]).toEqual([])
    await farm.world.end()
  })

  async function stop(number: number): Promise<void> {
    if (lists.delete(`front${number}`)) await farm.world.stop(`front${number}`)
  }

  /** Starts or restarts a balancer. */
  async function start(number: number, list: readonly string[], waitMs = 1_000): Promise<void> {
    await stop(number)
    const backends = [1, 2].map(serverAddress)
    const balancer = list.map(address => ({
      address,
      port: ECHO,
      store: KEEPER,
      check: 'none' as const,
      backends,
    }))
    await farm.add(`front${number}`, `10.0.0.${230 + number}`, { forwarding: true, services: { balancer } })
    lists.set(`front${number}`, list)
    await farm.world.run(waitMs)
  }

  /** Does what a balancer of 0.5.0 does with the store. @returns a function that stops it */
  async function startOld(list: readonly string[]): Promise<() => Promise<void>> {
    const { world } = farm
    const store = await world.until(connectStore(client, { address: KEEPER }))
    const ending = new AbortController()
    const turn = new Leases(store, client.runtime)
      .acquire(`farm/${list.join(',')}`, { ttlMs: 2_000, signal: ending.signal })
      .then(async lease => {
        await lease.store.list(`farm/${list.join(',')}/flows/`)
        lists.set('old', list)
        return lease
      })
      .catch(() => null)
    await world.run(1_000)
    return async () => {
      ending.abort()
      lists.delete('old')
      await world.until(turn.then(lease => lease?.release()).then(() => store.close()))
      await world.run(1_000)
    }
  }

  const CHANGES = [
    ['added', [A], [A, B]],
    ['removed', [A, B, C], [A, C]],
    ['replaced', [A, B], [A, C]],
    ['reordered', [A, B], [B, A]],
  ] as const

  it.each(CHANGES)(
    '%s and undone, member by member: one serves, and connections go on',
    async (_, before, after) => {
      for (const number of [1, 2]) await start(number, before)
      const callers = Array.from({ length: 8 }, () => new Caller(client))
      const steps = [
        [2, after],
        [1, after],
        [2, before],
        [1, before],
        [2, after],
        [2, before],
      ] as const
      for (const [number, list] of steps) {
        for (const caller of callers) caller.ask()
        await farm.world.run(20)
        await start(number, list)
        expect(active()).toHaveLength(1)
      }
      expect(callers.map(({ answers, broken }) => broken ?? answers)).toEqual(callers.map(() => steps.length))
      const said = farm.world.node('front1').events.since()
      expect(said.filter(({ level }) => level !== 'info')).toEqual([])
      for (const caller of callers) caller.close()
    },
  )

  it('does not serve beside a balancer that is too old, and says so', async () => {
    await start(1, [A])
    await start(2, [A, C])
    const stopOld = await startOld([A, B])
    expect(active()).toEqual(['old'])
    expect(JSON.stringify(farm.world.node('front1').events.since())).toContain(
      `the balancer of ${A},${B} runs a release of Putnext that is too old`,
    )
    await stopOld()
    expect(active()).toHaveLength(1)
  })

  it('does not take the guard of a balancer of 0.7.0 for a rival', async () => {
    await start(1, [A])
    const store = await farm.world.until(connectStore(client, { address: KEEPER }))
    const { lease } = await farm.world.until(store.grant({ ttlMs: 60_000, savepoint: false }))
    await farm.world.until(store.put(entryKey(`lease/farm%2F${A}/`, lease), 'guard', { lease }))
    await farm.world.run(1_000)
    expect(
      farm.world
        .node('front1')
        .events.since()
        .filter(({ name }) => name === 'farm.lost'),
    ).toEqual([])
    expect(active()).toEqual(['front1'])
    await farm.world.until(store.close())
  })

  it('serves with both balancers once their addresses are apart', async () => {
    await start(1, [A, B], 0)
    await start(2, [B, C])
    expect(active()).toHaveLength(1)
    await start(1, [A])
    expect(active()).toHaveLength(2)
  })

  it('resets the connections to an address that no other balancer takes over', async () => {
    await start(1, [A, B])
    await start(2, [A])
    const callers = [new Caller(client, A), new Caller(client, B)]
    for (const caller of callers) caller.ask()
    await farm.world.run(500)
    for (const [number, broken] of [
      [1, null],
      [2, 'ERR_CONN_RESET'],
    ] as const) {
      await stop(number)
      await farm.world.run(2_000)
      expect(callers.map(each => each.broken)).toEqual([broken, 'ERR_CONN_RESET'])
    }
    for (const caller of callers) caller.close()
  })

  it('hands over a connection that began just before a graceful stop', async () => {
    for (const number of [1, 2]) await start(number, [A])
    const caller = new Caller(client)
    caller.ask()
    while (caller.answers === 0) await farm.world.run(1)
    await stop(1)
    await farm.world.run(500)
    const said = farm.world.node('front2').events.since()
    expect(said.map(({ text }) => text)).toContain(`answers for ${A}; 1 connections from another balancer`)
    caller.close()
  })
})

describe('a pair between a front and a back network', () => {
  const web = '{ address: 10.5.0.100, port: 7, backends: [10.6.0.2], store: 10.6.0.9 }'
  const gateway = '{ address: 10.6.0.100, port: 9, backends: [], store: 10.6.0.9 }'
  const labOf = (farms: string, via: string, events: string): Promise<Simulation> => {
    const text = `version: 1
name: pair
mode: sim
ethernet: true
nodes:
  client: { addresses: [10.5.0.1/24] }
  front: { kind: switch }
  back: { kind: switch }
  b1: { addresses: [10.5.0.11/24, 10.6.0.11/24], services: { balancer: [${farms}] } }
  b2: { addresses: [10.5.0.12/24, 10.6.0.12/24], services: { balancer: [${farms}] } }
  server: { addresses: [10.6.0.2/24], routes: [{ to: 10.5.0.100/32, via: ${via} }], services: { echo: true } }
  keeper: { addresses: [10.6.0.9/24], services: { store: { directory: store } } }
links: [client -- front, b1 -- front, b2 -- front, b1 -- back, b2 -- back, server -- back, keeper -- back]
events: [at 0s: stop b2, at 4s: start b2, ${events}]
`
    return startSimulation(parseLab('pair.yaml', text.replace(/at \d+s: [^,\]]+/g, '{ $& }')), {
      log() {},
    })
  }

  it.each([
    ['hangs with a fixed gateway, and the balancer warns', web, '10.6.0.11', 1],
    ['goes on with the virtual gateway that the warning advises', `${web}, ${gateway}`, '10.6.0.100', 2],
  ])('a connection %s', async (_, farms, via, answers) => {
    const lab = await labOf(farms, via, 'at 10s: kill b1')
    await lab.runTo(8_000)
    const caller = new Caller(lab.world.node('client'), '10.5.0.100')
    caller.ask()
    await lab.runTo(14_000)
    caller.ask()
    await lab.runTo(20_000)
    expect([caller.answers, caller.broken]).toEqual([answers, null])
    const { serves, warnings = [] } = lab.world.node('b2').balancer!.status()
    expect([serves, warnings.length]).toEqual([true, 2 - answers])
    for (const text of warnings) expect(text).toContain('connections will hang after a failover')
    caller.close()
    await lab.end()
  })

  it('a balancer that is cut off from the store stops before the other one serves', async () => {
    const lab = await labOf(web, '10.6.0.11', 'at 6s: cut b1--back')
    const turns: string[] = []
    for (let ms = 5_900; ms < 8_500; ms += 100) {
      await lab.runTo(ms)
      const serving = lab.world.nodes.filter(({ balancer }) => balancer?.status().serves)
      if (serving.length > 0) turns.push(serving.map(({ name }) => name).join())
    }
    expect([...new Set(turns)]).toEqual(['b1', 'b2'])
    await lab.end()
  })

  it('a balancer whose front link is down gives way and does not take over; nothing moves if both are down', async () => {
    const steps = [
      ['cut b1--front', 'b2'],
      ['cut b2--front', 'b2'],
      ['join b1--front', 'b1'],
      ['join b2--front', 'b1'],
      ['cut b2--front', 'b1'],
      ['stop b1', ''],
      ['join b2--front', 'b2'],
    ] as const
    const events = steps.map(([event], i) => `at ${10 + 5 * i}s: ${event}`).join(', ')
    const lab = await labOf(`${web}, ${gateway}`, '10.6.0.100', events)
    for (const [i, [event, name]] of steps.entries())
      for (const ms of [1_500, 3_000, 4_500]) {
        await lab.runTo(10_000 + 5_000 * i + ms)
        const serving = lab.world.nodes.filter(({ balancer }) => balancer?.status().serves)
        expect([event, serving.map(each => each.name).join()]).toEqual([event, name])
      }
    const turns = lab.world
      .node('b2')
      .events.since()
      .filter(({ name }) => name === 'farm.serves')
    expect(turns).toHaveLength(2)
    await lab.end()
  })

  it('a balancer whose front link is removed gives way, and its node reports that it is unhealthy', async () => {
    const lab = await labOf(`${web}, ${gateway}`, '10.6.0.100', 'at 1s: join b1--front')
    await lab.runTo(8_000)
    const [b1, b2] = [lab.world.node('b1'), lab.world.node('b2')]
    b1.removeLink('eth0')
    await lab.runTo(9_500)
    expect([b1, b2].map(node => [node.balancer!.status().serves, node.status().unhealthyServices])).toEqual([
      [false, { balancer: 'the link eth0 of 10.5.0.100 is gone, or has lost its subnet' }],
      [true, undefined],
    ])
    await lab.end()
  })

  it('a pair whose round trip to the store rises to 600 ms stays as it is, and still fails over', async () => {
    const lab = await labOf(web, '10.6.0.11', 'at 30s: cut b1--front')
    await lab.runTo(8_000)
    lab.lab.impair('keeper--back', { delay: '300ms' })
    const turns = (): number[] =>
      ['b1', 'b2'].map(
        node =>
          lab.world
            .node(node)
            .events.since()
            .filter(({ name }) => name === 'farm.serves').length,
      )
    await lab.runTo(29_000)
    expect(turns()).toEqual([1, 0])
    await lab.runTo(45_000)
    expect(turns()).toEqual([1, 1])
    const { serves, warnings } = lab.world.node('b2').balancer!.status()
    expect([serves, warnings?.join() ?? '']).toEqual([true, expect.not.stringContaining('store')])
    await lab.end()
  })

  it('a balancer without a link to its backends is unhealthy', async () => {
    const lab = await labOf(web, '10.6.0.11', 'at 10s: cut b2--back')
    await lab.runTo(11_000)
    expect(lab.world.node('b2').status().unhealthyServices).toEqual({
      balancer: 'the link eth1 to the backends is down',
    })
    await lab.end()
  })
})
