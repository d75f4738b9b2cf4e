/** Reports the groups of a link to routers and switches (`group-reports.ts`): IGMP for IPv4, MLD for IPv6. */
import { type AddressWords, type IpAddress, isMapped } from '../../base/address/address.ts'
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
   * Joins or leaves an address's solicited-node group (RFC 4861 §7.2.1). @param isThere - true if added, false if
   * removed
   */
  addressChanged({ family, words }: IpAddress, isThere: boolean): void {
    if (family === 4) return
    // Addresses with the same low 24 bits share the group.
    const others = this.ether.claims.all.filter(
      ({ address }) => address.family === 6 && ((address.words[3] ^ words[3]) & 0xffffff) === 0,
    )
    if (others.length === (isThere ? 1 : 0)) this.change(solicitedNode(words), isThere ? null : [])
  }
}

/** RFC 3810 §6: report every group except all-nodes and those that never leave the host. */
function isReported([w0, w1, w2, w3]: AddressWords): boolean {
  const scope = (w0 >>> 16) & 0x0f
  return scope > 1 && !(scope === 2 && (w1 | w2) === 0 && w3 === 1)
}
