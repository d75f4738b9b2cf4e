/** Multicast between a node and the kernel, over a bridge that passes a group on to the ports that have reported it, and to no other. */
import { type ChildProcess, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { createNamespace, deleteNamespace, netnsPath } from '../../src/stack/host/namespace.ts'
import { LinkControl } from '../../src/stack/host/netlink/links.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import type { Shim } from '../../src/stack/host/shim.ts'
import { shim as loaded, missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { Ether } from '../../src/stack/inet/ether/ether.ts'
import { createSocket, type DatagramSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { until } from '../support/until.ts'

const tools = ['python3', 'bridge'].filter(name => findProgram([name]) === null)
const reason = [
  missing('shim', 'namespaces', 'tun', 'ip'),
  tools.length === 0 ? '' : `no ${tools.join(', ')}`,
]
  .filter(Boolean)
  .join(', ')
const PEER = fileURLToPath(new URL('multicast.py', import.meta.url))
/** The bridge asks each second, and forgets who does not answer for three. */
const SNOOPING =
  'mcast_snooping 1 mcast_querier 1 mcast_query_interval 100 mcast_startup_query_interval 100 ' +
  'mcast_query_response_interval 50 mcast_membership_interval 300 mcast_last_member_interval 20'

describe.skipIf(reason !== '')(titleWithSkipReason('multicast over a bridge with snooping', reason), () => {
  const shim = loaded as Shim
  const netns = `pxg-${process.pid}`
  const children: ChildProcess[] = []
  const sockets: DatagramSocket[] = []
  let node: Node

  const start = (...command: string[]): ChildProcess => {
    const child = spawn('ip', ['netns', 'exec', netns, ...command], { stdio: ['ignore', 'pipe', 'inherit'] })
    children.push(child)
    return child
  }

  /** What a command of the kernel's side prints. */
  async function inside(...command: string[]): Promise<string> {
    const child = start(...command)
    let text = ''
    child.stdout!.on('data', data => (text += String(data)))
    await new Promise(resolve => child.on('close', resolve))
    return text
  }

  beforeEach(async () => {
    createNamespace(shim, netns)
    using control = new LinkControl(shim, netnsPath(netns))
    control.createBridge('br0', { up: true })
    control.addAddress('br0', '10.77.1.1/24')
    control.addAddress('br0', 'fd77:1::1/64')
    await inside('ip', 'link', 'set', 'br0', 'type', 'bridge', ...SNOOPING.split(' '))
    const addresses = ['10.77.1.2/24', 'fd77:1::2/64']
    const link = { name: 'tap2', driver: 'tap' as const, netns, addresses, kernel: { bridge: 'br0' } }
    node = await Node.start(
      checkNodeConfig({ version: 1, name: 'n1', arena: { size: '16MiB' }, links: [link] }),
    )
  })

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.close()
    for (const child of children.splice(0)) child.kill('SIGKILL')
    const { arenaWhole } = await node.close()
    deleteNamespace(shim, netns)
    expect(arenaWhole).toBe(true)
  })

  async function bound(type: 'udp4' | 'udp6', port: number): Promise<DatagramSocket> {
    const socket = createSocket(node, { type, reuseAddr: true })
    sockets.push(socket)
    await new Promise<void>(resolve => socket.bind(port, resolve))
    return socket
  }

  const { counters } = {
    counters: () => (node.links.get('tap2')!.stream.find('ether').state as Ether).counters,
  }
  const members = (): Promise<string> => inside('bridge', 'mdb', 'show', 'dev', 'br0')

  it.each([
    ['udp4', '239.1.2.3', '10.77.1.1', '10.77.1.2'],
    ['udp6', 'ff02::1234', 'fe80::', 'fe80::'],
    ['udp6', 'ff05::1234', 'fd77:1::1', 'fd77:1::2'],
  ] as const)(
    '%s: both sides are in %s, hear each other, and the bridge knows it',
    async (type, group, theirs, ours) => {
      const socket = await bound(type, 7_000)
      const other = await bound(type, 7_000)
      const heard: string[] = []
      for (const [name, each] of [
        ['a', socket],
        ['b', other],
      ] as const)
        each.on('message', (data, from) => heard.push(`${name}: ${data} ${from.address}`))
      socket.addMembership(group)
      const entry = new RegExp(`port tap2 grp ${group} `)
      await until(async () => entry.test(await members()))
      let printed = ''
      start('python3', PEER, group, '7000', 'br0').stdout!.on('data', data => (printed += String(data)))
      await until(() => printed.includes('ready'))
      // It stays known for longer than the bridge remembers: questions are answered.
      const asked = counters()['group-queries-in']
      await until(() => counters()['group-queries-in'] >= asked + 10)
      expect(await members()).toMatch(entry)
      socket.send('hello', 7_000, group)
      await until(() => heard.length >= 2 && printed.includes(`hello ${ours}`))
      expect(heard.sort()).toEqual([
        expect.stringContaining(`a: answer to hello ${theirs}`),
        expect.stringContaining(`a: hello ${ours}`),
      ])
      socket.dropMembership(group)
      await until(async () => !entry.test(await members()))
    },
  )

  it('neighbours find an IPv6 address though the bridge passes on only what was asked for', async () => {
    const solicited = 'port tap2 grp ff02::1:ff00:2 '
    await until(async () => (await members()).includes(solicited))
    const asked = counters()['group-queries-in']
    await until(() => counters()['group-queries-in'] >= asked + 4)
    expect(await inside('ping', '-c', '1', '-W', '60', 'fd77:1::2')).toContain(' 0% packet loss')
  })
})
