/** A client that lacks only its link to the leader is served through another member, with its own rights. */
import { afterEach, expect, it, vi } from 'vitest'
import type { RelayConnect } from '../../src/distributed/rpc/channel/relay-call.ts'
import { RpcClient, type SocketHost } from '../../src/distributed/rpc/index.ts'
import { RpcRelays } from '../../src/distributed/rpc/server/relays.ts'
import { connectStateMachine, startStateMachine } from '../../src/distributed/state-machine/index.ts'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import type { World } from '../../src/entry/sim.ts'
import { startLab } from '../../src/entry/sim.ts'
import { ledger, trap, upTo } from '../state-machine/group.ts'
import { text } from './site.ts'

const MEMBERS = ['n1', 'n2', 'n3']
const at = (number: number) => ({ address: `10.77.${number}.2`, port: 7379 })
const OUT_OF_REACH = 'a member leads, but this client cannot reach it'
let world: World

afterEach(async () => {
  vi.restoreAllMocks()
  await world.end()
})

/** @param ofFirst - settings of the store on n1, which leads */
async function site({ trust = false, ofFirst = {} } = {}) {
  const member = (more = {}) => ({ services: { store: { directory: '/store', replicated: true, ...more } } })
  const started = await startLab({
    trust,
    nodes: { n1: member(ofFirst), n2: member(), n3: member(), c: {} },
    links: ['n1 -- n2', 'n2 -- n3', 'n1 -- n3', 'c -- n1', 'c -- n2', 'c -- n3'],
  })
  const { lab } = started
  world = started.world
  await world.until(foundGroup(lab.node('n1'), [at(1), at(2), at(3)]))
  // The link stays up, so the routes do not change.
  const cut = (name: string, isCut = true): void => lab.impair(`c--${name}`, isCut ? { loss: '100%' } : null)
  return { lab, client: lab.node('c'), cut }
}

/** Connects to n2, or through it to n1. */
const callSecond = (host: SocketHost, relayedTo?: RelayConnect) =>
  RpcClient.connect(host, {
    ...at(2),
    transport: 'tcp',
    lazy: true,
    persistent: false,
    relayedTo: relayedTo && { ...at(1), ...relayedTo },
  })

it.each([false, true])(
  'a store: through one follower, the other, and directly again; TLS: %s',
  async trust => {
    const { client, cut } = await site({ trust })
    const relayed = vi.spyOn(RpcRelays.prototype, 'open')
    const store = await world.until(connectStore(client, at(1)))
    const first = await world.until(store.put('k', 'direct'))
    expect(relayed).not.toHaveBeenCalled()
    cut('n1')
    cut('n3')
    expect(await world.until(store.put('k', 'through n2'))).toBe(first + 1n)
    const large = 'x'.repeat(900_000)
    await world.until(store.put('k', large))
    expect(text((await world.until(store.get('k')))?.value) === large).toBe(true)
    expect(relayed).toHaveBeenCalledTimes(1)
    cut('n3', false)
    cut('n2')
    expect(await world.until(store.put('k', 'through n3'))).toBe(first + 3n)
    cut('n1', false)
    await world.run(5_000)
    cut('n3')
    expect(await world.until(store.put('k', 'direct'), 50)).toBe(first + 4n)
  },
)

it('a state machine runs each command once, also for a new client and after a failover', async () => {
  const { lab, client, cut } = await site({ trust: true })
  const start = (name: string) =>
    world.until(startStateMachine(lab.node(name), ledger, { directory: '/data', members: MEMBERS }))
  const members = [await start('n1'), await start('n2'), await start('n3')]
  const early = await world.until(connectStateMachine(client, ledger, { members: MEMBERS }))
  const leader = MEMBERS[members.findIndex(member => member.status().role === 'leader')]!
  // The command runs, and its reply is lost.
  trap.onAdd = () => cut(leader)
  expect(await world.until(early.add(0))).toBe(1)
  const followers = MEMBERS.filter(name => name !== leader)
  const late = await world.until(connectStateMachine(client, ledger, { members: followers }))
  expect(await world.until(Promise.all([1, 2, 3].map(item => late.add(item))))).toEqual([2, 3, 4])
  await world.until(lab.happen(`kill ${leader}`))
  expect(await world.until(late.add(4))).toBe(5)
  expect(await world.until(early.items())).toEqual(upTo(5))
})

it('the errors say what is missing if no member relays', async () => {
  const { lab, client, cut } = await site()
  vi.spyOn(RpcRelays.prototype, 'open').mockImplementation(channel => channel.abort())
  const failure = (call: Promise<unknown>) => world.until(call.catch(error => error.message))
  const timeoutMs = 2_500
  const store = await world.until(connectStore(client, { ...at(1), timeoutMs }))
  cut('n1')
  expect(await failure(store.get('k'))).toContain(OUT_OF_REACH)
  expect(await failure(connectStore(client, { ...at(2), timeoutMs }))).toContain(OUT_OF_REACH)
  await world.until(store.close())

  cut('n1', false)
  const start = (name: string) =>
    world.until(startStateMachine(lab.node(name), ledger, { directory: '/data', members: MEMBERS }))
  const members = [await start('n1'), await start('n2'), await start('n3')]
  const machine = await world.until(connectStateMachine(client, ledger, { members: MEMBERS, timeoutMs }))
  const leader = MEMBERS[members.findIndex(member => member.status().role === 'leader')]!
  cut(leader)
  expect(await failure(machine.add(1))).toContain(OUT_OF_REACH)
  const followers = MEMBERS.filter(name => name !== leader)
  expect(await failure(connectStateMachine(client, ledger, { members: followers, timeoutMs }))).toContain(
    OUT_OF_REACH,
  )
})

it("a relay lends no address, serves no caller on its own node or the leader's, and leads only to its group's leader", async () => {
  const { lab, client } = await site({ ofFirst: { from: [] } })
  const ask = async (node: typeof client, relayedTo?: RelayConnect) => {
    const rpc = await callSecond(node, relayedTo)
    return world.until(new StoreV1Client(rpc).members()).finally(() => rpc.close())
  }
  const { cluster: group, members } = await ask(client)
  const [member, , third] = members.map(({ id }) => id) as [bigint, bigint, bigint]
  expect(await ask(lab.node('n3'), { group, member })).toMatchObject({ name: 'n1' })
  await expect(ask(client, { group, member })).rejects.toThrow('does not admit the host 10.77.4.2')
  const refused = { code: 'ERR_CONN_RESET' }
  await expect(ask(lab.node('n2'), { group, member })).rejects.toMatchObject(refused)
  // The leader could not tell which of its machine's users this is.
  await expect(ask(lab.node('n1'), { group, member })).rejects.toMatchObject(refused)
  await expect(ask(client, { group, member: third })).rejects.toMatchObject(refused)
  await expect(ask(client, { group: group + 1n, member })).rejects.toMatchObject(refused)
})

it('one host cannot take all relays of a follower', async () => {
  const { lab, client } = await site()
  const clients: RpcClient[] = []
  const ask = async (node: SocketHost, relayedTo?: RelayConnect) => {
    const rpc = await callSecond(node, relayedTo)
    clients.push(rpc)
    return world.until(new StoreV1Client(rpc).members())
  }
  const { cluster: group, members } = await ask(client)
  const leader = { group, member: members[0]!.id }
  for (let i = 0; i < 128; i++) await ask(client, leader)
  await expect(ask(client, leader)).rejects.toMatchObject({ code: 'ERR_CONN_RESET' })
  expect(await ask(lab.node('n3'), leader)).toMatchObject({ name: 'n1' })
  for (const rpc of clients.splice(0)) rpc.close()
  await world.run(100)
  expect(await ask(client, leader)).toMatchObject({ name: 'n1' })
  clients[0]!.close()
})

it("a relayed client uses its own quota, and not the follower's", async () => {
  const { lab, client, cut } = await site({ ofFirst: { limits: { leases: 1 } } })
  const ofFollower = await world.until(connectStore(lab.node('n2'), at(1)))
  const relayed = await world.until(connectStore(client, at(1)))
  cut('n1')
  cut('n3')
  const grant = (store: typeof relayed) => world.until(store.grant({ ttlMs: 60_000, savepoint: false }))
  await grant(ofFollower)
  await world.until(relayed.get('k'))
  await grant(relayed)
  await expect(grant(relayed)).rejects.toThrow('limits.leases')
  for (const store of [ofFollower, relayed]) await world.until(store.close())
})
