// @module-tag short
/** Broadcasts of a node with two links, in virtual time. The probes of test/as-node compare the loopback with Linux. */
import { expect, it } from 'vitest'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'

const ALL = '255.255.255.255'
const GROUP = '239.1.2.3'

/** `n` has the links `a` and `b`, and each has a neighbour of its name. */
async function site(keys: object = {}) {
  const world = new World({ seed: 1 })
  const link = (wire: string, address: string) => ({
    name: wire,
    driver: 'wire',
    wire,
    addresses: [`${address}/24`],
  })
  const start = (name: string, links: object[], more = {}) =>
    world.start(
      checkNodeConfig({
        version: 1,
        name,
        control: false,
        arena: { size: '8MiB' },
        links,
        ...more,
      }),
    )
  const n = await start('n', [link('a', '10.0.1.1'), link('b', '10.0.2.1')], keys)
  const nodes = [n, await start('a', [link('a', '10.0.1.2')]), await start('b', [link('b', '10.0.2.2')])]
  let heard: string[] = []
  const sockets: { close(): void }[] = []
  const open = async (node: Node, address: string, port = 0) => {
    const socket = createSocket(node, { type: 'udp4', reuseAddr: true })
    sockets.push(socket)
    socket.on('message', (_, from) => heard.push(`${node.name} ${address} from ${from.address}`))
    await world.until(new Promise<void>(resolve => socket.bind(port, address, resolve)))
    return socket
  }
  for (const node of nodes)
    (await open(node, '0.0.0.0', 9)).addMembership(GROUP, node === n ? '10.0.2.1' : undefined)
  /** @returns the error, or the sockets that got the datagram */
  const send = async (node: Node, from: string, to: string, bytes = 1): Promise<string | string[]> => {
    const socket = await open(node, from)
    socket.setBroadcast(true)
    heard = []
    const error = await world.until(
      new Promise<NodeJS.ErrnoException | null>(resolve => socket.send(Buffer.alloc(bytes), 9, to, resolve)),
    )
    await world.run(10)
    return error?.code ?? heard.sort()
  }
  const end = async (): Promise<void> => {
    for (const socket of sockets) socket.close()
    await world.end()
  }
  return { n, b: nodes[2]!, open, send, end }
}

it("a broadcast reaches the link and the sender's node once, and the sockets that are bound to its address", async () => {
  const { n, b, open, send, end } = await site()
  for (const address of ['10.0.2.255', '10.0.1.255', '10.0.2.1', ALL]) await open(n, address, 9)
  const at = (address: string, from: string) =>
    ['b 0.0.0.0', 'n 0.0.0.0', `n ${address}`].map(socket => `${socket} from ${from}`)
  for (const from of ['0.0.0.0', '10.0.2.255', ALL])
    for (const bytes of [1, 5_000])
      expect(await send(n, from, '10.0.2.255', bytes)).toEqual(at('10.0.2.255', '10.0.2.1'))
  expect(await send(n, '10.0.2.1', ALL)).toEqual(at(ALL, '10.0.2.1'))
  expect(await send(b, '0.0.0.0', ALL)).toEqual(at(ALL, '10.0.2.2'))
  expect(await send(n, '0.0.0.0', '127.255.255.255')).toEqual(['n 0.0.0.0 from 127.0.0.1'])
  expect(await send(n, '0.0.0.0', ALL)).toBe('ENETUNREACH')
  await end()
})

it("255.255.255.255 and groups leave by the link of the socket's address, or else by the default route", async () => {
  const { n, send, end } = await site({ routes: [{ to: '0.0.0.0/0', via: '10.0.1.2' }] })
  expect(await send(n, '0.0.0.0', ALL)).toEqual(['a 0.0.0.0 from 10.0.1.1', 'n 0.0.0.0 from 10.0.1.1'])
  expect(await send(n, '0.0.0.0', GROUP)).toEqual(['a 0.0.0.0 from 10.0.1.1'])
  for (const to of [ALL, GROUP])
    expect(await send(n, '10.0.2.1', to)).toEqual(['b 0.0.0.0 from 10.0.2.1', 'n 0.0.0.0 from 10.0.2.1'])
  await end()
})

it('the filter judges a datagram and its copy as one, by the link', async () => {
  const filter =
    'table ip t { chain o { type filter hook output priority 0; policy drop; oifname "b" accept; }; }'
  const { n, send, end } = await site({ filter })
  for (const to of [ALL, GROUP])
    expect(await send(n, '10.0.2.1', to)).toEqual(['b 0.0.0.0 from 10.0.2.1', 'n 0.0.0.0 from 10.0.2.1'])
  expect(await send(n, '10.0.1.1', ALL)).toEqual([])
  await end()
})
