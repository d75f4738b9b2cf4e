/** Joins the multicast groups that the kernel above reports with IGMP and MLD. The node's links make their own reports. */
import { type AddressWords, isMulticast, MAPPED_WORD, sameWords } from '../../base/address/address.ts'
import { i32, u16 } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { StackError } from '../../base/errors.ts'
import { IPPROTO_ICMPV6, IPPROTO_IGMP, NH_HOP_BY_HOP } from '../../base/wire.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageFrom } from '../../streams/mblk/pullup.ts'
import type { GroupChoice, GroupMember } from '../../transport/groups.ts'
import { groupsOf } from '../ip/addresses/group-choice.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import type { Ip } from '../ip/ip.ts'
import { transmitUnfiltered } from '../ip/output/transmit.ts'
import { pullUpOrDrop } from '../ip/pullup.ts'
import { DEST_INTERFACE } from '../ip/routing/destinations.ts'
import * as record from '../wire/group-records.ts'
import { ICMP6_MLD_DONE, ICMP6_MLD_REPORT, ICMP6_MLD2_REPORT } from '../wire/icmp.ts'
import { IGMP1_REPORT, IGMP2_LEAVE, IGMP2_REPORT, IGMP3_REPORT } from '../wire/igmp.ts'
import { ipv4Protocol } from '../wire/ipv4.ts'
import { ipv6NextHeader } from '../wire/ipv6.ts'
import { generalQuery } from './general-query.ts'

/** Bytes before the first record of a report, and before the group of an older message of MLD. */
const HEADER_BYTES = 8
/** Most sources that are remembered of a group. Beyond that, the node asks for all, and the kernel filters. */
const SOURCES_MAX = 64

const addressAt = (bytes: ReadonlyBytes, at: number, family: number): AddressWords =>
  family === 4
    ? [0, 0, MAPPED_WORD, i32(bytes, at)]
    : [i32(bytes, at), i32(bytes, at + 4), i32(bytes, at + 8), i32(bytes, at + 12)]

type Sources = readonly AddressWords[] | null

/** The wanted sources after a record (RFC 3376 §4.2.12). Null is all, and the kernel drops those that it excludes. */
function applyRecord(before: Sources, type: number, listed: readonly AddressWords[]): Sources {
  if (type === record.MODE_IS_EXCLUDE || type === record.CHANGE_TO_EXCLUDE) return null
  if (type === record.CHANGE_TO_INCLUDE) return listed
  if (before === null) return type === record.MODE_IS_INCLUDE ? listed : null
  const unlisted = before.filter(one => !listed.some(other => sameWords(one, other)))
  return type === record.BLOCK_OLD_SOURCES ? unlisted : [...unlisted, ...listed]
}

export class KernelGroups {
  private readonly ip: Ip
  private readonly link: IpInterface
  private readonly table: GroupChoice
  private readonly members = new Map<string, GroupMember>()

  /** @param link - leads to the kernel */
  constructor(ip: Ip, link: IpInterface) {
    this.ip = ip
    this.link = link
    this.table = groupsOf(ip)
  }

  /** @param packet - a packet to a group; consumed if the result is true */
  consumeReport(packet: Mblk, family: number, headerBytes: number, size: number): boolean {
    const protocol = (family === 4 ? ipv4Protocol : ipv6NextHeader)(packet.bytes, packet.rptr)
    const options = packet.rptr + headerBytes
    const isMld = protocol === NH_HOP_BY_HOP && size > headerBytes && packet.bytes[options] === IPPROTO_ICMPV6
    if (family === 4 ? protocol !== IPPROTO_IGMP : !isMld) return false
    const mp = pullUpOrDrop(this.ip, packet, size)
    if (mp === null) return true
    const { bytes, rptr } = mp
    const at = rptr + headerBytes + (family === 4 ? 0 : 8 + 8 * bytes[rptr + headerBytes + 1]!)
    if (at + HEADER_BYTES <= rptr + size) this.read(bytes, at, rptr + size, family)
    freemsg(mp)
    return true
  }

  /** Asks a kernel whose programs are older than the node. */
  sendQuery(family: 4 | 6): void {
    const query = generalQuery(family)
    const mp = messageFrom(this.ip.arena, query, 0, query.length, 'stack')
    if (mp !== null) transmitUnfiltered(this.ip, this.link, mp, family, query.length, this.link.mtu)
  }

  /** Moves each group to the link that leads to it now. */
  syncLinks(): void {
    for (const member of this.members.values()) {
      const link = this.linkFor(member.group)
      if (link === member.link) continue
      this.table.leave(member)
      member.link = link
      this.join(member)
    }
  }

  leaveAll(): void {
    for (const member of this.members.values()) this.table.leave(member)
    this.members.clear()
  }

  private read(bytes: ReadonlyBytes, start: number, end: number, family: number): void {
    const type = bytes[start]
    const width = family === 4 ? 4 : 16
    if (type !== (family === 4 ? IGMP3_REPORT : ICMP6_MLD2_REPORT)) {
      const at = start + (family === 4 ? 4 : HEADER_BYTES)
      const joins = family === 4 ? type === IGMP1_REPORT || type === IGMP2_REPORT : type === ICMP6_MLD_REPORT
      if (at + width > end || (!joins && type !== (family === 4 ? IGMP2_LEAVE : ICMP6_MLD_DONE))) return
      const change = joins ? record.CHANGE_TO_EXCLUDE : record.CHANGE_TO_INCLUDE
      return this.change(family, addressAt(bytes, at, family), change, [])
    }
    for (let at = start + HEADER_BYTES, left = u16(bytes, start + 6); left > 0 && at + 4 <= end; left--) {
      const length = u16(bytes, at + 2)
      const first = at + 4 + width
      if (first + length * width > end) return
      const listed = Array.from({ length }, (_, i) => addressAt(bytes, first + i * width, family))
      this.change(family, addressAt(bytes, at + 4, family), bytes[at]!, listed)
      at = first + length * width + 4 * bytes[at + 1]!
    }
  }

  private change(family: number, group: AddressWords, type: number, listed: readonly AddressWords[]): void {
    if (!isMulticast({ family: family as 4 | 6, words: group })) return
    const key = group.join()
    const known = this.members.get(key)
    const wanted = applyRecord(known === undefined ? [] : known.sources, type, listed)
    const sources = wanted !== null && wanted.length > SOURCES_MAX ? null : wanted
    if (sources?.length === 0) {
      if (this.members.delete(key)) this.table.leave(known!)
    } else if (known === undefined) {
      const member = { link: this.linkFor(group), group, sources }
      this.members.set(key, member)
      this.join(member)
    } else if (String(sources) !== String(known.sources)) {
      known.sources = sources
      this.table.changed(known)
    }
  }

  private join(member: GroupMember): void {
    try {
      if (member.link !== 0) this.table.join(member)
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      this.members.delete(member.group.join())
      this.ip.runtime.event('warn', 'ip.above', `a Linux program cannot join a group: ${error.message}`)
    }
  }

  private linkFor(group: AddressWords): number {
    const { destinations } = this.ip
    return destinations.table[destinations.find(...group, 0) + DEST_INTERFACE]!
  }
}
