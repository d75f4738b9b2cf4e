// @module-tag long
/** Nodes of one process on wires that carry Ethernet frames: a host on each side of a router. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { HANG_MS, until } from '../../../test/support/until.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import type { InetStack } from '../../stack/inet/stack.ts'
import { Arena } from '../../stack/streams/mblk/arena.ts'
import { holdq } from '../../stack/streams/queue.ts'
import type { NodeConfigInput } from '../config/config.ts'
import { ownAddress } from '../network/live-addresses.ts'
import type { CountsEntry, TimelineEntry } from '../watch/entries.ts'
import { NodeWatch } from '../watch/node-watch.ts'
import { Wires } from './wires.ts'

let nodes: Node[]
let wires: Wires
let arena: Arena

beforeEach(() => {
  nodes = []
  wires = new Wires()
  arena = new Arena({ sizeBytes: 16 * 1024 * 1024 })
})

afterEach(async () => {
  for (const node of nodes) await node.close()
  arena.assertWhole()
})

async function start(name: string, config: Partial<NodeConfigInput>): Promise<Node> {
  const node = await Node.start(checkNodeConfig({ version: 1, name, ...config }), {
    arena,
    wires,
    shim: null,
  })
  nodes.push(node)
  return node
}

const wire = (name: string, ...addresses: string[]) => ({
  name,
  driver: 'wire' as const,
  wire: name,
  ethernet: true,
  addresses,
})

const ping = (node: Node, address: string, ttl = 64) =>
  node.network.ping({ address, sequence: 1, bytes: 56, timeoutMs: HANG_MS, ttl })

describe('node/ethernet', () => {
  it('a router passes packets on between two links', async () => {
    await start('router', {
      links: [wire('west', '10.0.1.1/24', 'fd00:1::1/64'), wire('east', '10.0.2.1/24', 'fd00:2::1/64')],
      forwarding: true,
    })
    const routes = (side: number) => [
      { to: 'default', via: `10.0.${side}.1` },
      { to: 'default', via: `fd00:${side}::1` },
    ]
    const a = await start('a', { links: [wire('west', '10.0.1.2/24', 'fd00:1::2/64')], routes: routes(1) })
    await start('b', { links: [wire('east', '10.0.2.2/24', 'fd00:2::2/64')], routes: routes(2) })
    expect(await ping(a, '10.0.2.2')).toMatchObject({ kind: 'reply', ttl: 63 })
    expect(await ping(a, 'fd00:2::2')).toMatchObject({ kind: 'reply', ttl: 63 })
    expect(await ping(a, '10.0.2.2', 1)).toMatchObject({ kind: 'error' })
  })

  it.each([undefined, 1_400])(
    'the status shows that a kept lease is unconfirmed, and its MTU of %s',
    async mtu => {
      const directory = mkdtempSync(join(tmpdir(), 'putnext-lease-'))
      onTestFinished(() => rmSync(directory, { recursive: true }))
      const leaseFile = join(directory, 'lease.json')
      const times = { leaseSeconds: 3_600, renewalSeconds: 0, rebindingSeconds: 0 }
      const subnet = {
        address: 0x0a000009,
        prefixLength: 24,
        server: 0x0a000001,
        routes: [],
        dns: [],
        search: [],
      }
      // Release 0.6.0 wrote no MTU.
      const lease = { type: 5, xid: 1, ...subnet, ...times, mtu }
      writeFileSync(leaseFile, JSON.stringify({ version: 1, grantedMs: Date.now(), lease }))
      const [link] = (await start('a', { links: [{ ...wire('lan'), dhcp: true, leaseFile }] })).status().links
      expect([link!.addresses[0], link!.mtu4]).toEqual(['10.0.0.9/24', mtu])
      expect(link!.dhcp).toMatch(/^(rebooting|selecting)$/)
    },
  )

  it('the status of a link has the addresses that it got since, those that reach furthest first', async () => {
    const node = await start('a', { links: [wire('lan')] })
    expect(node.status().links[0]!.addresses).toEqual([expect.stringMatching(/^fe80::/)])
    expect(ownAddress(node)).toBeNull()
    // As DHCP and routers do.
    const { stack } = node.network as unknown as { stack: InetStack }
    stack.addAddress('lan', '10.0.0.9/24')
    expect(node.status().links[0]!.addresses).toEqual(['10.0.0.9/24', expect.stringMatching(/^fe80::/)])
    expect(ownAddress(node)).toBe('10.0.0.9')
  })

  it('hosts on one switch share a subnet, and it learns where they are', async () => {
    const ports = ['p1', 'p2', 'p3', 'p4'].map(name => wire(name))
    const hub = await start('hub', { kind: 'switch', links: ports })
    const hosts = await Promise.all(
      ports.map(({ name }, i) => {
        const link = { ...wire(name, `10.0.0.${i + 1}/24`, `fd00::${i + 1}/64`), name: 'eth0' }
        return start(`h${i + 1}`, { links: [link] })
      }),
    )
    for (const host of hosts)
      for (let i = 1; i <= hosts.length; i++)
        for (const address of [`10.0.0.${i}`, `fd00::${i}`])
          expect(await ping(host, address)).toMatchObject({ kind: 'reply', ttl: 64 })
    const { switch: frames } = hub.status().network as {
      switch: { ports: { name: string; hosts: number }[] }
    }
    expect(frames.ports.map(({ name, hosts: behind }) => [name, behind])).toEqual([
      ['p1', 1],
      ['p2', 1],
      ['p3', 1],
      ['p4', 1],
    ])
    hub.removeLink('p4')
    expect(await ping(hosts[0]!, '10.0.0.3')).toMatchObject({ kind: 'reply' })
  })

  it('a watch counts the frames that a switch sends, and those that find their port full', async () => {
    const hub = await start('hub', { kind: 'switch', links: [wire('p1'), wire('p2')] })
    const a = await start('a', { links: [wire('p1', '10.0.0.1/24')] })
    await start('b', { links: [wire('p2', '10.0.0.2/24')] })
    await ping(a, '10.0.0.2')
    const entries: TimelineEntry[] = []
    const watch = new NodeWatch(hub, { nowUs: () => 0, sink: more => entries.push(...more) })
    const counts = (): CountsEntry => {
      watch.report()
      return entries.findLast(entry => entry.type === 'counts' && entry.link === 'p2') as CountsEntry
    }
    const large = { address: '10.0.0.2', sequence: 2, bytes: 1_400, timeoutMs: HANG_MS }
    await a.network.ping(large)
    // The hosts also announce themselves, in small frames.
    expect(counts()).toMatchObject({ bytes: expect.toSatisfy(bytes => bytes >= 1_442), lost: 0 })
    holdq(hub.links.get('p2')!.stream.top.other.next!.forward)
    await a.network.ping({ ...large, timeoutMs: 1 })
    await until(() => counts().lost > 0)
    expect(counts().lost).toBe(hub.network.counters()['switch']!['port-full'])
  })

  it('a loop of switches is named, and does not stop the nodes', async () => {
    const s1 = await start('s1', { kind: 'switch', links: [wire('x'), wire('y'), wire('h')] })
    await start('s2', { kind: 'switch', links: [wire('x'), wire('y')] })
    // The limit is a rate, which a slow machine would never reach in real time.
    vi.spyOn(s1.runtime.clock, 'now').mockReturnValue(s1.runtime.clock.now())
    await start('a', { links: [wire('h', '10.0.0.1/24')] })
    await until(() => s1.events.since().some(({ name }) => name === 'switch.flood'))
    s1.removeLink('y')
    expect(s1.network.counters()['switch']!['flood-limited']).toBeGreaterThan(0)
  })

  it.each([
    [{ links: [{ ...wire('a'), ethernet: false }] }, 'a switch needs links that carry Ethernet frames'],
    [{ links: [wire('a', '10.0.0.1/24')] }, 'a switch has no addresses'],
    [{ forwarding: true }, 'a switch has no routes'],
    [{ services: { echo: true } }, 'they would be unreachable'],
  ])('a switch has frames alone: %j', (config, text) => {
    expect(() => checkNodeConfig({ version: 1, name: 's', kind: 'switch', ...config })).toThrow(text)
  })

  it('a node that starts again is known to its neighbour at once', async () => {
    wires = new Wires({ alwaysUp: true })
    const a = await start('a', { links: [wire('west', '10.0.1.1/24', 'fd00:1::1/64')] })
    for (let lives = 0; lives < 2; lives++) {
      const b = await start('b', { links: [wire('west', '10.0.1.2/24', 'fd00:1::2/64')] })
      for (const address of ['10.0.1.2', 'fd00:1::2'])
        expect(await ping(a, address)).toMatchObject({ kind: 'reply' })
      await b.close()
      nodes.pop()
    }
  })

  it('two ends that disagree leave the link down, and say why', async () => {
    const a = await start('a', { links: [wire('west', '10.0.1.1/24')] })
    const b = await start('b', { links: [{ ...wire('west', '10.0.1.2/24'), ethernet: false }] })
    expect(await ping(b, '10.0.1.1')).toMatchObject({ kind: 'error' })
    expect(b.events.since().map(({ name }) => name)).toContain('ip.link-frames')
    expect(a.status().links[0]!.modules).toEqual(['ether'])
  })

  it('a hardware address needs a wire with frames', () => {
    const link = { ...wire('west'), ethernet: false, mac: '02:00:00:00:00:01' }
    expect(() => checkNodeConfig({ version: 1, name: 'a', links: [link] })).toThrow('{ethernet: true}')
  })
})
