/**
 * Moves a sent call's message, kept for retransmission, out of the arena. A reply may take a minute, as for a watch,
 * and thousands of waiting messages would use up all blocks.
 */
import { esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'

/** Arena usage, in percent, below which messages are not copied. */
const COPY_THRESHOLD_PERCENT = 50

/** @param mp - consumed @returns `mp`, or a copy outside the arena if the arena is getting full */
export function copyOutOfArena(arena: Arena, mp: Mblk): Mblk {
  if (mp.dblk.sizeClass === null || arena.fullness < COPY_THRESHOLD_PERCENT) return mp
  const size = messageBytes(mp)
  const bytes = new Uint8Array(size)
  const copy = esballoc(arena, bytes, () => {})
  if (copy === null) return mp
  readMessage(mp, 0, bytes, 0, size, 'stack')
  freemsg(mp)
  return copy
}
