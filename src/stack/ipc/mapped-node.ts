/**
 * The node's bookkeeping for a mapped client: blocks lent to the client to read, and blocks granted to it to fill. The
 * client's messages are checked against these lists. All blocks are reclaimed when the client is gone.
 */
import { allocb, dupb, freeb } from '../streams/mblk/alloc.ts'
import {
  type Arena,
  FRAME_BLOCK_BYTES,
  HEADER_BLOCK_BYTES,
  SUPER_BLOCK_BYTES,
} from '../streams/mblk/arena.ts'
import type { Mblk, UniqueMblk } from '../streams/mblk/mblk.ts'
import { copyPart } from './copy-part.ts'
import { type BlockSide, GRANTED, LENGTH, LENT, NUMBER, OFFSET, SPACE } from './mapped-channel.ts'
import { TAGS_MAX } from './protocol.ts'
import { clearRing, RING_BYTES, RingReader, RingWriter } from './ring.ts'

/** Limits on the number and bytes of blocks lent to one client. */
const LENT_MAX = 32_768
const LENT_BYTES_MAX = 16 * 1024 * 1024
/** A view of a shared block is charged at least the block's size divided by this. */
const SHARED_COST_DIVISOR = 16
/** Blocks that a client may fill: enough for a send buffer of 2 MiB, and 512 small datagrams. */
const GRANTS = [
  { bytes: HEADER_BLOCK_BYTES, count: 512 },
  { bytes: FRAME_BLOCK_BYTES, count: 512 },
  { bytes: SUPER_BLOCK_BYTES, count: 32 },
] as const
/**
 * Share of the blocks of each size that the stack may keep. Beyond it, data is copied and its block is returned at
 * once. Otherwise connections whose peers read nothing would hold all blocks, and a client that talks to itself would
 * deadlock.
 */
const RETAINED_FRACTION = 5 / 8

/** The layout of the memory, as a client needs it. */
export interface MappedLayout {
  readonly arenaBytes: number
  /** Byte offsets of the rings. */
  readonly toClient: number
  readonly toNode: number
  /** Offset and size of each block that the client may fill. */
  readonly grants: readonly (readonly [offset: number, bytes: number])[]
}

export class MappedNodeSide implements BlockSide {
  private readonly arena: Arena
  private readonly rings: UniqueMblk[] = []
  private readonly grants: UniqueMblk[] = []
  /** For each granted block, the number of views that the stack still holds. */
  private readonly refCounts: number[] = []
  /** Each grant's index in {@link GRANTS}, and per index the number of grants that the stack holds views of. */
  private readonly sizes: number[] = []
  private readonly retained: number[] = GRANTS.map(() => 0)
  private readonly lent: (Mblk | null)[] = []
  private readonly freeSlots: number[] = []
  private lentCount = 0
  private lentBytes = 0
  /** Cost of each lent block, by slot. */
  private readonly lentCosts: number[] = []
  /** The grant that each tag refers to, or -1 if the tag is free. */
  private readonly tags = new Int16Array(TAGS_MAX).fill(-1)
  private readonly toReturn: number[] = []
  private returnIndex = 0
  private closed = false
  /** Called when there are blocks to return to the client. */
  onReturn: (() => void) | null = null
  private readonly release = (_bytes: Uint8Array, tag: number): void => this.onReleased(tag)

  private constructor(arena: Arena) {
    this.arena = arena
  }

  /** @returns null if there is no memory for one more client */
  static open(arena: Arena): MappedNodeSide | null {
    const side = new MappedNodeSide(arena)
    if (side.allocate()) return side
    side.close()
    return null
  }

  private allocate(): boolean {
    for (let i = 0; i < 2; i++) {
      const ring = this.arena.spares(RING_BYTES) ? allocb(this.arena, RING_BYTES) : null
      if (ring === null) return false
      clearRing(this.arena.words, ring.rptr >> 2)
      this.rings.push(ring)
    }
    for (const [size, { bytes, count }] of GRANTS.entries())
      for (let i = 0; i < count; i++) {
        const block = this.arena.spares(bytes) ? allocb(this.arena, bytes) : null
        if (block === null) return false
        this.grants.push(block)
        this.refCounts.push(0)
        this.sizes.push(size)
      }
    return true
  }

  get layout(): MappedLayout {
    const [toClient, toNode] = this.rings as [UniqueMblk, UniqueMblk]
    return {
      arenaBytes: this.arena.bytes.length,
      toClient: toClient.rptr,
      toNode: toNode.rptr,
      grants: this.grants.map(({ dblk }) => [dblk.base, dblk.lim - dblk.base] as const),
    }
  }

  makeRings(): { writer: RingWriter; reader: RingReader } {
    const { toClient, toNode } = this.layout
    return {
      writer: new RingWriter(this.arena.words, toClient),
      reader: new RingReader(this.arena.words, toNode),
    }
  }

  // ---- to the client

  readonly canReadAfterExit = true

  get isUnderPressure(): boolean {
    return 4 * this.lentCount > 3 * LENT_MAX || this.lentBytes > LENT_BYTES_MAX
  }

  describe(given: Mblk, entry: number): number {
    if (this.lentCount >= LENT_MAX) return 0
    // Memory that the client does not map is copied, one part at a time.
    const bp = given.dblk.bytes === this.arena.bytes ? given : copyPart(this.arena, given)
    if (bp === null) return 0
    const length = bp.wptr - bp.rptr
    if (bp !== given && given.rptr === given.wptr) freeb(given)
    const slot = this.freeSlots.pop() ?? this.lent.length
    this.lent[slot] = bp
    this.lentCount++
    const cost = costOfLoan(bp)
    this.lentCosts[slot] = cost
    this.lentBytes += cost
    const { words } = this.arena
    words[entry + SPACE] = LENT
    words[entry + NUMBER] = slot
    words[entry + OFFSET] = bp.rptr
    words[entry + LENGTH] = length
    return length
  }

  onReturned(slot: number): boolean {
    const bp = slot >= 0 && slot < this.lent.length ? this.lent[slot]! : null
    if (bp === null) return false
    this.lent[slot] = null
    this.freeSlots.push(slot)
    this.lentCount--
    this.lentBytes -= this.lentCosts[slot]!
    freeb(bp)
    return true
  }

  // ---- from the client

  resolve(space: number, number: number, offset: number, length: number, tag: number): Mblk | null {
    if (length <= 0) return null
    return space === LENT
      ? this.resolveLent(number, offset, length)
      : this.resolveGrant(space, number, offset, length, tag)
  }

  private resolveLent(slot: number, offset: number, length: number): Mblk | null {
    const bp = slot >= 0 && slot < this.lent.length ? this.lent[slot]! : null
    if (bp === null || offset < bp.rptr || length > bp.wptr - offset) return null
    const view = dupb(bp)
    if (view === null) return null
    view.rptr = offset
    view.wptr = offset + length
    return view
  }

  private resolveGrant(
    space: number,
    number: number,
    offset: number,
    length: number,
    tag: number,
  ): Mblk | null {
    const block =
      space === GRANTED && number >= 0 && number < this.grants.length ? this.grants[number]! : null
    if (block === null || offset < block.dblk.base || length > block.dblk.lim - offset) return null
    if (tag < 0 || tag >= TAGS_MAX || this.tags[tag] !== -1) return null
    const mp = this.arena.wrap(this.arena.bytes, this.release, offset, offset + length, tag)
    if (mp === null) return null
    mp.wptr = offset + length
    this.tags[tag] = number
    const size = this.sizes[number]!
    if (this.refCounts[number]!++ === 0) this.retained[size]!++
    return this.retained[size]! > RETAINED_FRACTION * GRANTS[size]!.count ? this.tryCopy(mp) : mp
  }

  /** @param mp - consumed @returns a copy, or `mp` itself if the node has no memory to spare */
  private tryCopy(mp: Mblk): Mblk {
    const copy = this.arena.spares(mp.wptr - mp.rptr) ? copyPart(this.arena, mp) : null
    if (copy === null) return mp
    freeb(mp)
    return copy
  }

  /** Called when the stack releases data that a client sent. */
  private onReleased(tag: number): void {
    const number = this.tags[tag]!
    this.tags[tag] = -1
    if (--this.refCounts[number]! === 0) this.retained[this.sizes[number]!]!--
    if (this.closed) return this.freeGrant(number)
    this.toReturn.push(tag)
    this.onReturn?.()
  }

  nextReturn(): number {
    if (this.returnIndex === this.toReturn.length) {
      this.toReturn.length = this.returnIndex = 0
      return -1
    }
    return this.toReturn[this.returnIndex++]!
  }

  /** Frees a departed client's blocks. Blocks that the stack is still sending are freed once they are sent. */
  close(): void {
    if (this.closed) return
    this.closed = true
    for (const ring of this.rings) freeb(ring)
    for (const bp of this.lent) if (bp !== null) freeb(bp)
    this.lent.length = 0
    // Freeing the lent blocks may have released grants too, if the client's data had looped back to it.
    for (let number = 0; number < this.grants.length; number++) this.freeGrant(number)
  }

  private freeGrant(number: number): void {
    if (this.refCounts[number] !== 0) return
    this.refCounts[number] = -1
    freeb(this.grants[number]!)
  }
}

/**
 * The cost of lending a block to the client. An unshared block costs its full size. A shared block may be lent as many
 * views (segments between two programs of this node), so each view costs its bytes, but at least a fixed fraction of
 * the block.
 */
function costOfLoan({ dblk, rptr, wptr }: Mblk): number {
  const blockBytes = dblk.lim - dblk.base
  return dblk.ref === 1 ? blockBytes : Math.max(wptr - rptr, blockBytes / SHARED_COST_DIVISOR)
}
