/** Reads packet fields for filters, without modifying or pulling up the blocks. */

import {
  IPPROTO_SCTP,
  IPPROTO_TCP,
  IPPROTO_UDP,
  IPV6_HEADER_SIZE,
  NH_DESTINATION,
  NH_FRAGMENT,
  NH_HOP_BY_HOP,
  NH_ROUTING,
} from '../base/wire.ts'
import type { BorrowedMblk } from '../streams/index.ts'
import { byteAt } from '../streams/mblk/byte-at.ts'

const EXTENSIONS_MAX = 8

function u16At(mp: BorrowedMblk, offset: number): number {
  const low = byteAt(mp, offset + 1)
  return low < 0 ? -1 : (byteAt(mp, offset) << 8) | low
}

/** Fields of one packet: filled by {@link readFields}, and reused for the next. */
export interface FlowFields {
  /** IP version: 4 or 6, or 0 if it is not an IP packet. */
  version: number
  /** The transport's protocol number, -1 if it cannot be determined. */
  protocol: number
  /** The ports, or -1 for a protocol without ports, a non-first fragment or a truncated packet. */
  sourcePort: number
  destinationPort: number
}

export const makeFields = (): FlowFields => ({
  version: 0,
  protocol: -1,
  sourcePort: -1,
  destinationPort: -1,
})

/** @param mp - borrowed: a packet, its IP header first */
export function readFields(mp: BorrowedMblk, fields: FlowFields): void {
  const first = byteAt(mp, 0)
  const version = first >> 4
  fields.version = version === 4 || version === 6 ? version : 0
  fields.protocol = -1
  fields.sourcePort = -1
  fields.destinationPort = -1
  const transport = version === 4 ? readV4(mp, first, fields) : version === 6 ? readV6(mp, fields) : -1
  const { protocol } = fields
  if (transport < 0 || (protocol !== IPPROTO_TCP && protocol !== IPPROTO_UDP && protocol !== IPPROTO_SCTP))
    return
  fields.sourcePort = u16At(mp, transport)
  fields.destinationPort = u16At(mp, transport + 2)
}

/** @returns where the transport header begins, -1 if it is not in this packet */
function readV4(mp: BorrowedMblk, first: number, fields: FlowFields): number {
  fields.protocol = byteAt(mp, 9)
  const fragmentOffset = u16At(mp, 6) & 0x1fff
  return fragmentOffset === 0 ? 4 * (first & 0x0f) : -1
}

function readV6(mp: BorrowedMblk, fields: FlowFields): number {
  let next = byteAt(mp, 6)
  let at = IPV6_HEADER_SIZE
  let later = false
  for (let i = 0; i < EXTENSIONS_MAX; i++) {
    if (next === NH_FRAGMENT) {
      later ||= (u16At(mp, at + 2) & 0xfff8) !== 0
      next = byteAt(mp, at)
      at += 8
    } else if (next === NH_HOP_BY_HOP || next === NH_ROUTING || next === NH_DESTINATION) {
      const length = byteAt(mp, at + 1)
      next = byteAt(mp, at)
      at += 8 * (length + 1)
    } else break
    // RFC 8200 §4.5: what follows the fragment header of a later fragment is data.
    if (later) break
  }
  fields.protocol = next
  return later ? -1 : at
}
