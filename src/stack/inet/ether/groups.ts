/**
 * Reports the groups of a link to routers and switches (`group-reports.ts`): IGMP for IPv4, MLD for IPv6.
 *
 * Changes are reported twice, and queries are answered after a random delay. After a query of an older version, that
 * version is used for 260 s. Solicited-node groups are reported too, and reports are never suppressed. If a group has
 * more than 64 sources, the link requests all sources and filters them locally.
 */
import { type AddressWords, isMapped, network } from '../../base/address/address.ts'
import { hasAnycast } from '../ip/addresses/addresses.ts'
import type { GroupRecord } from '../wire/group-records.ts'
import type { GroupLink } from './group-link.ts'
import { GroupReports } from './group-reports.ts'
import { sendIgmp, sendMld } from './group-send.ts'
import { solicitedNode } from './solicited-node.ts'

const ALL_HOSTS = 0xe0000001 | 0

export class LinkGroups {
  readonly igmp: GroupReports
  readonly mld: GroupReports
  private readonly ether: GroupLink
  /** The solicited-node groups that were joined, by their last word. */
  private solicited = new Map<number, AddressWords>()

  constructor(ether: GroupLink) {
    const { identity } = ether.ip.runtime
    const schedule = (at: number): void => ether.schedule(at)
    const by =
      (send: typeof sendIgmp) =>
      (version: number, records: readonly GroupRecord[], isChange: boolean): void =>
        send(ether, version, records, isChange)
    this.ether = ether
    this.igmp = new GroupReports({ report: by(sendIgmp), schedule }, identity)
    this.mld = new GroupReports({ report: by(sendMld), schedule }, identity)
  }

  expire(now: number): number {
    const [a, b] = [this.igmp.expire(now), this.mld.expire(now)]
    return a < 0 || (b >= 0 && b < a) ? b : a
  }

  linkUp(now: number): void {
    this.igmp.linkUp(now)
    this.mld.linkUp(now)
  }

  clear(): void {
    this.igmp.clear()
    this.mld.clear()
    this.solicited.clear()
  }

  /** @param sources - as `GroupRecord.sources` */
  change(group: AddressWords, sources: readonly AddressWords[] | null): void {
    const [w0, w1, w2, w3] = group
    const now = this.ether.ip.now()
    if (isMapped(w0, w1, w2)) {
      if (w3 !== ALL_HOSTS) this.igmp.change(group, sources, now)
    } else if (isReported(group)) this.mld.change(group, sources, now)
  }

  /**
   * Joins the solicited-node groups of the link's addresses, a router's anycast ones too (RFC 4861 §7.2.1).
   * @param skipsReport - report the new groups only in answer to a query
   */
  syncAddresses(skipsReport = false): void {
    const { claims, ip, link } = this.ether
    const addresses = claims.all.flatMap(({ address }) => (address.family === 6 ? [address.words] : []))
    for (const own of ip.forwarding ? ip.addresses.all : [])
      if (own.interface === link && hasAnycast(own.prefix)) addresses.push(network(own.prefix).address.words)
    const before = this.solicited
    // Addresses with the same low 24 bits share the group.
    const wanted = new Map(addresses.map(solicitedNode).map(group => [group[3], group]))
    this.solicited = wanted
    for (const [key, group] of before) if (!wanted.has(key)) this.change(group, [])
    for (const [key, group] of wanted) {
      if (before.has(key)) continue
      if (skipsReport) this.mld.joinWithoutReport(group)
      else this.change(group, null)
    }
  }
}

/** RFC 3810 §6: report every group except all-nodes and those that never leave the host. */
function isReported([w0, w1, w2, w3]: AddressWords): boolean {
  const scope = (w0 >>> 16) & 0x0f
  return scope > 1 && !(scope === 2 && (w1 | w2) === 0 && w3 === 1)
}
