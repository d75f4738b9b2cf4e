/** The audit logs of a replicated store and of an authority, in virtual time. */

import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { readIfExists } from '../../src/distributed/base/whole-file.ts'
import { callSigners } from '../../src/distributed/rpc/call-audit.ts'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/index.ts'
import { AuthChangeKind, StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { authCommand } from '../../src/distributed/store/users/commands.ts'
import { signCalls } from '../../src/distributed/trust/audit/call-signer.ts'
import { auditFileName, linesIn, parseEntry } from '../../src/distributed/trust/audit/entry.ts'
import { AuditFiles } from '../../src/distributed/trust/audit/files.ts'
import { verifyAudit } from '../../src/distributed/trust/audit/verify.ts'
import { certifiedKeyOf } from '../../src/distributed/trust/certificates/issue.ts'
import { enableTrust } from '../../src/distributed/trust/tls/enable.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { logIn, loginServer } from '../../src/features/trust/service/authority/client/login.ts'
import { authorityUrl } from '../../src/features/trust/service/authority/client/remote-authority.ts'
import { hashPassword, scryptOnThread } from '../../src/features/trust/service/users/passwords.ts'
import { StackError } from '../../src/stack/base/errors.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { routerConfig } from '../store/site.ts'
import { TestAuthority } from '../support/trust.ts'

const world = new World()
const ca = new TestAuthority(() => world.machine('n1').wallMs())
const MEMBERS = [1, 2, 3]
const addressOf = (number: number): string => `10.0.${number}.2`
const placeOf = (number: number) => ({ address: addressOf(number), port: 7379 })
const desk = () => world.node('router')

function start(number: number, more: object) {
  const [name, address] = [`n${number}`, addressOf(number)]
  return world.start(
    checkNodeConfig({
      ...{ version: 1, from: 'anyone', name, arena: { size: '8MiB' }, ...more },
      links: [{ name: 'eth0', driver: 'wire', wire: `w${number}`, addresses: [`${address}/24`] }],
      routes: [{ to: '0.0.0.0/0', via: `10.0.${number}.1` }],
      trust: ca.config(name, { names: [address] }),
    }),
  )
}

/** Verifies a node's log. @returns a line for each entry */
async function logOf(number: number): Promise<string> {
  const name = auditFileName(1)
  const bytes = (await world.until(readIfExists(world.node(`n${number}`).disk, `/audit/${name}`, 2 ** 24)))!
  expect(
    verifyAudit([{ name, read: () => bytes }], { roots: ca.root.chain, isComplete: true }).fault,
  ).toBeNull()
  return [...linesIn(bytes)]
    .map(line => parseEntry(line)!.entry)
    .map(({ by, proof, action, detail }) => `${by} ${proof} ${action} ${JSON.stringify(detail)}`)
    .join('\n')
}

async function put(
  host: Parameters<typeof connectStore>[0],
  number: number,
  ...keys: string[]
): Promise<void> {
  const store = await world.until(connectStore(host, placeOf(number)))
  await world.until(Promise.all(keys.map(key => store.put(key, new Uint8Array(20_000)))))
  await world.until(store.close())
}

beforeAll(async () => {
  const { runtime } = await world.start(routerConfig(4))
  const [audit, store] = [{ directory: '/audit' }, { directory: '/store', replicated: true }]
  for (const number of MEMBERS) await start(number, { audit, services: { store } })
  const { chain: certificate, key } = certifiedKeyOf(ca.authority)
  await start(4, {
    ...{ audit, cluster: { store: MEMBERS.map(addressOf) } },
    services: { authority: { directory: '/ca', certificate, key } },
  })
  enableTrust(runtime, ca.credentials('person:alice', { groups: ['root'] }))
  await world.until(foundGroup(desk(), [placeOf(1), placeOf(2), placeOf(3)]))
})
afterAll(() => world.end())

it('has the signatures of people and of other nodes, in the log of the leader', async () => {
  // More than a connection takes at once.
  const keys = Array.from({ length: 24 }, (_, at) => `key${at}`)
  await put(desk(), 2, ...keys)
  await put(world.node('n4'), 3, 'other')
  await put(world.node('n1'), 1, 'own')
  const log = await logOf(1)
  expect(log).toContain('person:alice signed store.found')
  expect(log).toMatch(/person:alice signed store.changeMembers .*10.0.3.2/)
  for (const key of keys) expect(log).toMatch(new RegExp(`person:alice signed store.write .*"${key}"`))
  expect(log).toMatch(/node:n4 signed store.write .*"other"/)
  expect(log).toMatch(/node:n1 tls store.write .*"own"/)
  expect(await logOf(2)).not.toContain('store.write')
})

it('vouches for a call whose signature is malformed, or that of another person', async () => {
  const { runtime } = desk()
  const own = callSigners.get(runtime)!
  signCalls(runtime, ca.credentials('person:mallory'))
  const foreign = callSigners.get(runtime)!
  const signers = { malformed: { ...own, sign: () => '{' }, foreign }
  for (const [key, signer] of Object.entries(signers)) {
    callSigners.set(runtime, signer)
    await put(desk(), 1, key)
    expect(await logOf(1)).toMatch(new RegExp(`person:alice tls store.write .*"${key}"`))
  }
  callSigners.set(runtime, own)
})

it('records a login with its person, and gives no ticket that it cannot record', async () => {
  const random = new Prng(1)
  const user = { name: 'bob', password: await hashPassword(scryptOnThread, random, 'hunter2'), roles: [] }
  const client = await world.until(RpcClient.connect(desk(), { ...placeOf(1), transport: 'tcp' }))
  const command = authCommand(random, { kind: AuthChangeKind.ADD_USER, user })
  expect(await world.until(new StoreV1Client(client).changePeople(command))).toBe('')
  client.close()
  const server = loginServer(desk(), authorityUrl(addressOf(4)), ca.credentials(null))
  const login = () => world.until(logIn(server, ca.root.chain, { name: 'bob', password: 'hunter2' }))
  await login()
  const authority = world.node('n4').authority!
  const { code } = await world.until(authority.makeCode({ name: 'n9', groups: [], names: [] }, 'a test'))
  await world.until(authority.revoke('person:bob', 'retired', 'a test'))
  const log = await logOf(4)
  expect(log).toMatch(/person:bob password authority.issued .*to person:bob.*a login from/)
  expect(log).toMatch(/node:n4 node authority.code .*node:n9/)
  expect(log).toMatch(/node:n4 node authority.revoked .*of person:bob/)
  expect(log).not.toMatch(new RegExp(`hunter2|${code}`))
  const full = vi
    .spyOn(AuditFiles.prototype, 'append')
    .mockRejectedValue(new StackError('ERR_DISK_FULL', 'full'))
  await expect(login().finally(() => full.mockRestore())).rejects.toThrow('audit log cannot be written')
  await login()
})

it("goes on in the next leader's log", async () => {
  const store = await world.until(connectStore(desk(), placeOf(1)))
  await world.kill('n1')
  await world.until(store.put('later', 'v'))
  await world.until(store.close())
  expect(`${await logOf(2)}\n${await logOf(3)}`).toMatch(/person:alice signed store.write .*"later"/)
})
