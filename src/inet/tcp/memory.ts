/**
 * One number says how much memory is in use; it determines what connections may still do.
 *
 * | in use | effect |
 * | --- | --- |
 * | less than {@link HALF} | data stays in the blocks in which the device put it |
 * | from then on | segments that fill little of their blocks are copied into smaller ones (`condense.ts`) |
 * | from {@link SHORT} on | windows and send buffers stop growing |
 * | from {@link SPENT} on | only connections with nothing unread receive, a segment at a time |
 * | from {@link OVERDRAWN} of the budget on | no connection receives |
 */
import { FRAME_BLOCK_BYTES, HEADER_BLOCK_BYTES, HEADROOM_BYTES } from '../../streams/mblk/arena.ts'
import type { Tcb } from './tcb.ts'
import type { Tcp } from './tcp.ts'

export const HALF = 50
export const SHORT = 75
export const SPENT = 100
const OVERDRAWN = 112.5

/** Per cent in use of TCP's budget, or of the blocks that all of the stack shares if these are nearer to their end. */
export function memoryInUse({ memoryUsed, settings, arena }: Tcp): number {
  // The last eighth of the blocks is for devices and protocols, see `Arena.spares`.
  return Math.max((100 * memoryUsed) / settings.memoryBytes, (8 * arena.fullness) / 7) | 0
}

/** A segment's worth of a peer that has not shown yet how large its segments are. */
export const SEGMENT_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES
export const segmentBytes = (tcb: Tcb): number => Math.max(tcb.rcvMss, SEGMENT_BYTES)

/**
 * The blocks for a segment when memory is {@link SPENT}: the smallest, which devices do not need, as long as there are some.
 * @returns their size; 0 if nothing is taken
 */
export function lastBlocks({ arena, memoryUsed, settings }: Tcp): number {
  if (100 * memoryUsed >= OVERDRAWN * settings.memoryBytes) return 0
  if (arena.spares(HEADER_BLOCK_BYTES)) return HEADER_BLOCK_BYTES
  return arena.spares(FRAME_BLOCK_BYTES) ? FRAME_BLOCK_BYTES : 0
}
