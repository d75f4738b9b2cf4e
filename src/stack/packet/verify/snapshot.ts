/** Copies of packets that outlive their messages. They are made outside the arena, and count as no copy of the stack. */
import { formatAddress } from '../../base/address/address.ts'
import { IPPROTO_TCP, IPPROTO_UDP, IPV4_HEADER_SIZE } from '../../base/wire.ts'
import { type BorrowedMblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_CSUM_VALID } from '../../streams/mblk/mblk.ts'
import { PacketCursor } from '../reader.ts'

/** Most bytes of a packet that a report shows. */
const SHOWN_BYTES = 128

export interface PacketSnapshot
  extends Pick<BorrowedMblk, 'offload' | 'csumStart' | 'csumOffset' | 'gsoSize'> {
  readonly bytes: Buffer
  readonly framed: boolean
}

export function blocksOf(mp: BorrowedMblk): BorrowedMblk[] {
  const blocks: BorrowedMblk[] = []
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) blocks.push(bp)
  return blocks
}

export function takeSnapshot(mp: BorrowedMblk, framed = false): PacketSnapshot {
  const { offload, csumStart, csumOffset, gsoSize } = mp
  const bytes = Buffer.concat(blocksOf(mp).map(bp => bp.dblk.bytes.subarray(bp.rptr, bp.wptr)))
  return { bytes, framed, offload, csumStart, csumOffset, gsoSize }
}

export function parseSnapshot({ bytes, framed }: PacketSnapshot): PacketCursor {
  const reader = new PacketCursor()
  reader.readBytes(bytes, 0, bytes.length, framed)
  return reader
}

export const formatProtocol = ({ protocol, isIcmp }: PacketCursor): string =>
  protocol === IPPROTO_TCP
    ? 'TCP'
    : protocol === IPPROTO_UDP
      ? 'UDP'
      : isIcmp
        ? 'ICMP'
        : `protocol ${protocol}`

/** A line that sums up the packet, and its headers in hex. The payload may be private, and stays out of logs. */
export function formatSnapshot(label: string, packet: PacketSnapshot): string {
  const { bytes, offload, csumStart, csumOffset, gsoSize } = packet
  const p = parseSnapshot(packet)
  const parts = [
    p.family !== 0 &&
      `${formatProtocol(p)} ${formatAddress(p.source()!)} > ${formatAddress(p.destination()!)}`,
    p.sourcePort >= 0 && `ports ${p.sourcePort} > ${p.destinationPort}`,
    `${bytes.length} bytes`,
    p.isFragment && `fragment at ${p.fragmentOffset}`,
    offload & OFFLOAD_CSUM_NEEDED && `CSUM_NEEDED at ${csumStart}+${csumOffset}`,
    offload & OFFLOAD_CSUM_VALID && 'CSUM_VALID',
    gsoSize > 0 && `gsoSize ${gsoSize}`,
  ]
  const rows =
    bytes
      .toString('hex', 0, Math.min(SHOWN_BYTES, (p.quoted ?? p).payloadAt || IPV4_HEADER_SIZE))
      .match(/.{1,64}/g) ?? []
  return [
    `${label}: ${parts.filter(Boolean).join(', ')}`,
    ...rows.map(row => row.replace(/.{1,4}/g, ' $&')),
  ].join('\n ')
}
