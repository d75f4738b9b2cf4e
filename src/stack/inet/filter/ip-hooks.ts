/** Puts a filter into IP, where it sees the packets of all links and knows which of them are forwarded. */
import { MAPPED_WORD } from '../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { INTERFACES_MAX, type IpInterface } from '../ip/addresses/interfaces.ts'
import { type FilterHooks, MSG_STATE_SHIFT } from '../ip/filter-hooks.ts'
import { input4 } from '../ip/input/input4.ts'
import { input6 } from '../ip/input/input6.ts'
import type { Ip } from '../ip/ip.ts'
import { packetInput } from '../ip/module.ts'
import { transmitUnfiltered } from '../ip/output/transmit.ts'
import { DEST_INTERFACE, DEST_MTU, DEST_SOURCE, nextHopOf } from '../ip/routing/destinations.ts'
import { replyRoute } from '../ip/routing/own-route.ts'
import { ACCEPT, PATH_FORWARD, PATH_INPUT, PATH_OUTPUT, REJECT } from './compile.ts'
import { CT_RELATED, F_DESTINATION, F_SOURCE } from './fields.ts'
import { type FilteredLink, filteredLink, HOLD, inLinkOf, NO_LINK, RuleFilter } from './filter.ts'
import { splitDatagrams } from './packet-bounds.ts'
import { makeRejectReply } from './reject-reply.ts'

export class IpFilter implements FilterHooks {
  readonly filter: RuleFilter
  private readonly ip: Ip
  /** By the number of an interface: the interface that had it last, and its link. */
  private readonly interfaces = new Array<IpInterface | null>(INTERFACES_MAX + 1).fill(null)
  private readonly links = new Array<FilteredLink>(INTERFACES_MAX + 1).fill(NO_LINK)
  /** The link of the super-datagram that is being split. */
  private splitFrom: IpInterface | null = null
  private readonly onDatagram = (mp: Mblk): void => packetInput(this.ip, this.splitFrom!, mp)

  constructor(ip: Ip, connections?: number) {
    this.ip = ip
    this.filter = new RuleFilter(ip.runtime, connections)
    this.filter.links = () =>
      ip.interfaces.flatMap(link => (link === null ? [] : [[link.name, link.out] as const]))
    this.filter.joinSiblings((mp, pathKey) => {
      const from = ip.interfaces[inLinkOf(pathKey)] ?? null
      const input = mp.bytes[mp.rptr]! >> 4 === 4 ? input4 : input6
      if (from !== null) input(ip, from, mp)
      return from !== null
    })
  }

  checkLinks(): void {
    this.filter.refuseUnseen()
  }

  superDatagram(mp: Mblk, from: IpInterface): boolean {
    if (!this.filter.isActive) return true
    const before = this.splitFrom
    this.splitFrom = from
    splitDatagrams(this.filter.counters, mp, 0, this.onDatagram)
    this.splitFrom = before
    return false
  }

  input(mp: Mblk, size: number, from: IpInterface, notUnicast: boolean): boolean {
    if (!this.filter.isActive) return true
    const verdict = this.filter.judge(mp, 0, size, PATH_INPUT, this.linkOf(from), NO_LINK, notUnicast)
    return verdict === ACCEPT || this.refuse(mp, verdict, from, false)
  }

  forward(mp: Mblk, size: number, from: IpInterface, out: IpInterface): boolean {
    const { filter } = this
    if (!filter.isActive) return true
    const verdict = filter.judge(mp, 0, size, PATH_FORWARD, this.linkOf(from), this.linkOf(out), false)
    if (verdict === HOLD) this.hold(mp, from)
    else if (verdict !== ACCEPT) this.refuse(mp, verdict, from, true)
    if (verdict !== HOLD) filter.releaseFragments()
    return verdict === ACCEPT
  }

  output(mp: Mblk, size: number, out: IpInterface): boolean {
    if (!this.filter.isActive) return true
    const verdict = this.filter.judge(mp, 0, size, PATH_OUTPUT, NO_LINK, this.linkOf(out), false)
    return verdict === ACCEPT || this.refuse(mp, verdict, out, false)
  }

  error(mp: Mblk, size: number, out: IpInterface): boolean {
    this.filter.isOwnError = true
    try {
      return this.output(mp, size, out)
    } catch (error) {
      // No queue holds this message, so nothing else would free it.
      freemsg(mp)
      throw error
    } finally {
      // Otherwise all later packets would count as related, which most rule sets accept.
      this.filter.isOwnError = false
    }
  }

  private linkOf(link: IpInterface): FilteredLink {
    const { index } = link
    if (this.interfaces[index] !== link) {
      this.interfaces[index] = link
      this.links[index] = filteredLink(index, link.name, link.loopback)
      this.filter.forgetVerdicts()
    }
    return this.links[index]!
  }

  private hold(mp: Mblk, from: IpInterface): void {
    this.filter.hold(mp, held => packetInput(this.ip, from, held))
  }

  private refuse(mp: Mblk, verdict: number, link: IpInterface, isRouter: boolean): false {
    if (verdict === REJECT) this.sendReject(mp, link, isRouter)
    freemsg(mp)
    return false
  }

  /** Sends the answer of `reject`. A router sends ICMP from its own address; a reset must come from the peer's. */
  private sendReject(mp: Mblk, link: IpInterface, isRouter: boolean): void {
    const { ip } = this
    const { packet, evaluation } = this.filter
    const { fields, rejection } = evaluation
    const { table } = ip.destinations
    const first = fields[F_SOURCE]!
    const second = first === LINK_LOCAL_WORD && !link.loopback ? link.zone : fields[F_SOURCE + 1]!
    const third = packet.family === 4 ? MAPPED_WORD : fields[F_SOURCE + 2]!
    const way = ip.destinations.find(first, second, third, packet.source, 0)
    const route = replyRoute(ip, way, mp)
    const out = route?.interface ?? ip.numbered[table[way + DEST_INTERFACE]!] ?? null
    if (out === null || !out.up) return
    const source = route === null ? null : ip.multipath!.sourceOn(route)
    const reply =
      isRouter && rejection !== 'reset'
        ? makeRejectReply(
            ip.arena,
            packet,
            rejection,
            source ?? table,
            source === null ? way + DEST_SOURCE : 0,
          )
        : makeRejectReply(ip.arena, packet, rejection, fields, F_DESTINATION)
    if (reply === null) return
    if (out.loopback) reply.flag = CT_RELATED << MSG_STATE_SHIFT
    reply.nextHop = route?.nextHop ?? nextHopOf(table, way)
    transmitUnfiltered(ip, out, reply, packet.family, reply.wptr - reply.rptr, table[way + DEST_MTU]!)
  }
}
