/**
 * Applies a DHCP lease (`dhcp-client.ts`) to IP, and sends and receives the DHCP packets. These bypass the UDP module,
 * which a host without an address cannot use.
 */
import { formatAddress, formatV4Word, fromV4Word, LIMITED_BROADCAST } from '../../base/address/address.ts'
import { MAC_BROADCAST } from '../../base/address/mac.ts'
import { putU16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import { DHCP_CLIENT_PORT, DHCP_SERVER_PORT } from '../../base/dhcp.ts'
import { StackError } from '../../base/errors.ts'
import {
  ETHERTYPE_IPV4,
  IPPROTO_UDP,
  IPV4_DF,
  IPV4_HEADER_SIZE,
  UDP_CSUM_OFFSET,
  UDP_HEADER_SIZE,
} from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_CSUM_VALID } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { pullupmsg } from '../../streams/mblk/pullup.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { addAddress, removeAddress } from '../ip/control.ts'
import { nextHopOf } from '../ip/routing/destinations.ts'
import { ROUTES_MAX } from '../ip/routing/routes.ts'
import { type DhcpReply, type DhcpRequest, type DhcpRoute, emitDhcp, readDhcp } from '../wire/dhcp.ts'
import {
  addressSum4,
  checkIpv4,
  emitIpv4,
  ipv4Destination,
  ipv4HeaderBytes,
  ipv4Source,
  ipv4TotalLength,
} from '../wire/ipv4.ts'
import { checkUdp, emitUdp, udpChecksum, udpLength } from '../wire/udp.ts'
import { DhcpClient, type DhcpHost } from './dhcp-client.ts'
import type { Ether } from './ether.ts'
import type { AddressGiver, DhcpLeaseStore, NameServers } from './link-configurer.ts'
import { packetOutput } from './output.ts'

const HOP_LIMIT = 64
/** Room for a message with every option that we send. */
const MESSAGE_BYTES = 576
/** The same metric as for advertised routes, so that manually added routes win. */
const METRIC = 1_024
/** Maximum routes per lease, so that a server cannot fill the routing table. */
const LEASE_ROUTES_MAX = 512

export class Dhcp implements DhcpHost, AddressGiver {
  store: DhcpLeaseStore | null = null
  private readonly ether: Ether
  private readonly client: DhcpClient
  private readonly hostName: string
  private link: IpInterface | null = null
  /** The leased address as text, or null. */
  private address: string | null = null

  constructor(ether: Ether, hostName: string) {
    this.ether = ether
    this.client = new DhcpClient(this, ether.ip.runtime.identity)
    this.hostName = hostName
  }

  start(link: IpInterface): void {
    this.link = link
    const now = this.ether.ip.now()
    const kept = this.store?.read() ?? null
    if (kept === null) this.client.start(now)
    else this.client.resume(kept.lease, now + kept.leftMs * 1_000, now)
  }

  get lease(): DhcpReply | null {
    return this.address === null ? null : this.client.held
  }

  stop(): void {
    this.takeBack()
    this.forget()
  }

  forget(): void {
    this.link = null
    this.address = null
    this.client.clear()
  }

  expire(now: number): number {
    return this.client.expire(now)
  }

  schedule(at: number): void {
    this.ether.schedule(at)
  }

  lost(address: string): void {
    if (address !== this.address) return
    this.address = null
    this.takeBack()
    this.store?.write(null)
    this.client.declined(this.ether.ip.now())
  }

  nameServers(): NameServers {
    const { lease } = this
    if (lease === null) return { servers: [], search: [] }
    return { servers: lease.dns.map(formatV4Word), search: lease.search }
  }

  /** Describes the DHCP state for display. */
  describe(): Record<string, unknown> {
    const { endsAt, state } = this.client
    const { lease } = this
    if (lease === null) return { state }
    return {
      state,
      address: this.address,
      server: formatV4Word(lease.server),
      dns: this.nameServers().servers,
      ...(lease.bootUrl === undefined ? {} : { bootUrl: lease.bootUrl }),
      secondsLeft: endsAt === 0 ? null : Math.round((endsAt - this.ether.ip.now()) / 1_000_000),
    }
  }

  // ---- packets

  /** @param mp - consumed: a packet for which {@link isDhcpReply} is true */
  input(mp: Mblk): void {
    const { ether } = this
    const whole = pullupmsg(mp, -1)
    if (whole === null) {
      ether.counters['no-buffers']++
      return
    }
    const reply = this.read(whole)
    if (reply === null) return ether.drop(whole, 'dhcp-ignored')
    freemsg(whole)
    ether.counters['dhcp-in']++
    this.client.received(reply, ether.ip.now())
    if (this.lease === reply) this.store?.write(reply)
  }

  private read(mp: Mblk): DhcpReply | null {
    const { bytes, offload, rptr } = mp
    const size = messageBytes(mp)
    if (checkIpv4(bytes, rptr, size, size) !== null) return null
    const headerBytes = ipv4HeaderBytes(bytes, rptr)
    const at = rptr + headerBytes
    const total = ipv4TotalLength(bytes, rptr) - headerBytes
    if (checkUdp(bytes, at, rptr + size, total) !== null) return null
    const length = udpLength(bytes, at)
    if ((offload & (OFFLOAD_CSUM_NEEDED | OFFLOAD_CSUM_VALID)) === 0 && udpChecksum(bytes, at) !== 0) {
      const pseudo = fold(
        addressSum4(ipv4Source(bytes, rptr), ipv4Destination(bytes, rptr)) + IPPROTO_UDP + length,
      )
      if (fold(sumMessage(mp, headerBytes, length, pseudo)) !== 0xffff) return null
    }
    return readDhcp(bytes, at + UDP_HEADER_SIZE, at + length, this.ether.mac)
  }

  send(request: DhcpRequest, to: number): void {
    const { ether, hostName } = this
    const mp = ether.block(MESSAGE_BYTES)
    if (mp === null) return
    const { bytes } = mp.dblk
    bytes.fill(0, mp.rptr, mp.rptr + MESSAGE_BYTES)
    // Limit the reply to one MTU, because fragmented replies are not processed.
    const answerBytes = (this.link?.mtu ?? 0) - IPV4_HEADER_SIZE - UDP_HEADER_SIZE
    const size = UDP_HEADER_SIZE + emitDhcp(bytes, mp.rptr, request, ether.mac, hostName, answerBytes)
    const destination = to === 0 ? LIMITED_BROADCAST : to
    mp.wptr = mp.rptr + size - UDP_HEADER_SIZE
    // The link's blocks always have enough headroom.
    mp.rptr -= UDP_HEADER_SIZE
    emitUdp(bytes, mp.rptr, DHCP_CLIENT_PORT, DHCP_SERVER_PORT, size, 0)
    const pseudo = fold(addressSum4(request.client, destination) + IPPROTO_UDP + size)
    // RFC 768: 0 would mean that there is no sum.
    putU16(bytes, mp.rptr + UDP_CSUM_OFFSET, ~fold(sumMessage(mp, 0, size, pseudo)) & 0xffff || 0xffff)
    mp.rptr -= IPV4_HEADER_SIZE
    const whole = IPV4_HEADER_SIZE + size
    emitIpv4(bytes, mp.rptr, 0, whole, 0, IPV4_DF, HOP_LIMIT, IPPROTO_UDP, request.client, destination)
    ether.counters['dhcp-out']++
    if (to === 0) return ether.sendOwn(mp, MAC_BROADCAST.high, MAC_BROADCAST.low, ETHERTYPE_IPV4)
    ether.showOwn(mp, true)
    const { destinations } = ether.ip
    mp.nextHop = nextHopOf(destinations.table, destinations.find4(to))
    packetOutput(ether, mp)
  }

  // ---- what becomes of a lease

  bound({ address, leaseSeconds, prefixLength, routes, server }: DhcpReply): void {
    const { link } = this
    const { ip } = this.ether
    if (link === null) return
    const text = formatV4Word(address)
    try {
      addAddress(ip, link.name, `${text}/${prefixLength}`)
      this.address = text
      this.addRoutes(link, routes)
      const time = leaseSeconds === 0xffffffff ? 'for ever' : `for ${leaseSeconds} s`
      ip.runtime.event('info', 'ether.address', `${link.name}: ${text} from ${formatV4Word(server)}, ${time}`)
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      ip.runtime.event('warn', 'ether.not-configured', `${link.name}: ${error.message}`)
    }
    ip.destinations.invalidate()
  }

  /** Adds shorter prefixes first, so that the default route is included if not all routes fit. */
  private addRoutes(link: IpInterface, routes: readonly DhcpRoute[]): void {
    const { ip } = this.ether
    const room = Math.min(LEASE_ROUTES_MAX, ROUTES_MAX - ip.routes.all.length)
    const taken = routes.toSorted((a, b) => a.length - b.length).slice(0, room)
    for (const [i, route] of taken.entries()) {
      const prefix = { address: fromV4Word(route.destination), length: route.length }
      const gateway = route.gateway === 0 ? null : fromV4Word(route.gateway)
      ip.routes.add({ prefix, interface: link, gateway, metric: METRIC + i, origin: 'advertised' })
    }
    if (taken.length === routes.length) return
    const text = `the DHCP server gives ${routes.length} routes, and there is room for ${room}`
    ip.runtime.event('warn', 'ether.not-configured', `${link.name}: ${text}`)
  }

  unbound(why: string): void {
    const { runtime } = this.ether.ip
    runtime.event('warn', 'ether.address-gone', `${this.link?.name}: ${this.address} is gone: ${why}`)
    this.store?.write(null)
    this.takeBack()
  }

  private takeBack(): void {
    const { address, link } = this
    const { ip } = this.ether
    this.address = null
    if (link === null) return
    // The address may have been removed already.
    const isThere = ip.addresses.all.some(
      own => own.interface === link && formatAddress(own.prefix.address) === address,
    )
    if (address !== null && isThere) removeAddress(ip, link.name, address)
    ip.routes.remove(
      route => route.interface === link && route.origin === 'advertised' && route.prefix.address.family === 4,
    )
    ip.destinations.invalidate()
  }
}
