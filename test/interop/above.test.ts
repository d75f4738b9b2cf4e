/** Linux programs on two nodes that have their kernels above them. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import type { InetNetwork } from '../../src/node/network/inet-network.ts'
import { formatAddress } from '../../src/stack/base/address/address.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import {
  missing,
  missingProgram,
  shim,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { HANG_S, until } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip', 'ipv6') || missingProgram('python3', 'ping')
const run = promisify(execFile)
const [A, B] = [
  ['10.9.0.1', 'fd09::1'],
  ['10.9.0.2', 'fd09::2'],
] as const

let count = 0

/** A namespace with a program in it. */
async function place() {
  const netns = `pxa-${process.pid}-${count++}`
  createNamespace(shim!, netns)
  const inside = ['netns', 'exec', netns]
  const child = spawn('ip', [...inside, 'python3', 'test/interop/above-peer.py', `${HANG_S}`], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  onTestFinished(() => {
    child.kill()
    deleteNamespace(shim!, netns)
  })
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const shell = async (line: string): Promise<string> =>
    (await run('ip', [...inside, 'sh', '-c', line])).stdout.trim()
  await shell('ip link set lo up')
  const linux = async (code: string): Promise<unknown> => {
    child.stdin.write(`${code}\n`)
    return JSON.parse((await lines.next()).value!)
  }
  return { netns, shell, linux }
}

async function start(keys: object): Promise<Node> {
  const config = {
    version: 1,
    name: `n${count++}`,
    control: false,
    guard: false,
    arena: { size: '32MiB' },
    ...keys,
  }
  const node = await Node.start(checkNodeConfig(config))
  onTestFinished(async () => {
    expect(node.events.since().filter(({ name }) => name === 'ip.above')).toEqual([])
    expect((await node.close()).arenaWhole).toBe(true)
  })
  return node
}

const self = (netns: string, [v4, v6]: readonly string[]) => ({
  name: 'self',
  driver: 'tun',
  above: true,
  netns,
  addresses: [`${v4}/32`, `${v6}/128`],
})

/** Two nodes with a link that is narrower than their kernels' devices. */
async function pair(keysOfB: object = {}) {
  const [a, b, fabric] = [await place(), await place(), await place()]
  await fabric.shell('ip link add br0 up type bridge mcast_snooping 0')
  const host = (netns: string, n: number, keys: object): Promise<Node> => {
    const addresses = [`10.8.0.${n}/24`, `fd08::${n}/64`]
    const eth0 = {
      name: 'eth0',
      driver: 'tap',
      device: `t${n}`,
      netns: fabric.netns,
      kernel: { bridge: 'br0' },
      eager: true,
      mtu: 1_300,
      addresses,
      source: { link: 'self' },
    }
    const routes = [
      { to: '10.9.0.0/24', via: `10.8.0.${3 - n}` },
      { to: 'fd09::/64', via: `fd08::${3 - n}` },
    ]
    return start({ links: [self(netns, n === 1 ? A : B), eth0], routes, ...keys })
  }
  return {
    a: { ...a, node: await host(a.netns, 1, {}) },
    b: { ...b, node: await host(b.netns, 2, { services: ['echo'], ...keysOfB }) },
  }
}

const stackOf = (node: Node) => (node.network as InetNetwork).stack
const groupsOf = (node: Node): string[] =>
  stackOf(node).cores.ip.groups.all.map(({ words }) =>
    formatAddress({ family: words[0] === 0 ? 4 : 6, words }),
  )
const listen = (node: Node, port: number, address?: string): TcpListener =>
  TcpListener.open(node.runtime, { port, service: null, ...(address && { address }) })

async function datagrams(node: Node, type: 'udp4' | 'udp6', port: number, reuseAddr = false) {
  const socket = createSocket(node, { type, reuseAddr }).bind(port)
  const heard: string[] = []
  socket.on('message', data => heard.push(String(data)))
  await once(socket, 'listening')
  return { socket, heard }
}

async function echoByStack(node: Node, host: string, port: number): Promise<string> {
  const socket = netOn(node).connect({ host, port })
  socket.write('echoed')
  const [data] = await once(socket, 'data')
  socket.destroy()
  return String(data)
}

describe.skipIf(reason !== '')(titleWithSkipReason('a node with the kernel above it', reason), () => {
  const STATEFUL = `table inet f {
    chain i { type filter hook input priority 0; policy drop; ct state established,related accept
      ct state new th dport { 7, 80, 81 } accept; icmp type echo-request ip daddr ${B[0]} accept; icmpv6 type echo-request ip6 daddr ${B[1]} accept; }
    chain o { type filter hook output priority 0; ct state invalid drop; tcp dport 82 reject with tcp reset; udp dport 82 reject; }
  }`

  it.each([{}, { filter: STATEFUL }, { processors: 3 }, { processors: 3, filter: STATEFUL }])(
    'carries TCP, UDP and ping of Linux programs (%#)',
    async keys => {
      const { a, b } = await pair(keys)
      await a.linux('serve(80), serve(82)')
      await b.linux('serve(80)')
      const calls = [0, 1].flatMap(
        i =>
          [
            [a, B[i], 80],
            [a, B[i], 7],
            [b, A[i], 80],
            [b, B[i], 80],
            [b, B[i], 7],
          ] as const,
      )
      for (const [from, to, port] of calls) {
        const call = `'${to}', ${port}`
        expect(
          await from.linux(`tcp(${call}, 300_000), udp(${call}, 1_400), udp(${call}, 9_000)`),
          call,
        ).toEqual([300_000, 1_400, 9_000])
        expect(await from.linux(`{tcp(${call}) + udp(${call}) for _ in range(8)} == {2}`), call).toBe(true)
      }
      for (const [from, to] of calls.filter(([, , port]) => port === 80))
        expect(await from.shell(`ping -c 1 -s 2000 -W ${HANG_S} ${to}`)).toContain('1 received')
      for (const to of B) {
        expect(await echoByStack(a.node, to, 80)).toBe('echoed')
        expect(await echoByStack(b.node, to, 80)).toBe('echoed')
        expect([await a.linux(`tcp('${to}', 81)`), await a.linux(`udp('${to}', 81)`)]).toEqual([
          'ECONNREFUSED',
          'ECONNREFUSED',
        ])
      }
      expect(b.node.counters()).toMatchObject({ tcp: { 'no-listener': 2 }, udp: { 'no-listener': 2 } })
      for (const call of A.flatMap(to => [`tcp('${to}', 82)`, `udp('${to}', 82)`]))
        expect(await b.linux(call), call).toBe('filter' in keys ? 'ECONNREFUSED' : 1)
      expect(await b.linux("tcp('10.7.0.1', 80)")).toBe('ENETUNREACH')
    },
  )

  it.each([1, 2])('shares one space of ports, on %i processors', async processors => {
    const { a, b } = await pair({ processors })
    for (const kind of ['SOCK_STREAM', 'SOCK_DGRAM'])
      for (const address of ['::', '0.0.0.0', ...B])
        expect(await b.linux(`bound(${kind}, '${address}', 7, True)`)).toBe('EADDRINUSE')
    expect([await b.linux("tcp('127.0.0.1', 7)"), await b.linux("udp('127.0.0.1', 7)")]).toEqual([
      'ECONNREFUSED',
      'ECONNREFUSED',
    ])

    await b.linux(`(held := bound(SOCK_STREAM, '${B[0]}', 90, True)), serve(91)`)
    expect(() => listen(b.node, 90)).toThrow('a Linux program on this node has TCP port 90')
    await expect(datagrams(b.node, 'udp4', 91)).rejects.toMatchObject({ code: 'EADDRINUSE' })
    for (const address of ['10.8.0.2', '127.0.0.1']) listen(b.node, 90, address).close()

    // The Linux server closes first, so its connection stays in TIME-WAIT.
    await a.linux(`(c := connected(SOCK_STREAM, '${B[0]}', 90))`)
    await b.linux('held.accept()[0].close(), held.close()')
    await a.linux('c.recv(1), c.close()')
    const listener = listen(b.node, 90)
    expect(await b.linux("bound(SOCK_STREAM, '::', 90, True)")).toBe('EADDRINUSE')
    listener.close()
    expect(await b.linux("bound(SOCK_STREAM, '::', 90, True)")).toBe('ok')
  })

  it('chooses no port that Linux has, and holds few descriptors', async () => {
    const { a } = await pair()
    expect(await a.shell('cat /proc/sys/net/ipv4/ip_local_port_range')).toBe('16384\t32767')
    await stackOf(a.node).setPortRange(40_000, 40_020)
    await a.linux('[serve(port) for port in range(40_000, 40_020)]')
    expect(listen(a.node, 0).local.port).toBe(40_020)
    expect((await datagrams(a.node, 'udp4', 0)).socket.address().port).toBe(40_020)
    await stackOf(a.node).setPortRange(41_000, 50_000)
    const many = await Promise.all(Array.from({ length: 2_000 }, () => datagrams(a.node, 'udp4', 0)))
    const held = async (): Promise<number> => Number(await a.shell('tail -n +2 /proc/net/udp | wc -l'))
    expect(await held()).toBeLessThanOrEqual(1_024)
    for (const { socket } of many) socket.close()
    await until(async () => (await held()) === 1)
  })

  it.each([1, 2])('gives each socket one copy of a datagram to many, on %i processors', async processors => {
    const { a, b } = await pair({ processors })
    for (const [i, to] of ['239.1.2.3', 'ff05::123', '10.8.0.255', '255.255.255.255'].entries()) {
      const [port, isGroup] = [5_000 + i, i < 2]
      const ofStacks: Awaited<ReturnType<typeof datagrams>>[] = []
      for (const { linux, node } of [a, b]) {
        await linux(
          isGroup ? `(m := member('${to}', ${port}))` : `(m := bound(SOCK_DGRAM, '0.0.0.0', ${port}, True))`,
        )
        if (isGroup) await until(() => groupsOf(node).includes(to))
        ofStacks.push(await datagrams(node, i === 1 ? 'udp6' : 'udp4', port, true))
        if (isGroup) ofStacks.at(-1)!.socket.addMembership(to)
        else ofStacks.at(-1)!.socket.setBroadcast(true)
      }
      const texts = ['linux', 'stack', 'far']
      const sends = [
        () => b.linux(`shout('${to}', ${port}, 'linux')`),
        () => ofStacks[1]!.socket.send('stack', port, to),
        () => a.linux(`shout('${to}', ${port}, 'far')`),
      ]
      for (const [j, send] of sends.entries()) {
        await send()
        for (const { linux } of [a, b]) expect(await linux('heard(m, 1)'), to).toEqual([texts[j]])
        for (const { heard } of ofStacks) await until(() => heard.length > j)
      }
      expect(ofStacks.map(({ heard }) => heard)).toEqual([texts, texts])
      for (const { socket } of ofStacks) socket.close()
      await b.linux('m.close()')
      await until(() => groupsOf(b.node).length === 0)
    }
  })

  it('gives the kernel the addresses of links that come and go, and restores them after a down', async () => {
    const { a, b } = await pair()
    const addresses = async (): Promise<string[]> =>
      (await b.shell('ip -br address show self'))
        .split(/\s+/)
        .slice(2)
        .map(one => one.split('/')[0]!)
        .sort()
    const before = await addresses()
    expect(before).toEqual(['10.8.0.2', B[0], 'fd08::2', B[1]])
    await b.linux('serve(80)')
    b.node.network.holdAddress!('10.8.0.99')
    expect(await a.linux("tcp('10.8.0.99', 80), tcp('10.8.0.99', 7)")).toEqual([1, 1])
    b.node.network.releaseAddress!('10.8.0.99')

    const eth1 = {
      name: 'eth1',
      driver: 'wire',
      wire: 'x',
      addresses: ['10.7.0.1/24'],
      silent: ['fd07::7/128'],
    }
    b.node.addLink(checkNodeConfig({ version: 1, name: 'b', links: [eth1] }).links[0]!)
    expect(await b.linux("tcp('10.7.0.1', 7), tcp('fd07::7', 80)")).toEqual([1, 1])
    expect(await b.linux(`source('${A[0]}'), source('${A[1]}')`)).toEqual(B)
    expect(await b.linux(`connected(SOCK_DGRAM, '${A[0]}', 9).getsockopt(IPPROTO_IP, IP_MTU)`)).toBe(1_300)
    b.node.removeLink('eth1')
    expect(await addresses()).toEqual(before)
    expect(await b.shell('ip rule; ip -6 rule')).not.toMatch(/10\.7\.|fd07|\.99/)

    await b.shell('ip link set self down; ip link set self up')
    await until(async () => (await b.shell('ip -6 route')).includes('default'))
    expect(await b.linux(`tcp('${B[0]}', 7), tcp('${B[1]}', 7)`)).toEqual([1, 1])
  })

  it('takes over a device with the addresses, programs and groups of a former node', async () => {
    const { netns, shell, linux } = await place()
    await shell('ip tuntap add self mode tun; ip link set self up')
    const former = await start({ links: [self(netns, A)] })
    await linux("serve(80), (m := member('239.1.2.3', 5000)), (n := member('ff05::123', 5001))")
    await until(() => groupsOf(former).length === 2)
    await former.close()
    // The kernel repeats a report within a second, so only a query finds the groups after that.
    await shell('sleep 1.1')
    const node = await start({ links: [self(netns, B)], services: ['echo'] })
    expect(await shell('ip -br address show self')).not.toMatch(/10\.9\.0\.1|fd09::1/)
    for (const to of B) expect(await linux(`tcp('${to}', 7), tcp('${to}', 80)`)).toEqual([1, 1])
    await until(() => groupsOf(node).length === 2)
  })

  it("leaves Linux's clients their answers when a user's protocols replace TCP and UDP", async () => {
    const modules = ['mini-tcp', 'plain-udp'].map(name => resolve(`docs/examples/modules/${name}.ts`))
    const { a, b } = await pair({
      modules,
      replace: { tcp: 'mini-tcp', udp: 'plain-udp' },
      services: { echo: { port: 20_000 } },
    })
    await a.linux('serve(80)')
    expect(await b.linux(`tcp('${A[0]}', 80, 100_000), udp('${A[1]}', 80)`)).toEqual([100_000, 1])
    for (const { linux } of [a, b])
      expect(await linux(`tcp('${B[0]}', 20_000), udp('${B[1]}', 20_000)`)).toEqual([1, 1])
    expect(await b.linux('serve(20_000)')).toBe('EADDRINUSE')
    expect(await a.linux(`tcp('${B[0]}', 81)`)).toBe('ECONNREFUSED')
  })

  it('works without IPv6 in the kernel', async () => {
    const { netns, shell, linux } = await place()
    await shell('echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6')
    const node = await start({ links: [self(netns, A)], services: ['echo'] })
    expect(await linux(`tcp('${A[0]}', 7)`)).toBe(1)
    expect(await linux("bound(SOCK_STREAM, '0.0.0.0', 7, True)")).toBe('EADDRINUSE')
    await expect(echoByStack(node, A[1], 81)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
  })

  it('refuses a namespace that has a default route, and leaves it alone', async () => {
    const { netns, shell } = await place()
    await shell('ip link add v0 up type veth peer v1; ip link set v1 up; ip route add default dev v0')
    const state = (): Promise<string> => shell('ip -4 route; ip rule; ls /sys/class/net')
    const before = await state()
    await expect(start({ links: [self(netns, A)] })).rejects.toThrow('needs a network namespace of its own')
    expect(await state()).toBe(before)
  })
})
