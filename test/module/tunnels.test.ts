/** Tunnels over a node's own IP, in virtual time: sharing, MTU, carrier, ECN, loops, and what is refused. */
import { mkdtempSync, readFileSync, realpathSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { copyTotals } from '../../src/node/plumbing/copy-totals.ts'
import { parseAddress } from '../../src/stack/base/address/address.ts'
import { putU16, u16 } from '../../src/stack/base/bytes.ts'
import { sumBytes } from '../../src/stack/base/checksum.ts'
import { after, milliseconds } from '../../src/stack/base/time.ts'
import * as streams from '../../src/stack/checks/index.ts'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import { defineDriver, driverControl } from '../../src/stack/driver/index.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { defineProtocol } from '../../src/stack/inet/custom/define.ts'
import type { Ip } from '../../src/stack/inet/ip/ip.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { destination, UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import { pullupmsg, unshare } from '../../src/stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import { type AnyQueue, builtIn } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { getq, putq } from '../../src/stack/streams/queue.ts'
import { protocolHosts } from '../../src/stack/transport/custom.ts'
import { tryStart } from '../../src/tools/cli/node/try-start.ts'
import { startSimulation } from '../support/sim/simulation.ts'

const EXAMPLES = `${PACKAGE_ROOT}docs/examples/modules/`
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-tunnels-')))
afterAll(() => rmSync(folder, { recursive: true }))
const forTunnels = { ...streams, defineDriver, defineProtocol, driverControl, UdpEndpoint, parseAddress }
Object.assign(globalThis, { forTunnels })

let edits = 0
function write(name: string, text: string): string {
  const file = join(folder, name)
  const names = 'defineDriver, defineProtocol, driverControl, UdpEndpoint, parseAddress, freemsg, M_DATA'
  writeFileSync(file, `const { ${names} } = globalThis.forTunnels\n${text}`)
  utimesSync(file, ++edits, edits)
  return file
}

/** A tunnel without a header, whose option `tunnel` describes it. */
const bareText = (receive = 'link.deliver(mp)'): string => `export default defineDriver({ name: 'bare',
  settings: options => options.value('tunnel'), tunnel: settings => settings, open: () => null,
  send: (mp, _, link) => link.lower[0].send(mp), receive: (mp, _from, _, link) => ${receive} })`
const BARE = write('bare.mjs', bareText())

const wire = (name: string, addresses: string[], more = {}) => ({
  name,
  driver: 'wire',
  wire: name,
  addresses,
  ...more,
})
const vxlan = (vni: number, remote: string, address: string, more = {}) => ({
  ...{ name: `vx${vni}`, driver: { [`${EXAMPLES}vxlan.ts`]: { vni, remote } }, ethernet: true },
  ...{ addresses: [address], ...more },
})
const gre = (key: number, remote: string, address: string, more = {}) => ({
  ...{ name: `gre${key}`, driver: { [`${EXAMPLES}gre.ts`]: { key, remote } }, addresses: [address], ...more },
})
const bare = (tunnel: unknown, name = 't0', file = BARE) => ({ name, driver: { [file]: { tunnel } } })

function site() {
  const world = new World({ seed: 1 })
  onTestFinished(async () => {
    for (const node of world.nodes) expect((await world.until(node.kill())).arenaWhole).toBe(true)
  })
  const start = (name: string, links: object[], more = {}, onCreated?: (node: Node) => void): Promise<Node> =>
    world.start(
      checkNodeConfig({
        version: 1,
        name,
        control: false,
        arena: { size: '16MiB' },
        links,
        ...more,
      }),
      undefined,
      onCreated,
    )
  const ping = async (node: Node, address: string, bytes = 56): Promise<string> => {
    await world.run(10)
    const sent = node.network.ping({ address, sequence: 1, bytes, timeoutMs: 4_000 })
    return (await world.until(sent.catch(() => ({ kind: 'error' })))).kind
  }
  /** Sends bytes to the service `echo`. @returns whether they all came back */
  const echo = async (node: Node, address: string, size: number): Promise<boolean> => {
    const data = Buffer.from(Uint32Array.from({ length: size / 4 }, (_, i) => i).buffer)
    const chunks = netOn(node).connect(7, address).end(data).toArray()
    return Buffer.concat(await world.until(chunks, 60_000)).equals(data)
  }
  /** `a` and `b` are 192.0.2.1 and 192.0.2.2, and fd00::1 and fd00::2. */
  const pair = async (links: (own: number, other: number) => object[], more = {}): Promise<[Node, Node]> => {
    const end = (name: string, n: number) =>
      start(name, [wire('w', [`192.0.2.${n}/24`, `fd00::${n}/64`]), ...links(n, 3 - n)], more)
    return [await end('a', 1), await end('b', 2)]
  }
  return { world, start, ping, echo, pair }
}

const ECHO = { services: { echo: true } }
const linkOf = (node: Node, name: string) => node.status().links.find(link => link.name === name)!
const countersOf = (node: Node, name: string) =>
  node
    .plumbing()
    .find(stream => stream.name === name)!
    .instances.at(-1)!.counters
const ipCount = (node: Node, name: string): number => node.counters()['ip']![name]!
const warnings = (node: Node): string[] =>
  node.events.since().flatMap(({ level, name, text }) => (level === 'info' ? [] : `${name} ${text}`))

/** Shows `see` the bytes of each packet that a link sends or receives, and passes on what it has made of them. */
function watch(node: Node, link: string, side: 'read' | 'write', see: (packet: Uint8Array) => void): void {
  const put = (q: AnyQueue, mp: streams.Mblk): void => {
    if (mp.type !== M_DATA) return putnext(q, mp)
    const packet = Uint8Array.from(flat(mp))
    see(packet)
    const whole = unshare(pullupmsg(mp, packet.length)!)!
    whole.dblk.bytes.set(packet, whole.rptr)
    putnext(q, whole)
  }
  const sides = { read: { put: putnext }, write: { put: putnext }, [side]: { put } }
  const module = { name: `see-${side}`, hiwat: 1, lowat: 1, open: () => null, close() {}, ...sides }
  node.links.get(link)!.stream.push(builtIn(module))
}

/** Counts the messages between UDP and IP. */
function spyBelowUdp(node: Node): { read: number; write: number } {
  const seen = { read: 0, write: 0 }
  const put = (q: AnyQueue, mp: streams.Mblk): void => {
    seen[q.isRead ? 'read' : 'write']++
    putnext(q, mp)
  }
  const module = {
    name: 'spy',
    hiwat: 1,
    lowat: 1,
    open: () => null,
    close() {},
    read: { put },
    write: { put },
  }
  const { ip } = protocolHosts.get(node.runtime)!
  ;(ip as Ip).bound[17]!.stream.push(builtIn(module))
  return seen
}

describe('tunnels', () => {
  it('share a port and a protocol number, nest, and count what none of them takes', async () => {
    const { pair, ping, echo } = site()
    const [a, b] = await pair(
      (own, other) => [
        vxlan(1, `192.0.2.${other}`, `10.1.0.${own}/24`),
        vxlan(2, `192.0.2.${other}`, `10.2.0.${own}/24`),
        { ...vxlan(1, `fd00::${other}`, `fd03::${own}/64`), name: 'six' },
        vxlan(4, `10.1.0.${other}`, `10.4.0.${own}/24`),
        gre(0xffff_ffff, `10.4.0.${other}`, `10.5.0.${own}/24`),
        gre(6, `fd03::${other}`, `10.6.0.${own}/24`),
        vxlan(6 + own, `192.0.2.${other}`, `10.7.0.${own}/24`),
      ],
      ECHO,
    )
    for (const to of ['10.1.0.2', '10.2.0.2', 'fd03::2', '10.4.0.2', '10.5.0.2', '10.6.0.2'])
      expect([to, await ping(a, to, 3_000), await echo(a, to, 40_000)]).toEqual([to, 'reply', true])
    expect(
      a
        .status()
        .links.slice(1)
        .map(({ mtu }) => mtu),
    ).toEqual([1450, 1450, 1430, 1400, 1372, 1382, 1450])
    expect(await ping(a, '10.7.0.2')).not.toBe('reply')
    expect(ipCount(b, 'tunnel-unclaimed')).toBe(countersOf(a, 'vx7')['tx-packets'])
    expect(warnings(b)).toEqual([
      expect.stringContaining('UDP port 4789 takes a packet from 192.0.2.1 with the key 7'),
    ])
    // The outer packets are no payload.
    expect(copyTotals(a).movedBytes).toBe(12 * 40_000)
  })

  it("leave a socket to its program, although a driver's free calls the program", async () => {
    const { world, start } = site()
    const sink = write(
      'sink.mjs',
      `export default defineDriver({ name: 'sink', open: () => null, send: freemsg })`,
    )
    const node = await start('a', [{ name: 's', driver: sink, addresses: ['10.1.0.1/24'] }])
    await world.run(10)
    const socket = UdpEndpoint.open(node.runtime)
    let left = 3
    const send = (): unknown =>
      left-- > 0 && socket.sendOwned(Buffer.alloc(1_200), destination('10.1.0.2', 9), send)
    send()
    await world.run(10)
    socket.close()
    expect(copyTotals(node)).toMatchObject({ sentBytes: 3_600, receivedBytes: 0 })
  })

  it('RFC 7348 §5: gives each flow a source port of its own, and sets DF and the usual hop limit', async () => {
    const { pair, echo } = site()
    const [a] = await pair((own, other) => [vxlan(1, `192.0.2.${other}`, `10.1.0.${own}/24`)], ECHO)
    const flows = new Set<string>()
    const ports = new Set<number>()
    watch(a, 'w', 'write', packet => {
      if (u16(packet, 48) !== 0x0800) return
      expect([u16(packet, 6), packet[8], u16(packet, 22)]).toEqual([0x4000, 64, 4789])
      flows.add(`${u16(packet, 70)} ${u16(packet, 20)}`)
      ports.add(u16(packet, 20))
    })
    for (let i = 0; i < 4; i++) await echo(a, '10.1.0.2', 4_000)
    expect([flows.size, ports.size, Math.min(...ports) >= 49_152]).toEqual([4, 4, true])
  })

  it('sends from the address and the ports that the driver names', async () => {
    const { start, ping } = site()
    const tunnel = { over: { udp: 9 }, remote: '192.0.2.2', local: '192.0.2.7', sourcePorts: [9, 9] }
    const a = await start('a', [
      wire('w', ['192.0.2.1/24', '192.0.2.7/24']),
      { ...bare(tunnel), addresses: ['10.1.0.1/24'] },
    ])
    await start('b', [wire('w', ['192.0.2.2/24'])])
    const seen: number[][] = []
    watch(a, 'w', 'write', packet => seen.push([packet[15]!, u16(packet, 20)]))
    await ping(a, '10.1.0.2')
    expect(seen).toEqual([[7, 9]])
  })

  it.each([
    ['10.0.', '.', 24],
    ['fd00:', '::', 64],
  ])(
    'keeps its source while routes change, and takes the one that its peer sends to (%s)',
    async (net, dot, bits) => {
      const { start, ping } = site()
      const on = (link: number, n: number): string => `${net}${link}${dot}${n}`
      const wires = (n: number) => [1, 2, 3].map(link => wire(`w${link}`, [`${on(link, n)}/${bits}`]))
      const route = (link: number, metric = 1) => ({ to: `${on(9, 0)}/${bits}`, via: on(link, 2), metric })
      const a = await start('a', [...wires(1), gre(1, on(9, 2), '10.1.0.1/24')], { routes: [route(3, 2)] })
      const end = { ...gre(1, on(2, 1), '10.1.0.2/24'), tunnelSource: on(9, 2) }
      const b = await start('b', [...wires(2), wire('own', [`${on(9, 2)}/${bits}`]), end])
      const sources: number[] = []
      for (const link of ['w1', 'w2', 'w3'])
        watch(a, link, 'write', packet => {
          const [protocol, source] = bits === 24 ? [9, 14] : [6, 11]
          if (packet[protocol] === 47) sources.push(packet[source]!)
        })
      const send = (): Promise<number | undefined> => ping(a, '10.1.0.2').then(() => sources.at(-1))
      expect(await send()).toBe(3)
      // The main route comes after the backup.
      a.network.addRoute(route(1))
      expect(await send()).toBe(1)
      a.network.removeRoute(route(1))
      expect(await send()).toBe(1)

      expect(await ping(b, '10.1.0.1')).toBe('reply')
      a.network.addRoute(route(1, 0))
      expect([await ping(a, '10.1.0.2'), sources.at(-1)]).toEqual(['reply', 2])
    },
  )

  it('refuses a source of another family than its remote address', async () => {
    const link = { ...gre(1, '192.0.2.2', '10.1.0.1/24'), tunnelSource: 'fd00::1' }
    await expect(site().start('a', [link])).rejects.toThrow('cannot send from fd00::1 to 192.0.2.2')
  })

  it.each([
    ['10.0.', '.', 24, 1_372],
    ['fd00:', '::', 64, 1_352],
  ])('sees no loop in a path that narrows three times (%s)', async (net, dot, bits, mtu) => {
    const { start, ping } = site()
    const on = (link: number, n: number): string => `${net}${link}${dot}${n}`
    const end = (link: number, n: number) =>
      wire(`w${link}`, [`${on(link, n)}/${bits}`], { mtu: 1_800 - 100 * link })
    const via = (address: string) => ({ to: 'default', via: address })
    const a = await start('a', [end(1, 1), gre(1, on(4, 2), '10.1.0.1/24')], { routes: [via(on(1, 2))] })
    for (const i of [1, 2, 3]) {
      const back = i === 1 ? [] : [{ to: `${on(1, 0)}/${bits}`, via: on(i, 1) }]
      await start(`r${i}`, [end(i, 2), end(i + 1, 1)], {
        forwarding: true,
        routes: [via(on(i + 1, 2)), ...back],
      })
    }
    await start('b', [end(4, 2), gre(1, on(1, 1), '10.1.0.2/24')], { routes: [via(on(4, 1))] })
    for (let i = 0; i < 20; i++) await ping(a, '10.1.0.2', 3_000)
    expect([linkOf(a, 'gre1').mtu, await ping(a, '10.1.0.2', 3_000), warnings(a)]).toEqual([mtu, 'reply', []])
  })

  it('is up when the services start', async () => {
    const { start } = site()
    await start('b', [wire('w', ['192.0.2.2/24'])])
    const links = [
      gre(2, '10.1.0.2', '10.2.0.1/24'),
      gre(1, '192.0.2.2', '10.1.0.1/24'),
      wire('w', ['192.0.2.1/24']),
    ]
    let states: string[] = []
    // A service of a user's would come too late to tell: turns pass while its file is imported.
    const spy = (node: Node): unknown =>
      Object.assign(node, {
        startServices: async () => (states = node.status().links.map(({ state }) => state)),
      })
    await start('a', links, {}, spy)
    expect(states).toEqual(['up', 'up', 'up'])
  })

  it('RFC 6040: copies ECN outwards, and combines it inwards', async () => {
    const { world, pair } = site()
    const [a, b] = await pair((own, other) => [gre(1, `192.0.2.${other}`, `10.1.0.${own}/24`)])
    const setEcn = (packet: Uint8Array, ecn: number): void => {
      packet[1] = ecn
      putU16(packet, 10, 0)
      putU16(packet, 10, ~sumBytes(packet, 0, 20))
    }
    let [inner, outer, result] = [0, 0, '']
    watch(a, 'gre1', 'write', packet => setEcn(packet, inner))
    watch(a, 'w', 'write', packet => {
      expect(packet[1]).toBe(inner)
      setEcn(packet, outer)
    })
    watch(b, 'gre1', 'read', packet => {
      result = sumBytes(packet, 0, 20) === 0xffff ? String(packet[1]) : 'checksum'
    })
    const socket = createSocket(a, 'udp4')
    await world.run(10)
    const rows = ['', '', '', '']
    for (inner = 0; inner < 4; inner++)
      for (outer = 0; outer < 4; outer++) {
        result = '-'
        socket.send('x', 9, '10.1.0.2')
        await world.run(10)
        rows[inner] += result
      }
    socket.close()
    // Figure 4, with Not-ECT, ECT(1), ECT(0) and CE as 0 to 3.
    expect(rows).toEqual(['000-', '1113', '2123', '3333'])
    expect([countersOf(b, 'gre1')['dropped-congestion'], a.failedModules()]).toEqual([1, []])
  })

  it.each([
    ['IPv4', '192.0.2.'],
    ['IPv6', 'fd00::'],
  ])('sends the same datagrams in batches, but not in a simulation: %s', async (_, prefix) => {
    const burst = async (isRealTime: boolean): Promise<{ wire: string[]; writes: number; out: number }> => {
      const { world, pair, ping } = site()
      const [a, b] = await pair((own, other) => [vxlan(1, `${prefix}${other}`, `10.1.0.${own}/24`)])
      expect(await ping(a, '10.1.0.2')).toBe('reply')
      if (isRealTime) Object.assign(a.runtime, { processorUsage: () => ({ user: 0, system: 0 }) })
      const wire: string[] = []
      let sent = 0
      watch(a, 'vx1', 'write', packet => {
        packet[1] = sent++ % 50 === 49 ? 2 : 0
        putU16(packet, 10, 0)
        putU16(packet, 10, ~sumBytes(packet, 0, 20))
      })
      watch(b, 'w', 'read', packet => wire.push(Buffer.from(packet).toString('hex')))
      const socket = createSocket(a, 'udp4')
      const before = countersOf(a, 'w')['messages-out']!
      const sizes = [1_000, 1_000, 999, 999, 1_000, 10, 10, ...Array(70).fill(300), ...Array(60).fill(1_400)]
      for (const [i, size] of sizes.entries())
        socket.send(Buffer.alloc(size, i), i === 30 ? 8 : 9, '10.1.0.2')
      await world.run(10)
      socket.close()
      expect(wire).toHaveLength(sizes.length)
      const writes = countersOf(a, 'w')['messages-out']! - before
      return { wire, writes, out: a.counters()['udp']!['datagrams-out']! }
    }
    const [single, batched] = [await burst(false), await burst(true)]
    expect(single.writes).toBe(single.wire.length)
    expect(batched).toEqual({ ...single, writes: expect.toSatisfy(writes => writes < 20) })
  })

  describe.each([
    ['IPv4', (net: number, host: number) => `192.0.${net}.${host}`],
    ['IPv6', (net: number, host: number) => `fd00:${net}::${host}`],
  ])('a batch over %s', (_, addressOf) => {
    /** It sends each packet as datagrams of the sizes in `burstSizes`, and writes into those that it receives. */
    const BURST = write(
      'burst.mjs',
      `const { allocb, msgdsize, setUint8 } = globalThis.forTunnels
      export default defineDriver({ name: 'burst', settings: options => options.value('tunnel'),
        tunnel: settings => settings, open: () => null,
        send(mp, _, link) {
          for (const size of globalThis.burstSizes.splice(0)) {
            const one = allocb(mp.dblk.arena, size, 128)
            one.wptr += size
            link.lower[0].send(one)
          }
          freemsg(mp)
        },
        receive(mp) {
          setUint8(mp, msgdsize(mp) - 1, 0)
          globalThis.burstArrived.push(msgdsize(mp))
          freemsg(mp)
        } })`,
    )

    /** Sends through a router whose second link has an MTU of 1,450. @returns the sizes that arrive */
    async function burst(sizes: number[], isRealTime: boolean, then?: (a: Node) => void): Promise<number[]> {
      const { world, start } = site()
      const [burstSizes, burstArrived]: [number[], number[]] = [[], []]
      Object.assign(globalThis, { burstSizes, burstArrived })
      const cable = (n: number, host: number) =>
        wire(`w${n}`, [`192.0.${n}.${host}/24`, `fd00:${n}::${host}/64`], {
          ethernet: true,
          mtu: n === 1 ? 1_500 : 1_450,
        })
      const end = (name: string, n: number) => {
        const tunnel = bare({ over: { udp: 9 }, remote: addressOf(3 - n, 1) }, 't0', BURST)
        const routes = [{ to: 'default', via: addressOf(n, 9) }]
        return start(name, [cable(n, 1), { ...tunnel, addresses: [`10.1.0.${n}/24`] }], { routes })
      }
      const [a, b] = [await end('a', 1), await end('b', 2)]
      await start('r', [cable(1, 9), cable(2, 9)], { forwarding: true })
      await world.run(5_000)
      if (isRealTime) Object.assign(a.runtime, { processorUsage: () => ({ user: 0, system: 0 }) })
      burstSizes.push(...sizes)
      const socket = UdpEndpoint.open(a.runtime, { family: 4 })
      socket.sendTo(streams.allocb(a.runtime.arena, 0, 128)!, destination('10.1.0.2', 9))
      expect(burstSizes).toEqual([])
      then?.(a)
      await world.run(1_000)
      socket.close()
      expect([a.failedModules(), b.failedModules()]).toEqual([[], []])
      return burstArrived
    }

    const times = (count: number, size: number): number[] => Array(count).fill(size)

    it('waits for its neighbour, and arrives in blocks that the driver may write', async () => {
      const sizes = [...times(100, 1_400), 500]
      expect(await burst(sizes, true)).toEqual(sizes)
    })

    it('that is too long for the path takes no shorter datagram with it', async () => {
      expect(await burst([1_440, 1_440, 100], true)).toEqual([100])
    })

    it.each([
      ['at a full queue', 2_000, undefined],
      ['if the link is removed in the same turn', 10, (a: Node) => void a.removeLink('t0')],
    ])('loses no more than single datagrams %s', async (_, count, then) => {
      const single = await burst(times(count, 1_400), false, then)
      const batched = await burst(times(count, 1_400), true, then)
      expect(single.length).toBeGreaterThan(0)
      expect(batched.length).toBeGreaterThanOrEqual(single.length)
    })
  })

  it('takes its MTU and carrier from the route, and from the path MTU until that expires', async () => {
    const { world, start, ping, echo } = site()
    const a = await start('a', [
      wire('l', ['192.0.2.1/24'], { mtu: 9_000 }),
      wire('x', ['192.0.4.1/24'], { mtu: 1_300 }),
      vxlan(1, '192.0.3.2', '10.1.0.1/24'),
    ])
    const near = [wire('l', ['192.0.2.9/24'], { mtu: 9_000 }), wire('x', ['192.0.4.9/24'], { mtu: 1_300 })]
    await start('r', [...near, wire('r', ['192.0.3.9/24'], { mtu: 1_400 })], { forwarding: true })
    const far = [wire('r', ['192.0.3.2/24'], { mtu: 1_400 }), vxlan(1, '192.0.2.1', '10.1.0.2/24')]
    await start('b', far, { ...ECHO, routes: [{ to: 'default', via: '192.0.3.9' }] })
    const state = async (): Promise<string> => {
      await world.run(10)
      return `${linkOf(a, 'vx1').state} ${linkOf(a, 'vx1').mtu}`
    }
    expect(await state()).toMatch(/^no carrier/)
    const route = { to: '192.0.3.0/24', via: '192.0.2.9' }
    a.network.addRoute(route)
    expect(await state()).toBe('up 8950')
    await ping(a, '10.1.0.2', 5_000)
    expect([await state(), await ping(a, '10.1.0.2', 5_000), await echo(a, '10.1.0.2', 40_000)]).toEqual([
      'up 1350',
      'reply',
      true,
    ])
    await world.run(601_000)
    expect(await state()).toBe('up 8950')
    a.network.removeRoute(route)
    expect(await state()).toBe('no carrier 8950')
    a.network.addRoute({ ...route, via: '192.0.4.9' })
    expect(await state()).toBe('up 1250')
    a.removeLink('x')
    expect(await state()).toBe('no carrier 1250')
    expect(warnings(a).filter(text => text.startsWith('tunnel'))).toEqual([
      'tunnel.no-route vx1: no route leads to its remote address 192.0.3.2',
      'tunnel.mtu vx1: its MTU is 1250, too small for IPv6, because the path to 192.0.3.2 carries no more',
      'tunnel.no-route vx1: no route leads to its remote address 192.0.3.2',
    ])
  })

  it('takes the key "mtu" as a limit, and says if the path is narrower', async () => {
    const { world, pair } = site()
    const [a] = await pair((own, other) =>
      [1_000, 1_500].map((mtu, n) => vxlan(n, `192.0.2.${other}`, `10.${n}.0.${own}/24`, { mtu })),
    )
    await world.run(10)
    expect([linkOf(a, 'vx0').mtu, linkOf(a, 'vx1').mtu]).toEqual([1_000, 1_450])
    expect(warnings(a)).toEqual([expect.stringContaining('vx1: its MTU is 1450, not 1500')])
  })

  it('passes the modules between UDP and IP in both directions, and counts in UDP', async () => {
    const { pair, ping } = site()
    const [a] = await pair((own, other) => [vxlan(1, `192.0.2.${other}`, `10.1.0.${own}/24`)])
    const seen = spyBelowUdp(a)
    const before = { ...a.counters()['udp']! }
    expect(await ping(a, '10.1.0.2')).toBe('reply')
    const counted = (name: string): number => a.counters()['udp']![name]! - before[name]!
    expect(seen).toEqual({ read: counted('datagrams-in'), write: counted('datagrams-out') })
    expect(Math.min(seen.read, seen.write)).toBeGreaterThan(1)
  })

  it('RFC 2784 §2.3: ignores the reserved bits 6 to 12 of GRE, and no others', async () => {
    const { pair, ping } = site()
    const [a] = await pair((own, other) => [gre(1, `192.0.2.${other}`, `10.1.0.${own}/24`)])
    let bit = 0
    watch(a, 'w', 'write', packet => putU16(packet, 20, u16(packet, 20) ^ (0x8000 >> bit)))
    const ignored: number[] = []
    for (; bit < 16; bit++) if ((await ping(a, '10.1.0.2')) === 'reply') ignored.push(bit)
    expect(ignored).toEqual([6, 7, 8, 9, 10, 11, 12])
  })

  it.each([false, true])(
    'makes a flood of UDP wait for a slow link, through two tunnels (module: %s)',
    async spies => {
      const { world, pair } = site()
      const [a, b] = await pair((own, other) => [
        vxlan(1, `192.0.2.${other}`, `10.1.0.${own}/24`),
        vxlan(2, `10.1.0.${other}`, `10.2.0.${own}/24`),
      ])
      await world.run(10)
      if (spies) spyBelowUdp(a)
      const { runtime } = a
      const arm = (): void => runtime.timers.arm(timer, after(runtime.clock.now(), milliseconds(1)))
      const module = {
        name: 'slow',
        hiwat: 8_000,
        lowat: 1,
        open: () => null,
        close() {},
        read: { put: putnext },
      }
      const { stream } = a.links.get('w')!
      stream.push(builtIn({ ...module, write: { put: putq, service: () => {} } }))
      const q = stream.find('slow')!.other
      const timer = runtime.timer(q, () => {
        for (let mp = getq(q); mp !== null; mp = getq(q)) putnext(q, mp)
        arm()
      })
      arm()
      const [from, to] = [createSocket(a, 'udp4'), createSocket(b, 'udp4').bind(9)]
      let count = 0
      to.on('message', () => count++)
      for (const batch of [1, 1_500]) {
        for (let i = 0; i < batch; i++) from.send(Buffer.alloc(1_300), 9, '10.2.0.2')
        await world.run(500)
      }
      from.close()
      to.close()
      expect(count).toBe(1_501)
    },
  )

  it('gives its port back when it fails or is removed, and takes it again with a reload', async () => {
    const { world, pair, ping } = site()
    const file = write('edited.mjs', bareText('null.deliver(mp)'))
    const [a, b] = await pair((own, other) => [
      {
        ...bare({ over: { udp: 9 }, remote: `192.0.2.${other}` }, 't0', own === 1 ? BARE : file),
        addresses: [`10.1.0.${own}/24`],
      },
    ])
    const ports = (): number => b.plumbing().filter(({ name }) => /^tunnels-|-outer$/.test(name)).length
    expect([await ping(a, '10.1.0.2'), ports()]).toEqual(['timeout', 0])
    expect(b.failedModules()).toMatchObject([
      { kind: 'driver', place: expect.stringContaining('edited.mjs:4') },
    ])
    for (let i = 0; i < 2; i++) {
      await world.still(b.reloadModules(write('edited.mjs', bareText())))
      expect([await ping(a, '10.1.0.2'), ports()]).toEqual(['reply', 2])
    }
    b.removeLink('t0')
    expect(ports()).toBe(0)
  })

  const TO = { over: { udp: 9 }, remote: '192.0.2.2' }
  const KEY = { at: 4, bytes: 3, value: 5 }
  it.each([
    [
      [
        { ...TO, key: KEY },
        { ...TO, key: KEY },
      ],
      'link t1: t0 takes the packets from 192.0.2.2 to UDP port 9 with the key 5 already',
    ],
    [[{ ...TO, key: KEY }, TO], 'link t1: t0 takes the packets from 192.0.2.2 to UDP port 9 already'],
    [[{ ...TO, over: { udp: 7 } }], 'port 7: echo wants it, and the tunnel t0 has it'],
    [[{ ...TO, over: { ip: 6 } }], 'link t0: IP protocol 6 is taken'],
    [[{ ...TO, over: { ip: 44 } }], 'an extension header'],
    [[{ ...TO, remote: 'b' }], '"remote" must be the IP address of one host'],
    [[{ ...TO, remote: '239.1.1.1' }], '"remote" must be the IP address of one host'],
    [[{ ...TO, local: 'fd00::1' }], 'of one family'],
    [[{ ...TO, key: { ...KEY, value: 2 ** 24 } }], '"key.value" must be a whole number from 0 to 16777215'],
    [[{ ...TO, sourcePorts: [9, 8] }], '"sourcePorts[1]" must be'],
    [[{ ...TO, remotes: [] }], 'remotes'],
    [[undefined], 'must be an object'],
  ])('refuses %j', async (tunnels, message) => {
    const links = tunnels.map((tunnel, i) => bare(tunnel, `t${i}`))
    await expect(site().start('a', links, ECHO)).rejects.toThrow(message)
  })

  it('is no short cut in a lab for its own packets', async () => {
    const end = (remote: string) => ({ driver: { './gre.ts': { key: 1, remote } } })
    const overlay = { endpoints: ['a:t', 'b:t'], at: { a: end('10.76.0.10'), b: end('10.76.0.1') } }
    const nodes = { a: null, r: null, s: null, b: null }
    const text = JSON.stringify({
      version: 1,
      name: 'far',
      nodes,
      links: ['a -- r', 'r -- s', 's -- b', overlay],
    })
    const lab = parseLab(`${EXAMPLES}far.yaml`, text, { mode: 'sim', directory: EXAMPLES })
    const simulation = await startSimulation(lab, { log: () => {}, isSilent: true })
    const a = simulation.lab.node('a')
    const ping = a.network.ping({ address: '10.76.0.14', sequence: 1, timeoutMs: 3_000, bytes: 56 })
    expect([(await simulation.world.until(ping)).kind, warnings(a)]).toEqual(['reply', []])
    await simulation.end()
  })

  it.each([
    ['input', 'udp dport 4789 drop', false],
    ['output', 'udp dport 4789 drop', false],
    ['input', 'iifname "vx1" drop', false],
    ['output', 'oifname "vx1" drop', false],
    ['output', 'udp dport 4790 drop', true],
  ])('obeys the filter at %s: %s', async (hook, rule, passes) => {
    const { start, ping } = site()
    const filter = { rules: `table inet t { chain c { type filter hook ${hook} priority 0; ${rule}; }; }` }
    const a = await start('a', [wire('w', ['192.0.2.1/24']), vxlan(1, '192.0.2.2', '10.1.0.1/24')], {
      filter,
    })
    await start('b', [wire('w', ['192.0.2.2/24']), vxlan(1, '192.0.2.1', '10.1.0.2/24')])
    expect((await ping(a, '10.1.0.2')) === 'reply').toBe(passes)
  })

  it.each([
    ['192.0.2.', '192.0.3.', 24, 1_372],
    ['fd00::', 'fd03::', 64, 1_352],
  ])(
    'tells a host behind it of a path that is narrower than at its end (%s)',
    async (near, far, bits, mtu) => {
      const { start, echo } = site()
      const via = (address: string) => ({ routes: [{ to: 'default', via: address }] })
      const h = await start('h', [wire('h', ['10.9.0.2/24'])], via('10.9.0.1'))
      const ends = [
        wire('h', ['10.9.0.1/24']),
        wire('l', [`${near}1/${bits}`]),
        gre(1, `${far}2`, '10.1.0.1/24'),
      ]
      const a = await start('a', ends, { forwarding: true, ...via(`${near}9`) })
      const narrow = (n: number) => wire('r', [`${far}${n}/${bits}`], { mtu: 1_400 })
      await start('r', [wire('l', [`${near}9/${bits}`]), narrow(9)], { forwarding: true })
      const routes = [...via(`${far}9`).routes, { to: '10.9.0.0/24', link: 'gre1' }]
      const b = await start('b', [narrow(2), gre(1, `${near}1`, '10.1.0.2/24')], { ...ECHO, routes })
      const sizes: number[] = []
      watch(b, 'gre1', 'read', packet => sizes.push(packet.length))
      const socket = createSocket(h, 'udp4')
      for (let i = 0; i < 3; i++) {
        await echo(h, '10.1.0.2', 4)
        socket.send(Buffer.alloc(1_400), 9, '10.1.0.2')
      }
      await echo(h, '10.1.0.2', 4)
      socket.close()
      // The first datagram teaches `a`, the second `h`, and the third arrives in fragments.
      expect([linkOf(a, 'gre1').mtu, sizes.filter(size => size > 1_000)]).toEqual([
        mtu,
        [mtu - ((mtu - 20) % 8)],
      ])
    },
  )

  it('warns of a route that never comes, but not of one that goes as the node closes', async () => {
    const { world, start } = site()
    await start('b', [wire('w', ['192.0.2.2/24'])])
    const a = await start('a', [
      wire('w', ['192.0.2.1/24']),
      gre(1, '192.0.2.2', '10.1.0.1/24'),
      gre(2, '198.51.100.1', '10.2.0.1/24'),
    ])
    await world.run(9_000)
    expect(warnings(a)).toEqual([])
    await world.run(30_000)
    await world.until(a.close())
    expect(warnings(a)).toEqual(['tunnel.no-route gre2: no route leads to its remote address 198.51.100.1'])
  })

  it.each([
    ['192.0.2.2', []],
    ['192.0.2.1', ["gre1: its remote address 192.0.2.1 is this node's own"]],
    ['10.1.0.1', ["gre1: its remote address 10.1.0.1 is this node's own"]],
    ['10.1.0.2', ['the route 10.1.0.0/24 leads 10.1.0.2 into gre1']],
  ])('has its remote address %s judged by a dry run', async (remote, texts) => {
    const links = [gre(1, remote, '10.1.0.1/24'), wire('w', ['192.0.2.1/24'])]
    const config = checkNodeConfig({ version: 1, name: 'a', arena: { size: '16MiB' }, links })
    expect(await tryStart(FEATURES, config, folder)).toEqual(texts.map(text => expect.stringContaining(text)))
  })

  it('takes its addresses from options.address, and names one that is missing', async () => {
    const settings = "({ over: { udp: options.integer('port', 1, 99) }, remote: options.address('remote') })"
    const file = write('parsed.mjs', bareText().replace("options.value('tunnel')", settings))
    const link = (options: object, name = 't0') => ({ name, driver: { [file]: options } })
    const { pair, ping } = site()
    const [a] = await pair((own, other) =>
      ['192.0.2.', 'fd00::'].map((net, i) => ({
        ...link({ port: 9, remote: net + other }, `t${i}`),
        addresses: [`10.${i}.0.${own}/24`],
      })),
    )
    expect([await ping(a, '10.0.0.2'), await ping(a, '10.1.0.2')]).toEqual(['reply', 'reply'])
    for (const [options, text] of [
      [{ port: 9, remote: '192.0.2.2,fd00::2' }, 'not one of each family'],
      [{ port: 9, remote: '239.1.1.1' }, 'of one host, not "239.1.1.1"'],
      [{ port: 9 }, '"remote" is required, and must be an IP address'],
      [
        { prot: 9 },
        '"port" is required, and must be a whole number from 1 to 99; is "prot" a misspelling of it?',
      ],
    ] as const)
      await expect(site().start('c', [link(options)])).rejects.toThrow(text)
  })

  it('is a link of a lab', async () => {
    const file = `${EXAMPLES}vxlan.yaml`
    const lab = parseLab(file, `${readFileSync(file, 'utf8')}verify: true\n`, {
      mode: 'sim',
      directory: EXAMPLES,
    })
    const simulation = await startSimulation(lab, { log: () => {}, isSilent: true })
    const [n1, n2] = [simulation.lab.node('n1'), simulation.lab.node('n2')]
    const ping = n1.network.ping({ address: '10.77.3.2', sequence: 1, bytes: 3_000, timeoutMs: 3_000 })
    expect((await simulation.world.until(ping)).kind).toBe('reply')
    for (const node of [n1, n2]) expect(countersOf(node, 'vx0')['rx-bytes']).toBeGreaterThan(3_000)
    expect(warnings(n1)).toEqual([])
    await simulation.end()
  })
})

describe('a packet that re-enters its tunnel', () => {
  const SETTINGS =
    "settings: options => ({ remote: options.text('remote'), number: options.integer('number', 1, 254) })"
  const PORT = `let port
    defineProtocol({ name: 'p' + number, over: { ip: number }, start(given) { port = given; return { input() {} } } }).install(runtime)`
  const DRIVERS = {
    tunnel: write(
      'declared.mjs',
      `export default defineDriver({ name: 'declared', ${SETTINGS},
      tunnel: ({ remote, number }) => ({ over: { ip: number }, remote }), open: () => null,
      send: (mp, _, link) => link.lower[0].send(mp), receive: freemsg })`,
    ),
    defineProtocol: write(
      'protocol.mjs',
      `export default defineDriver({ name: 'protocol', ${SETTINGS},
      open({ runtime }, { remote, number }) { ${PORT}; return { port, remote } },
      send(mp, { port, remote }) { port.send(port.pathTo(remote), mp); freemsg(mp) } })`,
    ),
    UdpEndpoint: write(
      'endpoint.mjs',
      `export default defineDriver({ name: 'endpoint', ${SETTINGS},
      open: (link, { remote }) => ({ udp: UdpEndpoint.open(link.runtime), to: { address: parseAddress(remote), port: 9 } }),
      send(mp, { udp, to }) { if (!udp.sendTo(mp, to)) freemsg(mp) }, close: ({ udp }) => udp.close() })`,
    ),
    'a timer': write(
      'timer.mjs',
      `export default defineDriver({ name: 'timer', ${SETTINGS},
      open(link, { remote }) {
        const [udp, to, held] = [UdpEndpoint.open(link.runtime), { address: parseAddress(remote), port: 9 }, []]
        link.every(200, () => { for (const mp of held.splice(0)) if (!udp.sendTo(mp, to)) freemsg(mp) })
        return { udp, held } },
      send(mp, { held }) { held.push(mp) }, close({ udp, held }) { udp.close(); held.forEach(mp => freemsg(mp)) } })`,
    ),
    DriverInfo: write(
      'plain.mjs',
      `export default { name: 'plain', driver: true, hiwat: 9999, lowat: 1, close() {}, read: { put() {} },
      open({ stream: { runtime } }, { remote, number }) { ${PORT}; return { port, remote } },
      write: { put(q, mp) {
        if (mp.type !== M_DATA) return driverControl(q, mp, { mtu: 1400, capabilities: 0, up: true })
        q.state.port.send(q.state.port.pathTo(q.state.remote), mp); freemsg(mp) } } }`,
    ),
  }

  describe.each(Object.entries(DRIVERS))('of a driver with %s', (_, file) => {
    const link = (n: number, remote: string, more = {}) => ({
      ...{ name: `t${n}`, driver: { [file]: { remote, number: 100 + n } } },
      ...{ addresses: [`10.${n}.0.1/24`, `fd0${n}::1/64`], ...more },
    })
    const UPLINK = wire('w', ['192.0.2.1/24', 'fd00::1/64'])
    const routes = ['192.0.2.2', 'fd00::2'].map(via => ({ to: 'default', via, metric: 9 }))

    it.each([
      [
        [link(1, '198.51.100.1')],
        [{ to: '198.51.100.0/24', link: 't1' }],
        'the route 198.51.100.0/24 leads 198.51.100.1 into t1',
      ],
      [[link(1, '2001:db8::1')], [{ to: '::/0', link: 't1' }], 'the route ::/0 leads 2001:db8::1 into t1'],
      [
        [link(1, '198.51.100.1'), link(2, '198.51.100.2')],
        [
          { to: '198.51.100.1', link: 't2' },
          { to: '198.51.100.2', link: 't1' },
        ],
        'the route 198.51.100.2/32 leads 198.51.100.2 into t1',
      ],
    ])('is dropped, until the route is mended (%#)', async (links, wrong, text) => {
      const { start, ping } = site()
      const a = await start('a', [UPLINK, ...links], { routes })
      const b = await start('b', [wire('w', ['192.0.2.2/24', 'fd00::2/64'])])
      await ping(a, '10.1.0.2')
      expect([ipCount(b, 'not-ours'), warnings(a)]).toEqual([1, []])
      for (const route of wrong) a.network.addRoute(route)
      for (let i = 0; i < 2; i++) await ping(a, '10.1.0.2')
      expect([ipCount(a, 'tunnel-loop'), ipCount(b, 'not-ours')]).toEqual([2, 1])
      expect(warnings(a).length).toBeLessThanOrEqual(links.length)
      expect(warnings(a)[0]).toContain(text)
      a.network.removeRoute(wrong[0]!)
      await ping(a, '10.1.0.2')
      expect([ipCount(a, 'tunnel-loop'), ipCount(b, 'not-ours')]).toEqual([2, 2])
    })
  })

  it.each([
    ['198.51.100.1', '0.0.0.0/0', 56],
    ['198.51.100.1', '0.0.0.0/0', 1_400],
    ['2001:db8::1', '::/0', 56],
  ])('is found by its headers if it waits below UDP (%s, %s, %i bytes)', async (remote, to, bytes) => {
    const { world, start, ping } = site()
    const driver = { [DRIVERS.UdpEndpoint]: { remote, number: 1 } }
    const a = await start('a', [{ name: 't1', driver, addresses: ['10.1.0.1/24', 'fd01::1/64'] }], {
      routes: [{ to, link: 't1' }],
    })
    const { runtime } = a
    const { stream } = (protocolHosts.get(runtime)!.ip as Ip).bound[17]!
    const sides = { read: { put: putnext }, write: { put: putq, service() {} } }
    stream.push(builtIn({ name: 'late', hiwat: 99_999, lowat: 1, open: () => null, close() {}, ...sides }))
    const q = stream.find('late')!.other
    await ping(a, '10.1.0.2', bytes)
    for (let round = 0; round < 40 && q.first !== null; round++) {
      const held: streams.Mblk[] = []
      for (let mp = getq(q); mp !== null; mp = getq(q)) held.push(mp)
      for (const mp of held) putnext(q, mp)
      await world.run(1)
    }
    expect(q.first === null).toBe(true)
    expect(warnings(a)).toEqual([expect.stringContaining(`the route ${to} leads ${remote} into t1`)])
  })

  it('is found behind a delay on its link', async () => {
    const { start, ping } = site()
    for (const [i, file] of Object.values(DRIVERS).entries()) {
      const driver = { [file]: { remote: '198.51.100.1', number: 101 } }
      const link = {
        name: 't1',
        driver,
        addresses: ['10.1.0.1/24'],
        modules: [{ impair: { delay: '20ms' } }],
      }
      const a = await start(`a${i}`, [wire(`w${i}`, ['192.0.2.1/24']), link], {
        routes: [{ to: '0.0.0.0/0', link: 't1' }],
      })
      await ping(a, '10.1.0.2')
      expect([file, warnings(a)]).toEqual([file, [expect.stringContaining('leads 198.51.100.1 into t1')]])
    }
  })

  it('is found through a multiplexor that stands on the tunnel', async () => {
    const { start, ping } = site()
    const vlan = { name: 'v', driver: { [`${EXAMPLES}vlan.ts`]: { id: 5 } }, lower: ['vx1'], ethernet: true }
    const links = [wire('w', ['192.0.2.1/24']), vxlan(1, '192.0.2.2', '', { addresses: [] })]
    const a = await start('a', [...links, { ...vlan, addresses: ['10.1.0.1/24'] }])
    await start('b', [wire('w', ['192.0.2.2/24'])])
    await ping(a, '10.1.0.2')
    a.network.addRoute({ to: '192.0.2.2/32', via: '10.1.0.2' })
    await ping(a, '10.1.0.2')
    expect(ipCount(a, 'tunnel-loop')).toBeGreaterThan(0)
    expect(warnings(a)[0]).toContain('via 10.1.0.2 leads 192.0.2.2 into v.')
  })

  it('is named also if the tunnel has never had another route', async () => {
    const { start, ping } = site()
    const a = await start('a', [vxlan(1, '192.0.2.2', '10.1.0.1/24')], {
      routes: [{ to: 'default', via: '10.1.0.2' }],
    })
    expect(await ping(a, '10.1.0.2')).not.toBe('reply')
    expect(warnings(a)).toEqual([
      expect.stringContaining('the route 0.0.0.0/0 via 10.1.0.2 leads 192.0.2.2 into vx1'),
    ])
  })

  it.each([
    ['198.51.100.', '192.0.2.', 32],
    ['2001:db8::', 'fd00::', 128],
  ])('dies out between two nodes (%s)', async (far, near, bits) => {
    const { world, start, ping } = site()
    // Each node sends its outer packets to the other, which routes them into its own tunnel.
    const end = (name: string, own: number, other: number) =>
      start(
        name,
        [
          wire('w', [`192.0.2.${own}/24`, `fd00::${own}/64`]),
          gre(1, far + own, `10.1.0.${own}/24`, { addresses: [`10.1.0.${own}/24`, `fd01::${own}/64`] }),
        ],
        {
          forwarding: true,
          routes: [
            { to: `${far}${own}/${bits}`, via: near + other },
            { to: `${far}${other}/${bits}`, link: 'gre1' },
          ],
        },
      )
    const [a] = [await end('a', 1, 2), await end('b', 2, 1)]
    for (let i = 0; i < 60; i++) await ping(a, '10.1.0.9')
    const sent = ipCount(a, 'packets-out')
    await world.run(60_000)
    // A packet grows by 56 bytes or more in each round, so it makes at most 27.
    expect([ipCount(a, 'packets-out'), sent < 60 * 2 * 27]).toEqual([sent, true])
    expect([...warnings(a), ...warnings(world.node('b'))].join()).toContain('tunnel.loop')
  })
})
