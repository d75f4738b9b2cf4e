/** The calls on messages as users get them: each checks its arguments, and then calls its namesake in `mblk/`. */
import type { ReadonlyBytes } from '../../base/checksum.ts'
import { shown } from '../../base/user-code.ts'
import * as alloc from '../../streams/mblk/alloc.ts'
import { type Arena, SUPER_BLOCK_BYTES } from '../../streams/mblk/arena.ts'
import type { CopyContext, CopyCounts, CopyPlace, PortCopyPlace } from '../../streams/mblk/copy.ts'
import * as copy from '../../streams/mblk/copy.ts'
import {
  type BorrowedMblk,
  type FreeRoutine,
  isModuleOwner,
  type Mblk,
  type UniqueMblk,
} from '../../streams/mblk/mblk.ts'
import * as message from '../../streams/mblk/message.ts'
import * as pullup from '../../streams/mblk/pullup.ts'
import * as sum from '../../streams/mblk/sum.ts'
import { QPCTL } from '../../streams/mblk/types.ts'
import {
  mustBeArena,
  mustBeBytes,
  mustBeCopyPlace,
  mustBeInteger,
  mustFit,
  mustStayInBlock,
} from './arguments.ts'
import { type Call, misuse } from './misuse.ts'
import { acquire, checkBlock, checkBorrowed, checkHeld, checkNotPassed, release } from './ownership.ts'

/**
 * Allocates a message of one empty block. The caller owns it. A block has 256, 2,048, 4,416, 9,472, 16,640, 33,280 or
 * 66,560 bytes.
 * @param size - bytes that must fit behind `headroom`
 * @param headroom - bytes left free in front of `rptr` for headers to come
 * @returns null when the arena has no such block left; no block is larger than `SUPER_BLOCK_BYTES`
 * @see allocb(9F)
 */
export function allocb(arena: Arena, size: number, headroom = 0): UniqueMblk | null {
  mustBeArena(allocb, arena)
  mustBeInteger(allocb, 'size', size, 0, Infinity)
  mustBeInteger(allocb, 'headroom', headroom, 0, Infinity)
  return acquire(alloc.allocb(arena, size, headroom))
}

/** An empty block with `HEADROOM_BYTES` in front, for headers prepended from the inside out. */
export function allocHeader(arena: Arena): UniqueMblk | null {
  mustBeArena(allocHeader, arena)
  return acquire(alloc.allocHeader(arena))
}

/**
 * Wraps the caller's memory in a message, without copying.
 * @param bytes - the caller's memory; must not change until `freeRoutine` has run
 * @param freeRoutine - called once, when the last reference is freed, possibly from inside the stack
 * @returns the block with `rptr` 0 and `wptr` at the end, or null when too many exist
 * @see esballoc(9F)
 */
export function esballoc(arena: Arena, bytes: Uint8Array, freeRoutine: FreeRoutine): UniqueMblk | null {
  mustBeArena(esballoc, arena)
  mustBeBytes(esballoc, 'the memory', bytes)
  if (typeof freeRoutine !== 'function')
    throw misuse(esballoc, null, `the third argument must be a function, not ${shown(freeRoutine)}`)
  const mp = acquire(alloc.esballoc(arena, bytes, freeRoutine))
  if (mp !== null) mp.dblk.lender = arena.running
  return mp
}

/** A message with a copy of the caller's bytes; long runs become a chain. @returns null if too few blocks are left */
export function messageFrom(
  arena: Arena,
  bytes: ReadonlyBytes,
  start: number,
  end: number,
  place: CopyPlace,
): UniqueMblk | null {
  mustBeArena(messageFrom, arena)
  if (!Array.isArray(bytes)) mustBeBytes(messageFrom, 'the second argument', bytes)
  mustBeInteger(messageFrom, 'start', start, 0, bytes.length)
  mustBeInteger(messageFrom, 'end', end, start, bytes.length)
  mustBeCopyPlace(messageFrom, arena, place)
  return acquire(pullup.messageFrom(arena, bytes, start, end, place))
}

/** Frees one block; its `cont` is not followed. @param mp - consumed @see freeb(9F) */
export function freeb(mp: Mblk): void {
  checkBlock(freeb, mp, mp, false)
  release(mp)
}

/** Frees all blocks of a message. @param mp - consumed @see freemsg(9F) */
export function freemsg(mp: Mblk): void {
  checkHeld(freemsg, mp)
  for (let bp: Mblk | null = mp; bp !== null;) {
    const next: Mblk | null = bp.cont
    release(bp)
    bp = next
  }
}

/** Creates a second reference to the bytes of the first block. @returns null if too many exist @see dupb(9F) */
export function dupb(mp: BorrowedMblk): Mblk | null {
  recordOriginal(dupb, mp)
  return acquire(alloc.dupb(mp))
}

/**
 * Creates a message that shares every byte with `mp`.
 * @returns null if too many views exist
 * @see dupmsg(9F)
 * @example
 * ```js
 * import { Arena, adjmsg, dupmsg, freemsg, messageFrom, msgdsize } from 'putnext/streams'
 *
 * const mp = messageFrom(new Arena(), Buffer.from('header, payload'), 0, 15, 'edge')
 * const payload = dupmsg(mp) // shares the bytes
 * adjmsg(payload, 8)
 * console.log(msgdsize(mp), msgdsize(payload))
 * freemsg(mp)
 * freemsg(payload)
 * ```
 * Output:
 * ```text
 * 15 7
 * ```
 */
export function dupmsg(mp: BorrowedMblk): Mblk | null {
  recordOriginal(dupmsg, mp)
  return acquire(alloc.dupmsg(mp))
}

/** Once a message has a twin, either may be the one that travels on. So both count as made by their holder. */
function recordOriginal(call: Call, borrowed: BorrowedMblk): void {
  checkNotPassed(call, borrowed)
  const mp = borrowed as Mblk
  const { running } = mp.dblk.arena
  if (running !== null && mp.keeper === running && !mp.queued) mp.at = running
}

/** Returns a private copy of the first block. @param arena - for the copy; the original's by default @see copyb(9F) */
export function copyb(mp: BorrowedMblk, place: CopyPlace = 'stack', arena?: Arena): UniqueMblk | null {
  recordOriginal(copyb, mp)
  if (arena !== undefined) mustBeArena(copyb, arena)
  mustBeCopyPlace(copyb, mp.dblk.arena, place)
  return acquire(pullup.copyb(mp, place, arena))
}

/** Returns a private copy of a message. @param arena - for the copy; the original's by default @see copymsg(9F) */
export function copymsg(mp: BorrowedMblk, place: CopyPlace = 'stack', arena?: Arena): UniqueMblk | null {
  recordOriginal(copymsg, mp)
  if (arena !== undefined) mustBeArena(copymsg, arena)
  mustBeCopyPlace(copymsg, mp.dblk.arena, place)
  return acquire(pullup.copymsg(mp, place, arena))
}

/** Copies the type, the band, the offloads, the next hop and the mark to a message that replaces another. */
export function copyHead(to: Mblk, from: BorrowedMblk): void {
  checkBlock(copyHead, to, to, false)
  checkBorrowed(copyHead, from)
  alloc.copyHead(to, from)
}

/** Bytes in all `M_DATA` blocks of a message. @see msgdsize(9F) */
export function msgdsize(mp: BorrowedMblk): number {
  checkBorrowed(msgdsize, mp)
  return message.msgdsize(mp)
}

/** Bytes in all blocks, whatever their type. */
export function messageBytes(mp: BorrowedMblk): number {
  return checkBorrowed(messageBytes, mp)
}

/** How many blocks a message has. */
export function blockCount(mp: BorrowedMblk): number {
  checkBorrowed(blockCount, mp)
  return message.blockCount(mp)
}

/**
 * Computes the Internet checksum's partial sum over `length` bytes of a message, starting at `offset`.
 * @param start - folded partial sum to start from
 */
export function sumMessage(mp: BorrowedMblk, offset: number, length: number, start = 0): number {
  mustFit(sumMessage, 'the message', offset, length, checkNotPassed(sumMessage, mp))
  mustBeInteger(sumMessage, 'the sum', start, 0, Infinity)
  return sum.sumMessage(mp, offset, length, start)
}

/** Copies `length` bytes, from `offset` into the message, to the caller's memory. */
export function readMessage(
  mp: BorrowedMblk,
  offset: number,
  to: Uint8Array,
  toOffset: number,
  length: number,
  place: CopyPlace | PortCopyPlace,
): void {
  mustFit(readMessage, 'the message', offset, length, checkNotPassed(readMessage, mp))
  mustBeBytes(readMessage, 'the third argument', to)
  mustFit(readMessage, 'the array', toOffset, length, to.length)
  mustStayInBlock(readMessage, mp.dblk.arena, to, toOffset, length)
  mustBeCopyPlace(readMessage, mp.dblk.arena, place)
  pullup.readMessage(mp, offset, to, toOffset, length, place)
}

/** Moves bytes and counts them at `place`. */
export function copyBytes(
  context: CopyContext,
  place: keyof CopyCounts,
  to: Uint8Array,
  toOffset: number,
  from: ReadonlyBytes,
  fromOffset: number,
  length: number,
): void {
  if (context?.copies === undefined) mustBeArena(copyBytes, context as Arena)
  mustBeCopyPlace(copyBytes, context, place)
  mustBeBytes(copyBytes, 'the destination', to)
  mustBeBytes(copyBytes, 'the source', from)
  mustFit(copyBytes, 'the destination', toOffset, length, to.length)
  mustFit(copyBytes, 'the source', fromOffset, length, from.length)
  mustStayInBlock(copyBytes, context, to, toOffset, length)
  copy.copyBytes(context, place, to, toOffset, from, fromOffset, length)
}

/**
 * The memory of an unshared block, for writing from `rptr` to `wptr` and up to `dblk.lim`. It is usually the whole
 * arena, and its indexes are not checked. To write a header, use `setUint16` and its relatives.
 */
export function bytes(mp: UniqueMblk): Uint8Array {
  checkBlock(bytes, mp, mp, true)
  if (mp.dblk.ref === 1) return mp.dblk.bytes
  const text = `the data block has ${mp.dblk.ref} references; unshare() it first, and use the result`
  throw misuse(bytes, null, text)
}

/** Whether the first block's bytes are unshared, so that they may be written. */
export function isUnique(mp: Mblk): mp is UniqueMblk {
  checkBorrowed(isUnique, mp)
  return mp.dblk.ref === 1
}

/** Makes the first block writable. @param mp - consumed @returns null when no block is left (`mp` is freed) */
export function unshare(mp: Mblk): UniqueMblk | null {
  checkHeld(unshare, mp, mp?.dblk?.ref === 1)
  return acquire(pullup.unshare(mp))
}

/** Appends a message to another. @param tail - consumed: from now on part of `mp` @see linkb(9F) */
export function linkb(mp: Mblk, tail: Mblk): void {
  checkHeld(linkb, mp, true)
  checkHeld(linkb, tail)
  if (message.lastBlock(mp) === message.lastBlock(tail)) {
    const text =
      'the tail is part of the message already. A block can be in a chain only once: link a dupmsg of it'
    throw misuse(linkb, mp.dblk.arena, text, 'ERR_MODULE_FAULT')
  }
  message.linkb(mp, tail)
  const owner = mp.dblk.arena.running ?? mp.keeper
  if (!isModuleOwner(owner)) return void acquire(mp)
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) bp.keeper = owner
}

/** Detaches the first block, which stays the caller's. @returns the rest, or null @see unlinkb(9F) */
export function unlinkb(mp: Mblk): Mblk | null {
  checkHeld(unlinkb, mp, true)
  return acquire(message.unlinkb(mp))
}

/**
 * Takes one block out of a message. The caller keeps it, as a single block.
 * @param mp - consumed
 * @returns the rest of the message; null if nothing is left
 * @see rmvb(9F)
 */
export function rmvb(mp: Mblk, block: Mblk): Mblk | null {
  checkHeld(rmvb, mp, mp !== block)
  let bp: Mblk | null = mp
  while (bp !== null && bp !== block) bp = bp.cont
  if (bp === null) throw misuse(rmvb, null, 'the block is not part of the message')
  const rest = message.rmvb(mp, block)
  acquire(block)
  return acquire(rest)
}

/**
 * Trims bytes off the front (`length` > 0) or the end (`length` < 0) of a message. It does not adjust `csumStart`: to
 * remove a header, use {@link unprepend}.
 * @returns false, with nothing changed, if the message is too short
 * @see adjmsg(9F)
 */
export function adjmsg(mp: Mblk, length: number): boolean {
  checkHeld(adjmsg, mp, true)
  mustBeInteger(adjmsg, 'length', length, -Infinity, Infinity)
  return message.adjmsg(mp, length)
}

/**
 * Makes room for a header of `size` bytes in front, in a new block if need be. `csumStart` is adjusted. The new bytes
 * are not cleared. More than 128 bytes usually need a new block.
 * @param mp - consumed
 * @returns the message whose first `size` bytes are to be written, or null when no block is left (`mp` is freed)
 */
export function prepend(mp: Mblk, size: number): UniqueMblk | null {
  checkHeld(prepend, mp)
  mustBeInteger(prepend, 'size', size, 0, SUPER_BLOCK_BYTES)
  return acquire(message.prepend(mp, size))
}

/**
 * The inverse of {@link prepend}: removes a header of `size` bytes from the front. `csumStart` is adjusted.
 * @param mp - consumed
 * @returns the rest of the message, which may begin with another block
 */
export function unprepend(mp: Mblk, size: number): Mblk {
  mustFit(unprepend, 'the message', 0, size, checkHeld(unprepend, mp))
  return acquire(message.unprepend(mp, size))
}

/** Returns true if {@link prepend} would use the first block. */
export function hasHeadroom(mp: BorrowedMblk, size: number): boolean {
  checkBorrowed(hasHeadroom, mp)
  mustBeInteger(hasHeadroom, 'size', size, 0, Infinity)
  return message.hasHeadroom(mp, size)
}

/**
 * Makes the first `size` bytes of a message contiguous.
 * @param mp - consumed
 * @param size - bytes; -1 means all
 * @returns null when no block is left (`mp` is freed)
 * @throws StackError `ERR_MSG_SHORT` if the message is shorter; `mp` is freed
 * @see pullupmsg(9F)
 */
export function pullupmsg(mp: Mblk, size: number): Mblk | null {
  checkHeld(pullupmsg, mp, size < 0 ? mp?.cont === null : mp?.wptr - mp?.rptr >= size)
  mustBeInteger(pullupmsg, 'size', size, -Infinity, Infinity)
  return acquire(pullup.pullupmsg(mp, size))
}

/** Like {@link pullupmsg}, but it returns a new message, and `mp` stays the caller's. @see msgpullup(9F) */
export function msgpullup(mp: BorrowedMblk, size: number): Mblk | null {
  recordOriginal(msgpullup, mp)
  mustBeInteger(msgpullup, 'size', size, -Infinity, Infinity)
  return acquire(pullup.msgpullup(mp, size))
}

/** Whether a message ignores flow control, and overtakes the ordinary ones. */
export function isHighPriority(mp: { readonly type: number }): boolean {
  if (typeof mp?.type !== 'number')
    throw misuse(isHighPriority, null, `a message is needed, not ${shown(mp)}`)
  return mp.type >= QPCTL
}
