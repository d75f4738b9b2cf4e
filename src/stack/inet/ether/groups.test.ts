import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { EtherFixture, type Frame } from '../../../../test/support/inet/ether-fixture.ts'
import { ipv4Packet } from '../../../../test/support/inet/packets.ts'
import { type AddressWords, parseAddress } from '../../base/address/address.ts'
import { fold, sumBytes } from '../../base/checksum.ts'
import { seconds } from '../../base/time.ts'
import { ETHERTYPE_IPV4 } from '../../base/wire.ts'
import type { GroupChoice, GroupMember } from '../../transport/groups.ts'
import { groupsOf } from '../ip/addresses/group-choice.ts'
import { addAddress, removeAddress, setForwarding } from '../ip/control.ts'
import { addressSum6 } from '../wire/ipv6.ts'

let f: EtherFixture
let groups: GroupChoice

beforeEach(() => {
  f = new EtherFixture()
  groups = groupsOf(f.ip)
  f.test.advance(seconds(10))
  f.frames()
})
afterEach(() => f.finish())

const words = (text: string): AddressWords => parseAddress(text)!.words

function join(group: string, ...sources: string[]): GroupMember {
  const link = groups.linkFor(parseAddress(group)!, '::%eth0')
  const member = { link, group: words(group), sources: sources.length === 0 ? null : sources.map(words) }
  groups.join(member)
  return member
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** Where frames went, and their messages without the checksum, which is looked at here. */
const messages = (frames: readonly Frame[]): string[] =>
  frames.map(({ to, type, payload }) => {
    const at = type === ETHERTYPE_IPV4 ? 24 : 48
    const message = payload.slice(at)
    const pseudo = type === ETHERTYPE_IPV4 ? 0 : addressSum6(payload, 0) + 58 + message.length
    expect(fold(sumBytes(message, 0, message.length) + pseudo)).toBe(0xffff)
    message.fill(0, 2, 4)
    return `${to} ${hex(message)}`
  })

function askIgmp(...query: number[]): void {
  const message = Uint8Array.from(query)
  const sum = ~fold(sumBytes(message, 0, message.length)) & 0xffff
  message.set([sum >> 8, sum & 0xff], 2)
  const packet = ipv4Packet(message, { protocol: 2, source: [0, 0, 0, 0], destination: [224, 0, 0, 1] })
  f.bring(ETHERTYPE_IPV4, packet, { to: '01:00:5e:00:00:01' })
}

describe('ether/groups', () => {
  it('RFC 3376 §4: a report has the router alert, TTL 1 and the group', () => {
    join('239.1.2.3')
    const [frame, ...rest] = f.frames()
    expect(rest).toEqual([])
    const header = '46c00028000040000102'
    expect(hex(frame!.payload.subarray(0, 10))).toBe(header)
    expect(fold(sumBytes(frame!.payload, 0, 24))).toBe(0xffff)
    expect(hex(frame!.payload.subarray(12, 24))).toBe('c0000202e000001694040000')
    expect(messages([frame!])).toEqual(['01:00:5e:00:00:16 220000000000000104000000ef010203'])
  })

  it('RFC 3810 §5: the same over IPv6, from the link-local address', () => {
    join('ff05::1234')
    const [frame] = f.frames()
    expect(hex(frame!.payload.subarray(0, 8))).toBe('6000000000240001')
    expect(hex(frame!.payload.subarray(8, 16))).toBe('fe80000000000000')
    expect(hex(frame!.payload.subarray(24, 48))).toBe('ff0200000000000000000000000000163a00050200000100')
    const record = '04000000ff050000000000000000000000001234'
    expect(messages([frame!])).toEqual([`33:33:00:00:00:16 8f00000000000001${record}`])
  })

  it('RFC 3376 §3.2: what two members want of a group is told as one', () => {
    const a = join('232.1.1.1', '192.0.2.7')
    join('232.1.1.1', '192.0.2.8', '192.0.2.7')
    const all = join('232.1.1.1')
    groups.leave(all)
    groups.leave(a)
    const record = (kind: string, ...sources: string[]): string =>
      `01:00:5e:00:00:16 2200000000000001${kind}000${sources.length}e8010101${sources.join('')}`
    expect(messages(f.frames())).toEqual([
      record('0300', 'c0000207'),
      record('0300', 'c0000207', 'c0000208'),
      record('0400'),
      record('0300', 'c0000207', 'c0000208'),
      record('0300', 'c0000208', 'c0000207'),
    ])
  })

  it('RFC 2236: a querier of version 2 is answered in its words', () => {
    const member = join('239.1.2.3')
    f.test.advance(seconds(2))
    f.frames()
    askIgmp(0x11, 10, 0, 0, 0, 0, 0, 0)
    f.test.advance(seconds(1))
    expect(messages(f.frames())).toEqual(['01:00:5e:01:02:03 16000000ef010203'])
    groups.leave(member)
    expect(messages(f.frames())).toEqual(['01:00:5e:00:00:02 17000000ef010203'])
    expect([f.counted('group-queries-in'), f.counted('group-messages-ignored')]).toEqual([1, 0])
  })

  it('a question with a wrong checksum, and what other hosts report, are ignored', () => {
    join('239.1.2.3')
    f.test.advance(seconds(2))
    f.frames()
    askIgmp(0x16, 0, 0, 0, 239, 1, 2, 3)
    const payload = Uint8Array.of(0x11, 10, 1, 1, 0, 0, 0, 0)
    const packet = ipv4Packet(payload, { protocol: 2, source: [192, 0, 2, 1], destination: [224, 0, 0, 1] })
    f.bring(ETHERTYPE_IPV4, packet, { to: '01:00:5e:00:00:01' })
    f.test.advance(seconds(20))
    expect(f.frames()).toEqual([])
    expect([f.counted('group-queries-in'), f.counted('group-messages-ignored')]).toEqual([0, 2])
  })

  it('RFC 3810 §5.2: modules above do not see what a neighbour reports', () => {
    join('ff05::1234')
    const [report] = f.frames()
    f.bring(report!.type, report!.payload, { to: report!.to })
    expect(f.counted('group-messages-ignored')).toBe(1)
  })

  it('RFC 4861 §7.2.1: neighbours ask in a group of the address, which switches hear of', () => {
    f.finish()
    // The link-local address ends like these.
    f = new EtherFixture(['2001:db8::2/64', '2001:db9::2/64'])
    const reports = (): string[] => messages(f.frames().filter(({ to }) => to === '33:33:00:00:00:16'))
    const record = (kind: string): string =>
      `33:33:00:00:00:16 8f00000000000001${kind}0000ff0200000000000000000001ff000002`
    expect(reports()).toEqual([record('0400')])
    f.test.advance(seconds(10))
    reports()
    removeAddress(f.ip, 'eth0', '2001:db8::2')
    removeAddress(f.ip, 'eth0', '2001:db9::2')
    expect(reports()).toEqual([])
    removeAddress(f.ip, 'eth0', 'fe80::ff:fe00:2')
    expect(reports()).toEqual([record('0300')])
  })

  it('RFC 4291 §2.8: a router is also in the groups of its anycast addresses', () => {
    /** The kind of each record, and the end of its group. */
    const reports = (): string[] => {
      f.test.advance(seconds(10))
      const all = messages(f.frames().filter(({ to }) => to === '33:33:00:00:00:16'))
      return [...new Set(all.map(text => `${text.slice(-40, -38)} ${text.slice(-6)}`))]
    }
    setForwarding(f.ip, true)
    expect(reports()).toEqual(['04 000000'])
    addAddress(f.ip, 'eth0', 'fd00::102/120')
    addAddress(f.ip, 'eth0', 'fd00::203/127')
    expect(reports()).toEqual(['04 000102', '04 000100', '04 000203'])
    removeAddress(f.ip, 'eth0', 'fd00::102')
    expect(reports()).toEqual(['03 000102', '03 000100'])
    setForwarding(f.ip, false)
    expect(reports()).toEqual(['03 000000'])
  })

  it('a link that goes takes its memberships along', () => {
    const member = join('239.1.2.3')
    expect(f.ip.groups.all).toHaveLength(1)
    f.control.unlink([...f.control.linked.keys()].at(-1)!)
    expect([member.link, f.ip.groups.all]).toEqual([0, []])
  })
})
