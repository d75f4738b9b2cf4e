/** Tickets in virtual time: the authority is on one node, and the users are in the store of another. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { encodeChangeBatch } from '../../src/distributed/store/protocol/change-batch.ts'
import { FULL_RANGE } from '../../src/distributed/store/protocol/requests.ts'
import {
  type AuthChange,
  AuthChangeKind as Kind,
  type Operation,
  OperationKind,
  type PasswordHash,
  type Request,
  StoreV1Client,
} from '../../src/distributed/store/protocol/store-types.ts'
import { authCommand } from '../../src/distributed/store/users/commands.ts'
import { HeldCredentials } from '../../src/distributed/trust/certificates/held-credentials.ts'
import { certifiedKeyOf } from '../../src/distributed/trust/certificates/issue.ts'
import type { CertifiedKey } from '../../src/distributed/trust/credentials.ts'
import { enableTrust } from '../../src/distributed/trust/tls/enable.ts'
import type { NodeConfigInput } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { logIn, loginServer } from '../../src/features/trust/service/authority/client/login.ts'
import { authorityUrl } from '../../src/features/trust/service/authority/client/remote-authority.ts'
import { hashPassword, scryptOnThread } from '../../src/features/trust/service/users/passwords.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { routerConfig } from '../store/site.ts'
import { TestAuthority } from '../support/trust.ts'

const world = new World()
const ca = new TestAuthority(() => world.machine('n1').wallMs())
const random = new Prng(1)
const STORE = { address: '10.0.2.2', port: 7379, transport: 'tcp' } as const
const { chain: certificate, key } = certifiedKeyOf(ca.authority)
const AUTHORITY = {
  cluster: { store: STORE.address },
  services: { authority: { directory: '/ca', certificate, key } },
}
let password: PasswordHash

function start(number: number, more: object) {
  const [name, address] = [`n${number}`, `10.0.${number}.2`]
  const input = {
    ...{ version: 1, from: 'anyone', name, arena: { size: '16MiB' }, control: false },
    links: [{ name: 'eth0', driver: 'wire', wire: `w${number}`, addresses: [`${address}/24`] }],
    routes: [{ to: '0.0.0.0/0', via: `10.0.${number}.1` }],
    trust: { ...ca.config(name, { names: [address] }), allow: { store: ['anyone'] } },
    ...more,
  }
  return world.start(checkNodeConfig(input as unknown as NodeConfigInput))
}
const startStore = () => start(2, { services: { store: { directory: '/store' } } })

/** People work on the router. @param own - a ticket; null for an anonymous caller; `node` to call from n1 */
async function call<T>(
  own: CertifiedKey | null | 'node',
  act: (api: StoreV1Client) => Promise<T>,
): Promise<T> {
  const host = world.node(own === 'node' ? 'n1' : 'router')
  const { runtime } = host
  if (own !== 'node')
    enableTrust(runtime, new HeldCredentials({ roots: ca.roots, own, wallMs: runtime.wallMs }))
  const client = await world.until(RpcClient.connect(host, STORE))
  return world.until(act(new StoreV1Client(client))).finally(() => client.close())
}
const change = async (wanted: AuthChange) =>
  expect(await call('node', api => api.changePeople(authCommand(random, wanted)))).toBe('')
const add = (name: string, ...roles: string[]) =>
  change({ kind: Kind.ADD_USER, user: { name, password, roles } })

async function login(name: string, more = {}): Promise<CertifiedKey> {
  const server = loginServer(world.node('router'), authorityUrl('10.0.1.2'), ca.credentials(null))
  return certifiedKeyOf(
    await world.until(logIn(server, ca.root.chain, { name, password: 'secret', ...more })),
  )
}
const ticketsOf = (isRevoked: boolean): string[] =>
  world
    .node('n1')
    .authority!.list()
    .certificates.filter(({ kind, revoked }) => kind === 'person' && (revoked !== null) === isRevoked)
    .map(({ name }) => name)

const changeOf = (operation: Operation, request: Request | null = null) => ({
  txn: { compares: [], success: [operation], failure: [] },
  ...{ holder: null, request },
})
const put = (key: string, lease = 0n, previous = false): Operation => ({
  kind: OperationKind.PUT,
  put: { key, value: new Uint8Array(1), lease, previous, keepValue: false, keepLease: false },
})
const DENIED = { isDone: false, refusal: 'denied' }

beforeAll(async () => {
  password = await hashPassword(scryptOnThread, random, 'secret')
  await world.start(routerConfig(2))
  await startStore()
  await start(1, AUTHORITY)
  await add('alice', 'root')
  await add('bob', 'shop', 'no name for a certificate')
  const permission = { key: 'stock/', end: 'stock0', reads: true, writes: true }
  await change({ kind: Kind.PERMIT, permitted: { role: 'shop', permission } })
  await change({ kind: Kind.ENFORCE, isEnforced: true })
})
afterAll(() => world.end())

it("the store's own interface applies a person's permissions to each kind of call", async () => {
  const bob = await login('bob')
  const granted = await call('node', api => api.grant({ ttlMs: 60_000, savepoint: false }))
  const { lease } = (granted as Extract<typeof granted, { isGranted: true }>).grant
  const request = { session: lease, number: 1, settled: 1 }
  await call('node', api => api.txn(changeOf(put('secret', lease))))
  await call('node', api => api.txn(changeOf(put('secret', lease, true), request)))
  const read: Operation = { kind: OperationKind.RANGE, range: { ...FULL_RANGE, key: 'stock/a' } }
  expect(await call(null, api => api.txn(changeOf(read)))).toEqual(DENIED)
  await call(bob, async api => {
    const batch = [put('stock/a'), put('secret'), put('stock/b', lease)].map(one => changeOf(one))
    expect(await api.changeAll(encodeChangeBatch(batch))).toMatchObject([{ isDone: true }, DENIED, DENIED])
    // The stored reply to this request number has the earlier value of another key.
    expect(await api.txn(changeOf(put('stock/c'), request))).toEqual(DENIED)
    expect(await api.revoke(lease)).toBe('denied')
    expect((await api.leases()).leases).toEqual([])
    const coordinator = { cluster: 1n, name: '', address: '', port: 0 }
    const refusals = [
      ...[await api.compact(1n), await api.jump(9n), (await api.people(-1n)).refusal],
      await api.changeMembers({ wish: 0, name: '', address: '', port: 0 }),
      await api.prepare({
        id: new Uint8Array(16),
        participant: 1n,
        coordinator,
        others: [],
        change: batch[1]!,
        atMs: 0,
      }),
      ((await api.together({ coordinator, own: batch[1]!, parts: [] })) as { refusal: string }).refusal,
      await api.joint({
        id: new Uint8Array(16),
        commit: { hasCoordinator: true, together: { coordinator, own: batch[1]!, parts: [] } },
      }),
      (await api.introduce([coordinator])).refusal,
    ]
    expect(new Set(refusals)).toEqual(new Set(['not-administrator']))
  })
})

it('removal, a new password and leaving a group revoke tickets, also across a restart of the authority', async () => {
  for (const name of ['removed', 'reset', 'left', 'joined']) {
    await add(name, 'shop')
    await login(name)
  }
  await world.stop('n1')
  await start(1, AUTHORITY)
  await change({ kind: Kind.REMOVE_USER, removedUser: 'removed' })
  const newPassword = { user: 'reset', password: { ...password, salt: new Uint8Array(16) } }
  await change({ kind: Kind.SET_PASSWORD, newPassword })
  await change({ kind: Kind.REVOKE_ROLE, revoked: { user: 'left', role: 'shop' } })
  await change({ kind: Kind.GRANT_ROLE, granted: { user: 'joined', role: 'root' } })
  await world.run(6_000)
  expect([ticketsOf(true), ticketsOf(false)]).toEqual([
    ['removed', 'reset', 'left'],
    ['bob', 'joined'],
  ])
})

it('a ticket expires on the simulated clock', async () => {
  const bob = await login('bob', { lifetimeMs: 10_000 })
  await world.run(12_000)
  await expect(call(bob, api => api.status())).rejects.toThrow('expired')
})

it('without the store there is no login, and tickets stay valid', async () => {
  await world.stop('n2')
  await expect(login('bob')).rejects.toThrow('the store with the users does not answer')
  await world.run(20_000)
  expect(ticketsOf(false)).toEqual(['bob', 'joined'])
  await startStore()
  await world.run(10_000)
  await login('alice')
})

it("a removal revokes a ticket that only the authority's wrong clock takes for expired", async () => {
  await add('gone', 'shop')
  await login('gone', { lifetimeMs: 120_000 })
  await change({ kind: Kind.REMOVE_USER, removedUser: 'gone' })
  expect(ticketsOf(false)).toContain('gone')
  world.machine('n1').wallErrorMs = 600_000
  await world.run(6_000)
  world.machine('n1').wallErrorMs = 0
  expect(ticketsOf(true)).toContain('gone')
})

it("an authority uses its own node's store, if it has one", async () => {
  await world.stop('n1')
  await start(1, { services: { ...AUTHORITY.services, store: { directory: '/own', replicated: true } } })
  const client = await world.until(RpcClient.connect(world.node('n2'), { ...STORE, address: '10.0.1.2' }))
  const api = new StoreV1Client(client)
  await world.until(api.found())
  await world.run(2_000)
  const user = { name: 'carol', password, roles: [] }
  expect(await world.until(api.changePeople(authCommand(random, { kind: Kind.ADD_USER, user })))).toBe('')
  client.close()
  await login('carol')
  await expect(login('alice')).rejects.toThrow('wrong name or password')
})
