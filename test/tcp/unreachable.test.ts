// @module-tag short
/** What a program hears that connects to where no way leads: at once, as on Linux (RFC 5461 §4.1). */
import { once } from 'node:events'
import { afterEach, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { Wires } from '../../src/node/links/wires.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'

const nodes: Node[] = []

async function start(wires: Wires, name: string, links: object[], more: object = {}): Promise<Node> {
  const config = { version: 1, name, arena: { size: '4MiB' }, control: false, links, ...more }
  // The two ends of a wire share one memory.
  const arena = nodes[0]?.runtime.arena
  const node = await Node.start(checkNodeConfig(config), {
    wires,
    ...(arena === undefined ? {} : { arena }),
  })
  nodes.push(node)
  return node
}

const wire = (name: string, ...addresses: string[]): object => ({
  name,
  driver: 'wire',
  wire: name,
  addresses,
})

/** The error's code of an attempt that must fail. */
async function errorOf(node: Node, address: string): Promise<unknown> {
  const socket = netOn(node).connect(80, address)
  const [error] = await once(socket, 'error')
  return (error as NodeJS.ErrnoException).code
}

describe('connecting to where no way leads', () => {
  afterEach(async () => {
    for (const node of nodes.splice(0).reverse()) await node.close()
  })

  it('a router says that it has no route', async () => {
    const wires = new Wires()
    await start(wires, 'router', [wire('w', '10.0.0.1/24', 'fd00::1/64')], { forwarding: true })
    const host = await start(wires, 'host', [wire('w', '10.0.0.2/24', 'fd00::2/64')], {
      routes: [
        { to: 'default', via: '10.0.0.1' },
        { to: 'default', via: 'fd00::1' },
      ],
    })
    expect(await errorOf(host, '10.99.0.1')).toBe('ENETUNREACH')
    expect(await errorOf(host, 'fd99::1')).toBe('ENETUNREACH')
  })

  it('this stack has no route, a link that is down, or no address of that family', async () => {
    const wires = new Wires()
    const host = await start(wires, 'host', [wire('w', '10.0.0.2/24')], {
      routes: [{ to: 'fd00::/16', link: 'w' }],
    })
    expect(await errorOf(host, '10.99.0.1')).toBe('ENETUNREACH')
    // Nobody holds the other end of the wire.
    expect(await errorOf(host, '10.0.0.1')).toBe('ENETUNREACH')
    await start(wires, 'other', [wire('w', '10.0.0.1/24')])
    expect(await errorOf(host, '10.0.0.1')).toBe('ECONNREFUSED')
    expect(await errorOf(host, 'fd00::1')).toBe('EADDRNOTAVAIL')
  })
})
