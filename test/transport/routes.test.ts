/** The routes that protocols and services own, blackholes, and IPv4 through IPv6 next hops, in virtual time. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, type Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { defineProtocol, type ProtocolPath, type ProtocolPort } from '../../src/entry/transport.ts'
import { replaceRoutes } from '../../src/node/links/route-changes.ts'
import { formatAddress } from '../../src/stack/base/address/address.ts'
import { definePacketModule, type Packet } from '../../src/stack/packet/index.ts'

interface Running {
  readonly port: ProtocolPort
  readonly got: ProtocolPath[]
  readonly errors: string[]
}

function run(
  node: Node,
  start: (port: ProtocolPort) => unknown = () => {},
  name = 'mine',
  udp = 700,
): Running {
  const running = { port: null as unknown as ProtocolPort, got: [] as ProtocolPath[], errors: [] as string[] }
  defineProtocol({
    name,
    over: { udp },
    start(port) {
      running.port = port
      start(port)
      return {
        input: path => void running.got.push(path),
        pathError: (_, error) => void running.errors.push(error.code),
      }
    },
  }).install(node.runtime)
  return running
}

const link = (name: string, wire: string, ...addresses: string[]) =>
  ({ name, driver: 'wire', wire, ethernet: true, addresses }) as const

function network() {
  const world = new World({ seed: 1 })
  onTestFinished(async () => void (await world.end()))
  const start = (name: string, keys: object): Promise<Node> =>
    world.start(checkNodeConfig({ version: 1, name, arena: { size: '8MiB' }, ...keys }))
  return { world, start }
}

/** a, the router r and b in a row. a has no route to b. */
async function row(keysOfA: object = {}) {
  const { world, start } = network()
  const a = await start('a', { links: [link('eth0', 'left', '10.0.0.1/24', 'fd00::1/64')], ...keysOfA })
  const r = await start('r', {
    forwarding: true,
    links: [
      link('eth0', 'left', '10.0.0.2/24', 'fd00::2/64', 'fe80::2/64'),
      link('eth1', 'right', '10.1.0.2/24', 'fd01::2/64'),
    ],
  })
  const b = await start('b', {
    links: [link('eth0', 'right', '10.1.0.3/24', 'fd01::3/64')],
    routes: ['10.1.0.2', 'fd01::2'].map(via => ({ to: 'default', via })),
  })
  const [sender, receiver] = [run(a, undefined, 'probe', 701), run(b, undefined, 'probe', 701)]
  await world.run(3_000)
  /** @returns 'arrived', 'lost' or the error */
  const probe = async (to = '10.1.0.3'): Promise<string> => {
    try {
      sender.port.send(sender.port.pathTo(to), Buffer.of(1))
    } catch (error) {
      return `threw ${(error as { code: string }).code}`
    }
    await world.run(100)
    return receiver.got.pop() ? 'arrived' : (sender.errors.pop() ?? 'lost')
  }
  return { world, a, r, probe }
}

const NO_ROUTE = 'threw ERR_NETWORK_UNREACHABLE'
const TO_B = { to: '10.1.0.0/24', via: '10.0.0.2' }
const owned = (node: Node) => node.network.describeRoutes!().filter(route => 'owner' in route)
const chosen = (node: Node, to = '10.1.0.3') => node.network.describeRoutes!(to)[0]

describe("a protocol's route", () => {
  it.each([
    ['10.1.0.3', TO_B],
    ['10.1.0.3', { to: 'default', via: '10.0.0.2' }],
    ['10.1.0.3', { to: '10.1.0.0/24', via: 'fe80::2', link: 'eth0' }],
    ['10.1.0.3', { to: '10.1.0.0/24', via: 'fe80::2%eth0' }],
    ['10.1.0.3', { to: '0.0.0.0/0', via: 'fd00::2' }],
    ['fd01::3', { to: 'fd01::/64', via: 'fe80::2%eth0', link: 'eth0' }],
  ])('carries the first packet to %s until it is removed: %j', async (address, route) => {
    const { a, probe } = await row()
    const { port } = run(a)
    expect(await probe(address)).toBe(NO_ROUTE)
    expect(port.addRoute(route)).toBe(true)
    expect(await probe(address)).toBe('arrived')
    expect(owned(a)).toMatchObject([{ origin: 'protocol', owner: 'mine', interface: 'eth0' }])
    port.removeRoute(route.to)
    port.removeRoute(route.to)
    expect(await probe(address)).toBe(NO_ROUTE)
  })

  it('replaces only its own, and gives way at a tie', async () => {
    const { a } = await row()
    const [{ port }, other] = [run(a), run(a, undefined, 'other', 702)]
    port.addRoute({ to: '10.1.0.9/24', via: '10.0.0.9' })
    other.port.addRoute(TO_B)
    port.addRoute(TO_B)
    expect(owned(a).map(({ owner, gateway }) => `${owner} ${gateway}`)).toEqual([
      'mine 10.0.0.2',
      'other 10.0.0.2',
    ])
    a.addRoute(TO_B)
    expect(chosen(a)).toMatchObject({ origin: 'static' })
    port.removeRoute(TO_B.to)
    expect(chosen(a)).toMatchObject({ origin: 'static' })
    a.network.removeRoute(TO_B)
    expect(() => a.network.removeRoute(TO_B)).toThrow('no static route')
    expect(chosen(a)).toMatchObject({ owner: 'other' })
  })

  it('passes to the next version, stays if that does not start, and goes with a failure', async () => {
    const { world, a } = await row()
    const add = (port: ProtocolPort) => port.addRoute(TO_B)
    const first = run(a, add)
    first.port.addRoute({ to: '10.2.0.0/16', type: 'blackhole' })
    const { port } = run(a, add)
    expect(() => run(a, port => add(port) && JSON.parse('{'))).toThrow('mine failed')
    first.port.removeRoute(TO_B.to)
    expect(() => add(first.port)).toThrow('the protocol mine has stopped')
    expect(owned(a)).toMatchObject([{ prefix: TO_B.to }])
    port.timer(() => JSON.parse('{')).set(1)
    await world.run(10)
    expect(owned(a)).toEqual([])
  })

  it.each([TO_B, { ...TO_B, link: 'eth0' }])('returns with its link: %j', async route => {
    const { world, a, probe } = await row()
    const { port } = run(a, port => port.addRoute(route))
    a.removeLink('eth0')
    port.addRoute({ ...route, metric: 1 })
    await world.run(11_000)
    expect(owned(a)).toEqual([])
    expect(JSON.stringify(a.events.since())).toContain('mine: the route to 10.1.0.0/24 waits for')
    expect(a.verdict().deviations).toMatchObject([{ kind: 'skipped', place: 'mine.addRoute' }])
    for (const _ of [1, 2]) {
      a.addLink(a.config.links[0]!)
      await world.run(3_000)
      expect(await probe()).toBe('arrived')
      expect(owned(a)).toHaveLength(1)
      a.removeLink('eth0')
    }
  })

  it("outlasts a lab's new routes, and gives way while the lab has cut its link", async () => {
    const { r } = await row()
    run(r).port.addRoute({ to: '10.9.0.0/16', via: '10.0.0.1' })
    run(r, undefined, 'other', 702).port.addRoute({ to: '10.9.0.0/16', via: '10.1.0.3', metric: 5 })
    replaceRoutes(r, [{ to: '10.9.0.0/16', via: '10.0.0.1', link: 'eth0' }])
    expect(chosen(r, '10.9.0.1')).toMatchObject({ origin: 'static' })
    replaceRoutes(r, [])
    const { port } = run(r, undefined, 'probe', 701)
    const links = [false, true, false].map(isCut => {
      r.network.setCut!('eth0', isCut)
      return port.pathTo('10.9.0.1').link
    })
    expect(links).toEqual(['eth0', 'eth1', 'eth0'])
  })

  it('is refused beyond 4,096, which leaves room for static routes', async () => {
    const { a } = await row()
    const { port } = run(a)
    const add = (i: number, metric = 0) =>
      port.addRoute({ to: `172.16.${i >> 8}.${i & 255}`, link: 'eth0', metric })
    expect(Array.from({ length: 4_097 }, (_, i) => add(i)).indexOf(false)).toBe(4_096)
    expect(add(0, 1)).toBe(true)
    a.addRoute(TO_B)
    expect(JSON.stringify(a.status())).toContain('a protocol or service has 4096 already')
  })

  it('is checked, and a wrong one leaves the old one', async () => {
    const { a } = await row()
    const { port } = run(a, port => port.addRoute(TO_B))
    for (const [route, text] of [
      [TO_B.to, 'pass a route'],
      [null, 'pass a route'],
      [{ to: TO_B.to }, 'a next hop or a link'],
      [{ to: TO_B.to, gateway: '10.0.0.2' }, 'gateway'],
      [{ ...TO_B, to: '10.1.0.0/33' }, 'bad address or prefix'],
      [{ ...TO_B, to: 'fd01::/64' }, 'is not a gateway'],
      [{ ...TO_B, via: 7 }, 'is not a gateway'],
      [{ ...TO_B, via: 'fe80::2' }, 'needs a link'],
      [{ ...TO_B, via: 'fe80::2%eth1', link: 'eth0' }, 'is not on eth0'],
      [{ ...TO_B, link: port.links()[1] }, 'the name of a link'],
      [{ ...TO_B, metric: 0.5 }, 'metric'],
      [{ ...TO_B, type: 'blackhole' }, 'no next hop or link'],
      [{ to: TO_B.to, type: 'prohibit' }, 'the only type'],
    ] as const)
      expect(() => port.addRoute(route as never)).toThrow(text)
    expect(owned(a)).toMatchObject([{ gateway: TO_B.via }])
  })
})

it("a service's route may come before its link, and goes when the service stops", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'routes-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const module = join(folder, 's.mjs')
  writeFileSync(module, `export default { start: (_, c) => void c.addRoute(${JSON.stringify(TO_B)}) }`)
  const { a, probe } = await row({ services: { own: { keeper: { module } } } })
  expect(await probe()).toBe('arrived')
  expect(owned(a)).toMatchObject([{ origin: 'service', owner: 'keeper' }])
  await (a as unknown as { services: { keepOnly(keys: string[]): Promise<void> } }).services.keepOnly([])
  expect(owned(a)).toEqual([])
})

describe('a blackhole', () => {
  it.each([
    ['10.9.0.0/16', '10.9.0.1', '10.0.0.2'],
    ['fd09::/16', 'fd09::1', 'fd00::2'],
  ])('to %s drops in silence, and refuses local senders', async (to, address, via) => {
    const { a, r, probe } = await row({ routes: [{ to: 'default', via }] })
    expect(await probe(address)).toBe('ERR_NETWORK_UNREACHABLE')
    run(r).port.addRoute({ to, type: 'blackhole' })
    expect(await probe(address)).toBe('lost')
    expect(r.counters()['ip']!['forward-blackhole']).toBe(1)
    expect(chosen(r, address)).toEqual({
      ...{ prefix: to, type: 'blackhole', metric: 0, usable: true },
      ...{ origin: 'protocol', owner: 'mine' },
    })
    run(a).port.addRoute({ to, type: 'blackhole' })
    expect(await probe(address)).toBe(NO_ROUTE)
  })

  it('gives way to a longer prefix, and takes no multicast or broadcast', async () => {
    const { a, probe } = await row({ routes: [TO_B] })
    const { port } = run(a, port => port.addRoute({ to: 'default', type: 'blackhole' }))
    expect(await probe()).toBe('arrived')
    for (const to of ['224.0.0.9', '255.255.255.255', 'ff05::9']) expect(port.pathTo(to).link).toBe('eth0')
  })
})

it('a router without an IPv4 address forwards IPv4, and sends its errors from 192.0.0.8', async () => {
  const { world, start } = network()
  const a = await start('a', {
    links: [link('eth0', 'left', '10.0.0.1/32', 'fe80::1/64')],
    routes: [{ to: '0.0.0.0/0', via: 'fe80::2%eth0' }],
  })
  const r = await start('r', {
    forwarding: true,
    links: [link('eth0', 'left', 'fe80::2/64')],
    routes: [
      { to: '10.0.0.1/32', via: 'fe80::1', link: 'eth0' },
      { to: '10.8.0.0/16', type: 'blackhole' },
    ],
  })
  const sources: string[] = []
  const up = (packet: Packet): undefined =>
    void (packet.family === 4 && sources.push(formatAddress(packet.source()!)))
  a.links.get('eth0')!.stream.push(definePacketModule({ name: 'watch', up }))
  const { port, errors } = run(a)
  await world.run(3_000)
  for (const to of ['10.8.0.1', '10.9.0.1']) port.send(port.pathTo(to), Buffer.of(1))
  await world.run(100)
  expect([errors, sources]).toEqual([['ERR_NETWORK_UNREACHABLE'], ['192.0.0.8']])
  expect(r.counters()['ip']!['forward-blackhole']).toBe(1)
})

it.each([
  ['10.9.0.9', (net: number, host: number) => `10.0.${net}.${host}`, 24],
  ['fd09::9', (net: number, host: number) => `fd00:${net}::${host}`, 64],
])("a protocol's paths to %s share equal routes, each with its link's source", async (to, at, bits) => {
  const { world, start } = network()
  const linksOf = (host: number) =>
    [1, 2].map(net => link(`eth${net}`, `w${net}`, `${at(net, host)}/${bits}`))
  const routes = [1, 2].map(net => ({ to: 'default', via: at(net, 2) }))
  const a = await start('a', { multipath: true, links: linksOf(1), routes })
  const b = await start('b', { links: [...linksOf(2), link('far', 'far', `${to}/${bits}`)] })
  const [{ port }, { got }] = [run(a), run(b)]
  await world.run(3_000)
  const ways = async (options: object): Promise<string[]> => {
    const seen = new Set<string>()
    for (let sourcePort = 50_000; sourcePort < 50_016; sourcePort++) {
      const path = port.pathTo(to, { sourcePort, ...options })
      port.send(path, Buffer.of(1))
      await world.run(10)
      const arrived = got.pop()!
      expect(arrived.link).toBe(path.link)
      seen.add(`${arrived.link} ${arrived.remote.address}`)
    }
    return [...seen].sort()
  }
  const [first, second] = [`eth1 ${at(1, 1)}`, `eth2 ${at(2, 1)}`]
  expect(await ways({})).toEqual([first, second])
  expect(await ways({ source: at(1, 1) })).toEqual([first])
  expect(await ways({ source: at(2, 1) })).toEqual([second])
  expect(await ways({ link: 'eth2' })).toEqual([second])
})
