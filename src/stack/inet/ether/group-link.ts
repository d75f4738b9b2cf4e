import type { AddressWords, Family } from '../../base/address/address.ts'
import type { IpInterface } from '../ip/addresses/interfaces.ts'
import type { Ip } from '../ip/ip.ts'
import type { Claims } from './claims.ts'
import type { FrameLink } from './frame-link.ts'

/** A link that reports its groups: the part that `groups.ts` and `group-send.ts` need. */
export interface GroupLink extends FrameLink {
  readonly ip: Ip
  readonly link: IpInterface | null
  readonly claims: Claims
  /** Our link-local address, used towards routers. Null if there is none. */
  readonly linkLocalAddress: AddressWords | null
  /** Our source address on this link for messages to `target`. Null if there is none. */
  sourceFor(family: Family, target: AddressWords): AddressWords | null
  schedule(at: number): void
}
