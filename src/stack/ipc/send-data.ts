/** Splits outgoing data into frame bodies that fit the size limit and lie in memory that the channel can send. */
import { dupmsg, freeb } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { adjmsg, dropEmptyHead, lastBlock, messageBytes } from '../streams/mblk/message.ts'
import { BODY_BYTES_MAX, costOf } from './protocol.ts'

/** The memory from which a process may send. */
export interface SendMemory {
  /** Whether the channel can send the block without copying. */
  canSendInPlace(bp: Mblk): boolean
  /**
   * Copies the start of a block that the channel cannot send as it is.
   * @param bp - borrowed; the copied bytes are trimmed from it
   * @returns null if no block is free
   */
  copyFront(bp: Mblk): Mblk | null
  /** Maximum bytes of shared memory per connection. */
  readonly shareBytes: number
  /** @param body - borrowed @returns bytes of shared memory that the body occupies until the other end releases it */
  sharedBytes(body: Mblk): number
}

/** A socket can send from any memory. */
export const ANY_MEMORY: SendMemory = {
  canSendInPlace: () => true,
  copyFront: () => null,
  shareBytes: Infinity,
  sharedBytes: () => 0,
}

/**
 * `sent`: no data is left. `more`: data remains. `no-block`: wait for a block to be returned. `no-view`: the message
 * can be neither split nor sent.
 */
type SplitResult = 'sent' | 'more' | 'no-block' | 'no-view'

/** Splits frame bodies off the front of messages. One instance serves a whole port. */
export class BodySplitter {
  private readonly memory: SendMemory
  /** The part that was cut off, owned by the caller; null unless the answer was `sent` or `more`. */
  body: Mblk | null = null
  /** The remainder, owned by the caller. */
  rest: Mblk | null = null

  constructor(memory: SendMemory) {
    this.memory = memory
  }

  /** Splits off one body. @param mp - consumed; not empty @param most - maximum body size in bytes */
  splitOff(mp: Mblk, most = BODY_BYTES_MAX): SplitResult {
    this.body = null
    this.rest = mp
    let end: Mblk | null = mp
    let last: Mblk | null = null
    for (; end !== null && this.memory.canSendInPlace(end); end = end.cont) last = end
    if (last === null) return this.copy(mp, most)
    if (end === null) return this.split(mp, most)
    // The blocks after it are copied when their turn comes.
    last.cont = null
    end.type = mp.type
    const result = this.split(mp, most)
    if (this.rest === null) this.rest = end
    else lastBlock(this.rest).cont = end
    return result === 'sent' ? 'more' : result
  }

  private copy(mp: Mblk, most: number): SplitResult {
    if (mp.rptr === mp.wptr && mp.cont !== null) {
      return this.splitOff(dropEmptyHead(mp), most)
    }
    const body = this.memory.copyFront(mp)
    if (body === null) return 'no-block'
    this.body = body
    if (mp.rptr < mp.wptr) return 'more'
    this.rest = mp.cont
    if (this.rest !== null) this.rest.type = mp.type
    freeb(mp)
    return this.rest === null ? 'sent' : 'more'
  }

  private split(mp: Mblk, most: number): SplitResult {
    const size = messageBytes(mp)
    if (size <= most) {
      this.body = mp
      this.rest = null
      return 'sent'
    }
    const part = dupmsg(mp)
    if (part === null) return 'no-view'
    adjmsg(part, most - size)
    adjmsg(mp, most)
    this.body = part
    this.rest = dropEmptyHead(mp)
    return 'more'
  }
}

/** The credit that a body costs. */
export const bodyCost = (mp: Mblk): number => costOf(messageBytes(mp))
