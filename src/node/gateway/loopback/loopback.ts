/**
 * The packets that the guest's loopback diverts to its link. One for a host port gets the gateway's address, and is
 * outside traffic from then on. Each other packet passes the link's modules once and goes back: a client's upwards, a
 * server's downwards. So faults see a server on the loopback as they see one outside.
 */

import { type PacketAddress, packetAddress } from '../../../stack/base/address/packet-address.ts'
import { declareCounters, plainCounters, TALLY } from '../../../stack/base/counters.ts'
import { ACK, IPPROTO_TCP, IPPROTO_UDP, SYN } from '../../../stack/base/wire.ts'
import type { GuestLoopback } from '../../../stack/host/guest/loopback.ts'
import { localhostAlias } from '../../../stack/host/guest/subnets.ts'
import { PacketCursor } from '../../../stack/packet/reader.ts'
import { PacketWriter } from '../../../stack/packet/writer.ts'
import {
  type Mblk,
  OFFLOAD_CSUM_NEEDED,
  OFFLOAD_GSO_TCP4,
  OFFLOAD_GSO_TCP6,
} from '../../../stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { type AnyQueue, builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import type { DestinationRule } from '../rules/rules.ts'
import { portsOf } from './loopback-ports.ts'

const COUNTERS = declareCounters({
  'to-host': TALLY,
  'from-host': TALLY,
  own: TALLY,
})

const LOCALHOST = packetAddress('127.0.0.1', '::1')
const [TCP_TIME_WAIT, TCP_LISTEN, ECHO_REQUEST4, ECHO_REQUEST6] = [6, 10, 8, 128]
/** Number of flows whose client and server are remembered, as a power of two. Others are judged again. */
const FLOW_BITS = 14
/** The ways of a packet: to a server of the program, back from one, or to the host. */
const [TO_OWN, FROM_OWN, TO_HOST] = [1, 2, 3]
/** Bits of a port: it is open on the host for TCP or UDP, or a fault names it. */
const [HOST_TCP, HOST_UDP, NAMED] = [1, 2, 4]

const packet = new PacketWriter()
const reader = new PacketCursor()

export interface LoopbackOptions {
  readonly hostPorts: readonly DestinationRule[]
  /** The gateway's addresses. */
  readonly addresses: readonly string[]
  readonly mtu: number
}

export class LinkLoopback {
  readonly kernel: GuestLoopback
  private readonly link: Stream
  private readonly mtu: number
  private readonly gateway: PacketAddress
  /** The source of flows to host ports, by which their replies are recognised. */
  private readonly source: PacketAddress
  private hostPorts: readonly DestinationRule[]
  private guestAddresses: readonly PacketAddress[] = []
  private readonly ports = new Uint8Array(65_536)
  /** For each slot: the client's and the server's port; and the protocol, family and way of the client's packets. */
  private readonly flows = new Int32Array(2 << FLOW_BITS)
  private readonly counters = plainCounters(COUNTERS)
  /** The read queue of the module; null until the first packets are diverted. */
  private q: AnyQueue | null = null
  private hasWarned = false

  constructor(link: Stream, kernel: GuestLoopback, { hostPorts, addresses, mtu }: LoopbackOptions) {
    this.link = link
    this.kernel = kernel
    this.mtu = mtu
    this.gateway = packetAddress(...addresses)
    this.source = packetAddress(...addresses.map(localhostAlias))
    this.hostPorts = hostPorts
    if (hostPorts.length === 0) return
    this.plumb()
    if (kernel.canFindSockets) return
    this.hostPorts = []
    this.warn('the kernel cannot look up sockets', 'tcp_diag udp_diag')
  }

  get hasCarried(): boolean {
    return this.counters.own > 0 || this.kernel.hasLocalTraffic
  }

  /** Diverts the host ports and the destinations of all faults. Warns if the kernel cannot. */
  divert(faults: readonly DestinationRule[]): void {
    const all = [...this.hostPorts, ...faults]
    if (this.q === null && all.length === 0) return
    if (this.q === null) this.plumb()
    this.ports.fill(0)
    for (const rule of all) {
      const { ports, protocol } = rule
      const open = (protocol === 'udp' ? 0 : HOST_TCP) | (protocol === 'tcp' ? 0 : HOST_UDP)
      const bits = faults.includes(rule) ? NAMED : open
      if (ports !== null) for (let port = ports[0]; port <= ports[1]; port++) this.ports[port]! |= bits
    }
    try {
      this.kernel.divert(portsOf(all))
    } catch (error) {
      if (!this.hasWarned) this.warn((error as Error).message, 'sch_ingress cls_u32 act_mirred')
      this.hasWarned = true
    }
  }

  private warn(reason: string, modules: string): void {
    const effect =
      "host ports answer only at host.putnext.internal, and faults may miss the program's localhost"
    this.link.runtime.event(
      'warn',
      'gateway.loopback',
      `${reason}, so ${effect}; run: modprobe -a ${modules}`,
    )
  }

  /** True for a packet between two sockets of the guest, which was diverted from its loopback. */
  isOwn(mp: Mblk): boolean {
    if (this.q === null || mp.type !== M_DATA) return false
    reader.read(mp)
    return this.isOwnAddress(reader.sourceAt, true) && this.isOwnAddress(reader.destinationAt, false)
  }

  private isOwnAddress(at: number, isSource: boolean): boolean {
    if (reader.family === 4 && reader.u8(at) === 127) return true
    const { guestAddresses: own } = this
    for (let i = 0; i < own.length; i++)
      if (isSource ? reader.sourceIs(own[i]!) : reader.destinationIs(own[i]!)) return true
    return false
  }

  private plumb(): void {
    const { link } = this
    this.guestAddresses = this.kernel.prefixes.map(prefix => packetAddress(prefix.split('/')[0]!))
    const info: ModuleInfo<null> = builtIn({
      name: 'loopback',
      hiwat: 256 * 1024,
      lowat: 64 * 1024,
      superDatagrams: true,
      open: q => {
        this.q = q
        return null
      },
      close: () => {},
      read: { put: (q, mp) => (this.isOwn(mp) ? this.receive(q, mp) : putnext(q, mp)) },
      write: { put: (q, mp) => (mp.type === M_DATA ? this.send(q, mp) : putnext(q, mp)) },
      counters: () => this.counters,
    })
    link.insert(info, undefined, link.bottom.next!)
    // A client's packets turn in front of IP. A module could not do that: later ones are pushed above it.
    const top: AnyQueue = link.top
    const { put } = top
    top.put = (q, mp) => (this.isOwn(mp) ? putnext(link.bottom.next!.other, mp) : put(q, mp))
  }

  private receive(q: AnyQueue, mp: Mblk): void {
    packet.open(mp)
    const direction = this.packetDirection()
    if (packet.protocol === IPPROTO_TCP) this.fitSegment(mp)
    if (direction === TO_HOST) translate(this.source, this.gateway)
    this.counters[direction === TO_HOST ? 'to-host' : 'own']++
    const taken = packet.take()
    if (taken !== null) putnext(direction === FROM_OWN ? this.link.top.other : q, taken)
  }

  private send(q: AnyQueue, mp: Mblk): void {
    packet.open(mp)
    if (packet.destinationIs(this.source)) {
      this.counters['from-host']++
      translate(LOCALHOST, LOCALHOST)
    }
    const taken = packet.take()
    if (taken !== null) putnext(q, taken)
  }

  /** The loopback's segments have up to 64 KiB. Loss and queues must count packets of the link's size. */
  private fitSegment(mp: Mblk): void {
    const most = this.mtu - packet.payloadAt
    const size = mp.gsoSize || packet.payloadBytes
    if (size > most && (mp.offload & OFFLOAD_CSUM_NEEDED) !== 0) {
      mp.offload |= packet.family === 4 ? OFFLOAD_GSO_TCP4 : OFFLOAD_GSO_TCP6
      mp.gsoSize = most
    }
    const mss = this.mtu - packet.transportAt - 20
    if (packet.mss > mss) packet.setMss(mss)
  }

  private packetDirection(): number {
    const { sourcePort: from, destinationPort: to, protocol, icmpType } = packet
    if (from < 0) return icmpType === ECHO_REQUEST4 || icmpType === ECHO_REQUEST6 ? TO_OWN : FROM_OWN
    const { flows } = this
    const at =
      (Math.imul((Math.min(from, to) << 16) | Math.max(from, to), 0x9e3779b1) >>> (32 - FLOW_BITS)) * 2
    const kind = (protocol << 8) | (packet.family << 4)
    const isFirst = (packet.tcpFlags & (SYN | ACK)) === SYN
    if (!isFirst && (flows[at + 1]! & ~15) === kind) {
      if (flows[at] === ((to << 16) | from)) return FROM_OWN
      // The program may bind a UDP port between two datagrams.
      if (flows[at] === ((from << 16) | to) && protocol === IPPROTO_TCP) return flows[at + 1]! & 15
    }
    const direction = this.isForHost(isFirst) ? TO_HOST : isFirst || this.isFromClient() ? TO_OWN : FROM_OWN
    flows[at] = direction === FROM_OWN ? (to << 16) | from : (from << 16) | to
    flows[at + 1] = kind | (direction === FROM_OWN ? TO_OWN : direction)
    return direction
  }

  private isForHost(isFirst: boolean): boolean {
    const { sourcePort: from, destinationPort: to, protocol, family } = packet
    const bit = protocol === IPPROTO_TCP ? HOST_TCP : protocol === IPPROTO_UDP ? HOST_UDP : 0
    if ((this.ports[to]! & bit) === 0 || !packet.sourceIs(LOCALHOST) || !packet.destinationIs(LOCALHOST))
      return false
    if (isFirst) return !this.listens(to)
    const state = this.kernel.socketState(family, protocol, from, to)
    if (protocol === IPPROTO_UDP) return state === 0 && !this.listens(to)
    // A connection to the host stays there when the program begins to listen.
    return state === 0 || state === TCP_LISTEN || state === TCP_TIME_WAIT
  }

  /** One family is enough: a client of "localhost" must fall back to it, and not reach the host by the other. */
  private listens(port: number): boolean {
    const { kernel } = this
    const { protocol } = packet
    return kernel.socketState(4, protocol, 0, port) !== 0 || kernel.socketState(6, protocol, 0, port) !== 0
  }

  /** Judges a flow whose beginning is unknown. Without a better sign, the first sender is the client. */
  private isFromClient(): boolean {
    const { sourcePort: from, destinationPort: to } = packet
    const isToNamed = (this.ports[to]! & NAMED) !== 0
    if (isToNamed !== ((this.ports[from]! & NAMED) !== 0)) return isToNamed
    return packet.protocol !== IPPROTO_TCP || !this.listens(from)
  }
}

/** Sets the addresses of `packet`, and those of the packet that it quotes as an ICMP error. */
function translate(source: PacketAddress, destination: PacketAddress): void {
  packet.setSource(source)
  packet.setDestination(destination)
  packet.quoted?.setSource(destination)
  packet.quoted?.setDestination(source)
}
