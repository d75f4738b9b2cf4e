/** The threads of a node on real devices with several queues: the kernel is their peer. */
import { execFile, spawn } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const reason = [
  missing('shim', 'namespaces', 'tun', 'ip', 'packet'),
  existsSync(here('../../dist/node/processors/thread.js')) ? '' : 'dist is not built',
  ...['python3', 'dnsmasq'].map(name => (findProgram([name]) === null ? `no ${name}` : '')),
]
  .filter(text => text !== '')
  .join(', ')

const NETNS = `pxp-${process.pid}`
const FAR = `${NETNS}-far`
const KERNEL = ['10.77.1.1/24', 'fd77:1::1/64']
const ADDRESSES = ['10.77.1.2', 'fd77:1::2']
const COMMON = { name: 'l0', netns: NETNS, addresses: ['10.77.1.2/24', 'fd77:1::2/64'] }
const LINKS = {
  tun: { ...COMMON, driver: 'tun', kernel: { addresses: KERNEL } },
  tap: { ...COMMON, driver: 'tap', kernel: { addresses: KERNEL } },
  ethernet: { ...COMMON, driver: 'ethernet', device: 'n0' },
}

describe.skipIf(reason !== '')(titleWithSkipReason('a node with several processors', reason), () => {
  const nodes: Node[] = []
  const inside = async (netns: string, ...command: string[]): Promise<string> =>
    (await promisify(execFile)('ip', ['netns', 'exec', netns, ...command])).stdout.trim()
  const shell = (line: string, netns = NETNS): Promise<string> => inside(netns, 'sh', '-ec', line)
  const echoes = (port: number, addresses = ADDRESSES): Promise<string> =>
    inside(NETNS, 'python3', here('processors-peer.py'), String(port), ...addresses)
  const configOf = (config: object) =>
    checkNodeConfig({
      version: 1,
      name: 'n1',
      arena: { size: '16MiB' },
      guard: false,
      processors: 3,
      ...config,
    })

  async function start(config: object): Promise<Node> {
    const node = await Node.start(configOf(config))
    nodes.push(node)
    return node
  }

  /** An echo of TCP and UDP that exists on the first processor alone. */
  async function echoOnFirst({ network }: Node, port: number): Promise<void> {
    const listener = await network.listenStreams({ port })
    listener.onConnection = socket => socket.on('error', () => {}).pipe(socket)
    const endpoint = network.openDatagrams({ family: 6, port })
    endpoint.onDatagram = ({ data, from, port }) => void endpoint.send(data, { address: from, port })
  }

  beforeEach(async () => {
    for (const netns of [NETNS, FAR]) {
      createNamespace(shim!, netns)
      await shell('echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad; ip link set lo up', netns)
    }
  })

  afterEach(async () => {
    const reports = await Promise.all(nodes.splice(0).map(node => node.close()))
    const left = await shell('ip -o link show type tun')
    for (const netns of [NETNS, FAR]) deleteNamespace(shim!, netns)
    expect(reports.every(({ arenaWhole }) => arenaWhole)).toBe(true)
    expect(left).toBe('')
  })

  it.each(['tun', 'tap', 'ethernet'] as const)(
    '%s: serves from one processor and from all, refuses closed ports, and pings',
    async driver => {
      if (driver === 'ethernet')
        await shell(
          `ip link add k0 up type veth peer name n0; ip link set n0 arp off up; ${KERNEL.map(prefix => `ip address add ${prefix} dev k0`).join('; ')}`,
        )
      const node = await start({ links: [LINKS[driver]], services: ['echo'] })
      await echoOnFirst(node, 7_000)
      expect([await echoes(7_000), await echoes(7), await echoes(8)]).toEqual(['ok', 'ok', 'ECONNREFUSED'])
      expect(node.network.counters()['share']!['received']).toBeGreaterThan(0)
      for (const address of ['10.77.1.1', 'fd77:1::1'])
        expect(
          await node.network.ping({ address, sequence: 1, bytes: 4_000, timeoutMs: HANG_MS }),
        ).toMatchObject({
          kind: 'reply',
        })
    },
  )

  it('all have the address that the first got from dnsmasq', async () => {
    await shell('ip link add br0 up type bridge; ip address add 10.77.1.1/24 dev br0')
    const options = ['-k', '--conf-file=/dev/null', '--port=0', '--interface=br0', '--user=root', '--no-ping']
    const leases = ['--dhcp-leasefile=/dev/null', '--pid-file=', '--dhcp-range=10.77.1.9,10.77.1.9,2m']
    const dnsmasq = spawn('ip', ['netns', 'exec', NETNS, 'dnsmasq', ...options, ...leases], {
      stdio: 'ignore',
    })
    try {
      await start({
        links: [{ ...LINKS.tap, dhcp: true, addresses: [], kernel: { bridge: 'br0' } }],
        services: ['echo'],
      })
      expect(await echoes(7, ['10.77.1.9'])).toBe('ok')
    } finally {
      dnsmasq.kill()
    }
  })

  it('routes between two kernels through a link that it got later, with a filter that follows connections', async () => {
    const filter = `table inet t { chain f { type filter hook forward priority 0; policy drop;
      ct state established accept; iifname "l0" tcp dport 7 accept; }; }`
    const node = await start({ forwarding: true, filter, links: [LINKS.tun] })
    const kernel = { addresses: ['10.77.2.1/24'], routes: [{ to: '10.77.1.0/24' }] }
    const [link] = configOf({
      links: [{ name: 'l1', driver: 'tun', netns: FAR, addresses: ['10.77.2.2/24'], kernel }],
    }).links
    node.addLink(link!)
    await shell('ip route add 10.77.2.0/24 dev l0')
    const script = `import socket
s = socket.create_server(('', 7)); print(flush=True)
for _ in range(24): c, _ = s.accept(); c.send(b'x'); c.close()`
    const server = spawn('ip', ['netns', 'exec', FAR, 'python3', '-c', script], {
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    try {
      await new Promise(resolve => server.stdout.once('data', resolve))
      const client =
        "import socket; print(*(socket.create_connection(('10.77.2.1', 7), 20).recv(1).decode() for _ in range(24)), sep='')"
      expect(await inside(NETNS, 'python3', '-c', client)).toBe('x'.repeat(24))
    } finally {
      server.kill()
    }
    const forwardedByFirst = node.network.counters()['ip']!['packets-forwarded']!
    const sentToFar = Number(await shell('cat /sys/class/net/l1/statistics/rx_packets', FAR))
    const cameFromFar = Number(await shell('cat /sys/class/net/l0/statistics/rx_packets'))
    expect(forwardedByFirst).toBeLessThan(sentToFar + cameFromFar)
  })

  it('a link that is opened again at once works on all, and no other node can join its device', async () => {
    const node = await start({ links: [LINKS.tun], services: ['echo'] })
    node.removeLink('l0')
    node.addLink(node.config.links[0]!)
    await node.whole!.confirmLinks()
    await expect(
      start({ name: 'n2', processors: 2, links: [{ name: 'l0', driver: 'tun', netns: NETNS }] }),
    ).rejects.toMatchObject({ code: 'ERR_BUSY' })
    expect(await echoes(7)).toBe('ok')
  })

  it('a start that fails leaves no thread and no device', async () => {
    await shell('ip tuntap add name l1 mode tun')
    const threads = (): number => readdirSync('/proc/self/task').length
    await (await Node.start(configOf({}))).close()
    const before = threads()
    await expect(
      start({ links: [LINKS.tun, { name: 'l1', driver: 'tun', netns: NETNS }] }),
    ).rejects.toMatchObject({
      message: expect.stringContaining('link l1'),
      hint: expect.stringContaining('multi_queue'),
    })
    await shell('ip link del l1')
    expect(threads()).toBeLessThanOrEqual(before)
  })
})
