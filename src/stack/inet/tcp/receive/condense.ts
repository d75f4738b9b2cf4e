/**
 * Limits the memory held by received data, which is charged by the size of its blocks. While less than half of the
 * memory is in use, data stays in place and reaches the program without a copy. Beyond that, a segment that fills less
 * than a quarter of its blocks is copied into smaller blocks on arrival. So sparsely filled blocks never hold more than
 * half of the memory.
 */

import { allocb, copyHead, freemsg } from '../../../streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES, HEADER_BLOCK_BYTES } from '../../../streams/mblk/arena.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { readMessage } from '../../../streams/mblk/pullup.ts'
import { HALF_PERCENT, memoryInUse } from '../memory.ts'
import type { Tcp } from '../tcp.ts'
import { heldBytes } from './held-bytes.ts'

/** Whether a message of `size` bytes is to be copied: it fills less than a quarter of its blocks, and half of all memory is in use. */
export function wastesMemory(tcp: Tcp, mp: Mblk, size: number): boolean {
  if (memoryInUse(tcp) < HALF_PERCENT) return false
  const held = heldBytes(mp)
  return 4 * size < held && held > HEADER_BLOCK_BYTES
}

/**
 * If the message {@link wastesMemory}, copies it into blocks that it fills to at least a quarter.
 * @param mp - consumed
 * @param size - message size in bytes
 */
export function condense(tcp: Tcp, mp: Mblk, size: number): Mblk {
  if (!wastesMemory(tcp, mp, size)) return mp
  return copyIntoBlocks(tcp, mp, size, 4 * size < FRAME_BLOCK_BYTES ? HEADER_BLOCK_BYTES : FRAME_BLOCK_BYTES)
}

/**
 * Copies a message into blocks of `blockBytes` bytes.
 * @param mp - consumed; returned unchanged if a copy would save nothing, or no such blocks are left
 */
export function copyIntoBlocks(tcp: Tcp, mp: Mblk, size: number, blockBytes: number): Mblk {
  const { arena, counters } = tcp
  if (Math.ceil(size / blockBytes) * blockBytes >= heldBytes(mp) || !arena.spares(blockBytes)) return mp
  let small: Mblk | null = null
  for (let end = size; end > 0;) {
    const from = end - 1 - ((end - 1) % blockBytes)
    const bp = allocb(arena, blockBytes)
    if (bp === null) {
      if (small !== null) freemsg(small)
      return mp
    }
    readMessage(mp, from, bp.dblk.bytes, bp.wptr, end - from, 'stack')
    bp.wptr += end - from
    bp.cont = small
    small = bp
    end = from
  }
  copyHead(small!, mp)
  counters.condensed++
  freemsg(mp)
  return small!
}

/** Appends the bytes of `mp` to the final block of the message `last`, if they fit. @param mp - freed if they fit */
export function joined(tcp: Tcp, last: Mblk, mp: Mblk, size: number): boolean {
  let tail = last
  while (tail.cont !== null) tail = tail.cont
  const { dblk } = tail
  if (tail !== dblk.own || dblk.ref !== 1 || dblk.sizeClass === null || dblk.lim - tail.wptr < size)
    return false
  readMessage(mp, 0, dblk.bytes, tail.wptr, size, 'stack')
  tail.wptr += size
  tcp.counters.condensed++
  freemsg(mp)
  return true
}
