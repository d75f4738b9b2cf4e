/** Bursts of datagrams through the kernel: from a node with and without joining, and from UDP_SEGMENT. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { Tun } from '../../src/stack/driver/tun.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { msgdsize } from '../../src/stack/streams/mblk/message.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import type { Stream } from '../../src/stack/streams/stream.ts'
import { until } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip')
const BURST = 400
const RECEIVER = '10.9.3.2'

const SEND = `import socket, sys
size, each, total = map(int, sys.argv[1:])
s = socket.socket(type=socket.SOCK_DGRAM); s.setsockopt(17, 103, size)
for first in range(0, total, each):
  s.sendto(b''.join(i.to_bytes(2, 'big').ljust(size) for i in range(first, first + each)), ('${RECEIVER}', 7000))`

/** The README's module. */
const blackHole: ModuleInfo = {
  name: 'black-hole',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => null,
  close: () => {},
  read: { put: (q, mp) => (mp.type === M_DATA && msgdsize(mp) > 500 ? freemsg(mp) : putnext(q, mp)) },
  write: { put: putnext },
}

describe.skipIf(reason !== '')(titleWithSkipReason('bursts of datagrams', reason), () => {
  const netns = `pxj-${process.pid}`
  const inside = (...command: string[]): void => void execFileSync('ip', ['netns', 'exec', netns, ...command])
  const linkOf = (node: Node): Stream =>
    [...node.runtime.streams].find(one => one.bottom.state instanceof Tun)!
  const supersOf = (node: Node): number => node.network.counters()['udp']!['super-datagrams-in']!

  beforeAll(() => {
    createNamespace(shim!, netns)
    inside('sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward')
  })
  afterAll(() => deleteNamespace(shim!, netns))

  async function start(n: number, more: object = {}): Promise<Node> {
    const kernel = { addresses: [`10.9.${n}.1/24`] }
    const link = { name: `tun${n}`, driver: 'tun', netns, mtu: 9_000, addresses: [`10.9.${n}.2/24`], kernel }
    const routes = [{ to: 'default', via: `10.9.${n}.1` }]
    const config = {
      version: 1,
      name: `n${n}`,
      control: false,
      guard: false,
      links: [{ ...link, ...more }],
      routes,
    }
    const node = await Node.start(checkNodeConfig(config))
    onTestFinished(async () => expect((await node.close()).arenaWhole).toBe(true))
    return node
  }

  /** @returns a function that expects so many datagrams, numbered in order */
  async function receiveOn(node: Node, answers = false): Promise<(total: number) => Promise<void>> {
    const got: number[] = []
    // A connected socket sends at once, so its callbacks are due while datagrams wait.
    const answering = answers ? createSocket(node, 'udp4').on('error', () => {}) : null
    if (answering !== null) await new Promise<void>(done => answering.connect(9, '10.9.3.9', () => done()))
    const socket = createSocket(node, 'udp4').on('message', data => {
      got.push(data.readUInt16BE())
      answering?.send('x', () => {})
    })
    await once(socket.bind(7000), 'listening')
    return async total => {
      await until(
        () => got.length + node.network.counters()['udp']!['receive-full']! >= total,
        'all datagrams',
      )
      expect(got.length).toBe(total)
      expect(got.splice(0)).toEqual([...Array(total).keys()])
    }
  }

  it.each([{}, { joinDatagrams: true }])(
    'from a node with %j reach a socket, and pass a module',
    async link => {
      const [sender, receiver] = [await start(2, link), await start(3)]
      const expectAll = await receiveOn(receiver)
      const socket = createSocket(sender, 'udp4')
      await once(socket.bind(), 'listening')
      for (const size of [1_400, 100]) {
        // The link counts as under load, however slow this machine is.
        ;(linkOf(sender).bottom.state as Tun).load.until = Number.POSITIVE_INFINITY
        for (let i = 0; i < BURST; i++)
          socket.send(Buffer.alloc(size, Uint8Array.of(i >> 8, i)), 7000, RECEIVER)
        await expectAll(BURST)
        linkOf(receiver).push(blackHole)
      }
      expect(supersOf(receiver) > 0).toBe('joinDatagrams' in link)
    },
  )

  it('from a socket with UDP_SEGMENT reach a socket, and pass a module', async () => {
    const receiver = await start(3)
    const expectAll = await receiveOn(receiver)
    // The node cannot read while the sender runs, so each burst waits in the device as a whole.
    const burst = (size: number, each: number, total: number): Promise<void> => {
      inside('python3', '-c', SEND, ...[size, each, total].map(String))
      return expectAll(total)
    }
    await burst(1_400, 40, BURST)
    await burst(8_000, 8, BURST)
    await burst(2, 64, 16 * BURST)
    expect(supersOf(receiver)).toBe(10 + 50 + 100)
    linkOf(receiver).push(blackHole)
    await burst(100, 50, BURST)
  })

  it('reach a program that answers each with a callback', async () => {
    const expectAll = await receiveOn(await start(3), true)
    for (const each of [40, 1]) {
      inside('python3', '-c', SEND, '1400', `${each}`, `${BURST}`)
      await expectAll(BURST)
    }
  })

  it('reach such a program over the loopback too', async () => {
    const node = await start(3)
    const expectAll = await receiveOn(node, true)
    const socket = createSocket(node, 'udp4')
    await new Promise<void>(done => socket.connect(7000, '127.0.0.1', () => done()))
    for (let i = 0; i < BURST; i++) socket.send(Buffer.alloc(1_400, Uint8Array.of(i >> 8, i)))
    await expectAll(BURST)
  })

  it('are not joined by a link that cannot', async () => {
    await expect(start(2, { joinDatagrams: true, offload: 'off' })).rejects.toThrow('needs {offload: auto}')
    await expect(start(2, { joinDatagrams: true, driver: 'tap' })).rejects.toThrow('joinDatagrams')
  })
})
