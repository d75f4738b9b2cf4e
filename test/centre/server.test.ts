/** A centre's server in virtual time. The nodes are bare links, so that each report is the test's own. */
import { setMaxListeners } from 'node:events'
import { afterEach, describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { enableTrust } from '../../src/distributed/trust/tls/enable.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { sendCommand } from '../../src/features/centre/service/client/command.ts'
import { openCentreLink } from '../../src/features/centre/service/client/link.ts'
import type { CentreLink, Report } from '../../src/features/centre/service/protocol/messages.ts'
import type { CentreOverview, NodesPage } from '../../src/features/centre/service/protocol/overview.ts'
import { CENTRE_PORT } from '../../src/features/centre/service/protocol/settings.ts'
import { routerConfig } from '../store/site.ts'
import { TestAuthority } from '../support/trust.ts'

const [C1, C2, STORE] = ['10.0.1.2', '10.0.2.2', '10.0.3.2']
let world: World
let stop: AbortController
const links: CentreLink[] = []

function start(number: number, more: object) {
  const links = [{ name: 'eth0', driver: 'wire', wire: `w${number}`, addresses: [`10.0.${number}.2/24`] }]
  const routes = [{ to: '0.0.0.0/0', via: `10.0.${number}.1` }]
  const base = {
    version: 1,
    from: 'anyone',
    name: `c${number}`,
    arena: { size: '8MiB' },
    control: false,
    links,
    routes,
  }
  return world.start(checkNodeConfig({ ...base, ...more }))
}
const startCentre = (number: number, centre: object = {}) =>
  start(number, { cluster: { store: STORE }, services: { centre } })

async function begin(): Promise<void> {
  world = new World()
  stop = new AbortController()
  await world.start(routerConfig(3))
}

async function twoCentres(centre: object = {}): Promise<void> {
  await begin()
  await start(3, { services: { store: { directory: '/store' } } })
  await startCentre(1, centre)
  await world.run(100)
  await startCentre(2, centre)
  await world.run(100)
}

afterEach(async () => {
  stop.abort()
  for (const link of links.splice(0)) link.close()
  await world.end()
})

const reportOf = (name: string, more: Partial<Report> = {}): Report => ({
  ...{ name, life: 1, version: '1.0.0', address: null, labels: {}, own: { version: 1, name } },
  ...{ seen: null, applied: null, packages: {}, pending: [], refused: null, serving: true },
  health: { problems: [], calls: 0, errors: 0 },
  ...more,
})

function link(addresses = [C1, C2]): CentreLink {
  links.push(openCentreLink(FEATURES, world.node('router'), addresses))
  return links.at(-1)!
}

/** Reports until the returned function is called. */
function follow(name: string, more: Partial<Report> = {}, addresses = [C1, C2]): () => void {
  const own = link(addresses)
  const { signal } = stop
  setMaxListeners(0, signal)
  let isOver = false
  void (async () => {
    for (let id: string | null = null; !isOver && !signal.aborted;)
      try {
        id = (await own.follow(reportOf(name, { seen: id, applied: id, ...more }), signal))?.id ?? id
      } catch {
        await world.delay(1_000)
      }
  })()
  return () => {
    isOver = true
    own.close()
  }
}

async function command<T>(address: string, name: string, request?: unknown, user = ''): Promise<T> {
  const options = { address, port: CENTRE_PORT, transport: 'tcp', lazy: true } as const
  const client = await RpcClient.connect(world.node('router'), options)
  return world.until(sendCommand<T>(client, name, request, user)).finally(() => client.close())
}
async function withStore<T>(act: (store: StoreClient) => Promise<T>): Promise<T> {
  const store = await world.until(connectStore(world.node('router'), { address: STORE }))
  return world.until(act(store).finally(() => store.close()))
}

const status = (address = C1) => command<CentreOverview>(address, 'centre.status')
const troubles = async (address = C1) =>
  (await status(address)).troubles.map(({ trouble, count, reason }) => `${trouble} ${count} ${reason}`.trim())

describe('without trust', () => {
  it('groups the troubles of nodes, and shows at most three reasons for each', async () => {
    await twoCentres()
    follow('good')
    const gone = follow('gone')
    follow('old', { version: '0.9.0' })
    follow('late', { applied: null })
    follow('young', { serving: false })
    for (const name of ['a', 'b']) follow(name, { pending: ['arena.size'], refused: `${name}: no such link` })
    for (const n of [1, 2, 3, 4])
      follow(`sick${n}`, { health: { problems: [`check ${n}`], calls: 1, errors: 1 } })
    await world.run(1_000)
    gone()
    await world.run(20_000)
    expect(await status()).toMatchObject({ centre: 'c1', standbys: 1, nodes: 11, present: 10, healthy: 1 })
    expect(await troubles()).toEqual([
      ...['absent 1', 'refused 2 NODE: no such link'],
      ...['failing 1 check 1', 'failing 1 check 2', 'failing 2 2 other reasons'],
      ...['starting 1', 'pending 2 arena.size', 'behind 1', 'drift 1 putnext 0.9.0, not 1.0.0'],
    ])
  })

  it('hands over to a standby, which knows what each node runs before any has called it', async () => {
    await twoCentres()
    await expect(status(C2)).rejects.toThrow('the active centre is c1')
    follow('a', { labels: { site: 'berlin' } })
    const gone = follow('b', { version: '0.9.0' })
    await world.run(1_000)
    await world.losePower('c1')
    gone()
    await world.run(6_000)
    const { nodes } = await command<NodesPage>(C2, 'centre.nodes')
    expect(nodes).toMatchObject([
      { name: 'a', labels: { site: 'berlin' } },
      { name: 'b', version: '0.9.0', troubles: [{ trouble: 'unheard' }] },
    ])
    expect(await command(C2, 'config.progress', { nodes: ['b'] })).toEqual({
      nodes: [{ name: 'b', state: 'absent', reason: null }],
    })
    await world.run(30_000)
    expect(await troubles(C2)).toEqual(['absent 1'])
  })

  it('names no active centre while the store is silent', async () => {
    await twoCentres()
    await expect(status(C2)).rejects.toThrow('the active centre is c1')
    world.machine('c3').isPaused = true
    await world.run(4_000)
    await expect(status(C2)).rejects.toThrow('no centre is active')
    world.machine('c3').isPaused = false
  })

  it('hands over at once when it is stopped, and a standby sends nodes to the active centre', async () => {
    await twoCentres()
    follow('a')
    await world.run(1_000)
    await world.stop('c1')
    await world.run(1_500)
    expect(await status(C2)).toMatchObject({ present: 1, standbys: 0 })
    await startCentre(1)
    follow('b', {}, [C1])
    await world.run(1_000)
    expect(await status(C2)).toMatchObject({ present: 2, standbys: 1 })
  })

  it('gives up its nodes after a pause that has outlasted its lease', async () => {
    await twoCentres()
    follow('a')
    await world.run(1_000)
    world.machine('c1').isPaused = true
    await world.run(6_000)
    world.machine('c1').isPaused = false
    await world.run(2_000)
    await expect(status(C1)).rejects.toThrow('the active centre is c2')
    expect(await status(C2)).toMatchObject({ present: 1, standbys: 1 })
  })

  it('writes nothing while nodes only repeat their reports', async () => {
    await twoCentres()
    for (let n = 0; n < 3; n++) follow(`n${n}`)
    const revision = () => withStore(async ({ api }) => (await api.status()).revision)
    await world.run(1_000)
    const before = await revision()
    await world.run(25_000)
    expect(await revision()).toEqual(before)
  })

  it('refuses nodes beyond its bound, until an absent one is forgotten', async () => {
    await twoCentres({ maxNodes: 2 })
    follow('a')
    const gone = follow('b')
    await world.run(1_000)
    await expect(world.until(link().follow(reportOf('c'), stop.signal))).rejects.toThrow(
      'knows 2 nodes already',
    )
    await expect(command(C1, 'centre.forget', { node: 'b' })).rejects.toThrow('b still reports')
    gone()
    await world.run(20_000)
    await command(C1, 'centre.forget', { node: 'b' })
    follow('c')
    await world.run(1_000)
    await world.kill('c1')
    await world.run(6_000)
    expect((await command<NodesPage>(C2, 'centre.nodes')).nodes.map(({ name }) => name)).toEqual(['a', 'c'])
  })

  it('reports two nodes with one name, and does not let them spin', async () => {
    await twoCentres()
    for (const life of [1, 2]) follow('a', { life })
    await world.run(10_000)
    expect(await troubles()).toEqual(['twin 1'])
    expect(world.node('c1').counters()['centre']!['reports']).toBeLessThan(50)
  })

  it("keeps a node's private key out of the store", async () => {
    await twoCentres()
    const trust = { root: 'root.crt', key: '-----BEGIN PRIVATE KEY-----' }
    follow('a', { own: { trust } })
    await world.run(1_000)
    const record = await withStore(store => store.get('centre/node-files/a'))
    expect(JSON.parse(`${Buffer.from(record!.value)}`).own.trust).toEqual({ ...trust, key: '(withheld)' })
  })

  it('names a record of a later format, and becomes active once it is gone', async () => {
    await twoCentres()
    await withStore(store => store.put('centre/nodes/a', '{"format":2}'))
    await world.stop('c1')
    await world.run(1_000)
    await expect(status(C2)).rejects.toThrow('centre/nodes/a has an unknown format')
    await withStore(store => store.remove('centre/nodes/a'))
    await world.run(11_000)
    expect(await status(C2)).toMatchObject({ nodes: 0 })
  })

  it.each([300])('answers the reports that have waited while a change went to %i nodes', async count => {
    await twoCentres()
    for (let n = 0; n < count; n++) follow(`n${n}`)
    await world.run(1_000)
    const change = { target: 'all', values: [['limits.ttl', 9]] }
    const { proposal } = await command<{ proposal: string }>(C1, 'config.set', change, 'alice')
    await command(C1, 'config.approve', { id: proposal }, 'bob')
    await world.run(100)
    expect(await status()).toMatchObject({ healthy: count })
    expect(world.node('c1').counters()['centre']).toMatchObject({ assignments: 2 * count })
  })

  it('refuses a malformed report and an unknown command', async () => {
    await twoCentres()
    await expect(world.until(link().follow(reportOf('../a'), stop.signal))).rejects.toThrow(
      'name: is not the name',
    )
    await expect(command(C1, 'constructor')).rejects.toThrow('has no command "constructor"')
    await expect(command(C1, 'centre.forget', 7)).rejects.toThrow('the request is malformed')
  })
})

it('with trust, admits a node only under its own name, and commands only from the group root', async () => {
  await begin()
  const ca = new TestAuthority(() => world.machine('c1').wallMs())
  const services = { store: { directory: '/store' }, centre: true }
  await start(1, { trust: ca.config('c1', { names: [C1] }), services })
  const become = (holder: string, groups: string[] = []) =>
    enableTrust(world.node('router').runtime, ca.credentials(holder, { groups }))
  const report = (name: string) => world.until(link([C1]).follow(reportOf(name), stop.signal))

  become('node:a')
  expect(await report('a')).toMatchObject({ packages: [] })
  await expect(report('b')).rejects.toThrow('the node a may not follow the centre as the node b')
  await expect(status()).rejects.toThrow('does not admit the node a')
  become('person:bob', ['shop'])
  await expect(status()).rejects.toThrow('does not admit the person bob')
  become('person:a', ['root'])
  await expect(report('a')).rejects.toThrow('does not admit the person a')
  expect(await status()).toMatchObject({ nodes: 1 })
})
