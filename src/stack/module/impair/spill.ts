/**
 * A long, fast link holds more packets than an arena has blocks. In front of a wire that copies each packet into the
 * receiver's arena anyway, the rest can wait on the heap. The link's `limitBytes` bounds that memory.
 */

import { copyHead, esballoc, freemsg } from '../../streams/mblk/alloc.ts'
import { copyBytes } from '../../streams/mblk/copy.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { AnyQueue } from '../../streams/module.ts'

/** Use of the arena from which packets leave it, in per cent. It is below the use at which UDP drops its input. */
const SPILL_PERCENT = 60

const leaveToCollector = (): void => {}

/** The state of the driver `wire` has the arena that it copies to. */
const endsInCopy = ({ isRead, next }: AnyQueue): boolean =>
  !isRead && next?.info.name === 'wire' && (next.state as { copiesTo?: unknown }).copiesTo != null

/**
 * Moves a packet that is about to be delayed out of an arena that is filling up.
 * @param q - the queue from which it will be passed on
 * @param mp - consumed
 */
export function spill(q: AnyQueue, mp: Mblk): Mblk {
  const { arena } = mp.dblk
  if (arena.isRoomy || arena.fullness < SPILL_PERCENT || !endsInCopy(q)) return mp
  const copy = copyToHeap(mp)
  if (copy === null) return mp
  freemsg(mp)
  return copy
}

/** @param mp - borrowed @returns null if the arena tracks too many outside blocks already */
function copyToHeap(mp: Mblk): Mblk | null {
  const { arena } = mp.dblk
  let head: Mblk | null = null
  let tail: Mblk | null = null
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
    const bytes = new Uint8Array(bp.wptr - bp.rptr)
    const copy = esballoc(arena, bytes, leaveToCollector)
    if (copy === null) {
      if (head !== null) freemsg(head)
      return null
    }
    copyBytes(arena, 'stack', bytes, 0, bp.bytes, bp.rptr, bytes.length)
    copyHead(copy, bp)
    if (tail === null) head = copy
    else tail.cont = copy
    tail = copy
  }
  return head
}
