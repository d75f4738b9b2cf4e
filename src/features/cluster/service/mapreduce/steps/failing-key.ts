/** Finds the key at which a program fails, by bisection. */
import type { BytesSource } from '../task/bytes-source.ts'
import { Merge, type SortedRun } from '../task/merge.ts'
import { Key } from '../task/reducer.ts'
import { decodeText } from '../text.ts'

/** A merge restricted to a range of keys, selected by their index in sort order. */
class KeyRangeMerge extends Merge {
  private readonly to: number
  private readonly key = new Key()
  /** Index of the key whose records are being read. */
  private index = -1

  constructor(sources: readonly BytesSource[], from: number, to: number) {
    super(sources)
    this.to = to
    this.check()
    while (this.index < from && super.first !== null) this.next()
  }

  override get first(): SortedRun | null {
    return this.index < this.to ? super.first : null
  }

  override next(): void {
    super.next()
    this.check()
  }

  private check(): void {
    const run = super.first
    if (run === null || (this.index >= 0 && this.key.is(run))) return
    this.key.set(run)
    this.index++
  }

  get count(): number {
    return this.index + 1
  }
}

/**
 * @param fails - whether the program fails on just these keys
 * @returns null if no single key makes it fail, or if it also fails on empty input
 */
export async function findFailingKey(
  sources: () => readonly BytesSource[],
  fails: (merge: Merge) => Promise<boolean>,
): Promise<string | null> {
  if (await fails(new KeyRangeMerge(sources(), 0, 0))) return null
  const all = new KeyRangeMerge(sources(), Number.POSITIVE_INFINITY, 0)
  let [from, to] = [0, all.count]
  while (to - from > 1) {
    const middle = (from + to) >> 1
    if (await fails(new KeyRangeMerge(sources(), from, middle))) to = middle
    else from = middle
  }
  const first = new KeyRangeMerge(sources(), from, to).first
  if (first === null || !(await fails(new KeyRangeMerge(sources(), from, to)))) return null
  return decodeText(first.bytes, first.from, first.keyTo)
}
