/** The centre's configuration on a real store in virtual time. The nodes are bare records, so there can be thousands. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { World } from '../../src/entry/sim.ts'
import { restartKeysOf } from '../../src/features/centre/file-mistakes.ts'
import { type ChangeAnswer, openConfig } from '../../src/features/centre/service/config/part.ts'
import type { Labels, NodeFile } from '../../src/features/centre/service/protocol/messages.ts'
import type { CentreContext, ConfigPart, KnownNode } from '../../src/features/centre/service/server/parts.ts'
import { findMistakes } from '../../src/node/process/file-mistakes.ts'
import { place, routerConfig, storeConfig } from '../store/site.ts'

let world: World
let store: StoreClient
let part: ConfigPart
let nodes: Map<string, KnownNode>
let checkCount: number

/** Opens the part from the store, as the next centre does. */
async function open(): Promise<void> {
  const context = {
    features: FEATURES,
    ...{ host: world.node('router'), store, signal: new AbortController().signal, nodes },
    restartKeysOf: restartKeysOf.bind(null, FEATURES),
    reassign: () => {},
    findMistakes: (file: NodeFile) => {
      checkCount++
      return findMistakes(FEATURES, file)
    },
  }
  part = await world.until(openConfig(context as unknown as CentreContext, name => name === 'greeter'))
}

function addNode(name: string, labels: Labels = {}, own: NodeFile = {}, groups: string[] = []): void {
  const report = { name, labels, pending: [], refused: null }
  nodes.set(name, {
    name,
    groups,
    own: { version: 1, name, ...own },
    report,
    isPresent: true,
  } as unknown as KnownNode)
}

const run = <T = ChangeAnswer>(name: string, request: object = {}, by = 'alice'): Promise<T> =>
  world.until(
    (async () =>
      (await part.commands[`config.${name}`]!.run(JSON.parse(JSON.stringify(request)), {
        by,
        proof: 'address',
      })) as T)(),
  )
const set = (target: string, values: object) => run('set', { target, values: Object.entries(values) })
const apply = (document: object) => run('apply', { document: { version: 1, ...document } })
const valuesOf = (name: string) => part.valuesOf(nodes.get(name)!).values
const exported = () => run<{ document: object }>('export')
const ttl = (value: number) => ({ values: { limits: { ttl: value } } })

beforeAll(async () => {
  world = new World()
  const arena = { size: 64 * 2 ** 20 }
  await world.start({ ...routerConfig(1), arena })
  await world.start({ ...storeConfig(1), arena })
  const rpc = await world.until(RpcClient.connect(world.node('router'), { ...place(1), transport: 'tcp' }))
  store = new StoreClient(Object.assign(new StoreV1Client(rpc), { close: () => rpc.close() }))
})

beforeEach(async () => {
  for (const { key } of (await world.until(store.list('centre/', { keysOnly: true }))).values)
    await world.until(store.remove(key))
  nodes = new Map()
  checkCount = 0
  await open()
})

afterAll(async () => {
  await world.until(store.close())
  await world.end()
})

describe('precedence', () => {
  it('goes from all over priority, number of labels and name to the node', async () => {
    const web = { role: 'web' }
    const groups = {
      all: ttl(1),
      z: { select: web, priority: -1, ...ttl(2) },
      a: { select: web, ...ttl(3) },
      base: ttl(4),
      b: { select: { role: ['db', 'web'] }, include: ['base'], ...ttl(5) },
      'group=edge,role=web': ttl(6),
      A: { select: web, priority: 1, ...ttl(7) },
      other: { select: { role: 'db' }, priority: 9, ...ttl(99) },
    }
    await apply({ groups, nodes: { n1: ttl(8) } })
    addNode('n1', web, { limits: { ttl: 100 } }, ['inner', 'edge'])
    expect(valuesOf('n1')).toEqual(ttl(8).values)
    const { keys } = await run<{ keys: { sources: { value: number }[] }[] }>('why', {
      node: 'n1',
      key: 'limits.ttl',
    })
    expect(keys[0]!.sources.map(({ value }) => value)).toEqual([8, 7, 6, 5, 4, 3, 2, 1, 100])
  })

  it('lets the own file win where a group allows it, and reaches no such node', async () => {
    addNode('n1', { site: 'berlin' }, { limits: { ttl: 7 } })
    addNode('n2', { site: 'berlin' })
    await run('local', { target: 'site=berlin', keys: ['limits'] })
    await expect(set('n1', { 'limits.ttl': 0 })).rejects.toThrow('n1: limits.ttl')
    expect((await set('all', { 'limits.ttl': 9 })).effects).toEqual([
      { nodes: ['n2'], keys: ['limits.ttl'], restart: [], packages: [] },
    ])
    expect(await run('why', { node: 'n1', key: 'limits.ttl' })).toMatchObject({
      keys: [
        {
          value: 7,
          localBy: 'site=berlin',
          sources: [{ source: 'own file' }, { source: 'all', change: { number: 2 } }],
        },
      ],
    })
  })
})

it('names the packages for which a node restarts by itself', async () => {
  addNode('n1')
  const effectOf = async (values: object) => (await set('n1', values)).effects[0]
  const byItself = { restart: [], packages: ['greeter'] }
  expect(await effectOf({ 'services.own.a': 'package:greeter', 'arena.size': '4MiB' })).toMatchObject(
    byItself,
  )
  expect(await effectOf({ 'services.own.b': 'package:greeter' })).toMatchObject({ packages: [] })
  expect(await effectOf({ 'services.own': null })).toMatchObject(byItself)
})

describe('bad changes are refused, and leave no trace', () => {
  const groupWith = (values: object) => ({ groups: { empty: { values } } })
  it.each([
    [
      { groups: { a: { include: ['b'] }, b: { include: ['c'] }, c: { include: ['b'] } } },
      'loop: b -> c -> b',
    ],
    [{ groups: { a: { include: ['gone'] } } }, 'a includes gone'],
    [groupWith({ tcp: { ecn: 9 } }), 'group:empty: tcp.ecn'],
    [groupWith({ services: { ecko: true } }), 'unknown key "ecko"'],
    [groupWith({ services: { files: { prot: 80 } } }), 'unknown key "prot"'],
    [groupWith({ links: { eth0: { mtu: 3 } } }), 'mtu: must be'],
    [groupWith({ filter: 'table t { chian }' }), 'filter:'],
    [groupWith({ services: { own: { x: 'package:gone' } } }), 'no package gone'],
    [groupWith({ trust: { root: 'mine.crt' } }), 'cannot set trust.root'],
    [groupWith({ modules: { trusted: ['mine'] } }), 'cannot set modules.trusted'],
    [{ nodes: { later: ttl(0) } }, 'later: limits.ttl'],
    [{ nodes: { n1: { labels: { group: 'root' } } } }, 'certificates only'],
    [
      { groups: { all: { values: { services: { discard: { port: 7 } } } } } },
      "n2: services.discard: port 7 is echo's",
    ],
  ])('%j', async (document, message) => {
    addNode('n1')
    addNode('n2', {}, { services: ['echo'] })
    await expect(apply(document)).rejects.toThrow(message)
    expect((await world.until(store.list('centre/'))).values).toEqual([])
  })

  it('for a local key that no node file can have', async () => {
    await expect(run('local', { target: 'site=berlin', keys: ['limits.tll'] })).rejects.toThrow(
      'unknown key "tll"',
    )
  })

  it('but values that only a node completes are accepted', async () => {
    const services = { etcd: true, files: { port: 81 }, own: { x: 'package:greeter' } }
    const answer = await apply(
      groupWith({ services, routes: [{ to: 'default', link: 'eth0' }], trust: { plain: [] } }),
    )
    expect(answer.state).toBe('made')
  })

  it('also if only the name of a node makes the mistake', async () => {
    for (const name of ['n1', 'n2']) addNode(name)
    const election = { directory: 'votes', members: { n1: '10.0.0.1' } }
    await expect(set('all', { 'services.election': election })).rejects.toThrow('n2 is not among them')
  })

  it('but a mistake that a node has already blocks nothing', async () => {
    addNode('n1', {}, { limits: { ttl: 0 } })
    expect((await set('all', { 'services.echo': true })).state).toBe('made')
  })

  it('also if only a label would bring the values to a node', async () => {
    await set('role=web', { 'services.etcd': true })
    addNode('n1')
    await expect(run('label', { nodes: ['n1'], labels: { role: 'web' } })).rejects.toThrow(
      'n1: services.etcd',
    )
  })
})

describe('history', () => {
  it('is undone step by step, also by the next centre, but not over a later change', async () => {
    const states = [await exported()]
    for (const values of [
      { 'limits.ttl': 1 },
      { 'limits.ttl': 2, 'services.echo': {} },
      { 'services.echo.port': 8 },
    ]) {
      await set('role=web', values)
      states.push(await exported())
    }
    await expect(run('undo', { change: 1 })).rejects.toThrow('limits.ttl has been changed since')
    for (const state of states.reverse()) {
      await open()
      expect(await exported()).toEqual(state)
      if (state !== states.at(-1)) await run('undo')
    }
    await expect(run('undo')).rejects.toThrow('no such change')
  })

  it("undoes the latest change of a node's key, and keeps the later ones", async () => {
    addNode('n1', { role: 'web' })
    await set('role=web', { 'limits.ttl': 1 })
    await set('role=web', { 'limits.icmpErrorsPerSecond': 5 })
    await set('role=db', { 'limits.ttl': 2 })
    await run('undo', { target: 'n1', key: 'limits.ttl' })
    expect(valuesOf('n1')).toEqual({ limits: { icmpErrorsPerSecond: 5 } })
  })

  it.each([14])('is bounded in bytes, after %i large changes', async rounds => {
    const text = (round: number) => ({ module: 'x.mjs', text: String(round % 10).repeat(700_000) })
    addNode('n1')
    for (let round = 1; round <= rounds; round++) await set('n1', { 'services.own.x': text(round) })
    expect((await world.until(store.list('centre/config/history/', { keysOnly: true }))).values).toHaveLength(
      11,
    )
  })

  it('takes over a change whose answer was lost', async () => {
    addNode('n1')
    const { api } = store
    const txn = api.txn.bind(api)
    api.txn = async change => {
      const reply = await txn(change)
      if (change.txn.success.length < 2) return reply
      api.txn = txn
      throw new Error('lost')
    }
    await expect(set('n1', { 'limits.ttl': 3 })).rejects.toThrow('lost')
    expect(valuesOf('n1')).toEqual(ttl(3).values)
  })
})

describe('a second person', () => {
  beforeEach(() => {
    for (let number = 1; number <= 5; number++) addNode(`n${number}`, { role: number <= 3 ? 'web' : 'db' })
  })

  it('approves a change for all nodes, once, and also at the next centre', async () => {
    const { state, proposal: id } = await set('all', { 'limits.ttl': 9 })
    expect([state, valuesOf('n1')]).toEqual(['proposed', {}])
    await open()
    await expect(run('approve', { id })).rejects.toThrow('alice made this proposal')
    await run('approve', { id }, 'bob')
    expect(valuesOf('n1')).toEqual(ttl(9).values)
    await open()
    await expect(run('approve', { id }, 'carol')).rejects.toThrow('no proposal')
    expect(await run('history')).toMatchObject({ changes: [{ by: 'alice', approvedBy: 'bob', reached: 5 }] })
    expect((await run('undo')).state).toBe('proposed')
  })

  it('is needed from four of five nodes on, also for labels, groups and restarts', async () => {
    expect((await set('role=web', { 'limits.ttl': 9 })).state).toBe('made')
    await set('rack=1', { 'limits.icmpErrorsPerSecond': 1 })
    expect((await run('label', { nodes: ['n1', 'n2', 'n3', 'n4'], labels: { rack: '1' } })).state).toBe(
      'proposed',
    )
    expect((await run('group', { name: 'all', settings: { include: ['rack=1'] } })).state).toBe('proposed')
    for (const node of nodes.values()) Object.assign(node.report, { pending: ['arena.size'] })
    expect((await run('restart', { target: 'all' })).state).toBe('proposed')
    const { number } = await run('restart', { target: 'role=db' })
    await open()
    expect([...nodes.values()].map(node => part.valuesOf(node).restart)).toEqual([0, 0, 0, number, number])
  })

  it('cannot approve a proposal that is outdated', async () => {
    const [first, second] = [await set('all', { 'limits.ttl': 1 }), await set('all', { 'limits.ttl': 2 })]
    await run('approve', { id: first.proposal }, 'bob')
    await expect(run('approve', { id: second.proposal }, 'bob')).rejects.toThrow('has been changed since')
    expect(valuesOf('n1')).toEqual(ttl(1).values)
  })
})

it('10,000 nodes in few groups share their values, and the checks of a change', async () => {
  for (let number = 0; number < 10_000; number++) {
    const links = [{ name: 'eth0', driver: 'tun', addresses: [`10.${number >> 8}.${number & 255}.1/24`] }]
    addNode(`n${number}`, { role: number % 2 ? 'web' : 'db', serial: `${number}` }, { links })
  }
  const { effects } = await set('role=web', { 'services.echo': true, 'arena.size': '8MiB' })
  expect(effects.map(({ nodes, restart }) => [nodes.length, restart])).toEqual([[5_000, ['arena.size']]])
  expect(checkCount).toBe(2)
  expect(new Set([...nodes.values()].map(node => part.valuesOf(node))).size).toBe(2)
})

it('refuses an impairment that only modifies a missing one, also before a node has it', async () => {
  const values = (impair: object) => ({ 'links.eth0.modules': [{ impair }] })
  await expect(set('all', values({ burst: '9kb' }))).rejects.toThrow('burst does nothing without rate')
  await set('all', values({ burst: '9kb', rate: '1mbit' }))
})
