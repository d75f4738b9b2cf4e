/**
 * Joins the stack of one processor to those of the others. The kernel places packets by flow, which is nearly always
 * right. A datagram for which this stack has no connection, listener or endpoint goes to the next processor, and so
 * round the node. If none wants it, the one where it arrived answers with a reset or an ICMP error.
 * A packet goes round in the same way to find the filter that tracks its connection.
 * Fragments, packets for groups and all that concerns neighbours go to the first processor.
 * With a filter, so does all traffic of a kernel above the stack, so that one table sees both directions of its flows.
 *
 * Each thread keeps its own path MTUs, so ICMP errors reach all threads.
 */

import { isMulticastV4, isMulticastV6 } from '../../base/address/address.ts'
import {
  IPPROTO_ICMP,
  IPPROTO_ICMPV6,
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV4_HEADER_SIZE,
  IPV6_HEADER_SIZE,
} from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { type AnyQueue, builtIn, type DriverInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { qenable, WR } from '../../streams/queue.ts'
import { holdsRead, READ_PACKETS, readCost } from '../../streams/read-bound.ts'
import { Stream } from '../../streams/stream.ts'
import { portClaimsOf } from '../../transport/port-claims.ts'
import { Ether } from '../ether/ether.ts'
import { frameInput } from '../ether/input.ts'
import { answerWhoHas, followerModule, learnNeighbour, primaryModule } from '../ether/shared-neighbours.ts'
import { errorOfIcmp4, errorOfIcmp6 } from '../icmp/errors.ts'
import { MSG_FROM_ABOVE } from '../ip/above.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import { MSG_FILTERED } from '../ip/filter-hooks.ts'
import { input4, isWhole, local4 } from '../ip/input/input4.ts'
import { input6, isExtension, local6 } from '../ip/input/input6.ts'
import type { Ip } from '../ip/ip.ts'
import { type FilterOffer, type Sharing, sharings } from '../ip/sharing.ts'
import type { Tcp } from '../tcp/tcp.ts'
import type { Udp } from '../udp/state.ts'
import { ICMP4_ECHO_REPLY, ICMP6_ECHO_REPLY, icmpCode, icmpType } from '../wire/icmp.ts'
import { ipv4Destination } from '../wire/ipv4.ts'
import { ipv6DestinationWord, ipv6NextHeader } from '../wire/ipv6.ts'
import { Mail, type MailMemory } from './mail.ts'
import { type ShareCounters, ShareOutbox } from './outbox.ts'
import * as record from './records.ts'
import { LENGTH, type RecordRing } from './ring.ts'
import { SocketLookup } from './socket-lookup.ts'
import { StackTables } from './tables.ts'

export class StackShare implements Sharing {
  /** The addresses, routes and groups that the processors have in common. */
  readonly tables: StackTables
  readonly tracked: Int32Array
  readonly kernelPorts: SharedArrayBuffer
  readonly filters = new Map<number, FilterOffer>()
  private readonly ip: Ip
  private readonly mail: Mail
  private readonly outbox: ShareOutbox
  private readonly socketLookup: SocketLookup
  private readonly stream: Stream
  /** Number of processors that the datagram in hand has passed. */
  private hops = 0
  /** The same for the packet that a filter is offered, and that filter. */
  private readonly offered = { hops: 0, filter: 0 }
  private isAsleep = false
  /** Packets that this run has taken from the ring in hand, as `readCost` counts them. */
  private packetsRead = 0

  /** Call it before the stack has links. */
  constructor(ip: Ip, tcp: Tcp, udp: Udp, memory: MailMemory, index: number) {
    this.ip = ip
    this.mail = new Mail(memory, index)
    this.outbox = new ShareOutbox(this.mail, ip.runtime.drops)
    this.socketLookup = new SocketLookup(tcp, udp)
    this.tables = new StackTables(ip)
    udp.portShare = { index, count: this.mail.count }
    tcp.portShare = {
      ...udp.portShare,
      isClaimed: port => portClaimsOf(ip.runtime)?.has('tcp', port) === true,
    }
    this.tracked = new Int32Array(memory.tracked)
    this.kernelPorts = memory.kernelPorts
    ip.sharing = this
    sharings.set(ip.runtime, this)
    ip.runtime.registry.unregister('ether')
    ip.runtime.registry.register((index === 0 ? primaryModule : followerModule)(ip, this.outbox))
    this.stream = Stream.open(ip.runtime, this.driver(), { name: 'share' })
    this.wake()
  }

  get counters(): ShareCounters {
    return this.outbox.counters
  }

  /** For a loop that polls. @returns whether a record waits; the run queue then takes it */
  readonly poll = (): boolean => {
    if (!this.mail.hasPending) return false
    qenable(WR(this.stream.bottom))
    return true
  }

  close(): void {
    this.ip.sharing = null
    sharings.delete(this.ip.runtime)
    this.stream.close()
    this.mail.ringDoorbell(this.mail.index)
  }

  // ---- what leaves

  steerToPrimary(from: IpInterface, mp: Mblk): boolean {
    if (this.mail.index === 0 || (isPlain(mp) && !(from.isKernelLink && this.ip.filter !== null)))
      return false
    this.outbox.sendToPrimary(record.PACKET, from, mp)
    return true
  }

  steerToNext(
    from: IpInterface,
    mp: Mblk,
    protocol: number,
    offset: number,
    nextHeaderAt: number,
    notUnicast: boolean,
  ): boolean {
    const { ip, mail, hops, counters } = this
    this.hops = 0
    if (hops === mail.count || (!notUnicast && ip.above?.isOnlyForKernel(mp, protocol, offset))) {
      if (ip.above === null) counters.unwanted++
      if (ip.above === null || ip.filter === null || mail.index === 0) return false
      this.pass(0, mail.count, from, mp, protocol, offset, nextHeaderAt, notUnicast)
      freemsg(mp)
      return true
    }
    // Any processor may have sent the packet that an error quotes, and each has to learn a path's MTU.
    const isForAll = isIcmpError(mp, protocol, offset)
    if (isForAll && hops === 0 && ip.filter?.input(mp, messageBytes(mp), from, notUnicast) === false)
      return true
    if (isForAll) mp.flag = MSG_FILTERED
    if (isForAll ? hops + 1 === mail.count : this.hasLocalSocket(from, mp, protocol, offset, notUnicast))
      return false
    this.pass((mail.index + 1) % mail.count, hops + 1, from, mp, protocol, offset, nextHeaderAt, notUnicast)
    if (!isForAll) freemsg(mp)
    return !isForAll
  }

  private pass(
    to: number,
    hops: number,
    from: IpInterface,
    mp: BorrowedMblk,
    protocol: number,
    offset: number,
    nextHeaderAt: number,
    notUnicast: boolean,
  ): void {
    this.counters['passed-on']++
    const at = this.outbox.begin(to, record.DATAGRAM, from, mp)
    if (at < 0) return
    const { words } = this.mail.to[to]!
    words[at + record.HOPS] = hops
    words[at + record.PROTOCOL] = protocol
    words[at + record.OFFSET] = offset
    words[at + record.NEXT_HEADER_AT] = nextHeaderAt
    words[at + record.NOT_UNICAST] = notUnicast ? 1 | (mp.flag & MSG_FROM_ABOVE) : 0
    record.writeAddresses(words, at, this.ip.packet)
    this.mail.send(to)
  }

  steerToFilter(filter: number, pathKey: number, mp: BorrowedMblk): boolean {
    const { mail, offered } = this
    const hops = filter === offered.filter ? offered.hops : 0
    if (hops === mail.count) return false
    this.counters['passed-on']++
    const to = (mail.index + 1) % mail.count
    const at = this.outbox.begin(to, record.UNFILTERED, null, mp)
    if (at < 0) return true
    const { words } = mail.to[to]!
    words[at + record.HOPS] = hops + 1
    words[at + record.FILTER] = filter
    words[at + record.PATH_KEY] = pathKey
    if (mp.nextHop > 0) record.writeGateway(words, at, this.ip.routes.gateways, mp.nextHop)
    mail.send(to)
    return true
  }

  private hasLocalSocket(
    from: IpInterface,
    mp: Mblk,
    protocol: number,
    offset: number,
    notUnicast: boolean,
  ): boolean {
    const { ip, socketLookup: wanted } = this
    if (protocol === IPPROTO_TCP) return notUnicast || wanted.matchesTcp(ip.packet, mp, offset)
    if (protocol === IPPROTO_UDP) return wanted.matchesUdp(ip.packet, mp, offset, from.index, notUnicast)
    if (!isIcmp(mp, protocol, offset)) return ip.bound[protocol] !== null
    // Only the first processor pings. Any one answers a request.
    const reply = protocol === IPPROTO_ICMP ? ICMP4_ECHO_REPLY : ICMP6_ECHO_REPLY
    return this.mail.index === 0 || icmpType(mp.bytes, mp.rptr + offset) !== reply
  }

  // ---- what comes

  private driver(): DriverInfo<null> {
    return builtIn({
      name: 'share',
      driver: true,
      hiwat: 1,
      lowat: 0,
      open: q => {
        WR(q).level = q.scheduler.devices
        return null
      },
      close: () => {},
      read: { put: putnext },
      write: { put: (_, mp) => freemsg(mp), service: q => this.serve(q) },
      counters: () => this.counters,
    })
  }

  private readonly wake = (): void => {
    this.isAsleep = false
    if (this.ip.sharing === this) qenable(WR(this.stream.bottom))
  }

  private serve(q: AnyQueue): void {
    if (holdsRead(q)) return
    const { mail } = this
    for (let i = 0; i < mail.from.length; i++) {
      const ring = mail.from[i]!
      this.packetsRead = 0
      for (
        let at = ring.peek();
        this.packetsRead < READ_PACKETS && at >= 0;
        this.packetsRead++, at = ring.peek()
      )
        try {
          this.receive(ring, at)
        } finally {
          ring.release(at)
        }
    }
    if (mail.hasPending) return qenable(q)
    if (this.isAsleep) return
    this.isAsleep = true
    mail.sleep(this.wake)
  }

  private receive(ring: RecordRing, at: number): void {
    const { ip, counters } = this
    const { words } = ring
    const kind = words[at + record.KIND]
    const link = ip.interfaces[words[at + record.LINK]!] ?? null
    const ether = link?.announcer instanceof Ether ? link.announcer : null
    const needsEther = kind !== record.PACKET && kind !== record.DATAGRAM
    if (kind === record.UNFILTERED) return this.offer(ring, at)
    if (link === null || link.zone !== words[at + record.ZONE] || (needsEther && ether === null)) {
      counters['link-gone']++
      return
    }
    if (kind === record.WHO_HAS) return answerWhoHas(ether!, record.readNeighbour(words, at))
    if (kind === record.IS_AT) return learnNeighbour(ether!, words, at)
    const mp = this.take(ring, at)
    if (mp === null) return
    if (kind === record.FRAME) frameInput(ether!, ether!.out.other, mp)
    else if (kind === record.DATAGRAM) this.deliver(link, mp, words, at)
    else if (link === ip.above?.link) ip.above.output(mp)
    else if (mp.bytes[mp.rptr]! >> 4 === 4) input4(ip, link, mp)
    else input6(ip, link, mp)
  }

  private take(ring: RecordRing, at: number): Mblk | null {
    const mp = record.readPacket(ring, at, this.ip.arena)
    this.counters[mp === null ? 'no-buffers' : 'received']++
    if (mp !== null) this.packetsRead += readCost(mp, ring.words[at + record.KIND] === record.FRAME) - 1
    return mp
  }

  private offer(ring: RecordRing, at: number): void {
    const { offered } = this
    const mp = this.take(ring, at)
    if (mp === null) return
    if (mp.nextHop > 0) mp.nextHop = record.readGateway(ring.words, at, this.ip.routes.gateways)
    const pathKey = ring.words[at + record.PATH_KEY]!
    offered.filter = ring.words[at + record.FILTER]!
    offered.hops = ring.words[at + record.HOPS]!
    const offer = this.filters.get(offered.filter)
    if (offer === undefined && this.steerToFilter(offered.filter, pathKey, mp)) freemsg(mp)
    else if (!offer?.(mp, pathKey)) {
      this.counters['no-buffers']++
      freemsg(mp)
    }
    offered.hops = 0
  }

  private deliver(link: IpInterface, mp: Mblk, words: Int32Array, at: number): void {
    const { ip } = this
    const offset = words[at + record.OFFSET]!
    const size = words[at + LENGTH]!
    const notUnicast = words[at + record.NOT_UNICAST] !== 0
    mp.flag |= words[at + record.NOT_UNICAST]! & MSG_FROM_ABOVE
    record.readAddresses(words, at, ip.packet)
    this.hops = words[at + record.HOPS]!
    if (mp.bytes[mp.rptr]! >> 4 === 4) local4(ip, link, mp, offset, size, notUnicast)
    else
      local6(
        ip,
        link,
        mp,
        words[at + record.PROTOCOL]!,
        offset,
        words[at + record.NEXT_HEADER_AT]!,
        size,
        notUnicast,
      )
  }
}

/** False for a fragment, a packet to a group, and one whose headers would take more than a glance. */
function isPlain({ bytes, rptr, wptr }: Mblk): boolean {
  const version = bytes[rptr]! >> 4
  if (version === 4)
    return (
      wptr - rptr >= IPV4_HEADER_SIZE && isWhole(bytes, rptr) && !isMulticastV4(ipv4Destination(bytes, rptr))
    )
  if (version !== 6) return true
  return (
    wptr - rptr >= IPV6_HEADER_SIZE &&
    !isExtension(ipv6NextHeader(bytes, rptr)) &&
    !isMulticastV6(ipv6DestinationWord(bytes, rptr, 0))
  )
}

/** True for ICMP of the packet's own family, with a type and a code. */
const isIcmp = ({ bytes, rptr, wptr }: Mblk, protocol: number, offset: number): boolean =>
  protocol === (bytes[rptr]! >> 4 === 4 ? IPPROTO_ICMP : IPPROTO_ICMPV6) && wptr - rptr >= offset + 2

function isIcmpError(mp: Mblk, protocol: number, offset: number): boolean {
  if (!isIcmp(mp, protocol, offset)) return false
  const errorOf = protocol === IPPROTO_ICMP ? errorOfIcmp4 : errorOfIcmp6
  return errorOf(icmpType(mp.bytes, mp.rptr + offset), icmpCode(mp.bytes, mp.rptr + offset)) !== 0
}
