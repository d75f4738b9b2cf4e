/** The servers that a person's commands refuse: one without the name that was called, and a revoked one. */
import dns from 'node:dns/promises'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { syncBuiltinESMExports } from 'node:module'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { certificatesPem } from '../../src/distributed/trust/certificates/certificate.ts'
import { certifiedKeyOf, DAY_MS } from '../../src/distributed/trust/certificates/issue.ts'
import { makeRevocationList } from '../../src/distributed/trust/certificates/revocation-list.ts'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { toPem } from '../../src/stack/base/text/pem.ts'
import { runLine, type Said } from '../support/cli/run-line.ts'
import { freePort } from '../support/free-port.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-ticket-'))
const at = (...names: string[]): string => join(directory, ...names)
const ca = new TestAuthority()
const shop = ca.config('n2', { names: ['shop.example', '127.0.0.1'] })
const ports = { authority: 0, users: 0, store: 0, nfs: 0, console: 0 }
let authority: Node
let server: Node

const as = (person: string, line: string, options: Parameters<typeof runLine>[2] = {}): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PUTNEXT_STATE_DIR: directory, PUTNEXT_TICKET_DIR: at(person), USER: 'bob' },
    ...options,
  })
const login = (person: string, port: number): Promise<Said> =>
  as(person, `login 127.0.0.1:${port} --root ${at('root.crt')}`, { stdin: 'secret\n' })
const refused = (text: string) => ({ code: 77, stderr: expect.stringContaining(text) })

const LINES: Record<string, (host: string) => string> = {
  kv: host => `kv list ${host}:${ports.store}`,
  rpc: host => `rpc ping ${host} 544239105 1 --port ${ports.store} --kernel`,
  fs: host => `fs ls nfs://${host}:${ports.nfs}/data`,
  console: host => `console ${host}:${ports.console} -- true`,
}

const start = (name: string, trust: object, services: object): Promise<Node> =>
  Node.start(
    checkNodeConfig({
      version: 1,
      name,
      arena: { size: '16MiB' },
      control: false,
      trust,
      services,
    }),
    { directory },
  )

/** A server with the certificate of n2 that poses as the authority. @returns its port, and the paths asked for */
async function impostor(listMs: number): Promise<{ port: number; asked: string[] }> {
  const list = toPem('X509 CRL', makeRevocationList(ca.authority, [], { nowMs: listMs }))
  const asked: string[] = []
  const posing = createServer({ cert: shop.certificate, key: shop.key }, ({ url }, response) => {
    asked.push(url!)
    response.end(list + certificatesPem(ca.authority.chain))
  })
  onTestFinished(() => void posing.close())
  await new Promise<void>(resolve => posing.listen(0, '127.0.0.1', resolve))
  return { port: (posing.address() as AddressInfo).port, asked }
}

beforeAll(async () => {
  // Every name leads to this machine.
  vi.spyOn(dns, 'lookup').mockResolvedValue([{ address: '127.0.0.1', family: 4 }] as never)
  syncBuiltinESMExports()
  for (const name of Object.keys(ports)) Object.assign(ports, { [name]: await freePort() })
  const { chain: certificate, key } = certifiedKeyOf(ca.authority)
  authority = await start('n1', ca.config('n1', { names: ['127.0.0.1'] }), {
    authority: { directory: 'ca', certificate, key, refresh: '1s', kernel: true, port: ports.authority },
    store: { directory: 'users', kernel: true, port: ports.users },
  })
  mkdirSync(at('files'))
  server = await start(
    'n2',
    { ...shop, allow: { console: ['person:bob'] } },
    {
      store: { directory: 'data', kernel: true, port: ports.store },
      nfs: { exports: { data: { directory: 'files' } }, kernel: true, port: ports.nfs },
      console: { shell: ['sh'], kernel: true, port: ports.console },
    },
  )
  const { key: own, chain } = ca.issue('person:admin', { groups: ['root'] })
  mkdirSync(at('admin'))
  writeFileSync(at('admin/ticket.pem'), own + chain, { mode: 0o600 })
  for (const file of ['root.crt', 'admin/root.crt']) writeFileSync(at(file), ca.roots)
  await as('admin', `user add 127.0.0.1:${ports.users} bob --group root`, { stdin: 'secret\n' })
  await as('admin', `user add 127.0.0.1:${ports.store} bob --no-password --group root`)
  expect(await login('bob', ports.authority)).toMatchObject({ code: 0 })
})
afterAll(async () => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
  await Promise.all([authority.close(), server.close()])
  rmSync(directory, { recursive: true, maxRetries: 3 })
})

it.each(Object.keys(LINES))('%s checks the name that was called', async command => {
  expect(await as('bob', LINES[command]!('shop.example'))).toMatchObject({ code: 0, stderr: '' })
  const { code, stdout, stderr } = await as('bob', LINES[command]!('payroll.example'))
  expect(code).not.toBe(0)
  expect(stdout + stderr).toContain('not valid for payroll.example')
})

it('a first login sends no password to a server whose revocation list is out of date', async () => {
  const { port, asked } = await impostor(Date.now() - 2 * DAY_MS)
  expect(await login('new', port)).toMatchObject(refused('out of date'))
  expect(asked).toEqual(['/crl.pem'])
})

it('a revocation ends running commands, and a login with an earlier list learns of it', async () => {
  const posing = await impostor(Date.now())
  cpSync(at('bob'), at('earlier'), { recursive: true })
  let shown = ''
  const onOutput = (text: string): void => void (shown = text)
  const shell = as('bob', `console 127.0.0.1:${ports.console}`, {
    stdin: 'echo ready; sleep 600\n',
    onOutput,
  })
  const watch = as('bob', `kv watch 127.0.0.1:${ports.store} k`)
  await until(() => shown.includes('ready'))
  await authority.authority!.revoke(shop.certificate, 'key-compromise', 'the test')
  expect(await shell).toMatchObject(refused('was revoked'))
  expect((await watch).code).not.toBe(0)
  expect(await login('earlier', posing.port)).toMatchObject(refused('was revoked'))
  expect(posing.asked).toEqual([])
})

it('without the authority, the kept list stays in force, and other servers are still called', async () => {
  await as('bob', 'whoami')
  cpSync(at('bob'), at('alone'), { recursive: true })
  const last = JSON.parse(readFileSync(at('alone/login.json'), 'utf8'))
  const away = { ...last, authority: `127.0.0.1:${await freePort()}` }
  writeFileSync(at('alone/login.json'), JSON.stringify(away))
  rmSync(at('alone/fetched.json'))
  for (const line of Object.values(LINES)) {
    const { code, stdout, stderr } = await as('alone', line('127.0.0.1'))
    expect([code === 0, stdout + stderr]).toEqual([false, expect.stringContaining('was revoked')])
  }
  expect(await as('alone', `kv list 127.0.0.1:${ports.users}`)).toMatchObject({ code: 0, stderr: '' })
  writeFileSync(at('alone/revoked.pem'), 'damaged')
  expect(await as('alone', LINES['console']!('127.0.0.1'))).toMatchObject(refused('list cannot be used'))
})
