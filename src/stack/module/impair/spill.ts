/**
 * A long queue or a long, fast link holds more packets than an arena has blocks. The rest wait on the heap, packed
 * without gaps, and return to the arena when they leave the link.
 */

import { copyHead, freemsg } from '../../streams/mblk/alloc.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import { copymsg, readMessage } from '../../streams/mblk/pullup.ts'

/** Size of the chunks in which the heap is used, in bytes. The collector frees one after its last packet. */
const CHUNK_BYTES = 256 * 1024
const NO_CHUNK = new Uint8Array(0)

/** The free routine of all spilled packets, by which they are recognised. */
const leaveToCollector = (): void => {}

/** Each direction has its own, since a packet with a long delay keeps its whole chunk alive. */
export class Spill {
  private chunk = NO_CHUNK
  private usedBytes = 0

  /**
   * Moves a packet that is about to wait out of its arena, before other parts of the stack begin to save memory.
   * @param mp - consumed; returned as it is if the arena tracks too many outside blocks already
   */
  park(mp: Mblk): Mblk {
    const { arena, freeRoutine } = mp.dblk
    if (arena.isRoomy || freeRoutine === leaveToCollector) return mp
    const size = messageBytes(mp)
    if (this.usedBytes + size > this.chunk.length) {
      this.chunk = new Uint8Array(Math.max(CHUNK_BYTES, size))
      this.usedBytes = 0
    }
    const copy = arena.wrap(this.chunk, leaveToCollector, this.usedBytes, this.usedBytes + size)
    if (copy === null) return mp
    readMessage(mp, 0, this.chunk, this.usedBytes, size, 'stack')
    copyHead(copy, mp)
    copy.wptr = this.usedBytes += size
    freemsg(mp)
    return copy
  }
}

/** Brings a packet back into its arena. @param mp - consumed @returns null if no block is left */
export function unpark(mp: Mblk): Mblk | null {
  if (mp.dblk.freeRoutine !== leaveToCollector) return mp
  const copy = copymsg(mp)
  freemsg(mp)
  return copy
}
