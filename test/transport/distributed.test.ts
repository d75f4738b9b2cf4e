// @module-tag heavy
/** The key `transport`: the distributed layer over the example transport, in virtual time. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { nullProcedure } from '../../src/distributed/rpc/client/call.ts'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { RpcServer } from '../../src/distributed/rpc/server/server.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { transactTogether } from '../../src/distributed/store/commit/together.ts'
import { Leases } from '../../src/distributed/store/lease/leases.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { Files } from '../../src/features/nfs/client/files.ts'
import { describeAccess } from '../../src/features/trust/access.ts'
import { type SocketHost, withTransport } from '../../src/stack/socket/host.ts'
import { startSimulation } from '../support/sim/simulation.ts'
import { EXAMPLE } from './network.ts'

const store = { store: { directory: '/store' } }
const at = (node: number) => ({ address: `10.77.${node}.2`, port: 7379 })
const ENOUGH_MS = 120_000

/** The first node is linked to all others, and these to each other in a row. */
async function start(keys: object, nodes: Record<string, object | null>, impair: object = {}) {
  const [first, ...others] = Object.keys(nodes)
  const pairs = others.flatMap((name, i) => [[first, name], ...(i > 0 ? [[others[i - 1], name]] : [])])
  const links = pairs.map(endpoints => ({ endpoints, impair: { delay: '2ms', ...impair } }))
  const file = { version: 1, name: 'lab', mode: 'sim', modules: [EXAMPLE], ...keys, nodes, links }
  const events: string[] = []
  const world = new World({
    seed: 1,
    onEvent: (_, { name, text }) => events.push(`${name}: ${text}`),
  })
  const simulation = await startSimulation(parseLab('lab.yaml', JSON.stringify(file)), {
    world,
    isSilent: true,
    log() {},
  })
  onTestFinished(async () => void (await simulation.end()))
  const done = <T>(work: Promise<T>): Promise<T> => world.until(work, ENOUGH_MS)
  return { world, events, done, simulation, node: (name: string): Node => simulation.lab.node(name) }
}

const reach = async (host: SocketHost): Promise<void> => (await connectStore(host, at(1))).close()

const tcpSegments = (node: Node): number => {
  const { tcp } = node.counters()
  return tcp!['segments-in']! + tcp!['segments-out']!
}

describe.each([
  ['sr', false],
  ['sr', true],
  ['sr-udp', true],
])('over %s with loss, trust: %s', (transport, trust) => {
  it('a lease, a commit and a failover need no TCP segment', async () => {
    const member = { services: { store: { ...store.store, replicated: true } } }
    const nodes = { c: { services: store }, n2: member, n3: member, n4: member }
    const { simulation, done, node } = await start({ transport, trust }, nodes, { loss: '3%' })
    const client = node('c')
    await done(foundGroup(client, [at(2), at(3), at(4)]))
    const shared = await done(connectStore(client, { ...at(2), others: [at(3).address, at(4).address] }))
    const own = await done(connectStore(client, at(1)))
    const lease = await done(new Leases(shared, client.runtime).acquire('printer'))
    await done(transactTogether([lease.store, own], (a, b) => void [a.put('k', 'a'), b.put('k', 'b')]))
    await done(lease.release())
    await expect(done(lease.store.put('k', 'late'))).rejects.toThrow('this lease has ended')
    expect(Object.keys(nodes).map(node).map(tcpSegments)).toEqual([0, 0, 0, 0])
    await simulation.lab.happen('kill n2')
    await done(shared.put('after', 'kill'))
    const values = await done(Promise.all([shared.get('k'), own.get('k'), shared.get('after')]))
    expect(values.map(entry => Buffer.from(entry!.value).toString())).toEqual(['a', 'b', 'kill'])
    expect(['c', 'n3', 'n4'].map(node).map(tcpSegments)).toEqual([0, 0, 0])
    await done(Promise.all([shared.close(), own.close()]))
  })
})

it('the rules of trust hold, and the port is reported with its transport', async () => {
  const nodes = {
    s: { services: store, trust: { allow: { store: ['node:friend'] } } },
    friend: null,
    foe: null,
  }
  const { done, node } = await start({ transport: 'sr', trust: true }, { ...nodes, plain: { trust: false } })
  await done(reach(node('friend')))
  for (const name of ['foe', 'plain'])
    await expect(done(reach(node(name)))).rejects.toMatchObject({ code: 'ERR_ACCESS' })
  const { ports } = await describeAccess(node('s'))
  expect(ports).toContainEqual(
    expect.objectContaining({ service: 'store', transport: 'sr', state: 'sealed' }),
  )
})

it.each([
  ['sr', 'has not loaded', []],
  ['sr-udp', 'has not loaded', []],
  ['sr', 'does not use', [EXAMPLE]],
])('the error names %s if the server %s it', async (transport, _, modules) => {
  const { done, node } = await start({ modules }, { s: { services: store }, c: null })
  const client = node('c')
  if (modules.length === 0) await client.loadModules(EXAMPLE)
  await expect(done(reach(withTransport(client, transport)))).rejects.toMatchObject({
    code: 'ERR_CONN_REFUSED',
    message: expect.stringContaining(`over the transport ${transport}`),
  })
  expect(tcpSegments(client)).toBe(0)
})

it('the errors of cluster add and cluster witness name the transport that a peer lacks', async () => {
  const services = { store: { ...store.store, replicated: true }, witness: { directory: '/votes' } }
  const { done, node } = await start(
    { transport: 'sr' },
    { a: { services }, b: { services, transport: 'tcp' } },
  )
  await done(foundGroup(node('a'), [at(1)]))
  const group = await done(Group.connect(node('a'), at(1)))
  const naming = {
    message: expect.stringMatching(/over the transport sr$/),
    hint: expect.stringContaining('"transport: sr"'),
  }
  await expect(done(group.add(at(2)))).rejects.toMatchObject({ ...naming, reason: 'member-unreachable' })
  await expect(done(group.setWitness('10.77.2.2:7382'))).rejects.toMatchObject({
    ...naming,
    reason: 'witness-unreachable',
  })
  group.close()
})

it('rpcbind answers on both, and the store not on TCP', async () => {
  const nodes = { s: { services: store }, same: null, other: { transport: 'tcp' } }
  const { done, node } = await start({ transport: 'sr' }, nodes)
  for (const name of ['same', 'other']) {
    const client = await done(RpcClient.connect(node(name), { ...at(1), port: 111, transport: 'tcp' }))
    await done(client.call(nullProcedure(100_000, 4), undefined))
    client.close()
    expect(tcpSegments(node(name)) > 0).toBe(name === 'other')
  }
  await expect(done(reach(node('other')))).rejects.toMatchObject({ code: 'ERR_CONN_REFUSED' })
})

it.each(['dying-device', 'three-phase'])('the example lab %s plays without TCP', async name => {
  const path = resolve(`docs/examples/labs/${name}.yaml`)
  const text = `${readFileSync(path, 'utf8')}modules: [${EXAMPLE}]\ntransport: sr\n`
  const simulation = await startSimulation(parseLab(path, text), {
    world: new World(),
    isSilent: true,
    log() {},
  })
  await simulation.runTo(simulation.lastMs + 1_000)
  const { nodes } = simulation.world
  const carried = nodes.flatMap(node => node.plumbing()).filter(({ name }) => /^sr:.*-/.test(name))
  expect([carried.length > 0, nodes.map(tcpSegments).filter(Boolean)]).toEqual([true, []])
  await simulation.end()
})

it('NFS stays on TCP', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-nfs-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const services = { nfs: { exports: { home: { directory } } } }
  await using node = await Node.start(
    checkNodeConfig({ version: 1, name: 'n', modules: [EXAMPLE], transport: 'sr', services }),
  )
  const files = await Files.connect(node, 'nfs://127.0.0.1:2049/home')
  const names = node.plumbing().map(({ name }) => name)
  await files.close()
  expect(names.filter(name => /^sr:/.test(name))).toEqual([])
  expect(names).toContainEqual(expect.stringMatching(/^tcp:.*-127.0.0.1:2049$/))
})

it('refuses a transport that the node lacks', async () => {
  await expect(start({ transport: 'srr' }, { a: null, b: null }).then(() => 'started')).rejects.toThrow(
    'did you mean "sr"?',
  )
})

describe('with a filter', () => {
  const rules = (hook: string, ...lines: string[]): string =>
    `table inet t { chain c { type filter hook ${hook} priority 0;\n${lines.join('\n')}\n} }`
  const TCP = 'iifname "eth1" tcp dport 7379 drop'
  const TWIN = 'meta l4proto 253 iifname "eth1" th dport 7379 drop'
  const lab = (server: object) =>
    start({ transport: 'sr' }, { s: { services: store, ...server }, friend: null, foe: null })

  it('a switch around a rule is refused, and the printed rule holds', async () => {
    await expect(lab({ filter: rules('input', TCP) }).then(() => 'started')).rejects.toThrow(TWIN)
    await expect(
      lab({ modules: [{ filter: { rules: rules('input', TCP) } }] }).then(() => 'started'),
    ).rejects.toThrow(TWIN)
    const { done, node } = await lab({ filter: rules('input', TCP, TWIN) })
    await done(reach(node('friend')))
    await expect(done(reach(node('foe')))).rejects.toMatchObject({ code: 'ERR_TIMED_OUT' })
  })

  it('a later rule for TCP gets a warning, and a later server on its port is refused', async () => {
    const { world, node, events } = await lab({})
    const filter = await world.still(node('s').network.filter!())
    filter.change(rules('input', 'tcp dport 5000 drop'), 'test')
    expect(events.filter(event => event.startsWith('filter.'))).toEqual([])
    await expect(new RpcServer(node('s')).listen({ port: 5000 })).rejects.toThrow('th dport 5000 drop')
    await expect(new RpcServer(node('s')).listen({ port: 5001 })).resolves.toHaveLength(2)
    filter.change(rules('input', TCP), 'test')
    expect(events.at(-1)).toMatch(new RegExp(`^filter.transport: .*${TWIN}`, 's'))
  })

  it("a router checks what it forwards, and must know the lab's transport for that", async () => {
    const router = { filter: rules('forward', TCP) }
    await expect(start({ transport: 'sr' }, { router, b: null }).then(() => 'started')).rejects.toThrow(TWIN)
    await expect(start({}, { router, b: { transport: 'sr' } }).then(() => 'started')).rejects.toThrow(
      'give router that transport too',
    )
    for (const rule of ['ip protocol 6 drop', 'meta l4proto != udp drop', 'udp dport 1021 accept; drop'])
      await expect(
        start({}, { router: { filter: rules('forward', rule) }, b: { transport: 'sr' } }).then(
          () => 'started',
        ),
      ).rejects.toThrow('give router that transport too')
  })

  const chain = (name: string, hook: string): string =>
    `add chain inet t ${name} { type filter hook ${hook} priority 0; }`
  const commands = (...lines: string[]): string =>
    ['add table inet t', chain('through', 'forward'), chain('own', 'input'), ...lines].join('\n')
  const JUMPED_TO = ['add chain inet t ports', 'add rule inet t ports tcp dport 7379 drop']
  const readLab = (router: object) => () => {
    const nodes = { router, b: { transport: 'sr' } }
    const file = { version: 1, name: 'lab', modules: [EXAMPLE], nodes, links: ['router -- b'] }
    parseLab('lab.yaml', JSON.stringify(file))
  }

  it.each([
    ['added after an input chain', { filter: commands('add rule inet t through tcp dport 7379 drop') }],
    ['behind a jump', { filter: commands(...JUMPED_TO, 'add rule inet t through jump ports') }],
    ['that implies TCP', { filter: rules('forward', 'reject with tcp reset') }],
    ['on a link', { modules: [{ filter: { rules: rules('input', 'tcp dport 7379 drop') } }] }],
  ])("a router needs the lab's transport for a rule %s", (_, router) => {
    expect(readLab(router)).toThrow('give router that transport too')
  })

  it.each([
    ['a comment', rules('forward', '# not only tcp', 'ip saddr 10.9.0.1 drop')],
    ['a rule for ICMP', rules('forward', 'icmp type echo-request drop', 'meta l4proto ipv6-icmp accept')],
    ['a chain that only its input reaches', commands(...JUMPED_TO, 'add rule inet t own jump ports')],
  ])('a router needs no transport for %s', (_, filter) => {
    expect(readLab({ filter })).not.toThrow()
  })

  it('a running node does not begin to forward around a rule', async () => {
    const { node } = await start(
      { transport: 'sr', ethernet: true },
      { r: { forward: false, filter: rules('forward', TCP) }, b: null },
    )
    const { network, config } = node('r')
    expect(() => network.configure!(config, { ...config, forwarding: true })).toThrow(TWIN)
  })
})
