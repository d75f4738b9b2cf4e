/** Datagrams give the same results whether they travel alone or inside super-datagrams. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import * as streams from '../../src/stack/checks/index.ts'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import { makeTestRuntime, type TestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { bypassModule } from '../../src/stack/driver/bypass.ts'
import { tunDriver } from '../../src/stack/driver/tun.ts'
import { VIRTIO_HEADER_SIZE, writeVirtioHeader } from '../../src/stack/driver/virtio.ts'
import { makeWire } from '../../src/stack/driver/wire.ts'
import { POLL_READABLE } from '../../src/stack/host/shim.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import {
  buildMessage,
  definePacketModule,
  type PacketSpec,
  popHeaders,
} from '../../src/stack/packet/index.ts'
import { destination, UdpEndpoint } from '../../src/stack/socket/endpoint.ts'
import { releaseReads } from '../../src/stack/streams/read-bound.ts'
import { FakeTun } from '../support/driver/fake-tun.ts'
import { pattern } from '../support/inet/packets.ts'
import { NODE, PEER, SharedStacks } from '../support/inet/shared-stacks.ts'
import { TestLink } from '../support/inet/test-link.ts'

const { freemsg, M_DATA, M_PROTO, messageFrom, putnext, Stream } = streams
const V4 = { source: '10.1.0.1', destination: '10.1.0.2' }
const V6 = { source: 'fd01::1', destination: 'fd01::2' }
const ADDRESSES = ['10.1.0.2/24', 'fd01::2/64']
const OFFLOADS = streams.LINK_CSUM | streams.LINK_USO
const DATA = pattern(250)
const PARTS = [DATA.subarray(0, 100), DATA.subarray(100, 200), DATA.subarray(200)]

let test: TestRuntime
let stack: InetStack
beforeEach(() => {
  test = makeTestRuntime({ arenaOptions: { sizeBytes: 32 << 20 } })
  stack = new InetStack(test.runtime)
})
afterEach(() => {
  stack.close()
  for (const stream of [...test.runtime.streams]) stream.close()
  test.finish()
})

/** A module that copies each datagram that it passes into `seen`. */
function spy(seen: Uint8Array[], more: Partial<streams.ModuleInfo> = {}): streams.ModuleInfo {
  const put = (q: streams.Queue, mp: streams.Mblk): void => {
    if (mp.type === M_DATA) seen.push(flat(mp))
    else if (mp.type === M_PROTO && mp.cont !== null) seen.push(flat(mp.cont))
    putnext(q, mp)
  }
  const nothing = (): null => null
  return {
    name: 'spy',
    hiwat: 1,
    lowat: 1,
    open: nothing,
    close: nothing,
    read: { put },
    write: { put },
    ...more,
  }
}

function listen(port = 7, runtime = test.runtime): Uint8Array[] {
  const got: Uint8Array[] = []
  UdpEndpoint.open(runtime, { family: 6, bind: { port } }).onMessage = mp => {
    got.push(flat(mp.cont!))
    freemsg(mp)
  }
  return got
}

function attach(): TestLink {
  const link = new TestLink(test.runtime, { capabilities: OFFLOADS })
  stack.attachLink(link.stream, { name: 'l0', addresses: ADDRESSES })
  return link
}

const message = (spec: PacketSpec, arena = test.arena): streams.Mblk =>
  buildMessage(arena, { checksum: 'unfinished', ...spec })
const joined = (ends: PacketSpec = V4): streams.Mblk =>
  message({ udp: {}, ...ends, payload: DATA, gsoSize: 100 })
const singles = (ends: PacketSpec = V4): streams.Mblk[] =>
  PARTS.map((payload, identification) => message({ udp: {}, ...ends, payload, identification }))

function bytesOf(mp: streams.Mblk): Uint8Array {
  const bytes = flat(mp)
  freemsg(mp)
  return bytes
}

describe('a module', () => {
  it.each<[string, PacketSpec]>([
    ['IPv4', V4],
    ['IPv6', V6],
    ['a source route', { ...V4, ipOptions: Uint8Array.of(131, 7, 4, 10, 9, 9, 9, 0) }],
    ['a tagged frame', { ...V6, ethernet: { vlans: [5] } }],
  ])('on a link gets single datagrams, both ways: %s', (_, ends) => {
    const link = new TestLink(test.runtime)
    const seen: Uint8Array[] = []
    link.stream.push(spy(seen))
    link.bringMessage(joined(ends))
    link.stream.putmsg(joined(ends))
    expect(seen).toEqual([...singles(ends), ...singles(ends)].map(bytesOf))
  })

  it('that declares super-datagrams gets them, unless a module before it does not', () => {
    const link = new TestLink(test.runtime)
    const [lower, upper]: Uint8Array[][] = [[], []]
    link.stream.push(spy(lower!, { superDatagrams: true }))
    link.bringMessage(joined())
    link.stream.push(spy(upper!))
    link.bringMessage(joined())
    link.stream.putmsg(joined())
    expect(lower!.map(({ length }) => length)).toEqual([278, 278, 128, 128, 78])
    expect(upper).toHaveLength(6)
  })

  it.each([
    ['stop', 0],
    ['remove', 2],
  ] as const)('that throws, with onFault %s, lets %i other datagrams pass', (onFault, count) => {
    const link = new TestLink(test.runtime)
    link.stream.push(spy([], { write: { put: () => void JSON.parse('') } }), undefined, onFault)
    link.stream.putmsg(joined())
    expect(link.take()).toHaveLength(count)
  })

  it.each([{}, { split: true }])('of functions can take headers off behind UDP: %j', more => {
    const link = new TestLink(test.runtime)
    link.stream.push(definePacketModule({ name: 'pop', down: packet => popHeaders(packet, 28), ...more }))
    link.stream.putmsg(joined())
    expect(link.take()).toEqual(PARTS)
  })

  it.each(['udp', 'ip'])('above %s gets single datagrams, both ways', driver => {
    const link = attach()
    const endpoint = UdpEndpoint.open(test.runtime, { bind: { port: 7 }, superDatagrams: true })
    endpoint.onMessage = freemsg
    const belowUdp = [...test.runtime.streams].flatMap(one =>
      one.driver.name === 'udp' ? [...one.linked.values()] : [],
    )
    const seen: Uint8Array[] = []
    ;(driver === 'udp' ? endpoint.stream : belowUdp[0]!).push(spy(seen))
    link.bringMessage(joined())
    const data = messageFrom(test.arena, DATA, 0, DATA.length, 'edge')
    endpoint.sendTo(data, destination(V4.source, 9), { segmentBytes: 100 })
    test.settle()
    expect(seen.map(bytes => bytes.subarray(driver === 'udp' ? 0 : 8))).toEqual([...PARTS, ...PARTS])
    expect(link.take().map(bytes => bytes.subarray(28))).toEqual(PARTS)
    // A closed port's errors quote the IP header of each datagram.
    link.bringMessage(joined({ ...V4, udp: { destinationPort: 8 } }))
    test.settle()
    if (driver === 'ip') expect(link.take().map(bytes => bytes[28 + 3])).toEqual([128, 128, 78])
  })
})

it('IP and UDP count datagrams, and a broadcast reaches its sockets', () => {
  const link = attach()
  const got = listen()
  const counted = (bring: (ends: PacketSpec) => streams.Mblk[]): number[] => {
    const read = (): number[] => {
      const { ip, udp } = stack.counters()
      return [ip!['packets-in']!, ip!['packets-delivered']!, udp!['datagrams-in']!, udp!['no-listener']!]
    }
    const before = read()
    for (const ends of [V4, V6, { ...V4, destination: '10.1.0.255' }, { ...V4, udp: { destinationPort: 8 } }])
      for (const mp of bring(ends)) link.bringMessage(mp)
    test.settle()
    expect(got.splice(0)).toEqual([...PARTS, ...PARTS, ...PARTS])
    return read().map((count, i) => count - before[i]!)
  }
  expect([counted(ends => [joined(ends)]), counted(singles)]).toEqual(Array(2).fill([12, 12, 9, 3]))
})

describe.each([
  { size: 1_400, each: 40, total: 400 },
  { size: 8_000, each: 8, total: 200 },
  { size: 8_000, each: 1, total: 100 },
  { size: 4, each: 64, total: 6_400 },
])(
  'a receiver that keeps up gets all of $total datagrams of $size bytes, $each at a time',
  ({ size, each, total }) => {
    const payloads = Array.from({ length: total / each }, (_, i) => new Uint8Array(size * each).fill(i))
    const wanted = Array.from({ length: total }, (_, i) => Math.floor(i / each))
    const packets = (more: object = {}, arena = test.arena): streams.Mblk[] =>
      payloads.map(payload =>
        message({ ...V4, udp: {}, payload, gsoSize: each === 1 ? 0 : size, ...more }, arena),
      )

    it('from a device, although another socket is full', () => {
      const device = new FakeTun(test.arena)
      const stream = Stream.open(test.runtime, tunDriver(device.host), { options: { name: 'tun0' } })
      stack.attachLink(stream, { name: 'tun0', addresses: ADDRESSES })
      const got = listen()
      UdpEndpoint.open(test.runtime, { bind: { port: 8 }, receiveBytes: 4_096 })
      for (const mp of [...packets({ udp: { destinationPort: 8 } }), ...packets()]) {
        const head = streams.prepend(mp, VIRTIO_HEADER_SIZE)!
        writeVirtioHeader(head.dblk.bytes, head.rptr, head)
        device.toRead.push(bytesOf(head))
      }
      // The fake device cannot read more long packets at once than the driver has large blocks.
      for (const all = device.toRead.splice(0); all.length > 0 || device.toRead.length > 0; test.settle()) {
        device.toRead.push(...all.splice(0, 32 - device.toRead.length))
        device.ready(0, POLL_READABLE)
      }
      expect(got.map(bytes => bytes[0])).toEqual(wanted)
      expect(stack.counters()['udp']!['receive-full']).toBeGreaterThan(total / 2)
    })

    it('over the loopback', () => {
      const got = listen()
      const endpoint = UdpEndpoint.open(test.runtime)
      for (const payload of payloads) {
        const data = messageFrom(test.arena, payload, 0, payload.length, 'edge')
        endpoint.sendTo(data, destination('127.0.0.1', 7), { segmentBytes: size })
      }
      test.settle()
      expect(got.map(bytes => bytes[0])).toEqual(wanted)
    })

    it('over a wire', () => {
      const [near, far] = makeWire({ mtu: 9_000 }).map(driver => Stream.open(test.runtime, driver))
      stack.attachLink(near!, { name: 'w0', addresses: ADDRESSES })
      const got = listen()
      for (const mp of packets()) while (!far!.putmsg(mp)) test.settle()
      test.settle()
      expect(got.map(bytes => bytes[0])).toEqual(wanted)
    })

    it('from another processor', async () => {
      const site = await SharedStacks.start(2, false)
      const got = listen(7, site.processors[1]!.runtime)
      const { link, runtime } = site.processors[0]!
      for (const mp of packets({ source: PEER[0], destination: NODE[0] }, runtime.arena))
        link.bringMessage(mp)
      site.run()
      expect(got.map(bytes => bytes[0])).toEqual(wanted)
      site.finish()
    })
  },
)

describe('while a socket waits for the event loop, each pass of the loop allows one read', () => {
  const packets = (arena: streams.Arena, ends: object): streams.Mblk[] =>
    Array.from({ length: 4 }, () =>
      message({ ...V4, ...ends, udp: {}, payload: pattern(640), gsoSize: 10 }, arena),
    )

  function expectSingleReads({ scheduler }: streams.Runtime, got: unknown[], run: () => void): void {
    scheduler.waitingReaders++
    for (const count of [0, 64, 128]) {
      run()
      expect(got.length).toBe(count)
      releaseReads(scheduler)
    }
    scheduler.waitingReaders--
    run()
    expect([got.length, scheduler.heldReads.size]).toEqual([256, 0])
  }

  it('of a wire', () => {
    const [near, far] = makeWire().map(driver => Stream.open(test.runtime, driver))
    stack.attachLink(near!, { name: 'w0', addresses: ADDRESSES })
    const got = listen()
    test.settle()
    for (const mp of packets(test.arena, {})) far!.putmsg(mp)
    expectSingleReads(test.runtime, got, () => test.settle())
  })

  it('of another processor', async () => {
    const site = await SharedStacks.start(2, false)
    const [first, second] = [site.processors[0]!, site.processors[1]!]
    const got = listen(7, second.runtime)
    site.run()
    for (const mp of packets(first.runtime.arena, { source: PEER[0], destination: NODE[0] }))
      first.link.bringMessage(mp)
    expectSingleReads(second.runtime, got, () => {
      site.time.settle()
      second.share.poll()
      site.time.settle()
    })
    site.finish()
  })
})

it('shared memory passes no more long datagrams at a time than half a socket holds', () => {
  const files = new Map<string, Uint8Array>()
  const map = (path: string, size: number): Uint8Array =>
    files.get(path) ?? files.set(path, new Uint8Array(size)).get(path)!
  const [from, to] = makeWire({ frames: true, mtu: 9_000 }).map((driver, end) => {
    const stream = Stream.open(test.runtime, driver)
    stream.push(bypassModule({ map, reserve: () => true, own: 7, isAlive: () => true }), {
      folder: '/m',
      out: end,
      in: 1 - end,
    })
    return stream
  })
  // The packets cross whole, and are split for this module.
  to!.push(spy([]))
  const runs: number[][] = []
  to!.onReadable = () => {
    runs.push([])
    for (let mp = to!.getmsg(); mp !== null; mp = to!.getmsg()) runs.at(-1)!.push(bytesOf(mp).at(-1)!)
  }
  for (let i = 0; i < 10; i++)
    from!.putmsg(
      message({ ...V4, ethernet: {}, udp: {}, payload: new Uint8Array(32_000).fill(i), gsoSize: 8_000 }),
    )
  test.settle()
  expect(test.arena.copies.link.bytes).toBe(10 * 32_042)
  expect(runs.flat()).toEqual(Array.from({ length: 40 }, (_, i) => i >> 2))
  expect(runs.map(({ length }) => length)).toEqual([16, 16, 8])
})
