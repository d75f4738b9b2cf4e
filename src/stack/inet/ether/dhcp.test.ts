import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { BROADCAST_MAC, EtherFixture } from '../../../../test/support/inet/ether-fixture.ts'
import { ipv4Packet, udpDatagram } from '../../../../test/support/inet/packets.ts'
import { TestLink } from '../../../../test/support/inet/test-link.ts'
import { DHCP_ACK, DHCP_DECLINE, DHCP_DISCOVER, DHCP_NAK, DHCP_OFFER, DHCP_REQUEST } from '../../base/dhcp.ts'
import { seconds } from '../../base/time.ts'
import { ARP_REPLY, ETHERTYPE_ARP, ETHERTYPE_IPV4 } from '../../base/wire.ts'
import { LINK_FRAMES } from '../../streams/link-info.ts'
import { filterModule, type LinkFilter } from '../filter/module.ts'
import { describeIp, pathMtu } from '../ip/control.ts'
import { ARP_SIZE, emitArp } from '../wire/arp.ts'
import { makeEtherModule } from './module.ts'

const SERVER = [192, 0, 2, 1]
const ADDRESS = [192, 0, 2, 50]
const EVERYBODY = [255, 255, 255, 255]
/** Of the IPv4 and the UDP header. */
const HEADERS = 28
const OPTIONS = 240

let f: EtherFixture

beforeEach(() => {
  f = new EtherFixture([], { dhcp: true, hostName: 'n1' })
})
afterEach(() => f.finish())

/** The last DHCP message that was sent, and its type. */
function asked(): { type: number; message: Uint8Array; to: string } {
  const frames = f.frames().filter(({ type, payload }) => type === ETHERTYPE_IPV4 && payload[9] === 17)
  const { payload, to } = frames.at(-1)!
  const message = payload.slice(HEADERS)
  return { type: message[OPTIONS + 2]!, message, to }
}

/** A server's answer to a message, by broadcast or to the address that it gives. */
function answer(
  message: Uint8Array,
  type: number,
  destination: readonly number[],
  more: number[] = [],
  network = [1, 4, 255, 255, 255, 0, 3, 4, ...SERVER],
  address = ADDRESS,
): void {
  const reply = Uint8Array.from([...message, ...more])
  reply[0] = 2
  reply.set(address, 16)
  const lease = [51, 4, 0, 0, 14, 16, 54, 4, ...SERVER]
  reply.set([53, 1, type, ...network, ...lease, ...more, 255], OPTIONS)
  const datagram = udpDatagram(reply, SERVER, destination, [67, 68])
  const packet = ipv4Packet(datagram, { source: SERVER, destination, protocol: 17 })
  f.bring(ETHERTYPE_IPV4, packet, destination === EVERYBODY ? { to: BROADCAST_MAC } : {})
}

const ipOf = () =>
  describeIp(f.ip) as {
    interfaces: { name: string; addresses: string[] }[]
    routes: { prefix: string; gateway?: string; interface: string }[]
  }
const addresses = (): string[] => ipOf().interfaces.find(({ name }) => name === 'eth0')!.addresses
const hasDefaultRoute = (): boolean => ipOf().routes.some(({ prefix }) => prefix === '0.0.0.0/0')

function bind(more: number[] = []): void {
  const discover = asked()
  expect([discover.type, discover.to]).toEqual([DHCP_DISCOVER, BROADCAST_MAC])
  answer(discover.message, DHCP_OFFER, EVERYBODY)
  const request = asked()
  expect(request.type).toBe(DHCP_REQUEST)
  // To an address that the host does not have yet.
  answer(request.message, DHCP_ACK, ADDRESS, more)
}

/** The request that follows a loss of the carrier. */
function askedAgain(): Uint8Array {
  f.test.advance(seconds(20))
  f.eth.change({ up: false })
  f.eth.change({ up: true })
  return asked().message
}

describe('ether/dhcp', () => {
  it('a lease becomes an address, its subnet and a default route', () => {
    bind()
    expect(addresses()).toContain('192.0.2.50/24')
    expect(ipOf().routes).toContainEqual(
      expect.objectContaining({ prefix: '0.0.0.0/0', gateway: '192.0.2.1' }),
    )
  })

  it('a lease and its router may be in 240.0.0.0/4', () => {
    const network = [1, 4, 255, 255, 255, 0, 3, 4, 240, 0, 0, 1]
    for (const type of [DHCP_OFFER, DHCP_ACK])
      answer(asked().message, type, EVERYBODY, [], network, [240, 0, 0, 50])
    expect(addresses()).toContain('240.0.0.50/24')
    expect(hasDefaultRoute()).toBe(true)
  })

  it('RFC 2132 §9.10: asks for answers that fill a frame', () => {
    expect(Buffer.from(asked().message).includes(Buffer.of(57, 2, 1_472 >> 8, 1_472 & 255), OPTIONS)).toBe(
      true,
    )
  })

  it.each([
    [100, 101],
    [600, 512],
  ])(
    'RFC 3442: of %i routes and a default route behind them, it takes %i, always with that one',
    (count, taken) => {
      const routes = Array.from({ length: count }, (_, i) => [121, 8, 24, 10, i >> 8, i & 255, ...SERVER])
      bind([...routes.flat(), 121, 5, 0, ...SERVER])
      expect([
        ipOf().routes.filter(({ gateway }) => gateway !== undefined).length,
        hasDefaultRoute(),
      ]).toEqual([taken, true])
    },
  )

  it('RFC 2131 §3.1.5: an address that another host has is declined, and everything of it goes', () => {
    bind()
    f.test.advance(seconds(1))
    const arp = new Uint8Array(ARP_SIZE)
    emitArp(arp, 0, ARP_REPLY, 0x0200, 9, 0xc0000232 | 0, 0, 0, 0)
    f.bring(ETHERTYPE_ARP, arp)
    expect(asked().type).toBe(DHCP_DECLINE)
    expect([addresses().some(text => text.includes('.')), hasDefaultRoute()]).toEqual([false, false])
    f.test.advance(seconds(10))
    expect(asked().type).toBe(DHCP_DISCOVER)
  })

  it.each([
    ['no mask and no router changes nothing', [], '192.0.2.50/24', true],
    ['another mask and no router changes both', [1, 4, 255, 255, 0, 0], '192.0.2.50/16', false],
  ])('a later grant with %s', (_what, network, address, isRouted) => {
    bind()
    answer(askedAgain(), DHCP_ACK, ADDRESS, [], network)
    expect([addresses().filter(text => text.includes('.')), hasDefaultRoute()]).toEqual([[address], isRouted])
    expect(f.test.events.map(({ name }) => name)).not.toContain('ether.address-gone')
  })

  it('RFC 2132 §5.1: a lease lowers the MTU of IPv4 within bounds, until it names another', () => {
    bind([26, 2, 1_400 >> 8, 1_400 & 255])
    const mtu = (): number => pathMtu(f.ip, 4, 0, 0, 0xffff, 0xc0000201 | 0)
    const after = (...option: number[]): number => {
      answer(askedAgain(), DHCP_ACK, ADDRESS, option)
      return mtu()
    }
    answer(askedAgain(), DHCP_ACK, ADDRESS, [], [])
    expect([mtu(), f.ether.link!.mtu6]).toEqual([1_400, 1_500])
    expect([
      after(),
      after(26, 2, 2, 64),
      after(26, 2, 2, 63),
      after(26, 2, 35, 40),
      after(26, 1, 5),
    ]).toEqual([1_500, 576, 1_500, 1_500, 1_500])
  })

  it('logs what a later grant changes, and once that a lease is not confirmed', () => {
    bind([6, 4, ...SERVER])
    answer(askedAgain(), DHCP_ACK, ADDRESS, [6, 4, ...SERVER])
    answer(askedAgain(), DHCP_ACK, ADDRESS, [], [1, 4, 255, 255, 255, 0, 3, 4, 192, 0, 2, 9])
    askedAgain()
    f.test.advance(seconds(200))
    expect(
      f.test.events.filter(({ name }) => name.startsWith('ether.dhcp-')).map(({ text }) => text),
    ).toEqual([
      'eth0: the lease has changed: router 192.0.2.9 (was 192.0.2.1), name servers none (was 192.0.2.1)',
      'eth0: no DHCP server confirms the lease of 192.0.2.50; it stays in use, but this may be another network',
    ])
  })

  it('a refusal is logged with its server, and sends nothing', () => {
    answer(asked().message, DHCP_OFFER, EVERYBODY)
    answer(asked().message, DHCP_NAK, EVERYBODY)
    expect(f.counted('dhcp-out')).toBe(2)
    expect(f.test.events.at(-1)).toMatchObject({
      name: 'ether.dhcp-refused',
      text: expect.stringContaining('192.0.2.1 refuses the address 192.0.2.50'),
    })
  })

  it('a module below gets no frame before it knows that the link carries frames', () => {
    const { stream } = new TestLink(f.test.runtime, { capabilities: LINK_FRAMES })
    stream.push(filterModule, { rules: 'table inet f { chain o { type filter hook output priority 0; }; }' })
    stream.push(makeEtherModule(f.ip), { dhcp: true })
    f.control.link(stream, { name: 'eth1' })
    f.test.settle()
    const { counters } = (stream.find('filter').state as LinkFilter).filter
    expect([counters.malformed, counters.accepted > 0]).toEqual([0, true])
  })

  it('the module taken off takes its routes with it', () => {
    bind()
    f.eth.stream.remove(f.eth.stream.find('ether'))
    expect([addresses(), hasDefaultRoute()]).toEqual([[], false])
  })
})
