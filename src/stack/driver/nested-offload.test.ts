/** Packets as a kernel leaves them open, against the same packets built whole, layer by layer. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FakeTun } from '../../../test/support/driver/fake-tun.ts'
import {
  DESTINATION4,
  DESTINATION6,
  ipv4Packet,
  ipv6Packet,
  paddingHeader,
  pattern,
  SOURCE4,
  SOURCE6,
} from '../../../test/support/inet/packets.ts'
import { fold, sumBytes } from '../base/checksum.ts'
import { flat } from '../checks/testing/messages.ts'
import { makeTestRuntime, type TestRuntime } from '../checks/testing/runtime.ts'
import { POLL_READABLE } from '../host/shim.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { Stream } from '../streams/stream.ts'
import { type Tun, tunDriver } from './tun.ts'

/** From the outside in, behind the addresses of the frame; the last is the transport. */
type Layers = readonly string[]
const MSS = 1_001
const PROTOCOLS: Readonly<Record<string, number>> = { ip4: 4, ip6: 41, tcp: 6, udp: 17, gre: 47 }
const protocolOf = (layer: string): number => PROTOCOLS[layer.slice(0, 3)]!
const join = (head: readonly number[], rest: Uint8Array): Uint8Array => Uint8Array.from([...head, ...rest])
const be16 = (value: number): number[] => [value >> 8, value & 255]

interface Shape {
  /** Of the segment. */
  readonly number: number
  readonly isLast: boolean
  /** Checksum fields hold the sums of their pseudo-headers. */
  readonly isOpen: boolean
}

function wrap(layers: Layers, i: number, inner: Uint8Array, { number, isLast, isOpen }: Shape): Uint8Array {
  const layer = layers[i]!
  const summed = (bytes: Uint8Array, field: number): Uint8Array => {
    const ends = layers[i - 1] === 'ip4' ? [...SOURCE4, ...DESTINATION4] : [...SOURCE6, ...DESTINATION6]
    const pseudo =
      layer === 'gre+sum'
        ? 0
        : fold(sumBytes(Uint8Array.from(ends), 0, ends.length) + protocolOf(layer) + bytes.length)
    bytes.set(be16(isOpen ? pseudo : ~sumBytes(bytes, 0, bytes.length, pseudo) & 0xffff), field)
    return bytes
  }
  const udp = (): Uint8Array => join([1, 2, 3, 4, ...be16(8 + inner.length), 0, 0], inner)
  // The sequence number wraps round.
  const seq = 0xfffffe00 + number * MSS
  const tcp = [
    1,
    2,
    3,
    4,
    ...be16((seq >>> 16) & 0xffff),
    ...be16(seq & 0xffff),
    0,
    0,
    0,
    1,
    0x50,
    isLast ? 0x19 : 0x10,
  ]
  const made: Record<string, () => Uint8Array> = {
    tcp: () => summed(join([...tcp, 9, 9, 0, 0, 0, 0], inner), 16),
    udp: () => summed(udp(), 6),
    'udp-no-sum': udp,
    gre: () => join([0x20, 0, 8, 0, 0, 0, 0, 7], inner),
    'gre+sum': () => summed(join([0x80, 0, 0x65, 0x58, 0, 0, 0, 0], inner), 4),
    vxlan: () => join([8, 0, 0, 0, 0, 0, 7, 0], inner),
    geneve: () => join([2, 0, 0x65, 0x58, 0, 0, 7, 0, 1, 2, 0x80, 1, 0x45, 0, 0, 0], inner),
    eth: () => join([2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2], inner),
    vlan: () => join([0x81, 0, 0, 10], inner),
    type4: () => join([8, 0], inner),
    type6: () => join([0x86, 0xdd], inner),
    ip4: () => ipv4Packet(inner, { protocol: protocolOf(layers[i + 1]!), identification: 0xffff + number }),
    ip6: () => ipv6Packet(inner, { nextHeader: protocolOf(layers[i + 1]!) }),
    'ip6+options': () =>
      ipv6Packet(inner, { nextHeader: protocolOf(layers[i + 1]!), headers: [paddingHeader(60)] }),
  }
  return made[layer]!()
}

const build = (layers: Layers, data: Uint8Array, shape: Shape): Uint8Array =>
  layers.reduceRight((inner, _, i) => wrap(layers, i, inner, shape), data)

const virtio = (gsoType: number, csumStart: number, csumOffset: number): number[] => [
  ...[1, gsoType, 0, 0, ...be16(MSS).reverse(), csumStart, 0, csumOffset, 0],
]

describe('driver/nested-offload', () => {
  let test: TestRuntime
  let device: FakeTun
  let stream: Stream

  beforeEach(() => {
    test = makeTestRuntime()
    device = new FakeTun(test.arena)
    stream = Stream.open(test.runtime, tunDriver(device.host, 'tap'), { options: { name: 'tun0' } })
  })
  afterEach(() => test.finish())

  function arrive(header: readonly number[], frame: Uint8Array): { bytes: Uint8Array; offload: number }[] {
    device.toRead.push(join(header, frame))
    device.ready(0, POLL_READABLE)
    test.settle()
    const got = []
    for (let mp = stream.getmsg(); mp !== null; mp = stream.getmsg()) {
      got.push({ bytes: flat(mp), offload: mp.offload })
      freemsg(mp)
    }
    return got
  }

  function superPacket(text: string, data: Uint8Array): [header: number[], frame: Uint8Array] {
    const layers = ['eth', ...text.split(' ')]
    const frame = build(layers, data, { number: 0, isLast: true, isOpen: true })
    const isTcp = layers.at(-1) === 'tcp'
    const start = frame.length - data.length - (isTcp ? 20 : 8)
    return [virtio(isTcp ? (layers.at(-2) === 'ip4' ? 1 : 4) : 5, start, isTcp ? 16 : 6), frame]
  }

  it.each([
    'type4 ip4 udp vxlan eth type4 ip4 tcp',
    'type4 ip4 udp-no-sum vxlan eth type6 ip6 tcp',
    'type6 ip6 udp geneve eth vlan type4 ip4 tcp',
    'type4 ip4 udp vxlan eth type4 ip4 udp',
    'type4 ip4 gre ip4 tcp',
    'type6 ip6 gre+sum eth type4 ip4 tcp',
    'type4 ip4 ip4 tcp',
    'type4 ip4 ip6 tcp',
    'type6 ip6+options ip4 tcp',
    'type6 ip6+options tcp',
    'vlan vlan type4 ip4 tcp',
  ])('cuts a super-packet of %s', text => {
    const data = pattern(3 * MSS + 77)
    const wanted = [0, 1, 2, 3].map(number => {
      const part = data.subarray(number * MSS, (number + 1) * MSS)
      return {
        bytes: build(['eth', ...text.split(' ')], part, { number, isLast: number === 3, isOpen: false }),
        offload: 0,
      }
    })
    expect(arrive(...superPacket(text, data))).toEqual(wanted)
  })

  it('leaves a super-packet outside of tunnels whole', () => {
    const [header, frame] = superPacket('type4 ip4 tcp', pattern(3 * MSS))
    expect(arrive(header, frame)).toEqual([{ bytes: frame, offload: 0x11 }])
  })

  it('finishes the checksum of a single packet in a tunnel', () => {
    const layers = 'eth type4 ip4 udp-no-sum vxlan eth type4 ip4 tcp'.split(' ')
    const [open, bytes] = [true, false].map(isOpen =>
      build(layers, pattern(99), { number: 0, isLast: true, isOpen }),
    )
    expect(arrive(virtio(0, 84, 16), open!)).toEqual([{ bytes, offload: 0 }])
  })

  it('RFC 9260 §6.8: SCTP gets a CRC32c', () => {
    const frame = join([...new Uint8Array(12), 8, 0], ipv4Packet(new Uint8Array(32), { protocol: 132 }))
    // RFC 3720 §B.4 has the sum of 32 zeros.
    expect([...arrive(virtio(0, 34, 8), frame)[0]!.bytes.slice(42, 46)]).toEqual([0xaa, 0x36, 0x91, 0x8a])
  })

  it('counts a super-packet whose headers contradict its virtio header', () => {
    const [header, frame] = superPacket('type4 ip4 ip4 tcp', pattern(3 * MSS))
    expect([...arrive(header, frame.subarray(0, -1)), ...arrive(header.with(1, 4), frame)]).toEqual([])
    const { counters } = stream.bottom.state as Tun
    expect([counters['virtio-gso-header'], counters['virtio-gso-version']]).toEqual([1, 1])
  })
})
