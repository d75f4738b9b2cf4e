/**
 * Medium blocks. They have no region of their own in the slab: a super block is split into equal parts on demand, and
 * is whole again when its last part is freed. So no memory is set aside for a size that a program never uses.
 */
import type { SizeClass } from './arena.ts'
import type { Dblk } from './mblk.ts'

/** A super block that is, or once was, split into parts of one size. */
export class SplitBlock {
  readonly whole: Dblk
  readonly list: SplitList
  free: Dblk | null = null
  inUse = 0
  next: SplitBlock | null = null
  previous: SplitBlock | null = null

  constructor(whole: Dblk, list: SplitList) {
    this.whole = whole
    this.list = list
  }
}

/** The split blocks of one medium size that have a free part. */
export class SplitList {
  readonly sizeClass: SizeClass
  /** Every split made so far, by its super block, so that splitting a block again allocates nothing. */
  readonly made = new Map<Dblk, SplitBlock>()
  first: SplitBlock | null = null

  constructor(sizeClass: SizeClass) {
    this.sizeClass = sizeClass
  }

  add(split: SplitBlock): void {
    split.previous = null
    split.next = this.first
    if (this.first !== null) this.first.previous = split
    this.first = split
  }

  /** Takes a part. The list must not be empty. */
  take(): Dblk {
    const split = this.first!
    const part = split.free!
    split.free = part.link
    split.inUse++
    if (++this.sizeClass.inUse > this.sizeClass.peak) this.sizeClass.peak = this.sizeClass.inUse
    if (split.free === null) this.remove(split)
    return part
  }

  /** @returns true if it was the last part in use, so that the super block is whole again */
  give(split: SplitBlock, part: Dblk): boolean {
    if (split.free === null) this.add(split)
    part.link = split.free
    split.free = part
    if (--split.inUse > 0) return false
    this.remove(split)
    return true
  }

  private remove({ previous, next }: SplitBlock): void {
    if (previous === null) this.first = next
    else previous.next = next
    if (next !== null) next.previous = previous
  }
}

/** The block of `Arena.classes` that `dblk` keeps in use: itself, or the super block of which it is a part. */
export const wholeBlock = (dblk: Dblk): Dblk => dblk.split?.whole ?? dblk
