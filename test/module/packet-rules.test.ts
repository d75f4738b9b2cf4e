/** The packet rules of the compliance suite and the verifier of links, on modules with planted mistakes. */
import { describe, expect, it } from 'vitest'
import * as streams from '../../src/stack/checks/index.ts'
import { moduleCompliance } from '../../src/stack/checks/testing/compliance.ts'
import type { ComplianceOptions } from '../../src/stack/checks/testing/compliance-bench.ts'
import { flat } from '../../src/stack/checks/testing/messages.ts'
import { insertBetween, makeRig } from '../../src/stack/checks/testing/probe.ts'
import { makeTestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { nullModule } from '../../src/stack/driver/null.ts'
import { impairModule } from '../../src/stack/module/impair/impair.ts'
import { buildFragments, buildMessage, buildPacket } from '../../src/stack/packet/build.ts'
import { PacketReader } from '../../src/stack/packet/index.ts'
import { LinkVerifier } from '../../src/stack/packet/verify/verifier.ts'
import { NAT_OPTIONS, plantedNat } from '../support/planted-nat.ts'

type Change = (mp: streams.Mblk, p: PacketReader, q: streams.AnyQueue) => streams.Mblk

const NAT = { open: NAT_OPTIONS }
const FLOW = { source: '10.1.0.10', destination: '10.9.9.9' }

/** Runs the packet rules with `word` in their name. @returns their notes */
function check(info: streams.AnyModule, options: ComplianceOptions = {}, word = ' finished'): string {
  const cases = moduleCompliance(() => info, options).filter(
    ({ name }) => name.includes('come out right') && name.includes(word),
  )
  for (const { run } of cases) run()
  return cases.map(({ note }) => note).join('')
}

function changing(change: Change): streams.AnyModule {
  const put = (q: streams.AnyQueue, mp: streams.Mblk): void => {
    const p = new PacketReader()
    p.read(mp)
    streams.putnext(q, mp.type === streams.M_DATA ? change(mp, p, q) : mp)
  }
  return { ...nullModule, name: 'own', read: { put }, write: { put } }
}

function replaced(mp: streams.Mblk, bytes: Uint8Array): streams.Mblk {
  const other = buildMessage(mp.dblk.arena, bytes)
  streams.freemsg(mp)
  return other
}

const spoiled = (mp: streams.Mblk): streams.Mblk => replaced(mp, flat(mp).with(-1, 0xee))

const tunnel = (keepsMark: boolean): streams.AnyModule =>
  changing((mp, p, q) => {
    if (!q.isRead)
      return replaced(
        mp,
        buildPacket({ ...FLOW, udp: { destinationPort: 4_789 }, checksum: 'none', payload: flat(mp) }),
      )
    if (p.destinationPort !== 4_789) return mp
    streams.adjmsg(mp, p.payloadAt)
    if (!keepsMark) mp.offload = 0
    return mp
  })

describe('packet rules', () => {
  it('pass the NAT without a mistake, and have seen it work', () => {
    expect(check(plantedNat(), NAT, '')).toBe('')
  })

  it.each([
    ['header sum', ' finished', /the IPv4 header checksum is 0x.*\nbefore: UDP .*\n {2}4500 .*\nafter: UDP /],
    ['only IPv6', ' finished', /the UDP checksum.*\nbefore: UDP fd/],
    ['only ICMPv6', ' finished', /the ICMP checksum/],
    ['only up', ' finished', /going up: the UDP checksum/],
    ['only down', ' finished', /going down: the TCP checksum/],
    ['only quoted', ' finished', /ICMP error quotes, the UDP checksum/],
    ['quoted header sum', ' finished', /ICMP error quotes, the IPv4 header checksum/],
    ['ignores IP options', ' finished', /tcp-data-offset/],
    ['mends an absent UDP sum', ' finished', /the UDP checksum is 0x/],
    ['sends a zero sum', ' finished', /zero, which IPv6 forbids/],
    ['trusts CSUM_VALID', ' finished', /OFFLOAD_CSUM_VALID is stale/],
    ['UDP length', ' finished', /the UDP length is 27, and must be 28/],
    ['adds a trailer', ' finished', /the IPv4 length/],
    ['cuts IPv6 short', ' finished', /the IPv6 length/],
    ['unfinished as finished', 'unfinished', /the unfinished TCP checksum/],
    ['loses CSUM_NEEDED', 'unfinished', /the TCP checksum/],
    ['moves csumStart', 'unfinished', /csumStart 24 and csumOffset 16 point to no checksum/],
    ['loses gsoSize', 'super', /planted-nat.ts:\d+: putnext: mp.gsoSize cannot be 0.*\n.*\nbefore: TCP/],
    ['loses GSO', 'super', /exceeds the MTU/],
    ['only first fragments', 'fragments', /after reassembly, the UDP checksum/],
    ['mends later fragments', 'fragments', /after reassembly, the UDP checksum/],
    ['skips later fragments', 'fragments', /different addresses/],
    ['only odd cuts', 'chains', /cut at byte \d*[13579]: the TCP checksum/],
    ['writes in place', 'shared', /another holder/],
    ['writes in front', 'shared', /another holder/],
    ['writes behind its own block', 'shared', /cut at byte 1: bytes that another holder/],
  ])('refuse the mistake: %s', (mistake, rule, reason) => {
    expect(() => check(plantedNat(mistake), NAT, rule)).toThrow(reason)
  })

  it.each([
    ['header sum', ' finished', true],
    ['sends a zero sum', ' finished', true],
    ['unfinished as finished', 'unfinished', true],
    ['only quoted', ' finished', false],
    ['only first fragments', 'fragments', false],
    ['UDP length', ' finished', false],
  ])('advise computeChecksum only where it helps: %s', (mistake, rule, helps) => {
    expect(() => check(plantedNat(mistake), NAT, rule)).toThrow(
      helps
        ? /call packet.computeChecksum\(\)\nif that is intended/
        : /(?<!computeChecksum\(\))\nif that is intended/,
    )
  })

  it.each<[string, (p: PacketReader) => boolean]>([
    ['SYN-ACK', p => p.tcpFlags === 0x12],
    ['FIN', p => p.tcpFlags === 0x19],
    ['RST', p => p.tcpFlags === 0x14],
    ['SACK', p => p.tcpOptionAt(5) >= 0],
    ['ECN', p => p.family !== 0 && (p.trafficClass & 3) === 2],
    ["don't fragment", p => p.family === 4 && p.u8(6) === 0x40],
    ['too big', p => p.icmpType === 2],
    ['echo reply', p => p.icmpType === 0],
  ])('refuse a mistake that shows only with %s', (_, applies) => {
    expect(() => check(changing((mp, p) => (applies(p) ? spoiled(mp) : mp)))).toThrow('checksum')
  })

  it('note that no packet was changed, and find addresses and ports wherever they are', () => {
    const nat = plantedNat('header sum')
    expect(check(nat)).toContain('no packet was changed')
    for (const source of ['"10.1.0.10"', 'a === 0x0a01_000a', 'Buffer.of(10, 1, 0, 10)'])
      expect(() => check(nat, { source })).toThrow('checksum')
    expect(() => check(nat, { addresses: ['192.0.2.99'] })).toThrow(
      /checksum is .*call packet.computeChecksum\(\)/s,
    )
    expect(() => check({ ...nat, open: () => ({ outside: 0xc0000263 | 0 }) })).toThrow('checksum')
    const onPort = changing((mp, p) => (p.destinationPort === 8_080 ? spoiled(mp) : mp))
    for (const options of [{ ports: [8_080] }, { open: { to: 'web:8080' } }])
      expect(() => check(onPort, options)).toThrow('checksum')
    expect(() => check(nat, { addresses: ['web'] })).toThrow('list of IP addresses')
  })

  it('answer a tunnel, and refuse one that marks the inner packet as verified', () => {
    expect(check(tunnel(false))).toBe('')
    expect(check(tunnel(false), { ports: [4_789] })).toBe('')
    expect(() => check(tunnel(true))).toThrow('OFFLOAD_CSUM_VALID is stale')
  })

  it('spare modules that spoil on purpose and modules for byte streams, but not their writes to shared bytes', () => {
    expect(check({ ...plantedNat('header sum'), packets: 'spoils' }, NAT)).toContain('on purpose')
    expect(() => check({ ...plantedNat('writes in place'), packets: 'spoils' }, NAT, 'shared')).toThrow(
      'another holder',
    )
    const upper = changing(mp =>
      replaced(
        mp,
        flat(mp).map(byte => (byte > 96 && byte < 123 ? byte - 32 : byte)),
      ),
    )
    expect(check(upper)).toContain('no IP packets')
    expect(() => check({ ...upper, packets: 'ip' })).toThrow('checksum')
    expect(() => check(changing(spoiled))).toThrow('checksum')
  })

  it('judge packets that a module holds back', () => {
    const held = { ...impairModule, packets: 'ip' } as const
    check(held, { open: { delay: '250ms', duplicate: '20%' } })
    expect(() => check(held, { open: { delay: '250ms', corrupt: '20%' } })).toThrow('before:')
  })
})

describe('the verifier of links', () => {
  /** @param modules - from the top down */
  function verified(modules: [streams.AnyModule, unknown?][], capabilities = 0) {
    const test = makeTestRuntime()
    const verifier = (test.runtime.verifier = new LinkVerifier())
    const rig = makeRig(test)
    const queues = modules.map(([info, options]) => insertBetween(rig, info, options))
    rig.bottom.send(streams.makeLinkInfo(test.arena, { mtu: 1_500, capabilities, up: true })!)
    const blamed = (): number[] => {
      test.advance(streams.seconds(1))
      test.finish()
      return queues.map(q => verifier.counters(q)['wrong-packets'] ?? 0)
    }
    return { ...rig, ...test, blamed }
  }
  const HOLDING: [streams.AnyModule, unknown] = [
    { ...impairModule, packets: 'ip' },
    { delay: '5ms', duplicate: '50%' },
  ]

  it('blames the guilty module, and none that passes on, holds or duplicates its packets', () => {
    const { top, arena, events, blamed, runtime } = verified([
      [nullModule],
      [plantedNat('only down')],
      [nullModule],
      HOLDING,
    ])
    for (let i = 0; i < 12; i++) top.send(buildMessage(arena, { ...FLOW, tcp: {} }))
    for (const part of buildFragments({ ...FLOW, udp: {}, payload: 2_000 }, 576).reverse())
      top.send(buildMessage(arena, part))
    expect(blamed()).toEqual([0, 13, 0, 0])
    expect(runtime.deviations.read().deviations).toMatchObject([
      { kind: 'skipped', count: 13, unit: 'packet' },
    ])
    expect(events.map(({ text }) => text.match(/nat: wrong packet (\d+), going down: the TCP/)?.[1])).toEqual(
      ['1', '10'],
    )
  })

  it('blames no module for corruption, even inside a tunnel', () => {
    const { top, bottom, arena, blamed } = verified([
      [plantedNat()],
      HOLDING,
      [tunnel(false)],
      [impairModule, { corrupt: '30%' }],
    ])
    bottom.answer = mp => bottom.send(mp)
    for (let i = 0; i < 200; i++) top.send(buildMessage(arena, { ...FLOW, udp: {}, payload: 40 }))
    expect(blamed()).toEqual([0, 0, 0, 0])
  })

  it('blames a write to shared bytes', () => {
    const { top, arena, blamed } = verified([[nullModule], [plantedNat('writes in place')], [nullModule]])
    const kept = buildMessage(arena, { ...FLOW, tcp: {} })
    top.send(streams.dupmsg(kept)!)
    streams.freemsg(kept)
    expect(blamed()).toEqual([0, 1, 0])
  })

  it('judges frames', () => {
    const { bottom, arena, blamed } = verified([[nullModule], [changing(spoiled)]], streams.LINK_FRAMES)
    bottom.send(buildMessage(arena, { ...FLOW, arp: 'request' }))
    bottom.send(buildMessage(arena, { ...FLOW, ethernet: { vlans: [5] }, tcp: {} }))
    expect(blamed()).toEqual([0, 1])
  })
})
