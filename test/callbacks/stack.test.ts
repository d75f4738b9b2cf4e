// @module-tag short
/** Exceptions in the callbacks of streams, sockets, nodes and simulations. */
import { once } from 'node:events'
import { expect, it } from 'vitest'
import { Recorder } from '../../src/distributed/campaign/recorder.ts'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { COMMANDS } from '../../src/lab/sim/script/commands.ts'
import { Session } from '../../src/lab/sim/script/session.ts'
import { SmallServices } from '../../src/node/services/small/small-services.ts'
import { after, milliseconds } from '../../src/stack/base/time.ts'
import { Timer } from '../../src/stack/base/timers.ts'
import * as streams from '../../src/stack/checks/index.ts'
import { CheckedRuntime } from '../../src/stack/checks/runtime.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { kernelHost } from '../../src/stack/kernel/host.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { destination, UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { connect, createServer } from '../../src/stack/socket/net/net.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { makeError, makeHangup } from '../../src/stack/streams/condition.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { M_CTL } from '../../src/stack/streams/mblk/types.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import type { Stream } from '../../src/stack/streams/stream.ts'
import { ProcessErrors } from '../support/uncaught.ts'
import { until } from '../support/until.ts'
import { type Case, Scene, testCases } from './table.ts'

const HERE = { address: '127.0.0.1', port: 7000 }
const BYTES = new Uint8Array(2_000)

const open = (node: Node): UdpEndpoint => UdpEndpoint.open(node.runtime, { bind: HERE })
const sendUp = (stream: Stream, mp: Mblk | null): void => putnext(stream.bottom, mp!)

function send(endpoint: UdpEndpoint, count: number, port = HERE.port): void {
  for (let i = 0; i < count; i++) endpoint.sendOwned(BYTES, destination(HERE.address, port), () => {})
}

/** Sends three datagrams to an endpoint, which must get them all. */
async function receiveThree(
  scene: Scene,
  act: () => unknown,
  prepare?: (stream: Stream) => void,
): Promise<void> {
  const endpoint = open(await scene.start())
  endpoint.onMessage = mp => {
    freemsg(mp)
    return act()
  }
  prepare?.(endpoint.stream)
  send(endpoint, 3)
  await scene.world.run(1)
  expect(scene.throws).toBeGreaterThanOrEqual(3)
}

/** Makes a connection whose server sends data and closes. One callback throws, and all must be called. */
const tcpCase = (thrower: 'onConnect' | 'onReadable' | 'onEnd' | 'onClosed'): Case => [
  `TcpConnection.${thrower}`,
  'uncaught',
  async scene => {
    const { runtime } = await scene.start()
    const listener = TcpListener.open(runtime, HERE)
    listener.onConnection = () => {
      const accepted = listener.accept()!
      accepted.write(BYTES)
      accepted.close()
    }
    const client = TcpConnection.connect(runtime, HERE)
    client.shutdown()
    const calls = new Set<string>()
    for (const name of ['onConnect', 'onReadable', 'onEnd', 'onClosed'] as const)
      client[name] = () => {
        calls.add(name)
        const most = name === thrower ? 500 : BYTES.length
        if (name === 'onReadable') client.fill(new Uint8Array(most), 0, most)
        if (name === thrower) scene.bug()
      }
    await scene.world.run(1_000)
    expect([...calls]).toEqual(['onConnect', 'onReadable', 'onEnd', 'onClosed'])
    expect(client.bytesRead).toBe(BYTES.length)
  },
]

const STREAMS: Case[] = [
  ['UdpEndpoint.onMessage', 'uncaught', scene => receiveThree(scene, scene.bug)],
  ['an async onMessage', 'uncaught', scene => receiveThree(scene, async () => scene.bug())],
  [
    'Stream.onUncaught',
    'uncaught',
    scene =>
      receiveThree(
        scene,
        () => expect.fail(),
        stream => (stream.onUncaught = scene.bug),
      ),
  ],
  [
    'UdpEndpoint.onError',
    'uncaught',
    async scene => {
      const endpoint = UdpEndpoint.open((await scene.start()).runtime, { connect: HERE })
      endpoint.onMessage = freemsg
      endpoint.onError = scene.bug
      send(endpoint, 2)
      await scene.world.run(1)
    },
  ],
  [
    'Stream.onReadable, after one message of three',
    'uncaught',
    async scene => {
      const endpoint = open(await scene.start())
      endpoint.stream.onReadable = () => {
        freemsg(endpoint.getmsg()!)
        scene.bug()
      }
      send(endpoint, 3)
      await scene.world.run(1)
      expect(scene.throws).toBe(3)
    },
  ],
  [
    'Stream.onReadable, before any message',
    'uncaught',
    async scene => {
      const endpoint = open(await scene.start())
      endpoint.stream.onReadable = scene.bug
      for (const count of [1, 2]) {
        send(endpoint, 1)
        await scene.world.run(1)
        expect(scene.throws).toBe(count)
      }
    },
  ],
  [
    'Stream.onControl, onWritable and onDown',
    'uncaught',
    async scene => {
      const { stream } = open(await scene.start())
      const { arena } = stream.runtime
      stream.onControl = mp => {
        freemsg(mp)
        scene.bug()
      }
      stream.onWritable = stream.onDown = scene.bug
      sendUp(stream, Object.assign(streams.allocb(arena, 4)!, { type: M_CTL }))
      streams.qenable(stream.top.other)
      sendUp(stream, makeHangup(arena))
      await scene.world.run(1)
      expect(scene.throws).toBe(3)
    },
  ],
  [
    'onLate of Stream.ioctlNow',
    'uncaught',
    async scene => {
      const node = await scene.start()
      const { stream } = open(node)
      const service = (q: streams.Queue): void => putnext(q, streams.getq(q)!)
      const sides = { read: { put: putnext }, write: { put: streams.putq, service } }
      stream.push({ name: 'slow', hiwat: 1_000, lowat: 0, open: () => null, close() {}, ...sides })
      stream.ioctlNow('udp.disconnect', undefined, scene.bug)
      await scene.world.run(1)
      expect(stream.poll().error).toBeNull()
    },
  ],
  [
    'onReleased of UdpEndpoint.sendOwned',
    'uncaught',
    async scene => {
      const endpoint = open(await scene.start())
      endpoint.onMessage = freemsg
      for (const port of [7000, 7001]) endpoint.sendOwned(BYTES, destination(HERE.address, port), scene.bug)
      await scene.world.run(1)
      expect(scene.throws).toBe(2)
    },
  ],
  [
    "a module's free routine, after the module's close",
    'uncaught',
    async scene => {
      const { stream } = open(await scene.start())
      const put = (q: streams.Queue, mp: Mblk): void => {
        streams.freemsg(mp)
        streams.putnext(q, streams.esballoc(stream.runtime.arena, BYTES, scene.bug)!)
      }
      const sides = { read: { put }, write: { put: streams.putnext } }
      stream.push({ name: 'lender', hiwat: 1_000, lowat: 0, open: () => null, close() {}, ...sides })
      sendUp(stream, streams.allocb(stream.runtime.arena, 4))
      stream.pop()
      freemsg(stream.getmsg()!)
    },
  ],
]

const SOCKETS: Case[] = [
  ...(['onConnect', 'onReadable', 'onEnd', 'onClosed'] as const).map(tcpCase),
  [
    'onReleased of TcpConnection.sendOwned',
    'uncaught',
    async scene => {
      const { runtime } = await scene.start()
      const listener = TcpListener.open(runtime, HERE)
      const client = TcpConnection.connect(runtime, HERE)
      for (let i = 0; i < 2; i++) client.sendOwned(BYTES, scene.bug)
      await scene.world.run(1_000)
      const accepted = listener.accept()!
      await scene.world.run(1_000)
      expect(accepted.fill(new Uint8Array(5_000), 0, 5_000)).toBe(2 * BYTES.length)
      expect([scene.throws, client.state]).toEqual([2, 'ESTABLISHED'])
    },
  ],
  [
    'TcpListener.onConnection, after one connection of three',
    'uncaught',
    async scene => {
      const { runtime } = await scene.start()
      const listener = TcpListener.open(runtime, HERE)
      for (let i = 0; i < 3; i++) TcpConnection.connect(runtime, HERE)
      await scene.world.run(1)
      listener.onConnection = () => {
        listener.accept()!.close()
        scene.bug()
      }
      await scene.world.run(1)
      expect(listener.accept()).toBeNull()
    },
  ],
  [
    'TcpListener.onConnection, before any connection',
    'uncaught',
    async scene => {
      const { runtime } = await scene.start()
      TcpListener.open(runtime, HERE).onConnection = scene.bug
      for (const count of [1, 2]) {
        TcpConnection.connect(runtime, HERE)
        await scene.world.run(1)
        expect(scene.throws).toBe(count)
      }
    },
  ],
  [
    "the listeners and callbacks of node:dgram's socket",
    'uncaught',
    async scene => {
      const host = kernelHost({})
      const socket = createSocket(host, 'udp4', scene.bug).bind(0, HERE.address, scene.bug)
      await until(() => scene.throws === 1)
      for (let i = 0; i < 2; i++) socket.send('x', socket.address().port, HERE.address, scene.bug)
      await until(() => scene.throws === 5)
      socket.close(scene.bug)
      await until(() => scene.throws === 6)
      await host.close()
    },
  ],
  [
    "the listeners and callbacks of node:net's socket",
    'uncaught',
    async scene => {
      const host = kernelHost({})
      const server = createServer(host, socket => {
        socket.resume()
        scene.bug()
      })
      await once(server.listen(0, HERE.address), 'listening')
      const client = connect(host, server.address()!.port, HERE.address, scene.bug)
      await until(() => scene.throws === 2)
      await client.writeOwned(BYTES, scene.bug)
      await client.writeOwned(new Uint8Array(0), scene.bug)
      await once(client.resume().end(), 'close')
      server.close(scene.bug)
      await until(() => scene.throws === 5)
      await host.close()
    },
  ],
]

const LOOPS: Case[] = [
  [
    'EventLog.listen',
    'uncaught',
    async scene => {
      const { events, runtime } = await scene.start()
      const names: string[] = []
      events.listen(scene.bug)
      events.listen(({ name }) => names.push(name))
      runtime.event('info', 'test.event', '')
      expect(names).toEqual(['test.event'])
    },
  ],
  [
    'onEvent of Runtime',
    'uncaught',
    scene => {
      const { arena, clock, random } = makeTestRuntime().runtime
      new CheckedRuntime({ arena, clock, random, onEvent: scene.bug }).event('info', 'test.event', '')
    },
  ],
  [
    'onPacket and onEvent of World',
    'uncaught',
    async scene => {
      const link = (address: string) => ({
        links: [{ name: 'w0', driver: 'wire', wire: 'w', addresses: [address] }],
      })
      const { network } = await scene.start(link('10.0.0.1/24'), { onPacket: scene.bug, onEvent: scene.bug })
      await scene.start({ name: 'n2', ...link('10.0.0.2/24') })
      const ping = network.ping({ address: '10.0.0.2', sequence: 1, bytes: 56, timeoutMs: 1_000 })
      expect(await scene.world.until(ping)).toMatchObject({ kind: 'reply' })
    },
  ],
  [
    "the timers of a node, a machine and a world, which reject the world's run",
    'handled',
    async scene => {
      const { runtime } = await scene.start()
      const { world } = scene
      const machine = world.machine('n1')
      const timers = createTimers(machine)
      const inMs = (ms: number) => after(machine.clock.now(), milliseconds(ms))
      for (const set of [
        (ms: number, callback: () => void) => runtime.timers.arm(new Timer(callback), inMs(ms)),
        (ms: number, callback: () => void) => timers.arm(new Timer(callback), inMs(ms)),
        (ms: number, callback: () => void) => machine.setAlarm(inMs(ms), callback),
        (ms: number, callback: () => void) => world.at(world.nowMs + ms, callback),
      ]) {
        let hasFired = false
        set(1, scene.bug)
        set(2, () => (hasFired = true))
        await expect(world.run(3)).rejects.toBe(scene.error)
        await world.run(3)
        expect(hasFired).toBe(true)
      }
    },
  ],
  [
    'a timer in real time',
    'uncaught',
    async scene => {
      const host = kernelHost({})
      const { timers, clock } = host.runtime
      let hasFired = false
      timers.arm(new Timer(scene.bug), clock.now())
      timers.arm(new Timer(() => (hasFired = true)), after(clock.now(), milliseconds(5)))
      await until(() => hasFired)
      await host.close()
    },
  ],
  [
    'onEvent of a recorded client',
    'uncaught',
    async scene => {
      const recorder = new Recorder(() => 0)
      await recorder.client(scene.bug).do(
        { f: 'read', value: null },
        async () => 1,
        () => true,
      )
      expect(recorder.events.map(({ type }) => type)).toEqual(['invoke', 'ok'])
    },
  ],
  [
    'the fault function of a virtual disk',
    'uncaught',
    async scene => {
      const { disk } = await scene.start()
      scene.world.machine('n1').disk.settings.fault = scene.bug
      await scene.world.until(disk.makeFolder('folder'))
    },
  ],
  [
    'the output of a Session',
    'uncaught',
    scene => {
      new Session(COMMANDS, scene.bugOnce).line('{"cmd":"socket"}')
    },
  ],
]

testCases([...STREAMS, ...SOCKETS, ...LOOPS])

it("the failure of a stream is not an exception of its program's callback", async () => {
  using seen = new ProcessErrors()
  const scene = new Scene()
  const node = await scene.start()
  const { arena, streams: all } = node.runtime
  const endpoint = open(node)
  endpoint.onMessage = mp => {
    freemsg(mp)
    sendUp(endpoint.stream, makeError(arena, 'ERR_DEVICE_GONE', 'gone'))
  }
  const services = new SmallServices(node.runtime, { echo: 7007, discard: null, chargen: null })
  const echo = [...all].find(({ name }) => name === 'echo')!
  for (const port of [HERE.port, 7007]) send(endpoint, 1, port)
  sendUp(echo, makeHangup(arena))
  await scene.world.run(1)
  expect([endpoint.stream.poll().error?.code, echo.poll().readable]).toEqual(['ERR_DEVICE_GONE', false])
  services.close()
  await scene.world.end()
  await seen.flush()
  expect(seen.uncaught).toEqual([])
})

it('an endpoint whose callback flushes its queue gets later datagrams', async () => {
  const world = new World()
  const endpoint = open(await world.start(checkNodeConfig({ version: 1, name: 'n1' })))
  let received = 0
  endpoint.onMessage = mp => {
    freemsg(mp)
    received++
    streams.flushq(endpoint.stream.top, streams.FLUSHALL)
  }
  for (const count of [3, 1]) {
    send(endpoint, count)
    await world.run(1)
  }
  expect(received).toBe(2)
  endpoint.close()
  await world.end()
})
