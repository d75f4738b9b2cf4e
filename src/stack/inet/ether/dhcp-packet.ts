import { DHCP_CLIENT_PORT } from '../../base/dhcp.ts'
import { IPPROTO_UDP, IPV4_MF, IPV4_OFFSET_MASK, UDP_HEADER_SIZE } from '../../base/wire.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { ipv4FragmentField, ipv4HeaderBytes, ipv4Protocol } from '../wire/ipv4.ts'
import { destinationPort } from '../wire/udp.ts'

/** Whether an IPv4 packet is for a DHCP client. @param mp - borrowed; the IP header contiguous */
export function isDhcpReply(mp: Mblk): boolean {
  const { bytes, rptr } = mp
  if (ipv4Protocol(bytes, rptr) !== IPPROTO_UDP) return false
  if ((ipv4FragmentField(bytes, rptr) & (IPV4_MF | IPV4_OFFSET_MASK)) !== 0) return false
  const udp = rptr + ipv4HeaderBytes(bytes, rptr)
  return udp + UDP_HEADER_SIZE <= mp.wptr && destinationPort(bytes, udp) === DHCP_CLIENT_PORT
}
