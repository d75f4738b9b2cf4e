/** Members of one store are upgraded one after the other, while clients use it: no version meets a command that it does not know. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { salvage } from '../../src/distributed/store/journal/reset.ts'
import {
  AUTH_LEVEL,
  BATCH_LEVEL,
  JUMP_LEVEL,
  LEVEL,
  PREDECESSORS_LEVEL,
} from '../../src/distributed/store/protocol/levels.ts'
import {
  AuthChangeKind,
  CommandKind,
  commandXdr,
  StoreV1Client,
} from '../../src/distributed/store/protocol/store-types.ts'
import { isCommand } from '../../src/distributed/store/raft/members.ts'
import { StoreServer } from '../../src/distributed/store/server/server.ts'
import { authCommand } from '../../src/distributed/store/users/commands.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { memberConfig, place, routerConfig } from './site.ts'

const MEMBERS = [1, 2, 3]
/** Before there was a command for several changes. */
const OLD = BATCH_LEVEL - 1

let world: World
let router: Node
let store: StoreClient
let servers: Map<number, StoreServer>
let writes = 0

beforeEach(async () => {
  world = new World({ seed: 11 })
  servers = new Map()
  router = await world.start(routerConfig(4))
})
afterEach(async () => {
  await world.until(store.close())
  for (const server of servers.values()) await world.until(server.close())
  await world.end()
})

async function start(member: number, level: number): Promise<void> {
  const config = memberConfig(member)
  const node = await world.start({ ...config, services: { ...config.services, store: null } })
  const options = { directory: '/store', name: node.name, snapshotBytes: 8_000, segmentBytes: 16_384 }
  const replicated = { address: place(member).address, level }
  servers.set(member, await world.until(StoreServer.start(node, { disk: node.disk, replicated, ...options })))
}

async function restart(member: number, level: number): Promise<void> {
  await world.until(servers.get(member)!.close())
  servers.delete(member)
  await world.stop(`n${member}`)
  await start(member, level)
}

async function found(level: (member: number) => number): Promise<void> {
  for (const member of MEMBERS) await start(member, level(member))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  store = await world.until(connectStore(router, place(1)))
}

/** Several in one turn, which a new version puts into one entry. */
async function write(): Promise<void> {
  const puts = Array.from({ length: 10 }, (_, i) => store.put(`k${i}`, `${writes}`))
  writes++
  await world.until(Promise.all(puts))
}

/** On the disk of a member. */
async function kindsOn(member: number): Promise<Set<CommandKind>> {
  const kinds = new Set<CommandKind>()
  const xdr = new XdrBytes()
  const disk = world.machine(`n${member}`).disk.share()
  await world.until(
    salvage(disk, '/store', `n${member}`, (kind, data) => {
      if (kind === 'entry' && isCommand(data)) kinds.add(xdr.decode(commandXdr, data).kind)
    }),
  )
  return kinds
}

async function expectAll(hasSeveral: boolean): Promise<void> {
  for (const member of MEMBERS) expect((await kindsOn(member)).has(CommandKind.SEVERAL)).toBe(hasSeveral)
  const { values } = await world.until(store.list('k'))
  expect(values.map(({ value }) => `${Buffer.from(value)}`)).toEqual(Array(10).fill(`${writes - 1}`))
}

it('a new kind of command comes into the log when the last member knows it, whoever leads', async () => {
  await found(() => OLD)
  await write()
  await expectAll(false)
  for (const member of MEMBERS) {
    await expectAll(false)
    await restart(member, LEVEL)
    await write()
    // The leader has asked the others meanwhile.
    await world.run(3_000)
    await write()
  }
  await expectAll(true)
})

it('who is down is not taken for new; once all are, a death changes nothing', async () => {
  await found(member => (member === 2 ? LEVEL : OLD))
  await restart(1, LEVEL)
  await world.until(servers.get(3)!.close())
  await world.run(5_000)
  await write()
  expect((await kindsOn(1)).has(CommandKind.SEVERAL)).toBe(false)
  await world.stop('n3')
  await start(3, LEVEL)
  await world.run(3_000)
  for (const member of MEMBERS) {
    await restart(member, LEVEL)
    // The client finds the next leader with the first of these, and sends each change alone.
    await write()
    await write()
    await world.run(500)
    expect((await kindsOn(member)).has(CommandKind.SEVERAL)).toBe(true)
  }
})

it('a dead learner does not keep the others at an old level, and gets no vote with it', async () => {
  await found(member => (member === 2 ? LEVEL : OLD))
  await start(4, OLD)
  const group = await world.until(Group.connect(router, place(1)))
  await world.until(group.addLearner(place(4)))
  await world.until(servers.get(4)!.close())
  for (const member of [1, 3]) await restart(member, LEVEL)
  await world.run(5_000)
  await write()
  await write()
  await world.run(500)
  await expectAll(true)
  await restart(4, OLD)
  await world.run(3_000)
  expect((await world.until(group.members())).members.at(-1)).toMatchObject({ name: 'n4', votes: false })
  group.close()
})

it("another store's node at the address of a member that is down does not speak for it", async () => {
  await found(member => (member === 2 ? LEVEL : OLD))
  await restart(1, LEVEL)
  await world.until(servers.get(3)!.close())
  const node = world.node('n3')
  const other = { disk: node.disk, directory: '/other', name: 'other', replicated: place(3) }
  servers.set(3, await world.until(StoreServer.start(node, other)))
  await world.until(foundGroup(router, [place(3)]))
  await world.run(5_000)
  await write()
  await restart(3, OLD)
  await write()
  await world.run(500)
  await expectAll(false)
})

it('a member names its store after a restart, before any member leads', async () => {
  await found(() => LEVEL)
  const { cluster } = servers.get(1)!.own()
  for (const member of [2, 3]) await world.until(servers.get(member)!.close())
  await restart(1, LEVEL)
  expect([servers.get(1)!.own().cluster, servers.get(1)!.members()!.cluster]).toEqual([0n, cluster])
  for (const member of [2, 3]) await restart(member, LEVEL)
})

it('long values and jumps wait for the last member, and then survive snapshots and restarts', async () => {
  await found(member => (member === 1 ? JUMP_LEVEL - 1 : LEVEL))
  await restart(1, JUMP_LEVEL - 1)
  const long = new Uint8Array(1024 * 1024 + 1)
  const far = 1_800_000_000_000_000n
  await expect(world.until(store.put('long', long))).rejects.toMatchObject({ reason: 'upgrade-needed' })
  expect(await world.until(Promise.resolve(store.api.jump!(far)))).toBe('upgrade-needed')
  await restart(1, LEVEL)
  await world.run(3_000)
  await write()
  const waiting = store
    .watch('k', 1_000_000n)
    .next()
    .catch(error => error)
  await world.run(100)
  expect(await world.until(Promise.resolve(store.api.jump!(far)))).toBe('')
  expect(await world.until(waiting)).toMatchObject({ reason: 'compacted', revision: far })
  expect(await world.until(store.put('long', long))).toBe(far + 1n)
  await restart(2, LEVEL)
  await world.run(1_000)
  for (const server of servers.values()) {
    const { history } = server.own()
    expect([history.revision, history.compacted, history.count]).toEqual([far + 1n, far, 11])
    expect(history.changesAt(far + 1n).map(({ now }) => now.value.length)).toEqual([long.length])
  }
})

it('users are refused until all members support them', async () => {
  await found(member => (member === 1 ? AUTH_LEVEL - 1 : LEVEL))
  await restart(1, AUTH_LEVEL - 1)
  const add = () =>
    [...servers.values()]
      .find(server => server.own().isLeading)!
      .current()
      .changeAuth(authCommand(new Prng(1), { kind: AuthChangeKind.ADD_ROLE, addedRole: 'shop' }))
  await write()
  await expect(world.until(add())).rejects.toMatchObject({ reason: 'people-upgrade' })
  await restart(1, LEVEL)
  await world.run(3_000)
  await world.until(add())
  await world.run(100)
  for (const server of servers.values()) expect([...server.own().people.roles.keys()]).toEqual(['shop'])
})

it('predecessors wait for the last member, and then survive snapshots, restarts and fail-overs', async () => {
  await found(member => (member === 1 ? PREDECESSORS_LEVEL - 1 : LEVEL))
  const leader = () => [...servers.values()].find(server => server.own().isLeading)!
  await expect(world.until(leader().current().succeed([7n]))).rejects.toMatchObject({
    reason: 'successor-upgrade',
  })
  await restart(1, LEVEL)
  await world.run(3_000)
  await world.until(leader().current().succeed([7n, -8n]))
  await world.run(100)
  await world.until(servers.get(2)!.own().save())
  for (const member of MEMBERS) await restart(member, LEVEL)
  await write()
  await world.run(100)
  for (const member of MEMBERS) {
    const rpc = await world.until(RpcClient.connect(router, { ...place(member), transport: 'tcp' }))
    expect(await world.until(new StoreV1Client(rpc).predecessors())).toEqual([7n, -8n])
    rpc.close()
  }
})

it('an older version does not open what it does not know, and is not taken in', async () => {
  await found(() => LEVEL)
  await expect(restart(3, OLD)).rejects.toThrow(
    `the store uses commands of level ${LEVEL}, and this version knows 1`,
  )
  await world.stop('n3')
  await start(4, OLD)
  const group = await world.until(Group.connect(router, place(1)))
  await expect(world.until(group.add(place(4)))).rejects.toThrow('that node runs an older version')
  group.close()
  await write()
})
