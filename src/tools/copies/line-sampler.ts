/**
 * Chooses the short copies of one call that get a stack trace, which costs far more than such a copy. The others count
 * for the line of the latest sample of a similar size. So the total is exact, and its split among lines is an estimate.
 */

/** Every copy is traced at first. Later, a sample stands for at most this share of the bytes so far. */
const SHARE_MAX = 1 / 256
/** Nor does it stand for more than about this number of copies. */
const COPIES_MAX = 512
const SIZE_CLASSES = 33

export class LineSampler {
  private readonly classes = Array.from({ length: SIZE_CLASSES }, () => ({ row: 0, bytes: 0, dueAt: 0 }))
  /** The program may have replaced `Math.random`, or may depend on its sequence. */
  private randomState = 1

  /** Notes a copy. @returns whether it is a sample, whose row {@link hold} must get */
  isDue(bytes: number): boolean {
    const sizes = this.classes[Math.clz32(bytes)]!
    sizes.bytes += bytes
    return sizes.bytes > sizes.dueAt
  }

  hold(bytes: number, row: number): void {
    const sizes = this.classes[Math.clz32(bytes)]!
    // A fixed gap would always meet the same line of a loop. The generator is Park and Miller's.
    this.randomState = (this.randomState * 48_271) % 0x7fff_ffff
    const gap = (this.randomState / 0x7fff_ffff) * Math.min(SHARE_MAX * sizes.bytes, COPIES_MAX * bytes)
    sizes.row = row
    sizes.dueAt = sizes.bytes + gap
  }

  rowFor(bytes: number): number {
    return this.classes[Math.clz32(bytes)]!.row
  }
}
