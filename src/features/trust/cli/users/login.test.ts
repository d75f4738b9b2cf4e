// @module-tag long
/** A person logs in at a real node, and uses the ticket with our commands, curl and etcdctl. */
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runLine, type Said } from '../../../../../test/support/cli/run-line.ts'
import { freePort } from '../../../../../test/support/free-port.ts'
import { TestAuthority } from '../../../../../test/support/trust.ts'
import { until } from '../../../../../test/support/until.ts'
import { parseCertificates } from '../../../../distributed/trust/certificates/certificate.ts'
import { certifiedKeyOf } from '../../../../distributed/trust/certificates/issue.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../../entry/node.ts'
import { toPem } from '../../../../stack/base/text/pem.ts'
import { missingProgram, titleWithSkipReason } from '../../../../stack/host/testing/requirements.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-login-'))
const ca = new TestAuthority()
const root = ca.root.chain[0]!.fingerprint
const stop = new AbortController()
let ended: Promise<Said>
let [authority, store, etcd] = ['', '', '']

/** Runs a command as the owner of a home folder. */
const as = (person: string, line: string, stdin = '', signal = new AbortController().signal): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PUTNEXT_STATE_DIR: directory, HOME: join(directory, person), USER: person },
    ...{ stdin, signal },
  })
const fileOf = (person: string, name = 'ticket.pem'): string =>
  join(directory, person, '.config/putnext', name)
const refused = (text: string) => ({ code: 77, stderr: expect.stringContaining(text) })

beforeAll(async () => {
  const ports = [await freePort(), await freePort(), await freePort()]
  ;[authority, store, etcd] = ports.map(port => `127.0.0.1:${port}`) as [string, string, string]
  const { chain: certificate, key } = certifiedKeyOf(ca.authority)
  const services = {
    authority: { directory: 'ca', certificate, key, kernel: true, port: ports[0] },
    store: { directory: 'data', kernel: true, port: ports[1] },
    etcd: { kernel: true, port: ports[2] },
  }
  const trust = ca.config('n1', { names: ['127.0.0.1'] })
  const file = join(directory, 'n1.yaml')
  writeFileSync(file, JSON.stringify({ version: 1, name: 'n1', arena: { size: '16MiB' }, trust, services }))
  ended = as('operator', `node run ${file}`, '', stop.signal)
  const onNode = (line: string) => as('operator', `${line} --port ${ports[1]}`, 'secret\n')
  await until(async () => (await onNode('user list n1')).code === 0)
  await onNode('user add n1 alice --group root')
  await onNode('user add n1 bob --group shop')
  await onNode('group allow n1 shop stock/ --write')
})
afterAll(async () => {
  stop.abort()
  await ended
  rmSync(directory, { recursive: true })
})

it('a login needs the right root and the right password, and keeps the key secret', async () => {
  expect(await as('bob', 'whoami')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('not logged in'),
  })
  expect(await as('bob', `kv get ${store} k`)).toMatchObject(refused('putnext login'))
  expect((await as('bob', `login ${authority}`)).stderr).toContain('--root is missing')
  expect(await as('bob', `login ${authority} --root ${'0'.repeat(64)}`)).toMatchObject(refused('fingerprint'))
  const login = `login ${authority} --root ${root}`
  expect(await as('bob', login, 'wrong\n')).toMatchObject(refused('wrong name or password'))
  expect((await as('bob', login, 'secret\n')).stdout).toMatch(/^logged in as bob until .*; groups: shop\n$/)
  expect(statSync(fileOf('bob')).mode & 0o777).toBe(0o600)
  expect((await as('alice', `login ${authority} --root ${fileOf('bob', 'root.crt')}`, 'secret')).code).toBe(0)
})

it('the store sees the person: only administrators manage users, and permissions apply to keys', async () => {
  expect((await as('alice', `kv put ${store} motto hello`)).code).toBe(0)
  expect(await as('bob', `user groups ${store} bob --add root`)).toMatchObject(refused('group root'))
  expect((await as('alice', `user enforce ${store} off`)).stderr).toContain('always apply')
  expect((await as('bob', `kv put ${store} stock/a 1`)).code).toBe(0)
  expect((await as('bob', `kv list ${store} stock/`)).stdout).toBe('stock/a = 1\n')
  for (const line of ['get STORE motto', 'list STORE', 'watch STORE motto', 'remove STORE motto'])
    expect(await as('bob', `kv ${line.replace('STORE', store)}`), line).toMatchObject(
      refused('permission denied'),
    )
  const [address, port] = store.split(':')
  expect((await as('bob', `rpc ping ${address} 544239105 1 --port ${port} --kernel`)).code).toBe(0)
})

it("a person's commands refuse a store that has only a host's certificate", async () => {
  const port = await freePort()
  const config = checkNodeConfig({
    ...{ version: 1, name: 'n2', arena: { size: '8MiB' }, control: false },
    trust: ca.config('host:www.example', { names: ['127.0.0.1'] }),
    services: { store: { directory: 'other', kernel: true, port } },
  })
  const node = await Node.start(config, { directory })
  const messages = await as('bob', `kv get 127.0.0.1:${port} k`).finally(() => node.close())
  expect(messages).toMatchObject(refused('is not a node'))
  expect(messages.stderr).toContain("give the store a node's certificate")
})

it("a person's commands refuse a store without TLS", async () => {
  const port = await freePort()
  const config = checkNodeConfig({
    ...{ version: 1, name: 'n3', arena: { size: '8MiB' }, control: false },
    services: { store: { directory: 'plain', kernel: true, port } },
  })
  const node = await Node.start(config, { directory })
  const messages = await as('bob', `kv get 127.0.0.1:${port} k`).finally(() => node.close())
  expect(messages).toMatchObject(refused(`port ${port}: the server cannot be reached: the server at`))
  expect(messages.stderr).toContain('commands use only TLS')
})

const noClients = missingProgram('etcdctl', 'curl')

it.skipIf(noClients !== '')(
  titleWithSkipReason('the lines of whoami work in curl and etcdctl', noClients),
  async () => {
    const [curl, etcdctl] = (await as('bob', 'whoami')).stdout.trimEnd().split('\n').slice(-2) as [
      string,
      string,
    ]
    const shell = async (line: string) =>
      (await promisify(execFile)('sh', ['-c', `${line} 2>&1; true`])).stdout
    const get = (key: string) =>
      shell(
        etcdctl
          .replace('ADDRESS:2379', etcd)
          .replace('KEY', `${key} --dial-timeout=30s --command-timeout=30s`),
      )
    expect(await get('stock/a')).toBe('stock/a\n1\n')
    expect(await get('motto')).toContain('etcdserver: permission denied')
    const { stdout } = await as('alice', 'whoami')
    const asAlice = stdout.trimEnd().split('\n').at(-1)!.replace('ADDRESS:2379', etcd)
    const manage = (words: string) =>
      shell(asAlice.replace('get KEY', `${words} --dial-timeout=30s --command-timeout=30s`))
    await as('alice', `user add ${store} root --group root --no-password`)
    expect(await manage('auth enable')).toContain('Authentication Enabled')
    expect(await get('motto --user alice:secret')).toBe('motto\nhello\n')
    const range = `${etcd}/v3/kv/range -s --noproxy '*' -d '{"key": "${btoa('stock/a')}"}'`
    expect(await shell(curl.replace('ADDRESS:PORT/', range))).toContain(`"value":"${btoa('1')}"`)
  },
)

it('each kind of bad ticket has its own message', async () => {
  cpSync(join(directory, 'bob'), join(directory, 'eve'), { recursive: true })
  const [key, chain] = readFileSync(fileOf('bob'), 'utf8').split(/(?<=END PRIVATE KEY-----\n)/) as [
    string,
    string,
  ]
  const [own, above] = parseCertificates(chain).map(({ der }) => Buffer.from(der)) as [Buffer, Buffer]
  own.write('root', own.indexOf('shop'))
  const expired = ca.issue('person:bob', { nowMs: Date.now() - 2 * 86_400_000 })
  const other = new TestAuthority(Date.now, 'other')
  const foreign = other.issue('person:bob')
  for (const [content, message] of [
    [expired.key + expired.chain, 'the ticket of "bob" expired'],
    [foreign.key + foreign.chain, 'is from a foreign CA'],
    [key + toPem('CERTIFICATE', own) + toPem('CERTIFICATE', above), 'was altered'],
    [chain, 'has no private key'],
    [foreign.key + chain, 'belongs to another key'],
    [key + chain.slice(0, 200), 'is cut off'],
  ] as const) {
    writeFileSync(fileOf('eve'), content)
    expect(await as('eve', `kv get ${store} stock/a`)).toMatchObject(refused(message))
  }
  // A ticket that is consistent in itself is refused by the server.
  writeFileSync(fileOf('eve'), foreign.key + foreign.chain)
  writeFileSync(fileOf('eve', 'root.crt'), other.roots + ca.roots)
  expect(await as('eve', `kv get ${store} stock/a`)).toMatchObject(refused('root'))
})

it('a logout also ends copies of the ticket, and a person can change the password', async () => {
  cpSync(join(directory, 'bob'), join(directory, 'eve'), { recursive: true })
  expect((await as('bob', 'logout')).stdout).toContain('deleted and revoked')
  expect(await as('eve', 'whoami')).toMatchObject(refused('revoked'))
  expect(await as('eve', `kv get ${store} stock/a`)).toMatchObject(refused('revoked'))
  expect((await as('eve', `kv get ${store} stock/a`)).stderr).toContain('log in again')
  expect(await as('eve', 'logout')).toMatchObject({
    stdout: expect.stringContaining('revoked already'),
    stderr: '',
  })
  expect((await as('bob', 'login --new-password', 'secret\nbetter\n')).code).toBe(0)
  expect((await as('bob', 'login --lifetime 1h', 'better\n')).code).toBe(0)
  expect((await as('bob', 'whoami')).stdout).toMatch(/\(0 h 5\d min left\)/)
})
