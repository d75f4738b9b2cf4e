/**
 * The groups of an endpoint: `udp.join` and `udp.leave`. Refusals and their errors are as on Linux (ip(7), RFC 3678).
 */
import { type AddressWords, type IpAddress, isMulticast, sameWords } from '../../base/address/address.ts'
import { hasZone } from '../../base/address/zone.ts'
import { StackError } from '../../base/errors.ts'
import { addressArgument, type Fields } from '../../transport/arguments.ts'
import type { GroupChoice, GroupMember } from '../../transport/groups.ts'
import type { UdpState } from './endpoint.ts'
import type { Udp } from './state.ts'

/** Maximum groups per endpoint. A group counts once for each link. */
export const MEMBERSHIPS_MAX = 64
/** Maximum sources that an endpoint may list for one group. */
export const SOURCES_MAX = 64
/** The same limits for IPv4 on Linux: `igmp_max_memberships` and `igmp_max_msf`. */
const LINUX_LIMITS = [20, 10] as const

/** The checked arguments of a request. */
interface MembershipRequest {
  readonly groups: GroupChoice
  readonly group: IpAddress
  readonly iface: string | undefined
  /** Null for all sources. */
  readonly source: AddressWords | null
}

/** @throws StackError `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`, `ERR_NETWORK_DOWN` */
function read(udp: Udp, e: UdpState, command: string, argument: Fields): MembershipRequest {
  const given = addressArgument(command, argument['group'])
  if (!isMulticast(given))
    throw new StackError('ERR_BAD_ADDRESS', `${command}: ${argument['group']} is not a group`)
  if (given.family === 6 ? e.family === 4 : e.ipv6Only)
    throw new StackError(
      'ERR_BAD_ADDRESS',
      `${command}: ${argument['group']} is not a group for this endpoint`,
    )
  const source = argument['source'] === undefined ? null : addressArgument(command, argument['source'])
  if (source !== null && source.family !== given.family)
    throw new StackError('ERR_BAD_ADDRESS', `${command}: source and group are of two families`)
  const iface = argument['interface']
  if (iface !== undefined && typeof iface !== 'string')
    throw new StackError('ERR_BAD_ARGUMENT', `${command}: interface has to be text`)
  if (udp.groups === null) throw new StackError('ERR_NETWORK_DOWN', `${command}: nothing is below udp`)
  return { groups: udp.groups, group: given, iface, source: source?.words ?? null }
}

/** The group's address as on the wire, without the zone that selected the link. */
const wireWords = ({ family, words }: IpAddress): AddressWords =>
  family === 6 && hasZone(words[0]) ? [words[0], 0, words[2], words[3]] : words

/**
 * Joins a multicast group for all sources, or adds one source.
 * @throws StackError `ERR_DEVICE_GONE` for an unknown link, `ERR_ADDR_IN_USE` if already joined,
 * `ERR_ADDR_NOT_AVAILABLE` if the source is already listed, `ERR_NO_BUFFERS` at a limit, `ERR_BAD_ADDRESS`
 */
export function join(udp: Udp, e: UdpState, argument: Fields): void {
  const { iface, group, groups, source } = read(udp, e, 'join', argument)
  const link = groups.linkFor(group, iface)
  const words = wireWords(group)
  const [groupsMax, sourcesMax] =
    udp.mimicsLinux && group.family === 4 ? LINUX_LIMITS : [MEMBERSHIPS_MAX, SOURCES_MAX]
  const member = e.groups.find(each => each.link === link && sameWords(each.group, words))
  if (member === undefined) {
    if (e.groups.length >= groupsMax)
      throw new StackError('ERR_NO_BUFFERS', `join: the endpoint is in ${groupsMax} groups already`)
    const added: GroupMember = { link, group: words, sources: source === null ? null : [source] }
    groups.join(added)
    e.groups = [...e.groups, added]
    return
  }
  if (source === null) throw new StackError('ERR_ADDR_IN_USE', 'join: the endpoint is in the group already')
  const sources = member.sources ?? []
  if (sources.some(each => sameWords(each, source)))
    throw new StackError('ERR_ADDR_NOT_AVAILABLE', 'join: the endpoint has that source already')
  if (sources.length >= sourcesMax)
    throw new StackError(
      'ERR_NO_BUFFERS',
      `join: the endpoint has ${sourcesMax} sources of the group already`,
    )
  member.sources = [...sources, source]
  groups.changed(member)
}

/**
 * Leaves a group, or one source of it.
 * @throws StackError `ERR_ADDR_NOT_AVAILABLE` if the endpoint is not in the group or has no such source,
 * `ERR_BAD_ADDRESS`
 */
export function leave(udp: Udp, e: UdpState, argument: Fields): void {
  const { iface, group, groups, source } = read(udp, e, 'leave', argument)
  const words = wireWords(group)
  const link = iface === undefined && words[1] === group.words[1] ? 0 : linkOrNone(groups, group, iface)
  const member = e.groups.find(each => (link === 0 || each.link === link) && sameWords(each.group, words))
  if (member === undefined)
    throw new StackError(
      source === null ? 'ERR_ADDR_NOT_AVAILABLE' : 'ERR_BAD_ARGUMENT',
      'leave: the endpoint is not in the group',
    )
  const rest = source === null ? [] : member.sources?.filter(each => !sameWords(each, source))
  if (rest === undefined || (source !== null && rest.length === member.sources?.length))
    throw new StackError('ERR_ADDR_NOT_AVAILABLE', 'leave: the endpoint has no such source')
  if (rest.length > 0) {
    member.sources = rest
    return groups.changed(member)
  }
  groups.leave(member)
  e.groups = e.groups.filter(each => each !== member)
}

/** @returns -1 for an unknown link */
export function linkOrNone(groups: GroupChoice, group: IpAddress, at: string | undefined): number {
  try {
    return groups.linkFor(group, at)
  } catch (error) {
    if (error instanceof StackError) return -1
    throw error
  }
}

/** Leaves all groups when the endpoint closes. */
export function leaveAll(udp: Udp, e: UdpState): void {
  for (const member of e.groups) udp.groups?.leave(member)
  e.groups = []
}
