/** A node with an audit log, through its commands, its control socket and etcd's interface. */

import { execFile, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import { storeV1Procedures } from '../../src/distributed/store/protocol/store-types.ts'
import { AuditFiles } from '../../src/distributed/trust/audit/files.ts'
import type { CertifiedKey } from '../../src/distributed/trust/credentials.ts'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { ControlClient } from '../../src/entry/node.ts'
import { controlRoutes } from '../../src/node/control/routes.ts'
import { StackError } from '../../src/stack/base/errors.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { runLine } from '../support/cli/run-line.ts'
import { untilPasses } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

const folder = mkdtempSync(join(tmpdir(), 'putnext-audit-'))
const authority = new TestAuthority()
const files = authority.files(folder, 'n1', { names: ['127.0.0.1'] })
const SECRET = 'hunter2'

/** Returns a function that runs a user's commands. `@` in a line stands for the folder. */
function runAs(name: string, ticket: CertifiedKey | null) {
  const home = mkdtempSync(join(folder, name))
  if (ticket !== null) writeFileSync(join(home, 'ticket.pem'), ticket.key + ticket.chain, { mode: 0o600 })
  writeFileSync(join(home, 'root.crt'), authority.roots)
  const env = { PUTNEXT_STATE_DIR: folder, PUTNEXT_TICKET_DIR: home }
  return (line: string, options = {}) =>
    runLine({ commands: COMMANDS, groups: GROUPS }, line.replaceAll('@', `${folder}/`), { env, ...options })
}
const local = runAs('local', null)
const aliceTicket = authority.issue('person:alice', { groups: ['root'] })
const alice = runAs('alice', aliceTicket)
const expired = runAs(
  'old',
  authority.issue('person:alice', { nowMs: Date.now() - 86_400_000, lifetimeMs: 1_000 }),
)

/** Runs n1 with new folders until the test ends. */
async function start(name: string, audit = '', services = '', store = ''): Promise<void> {
  const keys = `trust: ${JSON.stringify(files)}, audit: {directory: ${name}${audit}}, services: {store: {directory: ${name}-data${store}}${services}}`
  writeFileSync(join(folder, 'n1.yaml'), `{version: 1, name: n1, arena: {size: 16MiB}, ${keys}}`)
  const stop = new AbortController()
  const ended = local('node run @n1.yaml', { signal: stop.signal })
  onTestFinished(async () => {
    stop.abort()
    await ended
  })
  await until(async () => (await local('node status n1')).code === 0)
}

/** Waits for a line of `audit show`. */
const shown = (name: string, text: string): Promise<unknown> =>
  untilPasses(async () => expect((await local(`audit show @${name}`)).stdout).toContain(text))

async function expectIntact(name: string): Promise<void> {
  expect(await local(`audit verify @${name} --root @root.crt`)).toMatchObject({ code: 0 })
  const text = readdirSync(join(folder, name)).map(file => readFileSync(join(folder, name, file), 'utf8'))
  expect(text.join()).not.toContain(SECRET)
}

afterAll(() => rmSync(folder, { recursive: true }))

describe('audit log of a node', () => {
  it('records changes with their askers and without secrets, and no reads', async () => {
    await start('all', '', ', member: {cluster: c}, jobs: {directory: jobs}')
    expect((await alice(`kv put n1 größe ${SECRET}`)).code).toBe(0)
    await shown('all', 'person:alice (signed)  store.write writes=[{"put":"größe","bytes":7}]')
    await shown('all', '(tls)  store.write writes=[{"put":"größe","bytes":7}]')
    expect((await expired('kv del n1 größe')).code).toBe(0)
    await shown('all', 'local (local)  store.write writes=[{"remove":"größe"}]')
    await alice(`job submit n1 --memory 1TiB --env TOKEN=${SECRET} -- echo ${SECRET}`)
    await shown(
      'all',
      'person:alice (signed)  jobs.submit name="echo" program="echo" arguments=1 nodes=1 files=[] variables=["TOKEN"]',
    )
    await shown('all', 'jobs.accepted')
    await alice('job cancel n1 1')
    await shown('all', 'person:alice (signed)  jobs.cancel job=1')
    await alice('user add n1 bob', { stdin: `${SECRET}\n` })
    await shown('all', 'store.changePeople change={"user":{"name":"bob"}}')
    await alice(`plumb n1 push nowhere impair key=${SECRET}`)
    await shown(
      'all',
      'person:alice (signed)  control.plumbing op="push" stream="nowhere" module="impair" options=["key"]',
    )
    await shown('all', 'reason="ERR_NOT_FOUND"')
    writeFileSync(
      join(folder, 'sink.mjs'),
      "const side = { put() {} }\nexport default { name: 'sink', hiwat: 2, lowat: 1, open: () => ({}), close() {}, read: side, write: side }",
    )
    await alice('plumb n1 reload @sink.mjs')
    await shown('all', 'code.replaced')
    const before = (await local('audit show @all --by alice')).stdout
    for (const line of ['kv get n1 größe', 'job list n1', 'plumb n1']) await alice(line)
    expect((await local('audit show @all --by alice')).stdout).toBe(before)
    await expectIntact('all')
  })

  it('requireSigned: refuses changes without a valid ticket, and still answers questions', async () => {
    await start('strict', ', requireSigned: true')
    expect(await local('kv put n1 a 1')).toMatchObject({
      code: 77,
      stderr: expect.stringContaining('only signed changes'),
    })
    expect(await expired('kv put n1 a 1')).toMatchObject({
      code: 77,
      stderr: expect.stringContaining('expired'),
    })
    expect((await local('nc n1 127.0.0.1 7379')).stderr).toContain('only signed changes')
    expect((await alice('kv put n1 a 2')).code).toBe(0)
    expect((await local('kv get n1 a')).stdout).toContain('2')
    await shown('strict', 'control.refused action="store.write"')
    await expectIntact('strict')
  })

  it('requireSigned: covers every route that posts or upgrades, also those of other parts', async () => {
    await start('routes', ', requireSigned: true')
    const client = new ControlClient(join(folder, 'n1.sock'), 60_000, {})
    const bodies: Record<string, object> = {
      '/plumbing': { op: 'pop', stream: 'w' },
      '/inject': { stream: 'w', packets: [] },
      '/capture/stop': { id: '1' },
      '/serve': { directory: folder },
      '/iperf': { role: 'server' },
      '/programs': { path: join(folder, 'programs.sock') },
      '/inspector': { path: join(folder, 'n1.dbg') },
      '/faults': { link: 'w' },
      '/routes': { op: 'add', route: { to: 'default', link: 'w' } },
      '/filter': { commands: '' },
      '/config': { config: {} },
      '/authority/code': { name: 'n2' },
      '/authority/revoke': { target: 'n2' },
      '/join': { authority: '', root: '', code: '' },
      '/rpc': { address: '127.0.0.1', program: 1, version: 1, procedure: 1 },
      '/farm': { op: 'drain', backend: '127.0.0.1' },
      '/state-machines/call': { machine: 'tickets', call: 'buy' },
    }
    const refused = 'only signed changes'
    for (const { method, path } of controlRoutes(FEATURES))
      if (method === 'POST' && path !== '/ping' && path !== '/reach')
        await expect(client.json(method, path, bodies[path] ?? {}), path).rejects.toThrow(refused)
    await expect(client.datagrams({})).rejects.toThrow(refused)
    await expect(client.upgrade('/flows', {}, 'putnext-flows')).rejects.toThrow(refused)
    await expect(client.openStream({ accept: 1 })).rejects.toThrow(refused)
    // Even a signed request opens no inspector, whose commands would have no signature.
    expect((await alice('node inspect n1 --port 0')).stderr).toContain('opens no inspector')
  })

  it("has the signature of a call that a user's program makes through the node", async () => {
    await start('program', ', requireSigned: true')
    const home = mkdtempSync(join(folder, 'ticket'))
    writeFileSync(join(home, 'ticket.pem'), aliceTicket.key + aliceTicket.chain)
    const client = new ControlClient(join(folder, 'n1.sock'), 60_000, { PUTNEXT_TICKET_DIR: home })
    const { program, version, procedure, argument } = storeV1Procedures.revoke
    const args = Buffer.from(new XdrBytes().encode(argument, 1n)).toString('base64')
    await Array.fromAsync(client.rpc({ address: '127.0.0.1', port: 7379, program, version, procedure, args }))
    await shown('program', 'person:alice (signed)  store.revoke')
    await expectIntact('program')
  })

  it('has the signature of a command that names an address', async () => {
    const port = await freePort()
    await start('remote', '', '', `, kernel: true, port: ${port}`)
    expect(await alice(`kv put 127.0.0.1:${port} a ${SECRET}`)).toMatchObject({ code: 0 })
    await shown('remote', 'person:alice (signed)  store.write writes=[{"put":"a","bytes":7}]\n')
    await expectIntact('remote')
    writeFileSync(join(folder, 'alice.crl'), authority.revoke(aliceTicket))
    expect((await local('audit verify @remote --root @root.crt --revoked @alice.crl')).stdout).toMatch(
      /revoked.*: 1/,
    )
  })

  it('makes no change that a full disk keeps it from recording', async () => {
    await start('full')
    await local('kv put n1 a 1')
    const full = vi
      .spyOn(AuditFiles.prototype, 'append')
      .mockRejectedValue(new StackError('ERR_DISK_FULL', 'the disk is full'))
    onTestFinished(() => full.mockRestore())
    expect((await local('kv put n1 a 2')).stderr).toContain(
      'the audit log cannot be written: the disk is full',
    )
    // Now the entry of the control port fits, and that of the store does not.
    full.mockResolvedValueOnce()
    expect((await local('kv put n1 a 3')).stderr).toContain('disk')
    expect((await local('kv get n1 a')).stdout.trim()).toBe('1')
  })

  const lacks = spawnSync('etcdctl', ['version']).error === undefined ? '' : 'no etcdctl'
  it.skipIf(lacks !== '')(
    titleWithSkipReason('vouches for the certificate or the password of etcdctl', lacks),
    async () => {
      const port = await freePort()
      await start('etcd', '', `, etcd: {kernel: true, port: ${port}}`)
      const { certificate, key } = authority.files(folder, 'person:carol', { groups: ['root'] })
      const etcdctl = (line: string) =>
        promisify(execFile)('etcdctl', [
          ...`--endpoints https://127.0.0.1:${port} --dial-timeout=60s --command-timeout=60s`.split(' '),
          ...['--cacert', files.root, '--cert', certificate, '--key', key, ...line.split(' ')],
        ])
      await etcdctl(`put a ${SECRET}`)
      await shown('etcd', 'person:carol (tls)  etcd.write writes=[{"put":"a","bytes":7}]')
      for (const name of ['root', 'carol'])
        await local(`user add n1 ${name} --group root`, { stdin: `${SECRET}\n` })
      await etcdctl('auth enable')
      await etcdctl(`--user root:${SECRET} del a`)
      await shown('etcd', 'etcd.Authenticate name="root"')
      await shown('etcd', 'person:root (password)  etcd.write writes=[{"remove":"a"}]')
      await expectIntact('etcd')
    },
  )
})
