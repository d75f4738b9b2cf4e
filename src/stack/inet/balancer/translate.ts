/**
 * Rewrites addresses and ports in the headers of a packet, without reading the rest: RFC 1624. If the transport's
 * checksum is offloaded, the field holds the sum of the pseudo-header, which includes the addresses but not the ports.
 */

import { i32, putI32, putU16, u16 } from '../../base/bytes.ts'
import { fold } from '../../base/checksum.ts'
import {
  IPPROTO_UDP,
  IPV4_CHECKSUM,
  IPV4_SOURCE,
  IPV6_SOURCE,
  TCP_CSUM_OFFSET,
  UDP_CSUM_OFFSET,
} from '../../base/wire.ts'
import { OFFLOAD_CSUM_NEEDED } from '../../streams/mblk/mblk.ts'

/** Overwrites one word. @returns the resulting change to the checksum sum */
function rewriteWord(bytes: Uint8Array, at: number, word: number): number {
  const old = ~i32(bytes, at)
  putI32(bytes, at, word)
  return (old >>> 16) + (old & 0xffff) + (word >>> 16) + (word & 0xffff)
}

/**
 * Overwrites a packet's source and destination addresses. Each comes from a table as four words, with IPv4 in the last
 * word.
 * @returns the resulting change to the checksum sum
 */
export function rewriteAddresses(
  bytes: Uint8Array,
  at: number,
  family: number,
  sources: Int32Array,
  source: number,
  destinations: Int32Array,
  destination: number,
): number {
  if (family !== 4)
    return fold(
      rewriteFourWords(bytes, at + IPV6_SOURCE, sources, source) +
        rewriteFourWords(bytes, at + IPV6_SOURCE + 16, destinations, destination),
    )
  const from = rewriteWord(bytes, at + IPV4_SOURCE, sources[source + 3]!)
  const change = fold(from + rewriteWord(bytes, at + IPV4_SOURCE + 4, destinations[destination + 3]!))
  const field = at + IPV4_CHECKSUM
  putU16(bytes, field, ~fold((~u16(bytes, field) & 0xffff) + change))
  return change
}

const rewriteFourWords = (bytes: Uint8Array, at: number, words: Int32Array, word: number): number =>
  rewriteWord(bytes, at, words[word]!) +
  rewriteWord(bytes, at + 4, words[word + 1]!) +
  rewriteWord(bytes, at + 8, words[word + 2]!) +
  rewriteWord(bytes, at + 12, words[word + 3]!)

/**
 * Overwrites the ports (source in the high 16 bits) and updates the transport checksum.
 * @param at - offset of the TCP or UDP header, contiguous through its checksum
 * @param offload - the message's offload flags
 * @param addresses - the result of {@link rewriteAddresses}
 */
export function rewritePorts(
  bytes: Uint8Array,
  at: number,
  protocol: number,
  offload: number,
  ports: number,
  addresses: number,
): void {
  const change = rewriteWord(bytes, at, ports)
  const field = at + (protocol === IPPROTO_UDP ? UDP_CSUM_OFFSET : TCP_CSUM_OFFSET)
  const checksum = u16(bytes, field)
  if ((offload & OFFLOAD_CSUM_NEEDED) !== 0) return putU16(bytes, field, fold(checksum + addresses))
  // RFC 768: 0 means that the datagram has no checksum.
  if (protocol === IPPROTO_UDP && checksum === 0) return
  const changed = ~fold((~checksum & 0xffff) + addresses + change) & 0xffff
  putU16(bytes, field, protocol === IPPROTO_UDP && changed === 0 ? 0xffff : changed)
}
