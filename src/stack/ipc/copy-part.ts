/** Copies data that lies outside a mapped port's shared memory into it. */
import { allocb } from '../streams/mblk/alloc.ts'
import { type Arena, SUPER_BLOCK_BYTES } from '../streams/mblk/arena.ts'
import { copyBytes } from '../streams/mblk/copy.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'

/**
 * Copies the start of a block into a new arena block.
 * @param bp - borrowed; the copied bytes are trimmed from it
 * @returns null if no block is free
 */
export function copyPart(arena: Arena, bp: Mblk): Mblk | null {
  const size = Math.min(bp.wptr - bp.rptr, SUPER_BLOCK_BYTES)
  const block = allocb(arena, size)
  if (block === null) return null
  copyBytes(arena, 'ipc', block.dblk.bytes, block.wptr, bp.bytes, bp.rptr, size)
  block.wptr += size
  bp.rptr += size
  return block
}
