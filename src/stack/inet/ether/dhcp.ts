/**
 * Connects `dhcp-client.ts` to its link: sends and receives the DHCP packets. These bypass the UDP module,
 * which a host without an address cannot use.
 */
import { formatV4Word, LIMITED_BROADCAST } from '../../base/address/address.ts'
import { MAC_BROADCAST } from '../../base/address/mac.ts'
import { putU16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import { DHCP_CLIENT_PORT, DHCP_DISCOVER, DHCP_SERVER_PORT } from '../../base/dhcp.ts'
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
import { nextHopOf } from '../ip/routing/destinations.ts'
import { type DhcpReply, type DhcpRequest, emitDhcp, readDhcp } from '../wire/dhcp.ts'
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
import { DhcpClient, type DhcpHost, type DhcpState } from './dhcp-client.ts'
import type { Ether } from './ether.ts'
import type { AddressSource, DhcpLeaseStore } from './link-configurer.ts'
import { packetOutput } from './output.ts'

const HOP_LIMIT = 64
/** Room for a message with every option that we send. */
const MESSAGE_BYTES = 576

export class Dhcp implements DhcpHost, AddressSource {
  store: DhcpLeaseStore | null = null
  private readonly ether: Ether
  private readonly client: DhcpClient
  private readonly hostName: string
  /** The last lease that was logged as unconfirmed. */
  private unconfirmed: DhcpReply | null = null

  constructor(ether: Ether, hostName: string) {
    this.ether = ether
    this.client = new DhcpClient(this, ether.ip.runtime.identity)
    this.hostName = hostName
  }

  start(): void {
    const now = this.ether.ip.now()
    const stored = this.store?.read() ?? null
    if (stored === null) this.client.start(now)
    else this.client.resume(stored.lease, now + stored.leftMs * 1_000, now)
  }

  get state(): DhcpState {
    return this.client.state
  }

  get activeLease(): DhcpReply | null {
    return this.client.activeLease
  }

  get lease(): DhcpReply | null {
    const { activeLease } = this
    return activeLease !== null && this.ether.learned?.has(formatV4Word(activeLease.address))
      ? activeLease
      : null
  }

  linkUp(now: number): void {
    this.client.linkUp(now)
  }

  clear(): void {
    this.client.clear()
  }

  expire(now: number): number {
    return this.client.expire(now)
  }

  schedule(at: number): void {
    this.ether.schedule(at)
  }

  onAddressLost(): void {
    this.client.decline(this.ether.ip.now())
  }

  onLeaseChange(reason: string): void {
    if (this.activeLease === null) this.store?.write(null)
    this.ether.learned?.update(reason)
  }

  onNak(server: number, address: number, isAccepted: boolean): void {
    const subject = server === 0 ? 'a DHCP server' : `the DHCP server ${formatV4Word(server)}`
    const next = isAccepted
      ? "if this goes on, see that server's log"
      : 'the node waits for the server that gave it'
    this.log('warn', 'ether.dhcp-refused', `${subject} refuses the address ${formatV4Word(address)}; ${next}`)
  }

  /** Called when the client looks for any server. If it still has a lease, its requests for that went unanswered. */
  private logUnconfirmed(): void {
    const { activeLease } = this
    if (activeLease === null || activeLease === this.unconfirmed) return
    this.unconfirmed = activeLease
    const text = `no DHCP server confirms the lease of ${formatV4Word(activeLease.address)}`
    this.log('warn', 'ether.dhcp-unconfirmed', `${text}; it stays in use, but this may be another network`)
  }

  private logChanges(before: DhcpReply, lease: DhcpReply): void {
    const old = describeLease(before)
    const changes = Object.entries(describeLease(lease))
      .filter(([name, value]) => value !== old[name])
      .map(([name, value]) => `${name} ${value || 'none'} (was ${old[name] || 'none'})`)
    if (changes.length > 0)
      this.log('info', 'ether.dhcp-changed', `the lease has changed: ${changes.join(', ')}`)
  }

  private log(level: 'info' | 'warn', name: string, text: string): void {
    const { ip, link } = this.ether
    ip.runtime.event(level, name, `${link?.name}: ${text}`)
  }

  /** Describes the DHCP state for display. */
  describe(): Record<string, unknown> {
    const { expiresAt: endsAt, state } = this.client
    const { lease } = this
    if (lease === null) return { state }
    return {
      state,
      address: formatV4Word(lease.address),
      server: formatV4Word(lease.server),
      dns: lease.dns.map(formatV4Word),
      ...(lease.bootUrl === undefined ? {} : { bootUrl: lease.bootUrl }),
      secondsLeft: endsAt === 0 ? null : Math.round((endsAt - this.ether.ip.now()) / 1_000_000),
    }
  }

  // ---- packets

  /** @param mp - consumed: a packet for which {@link isDhcpReply} is true */
  input(mp: Mblk): void {
    const { ether } = this
    const pulledUp = pullupmsg(mp, -1)
    if (pulledUp === null) {
      ether.counters['no-buffers']++
      return
    }
    const reply = this.read(pulledUp)
    if (reply === null) return ether.drop(pulledUp, 'dhcp-ignored')
    freemsg(pulledUp)
    ether.counters['dhcp-in']++
    const before = this.activeLease
    this.client.onReply(reply, ether.ip.now())
    const { activeLease } = this
    if (activeLease === null || activeLease === before) return
    this.store?.write(activeLease)
    if (before !== null) this.logChanges(before, activeLease)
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
    if (request.type === DHCP_DISCOVER) this.logUnconfirmed()
    const mp = ether.allocBlock(MESSAGE_BYTES)
    if (mp === null) return
    const { bytes } = mp.dblk
    bytes.fill(0, mp.rptr, mp.rptr + MESSAGE_BYTES)
    // Limit the reply to one MTU, because fragmented replies are not processed.
    const maxReplyBytes = (ether.link?.mtu ?? 0) - IPV4_HEADER_SIZE - UDP_HEADER_SIZE
    const size = UDP_HEADER_SIZE + emitDhcp(bytes, mp.rptr, request, ether.mac, hostName, maxReplyBytes)
    const destination = to === 0 ? LIMITED_BROADCAST : to
    mp.wptr = mp.rptr + size - UDP_HEADER_SIZE
    // The link's blocks always have enough headroom.
    mp.rptr -= UDP_HEADER_SIZE
    emitUdp(bytes, mp.rptr, DHCP_CLIENT_PORT, DHCP_SERVER_PORT, size, 0)
    const pseudo = fold(addressSum4(request.client, destination) + IPPROTO_UDP + size)
    // RFC 768: 0 would mean that there is no sum.
    putU16(bytes, mp.rptr + UDP_CSUM_OFFSET, ~fold(sumMessage(mp, 0, size, pseudo)) & 0xffff || 0xffff)
    mp.rptr -= IPV4_HEADER_SIZE
    const totalBytes = IPV4_HEADER_SIZE + size
    emitIpv4(bytes, mp.rptr, 0, totalBytes, 0, IPV4_DF, HOP_LIMIT, IPPROTO_UDP, request.client, destination)
    ether.counters['dhcp-out']++
    if (to === 0) return ether.sendControl(mp, MAC_BROADCAST.high, MAC_BROADCAST.low, ETHERTYPE_IPV4)
    ether.tapControl(mp, true)
    const { destinations } = ether.ip
    mp.nextHop = nextHopOf(destinations.table, destinations.find4(to))
    packetOutput(ether, mp)
  }
}

/** What a lease says apart from its address, in the words of the log. */
const describeLease = ({ routes, dns, search, mtu }: DhcpReply): Record<string, string> => ({
  router: routes.flatMap(({ length, gateway }) => (length === 0 ? formatV4Word(gateway) : [])).join(' '),
  'name servers': dns.map(formatV4Word).join(' '),
  'search domains': search.join(' '),
  MTU: `${mtu ?? ''}`,
})
