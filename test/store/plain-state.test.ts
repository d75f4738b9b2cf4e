/** Replication of a state that is no store: a list of bytes, in virtual time. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import {
  StoreV1Client,
  type StoreV1Service,
  storeV1Service,
} from '../../src/distributed/store/protocol/store-types.ts'
import { groupService } from '../../src/distributed/store/replication/group-service.ts'
import { plainKind } from '../../src/distributed/store/replication/plain-kind.ts'
import type { PlainReplica } from '../../src/distributed/store/replication/plain-replica.ts'
import { COMMAND_BYTES_MAX } from '../../src/distributed/store/replication/proposals.ts'
import { ReplicaSupervisor } from '../../src/distributed/store/replication/replica-supervisor.ts'
import type { PlainKindOptions } from '../../src/distributed/store/replication/replicated-state.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from './site.ts'

class List {
  readonly items: number[] = []
  /** The item that this copy cannot apply. */
  poison = -1

  apply([item]: Uint8Array): number {
    if (item === this.poison) throw new Error('poisoned')
    return this.items.push(item!)
  }

  save = (): Uint8Array[] => this.items.map(item => Uint8Array.of(item))
}

const LIST: PlainKindOptions<List> = {
  wording: { noun: 'list', eventPrefix: 'list', name: 'todo' },
  identity: 'the list todo',
  level: () => 1,
  describe: () => ({ text: 'an item' }),
  apiOf: rpc => new StoreV1Client(rpc),
  async restore(parts) {
    const list = new List()
    for await (const part of parts ?? []) list.apply(part)
    return list
  },
}

let world: World
let router: Node
let group: Group
let keepers: Map<number, ReplicaSupervisor<PlainReplica<List>>>
let events: string[]
let added: number[]

async function start(member: number, kind: Partial<PlainKindOptions<List>> = {}): Promise<void> {
  const config = memberConfig(member)
  const node = await world.start({ ...config, services: { ...config.services, store: null } })
  const files = {
    disk: node.disk,
    folder: '/list',
    name: node.name,
    snapshotBytes: 2_000,
    segmentBytes: 16_384,
  }
  const supervisor = new ReplicaSupervisor(node, plainKind({ ...LIST, ...kind }), {
    ...files,
    ...place(member),
    electionMs: 1_000,
  })
  keepers.set(member, supervisor)
  await world.until(supervisor.open())
  supervisor.rpc.add(storeV1Service(groupService(supervisor.membership) as unknown as StoreV1Service))
  await world.until(supervisor.listen(STORE_PORT))
}

async function stop(member: number): Promise<void> {
  await world.until(keepers.get(member)!.close())
  keepers.delete(member)
  await world.stop(`n${member}`)
}

const stateOf = (member: number): PlainReplica<List> => keepers.get(member)!.own()
const leader = (): number => [...keepers].find(([, { state }]) => state?.isLeading)![0]

/** Eighty items cause snapshots, and leave the first ones out of the log. */
async function add(count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const item = added.length % 200
    const length = await world.until(stateOf(leader()).propose(new Uint8Array(100).fill(item)))
    expect(length).toBe(added.push(item))
  }
  await world.run(100)
}

beforeEach(async () => {
  ;[keepers, events, added] = [new Map(), [], []]
  world = new World({
    seed: 5,
    onEvent: (node, { name, text }) => void events.push(`${node} ${name} ${text}`),
  })
  router = await world.start(routerConfig(4))
  for (const member of [1, 2, 3]) await start(member)
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  group = await world.until(Group.connect(router, place(1)))
})

afterEach(async () => {
  group.close()
  for (const member of [...keepers.keys()]) await stop(member)
  await world.end()
})

it('the state, the id and the members reach a new member, and outlast a restart of all', async () => {
  await add(80)
  const { cluster } = stateOf(1)
  await start(4)
  expect(keepers.get(4)!.health()).toContain('it belongs to no list yet')
  await world.until(group.add(place(4)))
  expect(events).toContain('n4 list.opened todo: the list goes on')
  await add(80)
  for (const member of [1, 2, 3, 4]) await stop(member)
  for (const member of [1, 2, 3, 4]) await start(member)
  await world.run(3_000)
  await add(1)
  for (const [member, supervisor] of keepers) {
    expect([stateOf(member).plain.items, supervisor.id, supervisor.health()]).toEqual([added, cluster, null])
    expect(supervisor.membership.members().members).toHaveLength(4)
  }
  expect(events.filter(event => event.includes('store'))).toEqual([])
})

it('a leader that cannot apply a command stops serving, hands over, and still counts for a majority', async () => {
  const first = stateOf(1)
  first.plain.poison = 201
  await expect(world.until(first.propose(Uint8Array.of(201)))).rejects.toMatchObject({ mayHaveRun: true })
  added.push(201)
  await expect(first.confirm()).rejects.toMatchObject({ reason: 'not-leader' })
  expect(() => first.propose(Uint8Array.of(1))).toThrow('no member leads')
  expect(keepers.get(1)!.health()).toMatch(/^entry \d+ cannot be applied: poisoned$/)
  await world.run(200)
  await stop(5 - leader())
  await add(80)
  expect(first.plain.items).toEqual([])
  // It has saved nothing, so mended code finds every command in the log.
  await stop(1)
  await start(1)
  await world.run(3_000)
  expect(stateOf(1).plain.items).toEqual(added)
})

it('a member that is not trusted sends no snapshot, even if only it can lead', async () => {
  await stop(3)
  await add(80)
  await stop(2)
  stateOf(1).stopTrusting('it differs')
  await start(3)
  await world.run(5_000)
  expect(keepers.get(1)!.member().log.core.role).toBe('leader')
  expect(stateOf(3).plain.items.length).toBeLessThan(added.length)
  await start(2)
  await world.run(5_000)
  expect(stateOf(3).plain.items).toEqual(added)
})

it('members of which none is trusted pass leadership on ever more rarely', async () => {
  for (const member of [1, 2, 3]) stateOf(member).stopTrusting('it differs')
  await world.run(20_000)
  expect(keepers.get(1)!.member().log.core.term).toBeLessThan(22)
})

it.each([1, 80])('files of another identity are refused, after %i commands', async count => {
  await add(count)
  await stop(3)
  await expect(start(3, { identity: 'the list done' })).rejects.toThrow(
    '/list has the data of the list todo, not of the list done',
  )
  await stop(3)
  for (const replicated of [true, false])
    await expect(world.start(memberConfig(3, { directory: '/list', replicated }))).rejects.toThrow(
      "the store's directory has the data of the list todo",
    )
})

it('files of an unreplicated store are refused', async () => {
  await world.start(memberConfig(4, { directory: '/list', replicated: false }))
  await world.stop('n4')
  await expect(start(4)).rejects.toThrow('/list has the data of a store')
})

it('a node that runs something else is refused, or else applies nothing', async () => {
  await add(1)
  await start(4, { identity: 'the list done' })
  await stop(2)
  await start(2, { checkCompatible: async () => 'member-taken' })
  await world.until(group.transferLeadership('n2'))
  await expect(world.until(group.add(place(4)))).rejects.toMatchObject({ reason: 'member-taken' })
  await world.until(group.transferLeadership('n1'))
  await world.until(group.add(place(4)))
  expect(keepers.get(4)!.health()).toContain('its group runs the list todo')
  expect(stateOf(4).plain.items).toEqual([])
})

it('a command above the limit is refused at once', () => {
  expect(() => stateOf(1).propose(new Uint8Array(COMMAND_BYTES_MAX + 1))).toThrow('4 MiB at most')
})
