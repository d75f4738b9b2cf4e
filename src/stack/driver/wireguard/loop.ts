/** Recognises the link's own datagrams, which come back if the machine routes a peer's endpoint through this node. */
import { i32, i32le, u16 } from '../../base/bytes.ts'
import {
  FRAGMENT_HEADER_SIZE,
  IPPROTO_UDP,
  IPV4_DESTINATION,
  IPV4_PROTOCOL,
  IPV6_DESTINATION,
  IPV6_HEADER_SIZE,
  IPV6_NEXT_HEADER,
  NH_FRAGMENT,
  UDP_HEADER_SIZE,
} from '../../base/wire.ts'
import type { BorrowedMblk } from '../../streams/mblk/mblk.ts'
import { readMessage } from '../../streams/mblk/pullup.ts'
import { ENDPOINT_PORT } from './endpoint.ts'
import { DATA, INITIATION, RECEIVER, SENDER } from './messages.ts'
import type { TunnelPeer } from './peer.ts'

/** The header of UDP, and a message's type and first index. */
const head = new Uint8Array(UDP_HEADER_SIZE + 8)
const UDP_DESTINATION_PORT = 2

/**
 * Whether a packet for a peer is a message that this link has sent to it. Another host behind this node may call the
 * same endpoint, so the message's index decides.
 * @param mp - its IP header is contiguous
 */
export function isOwnDatagram(mp: BorrowedMblk, size: number, isV4: boolean, peer: TunnelPeer): boolean {
  const { bytes, rptr } = mp
  const { endpoint } = peer
  if (i32(bytes, rptr + (isV4 ? IPV4_DESTINATION : IPV6_DESTINATION + 12)) !== endpoint[3]) return false
  const protocol = bytes[rptr + (isV4 ? IPV4_PROTOCOL : IPV6_NEXT_HEADER)]
  const isCut = !isV4 && protocol === NH_FRAGMENT
  const at = isV4 ? 4 * (bytes[rptr]! & 0x0f) : IPV6_HEADER_SIZE + (isCut ? FRAGMENT_HEADER_SIZE : 0)
  if ((protocol !== IPPROTO_UDP && !isCut) || size < at + head.length) return false
  readMessage(mp, at, head, 0, head.length, 'stack')
  if (u16(head, UDP_DESTINATION_PORT) !== endpoint[ENDPOINT_PORT]) return false
  const type = i32le(head, UDP_HEADER_SIZE)
  if (type === DATA) return i32le(head, UDP_HEADER_SIZE + RECEIVER) === peer.current?.remoteIndex
  return type === INITIATION && hasSent(peer, i32le(head, UDP_HEADER_SIZE + SENDER))
}

const hasSent = ({ attempts }: TunnelPeer, index: number): boolean =>
  attempts.some(one => one.index === index)
