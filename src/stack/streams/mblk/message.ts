/**
 * Reshaping messages without copying bytes: linkb(9F), unlinkb(9F), rmvb(9F), adjmsg(9F), msgdsize(9F), and prepending.
 */
import { allocb, copyHead, freeb, freemsg } from './alloc.ts'
import { HEADROOM_BYTES } from './arena.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_CSUM_NEEDED, OFFLOAD_GSO, type UniqueMblk } from './mblk.ts'
import { M_DATA } from './types.ts'

/**
 * Appends a message to another.
 * @param mp - borrowed as the head
 * @param tail - consumed: from now on part of `mp`
 * @see linkb(9F)
 */
export function linkb(mp: Mblk, tail: Mblk): void {
  let last = mp
  while (last.cont !== null) last = last.cont
  last.cont = tail
  tail.at = null
}

/**
 * Detaches the first block.
 * @param mp - stays the caller's, now a single block
 * @returns the rest as a separate message, or null
 * @see unlinkb(9F)
 */
export function unlinkb(mp: Mblk): Mblk | null {
  const rest = mp.cont
  mp.cont = null
  if (rest === null) return null
  rest.at = mp.at
  // A packet's later blocks may have older marks. Behind a control block, the packet only begins.
  if (mp.type === M_DATA) rest.markBits = mp.markBits
  return rest
}

/**
 * Takes one block out of a message.
 * @param mp - consumed
 * @param block - the block to remove; the caller keeps it, as a single block
 * @returns the rest of the message; null if nothing is left
 * @throws Error if the block is not in the message
 * @see rmvb(9F)
 */
export function rmvb(mp: Mblk, block: Mblk): Mblk | null {
  if (mp === block) return unlinkb(mp)
  for (let bp: Mblk = mp; bp.cont !== null; bp = bp.cont) {
    if (bp.cont !== block) continue
    bp.cont = block.cont
    block.cont = null
    if (mp.type === M_DATA) block.markBits = mp.markBits
    return mp
  }
  throw new Error('rmvb: the block is not part of the message')
}

/** Bytes in all `M_DATA` blocks of a message. @see msgdsize(9F) */
export function msgdsize(mp: BorrowedMblk): number {
  let size = 0
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) {
    if (bp.type === M_DATA) size += bp.wptr - bp.rptr
  }
  return size
}

/** Bytes in all blocks, whatever their type. */
export function messageBytes(mp: BorrowedMblk): number {
  let size = mp.wptr - mp.rptr
  for (let bp = mp.cont; bp !== null; bp = bp.cont) size += bp.wptr - bp.rptr
  return size
}

/** How many blocks a message has. */
export function blockCount(mp: BorrowedMblk): number {
  let count = 0
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) count++
  return count
}

/**
 * Trims bytes off the front (`length` > 0) or the end (`length` < 0) of a data message. Blocks emptied at the front
 * stay; blocks emptied at the end are freed. The first block always stays, since it carries the message's type.
 * @param mp - borrowed; the bytes are not written, so they may be shared
 * @returns false, with nothing changed, if the message is too short
 * @see adjmsg(9F)
 */
export function adjmsg(mp: Mblk, length: number): boolean {
  const total = messageBytes(mp)
  if (length >= 0) return length <= total && trimHead(mp, length)
  return -length <= total && trimTail(mp, total + length)
}

function trimHead(mp: Mblk, length: number): boolean {
  for (let bp: Mblk | null = mp; bp !== null && length > 0; bp = bp.cont) {
    const cut = Math.min(length, bp.wptr - bp.rptr)
    bp.rptr += cut
    length -= cut
  }
  return true
}

function trimTail(mp: Mblk, length: number): boolean {
  let bp: Mblk = mp
  for (;;) {
    const have = bp.wptr - bp.rptr
    if (length <= have) break
    length -= have
    bp = bp.cont!
  }
  bp.wptr = bp.rptr + length
  if (bp.cont !== null) {
    freemsg(bp.cont)
    bp.cont = null
  }
  return true
}

/** Frees leading empty blocks, keeping at least one. The message-level fields move to the new first block. */
export function dropEmptyHead(mp: Mblk): Mblk {
  while (mp.rptr === mp.wptr && mp.cont !== null) {
    const next: Mblk = mp.cont
    copyHead(next, mp)
    next.at = mp.at
    freeb(mp)
    mp = next
  }
  return mp
}

/**
 * Makes room for a header of `size` bytes in front. Uses the first block if it is an unshared arena block with enough
 * headroom; otherwise allocates a new one. `csumStart` is adjusted.
 * @param mp - consumed
 * @param size - bytes, at most `SUPER_BLOCK_BYTES`
 * @returns the message whose first `size` bytes are to be written, or null when no block is left (`mp` is freed)
 */
export function prepend(mp: Mblk, size: number): UniqueMblk | null {
  if (!hasHeadroom(mp, size)) return prependBlock(mp, size)
  mp.rptr -= size
  mp.csumStart += size
  return mp as UniqueMblk
}

/**
 * The inverse of {@link prepend}: removes a header of `size` bytes from the front, and adjusts `csumStart`. If the
 * partial checksum starts within that header, the message no longer has one, and is no GSO packet.
 * @param mp - consumed; it has at least `size` bytes
 * @returns the rest of the message, which may begin with another block
 */
export function unprepend(mp: Mblk, size: number): Mblk {
  trimHead(mp, size)
  if ((mp.offload & OFFLOAD_CSUM_NEEDED) !== 0 && mp.csumStart < size) {
    mp.offload &= ~(OFFLOAD_CSUM_NEEDED | OFFLOAD_GSO)
    mp.gsoSize = 0
  }
  mp.csumStart = Math.max(0, mp.csumStart - size)
  return dropEmptyHead(mp)
}

/** Returns true if {@link prepend} would use the first block. */
export function hasHeadroom({ dblk, rptr }: BorrowedMblk, size: number): boolean {
  return dblk.ref === 1 && rptr - dblk.base >= size && dblk.sizeClass !== null
}

function prependBlock(mp: Mblk, size: number): UniqueMblk | null {
  const head = allocb(mp.dblk.arena, 0, Math.max(size, HEADROOM_BYTES))
  if (head === null) {
    freemsg(mp)
    return null
  }
  copyHead(head, mp)
  head.at = mp.at
  mp.at = null
  head.cont = mp
  head.rptr -= size
  head.csumStart += size
  return head
}

export function lastBlock(mp: Mblk): Mblk {
  let last = mp
  while (last.cont !== null) last = last.cont
  return last
}

/** Memory that a message pins: all of each block, however little of it is used. */
export function pinnedBytes(mp: BorrowedMblk): number {
  let pinned = 0
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) pinned += bp.dblk.lim - bp.dblk.base
  return pinned
}
