/** Without `trust`, authentication closes the store's own port to all but its members; in virtual time. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { changePeople, readAuthRecords } from '../../src/distributed/store/client/users.ts'
import { connectStore } from '../../src/distributed/store/index.ts'
import {
  AuthChangeKind as Kind,
  MemberAction,
  StoreV1Client,
} from '../../src/distributed/store/protocol/store-types.ts'
import { RaftV1Client, ReceiveStatus } from '../../src/distributed/store/raft/raft-types.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from '../store/site.ts'

const world = new World()
const REFUSED = { reason: 'login-needed', code: 'ERR_ACCESS' }

async function from<T>(
  node: string,
  member: number,
  act: (api: StoreV1Client, rpc: RpcClient) => Promise<T>,
): Promise<T> {
  const rpc = await world.until(RpcClient.connect(world.node(node), { ...place(member), transport: 'tcp' }))
  return world.until(act(new StoreV1Client(rpc), rpc)).finally(() => rpc.close())
}

beforeAll(async () => {
  for (const member of [1, 2, 3]) await world.start(memberConfig(member))
  const router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  const group = await world.until(Group.connect(router, place(1)))
  await world.until(group.transferLeadership('n1'))
  group.close()
})
afterAll(() => world.end())

it('a watch that waits when authentication begins reports nothing more', async () => {
  await from('router', 1, async api => {
    const since = (await new StoreClient(api).put('salary', '100')) + 1n
    const watch = api.changes({ key: 'salary', end: '', since, skip: 0, waitMs: 2_000 })
    await changePeople(api, { kind: Kind.ADD_USER, user: { name: 'root', password: null, roles: ['root'] } })
    await changePeople(api, { kind: Kind.ENFORCE, isEnforced: true })
    expect(await watch).toEqual({ isTold: false, refusal: REFUSED.reason })
  })
})

it('another host gets no key, lease, user or change of members, and cannot switch it off', async () => {
  const calls: ((api: StoreV1Client) => Promise<unknown>)[] = [
    api => new StoreClient(api).get('salary'),
    api => new StoreClient(api).remove('salary'),
    api => new StoreClient(api).grant({ ttlMs: 1_000, savepoint: false }),
    api => readAuthRecords(api),
    api => changePeople(api, { kind: Kind.ENFORCE, isEnforced: false }),
  ]
  for (const call of calls) await expect(from('router', 1, call)).rejects.toMatchObject(REFUSED)
  const removal = { wish: MemberAction.REMOVE_MEMBER, name: 'n3', address: '', port: 0 }
  expect(await from('router', 1, api => api.changeMembers(removal))).toBe(REFUSED.reason)
})

it('another host cannot speak as a member', async () => {
  const { status } = await from('router', 2, async (api, rpc) => {
    const { cluster, members } = await api.members()
    return new RaftV1Client(rpc).send({ cluster, from: members[0]!, messages: [] })
  })
  expect(status).toBe(ReceiveStatus.NOT_A_MEMBER)
})

it('the node and the members go on', async () => {
  for (const node of ['n1', 'n2']) await from(node, 1, api => new StoreClient(api).put('salary', node))
})

it('a member that calls from another address than the log has is admitted', async () => {
  await world.stop('n3')
  const config = memberConfig(3)
  const { address } = place(3)
  const links = JSON.stringify(config.links).replace(
    address,
    `${address.replace(/\d+$/, '77')}/24","${address}`,
  )
  await world.start({ ...config, links: JSON.parse(links) })
  await world.run(15_000)
  await from('n3', 1, api => new StoreClient(api).put('salary', 'moved'))
})

it('a member that restarts without a quorum is closed before it applies its log', async () => {
  for (const name of ['n1', 'n2', 'n3']) await world.kill(name)
  await world.start(memberConfig(2))
  const { status } = await from('router', 2, async (api, rpc) => {
    const { cluster, members } = await api.members()
    return new RaftV1Client(rpc).send({ cluster, from: members[0]!, messages: [] })
  })
  expect(status).toBe(ReceiveStatus.NOT_A_MEMBER)
})

it('members that all call from other addresses find each other after that', async () => {
  await world.kill('n2')
  for (const member of [1, 2, 3]) {
    const config = memberConfig(member)
    const { address } = place(member)
    const links = JSON.stringify(config.links).replace(address, `10.0.${member}.77/24","${address}`)
    await world.start({ ...config, links: JSON.parse(links) })
  }
  const store = await world.until(connectStore(world.node('n1'), { ...place(1), timeoutMs: 60_000 }))
  await world.run(15_000)
  await world.until(store.put('salary', 'again'))
  await world.until(store.close())
})
