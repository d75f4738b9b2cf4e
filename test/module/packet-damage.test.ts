import { describe, expect, it } from 'vitest'
import { Prng } from '../../src/stack/base/prng.ts'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { corruptPacket } from '../../src/stack/module/impair-packet.ts'
import {
  buildFragments,
  buildMessage,
  buildPacket,
  fragmentPacket,
  Packet,
  type PacketSpec,
  packetAddress,
  popHeaders,
  pushHeader,
  pushIp,
  pushUdp,
  RST,
  setTcpOption,
  translateIp,
} from '../../src/stack/packet/index.ts'
import { PacketValidator } from '../../src/stack/packet/verify/judge.ts'
import { takeSnapshot } from '../../src/stack/packet/verify/snapshot.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_VALID } from '../../src/stack/streams/mblk/mblk.ts'
import { hex, packetRig } from '../support/inet/packet-rig.ts'

const { arena } = makeTestRuntime()
const packet = new Packet()
const V4 = { source: '10.0.0.1', destination: '10.0.0.2' }
const V6 = { source: 'fd00::1', destination: 'fd00::2' }
const [FROM, TO] = [packetAddress(V4.source, V6.source), packetAddress(V4.destination, V6.destination)]

function byHand(p: Packet): boolean {
  const { source, destination } = p.family === 4 ? V6 : V4
  const { isIcmp, family } = p
  const protocol = isIcmp ? (family === 4 ? 58 : 1) : p.protocol
  if (!popHeaders(p, p.transportAt) || (isIcmp && !p.set8(0, family === 4 ? 128 : 8))) return false
  return pushIp(p, source, destination, protocol) && p.computeChecksum()
}

function inPlace(p: Packet): boolean {
  if (p.family !== 4 || p.isIcmp) return byHand(p)
  const header = buildPacket({ ...V6, protocol: p.protocol, payload: p.size - 20 }).subarray(0, 40)
  return pushHeader(p, 20) && header.every((byte, at) => p.set8(at, byte)) && p.computeChecksum()
}

function directly(p: Packet): boolean {
  if (p.transportAt < 0 || !p.writable(p.size)) return false
  const mp = p.message!
  mp.dblk.bytes[mp.rptr + p.transportAt + 1]! ^= 1
  return p.computeChecksum()
}

const EDITS: Record<string, (p: Packet) => unknown> = {
  computeChecksum: p => p.computeChecksum(),
  'a cleared checksum': p => p.set16(p.checksumAt, 0) && (p.computeChecksum() || p.drop()),
  'a direct write': directly,
  setters: p => p.setSource(TO) && p.setHopLimit(9) && p.setSourcePort(9),
  setPayload: p => p.setPayload('other', { ownSequence: true }),
  setTcpOption: p => setTcpOption(p, 4, []),
  'a new IP header': p => byHand(p) || p.drop(),
  'a header rewritten in place': p => inPlace(p) || p.drop(),
  'a new UDP header': p =>
    p.checksumAt < 0 ? p.drop() : popHeaders(p, p.payloadAt) && pushUdp(p, FROM, TO, 1, 2),
  translateIp: p => translateIp(p, FROM, TO),
  'translateIp twice': p => translateIp(p, FROM, TO) && translateIp(p, FROM, TO),
}

/** The verifier's judge shares no sums with the calls. It cannot judge a packet whose protocol has no checksum. */
function isValid(mp: Mblk | null): boolean {
  if (mp === null) return false
  packet.open(mp)
  const hasChecksum = packet.checksumAt >= 0 && !packet.isFragment
  const problem = new PacketValidator().findProblem(takeSnapshot(packet.take()!, false))
  freemsg(mp)
  return hasChecksum && problem === null
}

describe.each([V4, V6])('from $source', ends => {
  const quote = buildPacket({ ...ends, udp: {}, payload: 3 })
  const [echo, error] = ends === V4 ? [8, 11] : [128, 3]
  const specs: PacketSpec[] = [
    // The port looks like the start of an IPv4 header.
    { ...ends, tcp: { sourcePort: 0x4500 }, payload: 9 },
    { ...ends, udp: {}, payload: 9 },
    { ...ends, icmp: { type: echo }, payload: 9 },
    { ...ends, icmp: { type: error }, payload: quote },
  ]
  const flipped = function* (spec: PacketSpec): Generator<[Uint8Array, number]> {
    const bytes = buildPacket(spec)
    for (let bit = 0; bit < 8 * bytes.length; bit++) {
      const damaged = bytes.with(bit >> 3, bytes[bit >> 3]! ^ (1 << (bit & 7)))
      // No checksum covers IPv6's traffic class, flow label and hop limit.
      if (!isValid(buildMessage(arena, damaged))) yield [damaged, bit]
    }
  }

  it.each(Object.entries(EDITS))('no flipped bit becomes valid by %s', (_, edit) => {
    for (const spec of specs) {
      packet.open(buildMessage(arena, spec))
      edit(packet)
      expect(isValid(packet.take())).toBe(true)
      for (const [damaged, bit] of flipped(spec)) {
        packet.open(buildMessage(arena, damaged, [bit % 70]))
        if (packet.verifyChecksum() && packet.checksumAt >= 0) expect.fail(`bit ${bit} is not noticed`)
        edit(packet)
        if (isValid(packet.take())) expect.fail(`bit ${bit} of ${hex(damaged)} became valid`)
      }
    }
    arena.assertWhole()
  })

  it('keeps damage that a link made under offload, or that a tunnel vouched for', () => {
    const random = new Prng(1)
    const spec = { ...ends, tcp: {}, payload: 1_000, checksum: 'unfinished' } as const
    for (let i = 0; i < 50; i++) {
      packet.open(corruptPacket(buildMessage(arena, spec), random)!)
      const wasValid = packet.verifyChecksum()
      const mp = packet.take()!
      mp.offload |= OFFLOAD_CSUM_VALID
      packet.open(mp)
      byHand(packet)
      expect(isValid(packet.take()) && !wasValid).toBe(false)
    }
  })

  it('does not make a whole segment of a first fragment', () => {
    packet.open(buildMessage(arena, buildFragments({ ...ends, tcp: {}, payload: 200 }, 128)[0]!))
    byHand(packet)
    expect(isValid(packet.take())).toBe(false)
  })

  it('answers no damaged packet', () => {
    const rig = packetRig({ up: p => (p.protocol === 6 ? p.reject() : p.reply()) })
    for (const spec of specs) rig.bring({ ...spec, checksum: 'wrong' })
    expect([rig.returned(), rig.passed()]).toEqual([[], []])
  })

  it('gives raw bytes their first checksums', () => {
    packet.openRaw(buildMessage(arena, { ...specs[0]!, checksum: 'none' }))
    expect(packet.computeChecksum() && isValid(packet.take())).toBe(true)
  })

  it('frames a packet whose IP header was replaced as what it now is', () => {
    const rig = packetRig({ up: byHand }, true)
    const frame = { ethernet: { vlans: [5, 6] }, udp: {}, payload: 9 }
    rig.bring({ ...ends, ...frame }, [16])
    expect(rig.passed()).toEqual([
      hex(buildPacket({ ...(ends === V4 ? V6 : V4), ...frame, dontFragment: true })),
    ])
  })

  it('fails a module that changes the length of a TCP payload, even if it catches the error', () => {
    const rig = packetRig({
      up(p) {
        try {
          p.setPayload('short')
        } catch {}
      },
    })
    rig.bring(specs[0]!)
    expect(rig.passed()).toEqual([])
    expect(JSON.stringify(rig.failures())).toMatch(/9 bytes cannot become 5 bytes.*connection module/)
  })

  const shorten = (p: Packet): boolean => {
    const lengthAt = p.family === 4 ? 2 : 4
    return p.set16(lengthAt, p.u16(lengthAt) - 4)
  }

  it("fails a module that changes the length of a TCP payload in IP's header", () => {
    const rig = packetRig({ up: p => shorten(p) && p.computeChecksum() })
    rig.bring(specs[0]!)
    expect(rig.passed()).toEqual([])
    expect(JSON.stringify(rig.failures())).toMatch(/9 bytes cannot become 5 bytes.*connection module/)
  })

  it.each<(p: Packet) => unknown>([
    p => shorten(p) && p.computeChecksum({ ownSequence: true }) && p.computeChecksum(),
    p => p.writable() && p.setPayload('short', { ownSequence: true }) && p.computeChecksum(),
    p => p.writable() && setTcpOption(p, 4, []) && p.computeChecksum(),
    p => shorten(p) && p.set8(p.transportAt + 13, RST) && p.computeChecksum(),
  ])('passes a TCP segment of a new size that does no harm: %#', up => {
    const rig = packetRig({ up })
    rig.bring(specs[0]!)
    expect([rig.passed().length, rig.failures()]).toEqual([1, []])
  })
})

it('gives no fragment of a damaged IPv4 header a right checksum', () => {
  const bytes = buildPacket({ ...V4, udp: {}, payload: 200 })
  bytes[19]! ^= 1
  packet.open(buildMessage(arena, bytes))
  expect([fragmentPacket(packet, 100, freemsg), packet.dropped]).toEqual([false, 'bad-checksum'])
})

it('keeps the damage of an IPv4 header under a partial checksum', () => {
  const mp = buildMessage(arena, { ...V4, udp: {}, payload: 5, checksum: 'unfinished' })
  mp.dblk.bytes[mp.rptr + 8]! ^= 1
  packet.open(mp)
  expect([packet.setPayload('other bytes'), packet.verifyChecksum()]).toEqual([true, false])
  expect(flat(packet.message!)).toHaveLength(39)
  packet.drop()
})
