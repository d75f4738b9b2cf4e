/** The multicast groups of a protocol. Links are named, so a membership waits for its link, and outlasts it. */
import { type AddressWords, isMulticast, sameWords } from '../../base/address/address.ts'
import { hasZone } from '../../base/address/zone.ts'
import { StackError } from '../../base/errors.ts'
import { addressArgument } from '../../transport/arguments.ts'
import type { GroupChoice, GroupMember } from '../../transport/groups.ts'
import { INTERFACE, LOCAL } from '../../transport/unitdata.ts'
import { groupsOf } from '../ip/addresses/group-choice.ts'
import type { Ip } from '../ip/ip.ts'

/** Most groups of one protocol. A group counts once for each link. */
const MEMBERSHIPS_MAX = 64

/** Its `link` is 0 while no link has the name. */
interface Membership extends GroupMember {
  readonly linkName: string
  /** Such as `224.0.0.18 on eth0`. */
  readonly text: string
}

function readGroup(call: string, group: string, link: string): AddressWords {
  const address = addressArgument(call, group)
  if (!isMulticast(address))
    throw new StackError('ERR_BAD_ADDRESS', `${call}: ${group} is not a multicast group`)
  if (typeof link !== 'string' || link === '')
    throw new StackError('ERR_BAD_ARGUMENT', `${call} needs a link's name, as in ${call}('${group}', 'eth0')`)
  const [w0, w1, w2, w3] = address.words
  return [w0, hasZone(w0) ? 0 : w1, w2, w3]
}

export class Memberships {
  /** Changed in place, since UDP's endpoint has it too. */
  readonly all: Membership[] = []
  private readonly ip: Ip
  private readonly groups: GroupChoice

  constructor(ip: Ip) {
    this.ip = ip
    this.groups = groupsOf(ip)
  }

  join(text: string, linkName: string): void {
    const group = readGroup('join', text, linkName)
    if (this.indexOf(group, linkName) >= 0) return
    if (this.all.length >= MEMBERSHIPS_MAX)
      throw new StackError('ERR_NO_BUFFERS', `join: the protocol is in ${MEMBERSHIPS_MAX} groups already`)
    this.all.push({ link: 0, group, sources: null, linkName, text: `${text} on ${linkName}` })
    this.syncLinks()
  }

  leave(text: string, linkName: string): void {
    const at = this.indexOf(readGroup('leave', text, linkName), linkName)
    if (at >= 0) this.groups.leave(this.all.splice(at, 1)[0]!)
  }

  leaveAll(): void {
    for (const member of this.all.splice(0)) this.groups.leave(member)
  }

  /** Joins on the links that have appeared. @throws StackError `ERR_NO_BUFFERS` at the stack's limit of groups */
  syncLinks(): void {
    for (const member of this.all) {
      if (member.link !== 0) continue
      member.link = this.ip.interfaces.find(each => each?.name === member.linkName)?.index ?? 0
      if (member.link !== 0) this.groups.join(member)
    }
  }

  /** True for a datagram to a group that the protocol has joined, but only on other links. @param w - of its path */
  isJoinedOnOtherLink(w: Int32Array): boolean {
    let isJoined = false
    for (let i = 0; i < this.all.length; i++) {
      const { group, link } = this.all[i]!
      if (group[0] !== w[LOCAL] || group[2] !== w[LOCAL + 2] || group[3] !== w[LOCAL + 3]) continue
      if (group[1] !== w[LOCAL + 1]) continue
      if (link === w[INTERFACE]) return false
      isJoined = true
    }
    return isJoined
  }

  private indexOf(group: AddressWords, linkName: string): number {
    return this.all.findIndex(each => each.linkName === linkName && sameWords(each.group, group))
  }
}
