/**
 * The load balancer: packets to a virtual address go to one of several backends, always the same backend for one
 * connection. It sits where IP would hand a datagram to this stack's own transports, so fragments are already
 * reassembled. Packets that the balancer does not take go on to those transports, which refuse them at once. This
 * happens to a new connection while no backend is healthy, for example.
 */

import { i32 } from '../../base/bytes.ts'
import { StackError } from '../../base/errors.ts'
import {
  ACK,
  FIN,
  IPPROTO_TCP,
  IPPROTO_UDP,
  RST,
  SYN,
  TCP_FLAGS,
  TCP_HEADER_SIZE,
  UDP_HEADER_SIZE,
} from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import type { Stream } from '../../streams/stream.ts'
import type { Quote } from '../icmp/quote.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { holdAddress, type LinkOfAddress, linkOf, releaseAddress } from '../ip/addresses/virtual-address.ts'
import type { FrontEnd } from '../ip/front-end.ts'
import type { Ip } from '../ip/ip.ts'
import { offloadFits } from '../ip/output/checksum-offload.ts'
import { PacketAddresses } from '../ip/packet-addresses.ts'
import { pullUpOrDrop } from '../ip/pullup.ts'
import { isLinkScoped } from '../ip/routing/destinations.ts'
import { ACKNOWLEDGMENT } from '../wire/tcp.ts'
import { BACKENDS_MAX, Backends } from './backends.ts'
import { type BalancerCounters, makeBalancerCounters } from './counters.ts'
import {
  ACKED,
  BACKEND,
  CLOSING,
  DATAGRAMS,
  Flows,
  LAST_SEEN,
  OPENING,
  OPENING_SINCE,
  PARTNER,
  STATE,
} from './flows.ts'
import { BalancerForwarder } from './forwarder.ts'
import { mix, NO_BACKEND } from './maglev.ts'
import { HOP_LIMIT, PendingSyns, TTL } from './pending-syns.ts'
import { Resets } from './resets.ts'
import { adoptFlows, type SharedFlow, sharedFlows, takeChangedPages } from './sharing.ts'
import { VirtualService, type VirtualServiceOptions } from './virtual-service.ts'

/** Default capacity of the flow table. A translated connection uses two flows. */
export const FLOWS_DEFAULT = 131_072
export const SERVICES_MAX = 256
/** Flows scanned per expiry pass. */
const FLOWS_PER_TICK = 8_192
/** Time in ms that a backend gets to answer a new connection. After that, a retry goes to another backend. */
const ANSWER_MS = 200
/** Lowest source port used towards backends. Lower ports belong to services. */
const PORT_FIRST = 1_024
const PORT_COUNT = 65_536 - PORT_FIRST
/** Maximum ports tried per connection. */
const PORT_TRIES = 64

export class Balancer implements FrontEnd {
  readonly flows: Flows
  readonly backends: Backends
  private readonly mutableCounters: BalancerCounters
  private services: readonly VirtualService[] = []
  private readonly ip: Ip
  private readonly forwarder: BalancerForwarder
  private readonly pendingSyns: PendingSyns
  private readonly resets: Resets
  /** Scratch addresses for a packet other than the current one. */
  private readonly scratch = new PacketAddresses()
  /** Indexed by an address's last byte: whether this stack answers for any virtual address with that last byte. */
  private readonly held = new Uint8Array(256)
  /** Version of the addresses that {@link held} is from. */
  private heldVersion = 0

  /** @param flows - capacity of the flow table, a power of two */
  constructor(ip: Ip, flows: number = FLOWS_DEFAULT) {
    this.mutableCounters = makeBalancerCounters(ip.runtime.drops)
    this.ip = ip
    this.flows = new Flows(flows, BACKENDS_MAX + 1, ip.random.int32())
    this.flows.onEvicted = () => this.mutableCounters.evicted++
    this.backends = new Backends(ip.routes.gateways)
    this.forwarder = new BalancerForwarder(ip, this.flows, this.backends, this.mutableCounters)
    this.pendingSyns = new PendingSyns(ip, this.flows, this.backends, backend => {
      for (const service of this.services) service.reportUnresponsive(backend)
    })
    this.resets = new Resets(ip, this.flows, this.backends, this.mutableCounters)
  }

  get counters(): Readonly<BalancerCounters> {
    return this.mutableCounters
  }

  get all(): readonly VirtualService[] {
    return this.services
  }

  /** Finds the service for an address (four words), port and protocol. */
  find(address: ArrayLike<number>, port: number, protocol: number): VirtualService | null {
    const [w0, w1, w2, w3] = [address[0]!, address[1]!, address[2]!, address[3]!]
    return this.services.find(each => each.has(w0, w1, w2, w3, port, protocol)) ?? null
  }

  /** Expires a batch of finished connections. Call it periodically. */
  tick(): void {
    this.flows.expire(this.now, FLOWS_PER_TICK, this.resets.onExpired)
  }

  /** Resets the connections of removed backends in quick succession. Resolves when the last reset has been sent. */
  finishResets(): Promise<void> {
    return this.resets.finish()
  }

  /** Stops the balancer's own retransmissions and resets. */
  close(): void {
    this.pendingSyns.close()
    this.resets.close()
  }

  /** Drops all flows, because another balancer has taken over the connections. */
  forgetFlows(): void {
    this.flows.clear()
  }

  takeChangedPages(): number[] {
    return takeChangedPages(this)
  }

  sharedFlows(page: number): SharedFlow[] {
    return sharedFlows(this, page, false)
  }

  placedFlows(page: number): SharedFlow[] {
    return sharedFlows(this, page, true)
  }

  adoptFlows(shared: readonly SharedFlow[]): number {
    const count = adoptFlows(this, shared)
    // Probe the adopted connections: some may have ended, or belong to backends known to be dead.
    if (count > 0) this.resets.begin(true)
    return count
  }

  /** @throws StackError `ERR_ADDR_IN_USE`, `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`, `ERR_NO_BUFFERS` */
  add(options: VirtualServiceOptions): VirtualService {
    const protocol = options.protocol === 'tcp' ? IPPROTO_TCP : IPPROTO_UDP
    const service = new VirtualService(options, protocol, this.backends, this.flows, isLoss => {
      this.pendingSyns.checkNow()
      if (isLoss) this.resets.begin(false)
    })
    const { address, ports } = options
    const taken = ports.find(port => this.services.some(each => each.has(...service.words, port, protocol)))
    if (taken !== undefined)
      throw new StackError(
        'ERR_ADDR_IN_USE',
        `${options.protocol} port ${taken} of ${address} is balanced already`,
      )
    if (this.services.length >= SERVICES_MAX)
      throw new StackError('ERR_NO_BUFFERS', `a balancer has at most ${SERVICES_MAX} services`)
    this.services = [...this.services, service]
    return service
  }

  remove(service: VirtualService): void {
    service.close()
    this.services = this.services.filter(each => each !== service)
  }

  /**
   * Answers for a virtual address from now on, and announces it to neighbours at once.
   * @throws StackError `ERR_ADDR_IN_USE` if it is one of this stack's own addresses, `ERR_NETWORK_UNREACHABLE` without
   * a link
   */
  hold(text: string): void {
    holdAddress(this.ip, text)
  }

  /** Stops answering for a virtual address. Harmless if this stack does not hold it. */
  release(text: string): void {
    releaseAddress(this.ip, text)
  }

  /** Returns the link that leads to an address, even if that link is down; null for an address of this stack's own. */
  linkTo(text: string): { readonly name: string; readonly isUp: boolean; readonly stream: Stream } | null {
    const link = this.linkOf(text)
    return link === null || link.isOwn ? null : link
  }

  /** @internal */
  linkOf(text: string): LinkOfAddress | null {
    return linkOf(this.ip, text)
  }

  private refreshHeld(): void {
    this.heldVersion = this.ip.destinations.version
    this.held.fill(0)
    for (const { prefix, role } of this.ip.addresses.all)
      if (role === 'virtual') this.held[prefix.address.words[3]! & 0xff] = 1
  }

  /** Current time in milliseconds, wrapped to 32 bits. */
  get now(): number {
    return (this.ip.runtime.recent[0]! / 1_000) | 0
  }

  takeKnown(mp: Mblk, family: number, protocol: number, headerBytes: number, size: number): boolean {
    const { flows, ip, forwarder: passage } = this
    if (this.heldVersion !== ip.destinations.version) this.refreshHeld()
    if (this.held[ip.packet.destination3 & 0xff] === 0) return false
    const isTcp = protocol === IPPROTO_TCP
    if (!isTcp && protocol !== IPPROTO_UDP) return false
    const at = mp.rptr + headerBytes
    if (mp.wptr - at < (isTcp ? TCP_HEADER_SIZE : UDP_HEADER_SIZE)) return false
    if (mp.offload !== 0 && !offloadFits(mp, family, protocol, headerBytes, size)) return false
    if (isTcp && (mp.bytes[at + TCP_FLAGS]! & (SYN | FIN | RST)) !== 0) return false
    const flow = flows.find(ip.packet, i32(mp.bytes, at), protocol)
    if (flow < 0 || !flows.isOpen(flow)) return false
    const { words } = flows
    const backend = words[flow + BACKEND]!
    if (backend >= 0 && this.backends.dead[backend] === 1) return false
    words[flow + LAST_SEEN] = this.now
    if (isTcp) words[flow + ACKED] = i32(mp.bytes, at + ACKNOWLEDGMENT)
    const rest =
      words[flow + PARTNER]! < 0
        ? passage.sendDirect(backend, mp, family, headerBytes, size, false)
        : passage.sendTranslated(flow, mp, family, protocol, headerBytes, size, false)
    return rest === null
  }

  take(
    from: IpInterface,
    mp: Mblk,
    family: number,
    protocol: number,
    headerBytes: number,
    size: number,
  ): Mblk | null {
    if (protocol !== IPPROTO_TCP && protocol !== IPPROTO_UDP) return mp
    const pullupBytes = headerBytes + (protocol === IPPROTO_TCP ? TCP_HEADER_SIZE : UDP_HEADER_SIZE)
    if (size < pullupBytes) return mp
    if (mp.wptr - mp.rptr < pullupBytes) {
      const pulledUp = pullUpOrDrop(this.ip, mp, pullupBytes)
      if (pulledUp === null) return null
      mp = pulledUp
    }
    const at = mp.rptr + headerBytes
    const ports = i32(mp.bytes, at)
    const control = protocol === IPPROTO_TCP ? mp.bytes[at + TCP_FLAGS]! : 0
    const acked = protocol === IPPROTO_TCP ? i32(mp.bytes, at + ACKNOWLEDGMENT) : 0
    const hops = mp.bytes[mp.rptr + (family === 4 ? TTL : HOP_LIMIT)]!
    if ((control & RST) !== 0 && this.pendingSyns.isRefusal(ports)) {
      freemsg(mp)
      return null
    }
    const flow = this.findOrCreateFlow(ports, protocol, control, acked, hops)
    if (flow < 0) return mp
    if (protocol === IPPROTO_TCP && isInitialSyn(control)) this.pendingSyns.hold(from, mp, size, flow)
    const partner = this.flows.words[flow + PARTNER]!
    const wasCut = size > from.mtu && (mp.offload & OFFLOAD_GSO) === 0
    return partner < 0
      ? this.forwarder.sendDirect(this.flows.words[flow + BACKEND]!, mp, family, headerBytes, size, wasCut)
      : this.forwarder.sendTranslated(flow, mp, family, protocol, headerBytes, size, wasCut)
  }

  /** Finds or creates the current packet's flow. Returns -1 if the packet is for this stack. */
  private findOrCreateFlow(
    ports: number,
    protocol: number,
    control: number,
    acked: number,
    hops: number,
  ): number {
    const { flows } = this
    const { packet } = this.ip
    const { now } = this
    const flow = flows.find(packet, ports, protocol)
    if (flow < 0) return this.createFlow(ports, protocol, control, now, NO_BACKEND)
    const { words } = flows
    const backend = words[flow + BACKEND]!
    if (backend >= 0 && (this.backends.dead[backend] === 1 || (control & SYN) !== 0)) {
      const isNew = protocol === IPPROTO_UDP || isInitialSyn(control)
      const state = words[flow + STATE]!
      const isLate = ((now - words[flow + OPENING_SINCE]!) | 0) >= ANSWER_MS
      // A SYN with a lower TTL also counts as unanswered: a backend without the virtual address may have forwarded it
      // back.
      const isDoubted = this.backends.suspect[backend] === 1 || this.pendingSyns.isResending
      const isUnanswered =
        state === OPENING && (isLate || isDoubted || (isNew && hops < this.pendingSyns.arrivalTtl(flow)))
      if (this.backends.dead[backend] === 1) {
        flows.remove(flow)
        if (isNew) return this.createFlow(ports, protocol, control, now, backend)
        if (state !== CLOSING) this.mutableCounters.broken++
        return -1
      }
      if (isNew && (isUnanswered || state === CLOSING)) {
        flows.remove(flow)
        if (!isUnanswered) return this.createFlow(ports, protocol, control, now, NO_BACKEND)
        this.mutableCounters.unanswered++
        this.backends.unanswered[backend]!++
        return this.createFlow(ports, protocol, control, now, backend)
      }
    }
    flows.onPacket(flow, control, acked, now)
    return flow
  }

  private findService(
    { destination0, destination1, destination2, destination3 }: PacketAddresses,
    port: number,
    protocol: number,
  ): VirtualService | null {
    const { services } = this
    for (let i = 0; i < services.length; i++) {
      const service = services[i]!
      if (service.has(destination0, destination1, destination2, destination3, port, protocol)) return service
    }
    return null
  }

  /**
   * Handles an unknown connection: a new one, or one that another balancer had.
   * @param failed - the backend to avoid, or `NOBODY`
   */
  private createFlow(ports: number, protocol: number, control: number, now: number, failed: number): number {
    const { packet } = this.ip
    const { source0, source1, source2, source3 } = packet
    const service = this.findService(packet, ports & 0xffff, protocol)
    if (service === null || (control & RST) !== 0 || isLinkScoped(source0, source1, source2, source3))
      return -1
    let backend = service.choose(source0, source1, source2, source3, ports)
    if (backend === failed && failed !== NO_BACKEND)
      backend = service.chooseOther(source0, source1, source2, source3, ports, failed)
    if (backend === NO_BACKEND) {
      this.mutableCounters.refused++
      return -1
    }
    const state = protocol === IPPROTO_UDP ? DATAGRAMS : OPENING
    if (!service.translates) {
      this.mutableCounters.connections++
      return this.flows.add(packet, ports, protocol, state, backend, now)
    }
    const port = this.findPort(packet, ports, protocol, backend)
    if (port === 0) {
      this.mutableCounters['ports-exhausted']++
      return -1
    }
    this.mutableCounters.connections++
    return this.addTranslated(packet, ports, protocol, state, backend, port, now)
  }

  /** Fills {@link other} with the addresses of a backend's reply packets. @returns their ports */
  private loadReplyAddresses(packet: PacketAddresses, ports: number, backend: number, port: number): number {
    const { scratch: other } = this
    const { addresses } = this.backends
    other.source0 = addresses[4 * backend]!
    other.source1 = addresses[4 * backend + 1]!
    other.source2 = addresses[4 * backend + 2]!
    other.source3 = addresses[4 * backend + 3]!
    other.destination0 = packet.destination0
    other.destination1 = packet.destination1
    other.destination2 = packet.destination2
    other.destination3 = packet.destination3
    return ((this.backends.ports[backend]! || ports & 0xffff) << 16) | port
  }

  /**
   * Picks the source port that the backend sees for a client. Every balancer picks the same port if it is free.
   * @returns 0 if all ports tried are in use
   */
  private findPort(packet: PacketAddresses, ports: number, protocol: number, backend: number): number {
    const first = mix(mix(packet.source3 ^ packet.source1) ^ packet.source2 ^ ports) & 0x7fffffff
    for (let i = 0; i < PORT_TRIES; i++) {
      const port = PORT_FIRST + ((first + i * 7_919) % PORT_COUNT)
      const back = this.loadReplyAddresses(packet, ports, backend, port)
      if (this.flows.find(this.scratch, back, protocol) < 0) return port
    }
    return 0
  }

  /** Adds the flows for both directions of a translated connection. */
  addTranslated(
    packet: PacketAddresses,
    ports: number,
    protocol: number,
    state: number,
    backend: number,
    port: number,
    now: number,
  ): number {
    const { flows } = this
    const flow = flows.add(packet, ports, protocol, state, backend, now)
    const back = this.loadReplyAddresses(packet, ports, backend, port)
    flows.pair(flow, flows.add(this.scratch, back, protocol, state, ~backend, now))
    return flow
  }

  /**
   * Forwards an ICMP error to the backend that sent the quoted packet. Routers report oversized or undeliverable
   * packets to the virtual address.
   */
  takeError(
    _from: IpInterface,
    mp: Mblk,
    family: number,
    headerBytes: number,
    size: number,
    quote: Quote,
  ): Mblk | null {
    const { flows, scratch: other } = this
    other.source0 = quote.remote0
    other.source1 = quote.remote1
    other.source2 = quote.remote2
    other.source3 = quote.remote3
    other.destination0 = quote.local0
    other.destination1 = quote.local1
    other.destination2 = quote.local2
    other.destination3 = quote.local3
    const ports = (quote.remotePort << 16) | quote.localPort
    const flow = flows.find(other, ports, quote.protocol)
    const partner = flow < 0 ? -1 : flows.words[flow + PARTNER]!
    if (partner >= 0)
      return this.forwarder.forwardError(partner, mp, family, headerBytes, size, quote.headerBytes)
    const backend = flow < 0 ? this.backendFor(other, ports, quote.protocol) : flows.words[flow + BACKEND]!
    if (backend === NO_BACKEND || this.backends.dead[backend] === 1) return mp
    this.mutableCounters['errors-passed']++
    return this.forwarder.sendDirect(backend, mp, family, headerBytes, size, false)
  }

  private backendFor(packet: PacketAddresses, ports: number, protocol: number): number {
    const service = this.findService(packet, ports & 0xffff, protocol)
    if (service === null || service.translates) return NO_BACKEND
    return service.choose(packet.source0, packet.source1, packet.source2, packet.source3, ports)
  }
}

/** Whether a segment asks for a new connection. */
const isInitialSyn = (control: number): boolean => (control & (SYN | ACK | RST | FIN)) === SYN
