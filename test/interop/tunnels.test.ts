/** Two kernel hosts, with a node between them on packet sockets: their tunnels and VLANs pass it. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import type { Tun } from '../../src/stack/driver/tun.ts'
import { turnOffFeature } from '../../src/stack/host/ethtool.ts'
import { createNamespace, deleteNamespace, netnsPath } from '../../src/stack/host/namespace.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import {
  shim as loaded,
  missing,
  missingProgram,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { HANG_MS, until } from '../support/until.ts'

const tools = ['iperf3', 'python3'].filter(name => findProgram([name]) === null).map(name => `no ${name}`)
const reason = [missing('shim', 'namespaces', 'ip', 'packet'), ...tools].filter(Boolean).join(', ')

/** Sends frames with tags of 802.1Q and 802.1ad. Python, since Node has no packet sockets. */
const SEND_TAGGED = `
import socket
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); s.bind(('eth0', 0))
for tags in ('8100a00a', '88a800148100000a'): s.send(bytes.fromhex('ffffffffffff020000001010' + tags + '9000') + bytes(46))
`

describe.skipIf(reason !== '')(titleWithSkipReason('tunnels and VLANs of kernel hosts', reason), () => {
  const [a, b, middle] = ['a', 'b', 'm'].map(name => `pxt${name}-${process.pid}`) as [string, string, string]
  let node: Node | null = null

  const inside = async (netns: string, script: string): Promise<string> =>
    (await promisify(execFile)('ip', ['netns', 'exec', netns, 'sh', '-ec', script], { timeout: HANG_MS }))
      .stdout

  beforeEach(async () => {
    for (const netns of [a, b, middle]) createNamespace(loaded as Shim, netns)
    const cable = (port: string, to: string): string =>
      `ip link add ${port} up type veth peer name eth0 netns ${to}; ip -n ${to} link set eth0 up`
    await inside(middle, `${cable('p1', a)}; ${cable('p2', b)}`)
  })

  afterEach(async () => {
    const report = await node?.close()
    node = null
    for (const netns of [a, b, middle]) deleteNamespace(loaded as Shim, netns)
    expect(report?.arenaWhole).not.toBe(false)
  })

  async function start(role: 'switch' | 'router' | 'balancer'): Promise<Tun[]> {
    const kind = role === 'switch' ? role : 'host'
    const farm = { address: '10.5.1.9', port: 8_472, protocol: 'udp', backends: ['10.5.2.2'] }
    const services = role === 'balancer' ? { balancer: farm } : {}
    const links = [1, 2].map(n => ({
      ...{ name: `p${n}`, driver: 'ethernet', netns: middle },
      addresses: kind === 'host' ? [`10.5.${n}.254/24`] : [],
    }))
    node = await Node.start(
      checkNodeConfig({
        version: 1,
        name: 'n1',
        kind,
        links,
        services,
        forwarding: kind === 'host',
      }),
    )
    return [...node.links.values()].map(({ stream }) => stream.bottom.state as Tun)
  }

  it.for([
    ['switch', 'udpcsum', '10.5.1.2', '10.5.1.2'],
    ['router', 'noudpcsum', '10.5.2.2', '10.5.2.2'],
    ['balancer', 'udpcsum', '10.5.2.2', '10.5.1.9'],
  ] as const)(
    'TCP inside VXLAN passes a %s (%s)',

    async ([role, sums, far, called], { skip }) => {
      const tunnel = (own: string, other: string, inner: number): string => `
      ip address add ${own}/24 dev eth0; ip route add default via ${own.replace(/\d+$/, '254')}
      ip link add vx0 up type vxlan id 7 local ${own} remote ${other} dstport 8472 nolearning ${sums}
      ip address add 192.168.9.${inner}/24 dev vx0`
      await inside(a, tunnel('10.5.1.1', called, 1)).catch((error: Error) =>
        error.message.includes('Unknown device type')
          ? skip('the kernel has no VXLAN')
          : Promise.reject(error),
      )
      await inside(b, tunnel(far, '10.5.1.1', 2))
      const devices = await start(role)
      const server = spawn('ip', ['netns', 'exec', b, 'iperf3', '-s', '--forceflush'], {
        stdio: ['ignore', 'pipe', 'ignore'],
      })
      try {
        let said = ''
        server.stdout.on('data', data => (said += String(data)))
        await until(() => said.includes('listening'))
        expect(await inside(a, 'iperf3 -c 192.168.9.2 -n 16M')).toContain('iperf Done')
      } finally {
        server.kill('SIGKILL')
        await once(server, 'close')
      }
      const errors = await inside(b, 'nstat -asz TcpInCsumErrors UdpInCsumErrors IpExtInCsumErrors')
      expect(errors.match(/(?<=Errors +)\d+/g)).toEqual(['0', '0', '0'])
      expect(devices[0]!.counters['rx-super']).toBeGreaterThan(0)
      expect(devices[1]!.counters['tx-errors']).toBe(0)
    },
  )

  it.skipIf(missingProgram('ethtool') !== '')(
    titleWithSkipReason(
      'segmentation of SCTP can be turned off, and nothing else changes',
      missingProgram('ethtool'),
    ),
    async () => {
      const features = async (): Promise<string[]> => (await inside(a, 'ethtool -k eth0')).split('\n')
      const before = await features()
      const turnOff = (device: string): boolean =>
        turnOffFeature(loaded as Shim, netnsPath(a), device, 'tx-sctp-segmentation')
      expect([turnOff('eth0'), turnOff('eth9')]).toEqual([true, false])
      expect((await features()).filter(line => !before.includes(line))).toEqual(['tx-sctp-segmentation: off'])
    },
  )

  it('frames keep the tags that the kernel reports beside them', async () => {
    await start('switch')
    const seen: string[] = []
    node!.links.get('p1')!.stream.push({
      ...{
        name: 'tags',
        hiwat: 65_536,
        lowat: 16_384,
        open: () => ({}),
        close: () => {},
        write: { put: putnext },
      },
      read: {
        put: (_q, mp) => {
          const frame = Buffer.from(flat(mp)).toString('hex')
          if (frame.startsWith('ffffffffffff020000001010')) seen.push(frame.slice(24).replace(/0{92}$/, ''))
          freemsg(mp)
        },
      },
    })
    await inside(a, `python3 -c "${SEND_TAGGED}"`)
    await until(() => seen.length === 2)
    expect(seen).toEqual(['8100a00a9000', '88a800148100000a9000'])
  })
})
