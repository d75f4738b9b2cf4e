/** Sends an ICMP error for a datagram that a transport hands back because no endpoint wants it (RFC 1122 §4.1.3.1). */

import { LINK_LOCAL_WORD } from '../../../base/address/zone.ts'
import { IPV4_HEADER_SIZE, IPV6_HEADER_SIZE } from '../../../base/wire.ts'
import { freeb } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { ERROR_NEXT_HEADER } from '../../../transport/path-errors.ts'
import {
  ERROR_CODE,
  FAMILY,
  HEADER_SIZE_FIELD,
  isUnitdata,
  LOCAL,
  REMOTE,
} from '../../../transport/unitdata.ts'
import { sendIcmpError } from '../../icmp/send-error.ts'
import { ipv4Destination, ipv4HeaderBytes, ipv4Source } from '../../wire/ipv4.ts'
import { ipv6DestinationWord, ipv6SourceWord } from '../../wire/ipv6.ts'
import type { Ip } from '../ip.ts'
import { drop } from './deliver.ts'

/** @param mp - consumed: a REJECT_REQ with the datagram as IP delivered it */
export function reject(ip: Ip, mp: Mblk): void {
  const data = mp.cont
  if (!isUnitdata(mp) || data === null) return drop(ip, mp, 'request-malformed')
  const { words } = ip
  const at = mp.rptr >> 2
  const headerBytes = words[at + HEADER_SIZE_FIELD]!
  const error = words[at + ERROR_CODE]!
  if (!hasIpHeader(words, at, data, headerBytes)) return drop(ip, mp, 'reject-header-lost')
  const zone = words[at + REMOTE] === LINK_LOCAL_WORD ? words[at + REMOTE + 1]! : 0
  mp.cont = null
  freeb(mp)
  data.rptr -= headerBytes
  // For this error, the pointer is the offset of the Next Header field.
  sendIcmpError(ip, data, error, error === ERROR_NEXT_HEADER ? 6 : 0, zone)
}

/** Whether the IP header still precedes the data. If a module moved the datagram, those bytes could be anything. */
function hasIpHeader(words: Int32Array, at: number, data: Mblk, headerBytes: number): boolean {
  const family = words[at + FAMILY]!
  const least = family === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
  const { bytes } = data
  const start = data.rptr - headerBytes
  if (headerBytes < least || start < data.dblk.base || bytes[start]! >> 4 !== family) return false
  if (family === 4) {
    return (
      ipv4HeaderBytes(bytes, start) === headerBytes &&
      ipv4Source(bytes, start) === words[at + REMOTE + 3] &&
      ipv4Destination(bytes, start) === words[at + LOCAL + 3]
    )
  }
  for (let i = 0; i < 4; i++) {
    // Skip the zone word: zones are only in the control block.
    if (i === 1 && (words[at + REMOTE] === LINK_LOCAL_WORD || words[at + LOCAL] === LINK_LOCAL_WORD)) continue
    if (ipv6SourceWord(bytes, start, i) !== words[at + REMOTE + i]) return false
    if (ipv6DestinationWord(bytes, start, i) !== words[at + LOCAL + i]) return false
  }
  return true
}
