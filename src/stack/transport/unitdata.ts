/**
 * The control block in front of every datagram between IP, the transports and the programs, modelled on TPI's
 * T_UNITDATA_IND and T_UNITDATA_REQ. It is an M_PROTO whose fields are native int32 words in the arena, so it needs no
 * parsing or allocation. One block serves a datagram all the way: IP creates it on input, UDP fills in the ports, and a
 * program can reuse it for its reply ({@link turnRound}).
 */
import { allocb } from '../streams/mblk/alloc.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk, UniqueMblk } from '../streams/mblk/mblk.ts'
import { M_PROTO } from '../streams/mblk/types.ts'

/** Kind of control block (word {@link KIND}): a datagram to send. All kinds have the same layout. */
export const UNITDATA_REQ = 1
/** Kind of control block: a received datagram. */
export const UNITDATA_IND = 2
/** An ICMP error for the receiver. The quoted payload may follow. */
export const ERROR_IND = 3
/**
 * From a transport to IP: returns a received datagram, unchanged, because it has no receiver. IP sends the ICMP error
 * {@link ERROR_CODE} to its source if that is allowed, and frees the message.
 */
export const REJECT_REQ = 4

/** Word index of the control block's kind. All word indexes are relative to `mp.rptr >> 2`. */
export const KIND = 0
/** Address family: 4 or 6. */
export const FAMILY = 1
/** IP protocol number. */
export const PROTOCOL = 2
/** Word index of the peer's port. */
export const REMOTE_PORT = 3
/** Word index of the local port. */
export const LOCAL_PORT = 4
/** Remote address: four words, most significant first. An IPv4 address is ::ffff:a.b.c.d, so its value is word 3. */
export const REMOTE = 5
/** Local address, in the format of {@link REMOTE}. If all zero in a request, IP chooses the source. */
export const LOCAL = 9
/** Number of the incoming IP interface. In a request, the outgoing one; 0 lets routing choose. */
export const INTERFACE = 13
/** TTL or hop limit; 0 in a request means the default. */
export const HOP_LIMIT = 14
/** Type of service or traffic class, all 8 bits. */
export const TRAFFIC_CLASS = 15
/** Payload bytes of each datagram of a super-datagram; 0 for an ordinary one. */
export const SEGMENT_SIZE_FIELD = 16
/** `UD_*` bits. */
export const FLAGS = 17
/** In an ERROR_IND: a code of `transport/path-errors.ts`; for a packet that was too big, {@link ERROR_MTU} is the new MTU. */
export const ERROR_CODE = 18
/** Word index of the new path MTU, in an ERROR_IND for a packet that was too big. */
export const ERROR_MTU = 19
/** In an indication: size of the IP header that is still in the data block, directly before `rptr`. */
export const HEADER_SIZE_FIELD = 20
/** The program's own number for a request; it comes back in the ERROR_IND of a request that was refused here. */
export const TAG = 21
/**
 * In an ERROR_IND for TCP: the sequence number of the packet that caused it, used to validate the error (RFC 5927
 * §4.1).
 */
export const QUOTED_SEQ = 22
/** Size of a control block in 32-bit words. */
export const UNITDATA_WORDS = 24
/** Size of a control block in bytes. */
export const UNITDATA_BYTES = 4 * UNITDATA_WORDS

/** The packet was addressed to a broadcast or multicast address. */
export const UD_NOT_UNICAST = 0x01
/** Request: do not fragment. A datagram that is too big causes an error for the sender. */
export const UD_DONT_FRAGMENT = 0x02
/** Request: the program allowed broadcast. */
export const UD_BROADCAST = 0x04
/** In an ERROR_IND: this stack itself refused and returned the request; no peer or router was involved. */
export const UD_REFUSED_HERE = 0x08
/** Request: may go to a multicast group. */
export const UD_GROUP = 0x10
/** Multicast request: do not loop the datagram back to this stack. */
export const UD_GROUP_NO_LOOP = 0x20
/** Multicast request: do not send the datagram beyond this stack. */
export const UD_GROUP_LOCAL = 0x40
/** Indication on a gateway: the packet of IPv4 lacked "don't fragment", or that of IPv6 came in fragments. */
export const UD_MAY_FRAGMENT = 0x80
/** Request: the outer packet of the tunnel whose number is in {@link TAG}. */
export const UD_TUNNEL = 0x100

/** Maximum datagram payload over IPv4: 65,535 minus the IP and UDP headers. */
export const UDP_PAYLOAD_MAX_V4 = 65_507
/** Maximum datagram payload over IPv6, whose length field excludes the IP header. */
export const UDP_PAYLOAD_MAX_V6 = 65_527

/** A control block with all fields zero. @returns null when no block is left */
export function allocUnitdata(arena: Arena, kind: number): UniqueMblk | null {
  const mp = allocb(arena, UNITDATA_BYTES)
  if (mp === null) return null
  mp.type = M_PROTO
  mp.wptr += UNITDATA_BYTES
  const { view } = arena
  // Few, wide stores: each store and each round of a loop has its checks.
  for (let at = mp.rptr; at < mp.wptr; at += 32) {
    view.setFloat64(at, 0, true)
    view.setFloat64(at + 8, 0, true)
    view.setFloat64(at + 16, 0, true)
    view.setFloat64(at + 24, 0, true)
  }
  arena.words[(mp.rptr >> 2) + KIND] = kind
  return mp
}

/** Copies a control block, without its data. @returns null when no block is left */
export function copyUnitdata(mp: BorrowedMblk): UniqueMblk | null {
  const { arena } = mp.dblk
  const copy = allocUnitdata(arena, UNITDATA_IND)
  if (copy === null) return null
  const { words } = arena
  const from = mp.rptr >> 2
  const to = copy.rptr >> 2
  for (let i = 0; i < UNITDATA_WORDS; i++) words[to + i] = words[from + i]!
  return copy
}

/** Whether a message begins with a whole, aligned control block that lies in the arena. */
export function isUnitdata(mp: BorrowedMblk): boolean {
  return (
    mp.type === M_PROTO &&
    mp.wptr - mp.rptr >= UNITDATA_BYTES &&
    (mp.rptr & 3) === 0 &&
    mp.dblk.sizeClass !== null &&
    mp.dblk.ref === 1
  )
}

/** Word index of the fields: `words[at + REMOTE_PORT]`. */
export function unitdataAt(mp: BorrowedMblk): number {
  return mp.rptr >> 2
}

/**
 * Turns an indication into the request that answers it. Addresses stay in place, since "remote" is the peer in both
 * directions.
 * @param mp - borrowed; a UNITDATA_IND for a unicast address
 */
export function turnRound(mp: Mblk): void {
  const words = mp.dblk.arena.words
  const at = mp.rptr >> 2
  words[at + KIND] = UNITDATA_REQ
  words[at + HOP_LIMIT] = 0
  words[at + TRAFFIC_CLASS] = 0
  words[at + INTERFACE] = 0
  words[at + FLAGS] = 0
}
