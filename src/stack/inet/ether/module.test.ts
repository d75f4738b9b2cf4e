import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import {
  BROADCAST_MAC,
  EtherFixture,
  type Frame,
  OUR_MAC,
  PEER_MAC,
} from '../../../../test/support/inet/ether-fixture.ts'
import { ipv4Packet, ipv6Packet, pattern } from '../../../../test/support/inet/packets.ts'
import { addressBytes, parseAddress } from '../../base/address/address.ts'
import { parseMac } from '../../base/address/mac.ts'
import { fold, sumBytes } from '../../base/checksum.ts'
import { nonZero } from '../../base/counters.ts'
import { seconds } from '../../base/time.ts'
import {
  ARP_REPLY,
  ARP_REQUEST,
  ETHERNET_HEADER_SIZE,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPV6_HEADER_SIZE,
  NDP_ADVERTISEMENT,
  NDP_SOLICITATION,
} from '../../base/wire.ts'
import { chainOf } from '../../checks/testing/messages.ts'
import { OFFLOAD_CSUM_NEEDED } from '../../streams/mblk/mblk.ts'
import type { Stream } from '../../streams/stream.ts'
import { ERROR_HOST_UNREACHABLE } from '../../transport/path-errors.ts'
import { ERROR_CODE, ERROR_IND, KIND, UD_BROADCAST } from '../../transport/unitdata.ts'
import { holdAddress } from '../ip/addresses/virtual-address.ts'
import { addRoute, describeIp, isOwnAddress, setForwarding } from '../ip/control.ts'
import { ARP_SIZE, arpOperation, arpSender, arpTarget, emitArp } from '../wire/arp.ts'
import { emitEthernet } from '../wire/ethernet.ts'
import { ipv6HopLimit } from '../wire/ipv6.ts'
import {
  emitNdp,
  NDP_OPTION_SIZE,
  NDP_OVERRIDE,
  NDP_ROUTER,
  NDP_SIZE,
  NDP_SOLICITED,
  NDP_SOURCE_MAC,
  NDP_TARGET_MAC,
  ndpFlags,
} from '../wire/ndp.ts'

const OURS = '192.0.2.2'
const PEER = '192.0.2.1'
const OURS6 = '2001:db8::2'
const PEER6 = '2001:db8::1'
const SOLICITED_NODE = 'ff02::1:ff00:2'

let f: EtherFixture
let udp: Stream

beforeEach(() => {
  f = new EtherFixture()
  udp = f.upper(17)
})
afterEach(() => f.finish())

const word = (text: string): number => parseAddress(text)!.words[3]

function arp(operation: number, sender: string, target: string, from = PEER_MAC): Uint8Array {
  const bytes = new Uint8Array(ARP_SIZE)
  const mac = parseMac(from)!
  emitArp(bytes, 0, operation, mac.high, mac.low, word(sender), 0, 0, word(target))
  return bytes
}

interface NdpFields {
  readonly type: number
  readonly target: string
  readonly source?: string
  readonly destination?: string
  readonly flags?: number
  readonly option?: number
  readonly hopLimit?: number
  readonly from?: string
}

function ndp(fields: NdpFields): Uint8Array {
  const { type, target, source = PEER6, destination = OURS6, flags = 0, hopLimit = 255 } = fields
  const option = fields.option ?? (type === NDP_SOLICITATION ? NDP_SOURCE_MAC : NDP_TARGET_MAC)
  const message = new Uint8Array(NDP_SIZE + (option === 0 ? 0 : NDP_OPTION_SIZE))
  const mac = parseMac(fields.from ?? PEER_MAC)!
  emitNdp(message, 0, type, flags, parseAddress(target)!.words, option, mac.high, mac.low)
  const addresses = { source: [...addressBytes(source)], destination: [...addressBytes(destination)] }
  const pseudo = Uint8Array.from([
    ...addresses.source,
    ...addresses.destination,
    0,
    0,
    0,
    message.length,
    0,
    0,
    0,
    58,
  ])
  const sum = ~fold(sumBytes(pseudo, 0, pseudo.length) + sumBytes(message, 0, message.length)) & 0xffff
  message[2] = sum >> 8
  message[3] = sum
  return ipv6Packet(message, { ...addresses, nextHeader: 58, hopLimit })
}

const arpText = ({ to, type, payload }: Frame): string =>
  type === ETHERTYPE_ARP
    ? `${to} ${arpOperation(payload, 0) === ARP_REQUEST ? 'who has' : 'reply to'} ${arpTarget(payload, 0) >>> 0} from ${arpSender(payload, 0) >>> 0}`
    : `${to} ${type.toString(16)}`

const v4 = (text: string): number => word(text) >>> 0
const noise = (): void => void f.frames()

describe('ether: packets down', () => {
  it('RFC 826: a packet waits until the neighbour has told its address; the next ones go at once', () => {
    noise()
    f.send(udp, pattern(20), { remote: PEER })
    f.send(udp, pattern(30), { remote: PEER })
    expect(f.frames().map(arpText)).toEqual([`${BROADCAST_MAC} who has ${v4(PEER)} from ${v4(OURS)}`])
    f.bring(ETHERTYPE_ARP, arp(ARP_REPLY, PEER, OURS))
    f.send(udp, pattern(40), { remote: PEER })
    const sent = f.frames()
    expect(sent.map(({ to, from, type }) => [to, from, type])).toEqual(
      Array(3).fill([PEER_MAC, OUR_MAC, ETHERTYPE_IPV4]),
    )
    expect(sent.map(({ payload }) => payload.length)).toEqual([40, 50, 60])
  })

  it('RFC 4861 §7.2: the same over IPv6', () => {
    noise()
    f.send(udp, pattern(20), { remote: PEER6 })
    const [question, ...more] = f.frames()
    expect([question!.to, question!.type, more]).toEqual(['33:33:ff:00:00:01', ETHERTYPE_IPV6, []])
    expect(ipv6HopLimit(question!.payload, 0)).toBe(255)
    const flags = NDP_SOLICITED | NDP_OVERRIDE
    f.bring(ETHERTYPE_IPV6, ndp({ type: NDP_ADVERTISEMENT, target: PEER6, flags }))
    expect(f.frames().map(({ to, payload }) => [to, payload.length])).toEqual([[PEER_MAC, 60]])
  })

  it('RFC 4861 §7.2.2: what nobody answers for is refused as unreachable, after three questions', () => {
    noise()
    f.send(udp, pattern(20), { remote: PEER })
    f.test.advance(seconds(4))
    const asked = f.frames().filter(frame => arpText(frame).includes(`who has ${v4(PEER)} `))
    expect(asked).toHaveLength(3)
    const [error] = f.receive(udp)
    expect([error!.words[KIND], error!.words[ERROR_CODE]]).toEqual([ERROR_IND, ERROR_HOST_UNREACHABLE])
    expect(f.counted('neighbours-unanswered')).toBe(1)
  })

  it('what a route leads through a gateway goes to the gateway', () => {
    addRoute(f.ip, { prefix: '198.51.100.0/24', gateway: PEER })
    addRoute(f.ip, { prefix: '2001:db8:1::/48', gateway: 'fe80::1%eth0' })
    noise()
    f.send(udp, pattern(20), { remote: '198.51.100.7' })
    f.send(udp, pattern(20), { remote: '2001:db8:1::7' })
    const [first, second] = f.frames()
    expect(arpText(first!)).toBe(`${BROADCAST_MAC} who has ${v4(PEER)} from ${v4(OURS)}`)
    expect(second!.to).toBe('33:33:ff:00:00:01')
    f.bring(ETHERTYPE_ARP, arp(ARP_REPLY, PEER, OURS))
    expect(f.frames().map(({ to }) => to)).toEqual([PEER_MAC])
  })

  it('RFC 894: a broadcast goes to everybody', () => {
    noise()
    for (const remote of ['192.0.2.255', '255.255.255.255'])
      f.send(udp, pattern(20), { remote, flags: UD_BROADCAST, interface: 3 })
    expect(f.frames().map(({ to }) => to)).toEqual([BROADCAST_MAC, BROADCAST_MAC])
  })

  it('reports a full queue only if its neighbour answers', () => {
    const found = () =>
      f.eth.stream.runtime.deviations.read().deviations.map(({ kind, count }) => [kind, count])
    const overflow = (remote: string): number => {
      const before = f.counted('waiting-dropped')
      for (let i = 0; i < 10_000 && f.counted('waiting-dropped') < before + 3; i++)
        f.send(udp, pattern(900), { remote })
      return f.counted('waiting-dropped') - before
    }
    const lost = overflow(PEER)
    expect([lost, overflow('192.0.2.77'), found()]).toEqual([3, 3, []])
    f.bring(ETHERTYPE_ARP, arp(ARP_REPLY, PEER, OURS))
    f.frames()
    expect(found()).toEqual([['overrun', lost]])
    f.eth.stream.remove(f.eth.stream.find('ether'))
  })

  it('no packet that waits outlives the link', () => {
    for (let i = 1; i < 200; i++) f.send(udp, pattern(900), { remote: `192.0.2.${3 + (i % 3)}` })
    expect(f.counted('waiting-dropped')).toBe(0)
    f.eth.stream.remove(f.eth.stream.find('ether'))
  })

  it.each([
    ['one silent neighbour', 1],
    ['many', 200],
  ])('a flood for %s leaves memory, and room for one that answers', (_whom, count) => {
    for (let i = 0; i < 6_000; i++) f.send(udp, pattern(200), { remote: `192.0.2.${10 + (i % count)}` })
    expect(f.counted('waiting-dropped')).toBeGreaterThan(0)
    expect(f.test.arena.fullness).toBeLessThan(85)
    f.send(udp, pattern(20), { remote: PEER })
    f.frames()
    f.bring(ETHERTYPE_ARP, arp(ARP_REPLY, PEER, OURS))
    expect(f.frames().map(({ to }) => to)).toEqual([PEER_MAC])
  })
})

describe('ether: frames up', () => {
  it.each([
    ['in one piece', []],
    ['cut anywhere', [3, 14, 20]],
  ])('a packet for us goes up without the header, %s', (_how, places) => {
    const addresses = { source: [...addressBytes(PEER)], destination: [...addressBytes(OURS)] }
    f.bring(ETHERTYPE_IPV4, ipv4Packet(pattern(20), { ...addresses, protocol: 17 }), { places })
    expect(f.receive(udp).map(({ data }) => data)).toEqual([pattern(20)])
  })

  it('a checksum that the device left unfinished still begins at the transport', () => {
    const addresses = { source: [...addressBytes(PEER)], destination: [...addressBytes(OURS)] }
    const packet = ipv4Packet(pattern(20), { ...addresses, protocol: 17 })
    const frame = new Uint8Array(ETHERNET_HEADER_SIZE + packet.length)
    emitEthernet(frame, 0, 0x0200, 2, 0x0200, 1, ETHERTYPE_IPV4)
    frame.set(packet, ETHERNET_HEADER_SIZE)
    const mp = chainOf(f.test.arena, frame)
    mp.offload = OFFLOAD_CSUM_NEEDED
    mp.csumStart = ETHERNET_HEADER_SIZE + 20
    mp.csumOffset = 6
    f.eth.bringMessage(mp)
    expect(f.receive(udp)).toMatchObject([{ offload: OFFLOAD_CSUM_NEEDED, csumStart: 0 }])
  })

  it('IEEE 802.1Q: answers a frame whose tag has only a priority, and none of a VLAN', () => {
    const answers = (type: number, ...tags: number[]): number => {
      f.frames()
      f.bring(type, Uint8Array.of(...tags, 0x08, 0x06, ...arp(1, PEER, OURS)), { to: BROADCAST_MAC })
      return f.frames().length
    }
    expect([answers(0x8100, 0, 10), answers(0x88a8, 0, 10), answers(0x88a8, 0, 0, 0x81, 0, 0, 10)]).toEqual([
      0, 0, 0,
    ])
    expect([f.counted('frame-vlan'), answers(0x8100, 0xa0, 0)]).toEqual([3, 1])
  })

  it('everything else is counted by what is wrong', () => {
    const before = { ...f.ether.counters }
    const to = [...addressBytes(OURS)]
    const packet = ipv4Packet(pattern(20), { source: [...addressBytes(PEER)], destination: to, protocol: 17 })
    f.eth.bring(pattern(13))
    f.bring(ETHERTYPE_IPV4, packet, { to: '02:00:00:00:00:03' })
    f.bring(ETHERTYPE_IPV4, packet, { from: OUR_MAC })
    f.bring(ETHERTYPE_IPV4, packet, { from: '03:00:00:00:00:03' })
    f.bring(0x8100, packet)
    f.bring(0x9000, packet)
    f.bring(38, packet)
    f.bring(ETHERTYPE_IPV6, packet)
    f.bring(ETHERTYPE_IPV4, packet, { to: BROADCAST_MAC })
    f.bring(ETHERTYPE_ARP, pattern(20))
    f.bring(ETHERTYPE_ARP, arp(3, PEER, OURS))
    f.bring(ETHERTYPE_IPV6, ndp({ type: NDP_SOLICITATION, target: OURS6, hopLimit: 64 }))
    f.bring(ETHERTYPE_IPV6, ndp({ type: NDP_SOLICITATION, target: 'ff02::1' }))
    const changes = Object.entries(f.ether.counters).map(([name, value]) => [
      name,
      value - before[name as keyof typeof before],
    ])
    expect(nonZero(Object.fromEntries(changes))).toEqual({
      'frames-in': 13,
      'frame-truncated': 1,
      'frame-not-ours': 1,
      'frame-from-us': 1,
      'frame-source-group': 1,
      'frame-vlan': 1,
      'frame-type-unknown': 1,
      'frame-802.2': 1,
      'frame-version': 1,
      'frame-group-to-host': 1,
      'arp-malformed': 2,
      'ndp-malformed': 2,
    })
    expect(f.receive(udp)).toEqual([])
  })

  it('RFC 826: who asks for our address gets it, and is remembered', () => {
    noise()
    f.bring(ETHERTYPE_ARP, arp(ARP_REQUEST, PEER, OURS), { to: BROADCAST_MAC })
    f.bring(ETHERTYPE_ARP, arp(ARP_REQUEST, PEER, '192.0.2.77'), { to: BROADCAST_MAC })
    expect(f.frames().map(arpText)).toEqual([`${PEER_MAC} reply to ${v4(PEER)} from ${v4(OURS)}`])
    f.send(udp, pattern(20), { remote: PEER })
    expect(f.frames().map(({ to, type }) => [to, type])).toEqual([[PEER_MAC, ETHERTYPE_IPV4]])
  })

  it('RFC 4861 §7.2.4: the same over IPv6', () => {
    f.test.advance(seconds(4))
    noise()
    f.bring(ETHERTYPE_IPV6, ndp({ type: NDP_SOLICITATION, target: OURS6, destination: SOLICITED_NODE }), {
      to: '33:33:ff:00:00:02',
    })
    const [answer] = f.frames()
    expect(answer!.to).toBe(PEER_MAC)
    expect(ndpFlags(answer!.payload, IPV6_HEADER_SIZE)).toBe(NDP_SOLICITED | NDP_OVERRIDE)
    f.send(udp, pattern(20), { remote: PEER6 })
    expect(f.frames().map(({ to, payload }) => [to, payload.length])).toEqual([[PEER_MAC, 60]])
  })

  it("RFC 4291 §2.6.1, RFC 4861 §7.2.7: only a router answers for the link's anycast address", () => {
    f.test.advance(seconds(4))
    noise()
    const flagsFor = (target: string): number[] => {
      const solicitation = ndp({ type: NDP_SOLICITATION, target, destination: 'ff02::1:ff00:0' })
      f.bring(ETHERTYPE_IPV6, solicitation, { to: '33:33:ff:00:00:00' })
      return f.frames().map(({ payload }) => ndpFlags(payload, IPV6_HEADER_SIZE))
    }
    for (const isRouter of [false, true, false]) {
      setForwarding(f.ip, isRouter)
      noise()
      const answer = isRouter ? [NDP_SOLICITED | NDP_ROUTER] : []
      expect(['2001:db8::', 'fe80::', 'fd00::'].map(flagsFor)).toEqual([answer, answer, []])
      expect(isOwnAddress(f.ip, parseAddress('2001:db8::')!)).toBe(isRouter)
    }
  })
})

describe('ether: own addresses', () => {
  const eth0 = (): string[] => {
    const { interfaces } = describeIp(f.ip) as { interfaces: { name: string; addresses: string[] }[] }
    return interfaces.find(({ name }) => name === 'eth0')!.addresses
  }

  it('RFC 4291 §2.1: the link has a link-local address of its own', () => {
    expect(eth0()).toEqual(['192.0.2.2/24', '2001:db8::2/64', 'fe80::ff:fe00:2/64'])
  })

  it('RFC 5227 §2.1.1: an address that somebody has already is given up, and people hear of it', () => {
    f.test.advance(seconds(1))
    f.bring(ETHERTYPE_ARP, arp(ARP_REPLY, OURS, OURS))
    expect(eth0()).toEqual(['2001:db8::2/64', 'fe80::ff:fe00:2/64'])
    expect(f.test.events.at(-1)).toMatchObject({ level: 'error', name: 'ether.duplicate' })
  })

  it('RFC 4862 §5.4: the same over IPv6, also if another one looks for the address at the same time', () => {
    const probe = { type: NDP_SOLICITATION, source: '::', destination: SOLICITED_NODE, option: 0 }
    f.bring(ETHERTYPE_IPV6, ndp({ ...probe, target: OURS6 }), { to: '33:33:ff:00:00:02' })
    expect(eth0()).toEqual(['192.0.2.2/24', 'fe80::ff:fe00:2/64'])
  })

  it('RFC 5227 §2.4, RFC 4862 §5.4.3: an address that is ours is defended', () => {
    f.test.advance(seconds(20))
    noise()
    f.bring(ETHERTYPE_ARP, arp(ARP_REPLY, OURS, OURS))
    expect(f.frames().map(arpText)).toEqual([`${BROADCAST_MAC} who has ${v4(OURS)} from ${v4(OURS)}`])
    const probe = { type: NDP_SOLICITATION, source: '::', destination: SOLICITED_NODE, option: 0 }
    f.bring(ETHERTYPE_IPV6, ndp({ ...probe, target: OURS6 }), { to: '33:33:ff:00:00:02' })
    const [answer] = f.frames()
    expect([answer!.to, ndpFlags(answer!.payload, IPV6_HEADER_SIZE)]).toEqual([
      '33:33:00:00:00:01',
      NDP_OVERRIDE,
    ])
    expect(eth0()).toHaveLength(3)
    const reported = f.test.events.filter(({ name }) => name === 'ether.conflict').map(({ text }) => text)
    expect(reported).toEqual([
      expect.stringContaining('claims 192.0.2.2, an address of this node'),
      expect.stringContaining('claims 2001:db8::2, an address of this node'),
    ])
  })

  it('a virtual address may move: nobody is told to change it', () => {
    holdAddress(f.ip, '192.0.2.100')
    f.test.advance(seconds(20))
    f.bring(ETHERTYPE_ARP, arp(ARP_REPLY, '192.0.2.100', '192.0.2.100'))
    const { name, text } = f.test.events.at(-1)!
    expect([name, text]).toEqual([
      'ether.conflict',
      expect.stringContaining(
        'claims 192.0.2.100, a virtual address that this node has; that is usual while',
      ),
    ])
  })

  it('people see the hardware addresses of the link and of its neighbours', () => {
    f.bring(ETHERTYPE_ARP, arp(ARP_REQUEST, PEER, OURS), { to: BROADCAST_MAC })
    const { info, state } = f.eth.stream.find('ether')
    expect(info.describe!(state)).toMatchObject({
      mac: OUR_MAC,
      neighbours: [{ address: PEER, mac: PEER_MAC, state: 'stale' }],
    })
  })

  it('taken off, it leaves a link that IP does not use', () => {
    f.eth.stream.remove(f.eth.stream.find('ether'))
    f.test.settle()
    expect(f.test.events.at(-2)!.text).toContain('push the module "ether"')
    expect(eth0()).toEqual(['192.0.2.2/24', '2001:db8::2/64'])
  })

  it.each([[{ mac: 'x' }], [{ mac: '01:00:5e:00:00:01' }], [{ speed: 1 }], [7]])(
    'options %j are refused',
    options => expect(() => f.eth.stream.push(f.eth.stream.find('ether').info, options)).toThrow('ether: '),
  )
})
