/** Members, clients and other stores work as well as fresh ones after their links have changed. In virtual time. */
import { afterEach, describe, expect, it } from 'vitest'
import { judgeRecovery } from '../../src/distributed/campaign/recovery.ts'
import { Cluster } from '../../src/distributed/cluster/cluster.ts'
import { describeCluster } from '../../src/distributed/cluster/describe.ts'
import { Member } from '../../src/distributed/cluster/index.ts'
import { Mirror } from '../../src/distributed/cluster/mirror.ts'
import { clusterKeys } from '../../src/distributed/cluster/names.ts'
import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { queryMember } from '../../src/distributed/store/client/query-member.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { commitTogether } from '../../src/distributed/store/commit/together.ts'
import { Leases } from '../../src/distributed/store/lease/leases.ts'
import type { InprocLab } from '../../src/entry/lab.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { World } from '../../src/entry/sim.ts'
import { memberSurvivors } from '../../src/features/store/lab/campaign/survivors.ts'
import { EtcdApi } from '../../src/features/store/service/etcd-client/connect.ts'
import type { SocketHost } from '../../src/stack/socket/host.ts'
import { startSimulation } from '../support/sim/simulation.ts'
import { EXAMPLE } from '../transport/network.ts'

const AMONG_MEMBERS = ['n1--n2', 'n2--n3', 'n1--n3']
const TO_N3 = ['n2--n3', 'n1--n3']
const SINGLE = { services: { store: { directory: '/data' } } }

let world: World
let lab: InprocLab
/** Each event as "NODE NAME: TEXT". */
let log: string[]

afterEach(() => world.end())

const at = (number: number) => ({ address: `10.77.${number}.2`, port: 7379 })
const member = (electionMs: number, more = {}) => ({
  services: { store: { directory: '/data', replicated: true, electionMs, ...more } },
})
const logged = (start: string): string[] => log.filter(line => line.startsWith(start))

/** Starts a lab in which each node has a link to each other one. */
async function start(nodes: Record<string, object>, more = {}): Promise<void> {
  const names = Object.keys(nodes)
  const links = names.flatMap((one, i) => names.slice(i + 1).map(other => `${one} -- ${other}`))
  const file = JSON.stringify({ version: 1, name: 'lab', nodes, links, ...more })
  log = []
  world = new World({
    seed: 1,
    onEvent: (node, { name, text }) => log.push(`${node} ${name}: ${text}`),
  })
  const place = { world, log: () => {}, isSilent: true }
  lab = (await startSimulation(parseLab('the lab', file, { mode: 'sim' }), place)).lab
}

/** Starts three members, of which n1 leads. @returns a client on the node c */
async function threeMembers(node: object, more = {}): Promise<StoreClient> {
  await start({ n1: node, n2: node, n3: node, c: {} }, more)
  await world.until(foundGroup(lab.node('c'), [at(1), at(2), at(3)]))
  return world.until(connectStore(lab.node('c'), at(1)))
}

async function impair(links: readonly string[], how: string): Promise<void> {
  for (const link of links) await lab.happen(`impair ${link} ${how}`)
}

async function msOf(work: Promise<unknown>): Promise<number> {
  const { nowMs } = world
  await world.until(work, 120_000)
  return world.nowMs - nowMs
}

/** A client that waited instead would ask the members hundreds of times a second. */
async function untilNextLeader(): Promise<void> {
  while (!log.some(line => /^n[23] store\.leads/.test(line))) await world.delay(100)
}

async function untilCaughtUp(): Promise<void> {
  const group = await Group.connect(lab.node('c'), at(1))
  while ((await group.members()).members.some(({ behind }) => behind > 0)) await world.delay(1_000)
  group.close()
}

describe('members', () => {
  it.each([
    ['TCP', {}],
    ['TLS', { trust: true }],
    ["a user's transport", { modules: [EXAMPLE], transport: 'sr' }],
  ])(
    'keep their leader when the round trip rises to a fifth of electionMs, and elect the next: %s',
    async (_, more) => {
      const store = await threeMembers(member(5_000), more)
      await impair(AMONG_MEMBERS, 'delay=500ms')
      await world.until(store.put('k', 'slow'))
      await world.run(5_000)
      expect(await msOf(store.put('k', 'settled'))).toBeLessThan(1_100)
      expect(log.filter(line => / store\.(follows|slow-member)/.test(line))).toEqual([])
      await world.kill('n1')
      expect(await msOf(untilNextLeader())).toBeLessThan(20_000)
      await world.until(store.put('k', 'next'))
    },
  )

  it('say that electionMs is too short for their links, and are as quick as before when the links are', async () => {
    await threeMembers(member(1_000))
    const store = await world.until(connectStore(lab.node('c'), { ...at(1), timeoutMs: 20_000 }))
    await impair(['n1--c', 'n2--c', 'n3--c'], 'delay=50ms')
    await impair(AMONG_MEMBERS, 'delay=1100ms')
    await expect(world.until(store.put('k', 'slow'))).rejects.toMatchObject({
      message: expect.stringContaining('too slowly for services.store.electionMs'),
      hint: expect.stringContaining('services.store.electionMs'),
    })
    const advice = /takes 2200 ms, .* electionMs of 1000\. Set services\.store\.electionMs to 11000/
    expect(logged('n1 store.slow-member')[0]).toMatch(advice)
    expect(logged('n1 store.no-leader')).toEqual([expect.stringMatching(advice)])

    const silent = async (): Promise<string[]> =>
      (await world.until(queryMember(lab.node('n1'), at(1), api => api.members()))).members
        .filter(one => one.silent)
        .map(({ name }) => name)
    expect(await silent()).toEqual([])

    await impair(AMONG_MEMBERS, 'delay=1ms')
    await world.until(store.put('k', 'quick'))
    await world.run(2_500)
    expect(logged('n1 store.has-leader')).toHaveLength(1)
    // TCP alone would send its next retransmission seconds after the partition has ended.
    await lab.happen('partition n1 n2 n3')
    await world.run(7_000)
    expect(logged('n1 store.no-leader')[1]).toMatch(/no answer comes from n2 at \S+ and n3/)
    expect(await silent()).toEqual(['n2', 'n3'])
    await lab.happen('heal')
    expect(await msOf(store.put('k', 'healed'))).toBeLessThan(1_500)
  })

  it('are silent only if they are dead, also when the round trip exceeds electionMs', async () => {
    await threeMembers(member(500))
    await impair(AMONG_MEMBERS, 'delay=300ms')
    await world.run(5_000)
    const group = await world.until(Group.connect(lab.node('c'), at(1)))
    const silent = async (): Promise<string[]> =>
      (await world.until(group.members())).members.filter(one => one.silent).map(({ name }) => name)
    for (let look = 0; look < 10; look++, await world.run(130)) expect(await silent()).toEqual([])
    await world.kill('n3')
    await world.run(1_500)
    expect(await silent()).toEqual(['n3'])
    await expect(world.until(group.remove('n2'))).rejects.toMatchObject({ reason: 'members-down' })
    await world.until(group.remove('n3'))
    expect(await silent()).toEqual([])
    group.close()
  })

  it('do not go on with a quorum device in place of a member that is only far away', async () => {
    const witness = { services: { witness: { directory: '/votes' } } }
    await start({ n1: member(500), n2: member(500), w: witness, c: {} })
    await world.until(foundGroup(lab.node('c'), [at(1), at(2)]))
    const group = await world.until(Group.connect(lab.node('c'), at(1)))
    await world.until(group.setWitness(at(3).address))
    group.close()
    await impair(['n1--n2'], 'delay=300ms')
    await world.run(5_000)
    await world.kill('n1')
    await world.run(5_000)
    expect(logged('n2 store.leads')).toHaveLength(1)
  })

  it('rely on a member that became slow while it was cut off', async () => {
    const store = await threeMembers(member(5_000), { trust: true })
    await lab.happen('partition n3 n1,n2,c')
    await world.until(store.put('k', 'missed'))
    await world.run(3_000)
    await lab.happen('heal')
    await impair(TO_N3, 'delay=400ms')
    expect(await msOf(untilCaughtUp())).toBeLessThan(10_000)
    await world.kill('n2')
    expect(await msOf(store.put('k', 'with n3'))).toBeLessThan(1_000)
  })

  it.each([
    ['entries', {}],
    ['a snapshot', { snapshotBytes: 8_000, segmentBytes: 16_384 }],
  ])('send %s over a link that has become narrow', async (_, more) => {
    const store = await threeMembers(member(10_000, more))
    await lab.happen('partition n3 n1,n2,c')
    for (const key of 'abc') await world.until(store.put(key, new Uint8Array(100_000)))
    await world.run(1_000)
    await lab.happen('heal')
    await impair(TO_N3, 'rate=64kbit limit=500ms')
    // The values alone take 38 s.
    expect(await msOf(untilCaughtUp())).toBeLessThan(100_000)
  })

  it('keep their leader while a write takes longer to send than the election timeout', async () => {
    const store = await threeMembers(member(500))
    await impair(AMONG_MEMBERS, 'rate=1mbit limit=100ms')
    // The value alone takes 2 s.
    expect(await msOf(store.put('k', new Uint8Array(250_000)))).toBeLessThan(3_000)
    expect(await msOf(store.put('k', 'small'))).toBeLessThan(500)
    expect(log.filter(line => line.includes(' store.leads'))).toHaveLength(1)
  })

  it('count as recovered while a program writes, unless one lacks older entries', async () => {
    const store = await threeMembers(member(5_000))
    const survivors = () => memberSurvivors(['n1', 'n2', 'n3'].map(name => lab.node(name)))
    const judge = () => judgeRecovery(world, survivors(), { withinMs: 2_000, pauseMs: 100 })
    await impair(TO_N3, 'delay=200ms')
    let isWriting = true
    const write = async (): Promise<void> => {
      for (; isWriting; await world.delay(50)) await store.put('k', 'v')
    }
    const writing = write()
    await world.run(500)
    expect(await judge()).toEqual([])
    await lab.happen('cut n1--n3')
    expect(await judge()).toEqual([expect.stringMatching(/^the member n3 .* entries behind$/)])
    isWriting = false
    await world.until(writing)
  })

  it('give a quorum device the time that electionMs allows', async () => {
    const witness = { services: { witness: { directory: '/votes' } } }
    await start({ n1: member(8_000), n2: member(8_000), w: witness, c: {} }, { trust: true })
    await world.until(foundGroup(lab.node('c'), [at(1), at(2)]))
    const group = await world.until(Group.connect(lab.node('c'), at(1)))
    await world.until(group.setWitness(at(3).address))
    group.close()
    const store = await world.until(connectStore(lab.node('c'), at(1)))
    await impair(['n1--w', 'n2--w'], 'delay=750ms')
    await world.kill('n1')
    expect(await msOf(untilNextLeader())).toBeLessThan(45_000)
    await world.until(store.put('k', 'v'))
  })
})

it("a cluster's members show their latency, and none is silent or slow, when every link takes 600 ms", async () => {
  await threeMembers(member(500))
  // n1 leads, so the heartbeats of the others take two round trips.
  const names = ['n1', 'n2', 'n3']
  const cluster = new Cluster(clusterKeys('c'), new XdrBytes())
  for (const name of names) {
    const node = lab.node(name)
    const store = await world.until(connectStore(node, at(1)))
    new Member(store, node.runtime, { cluster: 'c', name, address: name })
    if (name === 'n1') void new Mirror(store, node.runtime, cluster).run()
  }
  const shown = () => describeCluster(cluster).members
  const marked = (): string[] =>
    shown().flatMap(({ name, is }) => is.filter(mark => mark !== 'master').map(mark => `${name} ${mark}`))
  await world.run(5_000)
  await impair(AMONG_MEMBERS, 'delay=300ms')
  await world.run(9_000)
  for (let look = 0; look < 20; look++, await world.run(170)) expect(marked()).toEqual([])
  expect(shown().map(({ latencyMs }) => Math.round(latencyMs! / 600))).toEqual([1, 2, 2])
  await lab.happen('partition n3 n1,n2,c')
  await world.run(3_000)
  expect(marked()).toEqual(['n3 silent'])
})

describe('clients', () => {
  it('acquire a lease from a store on one node that has moved far away', async () => {
    await start({ s: SINGLE, c: {} })
    const store = await world.until(connectStore(lab.node('c'), at(1)))
    await impair(['s--c'], 'delay=400ms')
    for (const value of 'abc') await world.until(store.put('k', value))
    const leases = new Leases(store, lab.node('c').runtime)
    expect((await world.until(leases.acquire('printer', { waitMs: 100 }))).name).toBe('printer')
    await impair(['s--c'], 'delay=1ms')
    await world.run(1_000)
    await world.until(store.get('k'))
    expect(store.api.roundTripMs!()).toBeLessThan(3)
  })

  it('learn that a lease is taken, if their link became slow while they waited', async () => {
    const store = await threeMembers(member(5_000))
    const leases = new Leases(store, lab.node('c').runtime)
    const held = await world.until(leases.acquire('printer'))
    const waiting = leases.acquire('printer', { waitMs: 8_000 }).catch(error => error)
    await world.run(100)
    await impair(['n1--c', 'n2--c', 'n3--c'], 'delay=400ms')
    expect(await world.until(waiting)).toMatchObject({ code: 'ERR_BUSY' })
    expect(held.signal.aborted).toBe(false)
  })

  it('follow a name to a new member, after all that they knew were replaced', async () => {
    await start({ n1: member(2_000), n2: member(2_000), n3: member(2_000), c: {} })
    const node = lab.node('c')
    await world.until(foundGroup(node, [at(1)]))
    let { address } = at(1)
    const lookup: SocketHost['lookup'] = (_name, _options, done) => done(null, [{ address, family: 4 }])
    const host: SocketHost = Object.create(node, { lookup: { value: lookup } })
    const store = await world.until(connectStore(host, { address: 'store.example' }))
    await lab.happen('partition c n1,n2,n3')
    const group = await world.until(Group.connect(lab.node('n3'), at(1)))
    // The removed n1 goes on running, and has never heard of n3.
    await world.until(group.add(at(2)))
    await world.until(group.remove('n1'))
    await world.until(group.add(at(3)))
    await world.until(group.remove('n2'))
    group.close()
    await world.kill('n2')
    await lab.happen('heal')
    await world.run(3_000)
    address = at(3).address
    expect(await msOf(store.put('k', 'v'))).toBeLessThan(15_000)
  })

  it('and their watches work again soon after a long partition', async () => {
    await start({ s: SINGLE, c: {} })
    const store = await world.until(connectStore(lab.node('c'), { ...at(1), timeoutMs: 600_000 }))
    const change = store.watch('k').next()
    await world.run(100)
    await lab.happen('cut s--c')
    const put = store.put('k', 'v')
    await world.run(230_000)
    await lab.happen('join s--c')
    expect(await msOf(Promise.all([put, change]))).toBeLessThan(20_000)
  })

  it('of etcd give up a dead member as quickly as at first, once their link is quick again', async () => {
    await start({ e: { services: { ...SINGLE.services, etcd: true } }, c: {} })
    const { link } = new EtcdApi(lab.node('c'), `etcd://${at(1).address}`)
    await impair(['e--c'], 'delay=1100ms')
    await world.until(link.revision())
    await impair(['e--c'], 'delay=1ms')
    await world.run(2_000)
    link.failOver(await link.client())
    link.failOver(await world.until(link.client()))
    await lab.happen('cut e--c')
    expect(await msOf(link.client().catch(() => {}))).toBeCloseTo(1_000, -1)
    link.close()
  })
})

it('a store commits together with one that is 1.4 s away with TLS, from the second attempt on', async () => {
  await start({ a: SINGLE, b: SINGLE, c: {} }, { trust: true })
  const [a, b] = await world.until(Promise.all([1, 2].map(number => connectStore(lab.node('c'), at(number)))))
  const commit = (): Promise<unknown> => {
    const [first, second] = [a!.begin(), b!.begin()]
    for (const txn of [first, second]) txn.put('k', 'v')
    return world.until(commitTogether([a!, first], [b!, second]))
  }
  await impair(['a--b'], 'delay=700ms')
  await expect(commit()).rejects.toMatchObject({ mayHaveRun: false })
  await world.run(10_000)
  await commit()
  expect(await world.until(b!.get('k'))).not.toBeNull()
})
