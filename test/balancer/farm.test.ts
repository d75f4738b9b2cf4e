// @module-tag heavy
import { describe, expect, it } from 'vitest'
import type { World } from '../../src/entry/sim.ts'
import type { Registration } from '../../src/features/naming/service/registration.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { Caller, ECHO, FarmWorld, Sender, serverAddress, VIRTUAL } from './farm-world.ts'
import { ok, WEB, WebClient, WebServer } from './http-servers.ts'

const SERVERS = 100
const CALLERS = 400

describe.each(['direct', 'nat'] as const)('a farm of 100 servers, %s', mode => {
  it('one is killed under load, one is added: no other connection breaks, and the share is served again', async () => {
    const farm = new FarmWorld()
    const { world } = farm
    await farm.begin()
    for (let i = 1; i <= SERVERS; i++) await farm.addServer(i, mode)
    const front = await farm.add('front', '10.0.0.201', {
      forwarding: true,
      services: {
        balancer: {
          ...{ address: VIRTUAL, port: ECHO, mode },
          backends: Array.from({ length: SERVERS }, (_, i) => serverAddress(i + 1)),
        },
      },
    })
    const client = await farm.add('client', '10.0.0.202')
    await world.run(2_000)
    const status = () => front.balancer!.status().farms[0]!.backends
    expect(status().filter(({ state }) => state === 'well')).toHaveLength(SERVERS)

    // Few packets wait until it is known who has the address.
    await world.until(client.network.ping({ address: VIRTUAL, sequence: 1, bytes: 8, timeoutMs: 1_000 }))
    const callers = Array.from({ length: CALLERS }, () => new Caller(client))
    const askAll = async (all: readonly Caller[]): Promise<void> => {
      for (const caller of all) caller.ask()
      await world.run(100)
    }
    await askAll(callers)
    expect(callers.filter(({ answers }) => answers === 1)).toHaveLength(CALLERS)

    const before = status()
    const victim = before.findIndex(
      ({ connections }) => connections === Math.max(...before.map(each => each.connections)),
    )
    const lost = before[victim]!.connections
    await world.kill(`s${victim + 1}`)
    // Clients do not repeat what they send first within this time: the balancer does.
    const during = Array.from({ length: CALLERS }, () => new Caller(client))
    for (const caller of during) caller.ask()
    await world.run(200)
    expect(during.filter(({ answers }) => answers === 1)).toHaveLength(CALLERS)
    expect(front.balancer!.status().counters['unanswered']).toBeGreaterThan(0)
    for (const caller of during) caller.close()
    expect(status()[victim]).toMatchObject({ state: 'silent', share: 0 })
    // Until two checks in a row found it dead.
    await world.run(2_500)
    expect(status()[victim]).toMatchObject({ state: 'ill', share: 0 })
    // They had their answers, and wait.
    expect(callers.filter(({ broken }) => broken === 'ERR_CONN_RESET')).toHaveLength(lost)
    const later = Array.from({ length: CALLERS }, () => new Caller(client))
    await askAll(later)
    expect(later.filter(({ answers }) => answers === 1)).toHaveLength(CALLERS)

    const held = status().map(({ connections }) => connections)
    await farm.addServer(SERVERS + 1, mode)
    const added = { address: serverAddress(SERVERS + 1), port: 0, weight: 1, priority: 0, isLeaving: false }
    front.balancer!.farm(null, null).add(added)
    await world.run(300)
    expect(status().at(-1)!.share).toBeCloseTo(1 / SERVERS, 3)
    await askAll([...callers, ...later])
    expect(callers.filter(({ broken }) => broken === 'ERR_CONN_RESET')).toHaveLength(lost)
    expect(callers.filter(({ answers }) => answers === 2)).toHaveLength(CALLERS - lost)
    expect(later.filter(({ answers }) => answers === 2)).toHaveLength(CALLERS)
    // None has moved to the new one, nor between the others; nor does one when that leaves.
    expect(status().map(({ connections }) => connections)).toEqual([...held, 0])
    front.balancer!.farm(null, null).remove(added.address, null)
    await askAll(later)
    expect(later.filter(({ answers }) => answers === 3)).toHaveLength(CALLERS)
    expect(status().map(({ connections }) => connections)).toEqual(held)
    for (const caller of [...callers, ...later]) caller.close()
    await world.end()
  })
})

describe('a server whose program ends, not its node', () => {
  it.each(['nat', 'direct'] as const)('%s: the others serve before the next check', async mode => {
    const farm = new FarmWorld()
    const { world } = farm
    await farm.begin()
    for (const number of [1, 3]) await farm.addServer(number, mode)
    const link = mode === 'direct' ? { silent: [`${VIRTUAL}/32`] } : {}
    const second = await farm.add('s2', serverAddress(2), { link })
    const program = TcpListener.open(second.runtime, { port: ECHO })
    const backends = [1, 2, 3].map(serverAddress)
    const balancer = { address: VIRTUAL, port: ECHO, mode, backends, checkMs: 5_000 }
    const front = await farm.add('front', '10.0.0.201', { forwarding: true, services: { balancer } })
    const client = await farm.add('client', '10.0.0.202')
    await world.run(11_000)
    const stateOf = () => front.balancer!.status().farms[0]!.backends[1]!.state
    program.close()
    expect(stateOf()).toBe('well')
    const refused = async (): Promise<number> => {
      const callers = Array.from({ length: 60 }, () => new Caller(client))
      for (const caller of callers) caller.ask()
      await world.run(200)
      const failed = callers.filter(({ answers }) => answers !== 1).length
      for (const caller of callers) caller.close()
      return failed
    }
    // With direct return the balancer does not see what the server says, and asks when nothing comes.
    const first = await refused()
    if (mode === 'nat') expect(first).toBe(0)
    else expect(first).toBeGreaterThan(0)
    expect(stateOf()).toBe('silent')
    expect(await refused()).toBe(0)
    await world.end()
  })
})

describe('two balancers', () => {
  it.each(['direct', 'nat'] as const)(
    '%s: when one dies, the other goes on with its connections',
    async mode => {
      const farm = new FarmWorld()
      const { world } = farm
      await farm.begin()
      await farm.add('keeper', '10.0.0.210', { services: { store: { directory: 'store' } } })
      const balancer = {
        ...{ address: VIRTUAL, port: ECHO, mode, checkMs: 100, store: '10.0.0.210', takeOverMs: 1_000 },
        backends: [1, 2, 3, 4].map(serverAddress),
      }
      for (const number of [1, 2, 3, 4]) await farm.addServer(number, mode)
      const first = await farm.add('front1', '10.0.0.201', { forwarding: true, services: { balancer } })
      await world.run(1_000)
      const second = await farm.add('front2', '10.0.0.203', { forwarding: true, services: { balancer } })
      const client = await farm.add('client', '10.0.0.202')
      await world.run(1_000)
      expect([first, second].map(node => node.balancer!.status().serves)).toEqual([true, false])

      const callers = Array.from({ length: 60 }, () => new Caller(client))
      for (const caller of callers) caller.ask()
      await world.run(500)
      const drained = first.balancer!.status().farms[0]!.backends[1]!.connections
      // The table changes, the connections stay: the next balancer could not know.
      for (const { balancer: one } of [first, second])
        one!.farm(null, null).drain(serverAddress(2), null, true)
      await world.run(500)
      await world.kill('front1')
      // What is asked now is answered when the other one serves.
      const [asking, waiting] = [callers.slice(0, 30), callers.slice(30)]
      for (const caller of asking) caller.ask()
      await world.run(5_000)
      expect(second.balancer!.status().serves).toBe(true)
      expect(asking.filter(({ answers }) => answers === 2)).toHaveLength(30)
      expect(callers.filter(({ broken }) => broken !== null)).toEqual([])
      // It has heard nothing of those that wait, but knows who was drained.
      await world.kill('s2')
      await world.run(2_000)
      const lost = callers.filter(({ broken }) => broken === 'ERR_CONN_RESET')
      expect(lost).toHaveLength(drained)
      expect(lost.filter(caller => waiting.includes(caller)).length).toBeGreaterThan(0)
      // Nor has it heard of those whose place its own table tells; still it can tell them.
      const { connections } = second.balancer!.status().farms[0]!.backends[0]!
      await world.kill('s1')
      await world.run(2_000)
      const all = callers.filter(({ broken }) => broken === 'ERR_CONN_RESET')
      expect(all).toHaveLength(drained + connections)
      expect(all.filter(caller => waiting.includes(caller) && !lost.includes(caller))).not.toEqual([])
      for (const caller of callers) caller.ask()
      await world.run(500)
      const isWhole = (caller: Caller): boolean => caller.answers === (asking.includes(caller) ? 3 : 2)
      expect(callers.filter(isWhole)).toHaveLength(60 - all.length)
      expect(callers.filter(({ broken }) => broken !== null)).toEqual(all)
      for (const caller of callers) caller.close()
      await world.end()
    },
  )
})

interface Heard {
  /** Hardware addresses. */
  readonly from: string
  readonly to: string
  /** Whom it is from by its own word, in ARP or IP. */
  readonly source: string
  readonly destination: string
}

/** All that is said on the Ethernet from now on. */
function listen(world: World): Heard[] {
  const heard: Heard[] = []
  world.trace.listener = (_us, isRead, frame) => {
    const [a, b] = { 2054: [28, 38], 2048: [26, 30] }[(frame[12]! << 8) | frame[13]!] ?? [0, 0]
    if (isRead || a === 0) return
    const name = (at: number): string => frame.subarray(at, at + 4).join('.')
    const place = (at: number): string => frame.subarray(at, at + 6).join(':')
    heard.push({ from: place(6), to: place(0), source: name(a!), destination: name(b!) })
  }
  return heard
}

describe('a balancer whose lease ended', () => {
  it.each([
    ['nat', 'stood still'],
    ['direct', 'stood still'],
    ['nat', 'was cut off'],
  ] as const)('%s: one that %s says nothing more for the address', async (mode, how) => {
    const farm = new FarmWorld()
    const { world } = farm
    await farm.begin()
    await farm.add('keeper', '10.0.0.210', { services: { store: { directory: 'store' } } })
    const balancer = {
      ...{ address: VIRTUAL, port: ECHO, mode, checkMs: 100, store: '10.0.0.210', takeOverMs: 1_000 },
      backends: [1, 2].map(serverAddress),
    }
    for (const number of [1, 2]) await farm.addServer(number, mode)
    const link = { modules: [{ impair: {} }] }
    const first = await farm.add('front1', '10.0.0.201', { link, forwarding: true, services: { balancer } })
    await world.run(1_000)
    const second = await farm.add('front2', '10.0.0.203', { forwarding: true, services: { balancer } })
    const client = await farm.add('client', '10.0.0.202')
    await world.run(1_000)
    const callers = Array.from({ length: 20 }, () => new Caller(client))
    for (const caller of callers) caller.ask()
    await world.run(500)

    const line = first.links.get('eth0')!.stream.find('impair')
    const hinder = (isHindered: boolean): void => {
      if (how === 'stood still') world.machine('front1').isPaused = isHindered
      else line.info.configure!(line, { loss: isHindered ? '100%' : '0%' })
    }
    hinder(true)
    // They ask the first one until the second one has the address; what is under way waits there.
    for (const caller of callers) caller.ask()
    await world.run(3_000)
    expect(second.balancer!.status().serves).toBe(true)
    const heard = listen(world)
    hinder(false)
    const next = new Caller(client)
    for (const caller of [...callers, next]) caller.ask()
    await world.run(2_000)
    expect(first.balancer!.status().serves).toBe(false)
    const of = (address: string): string => heard.find(({ source }) => source === address)!.from
    const said = heard.filter(({ from }) => from === of('10.0.0.201'))
    expect(said.filter(({ source }) => source === VIRTUAL)).toEqual([])
    // What clients had sent there goes to the one who has the address now.
    const passed = said.filter(
      ({ destination, source }) => destination === VIRTUAL && source !== '10.0.0.201',
    )
    expect(new Set(passed.map(({ to }) => to))).toEqual(
      new Set(how === 'stood still' ? [of('10.0.0.203')] : []),
    )
    expect(callers.filter(({ answers }) => answers === 3)).toHaveLength(20)
    expect(next.answers).toBe(1)
    for (const caller of [...callers, next]) caller.close()
    await world.end()
  })
})

describe('who serves', () => {
  const ADDRESSES = [1, 2, 3].map(serverAddress)

  it('those that register by name, as long as they live', async () => {
    const farm = new FarmWorld()
    const { world } = farm
    await farm.begin()
    const names = { store: '10.0.0.210', ttlMs: 2_000 }
    await farm.add('keeper', '10.0.0.210', { services: { store: { directory: 'store' } } })
    const front = await farm.add('front', '10.0.0.201', {
      forwarding: true,
      services: { names, balancer: { address: VIRTUAL, port: ECHO, service: 'echo', checkMs: 100 } },
    })
    const seen = () =>
      front.balancer!.status().farms[0]!.backends.map(each => `${each.address} ${each.state}`)
    const registered: { readonly made: Registration; readonly again: () => Promise<Registration> }[] = []
    for (const number of [1, 2]) {
      const server = await farm.add(`s${number}`, serverAddress(number), { services: { echo: true, names } })
      const place = { name: `s${number}`, addresses: [serverAddress(number)], port: ECHO }
      const made = await world.until(server.names!.register('echo', place))
      registered.push({ made, again: () => server.names!.register('echo', place) })
    }
    await world.run(1_000)
    expect(seen().toSorted()).toEqual(['10.0.0.1 well', '10.0.0.2 well'])
    // Their leases end while the store is away: connections go on all the same.
    const client = await farm.add('client', '10.0.0.202')
    const callers = Array.from({ length: 10 }, () => new Caller(client))
    for (const caller of callers) caller.ask()
    await world.run(500)
    world.machine('keeper').isPaused = true
    await world.run(13_000)
    world.machine('keeper').isPaused = false
    await world.run(5_000)
    for (const caller of callers) caller.ask()
    await world.run(500)
    expect(callers.map(({ answers, broken }) => broken ?? answers)).toEqual(callers.map(() => 2))
    expect(seen().toSorted()).toEqual(['10.0.0.1 well', '10.0.0.2 well'])
    await world.until(registered[1]!.made.close())
    await world.run(500)
    expect(seen().toSorted()).toEqual(['10.0.0.1 well', '10.0.0.2 leaving'])
    for (const caller of callers) caller.close()
    await world.run(5_000)
    expect(seen()).toEqual(['10.0.0.1 well'])
    await world.until(registered[1]!.again())
    await world.run(1_000)
    await world.kill('s1')
    await world.run(10_000)
    expect(seen()).toEqual(['10.0.0.2 well'])
    expect(() => front.balancer!.farm(null, null).remove('10.0.0.2', null)).toThrow('register as "echo"')
    await world.end()
  })

  it('those that answer a null call; if nobody does, connections are refused at once', async () => {
    const farm = new FarmWorld()
    const { world } = farm
    await farm.begin()
    const rpcbind = 100_000
    for (const [i, address] of ADDRESSES.entries())
      await farm.add(`s${i + 1}`, address, {
        services: { echo: true, ...(i === 0 ? {} : { rpcbind: true }) },
      })
    const base = { address: VIRTUAL, checkMs: 100, backends: ADDRESSES }
    const front = await farm.add('front', '10.0.0.201', {
      forwarding: true,
      services: {
        balancer: [
          { ...base, port: 111, check: { rpc: rpcbind, version: 4 } },
          { ...base, port: ECHO, check: { rpc: rpcbind, version: 4 } },
        ],
      },
    })
    const client = await farm.add('client', '10.0.0.202')
    await world.run(1_000)
    const states = front.balancer!.status().farms.map(({ backends }) => backends.map(({ state }) => state))
    expect(states).toEqual([
      ['ill', 'well', 'well'],
      ['ill', 'ill', 'ill'],
    ])
    const caller = new Caller(client)
    await world.run(10)
    expect(caller.broken).toBe('ERR_CONN_REFUSED')
    expect(front.balancer!.status().counters).toMatchObject({ refused: 1 })
    caller.close()
    await world.end()
  })

  it('spare ones when no other is well, and none that is drained', async () => {
    const farm = new FarmWorld()
    const { world } = farm
    await farm.begin()
    for (const number of [1, 2, 3]) await farm.addServer(number, 'nat')
    const backends = [ADDRESSES[0]!, ADDRESSES[1]!, { address: ADDRESSES[2]!, spare: true }]
    const front = await farm.add('front', '10.0.0.201', {
      forwarding: true,
      services: { balancer: { address: VIRTUAL, port: ECHO, checkMs: 100, backends } },
    })
    await world.run(1_000)
    const one = front.balancer!.farm(VIRTUAL, null)
    const shares = (): number[] => one.describe().backends.map(({ share }) => Math.round(share * 100))
    expect(shares()).toEqual([50, 50, 0])
    one.drain(ADDRESSES[0]!, null, true)
    expect(shares()).toEqual([0, 100, 0])
    await world.kill('s2')
    await world.run(1_000)
    expect(shares()).toEqual([0, 0, 100])
    one.drain(ADDRESSES[0]!, null, false)
    expect(shares()).toEqual([100, 0, 0])
    await world.end()
  })

  it('none that says it is unwell; it finishes what it has, and gets more and more when it is well again', async () => {
    const farm = new FarmWorld()
    const { world } = farm
    await farm.begin()
    let health = '200 OK'
    for (const number of [1, 2]) {
      const node = await farm.add(`s${number}`, serverAddress(number))
      new WebServer(node, head => {
        if (!head.startsWith('GET /health ')) return ok(`s${number}`)
        return number === 2 ? ok('') : `HTTP/1.1 ${health}\r\ncontent-length: 0\r\n\r\n`
      })
    }
    const balancer = {
      address: VIRTUAL,
      port: WEB,
      checkMs: 100,
      slowStartMs: 10_000,
      check: { http: '/health' },
    }
    const front = await farm.add('front', '10.0.0.201', {
      forwarding: true,
      services: { balancer: { ...balancer, backends: ADDRESSES.slice(0, 2) } },
    })
    const client = await farm.add('client', '10.0.0.202')
    await world.run(500)
    const view = () => front.balancer!.status().farms[0]!.backends[0]!
    const ask = async (clients: readonly WebClient[]): Promise<string[]> => {
      for (const one of clients) one.get('/')
      await world.run(100)
      return clients.map(one => one.take().slice(-2))
    }
    const open = (count: number) => Array.from({ length: count }, () => new WebClient(client, WEB))
    const before = open(20)
    const names = await ask(before)
    expect(new Set(names)).toEqual(new Set(['s1', 's2']))

    health = '500 Internal Server Error'
    await world.run(500)
    expect(view()).toMatchObject({ state: 'ill', share: 0 })
    expect(await ask(before)).toEqual(names)
    const during = open(20)
    expect(new Set(await ask(during))).toEqual(new Set(['s2']))

    health = '200 OK'
    await world.run(250)
    // A tenth of its own, then two tenths, …, while the other one has all.
    for (let second = 0; second <= 10; second++) {
      const part = Math.max(1, second) / 10
      expect(view().share).toBeCloseTo(part / (1 + part), 2)
      await world.run(1_000)
    }
    for (const one of [...before, ...during]) one.connection.close()
    await world.end()
  })
})

describe('a server that does not have the virtual address', () => {
  it.each([
    ['passes packets on', { forwarding: true }, 300],
    // Clients ask again after a second.
    ['drops them', {}, 1_500],
  ])('and %s: others answer its clients, and it is known as mute', async (_, more, ms) => {
    const farm = new FarmWorld()
    const { world } = farm
    await farm.begin()
    await farm.addServer(1, 'direct')
    await farm.add('s2', serverAddress(2), { services: { echo: true }, ...more })
    const backends = [1, 2].map(serverAddress)
    const front = await farm.add('front', '10.0.0.201', {
      forwarding: true,
      services: { balancer: { address: VIRTUAL, port: ECHO, mode: 'direct', backends } },
    })
    const client = await farm.add('client', '10.0.0.202')
    await world.run(1_000)
    await world.until(client.network.ping({ address: VIRTUAL, sequence: 1, bytes: 8, timeoutMs: 1_000 }))
    const callers = Array.from({ length: 20 }, () => new Caller(client))
    for (const caller of callers) caller.ask()
    await world.run(ms)
    expect(callers.map(({ answers, broken }) => broken ?? answers)).toEqual(callers.map(() => 1))
    const views = front.balancer!.status().farms[0]!.backends
    expect(views.map(({ isMute, state }) => [isMute, state])).toEqual([
      [false, 'well'],
      [true, 'well'],
    ])
    for (const caller of callers) caller.close()
    await world.end()
  })
})

describe('datagrams and IPv6', () => {
  it.each([
    ['direct', 'fd00::200'],
    ['nat', 'fd00::200'],
    ['direct', VIRTUAL],
    ['nat', VIRTUAL],
  ] as const)(
    '%s, %s: each connection and each sender of datagrams has one backend, until it dies',
    async (mode, virtual) => {
      const farm = new FarmWorld()
      const { world } = farm
      await farm.begin()
      const isV6 = virtual !== VIRTUAL
      const host = (number: number): string => (isV6 ? `fd00::${number}` : serverAddress(number))
      const link = (number: number, more = {}) => ({
        link: { addresses: [`${host(number)}/${isV6 ? 64 : 24}`], ...more },
      })
      const silent = mode === 'direct' ? { silent: [`${virtual}/${isV6 ? 128 : 32}`] } : {}
      for (const number of [1, 2, 3])
        await farm.add(`s${number}`, serverAddress(number), {
          ...link(number, silent),
          services: { echo: true },
        })
      const base = { address: virtual, port: ECHO, mode, checkMs: 100, backends: [1, 2, 3].map(host) }
      const front = await farm.add('front', '10.0.0.201', {
        ...link(201),
        forwarding: true,
        services: { balancer: [base, { ...base, protocol: 'udp', check: 'tcp' }] },
      })
      const client = await farm.add('client', '10.0.0.202', link(202))
      await world.run(1_000)
      const loads = () =>
        front.balancer!.status().farms.map(({ backends }) => backends.map(({ connections }) => connections))
      await world.until(client.network.ping({ address: virtual, sequence: 1, bytes: 8, timeoutMs: 1_000 }))

      const callers = Array.from({ length: 30 }, () => new Caller(client, virtual))
      const senders = await Promise.all(Array.from({ length: 30 }, () => Sender.open(client, virtual)))
      const ask = async (): Promise<number[]> => {
        for (const each of [...callers, ...senders]) each.ask()
        await world.run(200)
        return [callers, senders].map(all => all.reduce((sum, { answers }) => sum + answers, 0))
      }
      expect(await ask()).toEqual([30, 30])
      const before = loads()
      for (const counts of before) {
        expect(Math.min(...counts)).toBeGreaterThan(0)
        expect(counts.reduce((sum, count) => sum + count)).toBe(30)
      }
      expect(await ask()).toEqual([60, 60])
      expect(loads()).toEqual(before)
      await world.kill('s1')
      await world.run(1_000)
      expect(callers.filter(({ broken }) => broken === 'ERR_CONN_RESET')).toHaveLength(before[0]![0]!)
      expect(await ask()).toEqual([90 - before[0]![0]!, 90])
      for (const each of [...callers, ...senders]) each.close()
      await world.end()
    },
  )
})
