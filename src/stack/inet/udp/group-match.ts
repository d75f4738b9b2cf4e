/** Matches multicast datagrams to the endpoints that joined their group. */
import { type AddressWords, isMulticastV4, isMulticastV6 } from '../../base/address/address.ts'
import { hasZone } from '../../base/address/zone.ts'
import { FAMILY, INTERFACE, LOCAL, REMOTE } from '../../transport/unitdata.ts'
import type { UdpState } from './endpoint.ts'

const ALL_HOSTS = 0xe0000001 | 0

/** Whether a request's destination is a group. @param at - index of the control block's first word */
export function isToGroup(words: Int32Array, at: number): boolean {
  return words[at + FAMILY] === 4
    ? isMulticastV4(words[at + REMOTE + 3]!)
    : isMulticastV6(words[at + REMOTE]!)
}

/**
 * Whether an endpoint wants a broadcast or multicast datagram. It wants every broadcast, datagrams to a group that
 * every host is in, and datagrams to a group of its own that arrive on the link on which it joined.
 * @param isAsLinux - it wants every group of its own family that the host is in (IP_MULTICAST_ALL of ip(7)), and no
 * other that it has not joined
 */
export function acceptsGroupDatagram(
  e: UdpState,
  words: Int32Array,
  at: number,
  v4: boolean,
  isAsLinux: boolean,
): boolean {
  const w0 = words[at + LOCAL]!
  const w3 = words[at + LOCAL + 3]!
  if (v4 ? !isMulticastV4(w3) : isImplicitGroup(w0, words[at + LOCAL + 2]!, w3)) return true
  if (v4 && w3 === ALL_HOSTS && !isAsLinux) return true
  const { groups } = e
  for (let i = 0; i < groups.length; i++) {
    const { group, link, sources } = groups[i]!
    if (link !== words[at + INTERFACE] || group[3] !== w3 || group[2] !== words[at + LOCAL + 2]) continue
    if (group[1] !== words[at + LOCAL + 1] || group[0] !== w0) continue
    return sources === null || hasSource(sources, words, at)
  }
  return isAsLinux && v4 === (e.family === 4)
}

/** Whether the host is in the group. IP also passes up other groups on the loopback, and ignores lists of sources. */
export function hasGroupMember(endpoints: Iterable<UdpState>, words: Int32Array, at: number): boolean {
  for (const e of endpoints)
    if (acceptsGroupDatagram(e, words, at, words[at + FAMILY] === 4, false)) return true
  return false
}

/** Whether a group is one that every host is in: all-nodes or a solicited-node group (RFC 4291 §2.8). */
function isImplicitGroup(w0: number, w2: number, w3: number): boolean {
  return hasZone(w0) && ((w2 === 0 && w3 === 1) || (w2 === 1 && w3 >>> 24 === 0xff))
}

function hasSource(sources: readonly AddressWords[], words: Int32Array, at: number): boolean {
  for (let i = 0; i < sources.length; i++) {
    const source = sources[i]!
    if (source[3] !== words[at + REMOTE + 3] || source[2] !== words[at + REMOTE + 2]) continue
    // A link-local source listed without a zone matches that address on the group's link.
    if (source[0] === words[at + REMOTE] && (source[1] === words[at + REMOTE + 1] || source[1] === 0))
      return true
  }
  return false
}
