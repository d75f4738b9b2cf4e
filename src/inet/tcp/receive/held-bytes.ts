/** How much memory a message holds. */
import type { Dblk, Mblk } from '../../../streams/mblk/mblk.ts'

/**
 * Least charge for one of many views of a block, as a fraction of the block (log2): the last view keeps all of it
 * alive.
 */
const VIEW_PART = 5

/**
 * Memory that a message holds: its blocks. One of several views of a block (two stacks in one process, a super-packet
 * that was cut up) counts only for the bytes that it shows, as does memory outside the arena. The result does not
 * change when others release the block, so that sums of it stay right.
 */
export function heldBytes(mp: Mblk): number {
  let bytes = 0
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
    const dblk: Dblk = bp.dblk
    const shown = bp.wptr - bp.rptr
    if (dblk.sizeClass === null) bytes += shown
    else if (bp === dblk.own) bytes += dblk.sizeClass.blockBytes
    else bytes += Math.max(shown, dblk.sizeClass.blockBytes >> VIEW_PART)
  }
  return bytes
}
