// @module-tag short
/** A module of the wrong kind for its stream would see nothing, or damage a program's data. So it is refused. */

import { expect, expectTypeOf, it, onTestFinished, vi } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { moduleFault } from '../../src/stack/checks/faults.ts'
import { openSuccessor } from '../../src/stack/checks/replace.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { defineProtocol } from '../../src/stack/inet/custom/define.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { defineConnectionModule } from '../../src/stack/module/connection.ts'
import { defineDriver } from '../../src/stack/module/driver/define.ts'
import { definePacketModule } from '../../src/stack/packet/index.ts'
import { UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import type { AnyModule, ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { kindOfStream } from '../../src/stack/streams/stream-kinds.ts'

const packets: AnyModule = definePacketModule({ name: 'mine' })
const bytes: AnyModule = defineConnectionModule({ name: 'mine', open: () => null })
const sides = { read: { put: putnext }, write: { put: putnext } }
const plain: AnyModule = { name: 'mine', hiwat: 1, lowat: 0, open: () => null, close() {}, ...sides }

it('refuses a push or a reload on a socket, and leaves the stream as it was', () => {
  const test = makeTestRuntime()
  const stack = new InetStack(test.runtime)
  const udp = UdpEndpoint.open(test.runtime, { bind: { port: 7 } }).stream
  const tcp = TcpListener.open(test.runtime, { port: 7 }).stream
  onTestFinished(() => {
    stack.close()
    test.finish()
  })
  expect(() => udp.push(bytes)).toThrow('udp has no byte stream')
  expect(() => udp.push(packets)).toThrow('udp carry no IP packets')
  expect(() => tcp.push(packets)).toThrow('tcp carry no IP packets')
  udp.push(plain)
  tcp.push(bytes)
  expect(() => openSuccessor(udp.find('mine'), bytes)).toThrow('udp has no byte stream')
  expect([udp.find('mine').info, tcp.find('mine').info]).toEqual([plain, bytes])
})

it.each([
  ['udp', 'a connection module', bytes],
  ['icmp', 'a connection module', bytes],
  ['tcp', 'a packet module', packets],
  ['udp', 'a packet module', packets],
  ['icmp', 'a packet module', packets],
])('a node does not start with autopush on %s of %s', async (driver, kind, module) => {
  const world = new World()
  const config = checkNodeConfig({ version: 1, name: 'n1', autopush: { [driver]: ['mine'] } })
  const onCreated = (node: Node): void => node.runtime.registry.register(module)
  const started = world.still(Node.start(config, { machine: world.machine('n1'), onCreated }))
  await expect(started).rejects.toThrow(`mine is ${kind}`)
})

it("takes a stream's kind from its driver, and not from the members of its state", () => {
  const test = makeTestRuntime()
  const { runtime } = test
  const stack = new InetStack(runtime)
  onTestFinished(() => {
    stack.close()
    test.finish()
  })
  const state = { reason: null, abort: vi.fn(), notifyAgain() {}, hasNext: false, names: {} }
  const own = Stream.open(runtime, { ...plain, driver: true, open: () => state })
  const streams = [
    TcpListener.open(runtime, { port: 7 }).stream,
    Stream.open(runtime, 'tcp', { options: { connect: { address: '127.0.0.1', port: 7 } } }),
    UdpEndpoint.open(runtime, { bind: { port: 7 } }).stream,
    [...runtime.streams].find(({ driver }) => driver.name === 'tcp')!,
    [...runtime.streams].find(({ driver }) => driver.name === 'udp')!,
    own,
  ]
  expect(streams.map(kindOfStream)).toEqual([
    'listener',
    'connection',
    'datagram',
    'control',
    'control',
    'link',
  ])
  own.push(plain)
  moduleFault(own.find('mine'), new Error('a bug'))
  expect(state.abort).not.toHaveBeenCalled()
})

it('finds the running version of a protocol and the states of instances, with their types', async () => {
  const world = new World()
  const version = (number: number) =>
    defineProtocol({ name: 'beat', over: { ip: 253 }, start: () => ({ input() {}, send: () => number }) })
  const wall = definePacketModule({
    name: 'wall',
    open: options => ({ port: options.integer('port', 1, 9, 1) }),
    up() {},
  })
  const counter = { ...plain, open: () => ({ state: 3 }) } as ModuleInfo<{ state: number }>
  const sink = defineDriver({
    name: 'sink',
    open: () => ({ id: 5 }),
    send: (mp, _, link) => link.drop(mp, 'all'),
  })
  const upper = defineConnectionModule({ name: 'upper', open: () => ({ seen: 0 }), up: data => data.length })
  const links = [
    { name: 'a', driver: 'wire', wire: 'w', modules: [{ wall: { port: 7 }, onFault: 'stop' }] },
    { name: 'b', driver: 'wire', wire: 'w', modules: [{ wall: { port: 9 } }, 'mine'] },
  ]
  const onCreated = ({ runtime }: Node): void => {
    for (const info of [wall, counter, sink, upper]) runtime.registry.register(info)
  }
  const config = checkNodeConfig({ version: 1, name: 'n1', links })
  const node = await world.still(Node.start(config, { machine: world.machine('n1'), onCreated }))
  Stream.open(node.runtime, sink)
  const first = version(1)
  expect(() => node.protocol(first)).toThrow('the protocol beat does not run on this node')
  first.install(node.runtime)
  version(2).install(node.runtime)
  expect(node.protocol(first).send()).toBe(2)
  expect(node.verdict().deviations).toEqual([])
  expect(node.instances(wall).map(({ port }) => port)).toEqual([7, 9])
  expect(node.instances(wall, 'b')).toEqual([{ port: 9 }])
  expect([node.instances(counter), node.instances(sink), node.instances(upper)]).toEqual([
    [{ state: 3 }],
    [{ id: 5 }],
    [],
  ])
  expectTypeOf(node.instances(wall)).toEqualTypeOf<{ port: number }[]>()
  expectTypeOf(node.instances(counter)).toEqualTypeOf<{ state: number }[]>()
  expectTypeOf(node.instances(sink)).toEqualTypeOf<{ id: number }[]>()
  expectTypeOf(node.instances(upper)).toEqualTypeOf<{ seen: number }[]>()
  expect(() => node.instances(first)).toThrow('needs a module or a driver')
  const { stream } = node.links.get('a')!
  moduleFault(stream.find('wall'), new Error('planted'))
  expect(node.instances(wall)).toEqual([{ port: 9 }])
  node.removeLink('b')
  expect(() => node.instances(wall, 'b')).toThrow('wall on b does not run on this node')
  await world.still(node.close())
})
