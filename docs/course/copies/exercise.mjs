// Layers and copies: cut a packet out of the data that waits to be sent, and copy none of it.
// Check it with: putnext course check copies
import * as streams from 'putnext/streams'

export const HEADER_BYTES = 4

/** Writes the header into the first four bytes of a message: the offset of its data, high byte first. */
export function writeHeader(packet, offset) {
  streams.setUint32(packet, 0, offset)
}

/**
 * Returns a new message: a header, then `length` bytes of `data` from `offset` on.
 * `data` is a chain of blocks. It must stay as it is, since a lost packet is made again from it.
 *
 *   streams.dupmsg(mp)       returns a second message over the same memory
 *   streams.msgdsize(mp)     returns its number of bytes
 *   streams.adjmsg(mp, n)    cuts n bytes off its front; if n is negative, off its end
 *   streams.prepend(mp, n)   returns the message with room for n bytes in front
 */
export function packetOf(data, offset, length) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}
