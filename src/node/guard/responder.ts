/**
 * Answers for a dead node as a kernel does for a dead process. Does no I/O itself.
 * Every segment gets a reset (RFC 9293 §3.10.7.1). An idle peer sends no segments, and accepts a reset only with the
 * exact sequence number, which the guard does not know: the node would have to publish it per packet. So the guard
 * sends the peer a SYN. The peer replies with an ACK that contains the number, and that ACK gets the reset (RFC 9293
 * §3.5.1, RFC 5961 §4).
 */

import {
  ACK,
  ARP_REQUEST,
  ETHERNET_HEADER_SIZE,
  ETHERTYPE_ARP,
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  FIN,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  NDP_ADVERTISEMENT,
  NDP_SOLICITATION,
  NH_DESTINATION,
  NH_FRAGMENT,
  NH_HOP_BY_HOP,
  NH_NONE,
  NH_ROUTING,
  RST,
  SYN,
} from '../../stack/base/wire.ts'
import {
  ARP_KIND,
  ethernetFrame,
  type IpPacket,
  isUnicast,
  isUnspecified,
  isV4,
  neighbourReply,
  neighbourRequest,
  portUnreachable,
  readIp,
  readV4,
  readV6,
  type Station,
  tcpPacket,
} from './packets.ts'
import type { Address, GuardedConnection, GuardPlan, PlannedAddress } from './plan.ts'

/** Maximum ICMP errors between two calls of {@link Responder.refill}. */
export const ERRORS_MAX = 1_000

/** ICMP, and the extension headers that may hide it. Any other protocol may be UDP or a transport of the user. */
const NEVER_REFUSED = [
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  NH_HOP_BY_HOP,
  NH_ROUTING,
  NH_FRAGMENT,
  NH_NONE,
  NH_DESTINATION,
]

/** The neighbour by which some peers are reached. */
interface Hop {
  readonly link: number
  readonly address: Address
  /** The neighbour's MAC address. Null until it is resolved; '' on a link without frames. */
  mac: string | null
  /** Peers whose SYN waits for `mac`. */
  waiting: Peer[]
}

interface Peer extends GuardedConnection {
  readonly hop: Hop
  probed: boolean
}

const keyOf = (local: Address, remote: Address, ports: number): string => `${local} ${remote} ${ports}`

export class Responder {
  /** Another host has or is claiming one of the node's addresses, so the node may have restarted elsewhere. */
  replaced = false
  private readonly plan: GuardPlan
  private readonly send: (link: number, bytes: Buffer) => void
  private readonly addresses = new Map<Address, PlannedAddress[]>()
  private readonly hops = new Map<string, Hop>()
  /** Connections that may still be open at the peer. */
  private readonly open = new Map<string, Peer>()
  /** The open connections whose peer has not answered a SYN. */
  private readonly unanswered = new Set<Peer>()
  /**
   * Links on which the node was used as a router. Neighbours there must detect that it is dead and pick another router.
   */
  private readonly routing = new Set<number>()
  private due: Peer[] = []
  private errorsLeft = ERRORS_MAX

  constructor(
    plan: GuardPlan,
    connections: readonly GuardedConnection[],
    send: (link: number, bytes: Buffer) => void,
  ) {
    this.plan = plan
    this.send = send
    for (const own of plan.addresses)
      this.addresses.set(own.address, [...(this.addresses.get(own.address) ?? []), own])
    const known = new Map<string, Hop | null>()
    for (const connection of connections) {
      const { local, remote, ports, zone } = connection
      const hop = known.getOrInsertComputed(`${remote} ${zone}`, () => this.hopTo(connection))
      if (!hop) continue
      const peer = { ...connection, hop, probed: false }
      this.open.set(keyOf(local, remote, ports), peer)
      this.unanswered.add(peer)
    }
  }

  /** Whether a valid reset has been sent to every peer. It may still have been lost. */
  get hasResetAll(): boolean {
    return this.unanswered.size === 0
  }

  private hopTo({ remote, zone }: GuardedConnection): Hop | null {
    const { links, routes } = this.plan
    if (zone === 0 && this.addresses.has(remote)) return null
    const route =
      zone === 0
        ? routes.find(
            ({ prefix, length }) =>
              isV4(prefix) === isV4(remote) && (prefix ^ remote) >> BigInt(128 - length) === 0n,
          )
        : { link: links.findIndex(link => link.zone === zone), via: null }
    if (route === undefined || route.link < 0) return null
    const { link } = route
    const address = route.via ?? remote
    const key = `${link} ${address}`
    if (!this.hops.has(key))
      this.hops.set(key, { link, address, mac: links[link]!.mac === null ? '' : null, waiting: [] })
    return this.hops.get(key)!
  }

  /** Schedules a SYN for each connection not known to be closed. */
  beginRound(): void {
    for (const hop of this.hops.values()) hop.waiting = []
    this.due = [...this.open.values()]
  }

  /**
   * Sends up to `count` due SYNs, since a device buffers only a limited number of replies. @returns whether more are
   * due
   */
  probe(count: number): boolean {
    for (const peer of this.due.splice(-count)) {
      const { hop, local, remote, ports } = peer
      if (hop.mac === null) {
        if (hop.waiting.push(peer) === 1) this.solicitNeighbour(hop, local)
        continue
      }
      peer.probed = true
      this.sendIp(hop.link, hop.mac, tcpPacket(local, remote, { ports, seq: 0, ack: 0, flags: SYN }))
    }
    return this.due.length > 0
  }

  refill(): void {
    this.errorsLeft = ERRORS_MAX
  }

  private solicitNeighbour({ link, address }: Hop, local: Address): void {
    // Never ask from a shared address: the request would steal that address back from its new owner.
    const usable = this.plan.addresses.filter(own => !own.shared && isV4(own.address) === isV4(address))
    const from = (usable.find(own => own.link === link) ?? usable.find(own => own.address === local))?.address
    if (from !== undefined && !this.replaced)
      this.send(link, neighbourRequest({ mac: this.plan.links[link]!.mac!, address: from }, address))
  }

  private sendIp(link: number, to: string, packet: Buffer): void {
    const { mac } = this.plan.links[link]!
    this.send(link, mac === null ? packet : ethernetFrame(mac, to, packet))
  }

  /** A packet or frame has arrived. */
  input(link: number, bytes: Buffer): void {
    const { mac } = this.plan.links[link]!
    if (mac === null) return this.ipIn(link, '', readIp(bytes))
    if (bytes.length < ETHERNET_HEADER_SIZE) return
    const isDirect = bytes.toString('hex', 0, 6) === mac
    if ((!isDirect && (bytes[0]! & 1) === 0) || (bytes[6]! & 1) !== 0) return
    const from = bytes.toString('hex', 6, 12)
    const type = bytes.readUInt16BE(12)
    const payload = bytes.subarray(ETHERNET_HEADER_SIZE)
    if (type === ETHERTYPE_ARP) return this.arpIn(link, payload)
    const packet = type === ETHERTYPE_IPV4 || type === ETHERTYPE_IPV6 ? readIp(payload) : null
    if (packet?.protocol === IPPROTO_ICMPV6) this.ndpIn(link, from, packet)
    if (isDirect) this.ipIn(link, from, packet)
  }

  private arpIn(link: number, message: Buffer): void {
    if (message.length < 28 || message.toString('hex', 0, 6) !== ARP_KIND) return
    const sender = { mac: message.toString('hex', 8, 14), address: readV4(message, 14) }
    this.neighbourIn(link, sender, message.readUInt16BE(6) === ARP_REQUEST ? readV4(message, 24) : null)
  }

  private ndpIn(link: number, mac: string, { payload, source, hopLimit }: IpPacket): void {
    if (payload.length < 24 || hopLimit !== 255) return
    const target = readV6(payload, 8)
    if (isV4(target)) return
    if (payload[0] === NDP_SOLICITATION) this.neighbourIn(link, { mac, address: source }, target)
    else if (payload[0] === NDP_ADVERTISEMENT) this.neighbourIn(link, { mac, address: target }, null)
  }

  /** @param wanted - the address that the sender asks for */
  private neighbourIn(link: number, sender: Station, wanted: Address | null): void {
    const isOwn = (address: Address | null): address is Address =>
      address !== null && (this.addresses.get(address) ?? []).some(own => own.link === link && !own.shared)
    // A request without a sender address is a duplicate address probe (RFC 5227, RFC 4862). Answering would make that
    // host give up the address.
    if (isOwn(isUnspecified(sender.address) ? wanted : sender.address)) this.replaced = true
    const hop = this.hops.get(`${link} ${sender.address}`)
    if (hop !== undefined) {
      hop.mac = sender.mac
      for (const peer of hop.waiting.splice(0)) this.due.push(peer)
    }
    if (isOwn(wanted) && !this.replaced && !this.routing.has(link))
      this.send(link, neighbourReply({ mac: this.plan.links[link]!.mac!, address: wanted }, sender))
  }

  private ipIn(link: number, from: string, packet: IpPacket | null): void {
    if (packet === null || !isUnicast(packet.source) || !isUnicast(packet.destination)) return
    const [own] = this.addresses.get(packet.destination) ?? []
    if (own === undefined) return void this.routing.add(link)
    // Do not refuse new clients of a shared address: they will retry and reach the node that takes it over.
    const refuses = !own.shared && !this.replaced
    if (packet.protocol === IPPROTO_TCP) this.tcpIn(link, from, packet, refuses)
    else if (!NEVER_REFUSED.includes(packet.protocol) && refuses && this.errorsLeft > 0) {
      this.errorsLeft--
      this.sendIp(link, from, portUnreachable(packet))
    }
  }

  private tcpIn(link: number, from: string, packet: IpPacket, refuses: boolean): void {
    const { source, destination, payload } = packet
    if (payload.length < 20) return
    const flags = payload[13]!
    const ports = (payload.readUInt16BE(2) << 16) | payload.readUInt16BE(0)
    const key = keyOf(destination, source, ports)
    const peer = this.open.get(key)
    if (peer !== undefined) {
      // Count the peer as answered only after our SYN or on its own RST: an earlier segment may carry an outdated
      // acknowledgment number, so our reset may be ignored.
      if (peer.probed || (flags & RST) !== 0) this.unanswered.delete(peer)
      if ((flags & (RST | SYN)) !== 0 && !this.unanswered.has(peer)) this.open.delete(key)
    }
    if ((flags & RST) !== 0 || (peer === undefined && !refuses)) return
    const length = payload.length - 4 * (payload[12]! >> 4) + (flags & FIN) + ((flags & SYN) >> 1)
    const reset =
      (flags & ACK) !== 0
        ? { ports, seq: payload.readInt32BE(8), ack: 0, flags: RST }
        : { ports, seq: 0, ack: payload.readInt32BE(4) + length, flags: RST | ACK }
    // With direct return, the segment came through a balancer, which the reply must bypass.
    const nextHop = peer?.hop.mac ? peer.hop : { link, mac: from }
    this.sendIp(nextHop.link, nextHop.mac!, tcpPacket(destination, source, reset))
  }
}
