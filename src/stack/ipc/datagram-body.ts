/**
 * The body of a datagram frame, in both directions: the raw control block of `transport/unitdata.ts`, followed by the
 * data. No encoding is needed, because both ends share a host and a version.
 */
import { freeb, freemsg } from '../streams/mblk/alloc.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { adjmsg, messageBytes } from '../streams/mblk/message.ts'
import { readMessage } from '../streams/mblk/pullup.ts'
import { M_DATA, M_PROTO } from '../streams/mblk/types.ts'
import {
  allocUnitdata,
  FLAGS,
  HEADER_SIZE_FIELD,
  UNITDATA_BYTES,
  UNITDATA_REQ,
} from '../transport/unitdata.ts'

/** Longest body: a super-datagram and its control block. */
const DATAGRAM_BYTES_MAX = 128 * 1024

/** Whether a body can be a datagram. @param mp - borrowed */
export const isDatagram = (mp: Mblk): boolean => {
  const size = messageBytes(mp)
  return size >= UNITDATA_BYTES && size <= DATAGRAM_BYTES_MAX
}

/**
 * Prepares an indication for sending by clearing its process-local fields.
 * @param mp - borrowed: a control block with its data
 */
export function strip(mp: Mblk): void {
  mp.wptr = mp.rptr + UNITDATA_BYTES
  mp.dblk.arena.words[(mp.rptr >> 2) + HEADER_SIZE_FIELD] = 0
}

/**
 * Converts a frame body to a control block followed by data. Reuses a control block that is already separate and in the
 * arena.
 * @param mp - consumed; must satisfy {@link isDatagram}
 * @returns null if no block is free
 */
export function toUnitdata(arena: Arena, mp: Mblk): Mblk | null {
  if (mp.bytes !== arena.bytes || (mp.rptr & 3) !== 0 || mp.wptr - mp.rptr !== UNITDATA_BYTES)
    return toUnsharedUnitdata(arena, mp)
  mp.type = M_PROTO
  return mp
}

/**
 * Like {@link toUnitdata}, but always allocates a new, unshared control block.
 * @param mp - consumed
 * @returns null when no block is left
 */
export function toUnsharedUnitdata(arena: Arena, mp: Mblk): Mblk | null {
  const block = allocUnitdata(arena, UNITDATA_REQ)
  if (block === null) {
    freemsg(mp)
    return null
  }
  readMessage(mp, 0, arena.bytes, block.rptr, UNITDATA_BYTES, 'ipc')
  adjmsg(mp, UNITDATA_BYTES)
  block.cont = dropEmptyBlocks(mp)
  return block
}

/** Frees the leading blocks left empty after the control block was read. @param mp - consumed */
function dropEmptyBlocks(mp: Mblk): Mblk | null {
  let data: Mblk | null = mp
  while (data !== null && data.rptr === data.wptr) {
    const next: Mblk | null = data.cont
    freeb(data)
    data = next
  }
  if (data !== null) data.type = M_DATA
  return data
}

/**
 * Sanitizes a client's request by clearing flags that only the stack may set. @param mp - borrowed: a result of
 * {@link toUnsharedUnitdata}
 */
export function sanitizeRequest(mp: Mblk, flags: number): void {
  const { words } = mp.dblk.arena
  const at = mp.rptr >> 2
  words[at] = UNITDATA_REQ
  words[at + FLAGS] = words[at + FLAGS]! & flags
  words[at + HEADER_SIZE_FIELD] = 0
}
