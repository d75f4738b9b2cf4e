/**
 * Linux and a node each have two equal routes, as a host, a router and the end of a tunnel. A namespace at the far end
 * of their links sends them the same packets, and notes which link each of theirs takes.
 */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { release } from 'node:os'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import {
  missing,
  missingProgram,
  shim,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import { fragmentHeader, ipv4Packet, ipv6Packet } from '../support/inet/packets.ts'
import { HANG_MS, until } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip', 'ipv6') || missingProgram('python3')
/** Since 6.16, Linux spreads TCP connections to one address, and its IPv4 prefers the path of a given source. */
const isRecent = release().localeCompare('6.16', 'en', { numeric: true }) >= 0
/** All of them take one link once in two thousand million runs. */
const FLOWS = Array.from({ length: 32 }, (_, i) => i)
const LINKS = [0, 1, 2]
const PEER_MAC = '02:00:00:00:01:00'
const macOf = (link: number): string => `02:00:00:00:00:0${link}`

/** Sends each line of its input on link 0, and prints the IP packets that arrive on the other links. */
const OBSERVER = `
import socket, sys, threading
s = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
s.setsockopt(socket.SOL_SOCKET, 33, 1 << 23)
def watch():
    while True:
        data, (link, kind, way, *_) = s.recvfrom(2048)
        if way == socket.PACKET_HOST and kind in (0x800, 0x86dd): print(link[-1], data[:128].hex(), flush=True)
threading.Thread(target=watch, daemon=True).start()
print('ready', flush=True)
for line in sys.stdin:
    s.sendto(bytes.fromhex(line), ('up0', 0x800 if line[0] == '4' else 0x86dd, 0, 0, bytes.fromhex('020000000000')))
`

interface Sending {
  readonly how: 'udp' | 'connected' | 'tcp'
  readonly to: string
  readonly port: number
  readonly from?: string
  /** The sizes of each flow's datagrams. */
  readonly sizes?: number[]
}

/** Starts the flows. Its text also runs on Linux, so it uses nothing around it. */
async function startFlows(
  udp: (type: 'udp4' | 'udp6') => import('node:dgram').Socket,
  connect: (options: { host: string; port: number; localAddress?: string }) => { destroy(): unknown },
  { how, to, port, from, sizes = [8] }: Sending,
): Promise<() => void> {
  const closes: (() => unknown)[] = []
  for (let i = 0; i < 32; i++) {
    if (how === 'tcp') {
      const socket = connect({ host: to, port, ...(from && { localAddress: from }) })
      closes.push(() => socket.destroy())
      continue
    }
    const socket = udp(to.includes(':') ? 'udp6' : 'udp4')
    closes.push(() => socket.close())
    await new Promise<void>(done => socket.bind(0, from, done))
    if (how === 'connected') await new Promise<void>(done => socket.connect(port, to, done))
    for (const data of sizes.map(size => Buffer.alloc(size)))
      await new Promise(done => (how === 'udp' ? socket.send(data, port, to, done) : socket.send(data, done)))
  }
  await new Promise(done => setImmediate(done))
  return () => closes.map(close => close())
}

interface Seen {
  readonly link: number
  /** The link whose address is the source. */
  readonly sourceLink: number
  readonly protocol: number
  /** The identification of a fragment; null for a whole packet. */
  readonly id: number | null
  /** Null in a later fragment. */
  readonly transport: Buffer | null
}

function parse(line: string): Seen {
  const [link, packet] = [Number(line[0]), Buffer.from(line.slice(2), 'hex')]
  if (packet[0]! >> 4 === 4) {
    const fragment = packet.readUint16BE(6) & 0x3fff
    const id = fragment === 0 ? null : packet.readUint16BE(4)
    const transport = (fragment & 0x1fff) === 0 ? packet.subarray(20) : null
    return { link, sourceLink: packet[14]!, protocol: packet[9]!, id, transport }
  }
  const from = { link, sourceLink: packet[11]! }
  if (packet[6] !== 44) return { ...from, protocol: packet[6]!, id: null, transport: packet.subarray(40) }
  const transport = packet.readUint16BE(42) >> 3 === 0 ? packet.subarray(48) : null
  return { ...from, protocol: packet[40]!, id: packet.readUint32BE(44), transport }
}

const FAMILIES = [
  {
    family: 4,
    far: '192.0.2.7',
    prefix: '192.0.2.0/24',
    on: (link: number, n: number) => `10.1.${link}.${n}`,
  },
  {
    family: 6,
    far: '2001:db8::7',
    prefix: '2001:db8::/64',
    on: (link: number, n: number) => `fd01:${link}::${n}`,
  },
]
const addressesOn = (link: number, n: number): string[] => [`10.1.${link}.${n}/24`, `fd01:${link}::${n}/64`]
const linksOf = (packets: readonly Seen[]): number[] => [...new Set(packets.map(({ link }) => link))].sort()
const portOf = ({ transport }: Seen, at: number): number | undefined => transport?.readUint16BE(at)

const linksByPort = (packets: readonly Seen[], at = 0): Map<unknown, number> =>
  new Map(packets.map(one => [portOf(one, at), one.link]))

describe.skipIf(reason !== '').each(['Linux', 'a node'])(
  titleWithSkipReason('two equal routes of %s', reason),
  who => {
    const isLinux = who === 'Linux'
    const [far, own] = ['far', 'own'].map(name => `pxmp-${name}-${process.pid}`) as [string, string]
    const ip = (netns: string, lines: string[]): unknown =>
      execFileSync('ip', ['-n', netns, '-batch', '-'], { input: lines.join('\n'), stdio: 'pipe' })
    const sysctl = (key: string, value: number): unknown =>
      execFileSync('ip', ['netns', 'exec', own, 'sh', '-c', `echo ${value} > /proc/sys/net/${key}`])
    let node: Node | undefined
    let observer: ChildProcess | undefined
    let seen: Seen[] = []
    let hasVxlan = true

    function hashPorts(isOn: boolean): void {
      if (isLinux) for (const family of [4, 6]) sysctl(`ipv${family}/fib_multipath_hash_policy`, +isOn)
    }

    function setPaths({ prefix, on }: (typeof FAMILIES)[number], before: number[], links: number[]): void {
      const hops = links.map(link => `nexthop via ${on(link, 2)}`).join(' ')
      if (isLinux) return void ip(own, [`route replace ${prefix} ${hops}`])
      for (const link of before)
        if (!links.includes(link)) node!.network.removeRoute({ to: prefix, via: on(link, 2) })
      for (const link of links)
        if (!before.includes(link)) node!.network.addRoute({ to: prefix, via: on(link, 2) })
    }

    function startLinux(): void {
      createNamespace(shim as Shim, own)
      for (const link of LINKS)
        ip(own, [
          `link add up${link} address ${macOf(link)} up type veth peer name up${link} netns ${far}`,
          ...addressesOn(link, 1).map(
            address => `address add ${address} dev up${link}${address.includes(':') ? ' nodad' : ''}`,
          ),
          ...FAMILIES.map(({ on }) => `neighbour add ${on(link, 2)} lladdr ${PEER_MAC} dev up${link}`),
        ])
      for (const key of ['ipv4/ip_forward', 'ipv6/conf/all/forwarding']) sysctl(key, 1)
    }

    async function startNode(): Promise<void> {
      const links = LINKS.map(link => ({
        ...{
          name: `up${link}`,
          driver: 'tap',
          netns: far,
          mac: macOf(link),
          addresses: addressesOn(link, 1),
        },
        neighbours: Object.fromEntries(FAMILIES.map(({ on }) => [on(link, 2), PEER_MAC])),
      }))
      const tunnels = FAMILIES.map(({ family, far: remote, on }) => ({
        name: `vx${family}`,
        driver: {
          [`${PACKAGE_ROOT}docs/examples/modules/vxlan.ts`]: { vni: family, remote, local: on(2, 1) },
        },
        ...{
          ethernet: true,
          addresses: [`10.${family}.0.1/24`],
          neighbours: { [`10.${family}.0.2`]: PEER_MAC },
        },
      }))
      const routes = FAMILIES.flatMap(({ prefix, on }) =>
        [1, 2].map(link => ({ to: prefix, via: on(link, 2) })),
      )
      const config = { version: 1, name: 'n', forwarding: true, multipath: true, routes }
      node = await Node.start(checkNodeConfig({ ...config, links: [...links, ...tunnels] }))
    }

    beforeAll(async () => {
      createNamespace(shim as Shim, far)
      if (isLinux) startLinux()
      else
        ip(
          far,
          LINKS.map(link => `tuntap add up${link} mode tap`),
        )
      ip(
        far,
        LINKS.map(link => `link set up${link} address ${PEER_MAC} up`),
      )
      if (isLinux) {
        const links = (): string =>
          execFileSync('ip', ['-n', own, 'link', 'show', 'type', 'veth'], { encoding: 'utf8' })
        await until(() => links().match(/state UP/g)?.length === LINKS.length, 'the carriers')
        for (const each of FAMILIES) setPaths(each, [], [1, 2])
      } else await startNode()
      try {
        for (const { family, far: remote, on } of isLinux ? FAMILIES : [])
          ip(own, [
            `link add vx${family} up type vxlan id ${family} local ${on(2, 1)} remote ${remote} dstport 4789`,
            `address add 10.${family}.0.1/24 dev vx${family}`,
            `neighbour add 10.${family}.0.2 lladdr ${PEER_MAC} dev vx${family}`,
          ])
      } catch (error) {
        if (!String(error).includes('Unknown device type')) throw error
        hasVxlan = false
      }
      hashPorts(true)
      observer = spawn('ip', ['netns', 'exec', far, 'python3', '-c', OBSERVER], {
        stdio: ['pipe', 'pipe', 'inherit'],
      })
      let isReady = false
      createInterface(observer.stdout!).on('line', line => {
        if (line === 'ready') isReady = true
        else seen.push(parse(line))
      })
      await until(() => isReady, 'the observer')
    })

    afterAll(async () => {
      observer?.kill()
      await node?.close()
      for (const netns of isLinux ? [far, own] : [far]) deleteNamespace(shim as Shim, netns)
    })

    /** @returns the packets of `act` that pass `isWanted`, once there are `count` */
    async function packetsOf(
      act: () => unknown,
      count: number,
      isWanted: (packet: Seen) => boolean,
    ): Promise<Seen[]> {
      seen = []
      const close = await act()
      await until(() => seen.filter(isWanted).length >= count, `${count} packets`)
      if (typeof close === 'function') close()
      return seen.filter(isWanted)
    }

    function send(sending: Sending): Promise<unknown> {
      if (!isLinux) return startFlows(type => createSocket(node!, type), netOn(node!).connect, sending)
      const code = `(${startFlows})(require('dgram').createSocket, require('net').connect, ${JSON.stringify(sending)})`
      const words = ['netns', 'exec', own, process.execPath, '-e', `${code}.then(close => close())`]
      return promisify(execFile)('ip', words, { timeout: HANG_MS })
    }

    let lastPort = 9_000
    /** The packets of 32 flows to a port that no other test uses. */
    function sent(sending: Omit<Sending, 'port'>, each = 1): Promise<Seen[]> {
      const port = ++lastPort
      const isWanted = (packet: Seen): boolean => packet.id !== null || portOf(packet, 2) === port
      return packetsOf(() => send({ ...sending, port }), FLOWS.length * each, isWanted)
    }

    describe.each(FAMILIES)('IPv$family', each => {
      const { family, far: to, on } = each
      const prefersPath = !isLinux || (isRecent && family === 4)
      const zeros = (count: number): number[] => Array(count).fill(0)
      const server = family === 4 ? [192, 0, 2, 7] : [0x20, 1, 0xd, 0xb8, ...zeros(11), 7]
      const client = (n: number): number[] => (family === 4 ? [10, 1, 0, n] : [0xfd, 1, ...zeros(13), n])
      const datagram = (from: number, port: number): Uint8Array =>
        Uint8Array.of(0, from, 0, port, 0, 16, 1, 1, ...zeros(8))
      const packet = (
        source: number[],
        destination: number[],
        data: Uint8Array,
        protocol = 17,
      ): Uint8Array =>
        family === 4
          ? ipv4Packet(data, { protocol, source, destination })
          : ipv6Packet(data, { nextHeader: protocol, source, destination })
      const forwarded = (packets: Uint8Array[]): Promise<Seen[]> =>
        packetsOf(
          () => observer!.stdin!.write(packets.map(one => `${one.toHex()}\n`).join('')),
          packets.length,
          ({ link, sourceLink }) => link !== 0 && sourceLink === 0,
        )

      it.for(['udp', 'connected', 'tcp'] as const)(
        'an unbound flow has the source of its path: %s',
        async (how, { skip }) => {
          if (isLinux && !isRecent) skip('Linux is older than 6.16')
          const packets = await sent({ how, to })
          expect(linksOf(packets)).toEqual([1, 2])
          expect(packets.filter(({ link, sourceLink }) => link !== sourceLink)).toEqual([])
        },
      )

      it.for([
        ['udp', 1],
        ['tcp', 2],
      ] as const)('a bound flow takes the path of its source: %s', async ([how, link], { skip }) => {
        if (!prefersPath) skip('Linux does so only for IPv4, and since 6.16')
        expect(linksOf(await sent({ how, to, from: on(link, 1) }))).toEqual([link])
      })

      it('flows from the address of another link take both paths', async () => {
        expect(linksOf(await sent({ how: 'udp', to, from: on(0, 1) }))).toEqual([1, 2])
      })

      it('a host sends fragments on the path of their flow', async () => {
        const packets = await sent({ how: 'udp', to, from: on(0, 1), sizes: [8, 2_000] }, 3)
        const whole = packets.filter(({ id }) => id === null)
        const first = packets.filter(({ id, transport }) => id !== null && transport !== null)
        const ways = (fragments: Seen[]): string[] => fragments.map(({ id, link }) => `${id} ${link}`).sort()
        expect(linksByPort(first)).toEqual(linksByPort(whole))
        expect(ways(packets.filter(({ transport }) => transport === null))).toEqual(ways(first))
      })

      it('a router spreads flows by their ports, and sends all their fragments on one path', async () => {
        const flows = FLOWS.map(i => packet(client(9), server, datagram(i + 1, 7)))
        const whole = await forwarded([...flows, ...flows])
        expect(linksOf(whole)).toEqual([1, 2])
        expect(new Set(whole.map(one => `${portOf(one, 0)} ${one.link}`)).size).toBe(FLOWS.length)
        const ends = { source: client(9), destination: server }
        const fragments = FLOWS.flatMap(i =>
          [0, 16].map(offset => {
            const [data, more] = [datagram(i + 1 + 4 * offset, 7), offset === 0]
            return family === 4
              ? ipv4Packet(data, { ...ends, protocol: 17, offset, more, identification: i })
              : ipv6Packet(data, { ...ends, nextHeader: 17, headers: [fragmentHeader(offset, more, i)] })
          }),
        )
        expect(linksOf(await forwarded(fragments))).toHaveLength(1)
      })

      it('RFC 7690: a router sends an ICMP error on the path of the quoted flow', async ({
        onTestFinished,
      }) => {
        // Linux looks into an error only while it hashes no ports.
        hashPorts(false)
        onTestFinished(() => hashPorts(true))
        const flows = await forwarded(FLOWS.map(i => packet(client(10 + i), server, datagram(10 + i, 7))))
        const errors = await forwarded(
          FLOWS.map(i => {
            const quote = packet(server, client(10 + i), datagram(7, 10 + i))
            const error = Uint8Array.of(...(family === 4 ? [3, 4] : [2, 0]), 0, 0, 0, 0, 5, 0, ...quote)
            return packet(client(2), server, error, family === 4 ? 1 : 58)
          }),
        )
        expect(linksOf(flows)).toEqual([1, 2])
        const quotedPort = 8 + (family === 4 ? 20 : 40) + 2
        expect(linksByPort(errors, quotedPort)).toEqual(linksByPort(flows))
      })

      it('a tunnel keeps its source when the path of that address goes and returns', async ({ skip }) => {
        if (!hasVxlan) skip('the kernel has no VXLAN')
        const outer = (): Promise<Seen[]> => {
          const port = ++lastPort
          // The headers of UDP, VXLAN, Ethernet and IPv4 come before the inner ports.
          const isWanted = (one: Seen): boolean => portOf(one, 2) === 4_789 && portOf(one, 52) === port
          return packetsOf(() => send({ how: 'udp', to: `10.${family}.0.2`, port }), FLOWS.length, isWanted)
        }
        const before = await outer()
        setPaths(each, [1, 2], [1])
        const cut = await outer()
        setPaths(each, [1], [1, 2])
        const after = await outer()
        expect(new Set([...before, ...cut, ...after].map(({ sourceLink }) => sourceLink))).toEqual(
          new Set([2]),
        )
        expect(linksOf(cut)).toEqual([1])
        if (prefersPath) expect([linksOf(before), linksOf(after)]).toEqual([[2], [2]])
      })
    })
  },
)
