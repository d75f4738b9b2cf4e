// @module-tag long
import { afterEach, describe, expect, it } from 'vitest'
import { flat } from '../checks/testing/messages.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { allocb, dupmsg, esballoc, freemsg } from '../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_CSUM_VALID } from '../streams/mblk/mblk.ts'
import {
  buildFragments,
  buildMessage,
  buildPacket,
  IPPROTO_GRE,
  Packet,
  PacketReader,
  type PacketSpec,
  packetAddress,
  parseMac,
  popHeaders,
  popVlan,
  pushHeader,
  pushIp,
  pushUdp,
  pushVlan,
  SYN,
  setTcpOption,
  splitPacket,
} from './index.ts'
import { PacketCursor } from './reader.ts'

const { arena } = makeTestRuntime()
const packet = new Packet()
const V4 = { source: '10.0.0.1', destination: '10.0.0.2' }
const V6 = { source: 'fd00::1', destination: 'fd00::2' }
const OTHER = packetAddress('192.0.2.77', '2001:db8::77')
const OWN = { ownSequence: true }
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

afterEach(() => arena.assertWhole())

function taken(): string {
  const mp = packet.take()!
  const bytes = flat(mp)
  freemsg(mp)
  return hex(bytes)
}

type Source = PacketSpec | Uint8Array
const bytesOf = (source: Source): Uint8Array => (source instanceof Uint8Array ? source : buildPacket(source))

/** The change must give the packet that is built anew, wherever the chain is cut, and spare another holder's bytes. */
function expectChange(before: Source, change: () => unknown, after: Source, framed = false): void {
  const [bytes, wanted] = [bytesOf(before), hex(bytesOf(after))]
  for (let cut = 0; cut <= bytes.length; cut++)
    for (const isShared of [false, true]) {
      const mp = buildMessage(arena, before, [cut])
      const kept = isShared ? dupmsg(mp) : null
      packet.open(mp, framed)
      change()
      expect(taken(), `cut at ${cut}`).toBe(wanted)
      if (kept === null) continue
      expect(hex(flat(kept))).toBe(hex(bytes))
      freemsg(kept)
    }
}

function splitAndFinish(spec: PacketSpec): string[] {
  const parts: string[] = []
  packet.open(buildMessage(arena, spec, [7]), spec.ethernet !== undefined)
  splitPacket(packet, mp => {
    packet.open(mp)
    packet.finishChecksum()
    parts.push(taken())
  })
  return parts
}

describe.each([
  { ends: V4, other: '192.0.2.77', error: 3, echo: 8, ipBytes: 20 },
  { ends: V6, other: '2001:db8::77', error: 1, echo: 128, ipBytes: 40 },
])('from $ends.source', ({ ends, other, error, echo, ipBytes }) => {
  const [near, far] = [packetAddress(ends.source), packetAddress(other)]
  const translate = (one = packet): boolean => one.setSource(OTHER) && one.setSourcePort(9)

  it.each([{}, { checksum: 'unfinished' }, { gsoSize: 4 }] as const)('sets each field of TCP: %o', how => {
    const fields = { sourcePort: 9, destinationPort: 10, sequence: 0xfedcba98, acknowledgment: 5, window: 3 }
    expectChange(
      { ...ends, ...how, payload: 9, tcp: { flags: SYN, options: [[1], { mss: 1460 }, { windowScale: 7 }] } },
      () => [
        translate(),
        packet.setDestination(near),
        packet.setDestinationPort(10),
        packet.setSequence(0xfedcba98),
        packet.setAcknowledgment(5),
        packet.setWindow(3),
        packet.setMss(999),
        packet.removeTcpOption(3),
        packet.setTcpFlags(0x12),
        packet.setHopLimit(2),
        packet.setTrafficClass(0xb9),
      ],
      {
        source: other,
        destination: ends.source,
        ...how,
        payload: 9,
        hopLimit: 2,
        trafficClass: 0xb9,
        tcp: { ...fields, flags: 0x12, options: [[1], { mss: 999 }, [1, 1, 1]] },
      },
    )
  })

  it.each(['finished', 'unfinished', 'none'] as const)(
    'sets fields and data of UDP whose sum is %s',
    checksum => {
      expectChange(
        { ...ends, checksum, udp: {}, payload: 'abc' },
        () => translate() && packet.set16(packet.payloadAt + 1, 0x7879),
        { ...ends, source: other, checksum, udp: { sourcePort: 9 }, payload: 'axy' },
      )
    },
  )

  it.each([{}, { checksum: 'unfinished' }, { gsoSize: 4 }] as const)('resizes options and tags: %o', how => {
    const frame = (vlans: number[], ...options: number[][]): PacketSpec => ({
      ...ends,
      ...how,
      payload: 9,
      ethernet: { vlans },
      tcp: { options },
    })
    const scaled = frame([], [1, 3, 3, 7])
    expectChange(frame([]), () => setTcpOption(packet, 3, [7]), scaled, true)
    expectChange(scaled, () => setTcpOption(packet, 3, [8]), frame([], [1, 3, 3, 8]), true)
    expectChange(scaled, () => setTcpOption(packet, 3, [8, 9]), frame([], [3, 4, 8, 9, 1, 1, 1, 1]), true)
    expectChange(scaled, () => expect(setTcpOption(packet, 3, new Uint8Array(35))).toBe(false), scaled, true)
    expectChange(frame([]), () => pushVlan(packet, 5) && pushVlan(packet, 6, 0x88a8), frame([6, 5]), true)
    const untag = () => popVlan(packet) && popVlan(packet) && !popVlan(packet) && packet.setSource(OTHER)
    expectChange(frame([5, 6]), untag, { ...frame([]), source: other }, true)
  })

  it.each<Partial<PacketSpec>>([
    { tcp: { options: [{ mss: 9 }] } },
    { tcp: {}, checksum: 'unfinished' },
    { tcp: {}, gsoSize: 2 },
    { udp: {} },
    { udp: {}, checksum: 'unfinished' },
    { udp: {}, checksum: 'none' },
    { icmp: { type: echo } },
    { protocol: 253 },
  ])('replaces the payload of %j, and removes padding', kind => {
    const frame = { ...ends, ...kind, ethernet: { vlans: [5] } }
    for (const payload of ['', 'x', 'vwxyz', 'much longer'])
      expectChange(
        { ...frame, payload: 'abcde' },
        () => expect([String(packet.getPayload()), packet.setPayload(payload, OWN)]).toEqual(['abcde', true]),
        { ...frame, payload },
        true,
      )
    if (kind.checksum !== undefined || kind.gsoSize !== undefined) return
    const padded = Buffer.concat([buildPacket({ ...frame, payload: 'a' }), Buffer.alloc(3, 7)])
    expectChange(
      padded,
      () => packet.setPayload(`${packet.getPayload()}b`, OWN),
      { ...frame, payload: 'ab' },
      true,
    )
  })

  it('replaces a payload without hiding damage, and keeps GSO only for several segments', () => {
    packet.open(buildMessage(arena, { ...ends, udp: {}, payload: 5, checksum: 'wrong' }))
    packet.setPayload('other bytes')
    expect(taken()).not.toBe(hex(buildPacket({ ...ends, udp: {}, payload: 'other bytes' })))
    packet.open(buildMessage(arena, { ...ends, tcp: {}, payload: 9, gsoSize: 4 }))
    expect(packet.setPayload('12345', OWN) && packet.message!.gsoSize).toBe(4)
    expect(packet.setPayload('1234', OWN) && [packet.message!.gsoSize, packet.message!.offload]).toEqual([
      0,
      OFFLOAD_CSUM_NEEDED,
    ])
    taken()
  })

  it('replaces the payload of a first fragment by one of the same length', () => {
    const first = (payload: string) =>
      buildFragments({ ...ends, udp: {}, payload: payload.padEnd(90) }, 96)[0]!
    const change = () => packet.setPayload(String(packet.getPayload()).replace('abc', 'xyz'))
    expectChange(first('abc'), change, first('xyz'))
  })

  it('adds no option to a fragment or quote, and no tag without a frame', () => {
    const tcp = { ...ends, tcp: {}, payload: 60 }
    const grow = () => expect(setTcpOption(packet.quoted ?? packet, 4, []) || pushVlan(packet, 5)).toBe(false)
    for (const one of [
      buildFragments(tcp, 80)[0]!,
      { ...ends, icmp: { type: error }, payload: buildPacket(tcp) },
    ])
      expectChange(one, grow, one)
  })

  it('writes a UDP sum of zero as 0xffff', () => {
    packet.open(buildMessage(arena, { ...ends, udp: { sourcePort: 0 } }))
    packet.setSourcePort(packet.u16(packet.checksumAt))
    expect(taken().slice(-4)).toBe('ffff')
  })

  it('changes an echo', () => {
    expectChange(
      { ...ends, icmp: { type: echo } },
      () => packet.setSource(OTHER) && packet.setIcmpIdentifier(2),
      { ...ends, source: other, icmp: { type: echo, word: 0x20000 } },
    )
  })

  it('mends the first fragment, and leaves the data of later ones', () => {
    const after = buildFragments({ ...ends, source: other, udp: { sourcePort: 9 }, payload: 90 }, 96)
    for (const [i, fragment] of buildFragments({ ...ends, udp: {}, payload: 90 }, 96).entries())
      expectChange(fragment, translate, after[i]!)
  })

  it.each([8, 18, 25])('mends both packets of an ICMP error that quotes %i bytes of TCP', count => {
    const about = (inner: PacketSpec): PacketSpec => ({
      ...ends,
      icmp: { type: error },
      payload: buildPacket({ ...inner, payload: 5 }).subarray(0, ipBytes + count),
    })
    expectChange(
      about({ ...ends, tcp: {} }),
      () => translate(packet.quoted!) && packet.quoted!.setHopLimit(1),
      about({ ...ends, source: other, hopLimit: 1, tcp: { sourcePort: 9 } }),
    )
  })

  it('copies only the headers of a shared super-packet', () => {
    const mp = buildMessage(arena, { ...ends, tcp: {}, payload: 60_000, gsoSize: 1400 })
    const before = arena.copies.stack.bytes
    packet.open(dupmsg(mp)!)
    translate()
    expect(arena.copies.stack.bytes - before).toBe(ipBytes + 20)
    taken()
    freemsg(mp)
  })

  it('adds and removes the headers of tunnels', () => {
    const inner = { ...V4, tcp: {}, payload: 3 }
    const open = { ...inner, checksum: 'unfinished' } as const
    const outer = { ...ends, destination: other, dontFragment: true, payload: buildPacket(inner) }
    expectChange(open, () => pushIp(packet, near, far, 4), { ...outer, protocol: 4 })
    expectChange(open, () => pushUdp(packet, near, far, 40_000, 7), { ...outer, udp: {} })
    expectChange(
      { ...outer, udp: {}, checksum: 'unfinished' },
      () => popHeaders(packet, packet.payloadAt) && packet.finishChecksum(),
      inner,
    )
    expectChange(
      { ...open, ethernet: {} },
      () => popHeaders(packet, 14) && packet.finishChecksum(),
      inner,
      true,
    )
  })

  it('splits a super-packet in a tagged frame', () => {
    const spec = { ...ends, ethernet: { vlans: [5] } }
    expect(splitAndFinish({ ...spec, tcp: {}, payload: 'abcde', gsoSize: 3 })).toEqual([
      hex(buildPacket({ ...spec, tcp: {}, payload: 'abc' })),
      hex(buildPacket({ ...spec, identification: 1, tcp: { sequence: 3 }, payload: 'de' })),
    ])
  })

  it.each([{ tcp: {} }, { udp: {} }])(
    'reads the same on its fast path, whichever bit is flipped: %o',
    kind => {
      const reader = new PacketCursor()
      const fields = (): string =>
        Object.entries(reader)
          .filter(([name, value]) => typeof value !== 'object' && name !== 'base')
          .join()
      const sound = buildPacket({ ...ends, ...kind, payload: 4 })
      for (let bit = 0; bit < 8 * sound.length; bit++) {
        const bytes = sound.with(bit >> 3, sound[bit >> 3]! ^ (1 << (bit & 7)))
        const mp = buildMessage(arena, bytes)
        expect(reader.read(mp) + fields()).toBe(reader.readBytes(bytes) + fields())
        freemsg(mp)
      }
    },
  )

  it('gives a reason for each truncation, and reads the fields that are left', () => {
    const reader = new PacketReader()
    const bytes = buildPacket({ ...ends, tcp: { flags: SYN, options: [{ mss: 1460 }] }, payload: 2 })
    for (let end = 0; end < bytes.length; end++) {
      expect(reader.readBytes(bytes, 0, end)).not.toBeNull()
      expect([reader.sourceIs(near), reader.destinationPort, reader.mss, reader.u8(end)]).toEqual([
        end >= ipBytes,
        end < ipBytes + 4 ? -1 : 7,
        end < ipBytes + 24 ? -1 : 1460,
        -1,
      ])
    }
  })
})

describe('source routes', () => {
  const hop = (last: number): number[] => [0xfd, ...new Array<number>(14).fill(0), last]
  const routing = (type: number, ...hops: number[]): PacketSpec => ({
    ...V6,
    extensions: [{ type: 43, data: [type, 1, 0, 0, 0, 0, ...hops.flatMap(hop)] }],
  })
  const udpTo = (spec: PacketSpec, destination: string): Uint8Array =>
    buildPacket({ source: spec.source, destination, udp: {}, payload: 'ab' }).slice(-10)

  it.each([
    [routing(0, 8, 9), 'fd00::', '2001:db8::77'],
    [routing(4, 9, 8), 'fd00::', '2001:db8::77'],
    [{ ...V4, ipOptions: [131, 7, 4, 10, 0, 0, 9] }, '10.0.0.', '192.0.2.77'],
  ])('sum the last hop, not the next: %#', (spec, net, other) => {
    const routed = { ...spec, protocol: 17, payload: udpTo(spec, `${net}9`) }
    expectChange(routed, () => packet.setDestination(OTHER), { ...routed, destination: other })
    expect(splitAndFinish({ ...spec, udp: {}, payload: 'abab', gsoSize: 2 })[0]).toBe(
      hex(buildPacket(routed)),
    )
    packet.open(buildMessage(arena, routed))
    packet.set8(packet.finalDestinationAt + (packet.family === 4 ? 3 : 15), 5)
    expect(taken().slice(-20)).toBe(hex(udpTo(spec, `${net}5`)))
  })
})

it('reads and changes Ethernet, VLAN and ARP', () => {
  const mac = '02:00:00:aa:bb:cc'
  expectChange(
    { ...V4, udp: {}, ethernet: { vlans: [5, 6] } },
    () => packet.setVlan(packet.vlan + 2) && packet.setSourceMac(parseMac(mac)!),
    { ...V4, udp: {}, ethernet: { vlans: [7, 6], source: mac } },
    true,
  )
  const arp = { ...V4, ethernet: {}, arp: 'reply' } as const
  expectChange(
    arp,
    () => packet.arpOperation === 2 && packet.setDestination(OTHER),
    { ...arp, destination: '192.0.2.77' },
    true,
  )
})

it("does not write to a program's memory", () => {
  const bytes = buildPacket({ ...V4, udp: {} })
  packet.open(esballoc(arena, bytes, () => {})!)
  packet.setSource(OTHER)
  expect(taken()).not.toBe(hex(bytes))
})

it('does not pass the verdict on an outer checksum to the packet inside', () => {
  packet.open(buildMessage(arena, { ...V4, udp: {}, payload: buildPacket({ ...V4, tcp: {} }) }))
  packet.message!.offload = OFFLOAD_CSUM_VALID
  popHeaders(packet, packet.payloadAt)
  expect(packet.message!.offload).toBe(0)
  taken()
})

it.each<[string, Source, () => boolean]>([
  ['super-packet', { ...V4, tcp: {}, payload: 9, gsoSize: 3 }, () => pushHeader(packet, 4)],
  ['fragment', buildFragments({ ...V4, udp: {}, payload: 90 }, 60)[0]!, () => packet.setPayload('x')],
  [
    'fragment',
    buildFragments({ ...V4, udp: {}, payload: 90 }, 60)[1]!,
    () => packet.setPayload(packet.getPayload()),
  ],
  ['super-packet', { ...V4, udp: {}, payload: 9, gsoSize: 3 }, () => packet.setPayload('x')],
  ['too-big', { ...V4, udp: {} }, () => packet.setPayload(new Uint8Array(65_508))],
  ['not-ip', new Uint8Array(30), () => packet.setPayload('x')],
  ['header-size', V4, () => pushHeader(packet, 129)],
  ['header-size', V4, () => popHeaders(packet, 21)],
  ['too-big', { ...V4, payload: 65_500 }, () => pushIp(packet, OTHER, OTHER, IPPROTO_GRE)],
  ['address-family', V4, () => pushIp(packet, packetAddress('::1'), packetAddress('10.0.0.1'), 4)],
  ['tcp-truncated', buildFragments({ ...V4, tcp: {} }, 28)[0]!, () => packet.setSource(OTHER)],
])('drops with the reason %s', (reason, spec, change) => {
  packet.open(buildMessage(arena, spec))
  expect([change(), packet.dropped, packet.setHopLimit(1), packet.take()]).toEqual([
    false,
    reason,
    false,
    null,
  ])
})

it('drops with the reason no-memory when the arena is exhausted', () => {
  packet.open(buildMessage(arena, { ...V4, icmp: { type: 3 }, payload: buildPacket(V4) }, [9]))
  const all: Mblk[] = []
  for (let mp = allocb(arena, 1); mp !== null; mp = allocb(arena, 1)) all.push(mp)
  const quoted = packet.quoted!
  expect([quoted.setSource(OTHER), packet.dropped, quoted.hopLimit]).toEqual([false, 'no-memory', -1])
  for (const mp of all) freemsg(mp)
})

describe('computeChecksum', () => {
  /** The sum of RFC 1071 over the pseudo-header of a packet without options, and over its transport's bytes if `isFinished`. */
  function plainSum(bytes: Uint8Array, protocol: number, isFinished: boolean): number {
    const [from, at] = bytes[0]! >> 4 === 4 ? [12, 20] : [8, 40]
    const length = bytes.length - at
    const pseudo = protocol === 1 ? [] : [...bytes.subarray(from, at), 0, protocol, length >> 8, length & 255]
    const all = [...pseudo, ...(isFinished ? bytes.subarray(at) : [])]
    return all.reduce((sum, byte, i) => sum + (i % 2 === 0 ? byte << 8 : byte), 0) % 0xffff
  }

  it('makes the sums of NAT64 in both directions, in any chain', () => {
    const kinds = [{ tcp: {} }, { udp: {} }, { icmp: { type: 8 } }]
    for (const [from, to] of [
      [V4, V6],
      [V6, V4],
    ] as const)
      for (const kind of kinds)
        for (const checksum of 'icmp' in kind
          ? (['finished'] as const)
          : (['finished', 'unfinished'] as const))
          for (const cut of [1, 27, 47]) {
            packet.open(
              buildMessage(arena, { ...from, ...kind, payload: 'an odd number of bytes.', checksum }, [cut]),
            )
            const protocol = packet.isIcmp ? (to === V4 ? 1 : 58) : packet.protocol
            popHeaders(packet, packet.transportAt)
            pushIp(packet, packetAddress(to.source), packetAddress(to.destination), protocol)
            expect([packet.computeChecksum(), packet.message!.offload]).toEqual([true, 0])
            const bytes = Buffer.from(taken(), 'hex')
            expect(plainSum(bytes, protocol, true)).toBe(0)
            expect(hex(bytes.subarray(-23))).toBe(hex(Buffer.from('an odd number of bytes.')))
          }
  })

  it('makes absent and zero sums, with the last hop of a route, and spares shared bytes', () => {
    const routed = { ...V4, ipOptions: [131, 7, 4, 10, 9, 9, 9], ethernet: {}, udp: {}, payload: 3 }
    const direct = buildPacket({ ...routed, ipOptions: [], destination: '10.9.9.9' })
    const wanted = Buffer.concat([buildPacket(routed).subarray(0, -11), direct.subarray(-11)])
    expect(hex(buildPacket(routed))).toBe(hex(wanted))
    expectChange({ ...routed, checksum: 'none' }, () => packet.computeChecksum(), wanted, true)
    const sum = buildPacket({ ...V6, udp: {}, payload: new Uint8Array(2) }).subarray(46, 48)
    const zero = { ...V6, udp: {}, payload: sum }
    expect(hex(buildPacket(zero).subarray(46, 48))).toBe('ffff')
    expectChange(zero, () => packet.set16(46, 1) && packet.computeChecksum(), zero)
  })

  it('leaves an unfinished sum to the device, and refuses a fragment', () => {
    const mp = buildMessage(arena, { ...V6, tcp: {}, payload: 3_000, gsoSize: 1_000 })
    const { offload } = mp
    mp.dblk.bytes[mp.rptr + 8]!++
    packet.open(mp)
    expect([packet.computeChecksum(), packet.message!.offload]).toEqual([true, offload | OFFLOAD_CSUM_NEEDED])
    const bytes = Buffer.from(taken(), 'hex')
    expect(bytes.readUInt16BE(56)).toBe(plainSum(bytes, 6, false))
    const [first] = buildFragments({ ...V4, udp: {}, payload: 2_000 }, 1_280)
    packet.open(buildMessage(arena, first!))
    expect([packet.computeChecksum(), taken()]).toEqual([false, hex(first!)])
  })
})
