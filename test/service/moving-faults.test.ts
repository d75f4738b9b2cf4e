/** Services that move while nodes die, stand still and are cut off: one instance runs at a time, and no call runs twice. */
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { judgeRecovery } from '../../src/distributed/campaign/recovery.ts'
import type { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { RpcError } from '../../src/distributed/rpc/outcome.ts'
import { rpcHandler } from '../../src/distributed/rpc/stub-types.ts'
import { xdrInt } from '../../src/distributed/rpc/xdr/index.ts'
import { lostLinkCheck } from '../../src/distributed/serving/served-address.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { callByName } from '../../src/features/cluster/service/moving/follow.ts'
import { HostedService } from '../../src/features/cluster/service/moving/hosted-service.ts'
import { listServices, moveService } from '../../src/features/cluster/service/moving/move.ts'
import type {
  ServiceContext,
  ServiceModule,
  StartedService,
} from '../../src/features/cluster/service/moving/service.ts'
import { readEvent } from '../../src/lab/file/events/events.ts'
import { clockStep, type Fault, formatFault, permanentDelay } from '../../src/lab/sim/fault-kinds.ts'
import { currentAddresses } from '../../src/node/network/live-addresses.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { lateLink } from '../store/lease/late-link.ts'
import { seedsOf } from '../support/run-size.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'

const NODES = ['a', 'b', 'c'] as const
type Name = (typeof NODES)[number]
const LAB = `version: 1
name: moving
nodes:
  keeper: { services: { store: { directory: /store } } }
  a: &able { services: { names: { store: keeper } } }
  b: *able
  c: *able
  caller: *able
links: [{ segment: lan, members: [keeper, a, b, c, caller] }]
`
/** The store is on the back network. Instances register their front address first. */
const twoNetworks = (more = ''): string => `version: 1
name: moving
ethernet: true
nodes:
  front: { kind: switch }
  back: { kind: switch }
  keeper: { addresses: [10.6.0.9/24], services: { store: { directory: /store } } }
  a: { addresses: [10.5.0.1/24, 10.6.0.1/24], services: &able { names: { store: keeper }${more} } }
  b: { addresses: [10.5.0.2/24, 10.6.0.2/24], services: *able }
  c: { addresses: [10.5.0.3/24, 10.6.0.3/24], services: *able }
  caller: { addresses: [10.5.0.4/24, 10.6.0.4/24], services: { names: { store: keeper } } }
links: [${[...NODES, 'caller'].map(name => `${name} -- front, ${name} -- back`).join(', ')}, keeper -- back]
`
const PROGRAM = { program: 0x2000_0206, version: 1 }
const RUN = {
  ...{ ...PROGRAM, name: 'RUN', procedure: 1, isIdempotent: false },
  ...{ argument: xdrInt, result: xdrInt },
}

let lab: Simulation
let store: StoreClient
let client: RpcClient
/** Which instance ran which call, in the order of time. */
let ran: [instance: bigint, call: number][]
const hosted = new Map<Name, HostedService>()
const until = <T>(promise: Promise<T>): Promise<T> => lab.world.until(promise)

/** Counts calls. */
const tally = (more: Partial<ServiceModule> & { save?: () => Uint8Array } = {}): ServiceModule => ({
  start: ({ state, number }) => {
    let count = state?.[0] ?? 0
    const handlers = [
      rpcHandler(RUN, call => {
        ran.push([number, call])
        return ++count
      }),
    ]
    return {
      services: [{ ...PROGRAM, name: 'TALLY', handlers }],
      save: more.save ?? (() => Uint8Array.of(count)),
    }
  },
  ...more,
})

async function host(name: Name, module = tally(), latest = () => module): Promise<void> {
  const node = lab.lab.node(name)
  const own = await until(connectStore(node, { address: node.config.services.names!.store[0]! }))
  hosted.set(
    name,
    new HostedService({
      ...{ name: 'tally', node: name, module, latest },
      ...{ host: node, store: own, names: node.names! },
      nodeHealth: lostLinkCheck(node.network, () => currentAddresses(node)),
    }),
  )
}

async function kill(name: Name): Promise<void> {
  hosted.get(name)?.abandon()
  hosted.delete(name)
  await lab.lab.killNode(name)
}

const runsOn = async (): Promise<string | null> => (await until(listServices(store)))[0]!.node

async function begin(text: string): Promise<void> {
  ran = []
  lab = await startSimulation(parseLab('f', text, { mode: 'sim' }), {
    log: () => {},
    isSilent: true,
  })
  const caller = lab.lab.node('caller')
  store = await until(connectStore(caller, { address: caller.config.services.names!.store[0]! }))
  client = callByName(caller, caller.names!, 'tally', { ...PROGRAM, atMostOnce: 'required' })
}

afterEach(async () => {
  client.close()
  for (const service of hosted.values()) await until(service.close())
  hosted.clear()
  await lab.end()
})

describe('services that move, and faults', () => {
  beforeEach(() => begin(LAB))

  it('the new node dies before it has begun: another one goes on with the state', async () => {
    await host('a')
    expect(await until(client.call(RUN, 1))).toBe(1)
    const stuck = tally({ start: () => new Promise(() => {}) })
    await host('b', stuck)
    await lab.world.run(1_000)
    const moved = moveService(store, 'tally', 'b')
    const refused = expect(moved).rejects.toThrow('tally runs on a')
    const called = client.call(RUN, 2)
    await lab.world.run(1_000)
    expect(hosted.get('a')!.isRunning).toBe(false)
    await kill('b')
    expect(await until(called)).toBe(2)
    await until(refused)
    expect(await runsOn()).toBe('a')
  })

  it.each([
    ['removed', false],
    ['removed', true],
    ['overwritten', false],
    ['overwritten', true],
  ])(
    'one instance runs although all keys of the service are %s; its node is cut off: %s',
    async (how, isCut) => {
      await host('a')
      await until(client.call(RUN, 1))
      await host('b')
      await lab.world.run(1_000)
      if (isCut) lab.lab.setPartition([['a'], ['b', 'c', 'keeper', 'caller']])
      for (const { key } of (await until(store.list('service/'))).values)
        await until<unknown>(how === 'removed' ? store.remove(key) : store.put(key, 'x'))
      const running = (): Name[] => NODES.filter(name => hosted.get(name)?.isRunning)
      for (let ms = 0; ms < (isCut ? 12_000 : 1_500); ms += 50) {
        await lab.world.run(50)
        expect(running().length).toBeLessThan(2)
      }
      expect(running()).toEqual([await runsOn()])
      if (isCut) expect(running()).toEqual(['b'])
      lab.lab.setPartition(null)
    },
  )

  it('the old node dies: the new one begins when nobody else can run it, and calls in flight do not run again', async () => {
    await host('a')
    await until(client.call(RUN, 1))
    await host('b')
    await lab.world.run(1_000)
    lab.lab.setPartition([['a'], ['b', 'c', 'keeper', 'caller']])
    const moved = moveService(store, 'tally', 'b')
    const called = client.call(RUN, 2).catch((error: unknown) => error)
    await lab.world.run(1_000)
    await kill('a')
    lab.lab.setPartition(null)
    await until(moved)
    expect(await until(called)).toMatchObject({ outcome: 'unknown' })
    expect(await until(client.call(RUN, 3))).toBe(1)
    expect(ran.map(([, call]) => call)).toEqual([1, 3])
  })

  it('an old instance is told and closed before the next one starts, and writes nothing after that', async () => {
    const given: ServiceContext[] = []
    const order: string[] = []
    const module: ServiceModule = {
      start: context => {
        const at = given.push(context) - 1
        order.push(`start ${at}`)
        context.signal.addEventListener('abort', () => order.push(`abort ${at}`))
        const close = async (): Promise<void> => {
          await context.store.put('total', `${at}`)
          order.push(`close ${at}`)
        }
        return { services: [], close }
      },
    }
    await host('a', module)
    await lab.world.run(1_000)
    await host('b', module)
    await lab.world.run(1_000)
    const { api } = given[0]!.store
    const send = api.txn.bind(api)
    let arrive = (): void => {}
    api.txn = change => {
      api.txn = send
      return new Promise<void>(resolve => (arrive = resolve)).then(() => send(change))
    }
    const delayed = given[0]!.store.put('total', 'delayed')
    for (const node of ['b', 'a']) await until(moveService(store, 'tally', node))
    expect(order.join(', ')).toBe('start 0, abort 0, close 0, start 1, abort 1, close 1, start 2')
    arrive()
    for (const write of [() => delayed, ...[0, 1].map(at => () => given[at]!.store.put('total', 'late'))])
      await expect(until(write())).rejects.toMatchObject({ reason: 'lease-lost', mayHaveRun: false })
    expect(`${Buffer.from((await until(store.get('total')))!.value)}`).toBe('1')
  })

  it('a node that stops while it is cut off closes its instance before the next one starts', async () => {
    const order: string[] = []
    const module = (name: string): ServiceModule => ({
      start: () => {
        order.push(`start ${name}`)
        return { services: [], close: () => void order.push(`close ${name}`) }
      },
    })
    await host('a', module('a'))
    await lab.world.run(1_000)
    await host('b', module('b'))
    lab.lab.setPartition([['a'], ['b', 'c', 'keeper', 'caller']])
    await until(hosted.get('a')!.close())
    await lab.world.run(5_000)
    expect(order).toEqual(['start a', 'close a', 'start b'])
  })

  it('an instance whose lease was granted with a late answer stops before the next one starts', async () => {
    const order: string[] = []
    const module = (name: string): ServiceModule => ({
      start: ({ signal }) => {
        order.push(`start ${name}`)
        signal.addEventListener('abort', () => order.push(`abort ${name}`))
        return { services: [] }
      },
    })
    const node = lab.lab.node('a')
    const { client: late, cut } = lateLink(lab.world, store, 'grant')
    const place = { name: 'tally', node: 'a', host: node, names: node.names! }
    const first = new HostedService({ ...place, module: module('a'), store: late, ttlMs: 2_000 })
    await lab.world.run(1_000)
    await host('b', module('b'))
    cut()
    await lab.world.run(2_000)
    first.abandon()
    expect(order).toEqual(['start a', 'abort a', 'start b'])
  })

  it('a start that fails is told and fenced, and an instance that cannot be saved is neither', async () => {
    const given: Record<string, ServiceContext> = {}
    let canSave = false
    const save = (): Uint8Array => (canSave ? Uint8Array.of(1) : (null as never))
    await host('a', { start: context => tally({ save }).start((given['a'] = context)) })
    await lab.world.run(1_000)
    await host('b', { start: context => Promise.reject(new Error(`no ${(given['b'] = context).number}`)) })
    await lab.world.run(1_000)
    await expect(until(moveService(store, 'tally', 'b'))).rejects.toMatchObject({ mayHaveRun: false })
    await until(given['a']!.store.put('k', 'v'))
    expect(given['a']!.signal.aborted).toBe(false)
    canSave = true
    await expect(until(moveService(store, 'tally', 'b'))).rejects.toThrow('tally runs on a: no')
    expect(given['b']!.signal.aborted).toBe(true)
    await expect(until(given['b']!.store.put('k', 'v'))).rejects.toMatchObject({ reason: 'lease-lost' })
  })

  it('a close() that hangs delays a move, which loses no state; a caller that is cut off is told "unknown"', async () => {
    const start: ServiceModule['start'] = async context => ({
      ...(await tally().start(context)),
      close: () => new Promise(() => {}),
    })
    await host('a', { start })
    expect(await until(client.call(RUN, 1))).toBe(1)
    await host('b')
    await lab.world.run(1_000)
    const told = moveService(store, 'tally', 'b').catch((error: unknown) => error)
    await lab.world.run(1_000)
    expect(hosted.get('b')!.isRunning).toBe(false)
    lab.lab.setPartition([['caller'], ['a', 'b', 'c', 'keeper']])
    expect(await until(told)).toMatchObject({
      mayHaveRun: true,
      message: expect.stringContaining('may have moved'),
    })
    lab.lab.setPartition(null)
    await lab.world.run(30_000)
    expect([await runsOn(), await until(client.call(RUN, 2))]).toEqual(['b', 2])
  })

  it('a start whose first step is done but not confirmed is tried again', async () => {
    const node = lab.lab.node('a')
    const own = await until(connectStore(node, { address: node.config.services.names!.store[0]! }))
    const send = own.api.txn.bind(own.api)
    own.api.txn = async change => {
      const reply = await send(change)
      if (change.txn.success.length !== 2) return reply
      own.api.txn = send
      throw new RpcError('unknown', 'ERR_TIMED_OUT', 'the reply is lost')
    }
    const place = { name: 'tally', node: 'a', host: node, store: own, names: node.names! }
    hosted.set('a', new HostedService({ ...place, module: tally() }))
    expect(await until(client.call(RUN, 1))).toBe(1)
    expect(own.api.txn).toBe(send)
  })

  it('an instance that is abandoned before the store confirms its start runs no more calls', async () => {
    const node = lab.lab.node('a')
    const own = await until(connectStore(node, { address: node.config.services.names!.store[0]! }))
    const module = tally()
    const latest = (): ServiceModule => {
      own.api.txn = () => new Promise(() => {})
      return module
    }
    const place = { name: 'tally', node: 'a', host: node, store: own, names: node.names! }
    const service = new HostedService({ ...place, module, latest })
    expect(await until(client.call(RUN, 1))).toBe(1)
    expect(service.isRunning).toBe(false)
    service.abandon()
    void client.call(RUN, 2).catch(() => {})
    await lab.world.run(1_000)
    expect(ran.map(([, call]) => call)).toEqual([1])
  })

  it('an instance that is abandoned while its module starts never runs a call', async () => {
    const { start } = tally()
    await host('a', tally({ start: context => lab.world.delay(2_000).then(() => start(context)) }))
    await lab.world.run(1_000)
    hosted.get('a')!.abandon()
    void client.call(RUN, 1).catch(() => {})
    await lab.world.run(4_000)
    expect(ran).toEqual([])
  })

  it('a node that stood still does not run calls any more', async () => {
    await host('a')
    await until(client.call(RUN, 1))
    await host('b')
    await lab.world.run(1_000)
    lab.world.machine('a').isPaused = true
    const called = client.call(RUN, 2).catch((error: unknown) => error)
    await lab.world.run(30_000)
    expect(await runsOn()).toBe('b')
    expect(await until(client.call(RUN, 3))).toBe(1)
    lab.world.machine('a').isPaused = false
    await lab.world.run(5_000)
    expect(await until(called)).toMatchObject({ outcome: 'unknown' })
    expect(ran.map(([, call]) => call)).toEqual([1, 3])
    expect([hosted.get('a')!.isRunning, hosted.get('b')!.isRunning]).toEqual([false, true])
  })

  it('what cannot be saved or started stays where it is, and the one who asked is told', async () => {
    await host('a', tally({ save: () => new Uint8Array(1_000_001) }))
    expect(await until(client.call(RUN, 1))).toBe(1)
    await host('b')
    await lab.world.run(1_000)
    const tooLong = 'tally runs on a: the state of tally has 1000001 bytes, and 1000000 are allowed'
    await expect(until(moveService(store, 'tally', 'b'))).rejects.toThrow(tooLong)
    expect(await until(client.call(RUN, 2))).toBe(2)
    await expect(until(moveService(store, 'tally', 'x'))).rejects.toThrow('x cannot run tally')
    await expect(until(moveService(store, 'taly', 'b'))).rejects.toThrow('no node can run taly')
  })

  it('a new version that does not load goes back to where the old one ran, and is looked at again for each move', async () => {
    let trouble = ''
    const latest = (): ServiceModule => {
      if (trouble !== '') throw new Error(trouble)
      return tally()
    }
    for (const name of NODES) await host(name, tally(), latest)
    await lab.world.run(1_000)
    for (const name of ['b', 'c'] as const) await until(moveService(store, 'tally', name))
    expect(await until(client.call(RUN, 1))).toBe(1)
    trouble = 'oops'
    await expect(until(moveService(store, 'tally', 'b'))).rejects.toThrow('tally runs on c: oops')
    expect(await until(client.call(RUN, 2))).toBe(2)
    trouble = 'once more'
    await expect(until(moveService(store, 'tally', 'b'))).rejects.toThrow('tally runs on c: once more')
    expect(await until(client.call(RUN, 3))).toBe(3)
    // The second time nobody had to stop for it.
    expect(ran[2]![0]).toBe(ran[1]![0])
    trouble = ''
    await until(moveService(store, 'tally', 'b'))
    expect(await until(client.call(RUN, 4))).toBe(4)
    expect(await runsOn()).toBe('b')
  })

  it('if the old node is gone, the former version goes on', async () => {
    let isBroken = false
    const latest = (): ServiceModule => {
      if (isBroken) throw new Error('oops')
      return tally()
    }
    for (const name of ['a', 'b'] as const) await host(name, tally(), latest)
    await lab.world.run(1_000)
    for (const name of ['b', 'a'] as const) await until(moveService(store, 'tally', name))
    isBroken = true
    await kill('a')
    await lab.world.run(15_000)
    expect(await runsOn()).toBe('b')
    expect(await until(client.call(RUN, 1))).toBe(1)
  })

  it('a move of what can start nowhere fails with the reason of now', async () => {
    let trouble = 'oops'
    const module = tally({
      start: () => {
        throw new Error(trouble)
      },
    })
    for (const name of ['a', 'b'] as const) await host(name, module)
    await lab.world.run(2_000)
    trouble = 'once more'
    await expect(until(moveService(store, 'tally', 'b'))).rejects.toThrow('tally does not run: once more')
  })

  it('a state of a later version goes to no older module', async () => {
    await host('a', tally({ stateVersion: 2 }))
    await until(client.call(RUN, 1))
    await host('b')
    await lab.world.run(1_000)
    const older = 'tally runs on a: the state of tally has version 2, and this module knows 1'
    await expect(until(moveService(store, 'tally', 'b'))).rejects.toThrow(older)
    expect(await until(client.call(RUN, 2))).toBe(2)
    expect((await until(listServices(store)))[0]).toMatchObject({ node: 'a', candidates: ['a', 'b'] })
  })
})

describe('services that move, and their health', () => {
  const setLink = (name: string, state: 'up' | 'down'): void => lab.lab.setLink(`${name}--front`, state)
  const healthOf = (name: string): string | undefined =>
    lab.lab.node(name).status().unhealthyServices?.['programs']

  it('a node that has lost a link says so, gives way, and runs the service only if no healthy node can', async () => {
    await begin(twoNetworks(`, programs: { idle: ${join(import.meta.dirname, 'idle-program.mjs')} }`))
    await until(lab.lab.stopNode('c'))
    await lab.world.run(3_000)
    await until(moveService(store, 'idle', 'a'))
    setLink('a', 'down')
    await lab.world.run(4_000)
    expect([await runsOn(), healthOf('a'), healthOf('b')]).toEqual([
      'b',
      'idle: the link eth0 is down',
      undefined,
    ])
    await expect(until(moveService(store, 'idle', 'a'))).rejects.toThrow(
      'idle runs on b: the link eth0 is down',
    )
    setLink('b', 'down')
    await lab.world.run(15_000)
    expect(await runsOn()).toBe('b')
    await until(lab.lab.stopNode('b'))
    await lab.world.run(1_000)
    expect(await runsOn()).toBe('a')
    setLink('a', 'up')
    await lab.world.run(2_000)
    expect([healthOf('a'), (await until(listServices(store)))[0]!.troubles]).toEqual([undefined, {}])
  })

  it('an instance whose health() keeps failing moves with its state', async () => {
    await begin(LAB)
    let problem: string | null = null
    const ailing: ServiceModule = {
      start: async context => ({ ...(await tally().start(context)), health: () => problem }),
    }
    await host('a', ailing)
    expect(await until(client.call(RUN, 1))).toBe(1)
    problem = 'its disk is gone'
    await lab.world.run(15_000)
    expect([await runsOn(), hosted.get('a')!.health()]).toEqual(['a', 'tally: its disk is gone'])
    await host('b')
    await lab.world.run(2_000)
    expect([await runsOn(), await until(client.call(RUN, 2))]).toEqual(['b', 2])
  })

  it('a service that is unhealthy everywhere moves more and more rarely', async () => {
    await begin(LAB)
    let starts = 0
    const ailing: ServiceModule = {
      start(context) {
        starts++
        return { ...(tally().start(context) as StartedService), health: () => 'its database is gone' }
      },
    }
    for (const name of ['a', 'b'] as const) await host(name, ailing)
    await lab.world.run(170_000)
    // Each node gives way at once, and then after 20, 40 and 80 seconds.
    expect(starts).toBe(9)
  })

  it('a link that all nodes lose and get back together moves nothing', async () => {
    await begin(twoNetworks())
    for (const name of ['b', 'a', 'c'] as const) {
      await host(name)
      await lab.world.run(1_300)
    }
    for (const state of ['down', 'up', 'down', 'up', 'down', 'up', 'down', 'up'] as const) {
      for (const name of NODES) setLink(name, state)
      await lab.world.run(6_150)
      expect(await runsOn()).toBe('b')
    }
  })

  it('the name of a lone instance follows its links, and so does a client that is connected', async () => {
    await begin(twoNetworks())
    await host('a')
    const addresses = async () =>
      (await until(lab.lab.node('caller').names!.find('tally')))[0]!.addresses.filter(
        each => !each.includes(':'),
      )
    expect(await until(client.call(RUN, 1))).toBe(1)
    setLink('a', 'down')
    expect(await until(client.call(RUN, 2, { timeoutMs: 5_000 }))).toBe(2)
    expect(await addresses()).toEqual(['10.6.0.1'])
    setLink('a', 'up')
    await lab.world.run(4_000)
    expect(await addresses()).toEqual(['10.5.0.1', '10.6.0.1'])
  })

  it.each(seedsOf(6))(
    'whatever happens, calls run once, by one instance after the other, and all works again (seed %i)',
    async seed => {
      await begin(twoNetworks())
      const random = new Prng(seed)
      const oneOf = <T>(things: readonly T[]): T => things[random.below(things.length)]!
      for (const name of NODES) await host(name)
      let call = 0
      let answered = 0
      let isOver = false
      /** Calls are dense around each fault, and sparse in between. */
      let faultAtMs = 0
      const caller = async (): Promise<void> => {
        while (!isOver) {
          await lab.world.delay(Math.abs(lab.world.nowMs - faultAtMs) < 600 ? 50 : 550)
          try {
            await client.call(RUN, ++call)
            answered++
          } catch (error) {
            expect(error).toBeInstanceOf(RpcError)
          }
        }
      }
      const callers = [caller(), caller(), caller()]
      const play = (fault: Fault) =>
        lab.playPlain(readEvent(FEATURES, 'at 0s', formatFault(fault), lab.topology))
      for (let step = 0; step < 16; step++) {
        const calmMs = random.below(8_000)
        faultAtMs = lab.world.nowMs + calmMs
        await lab.world.run(calmMs)
        const name = oneOf(NODES)
        const what = random.below(7)
        if (what < 2) void moveService(store, 'tally', name).catch(() => {})
        else if (what === 4) setLink(name, random.below(4) === 0 ? 'up' : 'down')
        else if (what === 5) {
          const link = lab.lab.impairment(`${name}--${oneOf(['front', 'back'])}`)
          await play(permanentDelay(random, link, 300))
        } else if (what === 6)
          await play(clockStep(random, oneOf([name, 'keeper', 'caller']), 86_400_000).step)
        else if (what === 2 && hosted.has(name)) {
          await kill(name)
          await lab.lab.startNode(name)
          await host(name)
        } else {
          lab.lab.setLink(`${name}--back`, 'down')
          await lab.world.run(random.below(20_000))
          lab.lab.setLink(`${name}--back`, 'up')
        }
      }
      const survivors = [
        { name: 'the client', use: () => client.call(RUN, ++call) },
        ...NODES.map(name => ({
          name: `the candidate ${name}`,
          async use() {
            const view = (await listServices(store))[0]!
            expect(view.candidates).toContain(name)
            expect(view.troubles[name] !== undefined).toBe(hosted.get(name)!.health() !== null)
          },
        })),
      ]
      expect(await judgeRecovery(lab.world, survivors, { withinMs: 45_000, pauseMs: 1_000 })).toEqual([])
      await lab.world.run(20_000)
      const before = answered
      await lab.world.run(2_000)
      expect(answered).toBeGreaterThan(before)
      isOver = true
      await until(Promise.all(callers))
      expect([...hosted.values()].filter(({ isRunning }) => isRunning)).toHaveLength(1)
      expect(new Set(ran.map(([, one]) => one)).size).toBe(ran.length)
      for (const [i, [instance]] of ran.entries())
        if (i > 0) expect(instance).toBeGreaterThanOrEqual(ran[i - 1]![0])
    },
  )
})
