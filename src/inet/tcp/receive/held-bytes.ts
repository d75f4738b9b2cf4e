/** How much memory a message holds. */
import type { Dblk, Mblk } from '../../../streams/mblk/mblk.ts'

/** What one of many views of a block counts for at least, as a part of the block (log2): the last of them keeps all of it. */
const VIEW_PART = 5

/**
 * Memory that a message holds: its blocks. Where it is one of several views of a block (two stacks in one process, a
 * super-packet that was cut up), what it shows of it; memory that is not the arena's likewise. The
 * same at all times, whoever else lets go of the block, so that sums of it stay right.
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
