/** The words and exit codes of commands when `trust` refuses something, on real nodes in this process. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { nodeLines, queryNodes } from '../../src/features/trust/cli/open-ports.ts'
import { runLine, type Said } from '../support/cli/run-line.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-refusals-'))
const env = { PUTNEXT_STATE_DIR: directory }
const stop = new AbortController()
let ended: Promise<Said>

const LAB = `version: 1
name: t
mode: inproc
trust: { allow: { store: [group:staff] } }
nodes:
  a: { services: { store: { directory: data } } }
  b: {}
  c: { trust: { lifetime: 2s } }
links: [a -- b, b -- c]
`

const run = (line: string, signal = new AbortController().signal): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, { env, signal })
const doctor = async (): Promise<string> => nodeLines(await queryNodes(env), String).join('\n')

beforeAll(async () => {
  vi.stubEnv('PUTNEXT_STATE_DIR', directory)
  writeFileSync(join(directory, 'lab.yaml'), LAB)
  ended = run(`lab up ${join(directory, 'lab.yaml')}`, stop.signal)
  await until(async () => (await run('kv put t/a k v')).code === 0, 'a node is admitted to its own store')
})
afterAll(async () => {
  stop.abort()
  await ended
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true })
})

it.each(['kv get ADDRESS k', 'kv watch ADDRESS k', 'lease list ADDRESS', 'user list ADDRESS'])(
  '%s gives the reason and the remedy to a node that is refused',
  async line => {
    expect(await run(`${line.replace('ADDRESS', '10.77.1.2')} --node t/b`)).toMatchObject({
      code: 77,
      stderr: expect.stringMatching(
        /^putnext: the service store does not admit the node b\n.*add node:b.*trust.allow.store/,
      ),
    })
  },
)

it('permissions need no switch, and doctor names the ways around a rule', async () => {
  expect((await run('group allow t/a shop stock/')).stderr).not.toContain('enforce')
  expect((await run('user enforce t/a off')).stderr).toContain('permissions on keys always apply')
  const text = await doctor()
  const withJobs = (await queryNodes(env)).map(one =>
    'error' in one
      ? one
      : {
          ...one,
          ports: one.ports.flatMap(port => [port, { ...port, service: 'jobs', callers: ['person:*'] }]),
        },
  )
  expect(nodeLines(withJobs, String).join()).toContain('leaves out person:*, whose jobs')
  const withCentre = withJobs.map(one =>
    'error' in one
      ? one
      : { ...one, ports: one.ports.flatMap(port => [port, { ...port, service: 'centre' }]) },
  )
  expect(nodeLines(withCentre, String).join()).toContain("can change the centre's records, through a job")
  expect(text).not.toContain("the centre's records")
  expect(text).toContain('each service also admits the node itself')
})

it('a node says that its certificate has expired', async () => {
  const status = async () => (await run('node status t/c --events')).stdout
  await until(async () => /trust.invalid: .* expired/.test(await status()), 'the expiry is logged')
  expect(await status()).toMatch(/warning: the certificate of "c" expired/)
  expect(await doctor()).toMatch(/t\/c: the certificate of "c" expired \d+ min ago/)
})

it('a node says that its certificate is revoked', async () => {
  const ca = new TestAuthority()
  const trust = ca.config('n2')
  writeFileSync(join(directory, 'list'), ca.revoke({ chain: trust.certificate }))
  const file = join(directory, 'n2.yaml')
  const config = { version: 1, name: 'n2', arena: { size: '8MiB' }, trust: { ...trust, revoked: 'list' } }
  writeFileSync(file, JSON.stringify(config))
  const own = new AbortController()
  const running = run(`node run ${file}`, own.signal)
  await until(async () => (await run('node status n2')).code === 0, 'the node runs')
  const [status, text] = [(await run('node status n2 --events')).stdout, await doctor()]
  own.abort()
  await running
  expect(status).toMatch(/warning: .* was revoked .*putnext node join.*trust.invalid: .* was revoked/s)
  expect(text).toMatch(/n2: the certificate of "n2" .* was revoked/)
})

it.each([
  ['files', (port: number) => ({ directory: '.', port })],
  ['echo', (port: number) => ({ tcp: port })],
  ['store', (port: number) => ({ directory: 'busy', port })],
])('%s with kernel: true says that another process has the port of the machine', async (name, options) => {
  const holder = createServer().listen(0, '127.0.0.1')
  await new Promise(listening => holder.once('listening', listening))
  const { port } = holder.address() as AddressInfo
  const services = { [name]: { ...options(port), kernel: true } }
  const config = checkNodeConfig({
    version: 1,
    name: 'busy',
    arena: { size: '8MiB' },
    control: false,
    services,
  })
  await expect(Node.start(config, { directory }).finally(() => holder.close())).rejects.toMatchObject({
    message: expect.stringContaining(`TCP port ${port} of this machine is in use`),
    hint: expect.stringContaining(`ss -lnpt sport = :${port}`),
  })
})
