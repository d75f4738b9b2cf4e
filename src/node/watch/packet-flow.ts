/** Sorts packets into the flows that share the budget of a watch. */
import { i32, u16 } from '../../base/bytes.ts'
import { IPPROTO_TCP, IPPROTO_UDP, IPV4_HEADER_SIZE, IPV6_HEADER_SIZE } from '../../base/wire.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'

const FLOW_BITS = 12
export const PACKET_FLOWS = 1 << FLOW_BITS
/** The flow of packets that are not shown. */
export const HIDDEN = -1

/**
 * A flow is all traffic between two hosts with the same lower port, which is usually the server's. So a client with a
 * thousand connections counts once.
 * @param mp - borrowed; it may be malformed
 * @param hiddenPort - a TCP port of this node; -1 for none
 * @returns a number below {@link PACKET_FLOWS}, or {@link HIDDEN}
 */
export function flowOf(mp: Mblk, isSent: boolean, hiddenPort: number): number {
  const { bytes, rptr, wptr } = mp
  if (wptr - rptr < IPV4_HEADER_SIZE) return 0
  let hosts = 0
  let protocol: number
  let at = rptr + IPV6_HEADER_SIZE
  if (bytes[rptr]! >> 4 === 4) {
    hosts = (i32(bytes, rptr + 12) + i32(bytes, rptr + 16)) | 0
    // Only the first fragment has ports.
    protocol = (u16(bytes, rptr + 6) & 0x1fff) === 0 ? bytes[rptr + 9]! : 0
    at = rptr + (bytes[rptr]! & 15) * 4
  } else {
    if (at > wptr) return 0
    for (let word = rptr + 8; word < at; word += 4) hosts = (hosts + i32(bytes, word)) | 0
    protocol = bytes[rptr + 6]!
  }
  let port = 0
  if (protocol === IPPROTO_TCP || protocol === IPPROTO_UDP) {
    const block = at === wptr && mp.cont !== null ? mp.cont : mp
    if (block !== mp) at = block.rptr
    if (at + 4 <= block.wptr) {
      const source = u16(block.bytes, at)
      const destination = u16(block.bytes, at + 2)
      if (protocol === IPPROTO_TCP && (isSent ? source : destination) === hiddenPort) return HIDDEN
      port = Math.min(source, destination)
    }
  }
  return Math.imul(Math.imul(hosts, 0x2c1b3c6d) ^ (port << 8) ^ protocol, 0x9e3779b1) >>> (32 - FLOW_BITS)
}
