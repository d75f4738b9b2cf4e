/** The choice of blocks for the output of the module `tls`. */
import { allocb } from '../../../stack/streams/mblk/alloc.ts'
import {
  type Arena,
  FRAME_BLOCK_BYTES,
  HEADROOM_BYTES,
  SUPER_BLOCK_BYTES,
} from '../../../stack/streams/mblk/arena.ts'
import type { UniqueMblk } from '../../../stack/streams/mblk/mblk.ts'

/** Fewest bytes that get a 64 KiB block. Less is spread over small blocks, so that queues do not pin unused memory. */
const LARGE_BYTES = 8 * 1024
const SMALL_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES

/** A block for the next part of `bytes` bytes; it may hold fewer. @returns null when no block is left */
export function blockFor(arena: Arena, bytes: number): UniqueMblk | null {
  const large = bytes < LARGE_BYTES ? null : allocb(arena, SUPER_BLOCK_BYTES - HEADROOM_BYTES, HEADROOM_BYTES)
  return large ?? allocb(arena, Math.min(bytes, SMALL_BYTES), HEADROOM_BYTES)
}
