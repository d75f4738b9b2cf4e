/** A store with `trust` guards its keys and users from the start; in virtual time. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import type { GrpcMethod } from '../../src/distributed/grpc/exchange.ts'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { enableTrust } from '../../src/distributed/trust/tls/enable.ts'
import type { NodeConfigInput } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { authMethods } from '../../src/features/store/service/etcd/messages/auth.ts'
import { maintenanceMethods } from '../../src/features/store/service/etcd/messages/cluster.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { place, routerConfig } from '../store/site.ts'
import { TestAuthority } from '../support/trust.ts'

const world = new World()
const ca = new TestAuthority(() => world.machine('n1').wallMs())
const DENIED = 'etcdserver: permission denied'

/** Callers work on the router. @param holder - null for an anonymous one */
function as(holder: string | null, ...groups: string[]) {
  const host = world.node('router')
  enableTrust(host.runtime, ca.credentials(holder, { groups }))
  return host
}

async function found(holder: string, ...groups: string[]): Promise<string> {
  const rpc = await world.until(RpcClient.connect(as(holder, ...groups), { ...place(1), transport: 'tcp' }))
  return world.until(new StoreV1Client(rpc).found()).finally(() => rpc.close())
}

async function outcome<Q, A extends object>(
  holder: string | null,
  method: GrpcMethod<Q, A>,
  request: Partial<Q>,
  ...groups: string[]
): Promise<string> {
  const client = await world.until(
    GrpcClient.connect(as(holder, ...groups), { ...place(1), port: ETCD_PORT }),
  )
  const ended = new Promise<string>(resolve =>
    client
      .open(method, { onAnswer() {}, onEnd: error => resolve(error?.message ?? 'done') })
      .send(request, true),
  )
  return world.until(ended).finally(() => client.close())
}

beforeAll(async () => {
  const { address } = place(1)
  await world.start(routerConfig(1))
  const input = {
    ...{ version: 1, from: 'anyone', name: 'n1', arena: { size: '16MiB' }, control: false },
    links: [{ name: 'eth0', driver: 'wire', wire: 'w1', addresses: [`${address}/24`] }],
    trust: { ...ca.config('n1', { names: [address] }), allow: { etcd: ['anyone'] } },
    services: { store: { directory: '/store', replicated: true }, etcd: true },
  }
  await world.start(checkNodeConfig(input as unknown as NodeConfigInput))
})
afterAll(() => world.end())

it('a member that waits is founded only by a node or the group root', async () => {
  expect(await found('person:bob')).toBe('not-administrator')
  expect(await found('person:alice', 'root')).toBe('')
  await world.run(3_000)
})

it('only a node or the group root adds the first user, whose password would get it a ticket', async () => {
  for (const holder of [null, 'host:www.lab', 'person:prometheus'])
    expect(await outcome(holder, authMethods.userAdd, { name: 'mallory' })).toBe(DENIED)
  expect(await outcome('person:alice', authMethods.userAdd, { name: 'alice' }, 'root')).toBe('done')
})

it('a certificate gives no key that was not granted, on either port', async () => {
  const key = 'salary'
  expect(await outcome('n2', kvMethods.put, { key })).toBe('done')
  for (const holder of [null, 'host:www.lab', 'person:prometheus', 'person:alice']) {
    expect(await outcome(holder, kvMethods.range, { key })).toBe(DENIED)
    expect(await outcome(holder, kvMethods.deleteRange, { key })).toBe(DENIED)
    expect(await outcome(holder, maintenanceMethods.snapshot, {})).toBe(DENIED)
  }
  const rpc = await world.until(RpcClient.connect(as('person:prometheus'), { ...place(1), transport: 'tcp' }))
  const store = new StoreClient(new StoreV1Client(rpc))
  for (const call of [() => store.get(key), () => store.remove(key)])
    await expect(world.until<unknown>(call())).rejects.toMatchObject({ reason: 'denied' })
  rpc.close()
})

it('a snapshot has the hashes of passwords, so only an administrator gets one', async () => {
  await outcome('n2', authMethods.roleAdd, { name: 'root' })
  expect(await outcome('n2', authMethods.userGrantRole, { user: 'alice', role: 'root' })).toBe('done')
  const outcomes = []
  for (const holder of [null, 'person:bob', 'person:alice', 'n2'])
    outcomes.push(await outcome(holder, maintenanceMethods.snapshot, {}))
  expect(outcomes).toEqual([DENIED, DENIED, 'done', 'done'])
})
