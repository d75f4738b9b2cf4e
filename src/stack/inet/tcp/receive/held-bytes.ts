/** How much memory a message holds. */
import type { Dblk, Mblk } from '../../../streams/mblk/mblk.ts'

/**
 * A view (a reference to part of a shared block) is charged at least the block size >> VIEW_PART, because the last view
 * keeps the whole block alive.
 */
const VIEW_PART = 5

/**
 * Memory that a message holds: the size of its blocks. A view of a shared block (from two stacks in one process, or a
 * split GSO packet) counts only for the bytes that it covers. So does memory outside the arena. The result does not
 * change when other holders release the block, so running totals stay correct.
 */
export function heldBytes(mp: Mblk): number {
  let bytes = 0
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
    const dblk: Dblk = bp.dblk
    const dataBytes = bp.wptr - bp.rptr
    if (dblk.sizeClass === null) bytes += dataBytes
    else if (bp === dblk.own) bytes += dblk.sizeClass.blockBytes
    else bytes += Math.max(dataBytes, dblk.sizeClass.blockBytes >> VIEW_PART)
  }
  return bytes
}
