/**
 * Reads the older pcap format, which many tools still write. Supports both byte orders, and micro- or nanosecond times.
 */
import { StackError } from '../../../stack/base/errors.ts'

const MAGICS = [0xa1b2c3d4, 0xa1b23c4d]
const FILE_HEADER = 24
const PACKET_HEADER = 16
/** Maximum packet size in bytes. No tool records more, so a larger size means corruption. */
const PACKET_BYTES_MAX = 262_144

export interface PcapPacket {
  /** Length of the packet on the wire; more than that of `bytes` if the capture truncated it. */
  readonly original: number
  readonly bytes: Uint8Array
}

export interface PcapFile {
  readonly linkType: number
  readonly packets: readonly PcapPacket[]
  /** The file ends in the middle of a packet, which is left out. */
  readonly isTruncated: boolean
}

export function isPcap(bytes: Uint8Array): boolean {
  return bytes.length >= 4 && detectLittleEndian(bytes) !== null
}

/** @returns true for little-endian, false for big-endian, or null if it is not a pcap file */
function detectLittleEndian(bytes: Uint8Array): boolean | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  if (MAGICS.includes(view.getUint32(0, true))) return true
  return MAGICS.includes(view.getUint32(0)) ? false : null
}

/** @throws StackError `ERR_PROTOCOL` if it is not a pcap file or is corrupt */
export function readPcap(bytes: Uint8Array): PcapFile {
  const little = isPcap(bytes) ? detectLittleEndian(bytes) : null
  if (little === null || bytes.length < FILE_HEADER)
    throw new StackError('ERR_PROTOCOL', 'this is not a pcap file')
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const packets: PcapPacket[] = []
  let at = FILE_HEADER
  while (at + PACKET_HEADER <= bytes.length) {
    const start = at + PACKET_HEADER
    const size = view.getUint32(at + 8, little)
    if (size > PACKET_BYTES_MAX) throw new StackError('ERR_PROTOCOL', `pcap: no packet at byte ${at}`)
    if (start + size > bytes.length) break
    packets.push({ original: view.getUint32(at + 12, little), bytes: bytes.subarray(start, start + size) })
    at = start + size
  }
  // Mask off the upper bits of the link type field, which describe the checksums at the end of frames.
  return { linkType: view.getUint32(20, little) & 0xffff, packets, isTruncated: at < bytes.length }
}
