/** A connection module knows its end of the connection, and autopush chooses connections by their server's port. */
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { TcpConnection, TcpListener } from 'putnext'
import { defineConnectionModule } from 'putnext/connection'
import { makeWire } from 'putnext/driver'
import { InetStack } from 'putnext/inet'
import { kernelHost } from 'putnext/kernel'
import { InprocLab, parseLab } from 'putnext/lab'
import { connect, createServer } from 'putnext/net'
import { checkNodeConfig, Node } from 'putnext/node'
import { type Runtime, Stream, seconds } from 'putnext/streams'
import { flat, insertBetween, makeRig, makeTestRuntime, moduleCompliance } from 'putnext/testing'
import { withTransport } from 'putnext/transport'
import { describe, expect, it, onTestFinished } from 'vitest'
import { proxy } from '../../docs/examples/modules/proxy.ts'
import { portDriverProblem } from '../../src/node/config/network.ts'
import { type TunHost, tunDriver } from '../../src/stack/driver/tun.ts'
import { wireguardDriver } from '../../src/stack/driver/wireguard/driver.ts'
import { loopbackDriver } from '../../src/stack/inet/ip/output/loopback.ts'
import { openSuccessor, takeOver } from '../support/built-replace.ts'

type Host = Parameters<typeof createServer>[0]

const example = (name: string): string => resolve('docs/examples/modules', name)
const PROXY = example('proxy.ts')

/** Sends its role in place of the written data. */
const role = defineConnectionModule({
  name: 'role',
  open: () => null,
  down(bytes, send, _state, _isLast, { isClient }) {
    send(Buffer.from(isClient ? 'client' : 'server'))
    return bytes.length
  },
})

/** Starts a server that answers with what it has received, and "!". @returns its port */
async function serve(host: Host, port: number, address?: string): Promise<number> {
  const server = createServer(host, { allowHalfOpen: true }, socket => {
    let received = ''
    socket.on('data', chunk => (received += chunk)).on('end', () => socket.end(`${received}!`))
    socket.on('error', () => {})
  }).listen(port, address)
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}

const ask = (from: Host, host: string, port: number): Promise<string> =>
  text(connect(from, { host, port }).end('hello'))

const labOf = (keys: string) => parseLab('/roles.yaml', `{ version: 1, name: roles, mode: inproc, ${keys} }`)

describe('the PROXY protocol on port 80', () => {
  it('is spoken by clients and servers of that port only', async () => {
    const lab = await InprocLab.start(
      labOf(`autopush: { tcp: [{ ${PROXY}: {}, port: 80 }] },
        nodes: { a: {}, b: {}, plain: { autopush: { tcp: [] } } }, links: [a -- b, a -- plain]`),
    )
    onTestFinished(async () => void (await lab.close()))
    const [a, b, plain] = [lab.node('a'), lab.node('b'), lab.node('plain')]
    for (const node of [a, b, plain]) for (const port of [80, 81]) await serve(node, port)
    expect(await ask(a, 'b', 80)).toBe('hello!')
    expect(await ask(a, 'plain', 80)).toMatch(/^PROXY TCP[46] \S+ \S+ \d+ 80\r\nhello!$/)
    expect(await ask(a, 'plain', 81)).toBe('hello!')
    expect(await ask(plain, 'a', 81)).toBe('hello!')
    await expect(ask(plain, 'a', 80)).rejects.toMatchObject({ code: 'ECONNRESET' })
  })

  it.each(moduleCompliance(() => proxy, { transparent: false }))('$name', ({ run }) => run())
})

describe('the role and the port', () => {
  async function expectRoles(host: Host, chosen: number, other: number): Promise<void> {
    const seen: boolean[] = []
    const { registry } = host.runtime
    registry.register(
      defineConnectionModule({
        name: 'seen',
        open: () => null,
        greet: (_send, _state, { isClient }) => void seen.push(isClient),
      }),
    )
    for (const driver of ['tcp', 'sr']) registry.setAutopush(driver, [{ module: 'seen', port: [9, chosen] }])
    await ask(host, '127.0.0.1', other)
    expect(seen).toEqual([])
    await ask(host, '127.0.0.1', chosen)
    expect(seen.toSorted()).toEqual([false, true])
  }

  it.each([
    ['TCP', {}, 'tcp'],
    ['a replaced TCP', { modules: [example('mini-tcp.ts')], replace: { tcp: 'mini-tcp' } }, 'tcp'],
    ["a user's transport", { modules: [example('selective-repeat.ts')] }, 'sr'],
  ])('are known on %s', async (_name, keys, transport) => {
    const node = await Node.start(checkNodeConfig({ version: 1, name: 'n', ...keys }))
    onTestFinished(async () => void (await node.close()))
    const host = transport === 'tcp' ? node : withTransport(node, transport)
    await expectRoles(host, await serve(host, 80), await serve(host, 81))
  })

  it('are known on kernel sockets', async () => {
    const host = kernelHost({})
    onTestFinished(() => host.close())
    await expectRoles(host, await serve(host, 0, '127.0.0.1'), await serve(host, 0, '127.0.0.1'))
  })

  it("are known after a late push and a reload, and a client's own port selects nothing", () => {
    const test = makeTestRuntime()
    const stack = new InetStack(test.runtime)
    test.runtime.registry.register(role)
    test.runtime.registry.setAutopush('tcp', [{ module: 'role', port: 80 }])
    const listener = TcpListener.open(test.runtime, { port: 7 })
    const client = TcpConnection.connect(test.runtime, { address: '127.0.0.1', port: 7, localPort: 80 })
    test.advance(seconds(1))
    const ends = [client, listener.accept()!]
    expect(ends.flatMap(({ stream }) => stream.modules)).toEqual([])
    for (const end of ends) {
      end.stream.push(role)
      end.write(Buffer.of(1))
      const old = end.stream.find('role')
      takeOver(old, openSuccessor(old, role))
      end.write(Buffer.of(1))
    }
    test.advance(seconds(1))
    const into = Buffer.alloc(99)
    const received = ends.map(end => into.toString('latin1', 0, end.fill(into, 0, into.length)))
    expect(received).toEqual(['serverserver', 'clientclient'])
    stack.close()
    test.finish()
  })

  it.each([true, false])('can be chosen in a rig (isClient: %s)', isClient => {
    const rig = makeRig(makeTestRuntime(), { isClient })
    insertBetween(rig, proxy)
    rig.test.settle()
    expect(rig.bottom.got.map(mp => flat(mp).length > 0)).toEqual(isClient ? [true] : [])
  })
})

describe('a port that cannot act', () => {
  const nodeWith = (keys: object) => checkNodeConfig({ version: 1, name: 'n', ...keys })

  it.each<[string, (runtime: Runtime) => unknown]>([
    ['udp', runtime => new InetStack(runtime)],
    ['icmp', runtime => new InetStack(runtime)],
    ['wire', ({ registry }) => registry.register(makeWire()[0])],
    ['tap', ({ registry }) => registry.register(tunDriver({} as TunHost, 'tap') as never)],
  ])('is refused for %s', (driver, register) => {
    const autopush = { [driver]: [{ null: {}, port: 53 }] }
    const message = `"port" selects connections, and ${driver} has none`
    expect(() => nodeWith({ autopush })).toThrow(message)
    expect(() => labOf(`autopush: ${JSON.stringify(autopush)}, nodes: { a: {} }`)).toThrow(message)
    const { runtime } = makeTestRuntime()
    register(runtime)
    expect(() => runtime.registry.setAutopush(driver, [{ module: 'null', port: 53 }])).toThrow(message)
  })

  it('is refused in a file for the same drivers as in a running stack', () => {
    const { runtime } = makeTestRuntime()
    new InetStack(runtime)
    const drivers: { readonly name: string; readonly isConnectionless?: boolean }[] = [
      ...['ip', 'icmp', 'udp', 'tcp'].map(name => runtime.registry.find(name)),
      ...(['tun', 'tap', 'ethernet'] as const).map(kind => tunDriver({} as TunHost, kind)),
      makeWire()[0],
      loopbackDriver,
      wireguardDriver({} as never, {} as never),
    ]
    for (const { name, isConnectionless = false } of drivers)
      expect(portDriverProblem(name) !== null, name).toBe(isConnectionless)
  })

  it("is refused for a user's protocol with datagram sockets, and for a user's driver", async () => {
    const config = nodeWith({
      modules: [example('udp-lite.ts')],
      autopush: { 'udp-lite': [{ null: {}, port: 7 }] },
    })
    await expect(Node.start(config)).rejects.toThrow('udp-lite has none')
    const { stream, test } = makeRig(makeTestRuntime())
    test.runtime.registry.setAutopush(stream.driver.name, [{ module: 'null', port: 7 }])
    expect(() => Stream.open(test.runtime, stream.driver)).toThrow('has none')
  })

  it.each([[0], [65_536], [1.5], ['80'], [null], [[]], [[80, 'x']]])('is refused if it is %j', port => {
    expect(() => nodeWith({ autopush: { tcp: [{ null: {}, port }] } })).toThrow(
      'port must be a number from 1',
    )
  })

  it('is refused on a link', () => {
    const links = [{ name: 'w', driver: 'wire', wire: 'w', modules: [{ null: {}, port: 80 }] }]
    expect(() => nodeWith({ links })).toThrow('only for autopush')
  })

  it('is not confused with a module or an option of that name', () => {
    const tcp = [{ port: { a: 1 }, onFault: 'stop' }, { wall: { port: 7 } }]
    expect(nodeWith({ autopush: { tcp } }).autopush['tcp']).toEqual([
      { module: 'port', options: { a: 1 }, onFault: 'stop' },
      { module: 'wall', options: { port: 7 } },
    ])
  })
})
