/** A packet's mark lasts through all that happens to the packet within a node, and reaches no other packet. */
import { describe, expect, it, onTestFinished } from 'vitest'
import { parseLab } from '../../src/entry/lab.ts'
import * as calls from '../../src/stack/checks/calls/messages.ts'
import { putnext } from '../../src/stack/checks/index.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { discardDriver } from '../../src/stack/driver/null.ts'
import { dropTail } from '../../src/stack/module/impair/discipline.ts'
import { registerQueue } from '../../src/stack/module/queue.ts'
import { buildPacket, definePacketModule, type Packet, PacketReader } from '../../src/stack/packet/index.ts'
import { dgramOn } from '../../src/stack/socket/dgram/dgram.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import type { Arena } from '../../src/stack/streams/mblk/arena.ts'
import type { Mblk } from '../../src/stack/streams/mblk/mblk.ts'
import { M_DATA, M_PROTO } from '../../src/stack/streams/mblk/types.ts'
import type { AnyModule } from '../../src/stack/streams/module.ts'
import { Stream } from '../../src/stack/streams/stream.ts'
import { packetRig } from '../support/inet/packet-rig.ts'
import { seedsOf } from '../support/run-size.ts'
import { startSimulation } from '../support/sim/simulation.ts'

type Name = keyof typeof calls
type Below = (bound: number) => number

const MAKERS: Partial<Record<Name, (arena: Arena, below: Below) => Mblk | null>> = {
  allocb: (arena, below) => calls.allocb(arena, below(3_000), below(2) * 64),
  allocHeader: arena => calls.allocHeader(arena),
  esballoc: (arena, below) => calls.esballoc(arena, new Uint8Array(below(99)), () => {}),
  messageFrom: (arena, below) => calls.messageFrom(arena, new Uint8Array(3_000), 0, below(3_000), 'edge'),
}
/** Each returns the messages that remain of one. @param some - at most its size */
const CHANGES: Partial<Record<Name, (mp: Mblk, some: number, other: () => Mblk) => (Mblk | null)[]>> = {
  dupb: mp => [mp, calls.dupb(mp)],
  dupmsg: mp => [mp, calls.dupmsg(mp)],
  copyb: mp => [mp, calls.copyb(mp)],
  copymsg: mp => [mp, calls.copymsg(mp)],
  msgpullup: (mp, some) => [mp, calls.msgpullup(mp, some)],
  pullupmsg: (mp, some) => [calls.pullupmsg(mp, some)],
  unshare: mp => [calls.unshare(mp)],
  prepend: (mp, some) => [calls.prepend(mp, 1 + (some % 200))],
  unprepend: (mp, some) => [calls.unprepend(mp, some)],
  unlinkb: mp => [mp, calls.unlinkb(mp)],
  rmvb(mp, some) {
    const block = some % 2 === 0 ? mp : (mp.cont ?? mp)
    return [block, calls.rmvb(mp, block)]
  },
  adjmsg: (mp, some) => (calls.adjmsg(mp, some % 2 === 0 ? some : -some) ? [mp] : []),
  linkb(mp, _some, other) {
    calls.linkb(mp, other())
    return [mp]
  },
  copyHead(mp, _some, other) {
    const to = other()
    calls.copyHead(to, mp)
    return [mp, to]
  },
  freeb(mp) {
    const rest = calls.unlinkb(mp)
    calls.freeb(mp)
    return [rest]
  },
  freemsg(mp) {
    calls.freemsg(mp)
    return []
  },
}
const READERS = `msgdsize messageBytes blockCount sumMessage readMessage copyBytes bytes isUnique hasHeadroom
  isHighPriority`.split(/\s+/)

describe('the calls on messages', () => {
  it('are all known to this test', () => {
    expect([...Object.keys({ ...MAKERS, ...CHANGES }), ...READERS].sort()).toEqual(Object.keys(calls).sort())
  })

  it.each(seedsOf(3))('keep each mark with its packet, in any order (seed %i)', seed => {
    const test = makeTestRuntime({ seed })
    const below: Below = bound => (test.runtime.random.int32() >>> 0) % bound
    const pick = <T>(list: readonly T[]): T => list[below(list.length)]!
    const marks = new Map<Mblk, number>()
    const take = (): Mblk => {
      const mp = marks.size > below(12) ? pick([...marks.keys()]) : null
      if (mp !== null && marks.delete(mp)) return mp
      const made = pick(Object.values(MAKERS))(test.arena, below)!
      if (made.mark !== 0) expect.fail(`a new message has the mark ${made.mark}`)
      return made
    }
    for (let step = 0; step < 2_000; step++) {
      const mp = take()
      if (below(3) === 0) mp.mark = below(2) * (test.runtime.random.int32() >>> 0)
      const { mark } = mp
      const [name, change] = marks.size > 40 ? ['freemsg', CHANGES.freemsg!] : pick(Object.entries(CHANGES))
      for (const left of change(mp, below(1 + Math.min(calls.messageBytes(mp), 9_000)), take))
        if (left !== null) marks.set(left, mark)
      for (const [one, wanted] of marks)
        if (one.mark !== wanted)
          expect.fail(`after ${name}, a message has the mark ${one.mark}, not ${wanted}`)
    }
    for (const mp of marks.keys()) calls.freemsg(mp)
    test.finish()
  })

  it('refuse a mark that is no 32-bit number, or that comes too late', () => {
    const test = makeTestRuntime()
    const mp = calls.allocHeader(test.arena)!
    for (const mark of [-1, 0.5, 2 ** 32, '1', true])
      expect(() => Object.assign(mp, { mark })).toThrow('a mark is a whole number')
    mp.mark = 0xffff_ffff
    const reader = new PacketReader()
    reader.read(mp)
    expect(reader.mark).toBe(0xffff_ffff)
    reader.readBytes(buildPacket({ source: '10.0.0.1', destination: '10.0.0.2', udp: {} }))
    expect(reader.mark).toBe(0)
    calls.freemsg(mp)
    expect(() => Object.assign(mp, { mark: 1 })).toThrow('before the message is passed on or freed')
    test.finish()
  })
})

it('cannot be set on a message that the next module holds', () => {
  const test = makeTestRuntime()
  const held: Mblk[] = []
  const moduleOf = (put: AnyModule['write']['put']): AnyModule => ({
    ...{ name: 'marker', hiwat: 1, lowat: 0, open: () => null, close() {} },
    ...{ read: { put: putnext }, write: { put } },
  })
  const stream = Stream.open(test.runtime, discardDriver)
  stream.push(moduleOf((q, mp) => (mp.type === M_DATA ? void held.push(mp) : putnext(q, mp))))
  let refusal = ''
  stream.push(
    moduleOf((q, mp) => {
      putnext(q, mp)
      try {
        if (held.includes(mp)) mp.mark = 1
      } catch (error) {
        refusal = String(error)
      }
    }),
  )
  putnext(stream.top.other, calls.messageFrom(test.arena, new Uint8Array(9), 0, 9, 'edge')!)
  expect([held[0]!.mark, refusal]).toEqual([0, expect.stringContaining('before the message is passed on')])
})

it('lasts while a packet module holds and rewrites the packet', () => {
  const held: Packet[] = []
  const rig = packetRig({ up: packet => held.push(Object.assign(packet.hold(), { mark: held.length + 1 })) })
  for (let i = 0; i < 2; i++) rig.bring({ source: '10.0.0.1', destination: '10.0.0.2', udp: {} }, [5])
  expect(held.map(packet => packet.setPayload('longer') && packet.mark)).toEqual([1, 2])
  expect(held.map(packet => packet.drop() || packet.mark)).toEqual([0, 0])
})

describe.each([4, 6] as const)('in a router, over IPv%i', family => {
  const [ARRIVED, QUEUED] = [0x8000_0000, 0x100]

  it('lasts through forwarding, splits, queues and reassembly, but reaches no answer or other node', async () => {
    const links = ['a -- r', { endpoints: ['r', 'b'], mtu: 1_280 }]
    const nodes = { a: {}, r: { services: ['echo'] }, b: { services: ['echo'] } }
    const topology = parseLab('f', JSON.stringify({ version: 1, name: 'x', nodes, links }), {
      mode: 'sim',
    })
    const simulation = await startSimulation(topology, { log: () => {}, isSilent: true })
    onTestFinished(async () => void (await simulation.end()))
    const { lab, world } = simulation
    const [a, r] = [lab.node('a'), lab.node('r')]
    const addressOf = (link: number): string =>
      topology.links[link]!.ends[1]!.addresses.find(one => one.includes(':') === (family === 6))!.split(
        '/',
      )[0]!
    const [router, beyond] = [addressOf(0), addressOf(1)]

    const seen = new Set<string>()
    const kindOf = (packet: Packet): string =>
      packet.isFragment ? 'fragment' : packet.isIcmp ? 'icmp' : packet.protocol === 6 ? 'tcp' : 'udp'
    const watch = (place: string) =>
      definePacketModule({
        name: 'watch',
        up(packet) {
          seen.add(`arrives with ${packet.mark}`)
          packet.mark = ARRIVED
        },
        down(packet) {
          if (place === 'a') packet.mark = 1
          else if (place === 'onward' && packet.destinationIs(beyond))
            seen.add(`forwarded ${kindOf(packet)} ${packet.mark}`)
          else if (packet.sourceIs(router)) seen.add(`own ${kindOf(packet)} ${packet.mark}`)
        },
      })
    a.links.get('eth0')!.stream.push(watch('a'))
    r.links.get('eth0')!.stream.push(watch('back'))
    const onward = r.links.get('eth1')!.stream
    onward.push(watch('onward'))
    registerQueue(r.runtime, {
      ...dropTail,
      name: 'marking',
      enqueue(queue, packet) {
        packet.mark += QUEUED
        dropTail.enqueue(queue, packet)
      },
    })
    onward.push('impair', { out: { delay: '2ms', duplicate: '30%', rate: '50mbit', queue: 'marking' } })
    const belowUdp: AnyModule = {
      ...{ name: 'below-udp', hiwat: 1, lowat: 0, open: () => null, close() {}, write: { put: putnext } },
      read: {
        put(q, mp) {
          if (mp.type === M_PROTO && calls.msgdsize(mp) > 4_000) seen.add(`reassembled ${mp.cont!.mark}`)
          putnext(q, mp)
        },
      },
    }
    ;[...r.runtime.streams].find(({ name }) => name === 'ip-udp')!.push(belowUdp)

    const socket = dgramOn(a)
      .createSocket(`udp${family}`)
      .on('error', () => {})
    const connections = [router, beyond].map(address => netOn(a).connect(7, address).resume())
    for (const connection of connections) connection.write(Buffer.alloc(60_000))
    for (const address of [router, beyond]) {
      for (const [port, bytes] of [
        [7, 10],
        [7, 5_000],
        [9_999, 10],
      ] as const)
        socket.send(Buffer.alloc(bytes), port, address)
      await world.until(a.network.ping({ address, sequence: 1, bytes: 56, timeoutMs: 1_000 }))
    }
    await world.until(world.delay(500))
    socket.send(Buffer.alloc(5_000), 7, beyond)
    await world.until(world.delay(500))
    expect(connections.map(({ bytesRead }) => bytesRead)).toEqual([60_000, 60_000])
    socket.close()
    for (const connection of connections) connection.destroy()
    const kinds = ['fragment', 'icmp', 'tcp', 'udp']
    expect([...seen].sort()).toEqual([
      'arrives with 0',
      ...kinds.map(kind => `forwarded ${kind} ${ARRIVED + QUEUED}`),
      ...kinds.map(kind => `own ${kind} 0`),
      `reassembled ${ARRIVED}`,
    ])
  })
})
