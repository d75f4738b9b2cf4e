/** TLS on each kind of host, and against peers that we did not write: Node's `tls` and the `openssl` command. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import type net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import tls from 'node:tls'
import { afterAll, afterEach, describe, expect, it } from 'vitest'
import { RpcClient, RpcServer, rpcHandler, type SocketHost } from '../../src/distributed/rpc/index.ts'
import { XdrOpaque, xdrOpaqueView, xdrString, xdrVoid } from '../../src/distributed/rpc/xdr/index.ts'
import { NodeGate } from '../../src/distributed/trust/gate/node-gate.ts'
import { enableTrust } from '../../src/distributed/trust/index.ts'
import { tryShim } from '../../src/stack/host/shim.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { kernelHost } from '../../src/stack/kernel/index.ts'
import { UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { setGate } from '../../src/stack/transport/trust.ts'
import { Pair } from '../ipc/programs.ts'
import { Plain } from '../support/kernel/plain.ts'
import { seededBytes } from '../support/seed.ts'
import { ENGINES, type Engine, RecordedEnd } from '../support/tls-pair.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

const LOCAL = { address: '127.0.0.1' }
const PLACE = { program: 0x2000_0099, version: 1, isIdempotent: false }
const WHO = { ...PLACE, name: 'WHO', procedure: 1, argument: xdrVoid, result: xdrString() }
const MIRROR = { ...PLACE, name: 'MIRROR', procedure: 2, argument: xdrOpaqueView(), result: xdrOpaqueView() }
const handlers = [
  rpcHandler(WHO, (_, { principal }) => principal.identity?.name ?? ''),
  rpcHandler(MIRROR, bytes => bytes),
]

const authority = new TestAuthority()
const directory = mkdtempSync(join(tmpdir(), 'putnext-tls-'))
const files = authority.files(directory, 'peer', { names: ['127.0.0.1'] })
const peerKey = authority.issue('peer', { names: ['127.0.0.1'] })
const nodeOptions = { key: peerKey.key, cert: peerKey.chain, ca: authority.roots, ALPNProtocols: ['sunrpc'] }
const credentials = authority.credentials('n1', { names: ['127.0.0.1'] })
const noOpenssl = spawnSync('openssl', ['version']).status === 0 ? '' : 'no openssl'

const plain = new Plain()
const ends: (() => unknown)[] = []
afterEach(async () => {
  plain.close()
  for (const end of ends.splice(0).reverse()) await end()
})
afterAll(() => rmSync(directory, { recursive: true }))

function onKernel(engine: Engine) {
  const host = kernelHost({ poison: true, arenaBytes: 16 * 1024 * 1024 })
  ends.push(async () => {
    await host.close()
    host.runtime.arena.assertWhole()
  })
  return { host, trust: enableTrust(host.runtime, credentials, { engine }) }
}

async function serve(host: SocketHost): Promise<number> {
  const server = new RpcServer(host).add({ ...PLACE, name: 'PEERS', handlers })
  ends.push(() => server.close())
  return (await server.listen({ ...LOCAL, port: 0, transports: ['tcp'] }))[0]!.port
}

async function connect(host: SocketHost, port: number): Promise<RpcClient> {
  const client = await RpcClient.connect(host, { ...LOCAL, ...PLACE, port, transport: 'tcp' })
  ends.push(() => client.close())
  return client
}

async function mirrorsLargeCalls(host: SocketHost): Promise<void> {
  const client = await connect(host, await serve(host))
  const bytes = seededBytes(900_001)
  for (const view of await Promise.all([1, 2, 3].map(() => client.call(MIRROR, XdrOpaque.of(bytes))))) {
    expect(bytes.equals(view.toBytes())).toBe(true)
    view.free()
  }
  expect(await client.call(WHO, undefined)).toBe('n1')
}

const record = (...words: number[]): Buffer =>
  Buffer.from(Uint32Array.of(0x8000_0000 + 4 * words.length, ...words).buffer).swap32()
const STARTTLS = [8, 0x53544152, 0x54544c53]

/** Makes the probe of RFC 9289 by hand, and hands the connection to Node's TLS. */
async function probeWithNode(port: number, options: tls.ConnectionOptions = {}): Promise<tls.TLSSocket> {
  const socket = await plain.connect(LOCAL.address, port)
  socket.write(record(7, 0, 2, PLACE.program, 1, 0, 7, 0, 0, 0))
  expect((await once(socket, 'data'))[0]).toEqual(record(7, 1, 0, 0, ...STARTTLS, 0))
  const secure = tls
    .connect({ socket, host: LOCAL.address, ...nodeOptions, ...options })
    .on('error', () => {})
  await once(secure, 'secureConnect')
  return secure
}

function openssl(...args: string[]): { child: ChildProcess; output: () => string } {
  const own = [
    '-cert',
    files.certificate,
    '-cert_chain',
    files.certificate,
    '-key',
    files.key,
    '-CAfile',
    files.root,
  ]
  const child = spawn('openssl', [...args, ...own, '-alpn', 'test', '-verify_return_error'])
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', chunk => (output += chunk))
  ends.push(() => child.kill())
  return { child, output: () => output }
}

describe.each(ENGINES)('TLS with the engine %s', engine => {
  it("carries large calls over the kernel's sockets", () => mirrorsLargeCalls(onKernel(engine).host))

  const noShim = tryShim() === null ? 'no native addon' : ''
  it.skipIf(noShim)(titleWithSkipReason('carries large calls of an attached program', noShim), async () => {
    const pair = await Pair.start()
    ends.push(() => pair.finish())
    // The gate seals the undeclared ports of a user's service, but not those of programs.
    const { runtime } = pair.near
    setGate(
      runtime,
      new NodeGate(runtime, enableTrust(runtime, credentials), [{ name: 'own', ports: [], isUsers: true }]),
    )
    const host = await pair.attach()
    enableTrust(host.runtime, credentials, { engine })
    await mirrorsLargeCalls(host)
    const endpoint = UdpEndpoint.open(host.runtime, { bind: { port: 7_000 } })
    await until(() => endpoint.names.local?.port === 7_000, 'the node binds the UDP port')
    endpoint.close()
  })

  it("RFC 9289: serves Node's TLS, and refuses a second probe and TLS 1.2", async () => {
    const port = await serve(onKernel(engine).host)
    const secure = await probeWithNode(port)
    expect([secure.authorized, secure.alpnProtocol, secure.getProtocol()]).toEqual([
      true,
      'sunrpc',
      'TLSv1.3',
    ])
    secure.write(record(8, 0, 2, PLACE.program, 1, 1, 0, 0, 0, 0))
    expect((await once(secure, 'data'))[0]).toEqual(record(8, 1, 0, 0, 0, 0, 4, 0x70656572))
    secure.write(record(9, 0, 2, PLACE.program, 1, 0, 7, 0, 0, 0))
    expect((await once(secure, 'data'))[0]).toEqual(record(9, 1, 1, 1, 1))
    const old = probeWithNode(port, { maxVersion: 'TLSv1.2' }).then(socket => {
      socket.write(record(8, 0, 2, PLACE.program, 1, 1, 0, 0, 0, 0))
      return once(socket, 'data')
    })
    await expect(old).rejects.toThrow(/ECONNRESET/)
  })

  it("RFC 9289: calls a server that is made of Node's TLS", async () => {
    const secureServer = tls.createServer({ ...nodeOptions, requestCert: true }, secure => {
      expect([secure.alpnProtocol, secure.getPeerCertificate().subject.CN]).toEqual(['sunrpc', 'n1'])
      secure
        .on('error', () => {})
        .on('data', (call: Buffer) =>
          secure.write(record(call.readUInt32BE(4), 1, 0, 0, 0, 0, 4, 0x6e6f6465)),
        )
    })
    const port = await plain.listen(LOCAL.address, (socket: net.Socket) =>
      socket.once('data', (probe: Buffer) => {
        const xid = probe.readUInt32BE(4)
        expect(probe).toEqual(record(xid, 0, 2, PLACE.program, 1, 0, 7, 0, 0, 0))
        socket.write(record(xid, 1, 0, 0, ...STARTTLS, 0))
        secureServer.emit('connection', socket)
      }),
    )
    expect(await (await connect(onKernel(engine).host, port)).call(WHO, undefined)).toBe('node')
  })

  it.skipIf(noOpenssl).each([
    ['-tls1_3', 'K', 'KEYUPDATE'],
    ['-tls1_2', 'R', 'no renegotiation'],
  ])(
    titleWithSkipReason('serves openssl s_client %s, which then sends %s', noOpenssl),
    async (version, command, reaction) => {
      const { host, trust } = onKernel(engine)
      const listener = TcpListener.open(host.runtime, { ...LOCAL, port: 0 })
      const accepted = new Promise<RecordedEnd>(resolve => {
        listener.onConnection = () =>
          resolve(new RecordedEnd(listener.accept()!, trust, { role: 'server', protocols: ['test'] }))
      })
      await until(() => listener.isOpen)
      const { child, output } = openssl(
        's_client',
        '-connect',
        `127.0.0.1:${listener.local.port}`,
        version,
        '-verify_ip',
        '127.0.0.1',
      )
      const server = await accepted
      server.send(Buffer.from('from putnext\n'))
      await until(() => output().includes('from putnext'))
      expect(server.seal).toMatchObject({ peer: { name: 'peer' }, protocol: 'test' })
      child.stdin!.write(`${command}\n`)
      await until(() => output().includes(reaction))
      if (command === 'R') return
      child.stdin!.write('with a new key\n')
      await until(() => String(server.received) === 'with a new key\n')
      server.send(Buffer.from('answered with a new key\n'))
      await until(() => output().includes('answered with a new key'))
      child.stdin!.end()
      await until(() => server.events.includes('end'))
    },
  )

  it.skipIf(noOpenssl).each(['-tls1_3', '-tls1_2'])(
    titleWithSkipReason('calls openssl s_server %s', noOpenssl),
    async version => {
      const { host, trust } = onKernel(engine)
      const { output } = openssl('s_server', '-accept', '127.0.0.1:0', version, '-Verify', '2', '-rev')
      const accepting = /ACCEPT .*:(\d+)\n/
      await until(() => accepting.test(output()), 'the port of s_server')
      const port = Number(accepting.exec(output())![1])
      const client = new RecordedEnd(TcpConnection.connect(host.runtime, { ...LOCAL, port }), trust, {
        role: 'client',
        serverName: 'peer',
        protocols: ['test'],
      })
      client.send(Buffer.from('putnext\n'), () => client.tcp.shutdown())
      await until(() => String(client.received) === 'txentup\n')
      expect(client.seal).toMatchObject({ peer: { name: 'peer' }, protocol: 'test' })
    },
  )
})
