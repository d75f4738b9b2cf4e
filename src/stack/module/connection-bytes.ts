/** Moves a connection module's data out of messages and back into them. The module never sees the arena's memory. */
import { newChunk, zeroedChunk } from '../memory/chunks.ts'
import { ADOPT_BYTES, adopt, allocb, esballoc, freemsg, nextBlockBytes } from '../streams/mblk/alloc.ts'
import { type Arena, HEADROOM_BYTES, SUPER_BLOCK_BYTES } from '../streams/mblk/arena.ts'
import { copyBytes } from '../streams/mblk/copy.ts'
import type { BorrowedMblk, Mblk } from '../streams/mblk/mblk.ts'
import { linkb, messageBytes } from '../streams/mblk/message.ts'
import { messageFrom, readMessage } from '../streams/mblk/pullup.ts'

const BLOCK_BYTES = SUPER_BLOCK_BYTES - HEADROOM_BYTES
/** Length from which an incomplete record gets room to grow, in bytes. */
const GROWING_BYTES = 4_096

/** The input of one direction. */
export interface UnusedBytes {
  unused: Buffer
  /** Bytes behind `unused` in its memory that were never part of it. Meaningless while `unused` is empty. */
  spareBytes: number
}

/** Appends a copy of a message. The module may have kept earlier input, so no byte is ever written twice. */
export function appendInput(input: UnusedBytes, mp: BorrowedMblk): void {
  const { unused } = input
  const before = unused.length
  const size = messageBytes(mp)
  const total = before + size
  if (before > 0 && size <= input.spareBytes) {
    input.unused = Buffer.from(unused.buffer, unused.byteOffset, total)
    input.spareBytes -= size
  } else {
    // Without room, a long record would be copied again for each of its packets.
    const grows = before >= Math.max(size, GROWING_BYTES)
    input.unused = grows ? zeroedChunk(2 * total).subarray(0, total) : newChunk(total)
    input.spareBytes = grows ? total : 0
    if (before > 0) copyBytes(mp.dblk.arena, 'stack', input.unused, 0, unused, 0, before)
  }
  readMessage(mp, 0, input.unused, before, size, 'stack')
}

/**
 * Makes one message. Large parts become its blocks, and short ones are gathered.
 * @param parts - at least one; copies that the module does not have
 * @returns null if no block is left
 */
export function messageOfParts(arena: Arena, parts: readonly Uint8Array[]): Mblk | null {
  let head: Mblk | null = null
  let tail: Mblk | null = null
  for (let first = 0, end = 1; first < parts.length; first = end++) {
    let size = parts[first]!.length
    if (size < ADOPT_BYTES)
      while (end < parts.length && parts[end]!.length < Math.min(ADOPT_BYTES, BLOCK_BYTES - size))
        size += parts[end++]!.length
    if (size === 0) continue
    const mp =
      end === first + 1
        ? messageFromBytes(arena, parts[first]!)
        : gather(arena, parts.slice(first, end), size)
    if (mp === null) {
      if (head !== null) freemsg(head)
      return null
    }
    if (tail === null) head = mp
    else linkb(tail, mp)
    tail = mp
  }
  return head
}

function messageFromBytes(arena: Arena, bytes: Uint8Array): Mblk | null {
  let head: Mblk | null = null
  for (let end = bytes.length; end > 0;) {
    const start = end - nextBlockBytes(end)
    const mp = adopt(arena, bytes, start, end) ?? messageFrom(arena, bytes, start, end, 'stack')
    if (mp === null) {
      if (head !== null) freemsg(head)
      return esballoc(arena, bytes, () => {})
    }
    mp.cont = head
    head = mp
    end = start
  }
  return head
}

function gather(arena: Arena, parts: readonly Uint8Array[], size: number): Mblk | null {
  const mp = allocb(arena, size, HEADROOM_BYTES)
  if (mp === null) return esballoc(arena, Buffer.concat(parts), () => {})
  for (const part of parts) {
    copyBytes(arena, 'stack', mp.dblk.bytes, mp.wptr, part, 0, part.length)
    mp.wptr += part.length
  }
  return mp
}
