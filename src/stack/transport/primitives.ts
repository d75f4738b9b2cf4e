/**
 * Control messages between TCP and the program, modelled on TPI (T_CONN_IND, T_CONN_CON, T_ORDREL_IND, T_ORDREL_REQ,
 * T_DISCON_IND). Each is an M_PROTO of one or two words, sent in order with the data. Modules pass on those they do not
 * know.
 */
import { allocb } from '../streams/mblk/alloc.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../streams/mblk/mblk.ts'
import { M_PCPROTO, M_PROTO } from '../streams/mblk/types.ts'
import type { CloseReason } from './close-reason.ts'

export { ORDREL_IND, ORDREL_REQ } from '../streams/stream-kinds.ts'

/** Upstream, to a listener: connections are waiting. Sent again only after the program has found the queue empty. */
export const CONN_IND = 0x101
/** Upstream: the requested connection is established. */
export const CONN_CON = 0x102
/** Upstream, as the last message: the connection has ended. The second word says why. */
export const DISCON_IND = 0x105
/** Upstream, as an M_PCPROTO: the peer announced urgent data (RFC 6093). The bytes themselves stay in the stream. */
export const URGENT_IND = 0x106
/**
 * Upstream, as an M_PCPROTO: a soft error (RFC 9293 §3.9.1.8). The second word is an ICMP error code
 * (`transport/path-errors.ts`), or 0 if sent data is not being acknowledged.
 */
export const TROUBLE_IND = 0x108

/** Downstream: the preceding data is urgent. */
export const URGENT_REQ = 0x107

const REASONS: readonly CloseReason[] = [
  'done',
  'refused',
  'reset',
  'timed-out',
  'unreachable',
  'aborted',
  'no-memory',
]

/** @returns null when no block is left */
export function makePrimitive(arena: Arena, kind: number, detail = 0): Mblk | null {
  const mp = allocb(arena, 8)
  if (mp === null) return null
  mp.type = M_PROTO
  arena.words[mp.rptr >> 2] = kind
  arena.words[(mp.rptr >> 2) + 1] = detail
  mp.wptr += 8
  return mp
}

/** @returns null when no block is left */
export function makeDisconnect(arena: Arena, reason: CloseReason): Mblk | null {
  return makePrimitive(arena, DISCON_IND, REASONS.indexOf(reason))
}

/** Which primitive a message is; 0 if it is none. */
export function primitiveOf(mp: BorrowedMblk): number {
  const { dblk, rptr } = mp
  const proto = mp.type === M_PROTO || mp.type === M_PCPROTO
  if (!proto || mp.wptr - rptr < 8 || (rptr & 3) !== 0 || dblk.sizeClass === null) return 0
  return dblk.arena.words[rptr >> 2]!
}

/** The code of an ICMP error, or 0. @param mp - borrowed: a {@link TROUBLE_IND} */
export function softErrorCode(mp: BorrowedMblk): number {
  return mp.dblk.arena.words[(mp.rptr >> 2) + 1]!
}

/** Why the connection ended. @param mp - borrowed: a {@link DISCON_IND} */
export function disconnectReason(mp: BorrowedMblk): CloseReason {
  return REASONS[mp.dblk.arena.words[(mp.rptr >> 2) + 1]!] ?? 'aborted'
}
