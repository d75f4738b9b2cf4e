/** Membership of multicast groups, as a transport asks IP for it. */
import type { AddressWords, IpAddress } from '../base/address.ts'

/** An endpoint's place in a group on one link. The endpoint has it, and IP looks at it. */
export interface GroupMember {
  /** Number of the IP interface; 0 once the link is gone, and then nothing comes. */
  link: number
  /** Four int32 words; v4-mapped for IPv4. */
  readonly group: AddressWords
  /** Sources from which datagrams are wanted, in the form of `group`; null for all. */
  sources: readonly AddressWords[] | null
}

/** The interface that a transport needs from IP for group members. */
export interface GroupChoice {
  /**
   * Number of the link that a program means.
   * @param at - an address of the link's, or `::%eth0`; without it the link that packets to the group leave by
   * @throws StackError `ERR_DEVICE_GONE` if there is none
   */
  linkFor(group: IpAddress, at?: string): number
  /** @throws StackError `ERR_NO_BUFFERS` at the limit of groups */
  join(member: GroupMember): void
  /** The member's sources are others now. */
  changed(member: GroupMember): void
  leave(member: GroupMember): void
}
