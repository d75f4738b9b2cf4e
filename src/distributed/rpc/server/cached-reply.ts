/** Replies that a server keeps for retransmitted calls: the arena memory they hold, and their shared budget. */
import { allocb, dupmsg, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { FRAME_BLOCK_BYTES } from '../../../stack/streams/mblk/arena.ts'
import type { BorrowedMblk, Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { linkb, messageBytes } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'

/** The state of a remembered call. */
export type CachedState =
  /** The call is queued or running; a duplicate must not run. */
  | 'running'
  /** The call has run, and its reply is kept. */
  | 'answered'
  /** It ran, but its reply was too large to keep: duplicates get no result, and it does not run again. */
  | 'unkept'
  /** It did not run and never will: its caller got a refusal. */
  | 'shed'

/** One remembered call. */
export interface CallRecord {
  readonly state: CachedState
  /** The reply, if the call is `answered`. Borrowed: `dupmsg` it to send it. */
  readonly reply: Mblk | null
}

/**
 * Memory budget for all kept replies, in bytes of the blocks they pin. If there are holders (sessions), half is first
 * come, first served, and half is divided among the holders, so that no holder can crowd out all others.
 */
export class ReplyBudget {
  /** Bytes that may be held beyond the holders' own shares. */
  readonly maxBytes: number
  /** Bytes guaranteed to each holder. */
  readonly shareBytes: number
  bytes = 0

  /** @param holders - largest number of holders; 0 if no shares are reserved */
  constructor(maxBytes: number, holders = 0) {
    this.maxBytes = holders === 0 ? maxBytes : maxBytes / 2
    this.shareBytes = holders === 0 ? 0 : maxBytes / 2 / holders
  }

  get isExhausted(): boolean {
    return this.bytes >= this.maxBytes
  }

  /** @param held - bytes that the holder already has @param more - additional bytes it requests */
  fits(held: number, more: number): boolean {
    return this.bytes + more <= this.maxBytes || held + more <= this.shareBytes
  }
}

/** Returns the bytes that a message pins: whole arena blocks, plus any memory lent by the program. */
export function replyBytes(mp: BorrowedMblk): number {
  let bytes = 0
  for (let bp: BorrowedMblk | null = mp; bp !== null; bp = bp.cont) {
    const { sizeClass } = bp.dblk
    bytes += sizeClass === null ? bp.wptr - bp.rptr : sizeClass.blockBytes
  }
  return bytes
}

/** A reply whose blocks are this many times its size is copied before it is kept. */
const LOOSE_RATIO = 4

/**
 * Returns the reply to keep: a `dupmsg` reference, or a compact copy (counted under `stack`) if its blocks are much
 * larger than its data. A reply is kept for minutes, and a few kilobytes could pin a 64 KiB block.
 * @param reply - borrowed
 * @returns owned; null if no view or block is available
 */
export function cachedReply(reply: BorrowedMblk): Mblk | null {
  const size = messageBytes(reply)
  const held = replyBytes(reply)
  if (held <= size * LOOSE_RATIO || held <= FRAME_BLOCK_BYTES) return dupmsg(reply)
  const { arena } = reply.dblk
  let copy: Mblk | null = null
  for (let done = 0; done < size;) {
    const part = Math.min(size - done, FRAME_BLOCK_BYTES)
    const block = arena.spares(part) ? allocb(arena, part) : null
    if (block === null) {
      freeReply(copy)
      return dupmsg(reply)
    }
    readMessage(reply, done, block.dblk.bytes, block.wptr, part, 'stack')
    block.wptr += part
    done += part
    if (copy === null) copy = block
    else linkb(copy, block)
  }
  return copy
}

/** @param reply - consumed */
export function freeReply(reply: Mblk | null): void {
  if (reply !== null) freemsg(reply)
}
