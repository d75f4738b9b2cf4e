/** Under `trust`, a store that has had a centre reserves the centre's keys; in virtual time. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import type { GrpcMethod } from '../../src/distributed/grpc/exchange.ts'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { changePeople } from '../../src/distributed/store/client/users.ts'
import {
  AuthChangeKind,
  MemberAction,
  StoreV1Client,
} from '../../src/distributed/store/protocol/store-types.ts'
import { authCommand } from '../../src/distributed/store/users/commands.ts'
import { enableTrust, type TlsTrust } from '../../src/distributed/trust/tls/enable.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { authMethods } from '../../src/features/store/service/etcd/messages/auth.ts'
import { maintenanceMethods } from '../../src/features/store/service/etcd/messages/cluster.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { leaseMethods } from '../../src/features/store/service/etcd/messages/lease.ts'
import { putOperation, single } from '../../src/features/store/service/etcd/requests.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { trustOf } from '../../src/stack/transport/trust.ts'
import { place, routerConfig } from '../store/site.ts'
import { TestAuthority } from '../support/trust.ts'

const log: string[] = []
const world = new World({ onEvent: (_, { name, text }) => void log.push(`${name}: ${text}`) })
const ca = new TestAuthority(() => world.machine('n1').wallMs())
const RESERVED = /this store has a centre/
const DENIED = 'etcdserver: permission denied'

function start(number: number, more: object) {
  const [name, { address }] = [`n${number}`, place(number)]
  const links = [{ name: 'eth0', driver: 'wire', wire: `w${number}`, addresses: [`${address}/24`] }]
  const routes = [{ to: 'default', via: address.replace(/\d+$/, '1') }]
  const trust = ca.config(name, { names: [address] })
  const base = { version: 1, from: 'anyone', name, arena: { size: '8MiB' }, control: false }
  return world.start(checkNodeConfig({ ...base, links, routes, trust, ...more }))
}

/** Callers work on the router. */
function hostOf(holder: string, groups: string[] = []) {
  const host = world.node('router')
  enableTrust(host.runtime, ca.credentials(holder, { groups }))
  return host
}

async function as(
  holder: string,
  act: (store: StoreClient, api: StoreV1Client) => Promise<void>,
  groups?: string[],
) {
  const rpc = await world.until(RpcClient.connect(hostOf(holder, groups), { ...place(1), transport: 'tcp' }))
  const api = new StoreV1Client(rpc)
  await world.until(act(new StoreClient(api), api)).finally(() => rpc.close())
}

async function setRules(allow: Record<string, string[]>, logs: RegExp): Promise<void> {
  ;(trustOf(world.node('n1').runtime) as TlsTrust).setRules({ 'centre-keys': ['group:root'], ...allow })
  log.length = 0
  await world.run(11_000)
  expect(log.join('\n')).toMatch(logs)
}

beforeAll(async () => {
  await world.start(routerConfig(2))
  await start(1, { services: { store: { directory: '/store', replicated: true }, etcd: true } })
  await as('n3', async (_, api) => expect(await api.found()).toBe(''))
  await world.run(3_000)
})
afterAll(() => world.end())

it('a store that has never had a centre reserves nothing', () =>
  as('n3', async store => {
    await store.put('centre/active', 'of another program')
    expect((await store.list('')).values).toHaveLength(1)
  }))

it('a centre is active only if the store names it, and does not admit every node as a member', async () => {
  await start(2, { cluster: { store: place(1).address }, services: { centre: true } })
  await setRules({ raft: ['node:n1'] }, /centre.not-active: .*trust.allow.centre-keys/)
  const named = { 'centre-keys': ['node:n2', 'group:root'] }
  await setRules({ ...named, raft: ['node:*'] }, /^(?!.*centre\.active)/s)
  await setRules({ ...named, raft: ['node:n1', 'node:n4'] }, /centre\.active/)
})

let lease = 0n

it('the group root and fellow members have the keys', async () => {
  const read = async (store: StoreClient): Promise<void> => {
    lease = (await store.get('centre/active'))!.lease
  }
  await as('n4', read)
  await as('person:alice', read, ['root'])
})

it('a permission for all keys does not cover those of the centre', async () => {
  const user = { name: 'bob', password: null, roles: ['all'] }
  const permitted = { role: 'all', permission: { key: '\0', end: '\0', reads: true, writes: true } }
  await as('n4', async (_, api) => {
    await changePeople(api, { kind: AuthChangeKind.ADD_USER, user })
    await changePeople(api, { kind: AuthChangeKind.PERMIT, permitted })
  })
  await as('person:bob', async (store, api) => {
    await store.put('centre', 'a')
    for (const act of [
      () => store.get('centre/active'),
      () => store.list(''),
      () => store.put('lease/centre/0', ''),
    ])
      await expect(act()).rejects.toThrow('permission denied')
    expect(await api.revoke(lease)).toBe('denied')
  })
})

it('a node has all other keys, but no way to those of the centre', () =>
  as('n3', async (store, api) => {
    await store.put('centre', 'a')
    await store.put('lease/centres/1', 'b')
    expect((await store.list('lease/centres/')).values).toHaveLength(1)
    for (const act of [
      () => store.get('centre/active'),
      () => store.list(''),
      () => store.put('centre/config/x', ''),
      () => store.put('lease/centre/0', ''),
    ])
      await expect(act()).rejects.toThrow(RESERVED)
    const put = { key: 'centre/x', value: new Uint8Array(), lease: 0n, prevKv: false }
    const txn = single(putOperation({ ...put, ignoreValue: false, ignoreLease: false }))
    const site = { cluster: 0n, name: 'n1', ...place(1) }
    const own = { txn, holder: null, request: null }
    const user = { name: 'carol', password: null, roles: ['root'] }
    const { identity } = world.node('router').runtime
    expect([
      await api.revoke(lease),
      await api.changePeople(authCommand(identity, { kind: AuthChangeKind.ADD_USER, user })),
      await api.changeMembers({ wish: MemberAction.TRANSFER_LEADERSHIP, ...site }),
      await api.joint({
        id: new Uint8Array(16),
        commit: { hasCoordinator: true, together: { coordinator: site, own, parts: [] } },
      }),
      await api.together({ coordinator: site, own, parts: [] }),
      await api.changes({ key: 'a', end: 'z', since: 1n, skip: 0, waitMs: 0 }),
    ]).toMatchObject([...Array(4).fill('centre-keys'), ...Array(2).fill({ refusal: 'centre-keys' })])
  }))

it("etcd's interface reserves the same", async () => {
  const client = await world.until(GrpcClient.connect(hostOf('n3'), { ...place(1), port: ETCD_PORT }))
  const outcome = <Q, A extends object>(method: GrpcMethod<Q, A>, request: Partial<Q>): Promise<string> =>
    world.until(
      new Promise<string>(resolve =>
        client
          .open(method, { onAnswer() {}, onEnd: error => resolve(error?.message ?? 'done') })
          .send(request, true),
      ),
    )
  expect([
    await outcome(kvMethods.put, { key: 'other' }),
    await outcome(kvMethods.put, { key: 'centre/x' }),
    await outcome(kvMethods.range, { key: 'centre/active', serializable: true }),
    await outcome(kvMethods.deleteRange, { key: 'a', rangeEnd: '\0' }),
    await outcome(leaseMethods.revoke, { id: lease }),
    await outcome(maintenanceMethods.snapshot, {}),
    await outcome(authMethods.userAdd, { name: 'carol' }),
  ]).toEqual(['done', ...Array(6).fill(DENIED)])
  client.close()
})
