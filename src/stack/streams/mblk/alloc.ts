/** Allocating, sharing and freeing blocks: allocb(9F), esballoc(9F), dupb(9F), dupmsg(9F), freeb(9F), freemsg(9F). */
import { assert } from '../../base/errors.ts'
import { type Arena, HEADROOM_BYTES, SUPER_BLOCK_BYTES } from './arena.ts'
import type { BorrowedMblk, FreeRoutine, Mblk, UniqueMblk } from './mblk.ts'

/**
 * Allocates a message of one empty block. The caller owns it.
 * @param size - bytes that must fit behind `headroom`
 * @param headroom - bytes left free in front of `rptr` for headers to come
 * @returns null when the arena has no block left; there is no waiting in the data path
 * @see allocb(9F)
 */
export function allocb(arena: Arena, size: number, headroom = 0): UniqueMblk | null {
  const mp = arena.take(size + headroom)
  if (mp === null) return null
  mp.rptr += headroom
  mp.wptr = mp.rptr
  return mp
}

/** An empty block with {@link HEADROOM_BYTES} in front, for headers prepended from the inside out. */
export function allocHeader(arena: Arena): UniqueMblk | null {
  return allocb(arena, 0, HEADROOM_BYTES)
}

/**
 * Wraps the caller's memory in a message, without copying.
 * @param bytes - the caller's memory; must not change until `freeRoutine` has run
 * @param freeRoutine - called once, when the last reference is freed, possibly from inside the stack. Its exception
 * makes a module fail; a program's is an uncaught exception
 * @returns the block with `rptr` 0 and `wptr` at the end, or null when too many exist
 * @see esballoc(9F)
 */
export function esballoc(arena: Arena, bytes: Uint8Array, freeRoutine: FreeRoutine): UniqueMblk | null {
  const mp = arena.wrap(bytes, freeRoutine)
  if (mp === null) return null
  mp.rptr = 0
  mp.wptr = bytes.length
  return mp
}

/**
 * Creates a second reference to the bytes of a message's first block, without copying. Both blocks are then shared.
 * @returns an owned block, or null when too many views are alive
 * @see dupb(9F)
 */
export function dupb(mp: BorrowedMblk): Mblk | null {
  const dblk = mp.dblk
  assert((mp as Mblk).live, 'dupb: the block is free')
  const copy = dblk.arena.takeView(dblk)
  if (copy === null) return null
  dblk.ref++
  dblk.onlySent = false
  copy.rptr = mp.rptr
  copy.wptr = mp.wptr
  copyHead(copy, mp)
  return copy
}

/** Copies the message-level fields from one first block to another. */
export function copyHead(to: Mblk, from: BorrowedMblk): void {
  to.type = from.type
  to.band = from.band
  to.flag = from.flag
  to.offload = from.offload
  to.csumStart = from.csumStart
  to.csumOffset = from.csumOffset
  to.gsoSize = from.gsoSize
  to.nextHop = from.nextHop
  to.markBits = (from as Mblk).markBits
}

/**
 * Creates a second reference to all blocks of a message, without copying.
 * @returns an owned message that shares every byte, or null when too many views are alive (nothing is leaked)
 * @see dupmsg(9F)
 */
export function dupmsg(mp: BorrowedMblk): Mblk | null {
  const head = dupb(mp)
  if (head === null) return null
  let tail = head
  for (let bp = mp.cont; bp !== null; bp = bp.cont) {
    const next = dupb(bp)
    if (next === null) {
      freemsg(head)
      return null
    }
    tail.cont = next
    tail = next
  }
  return head
}

/**
 * Frees one block; its `cont` is not followed.
 * @param mp - consumed
 * @see freeb(9F)
 */
export function freeb(mp: Mblk): void {
  mp.dblk.arena.giveBack(mp)
}

/**
 * Frees all blocks of a message.
 * @param mp - consumed
 * @see freemsg(9F)
 */
export function freemsg(mp: Mblk): void {
  let bp: Mblk | null = mp
  while (bp !== null) {
    const next: Mblk | null = bp.cont
    bp.dblk.arena.giveBack(bp)
    bp = next
  }
}

/** Length below which a copy is cheaper than a block outside the arena, in bytes. */
export const ADOPT_BYTES = 32 * 1024
/** Largest chunk, in bytes. A module must be able to copy a block into one from `allocb`. */
const CHUNK_BYTES_MAX = SUPER_BLOCK_BYTES - HEADROOM_BYTES
const CHUNK_BYTES = 64 * 1024
/** Most adopted memory, as a part of the arena's size. TCP's memory limits count only the arena's blocks. */
const ARENA_PART = 1 / 4

class AdoptedBytes {
  bytes = 0
  readonly release = (_: Uint8Array, length: number): void => {
    this.bytes -= length
  }
}

const byArena = new WeakMap<Arena, AdoptedBytes>()

/**
 * Turns a large buffer that a layer has made for itself into a block, instead of copying it into the arena.
 * @param bytes - the caller never changes them again. Modules may, unless the caller uses {@link makeReadOnly}
 * @returns an owned block; null if the caller must copy the bytes, because they are few or too many are adopted
 */
export function adopt(arena: Arena, bytes: Uint8Array, start = 0, end = bytes.length): Mblk | null {
  const length = end - start
  if (length < ADOPT_BYTES) return null
  if (!byArena.has(arena)) byArena.set(arena, new AdoptedBytes())
  const adopted = byArena.get(arena)!
  if (adopted.bytes + length > arena.bytes.length * ARENA_PART) return null
  const mp = arena.wrap(bytes, adopted.release, start, end, length)
  if (mp === null) return null
  mp.wptr = end
  adopted.bytes += length
  return mp
}

/** Bytes for the next block of a buffer that has `rest` bytes left. The end stays long enough to be adopted. */
export const nextBlockBytes = (rest: number): number =>
  rest <= CHUNK_BYTES_MAX ? rest : Math.min(CHUNK_BYTES, rest - ADOPT_BYTES)

/** Makes an adopted block count as shared for its lifetime, so that a module copies it before writing to it. */
export function makeReadOnly({ dblk }: Mblk): void {
  dblk.ref++
  dblk.outsideRefs++
}
