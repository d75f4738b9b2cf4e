/** Sorts packets into the flows that share the budget of a watch. */
import { IPPROTO_TCP, IPPROTO_UDP, IPV6_NEXT_HEADER } from '../../stack/base/wire.ts'
import type { PacketCursor } from '../../stack/packet/reader.ts'

const FLOW_BITS = 12
export const PACKET_FLOWS = 1 << FLOW_BITS
/** The flow of packets that are not shown. */
export const HIDDEN_FLOW = -1

/**
 * A flow is all traffic between two hosts with the same lower port, which is usually the server's. So a client with a
 * thousand connections counts once.
 * @param packet - has just read the packet, which may be malformed
 * @param hiddenPort - a TCP port of this node; -1 for none
 * @returns a number below {@link PACKET_FLOWS}, or {@link HIDDEN_FLOW}
 */
export function classifyFlow(packet: PacketCursor, isSent: boolean, hiddenPort: number): number {
  const { family, sourceAt } = packet
  if (family === 0) return 0
  const addressesEnd = sourceAt + (family === 4 ? 8 : 32)
  let hosts = 0
  for (let at = sourceAt; at < addressesEnd; at += 4) hosts = (hosts + packet.i32(at)) | 0
  // Later fragments have no ports. Packets with extension headers share a flow by the type of the first.
  let protocol = packet.transportAt < 0 ? 0 : packet.protocol
  if (family === 6) protocol = packet.u8(IPV6_NEXT_HEADER)
  const hasPorts = (protocol === IPPROTO_TCP || protocol === IPPROTO_UDP) && packet.destinationPort >= 0
  const source = hasPorts ? packet.sourcePort : 0
  const destination = hasPorts ? packet.destinationPort : 0
  if (protocol === IPPROTO_TCP && (isSent ? source : destination) === hiddenPort) return HIDDEN_FLOW
  const port = Math.min(source, destination)
  return Math.imul(Math.imul(hosts, 0x2c1b3c6d) ^ (port << 8) ^ protocol, 0x9e3779b1) >>> (32 - FLOW_BITS)
}
