import { once } from 'node:events'
import { type Duplex, duplexPair } from 'node:stream'
import { describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { createSocket } from '../../stack/socket/dgram/dgram.ts'
import { Wires } from './wires.ts'

function start(wires: Wires, address: string, more: object = {}): Promise<Node> {
  const links = [{ name: 'w0', driver: 'wire', wire: 'out', addresses: [address], ...more }]
  return Node.start(checkNodeConfig({ version: 1, name: 'n', links, services: { echo: true } }), {
    wires,
  })
}

function wiresTo(duplex: Duplex): Wires {
  const wires = new Wires()
  wires.plug('out', duplex)
  return wires
}

describe('a Duplex that is plugged into a wire', () => {
  it('is a link like others, with its MTU and modules, and ends with the node', async () => {
    const [near, far] = duplexPair()
    const server = await start(wiresTo(near), '10.0.0.1/24', { mtu: 1_280, modules: ['impair'] })
    const client = await start(wiresTo(far), '10.0.0.2/24', { mtu: 1_280 })
    const socket = createSocket(client, 'udp4')
    socket.send(Buffer.alloc(4_000, 7), 7, '10.0.0.1')
    expect((await once(socket, 'message'))[0]).toEqual(Buffer.alloc(4_000, 7))
    expect(server.status().links).toMatchObject([{ state: 'up', joined: true, modules: ['impair'] }])
    expect(server.links.get('w0')!.stream.bottom.state).toMatchObject({ info: { mtu: 1_280 } })
    socket.close()
    for (const node of [client, server]) expect(await node.close()).toMatchObject({ arenaWhole: true })
    expect([near.destroyed, far.destroyed]).toEqual([true, true])
  })

  it('has one link, and makes room for the next Duplex when that closes', async () => {
    const wires = wiresTo(duplexPair()[0])
    const busy = { code: 'ERR_BUSY' }
    expect(() => wires.plug('out', duplexPair()[0])).toThrow(expect.objectContaining(busy))
    const first = await start(wires, '10.0.0.1/24')
    await expect(start(wires, '10.0.0.2/24')).rejects.toMatchObject(busy)
    await first.close()
    const [next] = duplexPair()
    wires.plug('out', next)
    await (await start(wires, '10.0.0.1/24')).close()
    expect(next.destroyed).toBe(true)
  })

  it('shows in the status when it has failed', async () => {
    const [duplex] = duplexPair()
    const node = await start(wiresTo(duplex), '10.0.0.1/24')
    await once(duplex.destroy(new Error('unplugged')), 'error')
    expect(node.status().links).toMatchObject([{ state: 'device gone' }])
    await node.close()
  })

  it.each([
    ['no Duplex', {}, {}, 'open both ways'],
    ['a destroyed Duplex', duplexPair()[0].destroy(), {}, 'open both ways'],
    ['an MTU', duplexPair()[0], { mtu: 1_280 }, 'no option "mtu"'],
  ])('refuses %s', (_, duplex, options, message) => {
    expect(() => new Wires().plug('out', duplex as Duplex, options as object)).toThrow(message)
  })

  it('carries no Ethernet frames', async () => {
    const starting = start(wiresTo(duplexPair()[0]), '10.0.0.1/24', { ethernet: true })
    await expect(starting).rejects.toMatchObject({ code: 'ERR_BAD_CONFIG' })
  })
})
