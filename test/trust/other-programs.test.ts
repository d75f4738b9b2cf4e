/** A node with `trust` on the kernel's sockets, against curl, etcdctl, kdig, dig and etcd; and its commands. */
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import { enableTrust } from '../../src/distributed/trust/tls/enable.ts'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { connectEtcd } from '../../src/features/store/service/etcd-client/connect.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { kernelHost } from '../../src/stack/kernel/host.ts'
import { runLine, type Said } from '../support/cli/run-line.ts'
import { Etcd } from '../support/etcd.ts'
import { freePort } from '../support/free-port.ts'
import { TestAuthority, type TestTrust } from '../support/trust.ts'
import { until } from '../support/until.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-trust-'))
const ca = new TestAuthority()
const LOCAL = { names: ['127.0.0.1'] }
const alice = ca.files(directory, 'person:alice', { groups: ['staff', 'root'] })
const bob = ca.files(directory, 'person:bob')
const ports = { files: 0, etcd: 0, dns: 0, plainDns: 0, nfs: 0 }
const stop = new AbortController()
const running: Promise<Said>[] = []

const putnext = (line: string, signal?: AbortSignal): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PUTNEXT_STATE_DIR: directory },
    ...(signal && { signal }),
  })

const run = (program: string, ...words: string[]): Promise<string> =>
  new Promise(resolve =>
    execFile(program, words, { env: { PATH: process.env['PATH'] } }, (error, out, problems) =>
      resolve(error === null ? out : `failed: ${out}${problems}`),
    ),
  )

const filesOf = ({ root, certificate, key }: TestTrust) => [
  '--cacert',
  root,
  '--cert',
  certificate,
  '--key',
  key,
]

function withProgram(program: string, title: string, test: () => Promise<void>): void {
  const reason = findProgram([program]) === null ? `no ${program}` : ''
  it.skipIf(reason !== '')(titleWithSkipReason(title, reason), test)
}

async function start(name: string, config: object): Promise<void> {
  const file = join(directory, `${name}.yaml`)
  writeFileSync(file, JSON.stringify({ version: 1, name, arena: { size: '16MiB' }, ...config }))
  running.push(putnext(`node run ${file}`, stop.signal))
  const ready = until(async () => (await putnext(`node status ${name}`)).code === 0)
  await Promise.race([ready, running.at(-1)!.then(({ stderr }) => Promise.reject(new Error(stderr)))])
}

beforeAll(async () => {
  for (const name of Object.keys(ports) as (keyof typeof ports)[]) ports[name] = await freePort()
  mkdirSync(join(directory, 'www'))
  writeFileSync(join(directory, 'www/page'), 'putnext '.repeat(100_000))
  writeFileSync(
    join(directory, 'whoami.mjs'),
    `import http from 'node:http'
    import { createServer, peerOf, serve } from '${new URL('../../src/stack/socket/net/net.ts', import.meta.url)}'
    export default { start(_, { host }) {
      const server = http.createServer((request, response) => response.end(JSON.stringify(peerOf(request.socket))))
      serve(server, createServer(host)).listen(8080)
      return { close: () => void server.close() }
    } }`,
  )
  const staff = ['group:staff']
  await start('n1', {
    hosts: { web: ['10.0.0.7'] },
    trust: {
      ...ca.files(directory, 'n1', LOCAL),
      allow: { files: [...staff, 'node:*'], etcd: staff, dns: staff, whoami: ['node:n1'] },
    },
    services: {
      files: { kernel: true, port: ports.files, directory: 'www' },
      store: { directory: 'data' },
      etcd: { kernel: true, port: ports.etcd },
      dns: { kernel: true, port: ports.plainDns, tlsPort: ports.dns },
      nfs: { exports: { www: { directory: 'www', squash: 'none' } } },
      own: { whoami: './whoami.mjs' },
    },
  })
})

afterAll(async () => {
  stop.abort()
  const codes = (await Promise.all(running)).map(({ code }) => code)
  rmSync(directory, { recursive: true })
  expect(new Set(codes)).toEqual(new Set([0]))
})

describe('clients of others', () => {
  withProgram(
    'curl',
    'curl gets files with a certificate that the rule admits, and otherwise the reason',
    async () => {
      const url = `https://127.0.0.1:${ports.files}/page`
      expect(await run('curl', '-sS', ...filesOf(alice), url)).toHaveLength(800_000)
      expect(await run('curl', '-sS', '-w', '%{http_code}', ...filesOf(bob), url)).toMatch(
        /add person:bob.*trust.allow.files.*\n403$/,
      )
      expect(await run('curl', '-sS', '--cacert', alice.root, url)).toMatch(/^failed: .*certificate required/)
      expect(await run('curl', '-sS', url.replace('https', 'http'))).toMatch(/^failed: /)
    },
  )

  withProgram('curl', "curl uses etcd's JSON gateway and status pages", async () => {
    const curl = (who: TestTrust, path: string, ...more: string[]) =>
      run('curl', '-sS', ...filesOf(who), ...more, `https://127.0.0.1:${ports.etcd}${path}`)
    expect(await curl(alice, '/v3/kv/put', '-d', '{"key":"YQ==","value":"Yg=="}')).toContain('"revision"')
    expect(await curl(alice, '/health')).toContain('"health":"true"')
    expect(JSON.parse(await curl(bob, '/metrics'))).toMatchObject({ code: 7 })
  })

  withProgram('etcdctl', 'etcdctl --cacert --cert --key', async () => {
    const etcdctl = (who: TestTrust, ...words: string[]) =>
      run(
        'etcdctl',
        '--command-timeout=60s',
        '--dial-timeout=60s',
        `--endpoints=https://127.0.0.1:${ports.etcd}`,
        ...filesOf(who),
        ...words,
      )
    expect(await etcdctl(alice, 'put', 'k', 'v')).toBe('OK\n')
    expect(await etcdctl(alice, 'get', 'k')).toBe('k\nv\n')
    expect(await etcdctl(alice, 'member', 'list')).toContain(`https://127.0.0.1:${ports.etcd}`)
    expect(await etcdctl(bob, 'get', 'k')).toMatch(/^failed: .*does not admit the person bob/s)
  })

  for (const program of ['kdig', 'dig'])
    withProgram(program, `RFC 7858: ${program} +tls`, async () => {
      const ask = ({ root, certificate, key }: TestTrust) =>
        run(
          program,
          '@127.0.0.1',
          '-p',
          String(ports.dns),
          '+tls',
          `+tls-ca=${root}`,
          '+tls-hostname=n1',
          `+tls-certfile=${certificate}`,
          `+tls-keyfile=${key}`,
          '+short',
          '+retry=0',
          '+timeout=60',
          'web.lan',
        )
      expect(await ask(alice)).toBe('10.0.0.7\n')
      expect(await ask(bob)).not.toContain('10.0.0.7')
    })
})

withProgram(
  'etcd',
  'the client of etcd shows its certificate to a real one, and checks that of etcd',
  async () => {
    const etcd = await Etcd.start({ tls: ca.files(directory, 'host:etcd', LOCAL) })
    onTestFinished(() => etcd.end())
    await using host = kernelHost({})
    enableTrust(host.runtime, ca.credentials('n2'))
    const store = await connectEtcd(host, etcd.url)
    await store.put('k', 'v')
    expect(new TextDecoder().decode((await store.get('k'))?.value)).toBe('v')
    await store.close()
    await using stranger = kernelHost({})
    enableTrust(stranger.runtime, new TestAuthority(Date.now, 'other').credentials('n2'))
    await expect(
      GrpcClient.connect(stranger, { address: '127.0.0.1', port: etcd.port }).then(client =>
        client.call(kvMethods.range, { key: 'k' }),
      ),
    ).rejects.toThrow(/root/)
  },
)

describe('commands through the node', () => {
  it("a user's node:http server is sealed, and its handler gets the caller", async () => {
    const { stdout, stderr } = await putnext('curl n1 --trust https://127.0.0.1:8080/')
    expect(stderr).toBe('')
    expect(JSON.parse(stdout)).toMatchObject({ kind: 'node', name: 'n1' })
    expect((await putnext('curl n1 -s http://127.0.0.1:8080/')).code).not.toBe(0)
  })

  it('kv and fs', async () => {
    expect(await putnext('kv put n1 a b')).toMatchObject({ code: 0 })
    expect((await putnext('kv get n1 a')).stdout).toContain('b')
    const { stdout, stderr } = await putnext('fs cat --node n1 nfs://127.0.0.1:2049/www/page')
    expect(stderr).toBe('')
    expect(stdout === readFileSync(join(directory, 'www/page'), 'utf8')).toBe(true)
  })

  it('doctor says what is open to whom, and which certificate ends soon', async () => {
    const store = { directory: 'open', kernel: true, port: await freePort() }
    await start('n2', { services: { echo: true, store } })
    const nowMs = Date.now() - 9 * 3_600_000
    await start('n3', { trust: ca.files(directory, 'n3', { nowMs, lifetimeMs: 10 * 3_600_000 }) })
    const { stdout } = await putnext('doctor')
    expect(stdout).toMatch(/^n2: mTLS \("trust"\) is off\n {2}echo +7\/udp +open to anyone/m)
    expect(stdout).toMatch(/^ {2}etcd +\d+\/tcp on the kernel's 127.0.0.1 +TLS, for group:staff$/m)
    expect(stdout).toMatch(/^ {2}whoami +8080\/tcp +TLS, for node:n1$/m)
    expect(stdout).toMatch(/^ {2}nfs +2049\/udp +closed/m)
    expect(stdout.match(/^warning .*/gm)).toEqual([
      expect.stringMatching(/n3: the certificate of .*n3.* expires in \d+ min/),
    ])
    expect(JSON.parse((await putnext('doctor --json')).stdout).result.nodes).toMatchObject([
      { node: 'n1', trust: true },
      {
        node: 'n2',
        trust: false,
        ports: [
          { service: 'echo', protocol: 'udp', state: 'open', callers: ['anyone'] },
          { service: 'echo', protocol: 'tcp' },
          { service: 'store', kernel: null, state: 'open' },
          { service: 'store', kernel: '127.0.0.1' },
          { service: 'store', protocol: 'udp', kernel: null },
          { service: 'store', protocol: 'udp', kernel: '127.0.0.1' },
        ],
      },
      {
        node: 'n3',
        certificates: [{ role: 'own', isNearEnd: true }, { role: 'authority' }, { role: 'root' }],
      },
    ])
  })
})
