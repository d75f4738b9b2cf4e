/** Programs on the example transport, in real time: Node's streams do not run in virtual time. */

import { once } from 'node:events'
import http from 'node:http'
import { tmpdir } from 'node:os'
import { buffer, text } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { RpcClient, RpcServer, rpcHandler } from '../../src/distributed/rpc/index.ts'
import { xdrInt } from '../../src/distributed/rpc/xdr/index.ts'
import type { NodeGate } from '../../src/distributed/trust/gate/node-gate.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { checkNodeConfig, Node, type NodeOptions, Wires } from '../../src/entry/node.ts'
import { withTransport } from '../../src/entry/transport.ts'
import { checkNodeFiles } from '../../src/node/process/dry-run.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { attach } from '../../src/stack/ipc/index.ts'
import { kernelHost } from '../../src/stack/kernel/index.ts'
import {
  connect,
  createAgent,
  createServer,
  peerOf,
  serve,
  TcpConnection,
  TcpListener,
} from '../../src/stack/socket/net/net.ts'
import { gateOf, sealedListeners } from '../../src/stack/transport/trust.ts'
import { seededBytes } from '../support/seed.ts'
import { TestAuthority } from '../support/trust.ts'
import { EXAMPLE } from './network.ts'

const place = { program: 0x20000200, version: 1 }
const double = {
  ...place,
  name: 'DOUBLE',
  procedure: 1,
  isIdempotent: true,
  argument: xdrInt,
  result: xdrInt,
}

async function start(keys: object, options: NodeOptions = {}): Promise<Node> {
  const node = await Node.start(
    checkNodeConfig({
      version: 1,
      name: 'n1',
      arena: { size: '8MiB' },
      modules: [EXAMPLE],
      ...keys,
    }),
    options,
  )
  onTestFinished(async () => expect((await node.close()).arenaWhole).toBe(true))
  return node
}

describe.each(['sr', 'sr-udp'])('the transport %s', transport => {
  it('carries node:http and RPC over a lossy link', async () => {
    const modules = [{ impair: { loss: '2%' } }]
    const wires = new Wires()
    const end = (host: number) =>
      start(
        {
          name: `n${host}`,
          links: [{ name: 'w0', driver: 'wire', wire: transport, addresses: [`10.0.0.${host}/24`], modules }],
        },
        { wires },
      )
    const [a, b] = [await end(1), await end(2)]
    const [near, far] = [withTransport(a, transport), withTransport(b, transport)]
    const echo = http.createServer({ keepAliveTimeout: 0 }, (request, response) => request.pipe(response))
    await once(serve(echo, createServer(far)).listen(80), 'listening')
    const agent = createAgent(near, { keepAlive: true })
    for (const body of [seededBytes(150_000), seededBytes(10)]) {
      const [response] = await once(
        http.request({ host: '10.0.0.2', method: 'POST', agent }).end(body),
        'response',
      )
      expect((await buffer(response)).equals(body)).toBe(true)
    }
    const server = new RpcServer(far)
    server.add({ ...place, name: 'MATHS', handlers: [rpcHandler(double, number => number * 2)] })
    await server.listen({ port: 90, transports: ['tcp'] })
    const client = await RpcClient.connect(near, { address: '10.0.0.2', port: 90, transport: 'tcp' })
    for (let number = 0; number < 20; number++) expect(await client.call(double, number)).toBe(2 * number)
    expect(a.counters()['tcp']!['segments-out']).toBe(0)
    client.close()
    agent.destroy()
    echo.close()
    await server.close()
  })

  it('admits to a service under trust only callers with a certificate', async () => {
    const certified = new TestAuthority().config('n1', { names: ['127.0.0.1'] })
    const { runtime } = await start({
      services: { echo: {} },
      trust: { ...certified, allow: { echo: ['node:n1'] } },
    })
    const host = { runtime, transport, service: 'echo' }
    let admitted = 0
    const server = createServer(host, socket => socket.end(`${peerOf(socket)?.name} ${++admitted}`).resume())
    await once(server.listen(7000), 'listening')
    const plain = connect({ runtime, transport }, 7000, '127.0.0.1').end('no certificate here\n')
    await text(plain).catch(() => {})
    expect(await text(connect(host, 7000, '127.0.0.1'))).toBe('n1 1')
  })
})

it("does not give a transport's port the rule of TCP's port of that number", async () => {
  const certified = new TestAuthority().config('n1', { names: ['127.0.0.1'] })
  const { runtime } = await start({
    services: { echo: {} },
    trust: { ...certified, allow: { echo: ['anyone'] } },
  })
  const gate = gateOf(runtime) as NodeGate
  gate.services = [...gate.services, { name: 'mine', ports: [], isUsers: true }]
  const listener = TcpListener.open(runtime, { port: 7, transport: 'sr' })
  const server = new RpcServer({ runtime, transport: 'sr-udp' })
  await server.listen({ port: 7, transports: ['tcp'] })
  const streams = [...runtime.streams].filter(({ driver }) => driver.name.startsWith('sr'))
  expect(streams.map(stream => sealedListeners.get(stream))).toEqual([['mine'], ['mine']])
  listener.close()
  await server.close()
})

it('is refused on several processors by a dry run', async () => {
  const config = checkNodeConfig({ version: 1, name: 'n1', modules: [EXAMPLE], processors: 2 })
  await expect(checkNodeFiles(FEATURES, config, '.')).rejects.toThrow('needs "processors: 1"')
})

it('closes open sockets with their node, and raises no error on them', async () => {
  const node = await start({})
  const host = withTransport(node, 'sr')
  await once(createServer(host, socket => socket.write('hello')).listen(7000), 'listening')
  const errors: Error[] = []
  await once(
    connect(host, 7000, '127.0.0.1').on('error', error => errors.push(error)),
    'data',
  )
  await node.close()
  await new Promise(setImmediate)
  expect(errors).toEqual([])
})

it("is refused on the kernel's sockets", () => {
  const options = { address: '127.0.0.1', port: 0, transport: 'sr' }
  expect(() => TcpConnection.connect(kernelHost().runtime, options)).toThrow('"transport"')
})

describe.skipIf(missing('shim') !== '')(titleWithSkipReason('with the native part', missing('shim')), () => {
  it('serves attached programs, and refuses their unsupported settings', async () => {
    const ipc = `${tmpdir()}/putnext-transport-${process.pid}.ipc`
    const node = await start({ ipc })
    const client = await attach(ipc)
    const host = withTransport(client, 'sr')
    const server = createServer(host, socket => socket.on('error', () => {}).end('hello'))
    await once(server.listen(7000), 'listening')
    for (const from of [host, withTransport(node, 'sr')])
      expect(await text(connect(from, 7000, '127.0.0.1'))).toBe('hello')
    const tcp = TcpConnection.connect(client.runtime, { address: '127.0.0.1', port: 7000, transport: 'sr' })
    tcp.onReadable = () => tcp.fill(new Uint8Array(5), 0, 5)
    tcp.set({ cork: true })
    expect(await new Promise(resolve => (tcp.onClosed = (_, error) => resolve(error?.code)))).toBe(
      'ERR_NOT_SUPPORTED',
    )
    server.close()
    await client.close()
  })

  it('is refused on several processors', async () => {
    await expect(start({ processors: 2 })).rejects.toThrow('needs "processors: 1"')
  })
})
