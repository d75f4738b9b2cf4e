/** Users of a replicated store, through etcd's interface, in virtual time. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import type { GrpcMethod } from '../../src/distributed/grpc/exchange.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { Follower } from '../../src/distributed/store/raft/follower.ts'
import { AuthTable } from '../../src/distributed/store/users/auth-table.ts'
import { World } from '../../src/entry/sim.ts'
import { ETCD_DEFAULTS } from '../../src/features/store/service/etcd/declaration.ts'
import { authMethods } from '../../src/features/store/service/etcd/messages/auth.ts'
import { clusterMethods, maintenanceMethods } from '../../src/features/store/service/etcd/messages/cluster.ts'
import { electionMethods, lockMethods } from '../../src/features/store/service/etcd/messages/concurrency.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { leaseMethods } from '../../src/features/store/service/etcd/messages/lease.ts'
import { watchMethods } from '../../src/features/store/service/etcd/messages/watch.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { TOKEN_MS, tokenFor, userOfToken } from '../../src/features/store/service/etcd/tokens.ts'
import { memberConfig, place, routerConfig } from '../store/site.ts'

const world = new World()
let router: Awaited<ReturnType<World['start']>>
const tokens = { root: '', alice: '' }
const DENIED = 'etcdserver: permission denied'
const ANONYMOUS = 'etcdserver: user name is empty'

function start(member: number) {
  const { services, ...machine } = memberConfig(member)
  return world.start({ ...machine, services: { ...services, etcd: ETCD_DEFAULTS } })
}
const connect = (member: number, token: string) =>
  world.until(GrpcClient.connect(router, { ...place(member), port: ETCD_PORT, metadata: { token } }))
async function call<Q, A extends object>(
  member: number,
  token: string,
  method: GrpcMethod<Q, A>,
  request: Partial<Q>,
) {
  const client = await connect(member, token)
  return world.until(client.call(method, request)).finally(() => client.close())
}
const outcome = (answer: Promise<unknown>): Promise<string> =>
  answer.then(
    () => 'done',
    error => error.message,
  )
const login = async (name: string, password: string): Promise<string> =>
  (await call(2, '', authMethods.authenticate, { name, password })).token
const STOCK = { key: 'stock/', rangeEnd: 'stock0' }
const permitStock = () =>
  call(2, tokens.root, authMethods.roleGrantPermission, { name: 'shop', perm: { permType: 2, ...STOCK } })

beforeAll(async () => {
  for (const member of [1, 2, 3]) await start(member)
  router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  const group = await world.until(Group.connect(router, place(1)))
  await world.until(group.transferLeadership('n1'))
  group.close()
  await world.stop('n3')
  for (const [name, role] of [
    ['root', 'root'],
    ['alice', 'shop'],
  ] as const) {
    await call(2, '', authMethods.userAdd, { name, password: name })
    await call(1, '', authMethods.roleAdd, { name: role })
    await call(2, '', authMethods.userGrantRole, { user: name, role })
  }
  await permitStock()
  await call(2, '', authMethods.enable, {})
  for (const name of ['root', 'alice'] as const) tokens[name] = await login(name, name)
})
afterAll(() => world.end())

it('a member that missed it all forwards no call unchecked, and gets the users with a snapshot', async () => {
  for (let i = 0; i < 20; i++)
    await call(1, tokens.root, kvMethods.put, { key: 'other', value: new Uint8Array(4_000) })
  await start(3)
  expect(await outcome(call(3, '', kvMethods.put, { key: 'k' }))).toBe(ANONYMOUS)
  expect(await outcome(call(3, tokens.alice, kvMethods.put, { key: 'stock/a' }))).toBe('done')
})

it('a member that is behind renews no lease with a permission that has ended', async () => {
  const { id } = await call(1, tokens.root, leaseMethods.grant, { ttl: 600n })
  await call(1, tokens.root, kvMethods.put, { key: 'stock/a', lease: id })
  /** Member 3 misses the change, and gets the keep-alives while it is cut off. */
  const renewAfter = async (change: () => Promise<unknown>): Promise<string[]> => {
    await world.run(1_500)
    await world.stop('n3')
    await change()
    await world.stop('router')
    const options = { ...place(3), port: ETCD_PORT, metadata: { token: tokens.alice } }
    const client = await world.until(GrpcClient.connect(await start(3), options))
    const seen: string[] = []
    const ended = new Promise(resolve => {
      const stream = client.open(leaseMethods.keepAlive, {
        onAnswer: ({ ttl }) => seen.push(String(ttl)),
        onEnd: error => resolve(seen.push(error?.message ?? 'end')),
      })
      for (const isLast of [false, true]) stream.send({ id }, isLast)
    })
    await world.run(50)
    router = await world.start(routerConfig(3))
    await world.until(ended)
    client.close()
    return seen
  }
  const revoke = () => call(1, tokens.root, authMethods.roleRevokePermission, { role: 'shop', ...STOCK })
  expect(await renewAfter(revoke)).toEqual([DENIED])
  expect(await renewAfter(permitStock)).toEqual(['600', '600', 'end'])
})

/** Makes followers store new entries without applying them. @returns a function that ends this after 100 ms */
function holdBackFollowers(): () => void {
  const { accept } = Follower.prototype
  const spy = vi.spyOn(Follower.prototype, 'accept').mockImplementation(function (this: Follower, append) {
    accept.call(this, { ...append, commit: 0 })
  })
  return () => void world.at(world.nowMs + 100, () => spy.mockRestore())
}

async function leaderAndFollower(): Promise<readonly [number, number]> {
  const { leader, header } = await call(1, '', maintenanceMethods.status, {})
  if (leader === header!.memberId) return [1, 2]
  return [(await call(2, '', maintenanceMethods.status, {})).header!.memberId === leader ? 2 : 3, 1]
}

it.each<[string, (client: GrpcClient, id: bigint) => Promise<unknown>]>([
  ['revoke it', (client, id) => client.call(leaseMethods.revoke, { id })],
  ['list its keys', (client, id) => client.call(leaseMethods.timeToLive, { id, keys: true })],
  ['attach a key', (client, lease) => client.call(kvMethods.put, { key: 'stock/b', lease })],
  [
    'renew it',
    (client, id) =>
      new Promise((onAnswer, onEnd) =>
        client.open(leaseMethods.keepAlive, { onAnswer, onEnd }).send({ id }, true),
      ),
  ],
])("a follower that has not yet seen a lease's key lets no other user %s", async (_, use) => {
  const [leader, follower] = await leaderAndFollower()
  const { id } = await call(leader, tokens.root, leaseMethods.grant, { ttl: 600n })
  const client = await connect(follower, tokens.alice)
  await world.until(client.call(kvMethods.put, { key: 'stock/a', lease: id }))
  const catchUp = holdBackFollowers()
  await call(leader, tokens.root, kvMethods.put, { key: 'other', lease: id })
  catchUp()
  expect(await world.until(outcome(use(client, id)))).toBe(DENIED)
  client.close()
})

it('users and tokens survive a restart of all members, and are no keys', async () => {
  for (const member of [1, 2, 3]) await world.stop(`n${member}`)
  for (const member of [1, 2, 3]) await start(member)
  const all = { key: '\0', rangeEnd: '\0' }
  const { kvs } = await call(1, tokens.root, kvMethods.range, all)
  expect(kvs.map(({ key }) => key)).toEqual(['other', 'stock/a'])
  await call(2, tokens.root, kvMethods.deleteRange, all)
  expect((await call(3, tokens.root, authMethods.userList, {})).users).toEqual(['alice', 'root'])
})

it('only three calls serve an anonymous caller, and a user gets none of another prefix', async () => {
  const services = [
    kvMethods,
    leaseMethods,
    lockMethods,
    electionMethods,
    clusterMethods,
    maintenanceMethods,
    authMethods,
  ]
  const leader = { name: 'other', key: 'other/1', rev: 1n, lease: 0n }
  const { id } = await call(1, tokens.root, leaseMethods.grant, { ttl: 600n })
  await call(1, tokens.root, kvMethods.put, { key: 'other', lease: id })
  const compare = [{ result: 0, target: 0, key: 'other', rangeEnd: '', version: 1n }]
  const request = { key: 'other', name: 'other', id, keys: true, leader, compare }
  const passed = async (token: string, refusal: string): Promise<string[]> => {
    const names: string[] = []
    for (const method of services.flatMap(service => Object.values(service)) as GrpcMethod<object, object>[])
      if ((await outcome(call(2, token, method, request))) !== refusal)
        names.push(method.path.split('/').at(-1)!)
    return names.sort()
  }
  expect(await passed('', ANONYMOUS)).toEqual(['Authenticate', 'MemberList', 'Status'])
  expect(await passed(tokens.alice, DENIED)).toEqual([
    'Alarm',
    'Authenticate',
    'LeaseGrant',
    'LeaseLeases',
    'MemberList',
    'Status',
  ])
  expect(await outcome(call(2, tokens.alice, kvMethods.put, { key: 'stock/a', lease: id }))).toBe(DENIED)
  expect(await outcome(call(2, tokens.alice, electionMethods.campaign, { name: 'stock/boss' }))).toBe('done')
})

it('an open watch ends when its permission is revoked', async () => {
  const seen: string[] = []
  const client = await connect(3, tokens.alice)
  const watch = client.open(watchMethods.watch, {
    onAnswer: ({ events }) => seen.push(...events.map(({ kv }) => kv!.key)),
    onEnd: error => seen.push(error!.message),
  })
  watch.send({ createRequest: STOCK as never }, false)
  await world.run(100)
  await call(1, tokens.root, kvMethods.put, { key: 'stock/before' })
  await call(1, tokens.root, authMethods.roleRevokePermission, { role: 'shop', ...STOCK })
  await call(1, tokens.root, kvMethods.put, { key: 'stock/after' })
  await world.run(500)
  expect(seen).toEqual(['stock/before', DENIED])
  client.close()
  await permitStock()
})

it('a new password ends old tokens, and guessing makes the guesser wait', async () => {
  await login('alice', 'alice')
  await call(1, tokens.root, authMethods.userChangePassword, { name: 'alice', password: 'new' })
  expect(await outcome(call(1, tokens.alice, kvMethods.range, STOCK))).toBe('etcdserver: invalid auth token')
  for (let i = 0; i < 5; i++)
    expect(await outcome(login('alice', 'alice'))).toContain('authentication failed')
  expect(await outcome(login('alice', 'new'))).toBe('etcdserver: too many requests')
  await world.run(1_000)
  expect(await outcome(login('alice', 'new'))).toBe('done')
})

it('a token is refused after an hour, or if any character is changed', () => {
  const password = { cost: 1, salt: new Uint8Array(16), hash: new Uint8Array(32) }
  const users = ['alice', 'alicf'].map(name => ({ name, password, roles: [] }))
  const records = { isEnforced: true, users, roles: [] }
  const people = new AuthTable({ records, revision: 1n, tokenKey: new Uint8Array(32), recent: [] })
  const token = tokenFor(people, users[0]!, 0)
  expect([TOKEN_MS - 1, TOKEN_MS].map(nowMs => userOfToken(people, token, nowMs))).toEqual(['alice', null])
  for (let at = 0; at < token.length; at++) {
    const altered = token.slice(0, at) + String.fromCharCode(token.charCodeAt(at) + 1) + token.slice(at + 1)
    expect(userOfToken(people, altered, 0)).toBeNull()
  }
})
