/**
 * A mapped client's bookkeeping: node blocks that its programs read, and blocks that they fill for the node to send.
 */
import { freeb } from '../streams/mblk/alloc.ts'
import { type Arena, SUPER_BLOCK_BYTES } from '../streams/mblk/arena.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { copyPart } from './copy-part.ts'
import { type BlockSide, GRANTED, LENGTH, LENT, NUMBER, OFFSET, SPACE, TAG } from './mapped-channel.ts'
import { TAGS_MAX } from './protocol.ts'
import type { SendMemory } from './send-data.ts'

/**
 * Share of the large blocks that one connection may hold. It is below the share that the node may keep without copying
 * (`mapped-node.ts`), so a single connection's data is never copied.
 */
const SHARE = 1 / 2

export class MappedClientSide implements BlockSide, SendMemory {
  private readonly arena: Arena
  /** Blocks that the node holds, by tag. */
  private readonly sent: (Mblk | null)[] = []
  /** The sending stream for each tag. */
  private readonly senders: number[] = []
  private readonly freeTags: number[] = []
  private readonly toReturn: number[] = []
  private returnIndex = 0
  private closed = false
  /** Called when there are blocks to return to the node. */
  onReturn: (() => void) | null = null
  /** Called when the node returns a block, with the stream that sent it and its size in bytes. */
  onBlock: ((stream: number, bytes: number) => void) | null = null
  private readonly release = (_bytes: Uint8Array, slot: number): void => {
    if (this.closed) return
    this.toReturn.push(slot)
    this.onReturn?.()
  }

  readonly shareBytes: number

  constructor(arena: Arena) {
    this.arena = arena
    const { base, limit } = arena.classes[arena.classes.length - 1]!
    this.shareBytes = SHARE * (limit - base)
  }

  readonly isUnderPressure = false
  /** Do not read on after the node is gone: the blocks are the node's, and it may have reused them. */
  readonly canReadAfterExit = false

  canSendInPlace(bp: Mblk): boolean {
    const { dblk } = bp
    return dblk.bytes === this.arena.bytes && (dblk.sizeClass !== null || dblk.freeRoutine === this.release)
  }

  copyFront(bp: Mblk): Mblk | null {
    const size = Math.min(bp.wptr - bp.rptr, SUPER_BLOCK_BYTES)
    return this.arena.spares(size) ? copyPart(this.arena, bp) : null
  }

  sharedBytes(body: Mblk): number {
    let bytes = 0
    for (let bp: Mblk | null = body; bp !== null; bp = bp.cont)
      if (bp.rptr < bp.wptr) bytes += bp.dblk.sizeClass?.blockBytes ?? 0
    return bytes
  }

  describe(bp: Mblk, entry: number, stream: number): number {
    const { words } = this.arena
    const size = bp.wptr - bp.rptr
    if (bp.dblk.freeRoutine === this.release) {
      // Send a lent block back by reference. Its return follows later.
      words[entry + SPACE] = LENT
      words[entry + NUMBER] = bp.dblk.cookie
      words[entry + OFFSET] = bp.rptr
      words[entry + LENGTH] = size
      freeb(bp)
      return size
    }
    if (this.freeTags.length === 0 && this.sent.length === TAGS_MAX) return 0
    const block = bp.dblk.sizeClass !== null ? bp : copyPart(this.arena, bp)
    if (block === null) return 0
    const length = block.wptr - block.rptr
    const tag = this.freeTags.pop() ?? this.sent.length
    this.sent[tag] = block
    this.senders[tag] = stream
    words[entry + SPACE] = GRANTED
    words[entry + NUMBER] = block.dblk.cookie
    words[entry + OFFSET] = block.rptr
    words[entry + LENGTH] = length
    words[entry + TAG] = tag
    if (block !== bp && bp.rptr === bp.wptr) freeb(bp)
    return length
  }

  onReturned(tag: number): boolean {
    const block = tag >= 0 && tag < this.sent.length ? this.sent[tag]! : null
    if (block === null) return false
    this.sent[tag] = null
    this.freeTags.push(tag)
    const bytes = block.dblk.sizeClass!.blockBytes
    freeb(block)
    this.onBlock?.(this.senders[tag]!, bytes)
    return true
  }

  resolve(space: number, slot: number, offset: number, length: number): Mblk | null {
    if (space !== LENT) return null
    const mp = this.arena.wrap(this.arena.bytes, this.release, offset, offset + length, slot)
    if (mp !== null) mp.wptr = offset + length
    return mp
  }

  nextReturn(): number {
    if (this.returnIndex === this.toReturn.length) {
      this.toReturn.length = this.returnIndex = 0
      return -1
    }
    return this.toReturn[this.returnIndex++]!
  }

  close(): void {
    this.closed = true
    for (const block of this.sent) if (block !== null) freeb(block)
    this.sent.length = 0
  }
}
