/** A host with two routers, which the test plays: which of them gets its packets. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { EtherFixture } from '../../../../test/support/inet/ether-fixture.ts'
import { icmpMessage, ipv6Packet, pattern } from '../../../../test/support/inet/packets.ts'
import { formatAddress, parseAddress } from '../../base/address/address.ts'
import { milliseconds } from '../../base/time.ts'
import { ARP_REPLY, ARP_REQUEST, ETHERTYPE_ARP, ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../../base/wire.ts'
import type { Stream } from '../../streams/stream.ts'
import { addRoute, sourceFor } from '../ip/control.ts'
import { ARP_SIZE, emitArp } from '../wire/arp.ts'

const [FAR4, FAR6] = ['198.51.100.1', '2001:db8:ffff::1']
const [HIGH, MEDIUM, RESERVED, LOW] = [0x08, 0, 0x10, 0x18]
const ALL_NODES = [0xff, 2, ...new Array<number>(13).fill(0), 1]

let f: EtherFixture
let udp: Stream
/** Routers are numbered by the last byte of all their addresses. */
let alive: Set<number>
/** The one that says that it is no router; 0 for none. */
let resigned: number

beforeEach(() => {
  f = new EtherFixture(undefined, { slaac: true })
  udp = f.upper(17)
  alive = new Set([11, 12])
  resigned = 0
})
afterEach(() => f.finish())

const linkLocal = (router: number): number[] => [0xfe, 0x80, ...new Array<number>(13).fill(0), router]

function icmp6(router: number, type: number, destination: number[], body: number[]): void {
  const source = linkLocal(router)
  const message = icmpMessage(6, type, 0, Uint8Array.from(body), source, destination)
  const from = `02:00:00:00:00:${router.toString(16).padStart(2, '0')}`
  f.bring(ETHERTYPE_IPV6, ipv6Packet(message, { source, destination, nextHeader: 58, hopLimit: 255 }), {
    from,
  })
}

const advertise = (router: number, preference: number, ...options: number[]): void =>
  icmp6(router, 134, ALL_NODES, [64, preference, 7, 8, ...new Array<number>(8).fill(0), ...options])
/** RFC 4191 §2.3, for 2001:db8:ffff::/48. */
const routeOption = (preference: number, seconds = 200): number[] => [
  ...[24, 2, 48, preference, 0, 0, 0, seconds, 0x20, 1, 0xd, 0xb8, 0xff, 0xff, 0, 0],
]

function arp(router: number, operation: number): void {
  const bytes = new Uint8Array(ARP_SIZE)
  emitArp(bytes, 0, operation, 0x0200, router, 0xc0000200 | router, 0x0200, 2, 0xc0000202 | 0)
  f.bring(ETHERTYPE_ARP, bytes)
}

/** Routers that are alive answer solicitations. @returns the routers that datagrams were sent to */
function serve(): number[] {
  const frames = f.frames()
  const used = frames.flatMap(({ to, type, payload }) => {
    if (type === ETHERTYPE_ARP && alive.has(payload[27]!)) arp(payload[27]!, ARP_REPLY)
    const asked = type === ETHERTYPE_IPV6 && payload[6] === 58 && payload[40] === 135 ? payload[63]! : 0
    if (alive.has(asked))
      icmp6(
        asked,
        136,
        [...payload.slice(8, 24)],
        [asked === resigned ? 0x60 : 0xe0, 0, 0, 0, ...linkLocal(asked), 2, 1, 2, 0, 0, 0, 0, asked],
      )
    const isDatagram = type !== ETHERTYPE_ARP && payload[type === ETHERTYPE_IPV4 ? 9 : 6] === 17
    return isDatagram ? [Number.parseInt(to.slice(-2), 16)] : []
  })
  return frames.length === 0 ? used : [...used, ...serve()]
}

/** Sends two datagrams a second. @returns the router of each that left */
function traffic(remote: string, seconds: number): number[] {
  return Array.from({ length: 2 * seconds }).flatMap(() => {
    f.send(udp, pattern(16), { remote })
    const used = serve()
    f.test.advance(milliseconds(500))
    return [...used, ...serve()]
  })
}
const routerFor = (remote: string): number | undefined => traffic(remote, 1).at(-1)

function twoDefaultRoutes(): void {
  for (const gateway of ['192.0.2.11', '192.0.2.12']) addRoute(f.ip, { prefix: 'default', gateway })
}

describe('ether: routers that die', () => {
  it.each([
    ['RFC 1122 §3.3.1.4', FAR4, twoDefaultRoutes, () => arp(11, ARP_REQUEST)],
    [
      'RFC 4861 §7.3.3',
      FAR6,
      () => [11, 12].map(router => advertise(router, MEDIUM)),
      () => advertise(11, MEDIUM),
    ],
  ])('%s: the second router takes over within 5 s, until the first is back', (_rfc, far, setUp, speak) => {
    setUp()
    expect(new Set(traffic(far, 3))).toEqual(new Set([11]))
    alive.delete(11)
    traffic(far, 5)
    expect(routerFor(far)).toBe(12)
    // A router that is heard but does not hear stays dead.
    speak()
    expect(new Set(traffic(far, 10))).toEqual(new Set([12]))
    alive.add(11)
    speak()
    expect(routerFor(far)).toBe(11)
  })

  it.each([
    [FAR4, () => addRoute(f.ip, { prefix: 'default', gateway: '192.0.2.11' })],
    [FAR6, () => advertise(11, MEDIUM)],
  ])('the only router towards %s is logged once when it dies, and when it is back', (far, setUp) => {
    setUp()
    traffic('192.0.2.99', 5)
    traffic(far, 3)
    alive.delete(11)
    traffic(far, 70)
    alive.add(11)
    expect(traffic(far, 3).at(-1)).toBe(11)
    const names = f.test.events.map(({ name }) => name).filter(name => name.startsWith('ether.router-'))
    expect(names).toEqual(['ether.router-dead', 'ether.router-back'])
  })

  it('a dead router is probed as soon as the carrier is back', () => {
    twoDefaultRoutes()
    alive.delete(11)
    traffic(FAR4, 10)
    alive.add(11)
    expect(routerFor(FAR4)).toBe(12)
    f.eth.change({ up: false })
    f.eth.change({ up: true })
    expect(traffic(FAR4, 3).at(-1)).toBe(11)
  })

  it('packets that waited for a dead router leave by the other one; a silent return is noticed', () => {
    twoDefaultRoutes()
    alive.delete(11)
    expect(traffic(FAR4, 5)).toEqual(new Array(10).fill(12))
    alive.add(11)
    expect(traffic(FAR4, 60).at(-1)).toBe(11)
  })

  it('RFC 6724 rule 5.5: new packets come from the prefix of the router that they leave by', () => {
    for (const router of [11, 12]) {
      const lifetimes = [0, 0, 7, 8, 0, 0, 7, 8, 0, 0, 0, 0]
      advertise(
        router,
        MEDIUM,
        3,
        4,
        64,
        0xc0,
        ...lifetimes,
        0x20,
        1,
        0xd,
        0xb8,
        0,
        router,
        ...new Uint8Array(10),
      )
    }
    const source = (): string => formatAddress(sourceFor(f.ip, parseAddress(FAR6)!)!)
    expect(source()).toBe('2001:db8:b::ff:fe00:2')
    alive.delete(11)
    traffic(FAR6, 10)
    expect(source()).toBe('2001:db8:c::ff:fe00:2')
  })

  it('RFC 4861 §6.3.6: dead routers take turns', () => {
    twoDefaultRoutes()
    alive.clear()
    expect(traffic(FAR4, 10)).toEqual([])
    alive.add(12)
    expect(traffic(FAR4, 7).at(-1)).toBe(12)
  })

  it('a configured route does not give way to a shorter prefix', () => {
    addRoute(f.ip, { prefix: '198.51.100.0/24', gateway: '192.0.2.11' })
    addRoute(f.ip, { prefix: 'default', gateway: '192.0.2.12' })
    alive.delete(11)
    expect(traffic(FAR4, 10)).toEqual([])
  })

  it('RFC 4861 §7.2.5: a router that has become a host loses its routes', () => {
    advertise(11, HIGH)
    expect(routerFor(FAR6)).toBe(11)
    resigned = 11
    advertise(12, LOW)
    expect(traffic(FAR6, 4).at(-1)).toBe(12)
  })
})

describe('ether: preferences of routers', () => {
  it.each([
    [LOW, HIGH, 12],
    [LOW, RESERVED, 12],
    [MEDIUM, RESERVED, 11],
    [HIGH, MEDIUM, 11],
  ])('RFC 4191 §2.2: with the bits %i and %i, router %i is used', (first, second, used) => {
    advertise(11, MEDIUM)
    advertise(12, second)
    advertise(11, first)
    expect(routerFor(FAR6)).toBe(used)
  })

  it('RFC 4191 §3.2: a more specific route wins while it lasts and its router answers', () => {
    advertise(11, HIGH)
    const after = (option: number[]): number | undefined => {
      advertise(12, LOW, ...option)
      return routerFor(FAR6)
    }
    expect(
      [routeOption(RESERVED), routeOption(LOW), routeOption(LOW, 0), routeOption(HIGH)].map(after),
    ).toEqual([11, 12, 11, 12])
    alive.delete(12)
    expect(traffic(FAR6, 6).at(-1)).toBe(11)
  })
})
