/** Zones of IPv6 (RFC 4007): a node with two links, on each of which somebody has fe80::1, and itself fe80::2. */
import { once } from 'node:events'
import type { AddressInfo, Server } from 'node:net'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { HANG_MS } from '../../../test/support/until.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { createSocket, type DatagramSocket } from '../../stack/socket/dgram/dgram.ts'
import { destination, UdpEndpoint } from '../../stack/socket/endpoint.ts'
import { netOn } from '../../stack/socket/net/net.ts'
import { freemsg } from '../../stack/streams/mblk/alloc.ts'
import { Arena } from '../../stack/streams/mblk/arena.ts'
import { Wires } from '../links/wires.ts'
import type { EchoResult } from './network.ts'

let here: Node
let left: Node
let right: Node

beforeEach(async () => {
  const shared = { arena: new Arena({ sizeBytes: 16 * 1024 * 1024 }), wires: new Wires(), shim: null }
  const start = (name: string, links: readonly (readonly [wire: string, address: string])[]): Promise<Node> =>
    Node.start(
      checkNodeConfig({
        version: 1,
        name,
        links: links.map(([wire, address]) => ({ name: wire, driver: 'wire', wire, addresses: [address] })),
      }),
      shared,
    )
  here = await start('here', [
    ['west', 'fe80::2/64'],
    ['east', 'fe80::2/64'],
  ])
  left = await start('left', [['west', 'fe80::1/64']])
  right = await start('right', [['east', 'fe80::1/64']])
})

afterEach(async () => {
  await here.close()
  await left.close()
  expect((await right.close()).arenaWhole).toBe(true)
})

const ping = (address: string): Promise<EchoResult> =>
  here.network.ping({ address, sequence: 1, bytes: 8, timeoutMs: HANG_MS })

async function bound(node: Node, address: string, port = 0): Promise<DatagramSocket> {
  const socket = createSocket(node, 'udp6').bind(port, address)
  await once(socket, 'listening')
  return socket
}

describe('node/zones', () => {
  it('TCP: each zone leads to its own host, and both ends say which', async () => {
    const servers: Server[] = []
    for (const [node, name] of [
      [left, 'left'],
      [right, 'right'],
    ] as const) {
      const server = netOn(node).createServer(socket => socket.end(`${name} ${socket.remoteAddress}`))
      await new Promise<void>(resolve => server.listen(7_000, '::', resolve))
      servers.push(server as unknown as Server)
    }
    for (const [zone, answer] of [
      ['west', 'left fe80::2%west'],
      ['east', 'right fe80::2%east'],
    ]) {
      const socket = netOn(here).connect(7_000, `fe80::1%${zone}`)
      const [data] = await once(socket, 'data')
      expect(String(data)).toBe(answer)
      expect([socket.remoteAddress, socket.localAddress]).toEqual([`fe80::1%${zone}`, `fe80::2%${zone}`])
      await once(socket, 'close')
    }
    for (const server of servers) server.close()
  })

  it('TCP: a listener on one link is not reached by the other', async () => {
    const server = netOn(here).createServer(socket => socket.end('x'))
    await new Promise<void>(resolve => server.listen(7_001, 'fe80::2%east', resolve))
    expect((server.address() as AddressInfo).address).toBe('fe80::2%east')
    const near = netOn(right).connect(7_001, 'fe80::2%east')
    await once(near, 'data')
    await once(near, 'close')
    const far = netOn(left).connect(7_001, 'fe80::2%west')
    const [error] = await once(far, 'error')
    expect((error as NodeJS.ErrnoException).code).toBe('ECONNREFUSED')
    // An address of our own, from ourselves.
    const own = netOn(here).connect(7_001, 'fe80::2%east')
    await once(own, 'data')
    await once(own, 'close')
    server.close()
  })

  it('UDP: rinfo names the link, and an answer to it arrives', async () => {
    const server = await bound(here, '::', 7_002)
    server.on('message', (data, from) => server.send(`${data} ${from.address}`, from.port, from.address))
    for (const [node, zone] of [
      [left, 'west'],
      [right, 'east'],
    ] as const) {
      const client = await bound(node, '::')
      client.send('hello', 7_002, `fe80::2%${zone}`)
      const [data, from] = await once(client, 'message')
      expect(String(data)).toBe(`hello fe80::1%${zone}`)
      expect(from).toMatchObject({ address: `fe80::2%${zone}`, family: 'IPv6', port: 7_002 })
      client.close()
    }
    server.close()
  })

  it('UDP: connected and bound sockets have a zone, also where the program named none', async () => {
    const server = await bound(right, 'fe80::1%east', 7_003)
    expect(server.address().address).toBe('fe80::1%east')
    const client = await bound(here, 'fe80::2%east')
    client.connect(7_003, 'fe80::1%east')
    await once(client, 'connect')
    expect(client.remoteAddress().address).toBe('fe80::1%east')
    const reply = createSocket(left, 'udp6')
    reply.connect(7_003, 'fe80::2')
    await once(reply, 'connect')
    expect([reply.remoteAddress().address, reply.address().address]).toEqual(['fe80::2%west', 'fe80::1%west'])
    for (const socket of [server, client, reply]) socket.close()
  })

  it('UDP: nothing listens, and the one who asked hears of it by the link that he asked on', async () => {
    const client = createSocket(right, 'udp6')
    client.connect(9, 'fe80::2%east')
    await once(client, 'connect')
    client.send('x')
    const [error] = await once(client, 'error')
    expect((error as NodeJS.ErrnoException).code).toBe('ECONNREFUSED')
    client.close()
  })

  it('ping: either neighbour, itself, and no link of that name', async () => {
    expect(await ping('fe80::1%west')).toMatchObject({ kind: 'reply', from: 'fe80::1%west' })
    expect(await ping('fe80::1%east')).toMatchObject({ kind: 'reply', from: 'fe80::1%east' })
    expect(await ping('fe80::2%east')).toMatchObject({ kind: 'reply', from: 'fe80::2%east' })
    expect(await ping('fe80::1%north')).toMatchObject({
      kind: 'error',
      reason: 'this stack has no link of that name',
    })
  })

  it('a zone that is no link of the stack gets an error that names the links', async () => {
    const code = (error: unknown): unknown => (error as NodeJS.ErrnoException).code
    const socket = netOn(here).connect(7_000, 'fe80::1%north')
    const [error] = await once(socket, 'error')
    expect(code(error)).toBe('EINVAL')
    expect((error as Error).cause).toMatchObject({
      message: 'fe80::1%north: this stack has no link of the name behind the %',
      hint: 'links: lo, west, east',
    })
    const udp = createSocket(here, 'udp6')
    udp.bind(0, 'fe80::2%north')
    expect(code((await once(udp, 'error'))[0])).toBe('EINVAL')
    expect(await new Promise(resolve => udp.send('x', 9, 'fe80::1%north', resolve))).toMatchObject({
      code: 'EINVAL',
    })
    udp.close()
  })

  it('a gateway with a zone needs no interface beside it', () => {
    here.network.addRoute({ to: 'fd00::/64', via: 'fe80::1%east' })
    const { routes } = here.network.describe() as { routes: object[] }
    expect(routes).toContainEqual(
      expect.objectContaining({ prefix: 'fd00::/64', gateway: 'fe80::1%east', interface: 'east' }),
    )
  })

  it('messages without copies: the destination is made once, with its zone', async () => {
    const far = UdpEndpoint.open(right.runtime, { bind: { port: 7_004 } })
    const came = new Promise<void>(resolve => {
      far.onMessage = mp => {
        freemsg(mp)
        resolve()
      }
    })
    const near = UdpEndpoint.open(here.runtime)
    near.sendTo(null, destination('fe80::1%east', 7_004))
    await came
    near.close()
    far.close()
  })
})
