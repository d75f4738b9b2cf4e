/** A client that lived through a lasting change works again, as a fresh one would. In virtual time. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import type { RpcConnectOptions } from '../../src/distributed/rpc/client/options.ts'
import { RpcServer } from '../../src/distributed/rpc/server/server.ts'
import type { RpcServerOptions } from '../../src/distributed/rpc/server/settings.ts'
import { freemsg, M_DATA, type Mblk, putnext } from '../../src/stack/checks/index.ts'
import { intHandler, PROGRAM, serviceOf, VERSION } from '../support/rpc/server-harness.ts'
import { World } from './world.ts'

const PORT = 4_000
/** No host has this address on the test's wire. */
const VACANT = '10.77.0.9'
const SLOW_MS = 100_000

let world: World
let servers: RpcServer[]
let clients: RpcClient[]
/** The arguments of the calls that have begun. */
let begun: number[]
/** The addresses of the name `server`. */
let addresses: string[]

const QUICK = intHandler(1, argument => begun.push(argument))
const SLOW = intHandler(2, async argument => {
  begun.push(argument)
  await world.delay(SLOW_MS)
  return argument
})

beforeEach(() => {
  world = new World({ seed: 1, impair: { delay: '1ms' }, arenaBytes: 8 * 1024 * 1024 })
  ;[servers, clients, begun, addresses] = [[], [], [], [world.server.address]]
})
afterEach(async () => {
  for (const client of clients) client.close()
  for (const server of servers) await world.outcome(server.close({ graceMs: 0 }))
  expect(world.errors).toEqual([])
  await world.finish()
})

async function serve(options: RpcServerOptions = {}, place = {}, program = PROGRAM): Promise<RpcServer> {
  const server = new RpcServer(world.server, options).add({
    ...serviceOf(program === PROGRAM ? [QUICK, SLOW] : []),
    program,
  })
  servers.push(server)
  await world.outcome(server.listen({ port: PORT, ...place }))
  return server
}

async function connect(options: Partial<RpcConnectOptions>): Promise<RpcClient> {
  const host = { runtime: world.client.runtime, findName: async () => addresses }
  const place = {
    address: 'server',
    program: PROGRAM,
    version: VERSION,
    lazy: true,
    transport: 'tcp',
  } as const
  const port = options.lookup === undefined ? { port: PORT } : {}
  clients.push(await RpcClient.connect(host, { ...place, ...port, ...options }))
  return clients.at(-1)!
}

const call = (client: RpcClient, argument = 0): Promise<unknown> =>
  world.outcome(client.call(QUICK.procedure, argument))

async function expectRecovery(client: RpcClient, withinMs: number, timeoutMs = 10_000): Promise<void> {
  const use = () => client.call(QUICK.procedure, 0, { timeoutMs })
  expect(await world.judgeRecovery([{ name: 'the client', use }], { withinMs, pauseMs: 100 })).toEqual([])
}

/** Makes the server's IPv4 address silent, as if its link were lost. Its IPv6 address still works. */
function loseAddress(): void {
  const isV4 = (mp: Mblk): boolean => mp.type === M_DATA && mp.dblk.arena.bytes[mp.rptr]! >> 4 === 4
  world.client.link!.push({
    name: 'drop-v4',
    hiwat: 65_536,
    lowat: 16_384,
    open: () => ({}),
    close: () => {},
    read: { put: putnext },
    write: { put: (q, mp) => (isV4(mp) ? freemsg(mp) : putnext(q, mp)) },
  })
}

describe.each(['tcp', 'udp'] as const)('an old client over %s', transport => {
  it.each([
    ['with the default timeout', 10_000, 21_000],
    ['with short timeouts', 200, 11_000],
  ])('moves to the other address of a name when its own is lost, %s', async (_, timeoutMs, withinMs) => {
    await serve()
    const client = await connect({ transport })
    await call(client)
    addresses.push(world.server.address6)
    loseAddress()
    await expectRecovery(client, withinMs, timeoutMs)
  })

  it.each([true, false])('follows a name away from a host that refuses; persistent: %s', async persistent => {
    const old = await serve({}, { address: world.server.address })
    const client = await connect({ transport, persistent })
    await call(client)
    await world.outcome(old.close())
    await serve({}, { address: world.server.address6 })
    addresses = [world.server.address6]
    await expectRecovery(client, 1_000)
  })

  it.each([false, true])('looks again if another program has its port; session: %s', async atMostOnce => {
    await serve({}, {}, PROGRAM + 1)
    await serve({}, { port: PORT + 1 })
    let port = PORT
    const client = await connect({ transport, atMostOnce, lookup: async () => port })
    await expect(call(client)).rejects.toMatchObject({ status: 'PROG_UNAVAIL' })
    port = PORT + 1
    await expectRecovery(client, 6_000)
  })

  it('gets a session from a server that once had none left', async () => {
    await serve({ atMostOnce: { maxSessions: 1 } })
    const [first, second] = [
      await connect({ transport, atMostOnce: true }),
      await connect({ transport, atMostOnce: true }),
    ]
    await call(first)
    await call(second)
    expect(second.isAtMostOnce).toBe(false)
    await world.pass(80_000)
    await call(second)
    expect(second.isAtMostOnce).toBe(true)
  })

  it('follows a round trip that rises to 2 s and falls again, on the same channel', async () => {
    await serve()
    const client = await connect({ transport, atMostOnce: 'required' })
    await call(client)
    world.impair({ delay: '1000ms' })
    await expectRecovery(client, 2_100)
    world.impair({ delay: '1ms' })
    await world.pass(2_000)
    await expectRecovery(client, 10)
    expect(client.counters.connections).toBe(1)
  })

  it('finds the one address that answers, although it takes 2 s', async () => {
    await serve()
    world.impair({ delay: '1000ms' })
    addresses.unshift(VACANT)
    await expectRecovery(await connect({ transport }), 60_000)
  })

  it('keeps its channel while the procedures are only slow', async () => {
    await serve()
    const client = await connect({ transport })
    for (const argument of [1, 2, 3, 4])
      await expect(world.outcome(client.call(SLOW.procedure, argument))).rejects.toThrow('no answer in time')
    expect([begun, client.counters.connections]).toEqual([[1, 2, 3, 4], 1])
  })

  it('lets a long call end on its replaced channel, and run once', async () => {
    await serve()
    const client = await connect({ transport })
    const slow = client.call(SLOW.procedure, 1, { timeoutMs: 3 * SLOW_MS, stepsAside: true })
    await world.pass(100)
    world.impair({ loss: '100%' })
    for (const argument of [2, 3, 4]) await expect(call(client, argument)).rejects.toThrow('in time')
    world.impair({ loss: '0%' })
    await expectRecovery(client, 10_000)
    expect([await world.outcome(slow), begun.filter(one => one === 1)]).toEqual([1, [1]])
    expect(client.counters.connections).toBeGreaterThan(1)
  })
})

it('the calls that a silent connection could not deliver do not arrive after later ones', async () => {
  await serve()
  const client = await connect({})
  await call(client, 1)
  world.impair({ loss: '100%' })
  for (const argument of [2, 3, 4]) await expect(call(client, argument)).rejects.toThrow('in time')
  world.impair({ loss: '0%' })
  await call(client, 5)
  await world.pass(300_000)
  expect(begun).toEqual([1, 5])
})

it.each([false, true])(
  'no call overtakes one that waits in a silent connection; session: %s',
  async atMostOnce => {
    await serve()
    const client = await connect({ atMostOnce })
    await call(client, 1)
    world.impair({ loss: '100%' })
    const patient = client.call(QUICK.procedure, 2, { timeoutMs: SLOW_MS })
    for (const argument of [3, 4]) await expect(call(client, argument)).rejects.toThrow('in time')
    world.impair({ loss: '0%' })
    await world.outcome(Promise.all([patient, client.call(QUICK.procedure, 5, { timeoutMs: SLOW_MS })]))
    expect(begun.filter(one => one === 2 || one === 5)).toEqual([2, 5])
  },
)

it('no call overtakes a slow one at a server that reads one call at a time', async () => {
  await serve({ maxCallsPerConnection: 1 })
  const client = await connect({})
  const slow = client.call(SLOW.procedure, 1, { timeoutMs: 2 * SLOW_MS })
  for (const argument of [2, 3, 4]) await expect(call(client, argument)).rejects.toThrow('in time')
  expect(begun).toEqual([1])
  await world.outcome(Promise.all([slow, client.call(QUICK.procedure, 5, { timeoutMs: SLOW_MS })]))
  expect([begun.at(-1), client.counters.connections]).toEqual([5, 1])
})

it('a client with overlapping calls leaves a lost address once they have ended', async () => {
  await serve()
  const client = await connect({})
  await call(client)
  addresses.push(world.server.address6)
  loseAddress()
  for (let second = 0; second < 26; second++) {
    client.call(QUICK.procedure, second).catch(() => {})
    await world.pass(1_000)
  }
  expect(begun.at(-1)).toBe(25)
})

it('a late refusal does not make a datagram run twice at a server that has just started', async () => {
  world.impair({ delay: '300ms' })
  const client = await connect({ transport: 'udp', retransmitMs: 200 })
  const called = client.call(QUICK.procedure, 1)
  await world.pass(350)
  await serve()
  await world.outcome(called)
  await world.pass(5_000)
  expect(begun).toEqual([1])
})

it('a connection whose long call has just ended is not displaced', async () => {
  const server = await serve({ maxConnections: 2 })
  const [busy, fresh] = [await connect({}), await connect({})]
  await world.outcome(busy.call(SLOW.procedure, 1, { timeoutMs: 2 * SLOW_MS }))
  await world.pass(250_000)
  await expect(call(fresh)).rejects.toThrow()
  expect(server.counters['connections-displaced']).toBe(0)
})

it('a server whose connections all belong to vanished clients admits new ones after 5 minutes', async () => {
  // Its UDP endpoint counts too.
  const server = await serve({ maxConnections: 3 })
  const [busy, vanished, fresh] = [await connect({}), await connect({}), await connect({})]
  await call(busy)
  await call(vanished)
  await expect(call(fresh)).rejects.toThrow()
  await world.pass(250_000)
  const slow = busy.call(SLOW.procedure, 1, { timeoutMs: 2 * SLOW_MS })
  await world.pass(50_000)
  await call(fresh)
  expect([await world.outcome(slow), server.counters['connections-displaced']]).toEqual([1, 1])
})
