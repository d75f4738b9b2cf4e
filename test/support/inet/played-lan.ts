/** A node on a cable that can be moved between LANs. The test plays their DHCP servers and routers, in virtual time. */
import { addressBytes, formatAddress, parseAddress } from '../../../src/stack/base/address/address.ts'
import {
  DHCP_ACK,
  DHCP_DISCOVER,
  DHCP_NAK,
  DHCP_OFFER,
  DHCP_REQUEST,
  readDhcpOptions,
} from '../../../src/stack/base/dhcp.ts'
import { after, milliseconds } from '../../../src/stack/base/time.ts'
import { Timer } from '../../../src/stack/base/timers.ts'
import { ETHERTYPE_ARP, ETHERTYPE_IPV4, ETHERTYPE_IPV6 } from '../../../src/stack/base/wire.ts'
import { flat } from '../../../src/stack/checks/testing/messages.ts'
import { describeRoutes, interfaceAddresses, pathMtu, sourceFor } from '../../../src/stack/inet/ip/control.ts'
import { freemsg } from '../../../src/stack/streams/mblk/alloc.ts'
import { EtherFixture } from './ether-fixture.ts'
import { icmpMessage, ipv4Packet, ipv6Packet, pattern, udpDatagram } from './packets.ts'

/** The server and IPv4 router are 10.0.`subnet`.1. */
export interface PlayedServer {
  subnet: number
  host: number
  length: 24 | 25
  hasRouter: boolean
  /** Sent only to a client that asks for it; 0 for none. */
  mtu?: number
  /** What it does with a request for a wrong address; `refuses-all` refuses the right one too. */
  manner: 'refuses' | 'silent' | 'refuses-all'
  /** Whether it renews without a mask and other options. */
  isTerse: boolean
}

/** 2001:db8:`id`::/64. Lifetimes are in seconds, and {@link LIFETIME} by default. */
export interface PlayedPrefix {
  id: number
  onLink?: boolean
  autonomous?: boolean
  valid?: number
  preferred?: number
}

/** fe80::`id`. */
export interface PlayedRouter {
  id: number
  prefixes: PlayedPrefix[]
  lifetime?: number
  preference?: -1 | 0 | 1
  /** Numbers of a name server with a search domain, and of a route. */
  names?: number | undefined
  route?: number | undefined
}

export interface PlayedLan {
  /** Part of the MAC addresses of its hosts. */
  id: number
  routers: PlayedRouter[]
  server?: PlayedServer | undefined
  /** A second server, which refuses every request first. */
  hasRival?: boolean
  /** Whether another host has {@link STATIC4} and {@link STATIC6}. */
  hasSquatter?: boolean
  mtu?: number
  hopLimit?: number
}

export const LIFETIME = 900
export const STATIC4 = '192.0.2.2'
export const STATIC6 = 'fd00:5::2'
const FAR = { 4: '198.51.100.1', 6: '2001:db8:ffff::1' }
const ADVERTISE_MS = 300_000
const DELAY_MS = 5

const bytesOf = (address: string): number[] => [...addressBytes(address)]
const word = (value: number): number[] => [24, 16, 8, 0].map(shift => (value >>> shift) & 255)
const hex = (bytes: Iterable<number>): string => Buffer.from([...bytes]).toString('hex')

export class PluggedNode extends EtherFixture {
  /** Null while the cable is out. */
  lan: PlayedLan | null
  /** The times in seconds at which each kind of message was sent, such as `discover` or `probe c0000202`. */
  readonly sent = new Map<string, number[]>()
  private readonly udp = this.upper(17)
  private lastDatagram: Uint8Array | null = null

  constructor(lan: PlayedLan, seed = 1) {
    super([`${STATIC4}/24`, `${STATIC6}/64`], { dhcp: true, slaac: true }, seed)
    this.lan = lan
    for (const frame of this.eth.take()) this.heard(frame)
    this.eth.onPacket = mp => {
      this.heard(flat(mp))
      freemsg(mp)
    }
    const again = (): void => {
      this.advertise()
      this.later(ADVERTISE_MS, again)
    }
    this.later(ADVERTISE_MS, again)
  }

  pass(seconds: number): void {
    this.test.advance(milliseconds(Math.round(1_000 * seconds)))
  }

  /** Pulls the cable, and plugs it into a LAN after some seconds. */
  plug(lan: PlayedLan, seconds = 1): void {
    this.lan = null
    this.eth.change({ up: false })
    this.pass(seconds)
    this.lan = lan
    this.eth.change({ up: true })
  }

  /** All routers of the LAN advertise. */
  advertise(): void {
    const { lan } = this
    for (const router of lan?.routers ?? []) this.icmp6(router.id, 134, advertisementOf(lan!, router))
  }

  /** What a user sees of one family. It takes a second, in which a datagram is sent to a distant host. */
  view(family: 4 | 6) {
    const isOurs = (text: unknown): boolean => `${text}`.includes(':') === (family === 6)
    const far = parseAddress(FAR[family])!
    this.lastDatagram = null
    this.send(this.udp, pattern(16), { remote: FAR[family] })
    this.pass(1)
    this.receive(this.udp)
    const frame = this.lastDatagram as Uint8Array | null
    const source = sourceFor(this.ip, far)
    const { servers, search } = this.ether.nameServers()
    return {
      addresses: interfaceAddresses(this.ip).at(-1)!.addresses.filter(isOurs).sort(),
      routes: describeRoutes(this.ip)
        .filter(route => route['interface'] === 'eth0' && isOurs(route['prefix']))
        .map(route => Object.values(route).join(' '))
        .sort(),
      servers: servers.filter(isOurs).sort(),
      search: family === 6 ? search.toSorted() : [],
      source: source && formatAddress(source),
      mtu: pathMtu(this.ip, family, ...far.words),
      nextHop: frame && hex(frame.subarray(0, 6)),
      hopLimit: frame?.[family === 4 ? 22 : 21],
    }
  }

  private later(ms: number, act: () => void): void {
    const { clock, timers } = this.test.runtime
    timers.arm(new Timer(act), after(clock.now(), milliseconds(ms)))
  }

  /** Frames come from another MAC address than the one that their content names, as behind some bridges. */
  private reply(type: number, payload: Iterable<number>, isToAll: boolean): void {
    const { lan } = this
    const to = isToAll ? [255, 255, 255, 255, 255, 255] : [2, 0, 0, 0, 0, 2]
    const frame = Uint8Array.from([...to, 2, 0, 0, 0, 0, 99, type >> 8, type & 255, ...payload])
    this.later(DELAY_MS, () => this.lan === lan && this.eth.bring(frame))
  }

  private icmp6(from: number, type: number, body: number[], to = bytesOf('ff02::1')): void {
    const source = bytesOf(`fe80::${from.toString(16)}`)
    const message = icmpMessage(6, type, 0, Uint8Array.from(body), source, to)
    const packet = ipv6Packet(message, { source, destination: to, nextHeader: 58, hopLimit: 255 })
    this.reply(ETHERTYPE_IPV6, packet, false)
  }

  private note(kind: string): void {
    this.sent.set(kind, [...(this.sent.get(kind) ?? []), this.test.clock.now() / 1e6])
  }

  private heard(frame: Uint8Array): void {
    const type = (frame[12]! << 8) | frame[13]!
    const packet = frame.subarray(14)
    if (type === ETHERTYPE_ARP) this.heardArp(packet)
    else if (type === ETHERTYPE_IPV6 && packet[6] === 58) this.heardNdp(packet)
    else if (type === ETHERTYPE_IPV6 ? packet[6] === 0 : packet[9] === 2) this.note('report')
    else if (type === ETHERTYPE_IPV4 && packet[21] === 68) this.heardDhcp(packet.subarray(28))
    else this.lastDatagram = frame
  }

  private heardArp(arp: Uint8Array): void {
    const { lan } = this
    const [sender, target] = [arp.subarray(14, 18), arp.subarray(24, 28)]
    const isProbe = hex(sender) === '00000000'
    if (isProbe || hex(sender) === hex(target)) this.note(`${isProbe ? 'probe' : 'announce'} ${hex(target)}`)
    if (lan === null || arp[7] !== 1) return
    const isThere =
      target.join('.') === STATIC4 ? lan.hasSquatter : target.join('.') === `10.0.${lan.server?.subnet}.1`
    if (isThere)
      this.reply(
        ETHERTYPE_ARP,
        [0, 1, 8, 0, 6, 4, 0, 2, ...macOf(lan, 1), ...target, ...arp.subarray(8, 18)],
        false,
      )
  }

  private heardNdp(packet: Uint8Array): void {
    const { lan } = this
    const [type, source, target] = [packet[40], [...packet.subarray(8, 24)], [...packet.subarray(48, 64)]]
    const isProbe = type === 135 && source.every(byte => byte === 0)
    if (isProbe || type === 136) this.note(`${isProbe ? 'probe' : 'announce'} ${hex(target)}`)
    if (type === 133) {
      this.note('solicit')
      this.advertise()
    }
    if (lan === null || type !== 135) return
    const id = target[15]!
    const body = (flags: number): number[] => [flags, 0, 0, 0, ...target, 2, 1, ...macOf(lan, id)]
    if (isProbe && lan.hasSquatter && hex(target) === hex(bytesOf(STATIC6))) this.icmp6(99, 136, body(0x20))
    if (!isProbe && lan.routers.some(router => router.id === id)) this.icmp6(id, 136, body(0xe0), source)
  }

  private heardDhcp(message: Uint8Array): void {
    const options = readDhcpOptions(message, 0, message.length)!
    const type = options.get(53)![0]
    // The first request for an offer is an answer. All else is sent by a timer.
    this.note('dhcp')
    if (!options.has(54)) this.note('dhcp by timer')
    if (type === DHCP_DISCOVER) this.note('discover')
    const { server, hasRival } = this.lan ?? {}
    const answer = (kind: number, from: number[], address = [0, 0, 0, 0], more: number[] = []): void => {
      const head = [2, ...message.subarray(1, 16), ...address, ...message.subarray(20, 240)]
      const all = [255, 255, 255, 255]
      const reply = Uint8Array.from([...head, 53, 1, kind, 54, 4, ...from, ...more, 255])
      const datagram = udpDatagram(reply, from, all, [67, 68])
      this.reply(ETHERTYPE_IPV4, ipv4Packet(datagram, { source: from, destination: all, protocol: 17 }), true)
    }
    if (hasRival && type === DHCP_REQUEST) answer(DHCP_NAK, [10, 9, 9, 9])
    if (server === undefined) return
    const own = [10, 0, server.subnet, 1]
    const address = [10, 0, server.subnet, server.host]
    const time = [51, 4, ...word(LIFETIME)]
    const mask = [1, 4, ...word(-1 << (32 - server.length))]
    const mtu = server.mtu && options.get(55)?.includes(26) ? [26, 2, ...word(server.mtu).slice(2)] : []
    const lease = [...time, ...mask, ...mtu, 6, 4, ...own, ...(server.hasRouter ? [3, 4, ...own] : [])]
    if (type === DHCP_DISCOVER) answer(DHCP_OFFER, own, address, lease)
    if (type !== DHCP_REQUEST || hex(options.get(54) ?? own) !== hex(own)) return
    const isRight = hex(options.get(50) ?? message.subarray(12, 16)) === hex(address)
    if (isRight && server.manner !== 'refuses-all')
      answer(DHCP_ACK, own, address, server.isTerse && !options.has(50) ? time : lease)
    else if (server.manner !== 'silent') answer(DHCP_NAK, own)
  }
}

const macOf = (lan: PlayedLan, host: number): number[] => [2, 0, 0, 1, lan.id, host]

/** The message after its checksum: RFC 4861 §4.2, with the options of RFC 4191 and RFC 8106. */
function advertisementOf(lan: PlayedLan, router: PlayedRouter): number[] {
  const { lifetime = LIFETIME, preference = 0, names, route } = router
  const life = word(LIFETIME)
  const prefix = ({
    id,
    onLink = true,
    autonomous = true,
    valid = LIFETIME,
    preferred = valid,
  }: PlayedPrefix): number[] => [
    ...[
      3,
      4,
      64,
      (onLink ? 0x80 : 0) | (autonomous ? 0x40 : 0),
      ...word(valid),
      ...word(preferred),
      ...word(0),
    ],
    ...bytesOf(`2001:db8:${id}::`),
  ]
  return [
    ...[lan.hopLimit ?? 0, (preference & 3) << 3, lifetime >> 8, lifetime & 255, ...word(0), ...word(0)],
    ...[1, 1, ...macOf(lan, router.id)],
    ...(lan.mtu ? [5, 1, 0, 0, ...word(lan.mtu)] : []),
    ...router.prefixes.flatMap(prefix),
    ...(route === undefined ? [] : [24, 3, 48, 0, ...life, ...bytesOf(`fd01:0:${route}::`)]),
    ...(names === undefined ? [] : [25, 3, 0, 0, ...life, ...bytesOf(`fd02::${names}`)]),
    ...(names === undefined ? [] : [31, 2, 0, 0, ...life, 5, ...Buffer.from(`n${1_000 + names}`), 0, 0]),
  ]
}
