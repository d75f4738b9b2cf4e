import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { IpFixture } from '../../../../../test/support/inet/ip-fixture.ts'
import {
  fragmentHeader,
  icmpMessage,
  ipv4Packet,
  ipv6Packet,
  pattern,
  SOURCE4,
  SOURCE6,
} from '../../../../../test/support/inet/packets.ts'
import type { TestLink } from '../../../../../test/support/inet/test-link.ts'
import { parseAddress } from '../../../base/address/address.ts'
import { seconds } from '../../../base/time.ts'
import { addRoute, describeRoutes, pathMtu, removeRoute, setForwarding } from '../control.ts'
import { Multipath } from './multipath.ts'

const FAR4 = [192, 0, 2, 7]
const FAR6 = [0x20, 1, 0xd, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7]
const PORTS = Array.from({ length: 64 }, (_, i) => i)
const OWN_TRANSPORT = 200
let fixture: IpFixture
let links: TestLink[]

beforeEach(() => {
  fixture = new IpFixture()
  fixture.ip.multipath = new Multipath(1, fixture.ip.addresses, new Set([OWN_TRANSPORT]))
  setForwarding(fixture.ip, true)
  links = [0, 1, 2, 3, 4].map(i => {
    const link = fixture.addLink(`up${i}`, [`10.1.${i}.1/24`, `fd01:${i}::1/64`], { mtu: 1500 - i })
    addRoute(fixture.ip, { prefix: 'default', interface: `up${i}`, metric: i === 4 ? 2 : 1 })
    return link
  })
})
afterEach(() => fixture.finish())

const segment = (port: number, size = 16): Uint8Array => Uint8Array.of(0x80, port, 0, 80, ...pattern(size))

/** @returns the one link on which packets have left */
function linkTaken(): number {
  const used = links.flatMap((link, i) => (link.take().length > 0 ? i : []))
  expect(used).toHaveLength(1)
  return used[0]!
}

function forwarded(family: number, port: number, protocol = 17): number {
  fixture.link.bring(
    family === 4
      ? ipv4Packet(segment(port), { protocol, destination: FAR4 })
      : ipv6Packet(segment(port), { nextHeader: protocol, destination: FAR6 }),
  )
  return linkTaken()
}

describe.each([
  [4, '192.0.2.7'],
  [6, '2001:db8::7'],
])('ip/multipath, IPv%i', (family, far) => {
  const paths = (protocol?: number): number[] => PORTS.map(port => forwarded(family, port, protocol))

  it.each([6, 17, OWN_TRANSPORT])('flows of protocol %i share the best routes, and keep theirs', protocol => {
    const first = paths(protocol)
    expect(new Set(first)).toEqual(new Set([0, 1, 2, 3]))
    expect(paths(protocol)).toEqual(first)
  })

  it('does not take the bytes of an unknown protocol for ports', () => {
    expect(new Set(paths(253)).size).toBe(1)
  })

  it('moves only the flows of a route that goes, and moves them back', () => {
    const before = paths()
    const route = { prefix: 'default', interface: 'up1', metric: 1 }
    removeRoute(fixture.ip, route)
    expect(paths().map((link, i) => link !== before[i])).toEqual(before.map(link => link === 1))
    addRoute(fixture.ip, route)
    expect(paths()).toEqual(before)
  })

  it('chooses independently of a router with another salt', () => {
    const ports = PORTS.filter(port => forwarded(family, port) === 0)
    fixture.ip.multipath = new Multipath(2, fixture.ip.addresses)
    fixture.ip.destinations.invalidate()
    expect(new Set(ports.map(port => forwarded(family, port))).size).toBeGreaterThan(2)
  })

  it('keeps the fragments of a datagram together', () => {
    for (const port of PORTS) {
      for (const [offset, more] of [
        [0, true],
        [16, false],
      ] as const) {
        const part = segment(port + offset, 12)
        const headers = [fragmentHeader(offset, more)]
        fixture.link.bring(
          family === 4
            ? ipv4Packet(part, { protocol: 17, destination: FAR4, offset, more })
            : ipv6Packet(part, { nextHeader: 17, destination: FAR6, headers }),
        )
      }
      linkTaken()
    }
  })

  it('spreads its own flows, each with all its fragments', () => {
    const upper = fixture.upper(17)
    const taken = PORTS.map(port => {
      fixture.send(upper, segment(port, 3000), { remote: far, protocol: 17 })
      return linkTaken()
    })
    expect(new Set(taken)).toEqual(new Set([0, 1, 2, 3]))
  })

  const [OWN, PEER] =
    family === 4
      ? [(i: number) => [10, 1, i, 1], SOURCE4]
      : [(i: number) => [0xfd, 1, 0, i, ...Array(11).fill(0), 1], SOURCE6]
  const FAR = family === 4 ? FAR4 : FAR6
  const ICMP = family === 4 ? 1 : 58
  const packet = (
    source: readonly number[],
    destination: readonly number[],
    data: Uint8Array,
    protocol: number,
    hopLimit = 64,
  ) =>
    family === 4
      ? ipv4Packet(data, { source, destination, protocol, hopLimit })
      : ipv6Packet(data, { source, destination, nextHeader: protocol, hopLimit })
  const answer = (port: number): Uint8Array => Uint8Array.of(0, 80, 0x80, port, ...pattern(16))

  it('RFC 7690: forwards an ICMP error on the path of the flow that it is about', () => {
    const taken = PORTS.map(port => {
      const error = Uint8Array.of(
        family === 4 ? 3 : 2,
        ...Array(7).fill(0),
        ...packet(FAR, PEER, answer(port), 6),
      )
      fixture.link.bring(packet([...PEER.slice(0, -1), 9], FAR, error, ICMP))
      return linkTaken()
    })
    expect(taken).toEqual(paths(6))
  })

  it('sends its own errors on the path of that flow, from the address of that path', () => {
    const expected = paths(6)
    for (const port of PORTS.slice(0, 16)) {
      fixture.test.advance(seconds(1))
      links[4]!.bring(packet(FAR, PEER, answer(port), 6, 1))
      const [error] = links[expected[port]!]!.take()
      expect([...(family === 4 ? error!.subarray(12, 16) : error!.subarray(8, 24))]).toEqual(
        OWN(expected[port]!),
      )
    }
  })

  it('answers a ping by the link of the address that was asked', () => {
    for (const i of [0, 1, 2, 3]) {
      links[4]!.bring(
        packet(
          FAR,
          OWN(i),
          icmpMessage(family as 4 | 6, family === 4 ? 8 : 128, 0, pattern(8), FAR, OWN(i)),
          ICMP,
        ),
      )
      expect(linkTaken()).toBe(i)
    }
  })

  it('shows all routes to an address, and has the lowest of their MTUs', () => {
    expect(describeRoutes(fixture.ip, far).map(route => route['interface'])).toEqual([
      'up0',
      'up1',
      'up2',
      'up3',
    ])
    expect(pathMtu(fixture.ip, family, ...parseAddress(far)!.words)).toBe(1497)
  })
})

it("ip/multipath takes the source from the subnet of the path's gateway", () => {
  const link = fixture.addLink('two', ['10.2.1.1/24', '10.2.2.1/24'])
  for (const i of [1, 2]) addRoute(fixture.ip, { prefix: '192.0.2.0/24', gateway: `10.2.${i}.2` })
  const upper = fixture.upper(17)
  for (const port of PORTS) fixture.send(upper, segment(port), { remote: '192.0.2.7', protocol: 17 })
  expect(new Set(link.take().map(bytes => bytes[14]))).toEqual(new Set([1, 2]))
})

it('ip/multipath leaves out a dead gateway', () => {
  const { ip } = fixture
  for (const i of [0, 1, 2]) addRoute(ip, { prefix: '192.0.2.0/24', gateway: `10.1.${i}.2` })
  const dead = ip.routes.all.find(route => route.nextHop !== 0 && route.interface.name === 'up1')!
  ip.routes.markDead(dead.interface, dead.nextHop)
  expect(new Set(PORTS.map(port => forwarded(4, port)))).toEqual(new Set([0, 2]))
})
