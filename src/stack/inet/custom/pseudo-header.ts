/** The IP header as a protocol without connections needs it: in checksums, and in the quote of an ICMP error. */
import { hasZone, LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import { fold } from '../../base/checksum.ts'
import { IPPROTO_UDP, IPV4_HEADER_SIZE, IPV6_HEADER_SIZE, UDP_HEADER_SIZE } from '../../base/wire.ts'
import { allocb, dupmsg, freemsg } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import { sumMessage } from '../../streams/mblk/sum.ts'
import * as errors from '../../transport/path-errors.ts'
import {
  FAMILY,
  HOP_LIMIT,
  LOCAL,
  LOCAL_PORT,
  REMOTE,
  REMOTE_PORT,
  TRAFFIC_CLASS,
} from '../../transport/unitdata.ts'
import { sendIcmpError } from '../icmp/send-error.ts'
import type { Ip } from '../ip/ip.ts'
import { emitIpv4 } from '../wire/ipv4.ts'
import { emitIpv6, putIpv6Destination, putIpv6Source } from '../wire/ipv6.ts'
import { emitUdp } from '../wire/udp.ts'
import type { ProtocolRejection } from './types.ts'

const NEXT_HEADER_AT = 6

export const REJECTIONS: Readonly<Record<ProtocolRejection, number>> = {
  'port-unreachable': errors.ERROR_PORT_UNREACHABLE,
  'protocol-unreachable': errors.ERROR_PROTOCOL_UNREACHABLE,
  'host-unreachable': errors.ERROR_HOST_UNREACHABLE,
  'network-unreachable': errors.ERROR_NET_UNREACHABLE,
  prohibited: errors.ERROR_PROHIBITED,
}

/** The second word of an address as it is on the wire, without a zone. */
const secondWord = (words: Int32Array, at: number): number => (hasZone(words[at]!) ? 0 : words[at + 1]!)
const sumHalves = (word: number): number => (word >>> 16) + (word & 0xffff)

function addressSum(words: Int32Array, at: number): number {
  if (words[FAMILY] === 4) return sumHalves(words[at + 3]!)
  return (
    sumHalves(words[at]!) +
    sumHalves(secondWord(words, at)) +
    sumHalves(words[at + 2]!) +
    sumHalves(words[at + 3]!)
  )
}

/** The folded sum of the pseudo-header (RFC 768, RFC 8200 §8.1). @param words - of a path */
export const pseudoSum = (words: Int32Array, protocol: number, size: number): number =>
  fold(addressSum(words, LOCAL) + addressSum(words, REMOTE) + protocol + size)

/**
 * Answers a datagram with an ICMP error. The quoted headers are made from its path, so the datagram may be a kept one.
 * @param protocol - 0 over UDP
 */
export function rejectDatagram(
  ip: Ip,
  w: Int32Array,
  protocol: number,
  data: BorrowedMblk,
  size: number,
  error: number,
): void {
  const ipBytes = w[FAMILY] === 4 ? IPV4_HEADER_SIZE : IPV6_HEADER_SIZE
  const udpBytes = protocol === 0 ? UDP_HEADER_SIZE : 0
  const head = allocb(ip.arena, ipBytes + udpBytes)
  if (head !== null) head.cont = dupmsg(data)
  if (head === null || head.cont === null) {
    ip.counters['no-buffers']++
    if (head !== null) freemsg(head)
    return
  }
  const { bytes } = head.dblk
  const at = head.rptr
  const [length, next] = [udpBytes + size, protocol || IPPROTO_UDP]
  head.wptr += ipBytes + udpBytes
  if (w[FAMILY] === 4)
    emitIpv4(
      bytes,
      at,
      w[TRAFFIC_CLASS]!,
      ipBytes + length,
      0,
      0,
      w[HOP_LIMIT]!,
      next,
      w[REMOTE + 3]!,
      w[LOCAL + 3]!,
    )
  else {
    emitIpv6(bytes, at, w[TRAFFIC_CLASS]!, length, next, w[HOP_LIMIT]!)
    putIpv6Source(bytes, at, w[REMOTE]!, secondWord(w, REMOTE), w[REMOTE + 2]!, w[REMOTE + 3]!)
    putIpv6Destination(bytes, at, w[LOCAL]!, secondWord(w, LOCAL), w[LOCAL + 2]!, w[LOCAL + 3]!)
  }
  if (protocol === 0) {
    const header = pseudoSum(w, next, length) + w[REMOTE_PORT]! + w[LOCAL_PORT]! + length
    const checksum = ~fold(sumMessage(data, 0, size, fold(header))) & 0xffff || 0xffff
    emitUdp(bytes, at + ipBytes, w[REMOTE_PORT]!, w[LOCAL_PORT]!, length, checksum)
  }
  const pointer = w[FAMILY] === 6 && error === errors.ERROR_PROTOCOL_UNREACHABLE ? NEXT_HEADER_AT : 0
  const zoned = w[REMOTE] === LINK_LOCAL_WORD ? REMOTE : LOCAL
  sendIcmpError(ip, head, error, pointer, w[zoned] === LINK_LOCAL_WORD ? w[zoned + 1]! : 0)
}
