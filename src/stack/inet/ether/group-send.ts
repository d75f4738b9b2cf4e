/**
 * Sends IGMP and MLD messages. Reports go to the address of all report listeners, or in old versions to the group
 * itself.
 */
import type { AddressWords } from '../../base/address/address.ts'
import { fold } from '../../base/checksum.ts'
import {
  ETHERTYPE_IPV4,
  ETHERTYPE_IPV6,
  IPPROTO_ICMPV6,
  IPPROTO_IGMP,
  IPV4_DF,
  IPV6_HEADER_SIZE,
  NH_HOP_BY_HOP,
} from '../../base/wire.ts'
import type { UniqueMblk } from '../../streams/mblk/mblk.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import { GROUP4_HIGH, GROUP6_HIGH, group4Low } from '../wire/ethernet.ts'
import type { GroupRecord } from '../wire/group-records.ts'
import { ICMP6_MLD_DONE, ICMP6_MLD_REPORT, setIcmpChecksum } from '../wire/icmp.ts'
import {
  emitIgmp,
  emitIgmp3Report,
  IGMP_SIZE,
  IGMP1_REPORT,
  IGMP2_LEAVE,
  IGMP2_REPORT,
  igmpRecordBytes,
  setIgmpChecksum,
} from '../wire/igmp.ts'
import { emitIpv4, emitIpv4RouterAlert, IPV4_ALERT_HEADER_SIZE } from '../wire/ipv4.ts'
import { addressSum6, emitIpv6, putIpv6Destination, putIpv6Source } from '../wire/ipv6.ts'
import {
  emitMld,
  emitMld2Report,
  emitRouterAlert,
  MLD_SIZE,
  mldRecordBytes,
  ROUTER_ALERT_HEADER_SIZE,
} from '../wire/mld.ts'
import type { GroupLink } from './group-link.ts'

/** Maximum bytes of records per report, so that it fits on every IPv6 link. */
const RECORDS_BYTES_MAX = 1_200
/** Keeps routers from forwarding the message. */
const HOP_LIMIT = 1
/** RFC 3376 §4: precedence of internetwork control. */
const TYPE_OF_SERVICE = 0xc0

const IGMP_ROUTERS = 0xe0000002 | 0
const IGMP3_ROUTERS = 0xe0000016 | 0
const MLD_ROUTERS: AddressWords = [0xff020000 | 0, 0, 0, 2]
const MLD2_ROUTERS: AddressWords = [0xff020000 | 0, 0, 0, 0x16]

/** Sends records, packing as many into each message as fit. */
function sendBatched(
  records: readonly GroupRecord[],
  bytesOf: (record: GroupRecord) => number,
  send: (part: readonly GroupRecord[], bytes: number) => void,
): void {
  let part: GroupRecord[] = []
  let bytes = 0
  for (const record of records) {
    if (bytes + bytesOf(record) > RECORDS_BYTES_MAX) {
      send(part, bytes)
      part = []
      bytes = 0
    }
    part.push(record)
    bytes += bytesOf(record)
  }
  send(part, bytes)
}

/** @param version - IGMP version @param isChange - as in `GroupReportHost.report` */
export function sendIgmp(
  ether: GroupLink,
  version: number,
  records: readonly GroupRecord[],
  isChange: boolean,
): void {
  if (version === 3)
    return sendBatched(records, igmpRecordBytes, (part, bytes) => {
      const mp = ether.allocBlock(IGMP_SIZE + bytes)
      if (mp === null) return
      mp.wptr += emitIgmp3Report(mp.dblk.bytes, mp.rptr, part, isChange)
      sendOver4(ether, mp, IGMP3_ROUTERS)
    })
  for (const { group, sources } of records) {
    const hasLeft = sources?.length === 0
    // IGMPv1 has no leave message.
    const mp = hasLeft && version === 1 ? null : ether.allocBlock(IGMP_SIZE)
    if (mp === null) continue
    const type = hasLeft ? IGMP2_LEAVE : version === 1 ? IGMP1_REPORT : IGMP2_REPORT
    emitIgmp(mp.dblk.bytes, mp.rptr, type, group[3])
    mp.wptr += IGMP_SIZE
    sendOver4(ether, mp, hasLeft ? IGMP_ROUTERS : group[3])
  }
}

/** @param mp - consumed: the message, checksum 0 */
function sendOver4(ether: GroupLink, mp: UniqueMblk, to: number): void {
  const { bytes } = mp.dblk
  const size = mp.wptr - mp.rptr
  setIgmpChecksum(bytes, mp.rptr, ~fold(sumMessage(mp, 0, size, 0)))
  const from = ether.sourceFor(4, [0, 0, 0xffff, to])?.[3] ?? 0
  // The link's blocks always have enough headroom.
  mp.rptr -= IPV4_ALERT_HEADER_SIZE
  const total = IPV4_ALERT_HEADER_SIZE + size
  emitIpv4(bytes, mp.rptr, TYPE_OF_SERVICE, total, 0, IPV4_DF, HOP_LIMIT, IPPROTO_IGMP, from, to)
  emitIpv4RouterAlert(bytes, mp.rptr)
  ether.counters['group-reports-out']++
  ether.send(mp, GROUP4_HIGH, group4Low(to), ETHERTYPE_IPV4)
}

/**
 * @param version - the matching IGMP version: 2 for MLDv1, 3 for MLDv2
 * @param isChange - as in `GroupReportHost.report`
 */
export function sendMld(
  ether: GroupLink,
  version: number,
  records: readonly GroupRecord[],
  isChange: boolean,
): void {
  if (version === 3)
    return sendBatched(records, mldRecordBytes, (part, bytes) => {
      const mp = ether.allocBlock(bytes + MLD_SIZE)
      if (mp === null) return
      mp.wptr += emitMld2Report(mp.dblk.bytes, mp.rptr, part, isChange)
      sendOver6(ether, mp, MLD2_ROUTERS)
    })
  for (const { group, sources } of records) {
    const mp = ether.allocBlock(MLD_SIZE)
    if (mp === null) continue
    const hasLeft = sources?.length === 0
    emitMld(mp.dblk.bytes, mp.rptr, hasLeft ? ICMP6_MLD_DONE : ICMP6_MLD_REPORT, group)
    mp.wptr += MLD_SIZE
    sendOver6(ether, mp, hasLeft ? MLD_ROUTERS : group)
  }
}

/** @param mp - consumed: the message, checksum 0 */
function sendOver6(ether: GroupLink, mp: UniqueMblk, to: AddressWords): void {
  const { bytes } = mp.dblk
  const size = mp.wptr - mp.rptr
  mp.rptr -= ROUTER_ALERT_HEADER_SIZE
  emitRouterAlert(bytes, mp.rptr, IPPROTO_ICMPV6)
  mp.rptr -= IPV6_HEADER_SIZE
  const at = mp.rptr
  emitIpv6(bytes, at, 0, ROUTER_ALERT_HEADER_SIZE + size, NH_HOP_BY_HOP, HOP_LIMIT)
  // RFC 3590 §4: without a link-local address yet, the source is the unspecified address.
  putIpv6Source(bytes, at, ...(ether.linkLocalAddress ?? ([0, 0, 0, 0] as const)))
  putIpv6Destination(bytes, at, ...to)
  const headerBytes = IPV6_HEADER_SIZE + ROUTER_ALERT_HEADER_SIZE
  const pseudo = fold(addressSum6(bytes, at) + IPPROTO_ICMPV6 + size)
  setIcmpChecksum(bytes, at + headerBytes, ~fold(sumMessage(mp, headerBytes, size, pseudo)))
  ether.counters['group-reports-out']++
  ether.send(mp, GROUP6_HIGH, to[3], ETHERTYPE_IPV6)
}
