/**
 * One number says how much memory is in use; it determines what connections may still do.
 *
 * | in use | effect |
 * | --- | --- |
 * | less than {@link HALF_PERCENT} | data stays in the blocks in which the device put it |
 * | from then on | segments that fill little of their blocks are copied into smaller ones (`condense.ts`) |
 * | from {@link PRESSURE_PERCENT} on | windows and send buffers stop growing |
 * | from {@link EXHAUSTED_PERCENT} on | only connections with nothing unread receive, a segment at a time |
 * | from {@link HARD_LIMIT_PERCENT} of the budget on | no connection receives |
 */
import { FRAME_BLOCK_BYTES, HEADER_BLOCK_BYTES, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import type { Tcb } from './tcb.ts'
import type { Tcp } from './tcp.ts'

export const HALF_PERCENT = 50
export const PRESSURE_PERCENT = 75
export const EXHAUSTED_PERCENT = 100
const HARD_LIMIT_PERCENT = 112.5

/**
 * Memory use in per cent: of TCP's budget or of the stack's shared blocks, whichever is higher. A use below
 * {@link HALF_PERCENT} has no effect, and may be given as 0.
 */
export function memoryInUse({ memoryUsed, settings, arena }: Tcp): number {
  if (2 * memoryUsed < settings.memoryBytes && arena.isRoomy) return 0
  // Scale by 8/7: the last eighth of the blocks is reserved for devices and protocols; see `Arena.spares`.
  return Math.max((100 * memoryUsed) / settings.memoryBytes, (8 * arena.fullness) / 7) | 0
}

/** Assumed segment size in bytes until the peer's real size is known. */
export const SEGMENT_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES
export const segmentBytes = (tcb: Tcb): number => Math.max(tcb.rcvMss, SEGMENT_BYTES)

/**
 * Picks the block size for a segment when memory is {@link EXHAUSTED_PERCENT}. Prefers the smallest blocks, which devices do not
 * need.
 * @returns the block size, or 0 if no segment can be accepted
 */
export function reserveBlockSize({ arena, memoryUsed, settings }: Tcp): number {
  if (100 * memoryUsed >= HARD_LIMIT_PERCENT * settings.memoryBytes) return 0
  if (arena.spares(HEADER_BLOCK_BYTES)) return HEADER_BLOCK_BYTES
  return arena.spares(FRAME_BLOCK_BYTES) ? FRAME_BLOCK_BYTES : 0
}
