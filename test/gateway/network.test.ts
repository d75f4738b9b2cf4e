/** `startNetwork`: its programs, each answer of `connect`, and mocks as curl, Python and Node see them. */
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import http2 from 'node:http2'
import https from 'node:https'
import net from 'node:net'
import type { TLSSocket } from 'node:tls'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import {
  type ConnectFunction,
  type GuestNetwork,
  type NamedFlow,
  startNetwork,
} from '../../src/entry/gateway.ts'
import { makeMockIssuer } from '../../src/features/trust/mock-issuer.ts'
import { controlSocketPath } from '../../src/node/base/state-dir.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { ROOT } from '../project/tree.ts'
import { currentExamples } from '../support/entry-points.ts'
import { describeOutside, SERVER } from '../support/gateway/outside.ts'

/** curl's exit code if it cannot connect. */
const REFUSED = 7
const env = { PATH: process.env['PATH'] }
const version = (request: { httpVersion: string }, response: { end(text: string): unknown }): unknown =>
  response.end(request.httpVersion)
const python = (code: string): [string, string[]] => ['python3', ['-c', code]]
const READ = `import socket; print(socket.create_connection(('${SERVER.name}', 17)).makefile().read(), end='')`

describeOutside('startNetwork', ['curl', 'python3'], outside => {
  const real = http.createServer((_, response) => response.end('real'))
  const greeter = net.createServer(socket => socket.end('aaa'))
  let network: GuestNetwork
  let connect: ConnectFunction
  let errors: string[]
  const curl = (...args: string[]) => network.run('curl', ['-q', '-sS', ...args], { env })

  beforeAll(async () => {
    await once(real.listen(80), 'listening')
    await once(greeter.listen(17), 'listening')
    const onError = (error: Error, { name }: NamedFlow) => errors.push(`${name}: ${error.message}`)
    network = await startNetwork({ name: 'mocked', connect: flow => connect(flow), onError })
  })
  beforeEach(() => {
    errors = []
  })
  afterAll(async () => {
    real.close()
    greeter.close()
    await network.close()
    expect((await network.node.close()).arenaWhole).toBe(true)
    expect(existsSync(controlSocketPath('mocked'))).toBe(false)
  })

  it('gives status, signal and bounded output', async () => {
    expect(await network.run('sh', ['-c', 'cat; echo no >&2; sleep 999 & exit 3'], { input: 'ü' })).toEqual({
      status: 3,
      signal: null,
      stdout: 'ü',
      stderr: 'no\n',
      timedOut: false,
      truncated: false,
    })
    const input = 'x'.repeat(1_000_000)
    expect((await network.run('cat', [], { input })).stdout.length).toBe(input.length)
    expect(await network.run('cat', [], { input, maxBuffer: 2 })).toMatchObject({
      status: 0,
      stdout: 'xx',
      truncated: true,
    })
    expect(await network.run('sleep', ['999'], { input, timeout: 1 })).toMatchObject({
      signal: 'SIGKILL',
      timedOut: true,
    })
    await expect(network.run('no-such-program')).rejects.toThrow('no-such-program')
  })

  it('refuses bad options', async () => {
    await expect(startNetwork({ alow: [] } as never)).rejects.toMatchObject({
      hint: expect.stringContaining('allow'),
    })
    await expect(startNetwork({ limits: { decideMs: 0 } })).rejects.toThrow('limits.decideMs')
    await expect(startNetwork({ allow: ['a.example:99999'] })).rejects.toThrow('99999')
    await expect(startNetwork({ name: 'mocked' })).rejects.toMatchObject({
      code: 'ERR_ADDR_IN_USE',
    })
    await expect(network.run('true', [], { shell: true } as never)).rejects.toThrow(
      'run has no option "shell"',
    )
  })

  it('passes, redirects and refuses, and lists the calls', async () => {
    connect = async ({ name }) =>
      name === 'moved.example' ? { redirect: '[::1]:80' } : name === 'no.example' ? 'refuse' : 'pass'
    const before = network.calls.length
    const result = await curl('-4', SERVER.name, SERVER.v4, 'moved.example:81', 'no.example')
    expect(result).toMatchObject({ stdout: 'realrealreal', status: REFUSED })
    expect(network.calls.slice(before)).toMatchObject([
      { protocol: 'tcp', name: SERVER.name, port: 80, action: 'pass' },
      { address: SERVER.v4, action: 'pass' },
      { name: 'moved.example', port: 81, action: 'pass' },
      { name: 'no.example', action: 'refuse' },
    ])
    expect(outside.dns.asked).not.toContain('no.example')
    expect(network.node.status().gateway?.['gateway-flows']).toMatchObject({ pass: 3, refuse: 1 })
  })

  it('leaves a dropped SYN unanswered while a later one passes', async () => {
    connect = ({ port }) => (port === 80 ? 'drop' : 'pass')
    const code = `import socket, select
s = socket.socket(); s.setblocking(False); s.connect_ex(('${SERVER.v4}', 80))
${READ}; print(select.select([], [s], [], 0)[1])`
    expect((await network.run(...python(code))).stdout).toBe('aaa[]\n')
  })

  it.each<[string, () => unknown]>([
    ['JSON', () => JSON.parse('{')],
    ['rejected', () => Promise.reject('rejected')],
    ['answered undefined', () => undefined],
    ["answered 'allow'", () => 'allow'],
    ['answered {}', () => ({})],
    ['redirect must be', () => ({ redirect: 'a.example:0' })],
    ['server must be', () => ({ server: version })],
    ['each of modules', () => ({ modules: [null] })],
    ['nowhere', () => ({ modules: ['nowhere'] })],
  ])('refuses and reports: %s', async (message, answer) => {
    connect = answer as ConnectFunction
    expect((await curl('-4', SERVER.name)).status).toBe(REFUSED)
    expect(errors).toEqual([expect.stringContaining(message)])
  })

  it('refuses after too long a wait, and warns', async () => {
    await using slow = await startNetwork({
      connect: () => new Promise(() => {}),
      limits: { decideMs: 1 },
    })
    const warned = once(process, 'warning')
    expect((await slow.run('curl', ['-q', SERVER.v4], { env })).status).toBe(REFUSED)
    expect((await warned)[0].message).toContain('no decision within 1 ms')
  })

  it('reports an exception of connect that comes after the timeout', async () => {
    const late: ((error: Error) => void)[] = []
    const messages: string[] = []
    await using slow = await startNetwork({
      connect: () => new Promise((_, reject) => late.push(reject)),
      onError: ({ message }) => messages.push(message),
      limits: { decideMs: 1 },
    })
    expect((await slow.run('curl', ['-q', SERVER.v4], { env })).status).toBe(REFUSED)
    late[0]!(new Error('too late'))
    await new Promise(resolve => setImmediate(resolve))
    expect(messages).toEqual([expect.stringContaining('no decision'), 'too late'])
  })

  it('reports a passed name that has no address', async () => {
    connect = () => 'pass'
    expect((await curl('-4', 'gone.example')).status).toBe(REFUSED)
    expect(errors).toEqual(['gone.example: the host cannot resolve gone.example'])
  })

  it('warns if its close gives up', async () => {
    const mock = http.createServer()
    await using cut = await startNetwork({ connect: () => mock })
    cut.spawn('curl', ['-q', SERVER.v4], { env })
    await once(mock, 'request')
    cut.impair('partition=true')
    const [[warning]] = await Promise.all([once(process, 'warning'), cut.close({ timeout: 1 })])
    expect(warning.code).toBe('gateway.undelivered')
  })

  it('lets an HTTPS mock reset its connection', async () => {
    const mock = https.createServer()
    mock.on('connection', (raw: net.Socket) => mock.once('request', () => raw.resetAndDestroy()))
    connect = () => mock
    expect((await curl('-4', 'https://api.example')).stderr).toContain('reset by peer')
  })

  it('pushes modules in their order, for the host and for a mock', async () => {
    const double = defineConnectionModule({
      name: 'double',
      open: () => null,
      down(bytes, send) {
        send(Buffer.from(Buffer.from(bytes).toString().replaceAll('a', 'aa')))
        return bytes.length
      },
    })
    const file = `${outside.folder}/next.mjs`
    writeFileSync(
      file,
      `import { M_DATA, putnext } from '${ROOT}/src/stack/checks/index.ts'
      export default { name: 'next', hiwat: 4096, lowat: 1024, open: () => null, close() {}, read: { put: putnext }, write: { put(q, mp) {
        if (mp.type === M_DATA) for (let at = mp.rptr; at < mp.wptr; at++) mp.dblk.bytes[at]++
        putnext(q, mp)
      } } }`,
    )
    connect = () => ({ modules: [double, file] })
    expect([(await network.run(...python(READ))).stdout, errors]).toEqual(['bbbbbb', []])
    connect = () => ({
      server: net.createServer(socket => socket.end('a')),
      modules: [{ module: 'next' }, double],
    })
    expect((await network.run(...python(READ))).stdout).toBe('b')
  })

  it.each<[string, net.Server, string[], string]>([
    ['http', http.createServer(version), ['http://api.example'], '1.1'],
    ['http behind TLS', http.createServer(version), ['-6', 'https://api.example'], '1.1'],
    [
      'https under two names',
      https.createServer(version),
      ['https://a.example:8443', 'https://b.example'],
      '1.11.1',
    ],
    ['https under an address', https.createServer(version), ['https://[2001:db8::9]'], '1.1'],
    ['http2', http2.createServer(version), ['--http2-prior-knowledge', 'api.example'], '2.0'],
    ['http2 behind TLS', http2.createServer(version), ['https://api.example'], '2.0'],
    ['secure http2', http2.createSecureServer({}, version), ['https://api.example'], '2.0'],
  ])('serves curl: %s', async (_, server, args, stdout) => {
    connect = () => server
    expect(await curl(...args)).toMatchObject({ stdout, stderr: '' })
  })

  it('carries a large body through HTTP/2 and TLS, both ways', async () => {
    connect = () => http2.createServer((request, response) => request.pipe(response))
    const input = Array.from({ length: 300_000 }, (_, i) => i).join()
    const { stdout } = await network.run('curl', ['-q', '--data-binary', '@-', 'https://api.example'], {
      env,
      input,
    })
    expect(stdout === input).toBe(true)
  })

  it('keeps the TLS settings of a mock', async () => {
    connect = () =>
      https.createServer({ maxVersion: 'TLSv1.2' }, ({ socket }, response) =>
        response.end((socket as TLSSocket).getProtocol()),
      )
    expect((await curl('https://api.example')).stdout).toBe('TLSv1.2')
  })

  it('resets and reports if a mock throws', async () => {
    connect = () => net.createServer(() => JSON.parse('{'))
    expect((await curl('-4', 'api.example')).status).not.toBe(0)
    expect(errors).toEqual([expect.stringMatching(/^api.example: .*JSON/)])
  })

  it('offers its root to curl, Python and Node, beside the roots that they had', async () => {
    const other = makeMockIssuer()
    const { key, chain } = other.issue('own.example')
    const own = https.createServer({ key, cert: chain }, version)
    connect = ({ name }) => (name === 'own.example' ? own : http.createServer(version))
    const file = `${outside.folder}/other.pem`
    writeFileSync(file, other.certificate)
    const urls = ['https://api.example', 'https://own.example']
    const list = JSON.stringify(urls)
    const clients: [string, string[]][] = [
      ['curl', ['-q', '-sS', ...urls]],
      python(
        `from urllib.request import urlopen\nfor u in ${list}: print(urlopen(u).read().decode(), end='')`,
      ),
      [process.execPath, ['-e', `for (const u of ${list}) https.get(u, r => r.pipe(process.stdout))`]],
    ]
    for (const client of clients)
      expect(
        await network.run(...client, { env: { ...env, SSL_CERT_FILE: file, NODE_EXTRA_CA_CERTS: file } }),
      ).toMatchObject({ stdout: '1.11.1', stderr: '' })
    expect((await curl(urls[1]!)).stderr).toContain('certificate')
  })

  it('delivers the data of an ended program before it closes, and removes its root', async () => {
    let bytes = 0
    const sink = net.createServer(socket => socket.on('data', chunk => (bytes += chunk.length)))
    const brief = await startNetwork({
      connect: () => sink,
      modules: [{ impair: { delay: '20ms' } }],
    })
    const { stdout: file } = await brief.run(
      ...python(`import socket, os
socket.create_connection(('${SERVER.v4}', 9)).sendall(bytes(300000)); print(os.environ['SSL_CERT_FILE'], end='')`),
    )
    expect(readFileSync(file, 'utf8')).toContain(brief.certificate)
    expect(readFileSync(file, 'utf8')).not.toContain('PRIVATE')
    await brief.close()
    expect([bytes, existsSync(file)]).toEqual([300_000, false])
    await expect(brief.run('true')).rejects.toThrow('closed')
  })

  it.each(['a process', 'a thread'])(
    'runs its example as an ordinary user, and lets %s end without a close',
    async place => {
      const { program, output } = currentExamples().find(({ name }) => name === 'putnext/gateway')!
      const unclosed = program.replace('await network.close()', '').replace('connect:', "name: 'idle', $&")
      writeFileSync(
        `${outside.folder}/example.mjs`,
        unclosed.replace('putnext/gateway', `${ROOT}/dist/gateway/index.js`),
      )
      const args =
        place === 'a thread' ? ['-e', "new worker_threads.Worker('./example.mjs')"] : ['example.mjs']
      expect(await outside.runAsUser(process.execPath, ...args)).toEqual({
        code: 0,
        stdout: output,
        stderr: '',
      })
    },
  )
})
