/**
 * The multicast groups that endpoints are in, by link: the groups that a link has to receive and report (RFC 1112 §7.1,
 * RFC 3376 §3.2).
 */
import type { AddressWords } from '../../../base/address/address.ts'
import { sameWords } from '../../../base/address/address.ts'
import { StackError } from '../../../base/errors.ts'
import type { GroupMember } from '../../../transport/groups.ts'

/** Maximum groups per stack. A group counts once for each link. */
export const GROUPS_MAX = 1_024
/**
 * Maximum sources that a link reports per group. Beyond that, the link asks for all sources and the endpoints filter.
 */
export const LINK_SOURCES_MAX = 64

/** A group on one link. */
export interface JoinedGroup {
  readonly link: number
  readonly words: AddressWords
  readonly members: Set<GroupMember>
}

export class GroupTable {
  private list: JoinedGroup[] = []

  get all(): readonly JoinedGroup[] {
    return this.list
  }

  /** Whether any endpoint is in a group. @param link - 0 for any */
  has(link: number, w0: number, w1: number, w2: number, w3: number): boolean {
    const { list } = this
    for (let i = 0; i < list.length; i++) {
      const { link: at, words } = list[i]!
      if (words[3] !== w3 || words[2] !== w2 || words[1] !== w1 || words[0] !== w0) continue
      if (link === 0 || link === at) return true
    }
    return false
  }

  find({ link, group }: GroupMember): JoinedGroup | undefined {
    return this.list.find(each => each.link === link && sameWords(each.words, group))
  }

  /** @throws StackError `ERR_NO_BUFFERS` */
  add(member: GroupMember): JoinedGroup {
    const known = this.find(member)
    if (known === undefined && this.list.length >= GROUPS_MAX)
      throw new StackError('ERR_NO_BUFFERS', `this stack is in ${GROUPS_MAX} groups already`)
    const joined = known ?? { link: member.link, words: member.group, members: new Set<GroupMember>() }
    if (known === undefined) this.list.push(joined)
    joined.members.add(member)
    return joined
  }

  remove(member: GroupMember): JoinedGroup | undefined {
    const joined = this.find(member)
    joined?.members.delete(member)
    if (joined?.members.size === 0) this.list = this.list.filter(each => each !== joined)
    return joined
  }

  /** Removes a deleted link's groups, because its number may soon be reused. */
  removeLink(link: number): void {
    for (const joined of this.list) {
      if (joined.link !== link) continue
      for (const member of joined.members) member.link = 0
    }
    this.list = this.list.filter(joined => joined.link !== link)
  }
}

/**
 * The sources from which a link must accept datagrams to a group: null for all, empty if the group has no members (RFC
 * 3376 §3.2).
 */
export function mergedSources({ members }: JoinedGroup): readonly AddressWords[] | null {
  const wanted: AddressWords[] = []
  for (const { sources } of members) {
    if (sources === null) return null
    for (const source of sources) if (!wanted.some(each => sameWords(each, source))) wanted.push(source)
  }
  return wanted.length > LINK_SOURCES_MAX ? null : wanted
}
