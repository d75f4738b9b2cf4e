/** The messages of one connection. The stack owns them all, so that it can free them whatever the protocol does. */

import { lend } from '../../checks/lend.ts'
import { dupb, dupmsg, freeb } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { linkb, messageBytes, unlinkb } from '../../streams/mblk/message.ts'
import { freeLent } from './checks.ts'

/** Most messages that a protocol holds for each direction of a connection. */
export const HELD_MAX = 2_048
/** Most blocks that {@link ConnectionBuffers.take} joins to one payload. */
const JOINED_MAX = 16

export class ConnectionBuffers {
  /** Blocks that the program has written and the protocol has not taken, linked by `cont`. */
  private unsent: Mblk | null = null
  private lastUnsent: Mblk | null = null
  unsentBlocks = 0
  unsentBytes = 0
  /** Bytes that the program has written and the protocol has not freed. */
  pendingBytes = 0
  private readonly heldOutgoing: Mblk[] = []
  private readonly heldIncoming: Mblk[] = []

  /** Whether the protocol holds all the messages that it may, in either direction. */
  get isAtLimit(): boolean {
    return this.heldOutgoing.length >= HELD_MAX || this.heldIncoming.length >= HELD_MAX
  }

  /** @param mp - consumed */
  write(mp: Mblk): void {
    const bytes = messageBytes(mp)
    this.unsentBytes += bytes
    this.pendingBytes += bytes
    for (let block: Mblk | null = mp; block !== null;) {
      const rest = unlinkb(block)
      if (block.rptr === block.wptr) freeb(block)
      else this.push(block)
      block = rest
    }
  }

  private push(block: Mblk): void {
    if (this.unsent === null) this.unsent = block
    else this.lastUnsent!.cont = block
    this.lastUnsent = block
    this.unsentBlocks++
  }

  private shift(): Mblk {
    const first = this.unsent!
    this.unsent = unlinkb(first)
    this.unsentBlocks--
    return first
  }

  take(maxBytes: number): Mblk | null {
    const { heldOutgoing: taken } = this
    let message: Mblk | null = null
    let left = taken.length < HELD_MAX ? Math.floor(maxBytes) : 0
    for (let count = 0; count < JOINED_MAX && left > 0 && this.unsent !== null; count++) {
      const first = this.unsent
      const part = first.wptr - first.rptr <= left ? this.shift() : dupb(first)
      if (part === null) break
      if (part !== first) part.wptr = first.rptr += left
      left -= part.wptr - part.rptr
      this.unsentBytes -= part.wptr - part.rptr
      if (message === null) message = part
      else linkb(message, part)
    }
    if (message !== null) taken.push(lend(message))
    return message
  }

  keep(data: BorrowedMblk): Mblk | null {
    const copy = this.heldIncoming.length < HELD_MAX && !data.dblk.arena.isLow ? dupmsg(data) : null
    if (copy !== null) this.heldIncoming.push(lend(copy))
    return copy
  }

  /** @returns false if the protocol does not hold the message */
  free(held: Mblk): boolean {
    if (remove(this.heldOutgoing, held)) this.pendingBytes -= messageBytes(held)
    else if (!remove(this.heldIncoming, held)) return false
    freeLent(held)
    return true
  }

  clear(): void {
    while (this.unsent !== null) freeLent(this.shift())
    for (const list of [this.heldOutgoing, this.heldIncoming]) for (const mp of list.splice(0)) freeLent(mp)
    this.unsentBytes = this.pendingBytes = 0
  }
}

function remove(list: Mblk[], mp: Mblk): boolean {
  const at = list.indexOf(mp)
  if (at < 0) return false
  list[at] = list[list.length - 1]!
  list.pop()
  return true
}
