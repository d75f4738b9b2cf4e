// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { IpFixture } from '../../../../test/support/inet/ip-fixture.ts'
import {
  icmpMessage,
  ipv4Packet,
  ipv6Packet,
  pattern,
  udpDatagram,
} from '../../../../test/support/inet/packets.ts'
import type { TestLink } from '../../../../test/support/inet/test-link.ts'
import { addressBytes, formatAddress, parseAddress } from '../../base/address/address.ts'
import { fold, sumBytes } from '../../base/checksum.ts'
import { milliseconds } from '../../base/time.ts'
import { ACK, FIN, RST, SYN } from '../../base/wire.ts'
import { chainOf } from '../../checks/testing/messages.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { OFFLOAD_CSUM_NEEDED } from '../../streams/mblk/mblk.ts'
import { setForwarding } from '../ip/control.ts'
import { Balancer } from './balancer.ts'
import type { ServiceBackend } from './virtual-service.ts'

const CLIENT4 = '10.0.0.1'
const CLIENT6 = 'fd00:0:0:1::1'
const VIRTUAL4 = '10.0.0.99'
const VIRTUAL6 = 'fd00:0:0:2::99'

let fixture: IpFixture
let inside: TestLink
let balancer: Balancer

beforeEach(() => {
  fixture = new IpFixture()
  inside = fixture.addLink('in0', ['192.168.7.1/24', 'fd07::1/64'])
  setForwarding(fixture.ip, true)
  balancer = new Balancer(fixture.ip, 1_024)
  fixture.ip.frontEnd = balancer
  for (const address of [VIRTUAL4, VIRTUAL6]) balancer.hold(address)
})
afterEach(() => fixture.finish())

const member = (address: string, more: Partial<ServiceBackend> = {}): ServiceBackend => ({
  ...{ address, port: 0, weight: 1, share: 1, isDead: false, isDoubted: false },
  ...more,
})
const bytesOf = (text: string): number[] => [...addressBytes(text)]

/** A segment without options, its checksum right. */
function segment(
  source: string,
  destination: string,
  ports: readonly [number, number],
  control: number,
  acked = 0,
): Uint8Array {
  const tcp = new Uint8Array(28)
  const view = new DataView(tcp.buffer)
  view.setUint16(0, ports[0])
  view.setUint16(2, ports[1])
  view.setUint32(4, 1_000)
  view.setUint32(8, acked)
  tcp[12] = 5 << 4
  tcp[13] = control
  tcp.set([1, 2, 3, 4, 5, 6, 7, 8], 20)
  const pseudo = sumBytes(
    [...bytesOf(source), ...bytesOf(destination), 0, 6, 0, tcp.length],
    0,
    source.includes(':') ? 36 : 12,
  )
  view.setUint16(16, ~fold(sumBytes(tcp, 0, tcp.length, pseudo)) & 0xffff)
  return packet(source, destination, 6, tcp)
}

const packet = (source: string, destination: string, protocol: number, payload: Uint8Array): Uint8Array =>
  source.includes(':')
    ? ipv6Packet(payload, {
        nextHeader: protocol,
        source: bytesOf(source),
        destination: bytesOf(destination),
      })
    : ipv4Packet(payload, { protocol, source: bytesOf(source), destination: bytesOf(destination) })

interface Seen {
  readonly source: string
  readonly destination: string
  readonly ports: readonly [number, number]
}

/** Names of a packet, whose checksums have to be right. */
function read(bytes: Uint8Array): Seen {
  const isV4 = bytes[0]! >> 4 === 4
  const [at, size, header] = isV4 ? [12, 4, 20] : [8, 16, 40]
  const protocol = isV4 ? bytes[9]! : bytes[6]!
  const length = bytes.length - header
  if (isV4) expect(fold(sumBytes(bytes, 0, 20))).toBe(0xffff)
  const pseudo = fold(sumBytes(bytes, at, at + 2 * size) + protocol + length)
  expect(fold(sumBytes(bytes, header, bytes.length, pseudo))).toBe(0xffff)
  const port = (offset: number): number => (bytes[header + offset]! << 8) | bytes[header + offset + 1]!
  const name = (from: number): string => {
    const text = isV4
      ? bytes.subarray(from, from + 4).join('.')
      : [...new Array(8).keys()]
          .map(i => ((bytes[from + 2 * i]! << 8) | bytes[from + 2 * i + 1]!).toString(16))
          .join(':')
    return formatAddress(parseAddress(text)!)
  }
  return { source: name(at), destination: name(at + size), ports: [port(0), port(2)] }
}

const FAMILIES = [
  { client: CLIENT4, virtual: VIRTUAL4, backends: ['192.168.7.11', '192.168.7.12'] },
  { client: CLIENT6, virtual: VIRTUAL6, backends: ['fd07::11', 'fd07::12'] },
] as const

describe.each(FAMILIES)('inet/balancer: packets to $virtual', ({ backends, client, virtual }) => {
  const farm = (translates: boolean, protocol: 'tcp' | 'udp' = 'tcp') => {
    const service = balancer.add({ address: virtual, ports: [80], protocol, translates })
    service.set(backends.map(address => member(address)))
    return service
  }

  it('direct return: they go on as they are, save for the hop limit, to the backend as next hop', () => {
    const service = farm(false)
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    const [sent] = inside.take()
    expect(read(sent!)).toEqual({ source: client, destination: virtual, ports: [4_000, 80] })
    let hop = 0
    inside.onPacket = mp => {
      hop = mp.nextHop
      freemsg(mp)
    }
    fixture.link.bring(segment(client, virtual, [4_000, 80], ACK))
    const chosen = service.describe().find(({ connections }) => connections === 1)!
    const { words } = fixture.ip.routes.gateways
    expect([...words.subarray(4 * hop, 4 * hop + 4)]).toEqual([...parseAddress(chosen.address)!.words])
  })

  it('translation: the backend sees the virtual address, the client too', () => {
    farm(true)
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    const there = read(inside.take()[0]!)
    expect(there).toMatchObject({ source: virtual, ports: [expect.any(Number), 80] })
    expect(backends).toContain(there.destination)
    inside.bring(segment(there.destination, virtual, [80, there.ports[0]], SYN | ACK))
    expect(read(fixture.link.take()[0]!)).toEqual({
      source: virtual,
      destination: client,
      ports: [80, 4_000],
    })
  })

  it('translation: a datagram, and one whose checksum the link is to finish', () => {
    farm(true, 'udp')
    const datagram = udpDatagram(pattern(50), bytesOf(client), bytesOf(virtual), [5_000, 80])
    fixture.link.bring(packet(client, virtual, 17, datagram))
    const first = read(inside.take()[0]!)
    const bytes = packet(client, virtual, 17, datagram)
    const header = virtual.includes(':') ? 40 : 20
    // What the sender leaves is the sum of the pseudo-header.
    const [at, size] = virtual.includes(':') ? [8, 16] : [12, 4]
    new DataView(bytes.buffer).setUint16(
      header + 6,
      fold(sumBytes(bytes, at, at + 2 * size) + 17 + datagram.length),
    )
    const mp = chainOf(fixture.test.arena, bytes, [], 64)
    mp.offload = OFFLOAD_CSUM_NEEDED
    mp.csumStart = header
    mp.csumOffset = 6
    fixture.link.bringMessage(mp)
    expect(read(inside.take()[0]!)).toEqual(first)
  })

  it('a connection stays where it is when the farm changes; one of a dead backend is reset', () => {
    const service = farm(false)
    fixture.upper(6)
    const ports = [...new Array(40).keys()].map(i => 4_000 + i)
    for (const port of ports) fixture.link.bring(segment(client, virtual, [port, 80], SYN))
    for (const port of ports) fixture.link.bring(segment(client, virtual, [port, 80], ACK))
    inside.take()
    const [first, second] = service.describe().map(({ connections }) => connections)
    expect(first! + second!).toBe(40)
    service.set([...backends, backends[0].replace(/11$/, '13')].map(address => member(address)))
    for (const port of ports) fixture.link.bring(segment(client, virtual, [port, 80], ACK))
    expect(service.describe().map(({ connections }) => connections)).toEqual([first, second, 0])
    service.set(backends.map((address, i) => member(address, i === 0 ? { share: 0, isDead: true } : {})))
    inside.take()
    for (const port of ports) fixture.link.bring(segment(client, virtual, [port, 80], ACK))
    expect(inside.take()).toHaveLength(second!)
    expect(balancer.counters.broken).toBe(first)
    for (const port of ports) fixture.link.bring(segment(client, virtual, [port + 100, 80], SYN))
    expect(inside.take()).toHaveLength(40)
  })

  it.each([
    ['dies', false],
    ['dies', true],
    ['is removed', false],
    ['is removed', true],
  ])(
    'when a backend %s, clients that wait are reset by what they expect next; translation: %s',
    (how, translates) => {
      const service = farm(translates)
      const ports = [...new Array(300).keys()].map(i => 4_000 + i)
      for (const control of [SYN, ACK])
        for (const port of ports)
          fixture.link.bring(segment(client, virtual, [port, 80], control, port * 1_000_003))
      inside.take()
      const lost = service.describe()[0]!.connections
      const others = backends.slice(1).map(address => member(address))
      service.set(how === 'dies' ? [member(backends[0], { share: 0, isDead: true }), ...others] : others)
      fixture.test.advance(milliseconds(100))
      const resets = fixture.link.take()
      const header = virtual.includes(':') ? 40 : 20
      expect(resets).toHaveLength(lost)
      expect(lost).toBeGreaterThan(100)
      for (const reset of resets) {
        const { destination, ports: names, source } = read(reset)
        expect([source, destination, names[0]]).toEqual([virtual, client, 80])
        const view = new DataView(reset.buffer, reset.byteOffset + header)
        expect([view.getUint32(4), reset[header + 13]]).toEqual([(names[1] * 1_000_003) >>> 0, RST])
      }
      expect(balancer.counters.broken).toBe(lost)
      // One who was not reached has to answer the last attempt, and the answer is a stray segment.
      fixture.test.advance(milliseconds(2_000))
      const later = fixture.link.take().map(bytes => bytes[header + 13])
      expect(later).toEqual([...Array(lost).fill(RST), ...Array(lost).fill(SYN | ACK)])
      // A backend that was removed still has its ends of translated connections.
      const toBackend = inside.take().map(bytes => [read(bytes).destination, bytes[header + 13]])
      const count = translates && how === 'is removed' ? 3 * lost : 0
      expect(toBackend).toEqual(Array(count).fill([backends[0], RST]))
      const upper = fixture.upper(6)
      for (const port of ports) fixture.link.bring(segment(client, virtual, [port, 80], ACK))
      expect(fixture.receive(upper)).toHaveLength(lost)
      expect(inside.take()).toHaveLength(300 - lost)
      expect(balancer.counters.broken).toBe(lost)
    },
  )

  it.each([false, true])(
    'an open connection needs one lookup, as long as the address is ours: %s',
    translates => {
      farm(translates)
      const { destinations } = fixture.ip
      for (const control of [SYN, ACK]) fixture.link.bring(segment(client, virtual, [4_000, 80], control))
      const [, second] = inside.take().map(read)
      destinations.invalidate()
      const before = destinations.misses
      fixture.link.bring(segment(client, virtual, [4_000, 80], ACK))
      expect(inside.take().map(read)).toEqual([second])
      // The way to the backend, which is kept; neither the client nor the virtual address.
      expect(destinations.misses - before).toBe(1)
      balancer.release(virtual)
      fixture.link.bring(segment(client, virtual, [4_000, 80], ACK))
      expect(inside.take()).toEqual([])
    },
  )

  it('a connection that a backend does not answer goes to another one', () => {
    const service = farm(false)
    const loads = (): number[] => service.describe().map(({ connections }) => connections)
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    const before = loads()
    fixture.test.advance(milliseconds(199))
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    expect(loads()).toEqual(before)
    fixture.test.advance(milliseconds(1))
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    expect(loads()).toEqual(before.toReversed())
    expect(balancer.counters.unanswered).toBe(1)
  })

  it('translation: a connection that a backend refuses goes to another one, until three have refused it', () => {
    const service = farm(true)
    const reported: string[] = []
    service.onSilent = address => void reported.push(address)
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    const tried: string[] = []
    for (;;) {
      const [there] = inside.take().map(read)
      if (there === undefined) break
      tried.push(there.destination)
      expect(fixture.link.take()).toEqual([])
      inside.bring(segment(there.destination, virtual, [80, there.ports[0]], RST | ACK))
      fixture.test.advance(milliseconds(1))
    }
    const [first, second] = tried
    expect([...backends].sort()).toEqual([first, second].sort())
    expect(tried).toEqual([first, second, first, second])
    expect(reported).toEqual([first, second, first])
    expect(fixture.link.take().map(read)).toEqual([
      { source: virtual, destination: client, ports: [80, 4_000] },
    ])
    expect(service.describe().some(({ isMute }) => isMute)).toBe(false)
  })

  it('translation: a connection that was answered is reset by its backend as ever', () => {
    farm(true)
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    const there = read(inside.take()[0]!)
    for (const control of [SYN | ACK, RST | ACK])
      inside.bring(segment(there.destination, virtual, [80, there.ports[0]], control))
    expect(fixture.link.take()).toHaveLength(2)
    fixture.test.advance(milliseconds(100))
    expect(inside.take()).toEqual([])
  })

  it('what no backend can take, and what is for other ports, is for this stack', () => {
    const upper = fixture.upper(6)
    balancer.add({ address: virtual, ports: [80], protocol: 'tcp', translates: true })
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    fixture.link.bring(segment(client, virtual, [4_000, 81], SYN))
    fixture.link.bring(segment(client, virtual, [4_001, 80], RST))
    expect(fixture.receive(upper)).toHaveLength(3)
    expect(balancer.counters).toMatchObject({ refused: 1, connections: 0 })
  })

  it('a connection that ended makes room for the next one from the same port', () => {
    farm(true)
    for (const control of [SYN, ACK, FIN | ACK, SYN])
      fixture.link.bring(segment(client, virtual, [4_000, 80], control))
    expect(inside.take()).toHaveLength(4)
    expect(balancer.counters.connections).toBe(2)
    expect(balancer.flows.count).toBe(2)
  })

  it('another balancer goes on with translated connections', () => {
    const service = farm(true)
    const update = () => balancer.takeChangedPages().flatMap(page => balancer.sharedFlows(page))
    fixture.link.bring(segment(client, virtual, [4_000, 80], SYN))
    const there = read(inside.take()[0]!)
    // Nobody has answered yet. When somebody does, that is news.
    expect(update()).toEqual([])
    inside.bring(segment(there.destination, virtual, [80, there.ports[0]], SYN | ACK))
    fixture.link.take()
    const shared = update()
    expect(shared).toHaveLength(1)
    balancer.forgetFlows()
    expect(balancer.flows.count).toBe(0)
    expect(balancer.adoptFlows(shared)).toBe(1)
    inside.bring(segment(there.destination, virtual, [80, there.ports[0]], ACK))
    expect(read(fixture.link.take()[0]!)).toEqual({
      source: virtual,
      destination: client,
      ports: [80, 4_000],
    })
    // One that is about to end is no open one there, either: that would be kept for hours.
    update()
    fixture.link.bring(segment(client, virtual, [4_000, 80], FIN | ACK))
    const ending = update()
    balancer.forgetFlows()
    expect(balancer.adoptFlows(ending)).toBe(1)
    expect(service.describe().map(({ connections }) => connections)).toEqual([0, 0])
    inside.take()
    fixture.link.bring(segment(client, virtual, [4_000, 80], ACK))
    expect(read(inside.take()[0]!)).toEqual(there)
  })

  it('another balancer asks clients whether they still have their connections', () => {
    const service = farm(false)
    for (const port of [4_000, 4_001])
      for (const control of [SYN, ACK]) fixture.link.bring(segment(client, virtual, [port, 80], control, 1))
    const open = () => service.describe().reduce((sum, { connections }) => sum + connections, 0)
    const shared = balancer.takeChangedPages().flatMap(page => balancer.placedFlows(page))
    expect([shared.length, open()]).toEqual([2, 2])
    balancer.forgetFlows()
    balancer.adoptFlows(shared)
    const asked = (ms: number) => {
      fixture.link.take()
      fixture.test.advance(milliseconds(ms))
      return fixture.link.take().map(bytes => [read(bytes).ports[1], bytes[bytes.length - 20 + 13]])
    }
    expect(asked(10).toSorted()).toEqual([
      [4_000, SYN | ACK],
      [4_001, SYN | ACK],
    ])
    fixture.link.bring(segment(client, virtual, [4_000, 80], ACK, 1))
    fixture.link.bring(segment(client, virtual, [4_001, 80], RST))
    expect(open()).toBe(1)
    expect(asked(5_000)).toEqual([])
  })
})

describe('inet/balancer: ICMP errors', () => {
  /** RFC 1191: a router says how much fits. */
  const tooBig = (about: Uint8Array): Uint8Array => {
    const message = icmpMessage(4, 3, 4, Uint8Array.from([0, 0, 2, 88, ...about.subarray(0, 28)]), [], [])
    return packet('10.0.0.7', VIRTUAL4, 1, message)
  }

  it('direct return: they go on to the backend that sent the packet', () => {
    const service = balancer.add({ address: VIRTUAL4, ports: [80], protocol: 'tcp', translates: false })
    service.set([member('192.168.7.11')])
    fixture.link.bring(segment(CLIENT4, VIRTUAL4, [4_000, 80], SYN))
    inside.take()
    const error = tooBig(segment(VIRTUAL4, CLIENT4, [80, 4_000], ACK))
    fixture.link.bring(error)
    expect(inside.take()[0]!.subarray(20)).toEqual(error.subarray(20))
    expect(balancer.counters['errors-passed']).toBe(1)
  })

  it('translation: they quote the packet as its sender knows it', () => {
    const service = balancer.add({ address: VIRTUAL4, ports: [80], protocol: 'tcp', translates: true })
    service.set([member('192.168.7.11')])
    fixture.link.bring(segment(CLIENT4, VIRTUAL4, [4_000, 80], SYN))
    const there = read(inside.take()[0]!)
    fixture.link.bring(tooBig(segment(VIRTUAL4, CLIENT4, [80, 4_000], ACK)))
    const [passed] = inside.take()
    expect(passed!.subarray(12, 20).join('.')).toBe('10.0.0.99.192.168.7.11')
    expect(fold(sumBytes(passed!, 20, passed!.length))).toBe(0xffff)
    const quoted = passed!.subarray(28)
    expect(quoted.subarray(12, 20).join('.')).toBe('192.168.7.11.10.0.0.99')
    expect([(quoted[20]! << 8) | quoted[21]!, (quoted[22]! << 8) | quoted[23]!]).toEqual([80, there.ports[0]])
    expect(fold(sumBytes(quoted, 0, 20))).toBe(0xffff)
  })
})

describe('inet/balancer: idle connections', () => {
  const HOUR_MS = 3_600_000
  const flowsAfter = (ms: number): number => {
    for (let left = ms; left > 0; left -= 600_000) fixture.test.advance(milliseconds(Math.min(left, 600_000)))
    balancer.tick()
    return balancer.flows.count
  }

  it.each([
    ['half-closed by the client', true, [FIN], [], HOUR_MS],
    ['half-closed by the backend', true, [], [FIN], HOUR_MS],
    ['half-closed, with direct return', false, [FIN, FIN], [], HOUR_MS],
    ['closed by both', true, [FIN], [FIN], 60_000],
    ['reset by the backend', true, [], [RST], 60_000],
    ['reset, with direct return', false, [RST, FIN], [], 60_000],
    ['open', true, [], [], 7_440_000],
  ])('one that is %s is kept for its time', (_, translates, ofClient, ofBackend, ms) => {
    const options = { address: VIRTUAL4, ports: [80], protocol: 'tcp', translates, idleMs: HOUR_MS } as const
    balancer.add(options).set([member('192.168.7.11')])
    for (const control of [SYN, ACK, ...ofClient])
      fixture.link.bring(segment(CLIENT4, VIRTUAL4, [4_000, 80], control))
    const [port] = read(inside.take()[0]!).ports
    for (const control of ofBackend) inside.bring(segment('192.168.7.11', VIRTUAL4, [80, port], control))
    expect(flowsAfter(ms - 1_000)).toBe(translates ? 2 : 1)
    for (const link of [fixture.link, inside]) link.take()
    expect(flowsAfter(2_000)).toBe(0)
    // With direct return, the connection goes on without its flow.
    const resets = translates && ms > 60_000 ? [RST] : []
    for (const link of [fixture.link, inside]) expect(link.take().map(bytes => bytes[33])).toEqual(resets)
  })
})

describe('inet/balancer: a full table', () => {
  it('lets the connection go that was silent for longest, and counts it', () => {
    const service = balancer.add({ address: VIRTUAL4, ports: [80], protocol: 'tcp', translates: false })
    service.set([member('192.168.7.11')])
    for (let i = 0; i < 1_100; i++) fixture.link.bring(segment(CLIENT4, VIRTUAL4, [4_000 + i, 80], SYN))
    expect(balancer.flows.count).toBe(1_024)
    expect(balancer.counters.evicted).toBe(76)
    fixture.test.advance(milliseconds(61_000))
    balancer.tick()
    expect(balancer.flows.count).toBe(0)
    expect(service.describe()[0]!.connections).toBe(0)
  })
})

describe.each([2 ** 31, 2 ** 32 - 600_000])('inet/balancer: after %i ms', ms => {
  it('reports a backend that does not answer', () => {
    const service = balancer.add({ address: VIRTUAL4, ports: [80], protocol: 'tcp', translates: false })
    const reported: string[] = []
    service.onSilent = address => void reported.push(address)
    service.set([member('192.168.7.11')])
    fixture.test.advance(milliseconds(ms))
    fixture.link.bring(segment(CLIENT4, VIRTUAL4, [4_000, 80], SYN))
    fixture.test.advance(milliseconds(1_000))
    expect(reported).toEqual(['192.168.7.11'])
  })

  it('ends a flow whose backend has been idle for all that time, once its client is idle too', () => {
    balancer
      .add({ address: VIRTUAL4, ports: [80], protocol: 'udp', translates: true })
      .set([member('192.168.7.11')])
    const datagram = udpDatagram(pattern(50), bytesOf(CLIENT4), bytesOf(VIRTUAL4), [5_000, 80])
    const counts = [ms - 150_000, 200_000].map(pauseMs => {
      fixture.link.bring(packet(CLIENT4, VIRTUAL4, 17, datagram))
      const { count } = balancer.flows
      fixture.test.advance(milliseconds(pauseMs))
      return count
    })
    balancer.tick()
    expect([...counts, balancer.flows.count]).toEqual([2, 2, 0])
  })
})
