import { resolve } from 'node:path'
import { describe, expect, it } from 'vitest'
import { checkNodeConfig, type Node } from '../../src/entry/node.ts'
import {
  defineProtocol,
  type ProtocolPort,
  type SocketProtocolHandlers,
  withTransport,
} from '../../src/entry/transport.ts'
import type { InetNetwork } from '../../src/node/network/inet-network.ts'
import { copyTotals } from '../../src/node/plumbing/copy-totals.ts'
import { listeningPorts } from '../../src/node/status/port-access.ts'
import { freemsg } from '../../src/stack/checks/index.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { definePacketModule } from '../../src/stack/packet/index.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { destination, UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { msgdsize } from '../../src/stack/streams/mblk/message.ts'
import { B4, B6, EXAMPLE, startNetwork } from './network.ts'

const LITE = resolve('docs/examples/modules/udp-lite.ts')
const PLAIN = resolve('docs/examples/modules/plain-udp.ts')
const REPLACED = { modules: [PLAIN, EXAMPLE], replace: { udp: 'plain-udp' } }

/** A bound socket, with a list of what it receives. */
async function open(node: Node, protocol: string, address: string, port = 0) {
  const socket = createSocket(node, { type: address.includes(':') ? 'udp6' : 'udp4', protocol })
  const seen: string[] = []
  socket.on('message', data => seen.push(data.length > 99 ? `${data.length} bytes` : `${data}`))
  socket.on('error', error => seen.push((error as NodeJS.ErrnoException).code!))
  socket.bindSync({ port })
  return { socket, seen }
}

async function withLite() {
  const net = await startNetwork({}, { modules: [LITE] })
  await net.a.loadModules(LITE)
  return net
}

const countersOf = (node: Node, name: string) => {
  const { bottom } = [...node.runtime.streams].find(stream => stream.name === `${name}-control`)!
  return bottom.info.counters!(bottom.state)
}

/** A header of 12 bytes that has no checksum. */
const mine = (handlers: Partial<SocketProtocolHandlers>, more: object = {}) =>
  defineProtocol({
    name: 'mine',
    over: { ip: 254 },
    sockets: { headerBytes: 12 },
    start: () => ({ write() {}, read: () => true, ...handlers }),
    ...more,
  })

describe('sockets over a protocol', () => {
  it.each([B4, B6])('to %s have ports of their own, and get ICMP errors', async address => {
    const { world, a, b } = await withLite()
    const udp = await open(b, 'udp', address, 7)
    const { socket, seen } = await open(a, 'udp-lite', address)
    socket.connect(7, address)
    const answerTo = async (data: string | Buffer): Promise<string> => {
      await world.run(1)
      socket.send(data)
      await world.run(100)
      return seen.splice(0).join()
    }
    expect(await answerTo('anybody?')).toBe('ECONNREFUSED')
    const echo = (await open(b, 'udp-lite', address, 7)).socket
    echo.on('message', (data, from) => echo.send(data, from.port, from.address))
    await expect(open(b, 'udp-lite', address, 7)).rejects.toMatchObject({ code: 'EADDRINUSE' })
    for (const text of ['', 'odd', 'longer than the coverage']) {
      socket.send(text)
      await world.run(100)
      expect(seen.splice(0)).toEqual([text])
    }
    // The router's error lowers the path MTU.
    expect(await answerTo(Buffer.alloc(1_400))).toBe('')
    expect(await answerTo(Buffer.alloc(9_000))).toBe('9000 bytes')
    expect(udp.seen).toEqual([])
    expect(copyTotals(b).movedBytes).toBe(2 * (3 + 24 + 9_000))
    expect(listeningPorts(b.runtime).map(one => one.transport)).toEqual([undefined, 'udp-lite'])
  })

  it('send to groups and broadcast addresses, and copy no more than UDP', async () => {
    const { world, a, router } = await withLite()
    await router.loadModules(LITE)
    const copied: number[] = []
    for (const protocol of ['udp', 'udp-lite']) {
      const total = () => a.runtime.arena.copies.stack.bytes + router.runtime.arena.copies.stack.bytes
      const before = total()
      for (const to of ['239.1.1.1', 'ff02::77%w1', '10.0.1.255', '255.255.255.255']) {
        const far = await open(router, protocol, to, 9)
        const near = await open(a, protocol, to)
        if (to.endsWith('255')) near.socket.setBroadcast(true)
        else {
          const own = to.includes(':') ? '::%w1' : undefined
          far.socket.addMembership(to.split('%')[0]!, own ?? '10.0.1.1')
          near.socket.setMulticastInterface(own ?? '10.0.1.2')
        }
        near.socket.send(Buffer.alloc(1_000), 9, to)
        await world.run(100)
        expect([protocol, to, far.seen, near.seen]).toEqual([protocol, to, ['1000 bytes'], []])
        far.socket.close()
      }
      copied.push(total() - before)
    }
    expect(copied[1]).toBeLessThanOrEqual(copied[0]!)
  })

  it('RFC 3828 §3.1: damage counts only within the coverage', async () => {
    const { world, a, b } = await startNetwork({}, { modules: [LITE] })
    let [coverage, damage] = [0, 0]
    const write: SocketProtocolHandlers['write'] = (header, datagram) => {
      header.setUint16(0, coverage)
      header.setUint16(2, datagram.checksum(Math.max(8, Math.min(coverage || 99, datagram.size))))
      const { bytes, rptr } = datagram.payload
      ;(bytes as Uint8Array)[rptr + damage]! ^= 0x20
    }
    mine({ write }, { over: { ip: 136 }, sockets: { headerBytes: 4 } }).install(a.runtime)
    const [near, far] = [await open(a, 'mine', B4), await open(b, 'udp-lite', B4, 9)]
    for (const one of [
      [11, 3],
      [11, 2],
      [0, 4],
      [7, 0],
      [14, 0],
      [8, 0],
    ]) {
      ;[coverage, damage] = one as [number, number]
      near.socket.send('hello', 9, B4)
      await world.run(100)
    }
    expect(far.seen).toEqual(['helLo', 'Hello'])
    expect(countersOf(b, 'udp-lite')).toMatchObject({ 'checksum-wrong': 2, 'coverage-wrong': 2 })
  })

  it.each<[Partial<SocketProtocolHandlers>, string]>([
    [{ read: () => false as never }, 'read must return true'],
    [{ read: () => 'datagrams-in' }, 'read must return true'],
    [{ read: (async () => true) as never }, 'read returned a Promise'],
    [{ read: (_, datagram) => datagram.checksum(99) === 0 || 'bad' }, 'from 16 to 17, not 99'],
    [{ write: async () => {} }, 'write returned a Promise'],
    [{ write: (_, datagram) => datagram.trim(16) }, 'only a received datagram'],
    [{ write: (_, datagram) => freemsg(datagram.payload as never) }, 'freemsg'],
  ])('lose one datagram to a mistake, and work after a reload: %#', async (handlers, text) => {
    const { world, a } = await startNetwork()
    mine(handlers).install(a.runtime)
    const { socket, seen } = await open(a, 'mine', B4, 9)
    const results: unknown[] = []
    socket.send('x', 9, '127.0.0.1', error => results.push(error !== null))
    await world.run(10)
    expect([results, seen]).toEqual([['write' in handlers], []])
    expect(JSON.stringify(a.status())).toContain(text)
    mine({}).install(a.runtime)
    socket.send('y', 9, '127.0.0.1')
    await world.run(10)
    expect(seen).toEqual(['y'])
  })

  it('refuse modules for links and for connections', async () => {
    const { a } = await withLite()
    const { stream } = UdpEndpoint.open(a.runtime, { protocol: 'udp-lite' })
    expect(() => stream.push(definePacketModule({ name: 'p', up() {} }))).toThrow('udp-lite carry no IP')
    const lines = defineConnectionModule({ name: 'c', open() {}, up: data => data.length })
    expect(() => stream.push(lines)).toThrow('udp-lite has no byte stream')
  })

  it("take ephemeral ports from the stack's range, as transports do, until none is left", async () => {
    const { world, b } = await startNetwork({}, REPLACED)
    await world.still((b.network as InetNetwork).stack.setPortRange(5_000, 5_000))
    await b.loadModules(LITE)
    for (const protocol of ['udp', 'udp-lite'])
      expect((await open(b, protocol, B4)).socket.address().port).toBe(5_000)
    const connect = () => TcpConnection.connect(b.runtime, { address: '10.0.1.2', port: 9, transport: 'sr' })
    expect(connect().local.port).toBe(5_000)
    expect(connect).toThrow('every ephemeral port of sr is in use')
  })

  it('give the protocol counters and links, and refuse the calls of protocols that send', async () => {
    const { a } = await startNetwork()
    let port!: ProtocolPort
    const start = (given: ProtocolPort) => {
      port = given
      return { write() {}, read: () => true }
    }
    mine({}, { start }).install(a.runtime)
    for (let i = 0; i < 34; i++) port.count(`n${i}`)
    port.count('n0')
    expect(countersOf(a, 'mine')).toMatchObject({ n0: 2, n31: 1, other: 2 })
    expect(() => port.count('datagrams-in')).toThrow('not end in -in')
    expect(port.links().map(({ name }) => name)).toContain('w1')
    expect(() => port.join('239.1.1.1', 'w1')).toThrow('has no join; use addMembership')
  })

  it.each(['udp', 'udp-lite'])('%s: the filter tells their flows apart', async protocol => {
    const filter = `table inet t {\n chain input { type filter hook input priority 0; policy drop; ct state established accept; }\n}`
    const { world, a, b } = await startNetwork({}, { ...REPLACED, modules: [PLAIN, LITE], filter })
    await a.loadModules(LITE)
    const [asks, silent] = [await open(b, protocol, B4, 1), await open(b, protocol, B4, 2)]
    const [asked, stranger] = [await open(a, protocol, B4, 3), await open(a, protocol, B4, 4)]
    asks.socket.send('?', 3, '10.0.1.2')
    await world.run(100)
    for (const port of [1, 2]) {
      asked.socket.send('answer', port, B4)
      stranger.socket.send('unasked', port, B4)
    }
    await world.run(100)
    expect([asks.seen, silent.seen]).toEqual([['answer'], []])
  })

  it('refuse what cannot work', async () => {
    const { a } = await withLite()
    expect(() => createSocket(a, { type: 'udp4', protocol: 'sr' })).toThrow(
      'no protocol with sockets named "sr"',
    )
    expect(() => createSocket(withTransport(a, 'udp-lite'), 'udp4')).toThrow("{ protocol: 'udp-lite' }")
    expect(() => mine({}, { over: { udp: 9 } })).toThrow('sockets need over: { ip')
    expect(() => mine({}, { sockets: { headerBytes: 5 } })).toThrow('even')
    expect(() => mine({}, { sockets: true })).toThrow('sockets')
    expect(() => mine({}, { over: { ip: 17 } })).toThrow("UDP's header")
    expect(() => mine({}, { over: { ip: 136 } }).install(a.runtime)).toThrow('IP protocol 136 is taken')
    expect(() => mine({ read: undefined as never }).install(a.runtime)).toThrow('{ write, read }')
    mine({}).install(a.runtime)
    expect(() => mine({}, { sockets: { headerBytes: 4 } }).install(a.runtime)).toThrow('restart the node')
  })
})

describe("a protocol in UDP's place", () => {
  it.each([B4, B6])('carries the services of %s, and protocols over UDP', async address => {
    const { world, a, b } = await startNetwork({}, { ...REPLACED, services: { echo: {} } })
    const { socket, seen } = await open(a, 'udp', address)
    socket.send('hello', 7, address)
    socket.send('', 7, address)
    await world.run(100)
    expect(seen).toEqual(['hello', ''])
    const sizes: number[] = []
    for (const node of [b, a])
      defineProtocol({
        name: 'over-udp',
        over: { udp: 1022 },
        start(port) {
          if (node === b) port.timer(() => port.send(port.pathTo('10.0.1.2'), new Uint8Array(3))).set(1)
          return { input: (path, data) => sizes.push(msgdsize(data)) < 2 && port.send(path, data) }
        },
      }).install(node.runtime)
    await world.run(100)
    expect(sizes).toEqual([3, 3])
    expect(b.counters()['udp']).toMatchObject({ 'datagrams-in': 3, 'datagrams-out': 3 })
  })

  it('cuts what a program sends as one GSO packet, and refuses parts beyond the MTU once', async () => {
    const { world, a, b } = await startNetwork({}, REPLACED)
    const { seen } = await open(a, 'udp', B4, 9)
    const endpoint = UdpEndpoint.open(b.runtime)
    endpoint.onMessage = freemsg
    endpoint.onError = ({ error }) => seen.push(error.code)
    for (const segmentBytes of [1_400, 1_200])
      endpoint.sendOwned(new Uint8Array(3_000), destination('10.0.1.2', 9), () => {}, { segmentBytes })
    await world.run(100)
    expect(seen).toEqual(['ERR_FRAGMENT_NEEDED', '1200 bytes', '1200 bytes', '600 bytes'])
  })

  it('carries a tunnel', async () => {
    const { world } = await startNetwork()
    const start = (host: number, keys: { modules: string[] }) => {
      const wire = { name: 'w', driver: 'wire', wire: 'outer', addresses: [`10.7.0.${host}/24`] }
      const driver = { vxlan: { vni: 1, remote: `10.7.0.${3 - host}` } }
      const links = [wire, { name: 'vx', driver, ethernet: true, addresses: [`10.8.0.${host}/24`] }]
      const modules = [...keys.modules, resolve('docs/examples/modules/vxlan.ts')]
      return world.start(checkNodeConfig({ version: 1, name: `t${host}`, ...keys, modules, links }))
    }
    const [own, builtIn] = [await start(1, REPLACED), await start(2, { modules: [] })]
    const [near, far] = [await open(own, 'udp', B4, 9), await open(builtIn, 'udp', B4, 9)]
    await world.run(100)
    near.socket.send('there', 9, '10.8.0.2')
    await world.run(100)
    far.socket.send('back', 9, '10.8.0.1')
    await world.run(100)
    expect([far.seen, near.seen]).toEqual([['there'], ['back']])
    const ports: number[] = []
    const write: SocketProtocolHandlers['write'] = (_, { remote }) => void ports.push(remote.port)
    const spy = mine({ write }, { name: 'plain-udp', over: { ip: 17 }, sockets: { headerBytes: 4 } })
    spy.install(own.runtime)
    near.socket.send('there', 9, '10.8.0.2')
    await world.run(100)
    expect(ports).toEqual([9, 4789])
  })

  it('is loaded before the protocols over UDP, and has no DHCP client', async () => {
    const { world } = await startNetwork()
    const links = [{ name: 'eth0', driver: 'ethernet', dhcp: true }]
    expect(() => checkNodeConfig({ version: 1, name: 'c', ...REPLACED, links })).toThrow(
      '"dhcp" needs the built-in UDP',
    )
    const config = checkNodeConfig({
      version: 1,
      name: 'c',
      ...REPLACED,
      modules: [EXAMPLE, PLAIN],
    })
    await expect(world.start(config)).rejects.toThrow(
      'runs over UDP, which the key "replace" gives to plain-udp',
    )
  })
})
