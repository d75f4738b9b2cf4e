/** Sends the kernel's packets as the node's own. Unlike forwarded ones, they keep their hop limit and pass the output hook. */
import { MAPPED_WORD } from '../../base/address/address.ts'
import { i32 } from '../../base/bytes.ts'
import {
  ACK,
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  IPV4_DF,
  IPV6_HEADER_SIZE,
  NH_FRAGMENT,
  RST,
  TCP_FLAGS,
  TCP_SEQUENCE,
} from '../../base/wire.ts'
import { dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, NEXT_HOP_ALL, OFFLOAD_GSO } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { ERROR_NET_UNREACHABLE, ERROR_PORT_UNREACHABLE, ERROR_TOO_BIG } from '../../transport/path-errors.ts'
import { errorOfIcmp4, errorOfIcmp6 } from '../icmp/errors.ts'
import { sendErrorUp } from '../icmp/send-error.ts'
import { MSG_FROM_ABOVE } from '../ip/above.ts'
import {
  KIND_BROADCAST,
  KIND_INVALID,
  KIND_JOINED_GROUP,
  KIND_LOOPBACK,
  KIND_MULTICAST,
} from '../ip/addresses/addresses.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { drop } from '../ip/input/deliver.ts'
import { findDestination, offloadCanPass } from '../ip/input/forward.ts'
import { isWhole } from '../ip/input/input4.ts'
import type { Ip } from '../ip/ip.ts'
import { largestPacket, transmitUnfiltered } from '../ip/output/transmit.ts'
import { pullUpOrDrop } from '../ip/pullup.ts'
import { DEST_HOP, DEST_INTERFACE, DEST_KIND, DEST_MTU, nextHopOf, SENT } from '../ip/routing/destinations.ts'
import type { Tcp } from '../tcp/tcp.ts'
import type { Udp } from '../udp/state.ts'
import { icmpCode, icmpType } from '../wire/icmp.ts'
import * as v4 from '../wire/ipv4.ts'
import { checkIpv6, ipv6DestinationWord, ipv6NextHeader } from '../wire/ipv6.ts'
import type { KernelGroups } from './kernel-groups.ts'

/** The longest header of IPv4, and TCP's up to its flags. */
const PULLUP_BYTES = v4.IPV4_HEADER_SIZE_MAX + TCP_FLAGS + 1

export class KernelOutput {
  private readonly ip: Ip
  private readonly groups: KernelGroups
  private readonly tcp: Tcp | null
  private readonly udp: Udp | null

  constructor(ip: Ip, groups: KernelGroups, tcp: Tcp | null, udp: Udp | null) {
    this.ip = ip
    this.groups = groups
    this.tcp = tcp
    this.udp = udp
  }

  /** @param packet - consumed */
  output(packet: Mblk): void {
    const { ip } = this
    const size = messageBytes(packet)
    const mp = pullUpOrDrop(ip, packet, Math.min(size, PULLUP_BYTES))
    if (mp === null) return
    const { bytes, rptr, wptr } = mp
    const family = bytes[rptr]! >> 4
    if (family !== 4 && family !== 6) return drop(ip, mp, 'ip-version')
    const fault = (family === 4 ? v4.checkIpv4 : checkIpv6)(bytes, rptr, wptr - rptr, size)
    if (fault !== null) return drop(ip, mp, fault)
    if (family === 4 ? isWhole(bytes, rptr) : ipv6NextHeader(bytes, rptr) !== NH_FRAGMENT)
      return this.send(mp, family, size, family === 4 && (v4.ipv4FragmentField(bytes, rptr) & IPV4_DF) === 0)
    // The filter judges whole datagrams.
    const datagram = ip.reassembly.input(mp, family, ip.now())
    ip.armReassembly()
    if (datagram === null) return
    const total = messageBytes(datagram)
    const pulledUp = pullUpOrDrop(ip, datagram, Math.min(total, PULLUP_BYTES))
    if (pulledUp !== null) this.send(pulledUp, family, total, true)
  }

  private send(mp: Mblk, family: number, size: number, canFragment: boolean): void {
    const { ip } = this
    const { table } = ip.destinations
    const headerBytes = family === 4 ? v4.ipv4HeaderBytes(mp.bytes, mp.rptr) : IPV6_HEADER_SIZE
    if (mp.offload !== 0 && !offloadCanPass(mp, family, headerBytes, size))
      return drop(ip, mp, 'offload-mismatch')
    const isCut = canFragment && (mp.offload & OFFLOAD_GSO) === 0
    const at = findDestination(ip, mp, family)
    const kind = table[at + DEST_KIND]
    if (kind === KIND_LOOPBACK || kind === KIND_INVALID) return drop(ip, mp, 'martian-destination')
    if (kind === KIND_BROADCAST || kind === KIND_MULTICAST || kind === KIND_JOINED_GROUP)
      return this.sendNonUnicast(mp, family, headerBytes, size, at, isCut)
    const shared = ip.destinations.sharedAt(at)
    const route = shared === null ? null : ip.multipath!.forKernel(shared, mp)
    const out = route === null ? (ip.numbered[table[at + DEST_INTERFACE]!] ?? null) : route.interface
    if (out === null || !out.up || out.isKernelLink)
      return this.refuse(mp, 'request-unreachable', ERROR_NET_UNREACHABLE, 0)
    // The stack has seen the same ICMP errors as the kernel, so it cuts a datagram for the same path.
    const mtu = isCut ? table[at + DEST_MTU]! : out.mtuOf(family)
    if (!isCut && largestPacket(mp, headerBytes, size) > mtu)
      return this.refuse(mp, 'request-too-big', ERROR_TOO_BIG, mtu)
    table[at + DEST_HOP]! |= SENT
    mp.nextHop = route === null ? nextHopOf(table, at) : route.nextHop
    const isError = this.countRefusal(mp, family, headerBytes, size)
    if (isError && !this.isWithinIcmpRate(mp, family)) return drop(ip, mp, 'icmp-error-rate-limited')
    if (ip.filter === null || (isError ? ip.filter.error(mp, size, out) : ip.filter.output(mp, size, out)))
      transmitUnfiltered(ip, out, mp, family, size, mtu)
  }

  /** The kernel's own limit is off, so that a node has one limit for its ICMP errors, in every mode. */
  private isWithinIcmpRate({ bytes, rptr }: Mblk, family: number): boolean {
    const destination =
      family === 4
        ? v4.ipv4Destination(bytes, rptr)
        : ipv6DestinationWord(bytes, rptr, 0) ^
          ipv6DestinationWord(bytes, rptr, 1) ^
          ipv6DestinationWord(bytes, rptr, 3)
    return this.ip.errorLimit.allow(destination, this.ip.now())
  }

  private refuse(
    mp: Mblk,
    reason: 'request-too-big' | 'request-unreachable',
    error: number,
    mtu: number,
  ): void {
    this.ip.counters[reason]++
    sendErrorUp(this.ip, this.ip.above!.link, mp, error, mtu)
  }

  /** The kernel answers for closed ports, and the node counts that. @returns whether the packet is an ICMP error */
  private countRefusal({ bytes, rptr }: Mblk, family: number, headerBytes: number, size: number): boolean {
    const protocol = family === 4 ? v4.ipv4Protocol(bytes, rptr) : ipv6NextHeader(bytes, rptr)
    const at = rptr + headerBytes
    if (size <= headerBytes + TCP_FLAGS) return false
    if (protocol === IPPROTO_TCP) {
      const flags = bytes[at + TCP_FLAGS]!
      if ((flags & RST) === 0 || this.tcp === null) return false
      // RFC 9293 §3.10.7.1. A connection that is aborted sends RST and ACK with its next sequence number.
      if ((flags & ACK) === 0) this.tcp.counters['no-connection']++
      else if (i32(bytes, at + TCP_SEQUENCE) === 0) this.tcp.counters['no-listener']++
      return false
    }
    if (protocol !== (family === 4 ? IPPROTO_ICMP : IPPROTO_ICMPV6)) return false
    const error = (family === 4 ? errorOfIcmp4 : errorOfIcmp6)(icmpType(bytes, at), icmpCode(bytes, at))
    if (error === ERROR_PORT_UNREACHABLE && this.udp !== null) this.udp.counters['no-listener']++
    return error !== 0
  }

  /** @param at - the destination's entry in the route cache */
  private sendNonUnicast(
    mp: Mblk,
    family: number,
    headerBytes: number,
    size: number,
    at: number,
    isCut: boolean,
  ): void {
    const { ip } = this
    const { table } = ip.destinations
    const kind = table[at + DEST_KIND]
    const routed = ip.numbered[table[at + DEST_INTERFACE]!] ?? null
    if (kind !== KIND_BROADCAST && this.groups.consumeReport(mp, family, headerBytes, size)) return
    const out = (family === 4 ? this.linkOfSource(mp) : null) ?? routed ?? ip.destinations.firstInterface()
    if (out === null || !out.up) return drop(ip, mp, 'request-unreachable')
    const mtu = out.mtuOf(family)
    if (!isCut && largestPacket(mp, headerBytes, size) > mtu) return drop(ip, mp, 'request-too-big')
    if (ip.filter !== null && !ip.filter.output(mp, size, out)) return
    if (kind !== KIND_MULTICAST) this.loopBack(mp, family, size, out)
    mp.nextHop = kind === KIND_BROADCAST ? NEXT_HOP_ALL : 0
    if (out.loopback) freemsg(mp)
    else transmitUnfiltered(ip, out, mp, family, size, mtu)
  }

  /** As for the stack's sockets: a destination that names no link is reached by the link of the source address. */
  private linkOfSource({ bytes, rptr }: Mblk): IpInterface | null {
    const { addresses } = this.ip
    const to = v4.ipv4Destination(bytes, rptr)
    if (addresses.kindOf(0, 0, MAPPED_WORD, to) === KIND_BROADCAST && addresses.subnetOf(to) !== null)
      return null
    const link = addresses.ownerOf4(v4.ipv4Source(bytes, rptr))
    return link === null || link.isKernelLink ? null : link
  }

  /** Gives the stack's sockets a copy, as if from the link. @param mp - borrowed */
  private loopBack(mp: Mblk, family: number, size: number, out: IpInterface): void {
    const { counters, loopback } = this.ip
    if (loopback === null) return
    const copy = dupmsg(mp)
    if (copy === null) return void counters['no-buffers']++
    copy.nextHop = out.index
    copy.flag = MSG_FROM_ABOVE
    transmitUnfiltered(this.ip, loopback, copy, family, size, loopback.mtu)
  }
}
