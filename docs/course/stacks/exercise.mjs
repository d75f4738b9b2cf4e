// Old and new stacks: IP, UDP and an echo server in one procedure, with no process, queue or copy between them.
// Check it with: putnext course check stacks
import { bytes, M_DATA, msgdsize, pullupmsg, putnext, qreply, unshare } from 'putnext/streams'

// Offsets in the IPv4 header (RFC 791). The high four bits of its first byte are the version.
// The low four bits are the header's length, in words of four bytes. The UDP header follows it.
const PROTOCOL = 9
const SOURCE = 12
const DESTINATION = 16
const UDP = 17

// Offsets in the UDP header (RFC 768).
const SOURCE_PORT = 0
const DESTINATION_PORT = 2
const ECHO_PORT = 7

/** Exchanges `length` bytes at offset `a` with those at offset `b`. */
function swap(packet, a, b, length) {
  for (let i = 0; i < length; i++) [packet[a + i], packet[b + i]] = [packet[b + i], packet[a + i]]
}

/**
 * If `packet` is a UDP datagram over IPv4 for the echo port, turns it into its own answer and returns true.
 * Otherwise leaves it as it is and returns false. You may assume that it is well-formed and no fragment.
 * `packet` is a Buffer: `packet[n]` is a byte, and `packet.readUInt16BE(n)` reads a port.
 */
function turnRound(packet) {
  // The hole begins.
  throw new Error('the hole is not filled yet')
  // The hole ends.
}

/** The driver calls this for each packet that arrives. `qreply` sends it back down, `putnext` on to IP. */
function arrive(q, mp) {
  if (mp.type !== M_DATA) return putnext(q, mp)
  const whole = pullupmsg(mp, msgdsize(mp))
  const own = whole && unshare(whole)
  if (own === null) return // No memory is left, and the packet is gone.
  const memory = bytes(own)
  const packet = Buffer.from(memory.buffer, memory.byteOffset + own.rptr, own.wptr - own.rptr)
  if (turnRound(packet)) qreply(q, own)
  else putnext(q, own)
}

export const echo = {
  name: 'echo',
  hiwat: 65_536,
  lowat: 16_384,
  open: () => ({}),
  close: () => {},
  read: { put: arrive },
  write: { put: putnext },
}
