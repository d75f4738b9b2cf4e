/** Messages for tests: flat bytes as a chain of any shape, and back. */
import { allocb } from '../../streams/mblk/alloc.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import { HEADER_BLOCK_BYTES, SUPER_BLOCK_BYTES } from '../../streams/mblk/arena.ts'
import { type BorrowedMblk, byProgram, type UniqueMblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'

/**
 * Builds a message from `bytes`.
 * @param places - offsets at which a new block begins, ascending; a repeated offset makes an empty block
 * @param headroom - bytes left free before the data of every block
 */
export function chainOf(
  arena: Arena,
  bytes: Uint8Array,
  places: readonly number[] = [],
  headroom = 0,
): UniqueMblk {
  const ends = [...places, bytes.length]
  let head: UniqueMblk | null = null
  let tail: UniqueMblk | null = null
  let start = 0
  for (const end of ends) {
    const bp = allocb(arena, end - start, headroom)
    if (bp === null) throw new Error('the test ran out of blocks')
    for (let i = start; i < end; i++) bp.dblk.bytes[bp.wptr++] = bytes[i]!
    if (tail === null) head = bp
    else tail.cont = bp
    tail = bp
    start = end
  }
  return byProgram(head!)
}

/** Copies the bytes of all blocks of a message into one array. */
export function flat(mp: BorrowedMblk): Uint8Array {
  const bytes = new Uint8Array(messageBytes(mp))
  let at = 0
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) {
    bytes.set(bp.dblk.bytes.subarray(bp.rptr, bp.wptr), at)
    at += bp.wptr - bp.rptr
  }
  return bytes
}

/** A message of any type, whose bytes mean nothing. */
export function unknownMessage(arena: Arena, type: number): UniqueMblk {
  const mp = allocb(arena, 16)!
  mp.type = type
  for (let i = 0; i < 16; i++) mp.dblk.bytes[mp.wptr++] = 0xf0 + i
  return mp
}

/** Allocates every free block. */
export function exhaust(arena: Arena): UniqueMblk[] {
  const hoard: UniqueMblk[] = []
  for (const size of [SUPER_BLOCK_BYTES, HEADER_BLOCK_BYTES])
    for (let mp = allocb(arena, size); mp !== null; mp = allocb(arena, size)) hoard.push(mp)
  return hoard
}
