/** Offsets, validation and writing of the TCP header (RFC 9293 §3.1). Options are handled in `tcp/options.ts`. */

import { viewOf } from '../../base/bytes.ts'
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { TCP_CSUM_OFFSET, TCP_DATA_OFFSET, TCP_HEADER_SIZE, TCP_SEQUENCE } from '../../base/wire.ts'

/** Maximum header size in bytes, for a data offset of 15. */
export const TCP_HEADER_MAX = 60

export const SOURCE_PORT = 0
export const DESTINATION_PORT = 2
export const ACKNOWLEDGMENT = 8
export const WINDOW = 14
export const URGENT = 18

export type TcpDrop = 'header-truncated' | 'data-offset-short' | 'data-offset-beyond'

/**
 * Validates the header's size. The caller must pull up the header (at most 60 bytes) first: fewer than 20 contiguous
 * bytes give `header-truncated`.
 * @param at - first byte of the header
 * @param end - one past the last contiguous byte
 * @param total - bytes of header and data in all blocks
 * @returns the header size, 20 to 60, or the drop reason
 */
export function tcpHeaderBytes(
  bytes: ReadonlyBytes,
  at: number,
  end: number,
  total: number,
): number | TcpDrop {
  if (end - at < TCP_HEADER_SIZE) return 'header-truncated'
  const size = (bytes[at + TCP_DATA_OFFSET]! >> 4) << 2
  if (size < TCP_HEADER_SIZE) return 'data-offset-short'
  return size > total ? 'data-offset-beyond' : size
}

/** Writes the 20 fixed bytes, checksum and urgent pointer zero. @param headerBytes - with options, a multiple of 4 */
export function emitTcp(
  bytes: Uint8Array,
  at: number,
  sourcePort: number,
  destinationPort: number,
  sequence: number,
  acknowledgment: number,
  headerBytes: number,
  control: number,
  window: number,
): void {
  const view = viewOf(bytes)
  view.setInt32(at + SOURCE_PORT, (sourcePort << 16) | destinationPort)
  view.setInt32(at + TCP_SEQUENCE, sequence)
  view.setInt32(at + ACKNOWLEDGMENT, acknowledgment)
  view.setInt32(at + TCP_DATA_OFFSET, (headerBytes << 26) | ((control & 0xff) << 16) | (window & 0xffff))
  view.setInt32(at + TCP_CSUM_OFFSET, 0)
}
