/** Joins packets into one chain, without copying. */
import { freeb } from './alloc.ts'
import type { Mblk } from './mblk.ts'

/** Most blocks of a joined packet. A device's batch would copy a longer chain. */
export const JOINED_BLOCKS_MAX = 62

/** Links blocks behind `tail`. Empty ones are freed, and neighbouring views become one. @param payload - consumed */
export function append(tail: Mblk, payload: Mblk): void {
  let last = tail
  let rest: Mblk | null = payload
  while (rest !== null) {
    const block: Mblk = rest
    rest = block.cont
    block.cont = null
    if (block.rptr === block.wptr) freeb(block)
    else if (block.dblk === last.dblk && block.rptr === last.wptr) {
      last.wptr = block.wptr
      freeb(block)
    } else {
      last.cont = block
      last = block
    }
  }
}
