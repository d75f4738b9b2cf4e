import { execFileSync } from 'node:child_process'
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import {
  buildFragments,
  buildMessage,
  buildPacket,
  fragmentPacket,
  Packet,
  PacketReader,
  type PacketSpec,
  packetAddress,
  splitPacket,
  translateIp,
} from '../../src/stack/packet/index.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { hex, packetRig } from '../support/inet/packet-rig.ts'
import { pcap } from '../support/pcap.ts'

const { arena } = makeTestRuntime()
const packet = new Packet()
const V4 = { source: '10.0.0.1', destination: '10.0.0.2', hopLimit: 9, trafficClass: 0xb9 }
const V6 = { ...V4, source: 'fd00::1', destination: 'fd00::2' }
const [FROM, TO] = [packetAddress(V4.source, V6.source), packetAddress(V4.destination, V6.destination)]
const FAR = packetAddress('10.9.9.9', 'fd09::9')
const TAGGED = { ethernet: { vlans: [5] } }

afterEach(() => arena.assertWhole())

/** The packets that a device would send. */
function translated(given: PacketSpec | Uint8Array, cut = 0, framed = false): Uint8Array[] {
  packet.open(buildMessage(arena, given, [cut]), framed)
  const parts: Uint8Array[] = []
  if (!translateIp(packet, FROM, TO, FAR)) return parts
  splitPacket(packet, mp => {
    packet.open(mp, framed)
    packet.finishChecksum()
    parts.push(flat(packet.message!))
    freemsg(packet.take()!)
  })
  return parts
}

/** A whole IPv4 packet gets its identification from a counter. */
function expectTranslation(before: PacketSpec, after: PacketSpec): void {
  const framed = before.ethernet !== undefined
  const reader = new PacketReader()
  for (let cut = 0; cut < 130; cut += 13) {
    const [bytes] = translated(before, cut, framed)
    reader.readBytes(bytes!, 0, bytes!.length, framed)
    expect(hex(bytes!)).toBe(
      hex(buildPacket({ ...after, identification: Math.max(0, reader.identification) })),
    )
  }
}

const errorOf = (
  ends: typeof V4,
  icmp: PacketSpec['icmp'] & {},
  inner: object,
  size = Infinity,
): PacketSpec => {
  const quote = buildPacket({
    source: ends.destination,
    destination: ends === V4 ? '10.9.9.9' : 'fd09::9',
    ...inner,
  })
  return { ...ends, icmp, payload: quote.subarray(0, (ends === V4 ? 20 : 40) + size) }
}

describe('translateIp', () => {
  it.each([{ tcp: {} }, { udp: {} }, { protocol: 47 }, { udp: {}, payload: 0 }, { tcp: {}, ...TAGGED }])(
    'translates %j both ways, and removes options',
    kind => {
      const [v4, v6] = [
        { ...V4, payload: 9, ...kind },
        { ...V6, payload: 9, ...kind },
      ]
      expectTranslation({ ...v4, ipOptions: [1, 1, 1] }, v6)
      expectTranslation({ ...v6, extensions: [{ type: 60 }] }, v4)
      if ('protocol' in kind) return
      expectTranslation({ ...v4, checksum: 'unfinished' }, v6)
      expectTranslation({ ...v6, checksum: 'unfinished' }, v4)
    },
  )

  it('gives UDP a checksum, and sets "don\'t fragment" above 1,260 bytes', () => {
    expectTranslation({ ...V4, udp: {}, payload: 9, checksum: 'none' }, { ...V6, udp: {}, payload: 9 })
    expectTranslation(
      { ...V6, udp: {}, payload: 1_233 },
      { ...V4, udp: {}, payload: 1_233, dontFragment: true },
    )
  })

  it.each([
    [8, 128],
    [0, 129],
  ])('translates the ICMP type %i to %i, and back', (old, type) => {
    const [v4, v6] = [
      { ...V4, icmp: { type: old, word: 77 }, payload: 9 },
      { ...V6, icmp: { type, word: 77 }, payload: 9 },
    ]
    expectTranslation(v4, v6)
    expectTranslation(v6, v4)
  })

  it.each([
    [
      { type: 3, code: 3 },
      { type: 1, code: 4 },
    ],
    [
      { type: 3, code: 10 },
      { type: 1, code: 1 },
    ],
    [
      { type: 3, code: 4, word: 1_400 },
      { type: 2, word: 1_420 },
    ],
    [
      { type: 3, code: 2 },
      { type: 4, code: 1, word: 6 },
    ],
    [
      { type: 11, code: 1 },
      { type: 3, code: 1 },
    ],
    [
      { type: 12, word: 8 << 24 },
      { type: 4, word: 7 },
    ],
  ])('translates the error %j to %j with its quote, and back', (icmp4, icmp6) => {
    for (const size of [8, 18, Infinity])
      for (const [inner4, inner6 = inner4] of [
        [{ tcp: {} }],
        [{ udp: {} }],
        [{ icmp: { type: 8 } }, { icmp: { type: 128 } }],
      ]) {
        const v4 = errorOf(V4, icmp4, { ...inner4, payload: 31 }, size)
        const v6 = errorOf(V6, icmp6, { ...inner6, payload: 31 }, size)
        expectTranslation(v4, v6)
        expectTranslation(v6, v4)
      }
  })

  it('cuts an error to the size that every host accepts', () => {
    const [bytes] = translated(errorOf(V6, { type: 3 }, { udp: {}, payload: 1_100 }))
    expect(bytes).toHaveLength(576)
  })

  it('translates fragments', () => {
    const datagram = { udp: {}, payload: 200, identification: 77 }
    const [v4, v6] = [
      buildFragments({ ...V4, ...datagram }, 100),
      buildFragments({ ...V6, ...datagram }, 128),
    ]
    expect(v4.flatMap(one => translated(one))).toEqual(v6)
    expect(v6.flatMap(one => translated(one))).toEqual(v4)
  })

  it('keeps a GSO packet whole, and changes its kind', () => {
    const gso = { tcp: {}, payload: 3_000, gsoSize: 1_000 }
    const wanted = buildMessage(arena, { ...V6, ...gso })
    packet.open(buildMessage(arena, { ...V4, ...gso }))
    translateIp(packet, FROM, TO)
    const mp = packet.take()!
    expect([hex(flat(mp)), mp.offload, mp.csumStart, mp.gsoSize]).toEqual([
      hex(flat(wanted)),
      wanted.offload,
      40,
      1_000,
    ])
    for (const each of [mp, wanted]) freemsg(each)
  })

  it.each<[string, PacketSpec | Uint8Array]>([
    ['untranslatable', { ...V6, icmp: { type: 135 } }],
    ['untranslatable', { ...V4, udp: {}, ipOptions: [131, 7, 4, 10, 9, 9, 9] }],
    ['untranslatable', { ...V4, protocol: 44, payload: 8 }],
    ['untranslatable', errorOf(V4, { type: 5 }, { udp: {} })],
    ['bad-checksum', { ...V6, udp: {}, checksum: 'none' }],
    ['fragment', buildFragments({ ...V4, udp: {}, payload: 200, checksum: 'none' }, 100)[0]!],
    ['fragment', buildFragments({ ...V4, icmp: { type: 8 }, payload: 200 }, 100)[1]!],
    ['too-big', { ...V6, udp: {}, payload: 65_520 }],
  ])('drops as %s (%#)', (reason, given) => expect([translated(given), packet.dropped]).toEqual([[], reason]))
})

describe.each([V4, V6])('fragmentPacket from $source', ends => {
  const spec = { ...ends, ...TAGGED, udp: {}, payload: 1_000, identification: 77 }

  it('splits a fragment again, in a frame', () => {
    const rig = packetRig({ up: p => fragmentPacket(p, ends === V4 ? 276 : 304) }, true)
    for (const one of buildFragments(spec, ends === V4 ? 532 : 560)) rig.bring(one, [30])
    expect(rig.passed()).toEqual(buildFragments(spec, ends === V4 ? 276 : 304).map(hex))
  })

  it('passes a packet that fits, and splits one that was held', () => {
    const held: Packet[] = []
    const rig = packetRig({ up: p => held.push(p.hold()) }, true)
    for (let i = 0; i < 2; i++) rig.bring({ ...spec, checksum: 'unfinished' })
    expect([fragmentPacket(held[0]!, 1_500), fragmentPacket(held[1]!, 600)]).toEqual([true, true])
    expect([rig.passed().length, rig.counters()['holding']]).toEqual([3, 0])
  })
})

const reason = findProgram(['tshark']) === null ? 'no tshark' : ''

it.skipIf(reason !== '')(titleWithSkipReason('makes packets whose checksums tshark accepts', reason), () => {
  const fragmented = (spec: PacketSpec): Uint8Array[] => {
    const parts: Uint8Array[] = []
    packet.open(buildMessage(arena, spec))
    translateIp(packet, FROM, TO)
    fragmentPacket(packet, 1_280, mp => {
      parts.push(flat(mp))
      freemsg(mp)
    })
    return parts
  }
  const packets = [V4, V6].flatMap(ends => [
    ...translated({ ...ends, tcp: {}, payload: 99, gsoSize: 50 }),
    ...translated({ ...ends, tcp: {}, payload: 9, checksum: 'wrong' }),
    ...translated({ ...ends, icmp: { type: ends === V4 ? 8 : 128 }, payload: 9 }),
    ...translated(errorOf(ends, { type: ends === V4 ? 11 : 3 }, { protocol: 253, payload: 9 })),
    ...fragmented({ ...ends, udp: {}, payload: 2_000, checksum: 'unfinished' }),
  ])
  const names = ['ip', 'tcp', 'udp', 'icmp', 'icmpv6']
  const options = [
    ...names.slice(0, 3).map(name => `-o${name}.check_checksum:TRUE`),
    ...names.map(name => `-e${name}.checksum.status`),
  ]
  const folder = mkdtempDisposableSync(join(tmpdir(), 'putnext-translate-'))
  onTestFinished(folder.remove)
  const file = join(folder.path, 'all.pcap')
  writeFileSync(file, pcap(packets, false))
  const text = execFileSync('tshark', ['-nr', file, '-Tfields', '-Eseparator=|', ...options], {
    stdio: 'pipe',
  })
  // The status is 1 for a right checksum, and 0 for a wrong one.
  expect(String(text).trim().split('\n')).toEqual([
    ...['|1|||', '|1|||', '|0|||', '||||1', '||||1', '||||', '||1||'],
    ...['1|1|||', '1|1|||', '1|0|||', '1|||1|', '1,1|||1|', '1||||', '1||1||'],
  ])
})
