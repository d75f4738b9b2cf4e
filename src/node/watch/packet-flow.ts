/** Sorts packets into the flows that share the budget of a watch. */
import { i32, viewOf } from '../../stack/base/bytes.ts'
import { IPPROTO_TCP, IPPROTO_UDP, IPV4_HEADER_SIZE, IPV6_HEADER_SIZE } from '../../stack/base/wire.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'

/** The first block of a packet. A kernel's packet has no Mblk. */
type PacketStart = Pick<Mblk, 'bytes' | 'rptr' | 'wptr' | 'cont'>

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
export function flowOf(mp: PacketStart, isSent: boolean, hiddenPort: number): number {
  const { rptr, wptr } = mp
  if (wptr - rptr < IPV4_HEADER_SIZE) return 0
  const view = viewOf(mp.bytes)
  const first = view.getUint8(rptr)
  if (first >> 4 !== 4) return flowOfIpv6(mp, view, isSent, hiddenPort)
  const hosts = (view.getInt32(rptr + 12) + view.getInt32(rptr + 16)) | 0
  // Only the first fragment has ports.
  const protocol = (view.getUint16(rptr + 6) & 0x1fff) === 0 ? view.getUint8(rptr + 9) : 0
  return flowOfPorts(hosts, protocol, portsAt(mp, rptr + (first & 15) * 4), isSent, hiddenPort)
}

function flowOfIpv6(mp: PacketStart, view: DataView, isSent: boolean, hiddenPort: number): number {
  const end = mp.rptr + IPV6_HEADER_SIZE
  if (end > mp.wptr) return 0
  let hosts = 0
  for (let word = mp.rptr + 8; word < end; word += 4) hosts = (hosts + view.getInt32(word)) | 0
  return flowOfPorts(hosts, view.getUint8(mp.rptr + 6), portsAt(mp, end), isSent, hiddenPort)
}

/** @returns the word that follows a header which ends at `at`; 0 if the packet has none */
function portsAt(mp: PacketStart, at: number): number {
  if (at + 4 <= mp.wptr) return viewOf(mp.bytes).getInt32(at)
  const { cont } = mp
  return at === mp.wptr && cont !== null && cont.wptr - cont.rptr >= 4 ? i32(cont.bytes, cont.rptr) : 0
}

function flowOfPorts(
  hosts: number,
  protocol: number,
  ports: number,
  isSent: boolean,
  hidden: number,
): number {
  const source = ports >>> 16
  const destination = ports & 0xffff
  if (protocol === IPPROTO_TCP && (isSent ? source : destination) === hidden) return HIDDEN
  const port = protocol === IPPROTO_TCP || protocol === IPPROTO_UDP ? Math.min(source, destination) : 0
  return Math.imul(Math.imul(hosts, 0x2c1b3c6d) ^ (port << 8) ^ protocol, 0x9e3779b1) >>> (32 - FLOW_BITS)
}
