/**
 * The arena: one fixed slab of memory per stack, cut into blocks of three sizes. Free lists are last-in-first-out, so
 * the next block is warm in the cache. The slab never grows: when a size runs out, `allocb` returns `null` and a
 * counter is incremented. Medium blocks are parts of the largest size (`split-block.ts`).
 */

import { AssertionError, assert } from '../../base/errors.ts'
import { rethrow } from '../../base/rethrow.ts'
import { type CopyCounts, type Memory, makeCopyCounts, portableMemory } from './copy.ts'
import {
  type BlockOwner,
  Dblk,
  type FreeRoutine,
  type Holder,
  isModuleOwner,
  Mblk,
  parentBlock,
  type UniqueMblk,
} from './mblk.ts'
import { INSPECT } from './print.ts'
import { SplitBlock, SplitList } from './split-block.ts'
import { M_DATA } from './types.ts'

/** Block size for headers, with headroom so that more headers can be prepended in place. */
export const HEADER_BLOCK_BYTES = 256
/** One Ethernet-size packet with headroom and the virtio header. */
export const FRAME_BLOCK_BYTES = 2_048
/** A 64 KiB super-segment with headroom and the virtio header. */
export const SUPER_BLOCK_BYTES = 66_560
/** Bytes that `allocb` callers leave in front of a payload for the headers of all layers below. */
export const HEADROOM_BYTES = 128

const MEDIUM_BYTES_MAX = SUPER_BLOCK_BYTES / 2
/** Sizes of medium blocks, in bytes. With headroom, they hold 4 KiB, a jumbo frame, 16 KiB and 32 KiB. */
const MEDIUM_BYTES = [4_416, 9_472, 16_640, MEDIUM_BYTES_MAX] as const

const DEFAULT_ARENA_BYTES = 64 * 1024 * 1024
const POISON = 0xdb
const POISON_WORD = 0xdbdb_dbdb | 0
/** How the slab is shared out, in sixteenths: headers, frames, super-segments. */
const SHARE = [2, 5, 9] as const

/** Use of a size, in per cent, below which no part of the stack saves memory. */
const ROOMY_PERCENT = 40

/** Number of frees for which an `Mblk` that a user's module has seen stays unused. A power of two. */
export const RETIRED_MAX = 256

/** The blocks of one size. */
export class SizeClass {
  readonly name: string
  readonly blockBytes: number
  readonly base: number
  readonly limit: number
  /** Number of blocks that are {@link ROOMY_PERCENT} of all. @internal */
  readonly roomy: number
  /** Number of blocks ever handed out. Blocks below this index are on the free list or in use. @internal */
  fresh = 0
  /** @internal */
  free: Dblk | null = null
  inUse = 0
  /** Peak number of blocks in use. */
  peak = 0
  /** Requests that found no block of this size. */
  exhausted = 0

  constructor(name: string, blockBytes: number, base: number, limit: number) {
    this.name = name
    this.blockBytes = blockBytes
    this.base = base
    this.limit = limit
    this.roomy = ((ROOMY_PERCENT * (limit - base)) / (100 * blockBytes)) | 0
  }
}

/** Options of `new Arena()`. */
export interface ArenaOptions {
  /** Size of the slab in bytes, 64 MiB by default, at least 1 MiB. */
  readonly sizeBytes?: number
  /**
   * Fills freed blocks with a pattern, and checks it when they are reused. For tests only: it costs a pass over each
   * block.
   */
  readonly poison?: boolean
  /** Zeroed memory to use as the slab instead of allocating `sizeBytes`, such as memory shared with another process. */
  readonly memory?: Uint8Array
  /**
   * The only parts of `memory` that the arena may hand out. Each is a block of one of the three sizes, with its index
   * as cookie.
   */
  readonly blocks?: readonly (readonly [offset: number, bytes: number])[]
  /** Maximum live blocks over outside memory (`esballoc`) and extra views (`dupb`). */
  readonly viewLimit?: number
}

/** A leak or a corruption, as reported by {@link Arena.assertWhole}. */
export interface ArenaState {
  readonly blocksInUse: number
  readonly viewsInUse: number
  readonly foreignInUse: number
  readonly holders: readonly string[]
}

/**
 * The memory pool from which a stack allocates its messages. It is one slab, divided into blocks of three sizes. The
 * largest blocks are split for requests of medium size. The slab never grows: `allocb` returns `null` when no suitable
 * block is free.
 */
export class Arena {
  /** The whole slab. */
  readonly bytes: Uint8Array
  /** The same memory as native int32 words, for control blocks (`rptr >> 2`); every block begins on a word. */
  readonly words: Int32Array
  /** The same memory, for headers. */
  readonly view: DataView
  /** The three regions of the slab. A super block that is split counts as one block in use. @internal */
  readonly classes: readonly SizeClass[]
  /** Bytes and calls of all bulk copies, by the place where they happen. */
  readonly copies: CopyCounts = makeCopyCounts()
  /** The routines that move and checksum bytes: portable ones, or the native shim's. @internal */
  memory: Memory = portableMemory
  /** @internal */
  readonly poison: boolean
  /** True once a write to a free block was found. @internal */
  hasStrayWrite = false
  private readonly viewLimit: number
  /** One list for each medium size, smallest first. None over given blocks, which their owner knows only whole. */
  private readonly splits: readonly SplitList<Dblk>[] = []
  /** Size of the parts of each super block, in bytes; 0 while it is whole. */
  private readonly partBytes: Uint16Array
  /** Number of medium blocks in use, less the super blocks that hold them. */
  private extraParts = 0
  private freeView: Mblk | null = null
  private freeForeign: Dblk | null = null
  private readonly dblks: Dblk[] = []
  /** Every `Mblk` (view of a block) ever made, for {@link reclaim}. */
  private readonly views: Mblk[] = []
  /** @internal */
  viewsInUse = 0
  private viewsMade = 0
  /** @internal */
  foreignInUse = 0
  /** The user's module whose own code is running; it holds the blocks that are allocated meanwhile. @internal */
  running: BlockOwner | null = null
  /** A ring of the last freed `Mblk`s that users' modules have seen. */
  private readonly retired: Mblk[] = []
  private retiredAt = 0

  constructor(options: ArenaOptions = {}) {
    const sizeBytes = options.memory?.length ?? options.sizeBytes ?? DEFAULT_ARENA_BYTES
    assert(sizeBytes >= 1024 * 1024 && sizeBytes < 2 ** 31, 'an arena is 1 MiB to 2 GiB')
    this.bytes = options.memory ?? new Uint8Array(sizeBytes & ~63)
    this.words = new Int32Array(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length >> 2)
    this.view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length)
    this.poison = options.poison ?? false
    this.viewLimit = options.viewLimit ?? 262_144
    this.partBytes = new Uint16Array(Math.ceil(sizeBytes / SUPER_BLOCK_BYTES))
    if (options.blocks !== undefined) {
      this.classes = this.adopt(options.blocks)
      return
    }
    const sixteenth = Math.floor(sizeBytes / 16 / 64) * 64
    const frames = SHARE[0] * sixteenth
    const supers = frames + SHARE[1] * sixteenth
    this.classes = [
      new SizeClass('header', HEADER_BLOCK_BYTES, 0, frames),
      new SizeClass('frame', FRAME_BLOCK_BYTES, frames, supers),
      new SizeClass('super', SUPER_BLOCK_BYTES, supers, this.bytes.length),
    ]
    this.splits = MEDIUM_BYTES.map(
      bytes => new SplitList<Dblk>(new SizeClass('medium', bytes, supers, this.bytes.length)),
    )
  }

  /** Builds size classes that contain only the given blocks. */
  private adopt(blocks: readonly (readonly [offset: number, bytes: number])[]): SizeClass[] {
    const sizes = [
      ['header', HEADER_BLOCK_BYTES],
      ['frame', FRAME_BLOCK_BYTES],
      ['super', SUPER_BLOCK_BYTES],
    ] as const
    return sizes.map(([name, blockBytes]) => {
      const count = blocks.filter(([, bytes]) => bytes === blockBytes).length
      const sizeClass = new SizeClass(name, blockBytes, 0, count * blockBytes)
      sizeClass.fresh = count
      blocks.forEach(([offset, bytes], index) => {
        if (bytes !== blockBytes) return
        const dblk = this.makeDblk(sizeClass, offset)
        dblk.cookie = index
        dblk.link = sizeClass.free
        sizeClass.free = dblk
      })
      return sizeClass
    })
  }

  /**
   * Allocates a block of at least `size` bytes. Uses a larger size class if the best one has run out.
   * @returns null if `size` is too large or no block is left
   * @internal
   */
  take(size: number): UniqueMblk | null {
    // V8 inlines only so much code, so all but the most common case stays out of this method.
    const dblk = size <= FRAME_BLOCK_BYTES ? this.classes[size <= HEADER_BLOCK_BYTES ? 0 : 1]!.free : null
    return dblk === null ? this.takeOther(size) : this.takeFree(dblk)
  }

  private takeOther(size: number): UniqueMblk | null {
    if (size > FRAME_BLOCK_BYTES && size <= MEDIUM_BYTES_MAX) return this.takeMedium(size)
    const dblk = this.findBlock(size)
    return dblk === null ? null : this.takeFree(dblk)
  }

  private takeFree(dblk: Dblk): UniqueMblk {
    const sizeClass = dblk.sizeClass!
    sizeClass.free = dblk.link
    if (++sizeClass.inUse > sizeClass.peak) sizeClass.peak = sizeClass.inUse
    return this.begin(dblk)
  }

  private takeMedium(size: number): UniqueMblk | null {
    for (let i = 0; i < this.splits.length; i++) {
      const list = this.splits[i]!
      const { sizeClass } = list
      if (size > sizeClass.blockBytes) continue
      if (list.first === null && !this.splitBlock(list)) return null
      if (++sizeClass.inUse > sizeClass.peak) sizeClass.peak = sizeClass.inUse
      this.extraParts++
      return this.begin(list.take())
    }
    return this.take(SUPER_BLOCK_BYTES)
  }

  /** Adds a super block to `list`. @returns false if none is left */
  private splitBlock(list: SplitList<Dblk>): boolean {
    const parent = this.findBlock(SUPER_BLOCK_BYTES)
    if (parent === null) return false
    const supers = parent.sizeClass!
    supers.free = parent.link
    if (++supers.inUse > supers.peak) supers.peak = supers.inUse
    this.extraParts--
    this.partBytes[this.superIndex(parent.base)] = list.sizeClass.blockBytes
    list.add(list.made.get(parent) ?? this.makeSplit(list, parent))
    return true
  }

  private makeSplit(list: SplitList<Dblk>, parent: Dblk): SplitBlock<Dblk> {
    const { sizeClass } = list
    const split = new SplitBlock<Dblk>(parent, list)
    for (let i = Math.floor(SUPER_BLOCK_BYTES / sizeClass.blockBytes) - 1; i >= 0; i--) {
      const part = this.makeDblk(sizeClass, parent.base + i * sizeClass.blockBytes)
      part.split = split
      part.link = split.free
      split.free = part
    }
    list.made.set(parent, split)
    return split
  }

  private releasePart(split: SplitBlock<Dblk>, part: Dblk): void {
    if (!split.list.give(split, part)) {
      this.extraParts--
      return
    }
    const { whole } = split
    const supers = whole.sizeClass!
    this.partBytes[this.superIndex(whole.base)] = 0
    supers.inUse--
    whole.link = supers.free
    supers.free = whole
  }

  private superIndex(offset: number): number {
    return ((offset - this.classes[2]!.base) / SUPER_BLOCK_BYTES) | 0
  }

  /** Size in bytes of the medium blocks around an offset in the slab; 0 if no block is split there. @internal */
  partBytesAt(offset: number): number {
    return offset < this.classes[2]!.base ? 0 : (this.partBytes[this.superIndex(offset)] ?? 0)
  }

  private findBlock(size: number): Dblk | null {
    for (let i = 0; i < this.classes.length; i++) {
      const sizeClass = this.classes[i]!
      if (size > sizeClass.blockBytes) continue
      const dblk = sizeClass.free ?? this.makeBlock(sizeClass)
      if (dblk !== null) return dblk
      sizeClass.exhausted++
    }
    return null
  }

  /** Percentage of blocks in use, in the size class that is closest to running out. */
  get fullness(): number {
    let most = 0
    for (let i = 0; i < this.classes.length; i++) {
      const { inUse, blockBytes, limit, base } = this.classes[i]!
      most = Math.max(most, (100 * inUse * blockBytes) / (limit - base))
    }
    return most | 0
  }

  /** True while {@link fullness} is below {@link ROOMY_PERCENT}. Cheap enough to ask for each packet. @internal */
  get isRoomy(): boolean {
    const { classes } = this
    return (
      classes[0]!.inUse < classes[0]!.roomy &&
      classes[1]!.inUse < classes[1]!.roomy &&
      classes[2]!.inUse < classes[2]!.roomy
    )
  }

  /** Whether more than three quarters of the blocks of some size are in use. */
  get isLow(): boolean {
    return !this.isRoomy && this.fullness >= 75
  }

  /**
   * Whether a program may have a block of `size` bytes, like BPRI_LO of allocb(9F). The last eighth of each size is
   * reserved for devices and protocols; otherwise not even the packets that would free blocks could be received.
   * @internal
   */
  spares(size: number): boolean {
    for (let i = 0; i < this.classes.length; i++) {
      const { inUse, blockBytes, limit, base } = this.classes[i]!
      if (size <= blockBytes) return 8 * inUse * blockBytes < 7 * (limit - base)
    }
    return false
  }

  /**
   * Wraps the caller's memory, from byte `base` to `lim`, in a block; null if too many such blocks are in use.
   * @param cookie - a number that `freeRoutine` is called with
   * @internal
   */
  wrap(
    bytes: Uint8Array,
    freeRoutine: FreeRoutine,
    base = 0,
    lim = bytes.length,
    cookie = 0,
  ): UniqueMblk | null {
    if (this.foreignInUse >= this.viewLimit) return null
    let dblk = this.freeForeign
    if (dblk === null) {
      dblk = new Dblk(this, null, bytes, 0, bytes.length)
      this.views.push(dblk.own)
    }
    this.freeForeign = dblk.link
    dblk.bytes = bytes
    dblk.own.bytes = bytes
    dblk.base = base
    dblk.lim = lim
    dblk.cookie = cookie
    dblk.freeRoutine = freeRoutine
    this.foreignInUse++
    return this.begin(dblk)
  }

  /**
   * Returns another `Mblk` for a data block; null if too many are in use. The caller increments the reference count.
   * @internal
   */
  takeView(dblk: Dblk): Mblk | null {
    let mp = this.freeView
    if (mp === null) {
      if (this.viewsMade >= this.viewLimit) return null
      this.viewsMade++
      mp = new Mblk(dblk, dblk.bytes)
      this.views.push(mp)
    } else {
      this.freeView = mp.next
    }
    this.viewsInUse++
    mp.dblk = dblk
    mp.bytes = dblk.bytes
    mp.next = null
    mp.cont = null
    mp.at = null
    mp.keeper = this.running
    mp.queued = false
    mp.live = true
    return mp
  }

  /** Frees an `Mblk`, and its data block too if that was the last reference. Only `freeb` calls this. @internal */
  giveBack(mp: Mblk): void {
    const dblk = mp.dblk
    if (mp.live === false || mp.queued) throw cannotFree(mp)
    mp.live = false
    mp.cont = null
    if (mp.keeper !== null) mp = this.retire(mp)
    if (mp !== dblk.own) {
      // A pooled view must not keep outside memory from the garbage collector.
      if (dblk.sizeClass === null) mp.bytes = this.bytes
      this.viewsInUse--
      mp.next = this.freeView
      this.freeView = mp
    }
    if (--dblk.ref > dblk.outsideRefs) return
    const sizeClass = dblk.sizeClass
    if (sizeClass === null) return this.releaseForeign(dblk)
    if (this.poison) poisonBlock(dblk)
    sizeClass.inUse--
    if (dblk.split !== null) return this.releasePart(dblk.split, dblk)
    dblk.link = sizeClass.free
    sizeClass.free = dblk
  }

  /**
   * Keeps a freed `Mblk` out of use for a while. Free lists are last-in-first-out, so a module's stale reference would
   * otherwise be the very next message, and no check could tell the two apart.
   * @returns the `Mblk` that takes its place
   */
  private retire(mp: Mblk): Mblk {
    const { dblk } = mp
    if (this.retiredAt === this.retired.length) {
      this.retired.push(new Mblk(dblk, dblk.bytes))
      this.views.push(this.retired[this.retiredAt]!)
    }
    const successor = this.retired[this.retiredAt]!
    this.retired[this.retiredAt] = mp
    mp.bytes = this.bytes
    this.retiredAt = (this.retiredAt + 1) & (RETIRED_MAX - 1)
    successor.dblk = dblk
    successor.bytes = dblk.bytes
    successor.giver = null
    successor.heldChecks = successor.selfPuts = 0
    if (dblk.own === mp) dblk.own = successor
    return successor
  }

  [INSPECT](): string {
    return `Arena { ${this.bytes.length} bytes, ${this.blocksInUse} blocks in use }`
  }

  /** Number of the arena's blocks that are allocated now. */
  get blocksInUse(): number {
    return this.classes.reduce((sum, { inUse }) => sum + inUse, this.extraParts)
  }

  /** The blocks in use, and their holders. Scans all blocks. */
  state(): ArenaState {
    const { blocksInUse } = this
    const holders: string[] = []
    for (const dblk of this.dblks) {
      if (dblk.ref > 0 && holders.length < 16) {
        holders.push(`${dblk.sizeClass!.name} block at ${dblk.base}, held by ${this.holderOf(dblk)}`)
      }
    }
    return { blocksInUse, viewsInUse: this.viewsInUse, foreignInUse: this.foreignInUse, holders }
  }

  /** A freed message still refers to its last holder, which would keep that holder's whole node alive. @internal */
  forgetHolders(): void {
    for (const mp of this.views) if (!mp.live) mp.at = mp.keeper = mp.giver = null
  }

  /** The first blocks of the messages that a user's module holds, queued or not. Scans all views. @internal */
  keptMessages(): Mblk[] {
    const blocks = this.views.filter(mp => mp.live && isModuleOwner(mp.keeper) && mp.at !== null)
    const continuations = new Set(blocks.map(({ cont }) => cont))
    return blocks.filter(mp => !continuations.has(mp))
  }

  /** Number of messages that these holders have, queued or not. Scans all views. @internal */
  countHeldBy(holders: ReadonlySet<Holder | null>): number {
    return holders.size === 0 ? 0 : this.views.filter(mp => mp.live && holders.has(mp.at)).length
  }

  /** Names a data block's holder. Checks all its `Mblk`s, since its own may be free while another is still in use. */
  private holderOf(dblk: Dblk): string {
    const { own } = dblk
    if (own.live && own.at !== null) return own.at.holderName
    const views = this.views.filter(mp => mp.live && mp.dblk === dblk)
    const holder =
      views.find(({ at }) => at !== null)?.at ?? views.map(({ keeper }) => keeper).find(isModuleOwner)
    return holder?.holderName ?? 'an unknown holder'
  }

  /**
   * The holder with the most blocks of the scarcest size, and its share of the blocks in use. Scans all views, so it is
   * for rare reports only.
   * @internal
   */
  mainHolder(): { readonly name: string; readonly percent: number } {
    const share = ({ inUse, blockBytes, limit, base }: SizeClass): number =>
      (inUse * blockBytes) / (limit - base)
    const scarce = this.classes.reduce((most, one) => (share(one) > share(most) ? one : most))
    const counts = new Map<Holder, number>()
    const seen = new Set<Dblk>()
    for (const mp of this.views) {
      if (!mp.live || mp.at === null) continue
      for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
        const dblk = parentBlock(bp.dblk)
        if (dblk.sizeClass !== scarce || seen.has(dblk)) continue
        seen.add(dblk)
        counts.set(mp.at, (counts.get(mp.at) ?? 0) + 1)
      }
    }
    let [name, most] = ['an unknown holder', scarce.inUse - seen.size]
    for (const [holder, count] of counts) if (count > most) [name, most] = [holder.holderName, count]
    return { name, percent: Math.round((100 * most) / Math.max(1, scarce.inUse)) }
  }

  /**
   * Checks that no memory has leaked.
   * @throws AssertionError unless every block and view has been freed
   */
  assertWhole(): void {
    const state = this.state()
    const out = state.blocksInUse + state.viewsInUse + state.foreignInUse
    if (out !== 0) throw new ArenaLeak(`arena not whole: ${JSON.stringify(state)}`)
    if (this.poison) for (const dblk of this.dblks) this.checkPoison(dblk)
  }

  /**
   * Frees the messages that a removed holder was processing: those whose `at` is `holder`, unless they are queued or
   * part of another message. Scans every `Mblk`, so it is only for the rare case of a failed module.
   * @returns the number of messages freed
   * @internal
   */
  reclaim(holder: Holder): number {
    for (const mp of this.views) if (mp.live && mp.cont !== mp && mp.cont?.at === holder) mp.cont.at = null
    let count = 0
    for (const mp of this.views) {
      if (!mp.live || mp.at !== holder || mp.queued) continue
      count++
      this.salvage(mp)
    }
    return count
  }

  /**
   * Frees a message of a module that failed. Its chain may lead to a block that is free, or no longer the module's.
   * @internal
   */
  salvage(mp: Mblk): void {
    const { keeper } = mp
    for (let bp: Mblk | null = mp; bp?.live === true && !bp.queued;) {
      if (isModuleOwner(keeper) && bp.keeper !== keeper) return
      const next: Mblk | null = bp.cont
      bp.dblk.arena.giveBack(bp)
      bp = next
    }
  }

  private begin(dblk: Dblk): UniqueMblk {
    if (this.poison && dblk.sizeClass !== null) this.checkPoison(dblk)
    dblk.link = null
    dblk.ref = 1
    dblk.onlySent = false
    const mp = dblk.own
    mp.rptr = dblk.base
    mp.wptr = dblk.base
    mp.cont = null
    mp.next = null
    mp.type = M_DATA
    mp.band = 0
    mp.flag = 0
    mp.offload = 0
    mp.csumStart = 0
    mp.csumOffset = 0
    mp.gsoSize = 0
    mp.nextHop = 0
    mp.markBits = 0
    mp.at = null
    mp.keeper = this.running
    mp.queued = false
    mp.live = true
    return mp as UniqueMblk
  }

  private makeBlock(sizeClass: SizeClass): Dblk | null {
    const base = sizeClass.base + sizeClass.fresh * sizeClass.blockBytes
    const lim = base + sizeClass.blockBytes
    if (lim > sizeClass.limit) return null
    sizeClass.fresh++
    if (this.poison) this.bytes.fill(POISON, base, lim)
    return this.makeDblk(sizeClass, base)
  }

  private makeDblk(sizeClass: SizeClass, base: number): Dblk {
    const dblk = new Dblk(this, sizeClass, this.bytes, base, base + sizeClass.blockBytes)
    this.dblks.push(dblk)
    this.views.push(dblk.own)
    return dblk
  }

  private releaseForeign(dblk: Dblk): void {
    const { bytes, freeRoutine, cookie, lender } = dblk
    dblk.ref = dblk.outsideRefs = 0
    dblk.freeRoutine = null
    dblk.bytes = this.bytes
    dblk.own.bytes = this.bytes
    dblk.link = this.freeForeign
    this.freeForeign = dblk
    this.foreignInUse--
    dblk.lender = null
    if (lender === null) returnToProgram(this, freeRoutine!, bytes, cookie)
    else lender.runFreeRoutine(freeRoutine!, bytes, cookie)
  }

  private checkPoison(dblk: Dblk): void {
    if (dblk.ref > 0) return
    let from = dblk.base
    while (from < dblk.lim && this.words[from >> 2] === POISON_WORD) from += 4
    for (let i = from; i < dblk.lim; i++) {
      if (dblk.bytes[i] === POISON) continue
      this.hasStrayWrite = true
      throw new AssertionError(`a freed ${dblk.sizeClass!.name} block was written at byte ${i - dblk.base}`)
    }
  }
}

/** Blocks or views are in use although all should be free. */
export class ArenaLeak extends AssertionError {}

/** The caller is in the middle of freeing a message, which an exception would leave half freed. */
function returnToProgram(arena: Arena, freeRoutine: FreeRoutine, bytes: Uint8Array, cookie: number): void {
  // The routine is the program's code, even if a module has freed the message.
  const { running } = arena
  arena.running = null
  try {
    freeRoutine(bytes, cookie)
  } catch (error) {
    rethrow(error)
  }
  arena.running = running
}

// These rare steps are functions, so that `giveBack` stays short enough for V8 to inline it.

function cannotFree({ live }: Mblk): AssertionError {
  return new AssertionError(
    `freeb: ${live ? 'the message is still on a queue' : 'the block is already free'}`,
  )
}

function poisonBlock({ bytes, base, lim }: Dblk): void {
  bytes.fill(POISON, base, lim)
}
