/** Nodes on Ethernet devices: the kernel, its bridge and its tools are their neighbours. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { NodeConfigInput } from '../../src/entry/node.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import type { Tun } from '../../src/stack/driver/tun.ts'
import { createNamespace, deleteNamespace, netnsPath } from '../../src/stack/host/namespace.ts'
import { LinkControl } from '../../src/stack/host/netlink/links.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import {
  shim as loaded,
  missing,
  missingProgram,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { HANG_MS, until } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip')
const tools = ['arping', 'ndisc6', 'iperf3'].filter(name => findProgram([name]) === null)
const noTools = tools.length === 0 ? '' : `no ${tools.join(', ')}`
const packet = missing('packet')
const MAC = '02:00:5e:10:00:02'

describe.skipIf(reason !== '')(
  titleWithSkipReason(
    'nodes on an Ethernet',
    [reason, noTools, packet].filter(text => text !== '').join(', '),
  ),
  () => {
    const shim = loaded as Shim
    const netns = `pxe-${process.pid}`
    const nodes: Node[] = []

    beforeEach(() => createNamespace(shim, netns))

    afterEach(async () => {
      const reports = await Promise.all(nodes.splice(0).map(node => node.close()))
      deleteNamespace(shim, netns)
      expect(reports.every(({ arenaWhole }) => arenaWhole)).toBe(true)
    })

    const tap = (number: number, more: object = {}) => ({
      name: `tap${number}`,
      driver: 'tap' as const,
      netns,
      addresses: [`10.77.1.${number}/24`, `fd77:1::${number}/64`],
      kernel: { addresses: ['10.77.1.1/24', 'fd77:1::1/64'] },
      ...more,
    })

    async function start(name: string, config: Partial<NodeConfigInput>): Promise<Node> {
      const node = await Node.start(
        checkNodeConfig({ version: 1, name, arena: { size: '16MiB' }, ...config }),
      )
      nodes.push(node)
      return node
    }

    /** A command of the kernel's side; asynchronous, since the nodes that answer live in this process. */
    function inside(...command: string[]): Promise<{ code: number; text: string }> {
      const child = spawn('ip', ['netns', 'exec', netns, ...command], { stdio: ['ignore', 'pipe', 'pipe'] })
      let text = ''
      for (const stream of [child.stdout, child.stderr]) stream.on('data', data => (text += String(data)))
      return new Promise(resolve => child.on('close', code => resolve({ code: code ?? -1, text })))
    }

    const kernelPing = async (address: string): Promise<number> =>
      (await inside('ping', '-c', '3', '-i', '0.05', '-W', '60', address)).code

    const ping = (node: Node, address: string, bytes = 56, timeoutMs = HANG_MS) =>
      node.network.ping({ address, sequence: 1, bytes, timeoutMs })
    /** A ping whose answer may never come. */
    const tryPing = (node: Node, address: string) => ping(node, address, 56, 5_000)

    it('the kernel and a node find each other, in both families', async () => {
      const node = await start('n1', { links: [tap(2, { mac: MAC })] })
      expect(await kernelPing('10.77.1.2')).toBe(0)
      expect(await kernelPing('fd77:1::2')).toBe(0)
      expect(await ping(node, '10.77.1.1')).toMatchObject({ kind: 'reply', from: '10.77.1.1' })
      expect(await ping(node, 'fd77:1::1', 8_000)).toMatchObject({ kind: 'reply', bytes: 8_000 })
      const { text } = await inside('ip', 'neigh', 'show', 'dev', 'tap2')
      expect(text).toMatch(new RegExp(`^10\\.77\\.1\\.2 lladdr ${MAC}`, 'm'))
      expect(text).toMatch(new RegExp(`^fd77:1::2 lladdr ${MAC}`, 'm'))
    })

    it.skipIf(noTools !== '').each([
      ['arping', ['-c', '2', '-i', 'tap2', '10.77.1.2']],
      ['ndisc6', ['fd77:1::2', 'tap2']],
    ] as const)(titleWithSkipReason('%s learns the hardware address', noTools), async (tool, options) => {
      await start('n1', { links: [tap(2, { mac: MAC })] })
      const { code, text } = await inside(tool, ...options)
      expect([code, text.toLowerCase()]).toEqual([0, expect.stringContaining(MAC)])
    })

    it.skipIf(noTools !== '').each([
      ['with offload', 'auto'],
      ['without', 'off'],
    ] as const)(titleWithSkipReason('TCP carries 64 MiB each way, %s', noTools), async (_how, offload) => {
      const node = await start('n1', { links: [tap(2, { offload })], services: { iperf: true } })
      for (const [address, ...direction] of [['10.77.1.2'], ['fd77:1::2', '-R']] as const) {
        const { code, text } = await inside('iperf3', '-c', address, '-n', '64M', ...direction)
        expect([code, text]).toEqual([0, expect.stringContaining('iperf Done')])
      }
      const { counters } = deviceOf(node)
      expect(counters['rx-super']! > 0 && counters['tx-super']! > 0).toBe(offload === 'auto')
      expect(counters['tx-errors']).toBe(0)
    })

    it('two nodes and the kernel share a subnet on a bridge', async () => {
      using control = new LinkControl(shim, netnsPath(netns))
      control.createBridge('br0', { up: true })
      control.addAddress('br0', '10.77.1.1/24')
      control.addAddress('br0', 'fd77:1::1/64')
      const onBridge = { kernel: { bridge: 'br0' } }
      const { hardwareAddress } = control.get('br0')
      const a = await start('a', { links: [tap(2, onBridge)] })
      const b = await start('b', { links: [tap(3, onBridge)] })
      expect(await ping(a, '10.77.1.3')).toMatchObject({ kind: 'reply', ttl: 64 })
      expect(await ping(b, 'fd77:1::2', 4_000)).toMatchObject({ kind: 'reply', ttl: 64 })
      expect(await ping(a, '10.77.1.1')).toMatchObject({ kind: 'reply' })
      expect(await kernelPing('10.77.1.3')).toBe(0)
      expect(await ping(a, '10.77.1.9')).toMatchObject({
        kind: 'error',
        reason: expect.stringContaining('host'),
      })
      // The bridge borrows no node's address, so the other node still reaches the kernel.
      await a.close()
      expect(hardwareAddress).toHaveLength(6)
      expect(control.get('br0').hardwareAddress).toEqual(hardwareAddress)
    })

    it.skipIf(packet !== '').each([
      ['with offload', 'auto'],
      ['without', 'off'],
    ] as const)(
      titleWithSkipReason('a node is a second host on an interface of the kernel, %s', packet),
      async (_how, offload) => {
        using control = new LinkControl(shim, netnsPath(netns))
        control.createVeth('v0', { name: 'v1', up: true }, { up: true })
        control.addAddress('v0', '10.77.1.1/24')
        control.addAddress('v0', 'fd77:1::1/64')
        const link = {
          name: 'eth0',
          driver: 'ethernet' as const,
          device: 'v1',
          netns,
          offload,
          addresses: ['10.77.1.2/24', 'fd77:1::2/64'],
        }
        const node = await start('n1', { links: [link], services: { iperf: true } })
        expect(await ping(node, '10.77.1.1', 4_000)).toMatchObject({ kind: 'reply' })
        expect(await kernelPing('fd77:1::2')).toBe(0)
        for (const direction of [[], ['-R']]) {
          const { code, text } = await inside('iperf3', '-c', '10.77.1.2', '-n', '64M', ...direction)
          expect([code, text]).toEqual([0, expect.stringContaining('iperf Done')])
        }
        expect(deviceOf(node).counters['tx-errors']).toBe(0)
        control.setUp('v1', false)
        expect(await tryPing(node, '10.77.1.1')).not.toMatchObject({ kind: 'reply' })
        control.setUp('v1')
        // What was asked of the neighbour while the interface was down may fail for a moment.
        await until(async () => (await tryPing(node, '10.77.1.1')).kind === 'reply')
        control.remove('v1')
        await tryPing(node, '10.77.1.1')
        await until(() => node.status().links[0]!.state === 'device gone')
      },
    )

    it.skipIf(packet !== '').each([
      ['lo', 'ERR_BAD_CONFIG', 'lo is not an Ethernet interface'],
      ['br0', 'ERR_BAD_CONFIG', 'the interface br0 is down'],
      ['eth9', 'ERR_NOT_FOUND', 'there is no interface eth9'],
    ])(
      titleWithSkipReason('an interface that it cannot share is refused: %s', packet),
      async (device, code, text) => {
        using control = new LinkControl(shim, netnsPath(netns))
        control.createBridge('br0')
        await expect(
          start('n1', { links: [{ name: 'eth0', driver: 'ethernet', device, netns }] }),
        ).rejects.toMatchObject({ code, message: expect.stringContaining(text) })
      },
    )

    it.skipIf(findProgram(['radvd']) === null)(
      titleWithSkipReason(
        'RFC 4862: takes address and route from radvd',
        findProgram(['radvd']) === null ? 'no radvd' : '',
      ),
      async () => {
        const directory = mkdtempSync(join(tmpdir(), 'putnext-radvd-'))
        const config = join(directory, 'radvd.conf')
        const advertised = 'prefix fd77:5::/64 { AdvOnLink on; AdvAutonomous on; AdvRouterAddr off; };'
        const names = 'RDNSS fd77:6::1 {}; DNSSL lab.example far.example {};'
        writeFileSync(
          config,
          `interface tap2 { AdvSendAdvert on; MinRtrAdvInterval 3; MaxRtrAdvInterval 4; ${advertised} ${names} };`,
        )
        const kernel = { addresses: ['fd77:5::1/64', 'fd77:6::1/128'] }
        const node = await start('n1', { links: [tap(2, { mac: MAC, slaac: true, addresses: [], kernel })] })
        await inside('sysctl', '-w', 'net.ipv6.conf.all.forwarding=1')
        const radvd = spawn('ip', [
          'netns',
          'exec',
          netns,
          'radvd',
          '-n',
          '-C',
          config,
          '-p',
          join(directory, 'pid'),
          '-m',
          'stderr',
        ])
        try {
          const addresses = (): string => JSON.stringify(node.status().network)
          await until(() => addresses().includes('fd77:5::5eff:fe10:2/64'))
          expect(node.status().dns).toEqual({
            servers: ['fd77:6::1'],
            search: ['lab.example', 'far.example'],
          })
          expect(await kernelPing('fd77:5::5eff:fe10:2')).toBe(0)
          expect(await ping(node, 'fd77:6::1')).toMatchObject({ kind: 'reply' })
        } finally {
          radvd.kill()
          rmSync(directory, { recursive: true })
        }
      },
    )

    it.skipIf(missingProgram('dnsmasq') !== '')(
      titleWithSkipReason('RFC 2131: takes address and routes from dnsmasq', missingProgram('dnsmasq')),
      async () => {
        using control = new LinkControl(shim, netnsPath(netns))
        control.createBridge('br0', { up: true })
        control.addAddress('br0', '10.77.1.1/24')
        control.addAddress('br0', '10.77.8.1/32')
        const range = '10.77.1.100,10.77.1.110,255.255.255.0,2m'
        const options = [
          '--keep-in-foreground',
          '--conf-file=/dev/null',
          '--port=0',
          '--interface=br0',
          '--user=root',
        ]
        const files = ['--dhcp-leasefile=/dev/null', '--pid-file=']
        const command = ['netns', 'exec', netns, 'dnsmasq', ...options, ...files, `--dhcp-range=${range}`]
        const dnsmasq = spawn('ip', [
          ...command,
          `--dhcp-host=${MAC},10.77.1.105`,
          '--log-dhcp',
          '--log-facility=-',
        ])
        let log = ''
        for (const stream of [dnsmasq.stdout, dnsmasq.stderr])
          stream.on('data', data => (log += String(data)))
        try {
          const link = tap(2, { mac: MAC, dhcp: true, addresses: [], kernel: { bridge: 'br0' } })
          const node = await start('n1', { links: [link] })
          expect(node.status().links[0]!.addresses[0]).toBe('10.77.1.105/24')
          await until(() => log.includes('client provides name: n1'))
          expect(await kernelPing('10.77.1.105')).toBe(0)
          expect(await ping(node, '10.77.8.1')).toMatchObject({ kind: 'reply' })
        } finally {
          dnsmasq.kill()
        }
      },
    )

    it.skipIf(noTools !== '').each([
      ['both with offload', 'auto', 'auto'],
      ['one without', 'auto', 'off'],
    ] as const)(
      titleWithSkipReason('a node is the switch between two kernels: %s', noTools),
      async (_how, here, there) => {
        const far = `${netns}-far`
        createNamespace(shim, far)
        try {
          const port = (number: number, namespace: string, offload: 'auto' | 'off') => ({
            name: `p${number}`,
            driver: 'tap' as const,
            netns: namespace,
            offload,
            kernel: { addresses: [`10.77.1.${number}/24`, `fd77:1::${number}/64`] },
          })
          const node = await start('s', {
            kind: 'switch',
            links: [port(1, netns, here), port(2, far, there)],
          })
          expect(await kernelPing('10.77.1.2')).toBe(0)
          const server = spawn('ip', ['netns', 'exec', far, 'iperf3', '-s', '--forceflush'], {
            stdio: 'pipe',
          })
          let listening = false
          server.stdout.on('data', () => (listening = true))
          try {
            await until(() => listening)
            for (const [address, ...direction] of [['10.77.1.2'], ['fd77:1::2', '-R']] as const) {
              const { code, text } = await inside('iperf3', '-c', address, '-n', '32M', ...direction)
              expect([code, text]).toEqual([0, expect.stringContaining('iperf Done')])
            }
          } finally {
            server.kill()
          }
          const { switch: counters } = node.network.counters()
          expect([counters!['no-buffers'], counters!['port-mtu']]).toEqual([0, 0])
        } finally {
          deleteNamespace(shim, far)
        }
      },
    )

    it('RFC 5227: a node gives up an address that the kernel has, and says so', async () => {
      const node = await start('n1', { links: [tap(2, { addresses: ['10.77.1.1/24', '10.77.1.2/24'] })] })
      const lost = () => node.events.since().find(({ name }) => name === 'ether.duplicate')
      await until(() => lost() !== undefined)
      expect(lost()!.text).toContain('10.77.1.1')
      expect(await kernelPing('10.77.1.2')).toBe(0)
    })

    it('a node that starts again has the hardware address that it had', async () => {
      const addressOf = (node: Node): unknown => {
        const { info, state } = node.links.get('tap2')!.stream.find('ether')
        return (info.describe!(state) as { mac: string }).mac
      }
      const node = await start('n1', { links: [tap(2)] })
      const before = addressOf(node)
      await nodes.pop()!.close()
      expect(addressOf(await start('n1', { links: [tap(2)] }))).toBe(before)
      expect(addressOf(await start('n2', { links: [tap(2, { device: 'other' })] }))).not.toBe(before)
    })
  },
)

/** The driver of a node's first link. */
function deviceOf(node: Node): Tun {
  return [...node.links.values()][0]!.stream.bottom.state as Tun
}
