/** A link in real time keeps the segments of a GSO packet together. These tests compare it with single packets. */
import { describe, expect, it, onTestFinished } from 'vitest'
import { microseconds } from '../../base/time.ts'
import { chainOf, flat } from '../../checks/testing/messages.ts'
import { makeTestRuntime } from '../../checks/testing/runtime.ts'
import { makeWire } from '../../driver/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import {
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
  OFFLOAD_GSO_UDP,
} from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { segment } from '../../streams/mblk/segmentation.ts'
import { Stream } from '../../streams/stream.ts'
import { packetsIn } from '../impair-packet.ts'
import { type Impair, impairModule } from './impair.ts'

const SEGMENT_BYTES = 960

/**
 * A link on a virtual clock, which takes itself for one in real time. With `isCut`, it gets single segments.
 * @param tags - the number of VLAN tags in each frame; by default the link carries no frames
 */
function linkWith(options: object, isCut: boolean, tags?: number) {
  const linkBytes = tags === undefined ? 0 : 14 + 4 * tags
  const test = makeTestRuntime({ seed: 7, arenaOptions: { sizeBytes: 64 * 1024 * 1024 } })
  onTestFinished(() => test.finish())
  Object.assign(test.runtime, { processorUsage: () => ({ user: 0, system: 0 }) })
  const [near, far] = makeWire({ mtu: 65_535 }).map(end => Stream.open(test.runtime, end)) as [Stream, Stream]
  near.push(impairModule, options)
  const arrived: { us: number; bytes: string }[] = []
  const pieces: number[] = []
  const cut = (mp: Mblk, each: (one: Mblk) => void): void =>
    packetsIn(mp) === 1 ? each(mp) : void segment(mp, linkBytes, messageBytes(mp), one => each(one))
  far.onReadable = () => {
    for (let mp = far.getmsg(); mp !== null; mp = far.getmsg()) {
      pieces.push(packetsIn(mp))
      cut(mp, one => {
        arrived.push({ us: test.clock.now(), bytes: Buffer.from(flat(one)).toString('latin1') })
        freemsg(one)
      })
    }
  }
  let sent = 0
  function send({ family = 4, protocol = 'tcp', segments = 40, port = 1, ecn = 0, short = 0 } = {}): void {
    const isTcp = protocol === 'tcp'
    const csumStart = family === 4 ? 20 : 40
    const headerBytes = csumStart + (isTcp ? 20 : 8)
    const bytes = Buffer.alloc(headerBytes + segments * SEGMENT_BYTES - short)
    if (family === 4) {
      bytes.set([0x45, ecn, bytes.length >> 8, bytes.length, 0, 0, 0, 0, 64, isTcp ? 6 : 17])
      bytes.writeUInt16BE(0xffff - ((0x4500 + ecn + bytes.length + 0x4000 + bytes[9]!) % 0xffff), 10)
    } else bytes.set([0x60, ecn << 4, 0, 0, (bytes.length - 40) >> 8, bytes.length - 40, isTcp ? 6 : 17, 64])
    bytes.writeUInt16BE(port, csumStart)
    // CWR, ACK, PSH and FIN.
    if (isTcp) bytes.set([0x50, 0x99], csumStart + 12)
    else bytes.writeUInt16BE(bytes.length - csumStart, csumStart + 4)
    for (let i = 0; i < segments; i++) bytes.writeUInt32BE(sent++, headerBytes + i * SEGMENT_BYTES)
    const gso = isTcp ? (family === 4 ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6) : OFFLOAD_GSO_UDP
    const frame = Buffer.alloc(linkBytes)
    for (let at = 12; at < linkBytes; at += 4)
      frame.writeUInt16BE(at < linkBytes - 2 ? 0x8100 : family === 4 ? 0x0800 : 0x86dd, at)
    const mp = chainOf(test.arena, Buffer.concat([frame, bytes]))
    if (segments > 1)
      Object.assign(mp, {
        offload: gso | OFFLOAD_CSUM_NEEDED,
        gsoSize: SEGMENT_BYTES,
        csumStart: linkBytes + csumStart,
        csumOffset: isTcp ? 16 : 6,
      })
    if (isCut) cut(mp, one => near.putmsg(one))
    else near.putmsg(mp)
    test.settle()
  }
  const wait = (us: number): void => void test.advance(microseconds(us))
  const impair = near.find('impair').state as Impair
  return { send, wait, arrived, pieces, impair, counters: impair.out.counters }
}

type Link = ReturnType<typeof linkWith>

function compare(options: object, run: (link: Link) => void): [whole: Link, single: Link] {
  const links: [Link, Link] = [linkWith(options, false), linkWith(options, true)]
  for (const link of links) {
    run(link)
    link.wait(1_000_000)
  }
  return links
}

describe.each([
  [4, 'tcp'],
  [6, 'tcp'],
  [4, 'udp'],
  [6, 'udp'],
])('IPv%d, %s: the bytes, order, times and counters are those of single packets', (family, protocol) => {
  it.each([
    [{ loss: '0.01%' }, 21],
    [{ loss: '1%' }, 40],
    [{ loss: '60%', delay: '1ms' }, 250],
    [{ loss: '10%', lossBurst: 5 }, 60],
    [{ gemodel: '5% 20%' }, 70],
    [{ delay: '1ms', jitter: '100us' }, 120],
    [{ delay: '5us', jitter: '5us', loss: '2%' }, 120],
    [{ delay: '1ms', jitter: '2us', jitterReorder: true }, 700],
    [{ delay: '1ms', jitter: '300us', loss: '3%', duplicate: '3%', corrupt: '3%' }, 300],
    [{ duplicate: '50%', corrupt: '50%' }, 1_300],
    [{ loss: '1%', reorder: '5%' }, 800],
    [{ loss: '1%', delay: '1ms', jitter: '100us', rate: '1gbit' }, 800],
    [{ loss: '1%', delay: '1ms', jitter: '100us', limitBytes: 100_000 }, 800],
  ])('%j, in at most %d pieces', (options, piecesMax) => {
    const [whole, single] = compare(options, ({ send, wait }) => {
      for (let i = 0; i < 20; i++) {
        send({ family, protocol, short: 100 * (i % 2) })
        wait(30 * (i % 5))
      }
    })
    expect(whole.arrived.length).toBeGreaterThan(100)
    expect(whole.arrived).toEqual(single.arrived)
    expect({ ...whole.counters }).toEqual({ ...single.counters })
    // The stream cuts a UDP GSO packet before it reaches the module.
    if (protocol === 'tcp') expect(whole.pieces.length).toBeLessThanOrEqual(piecesMax)
  })
})

it('loses the same segments in front of a rate, and none is late or more than 1 ms early', () => {
  const [whole, single] = compare({ loss: '2%', rate: '1gbit' }, ({ send }) => {
    for (let i = 0; i < 20; i++) send()
  })
  expect(whole.arrived.map(({ bytes }) => bytes)).toEqual(single.arrived.map(({ bytes }) => bytes))
  expect({ ...whole.counters }).toEqual({ ...single.counters })
  const early = whole.arrived.map(({ us }, i) => single.arrived[i]!.us - us)
  expect(early.filter(us => us < 0 || us > 1_000)).toEqual([])
  expect(whole.pieces.length).toBeLessThan(60)
})

it('counts each delayed segment as waiting', () => {
  const { send, wait, impair, counters } = linkWith({ loss: '10%', delay: '1ms' }, false)
  send()
  expect(impair.out.waiting.packets).toBe(40 - counters.lost)
  wait(1_000)
  expect(impair.out.waiting.packets).toBe(0)
})

describe.each([0, 1, 2])('a frame with %d VLAN tags is cut behind them', tags => {
  it.each([
    [{ loss: '10%' }],
    [{ reorder: '1%' }],
    [{ rate: '100mbit' }],
    [{ rate: '1gbit', queue: 'fq_codel', limit: 100 }],
  ])('%j', options => {
    for (const family of [4, 6]) {
      const [whole, sent] = [linkWith(options, false, tags), linkWith({}, true, tags)]
      for (const link of [whole, sent]) {
        for (let i = 0; i < 3; i++) link.send({ family })
        link.wait(1_000_000)
      }
      const right = new Set(sent.arrived.map(({ bytes }) => bytes))
      expect(whole.arrived.length).toBeGreaterThan(50)
      expect(whole.arrived.filter(({ bytes }) => !right.has(bytes)).length).toBe(0)
    }
  })
})

describe('FQ-CoDel', () => {
  /** One segment takes 8 µs. */
  const FAIR = { rate: '1gbit', queue: 'fq_codel', limit: 10_000 }
  const portOf = ({ bytes }: { bytes: string }): number => bytes.charCodeAt(21)

  it.each([
    [{}, [25, 15]],
    [{ target: '2ms' }, [10, 10, 10, 10]],
    [{ rate: '50mbit' }, Array(40).fill(1)],
  ])('with %j cuts as far as the rate and the target require', (options, pieces) => {
    expect(compare({ ...FAIR, ...options }, ({ send }) => send())[0].pieces).toEqual(pieces)
  })

  it('gives equal bytes to a flow of GSO packets and one of single packets', () => {
    const [whole] = compare(FAIR, ({ send }) => {
      for (let i = 0; i < 100; i++) send()
      for (let i = 0; i < 4_000; i++) send({ segments: 1, port: 2 })
    })
    const ofFirst = whole.arrived.slice(0, 7_000).filter(one => portOf(one) === 1)
    expect(Math.abs(ofFirst.length - 3_500)).toBeLessThanOrEqual(25)
  })

  it('lets a sparse flow wait for at most two pieces', () => {
    const [whole] = compare(FAIR, ({ send, wait }) => {
      for (let i = 0; i < 50; i++) send()
      for (let i = 0; i < 10; i++) {
        send({ segments: 1, port: 2 })
        wait(1_010)
      }
    })
    const waits = whole.arrived.filter(one => portOf(one) === 2).map(({ us }, i) => us - 1_010 * i)
    expect(waits).toHaveLength(10)
    expect(Math.max(...waits)).toBeLessThanOrEqual(408)
  })

  it.each([
    [0, 'dropped-codel'],
    [2, 'marked'],
  ] as const)('with ECN bits %d, %s counts single segments', (ecn, counter) => {
    const [whole, single] = compare({ ...FAIR, interval: '10ms' }, ({ send }) => {
      for (let i = 0; i < 150; i++) send({ ecn })
    })
    expect(whole.counters[counter]).toBeGreaterThan(3)
    expect({ ...whole.counters }).toEqual({ ...single.counters })
    const marks = ({ arrived }: Link): number => arrived.filter(({ bytes }) => bytes[1] === '\x03').length
    expect([whole.arrived.length, marks(whole)]).toEqual([single.arrived.length, marks(single)])
  })

  it('sheds single segments at its limit', () => {
    const [whole] = compare({ ...FAIR, limit: 200 }, ({ send }) => {
      for (let i = 0; i < 6; i++) send()
    })
    expect([whole.counters['dropped-limit'], whole.arrived.length]).toEqual([64, 176])
  })
})
