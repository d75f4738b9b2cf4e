/**
 * Medium blocks. They have no region of their own in the slab: a super block is split into equal parts on demand, and
 * is whole again when its last part is freed. So no memory is set aside for a size that a program never uses.
 */

/** The members of a `Dblk` that this file needs. */
interface Splittable<Block> {
  readonly sizeClass: unknown
  link: Block | null
}

/** A super block that is, or once was, split into parts of one size. */
export class SplitBlock<Block extends Splittable<Block>> {
  readonly whole: Block
  readonly list: SplitList<Block>
  free: Block | null = null
  inUse = 0
  next: SplitBlock<Block> | null = null
  previous: SplitBlock<Block> | null = null

  constructor(whole: Block, list: SplitList<Block>) {
    this.whole = whole
    this.list = list
  }
}

/** The split blocks of one medium size that have a free part. */
export class SplitList<Block extends Splittable<Block>> {
  readonly sizeClass: NonNullable<Block['sizeClass']>
  /** Every split made so far, by its super block, so that splitting a block again allocates nothing. */
  readonly made = new Map<Block, SplitBlock<Block>>()
  first: SplitBlock<Block> | null = null

  constructor(sizeClass: NonNullable<Block['sizeClass']>) {
    this.sizeClass = sizeClass
  }

  add(split: SplitBlock<Block>): void {
    split.previous = null
    split.next = this.first
    if (this.first !== null) this.first.previous = split
    this.first = split
  }

  /** Takes a part. The list must not be empty. */
  take(): Block {
    const split = this.first!
    const part = split.free!
    split.free = part.link
    split.inUse++
    if (split.free === null) this.remove(split)
    return part
  }

  /** @returns true if it was the last part in use, so that the super block is whole again */
  give(split: SplitBlock<Block>, part: Block): boolean {
    if (split.free === null) this.add(split)
    part.link = split.free
    split.free = part
    if (--split.inUse > 0) return false
    this.remove(split)
    return true
  }

  private remove({ previous, next }: SplitBlock<Block>): void {
    if (previous === null) this.first = next
    else previous.next = next
    if (next !== null) next.previous = previous
  }
}
