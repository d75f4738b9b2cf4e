/** The elements of a constant set or map, searched by halving. */
import { SIGN } from './fields.ts'
import type { SetElement } from './rules/set-element.ts'
import { type RuleValueType, wordCount } from './rules/value-types.ts'
import { isBox, sortedRanges, splitWords } from './rules/values.ts'

/** Whether `count` words of a key from `from` on are less than (-1), equal to or greater than (1) those at `at`. */
function compare(key: Int32Array, from: number, words: Int32Array, at: number, count: number): number {
  // Most keys have one word, so the first is compared outside the loop.
  let own = key[from]!
  let other = words[at]!
  for (let i = 1; i < count && own === other; i++) {
    own = key[from + i]!
    other = words[at + i]!
  }
  return own < other ? -1 : +(own > other)
}

export class RangeTable {
  private readonly width: number
  private readonly partWords: Int32Array
  /** Lowest and highest keys: first of the disjoint ranges in order, then of the boxes. */
  private readonly lows: Int32Array
  private readonly highs: Int32Array
  /** The element that each range or box stands for. */
  private readonly elements: Int32Array
  private readonly rangeCount: number
  /** When each range or box expires, in µs. Null if none does. */
  readonly endsUs: Float64Array | null

  constructor(elements: readonly SetElement[], types: readonly RuleValueType[]) {
    this.partWords = Int32Array.from(types, wordCount)
    this.width = this.partWords.reduce((sum, words) => sum + words, 0)
    const ranges: ReturnType<typeof sortedRanges> = []
    for (const range of sortedRanges(elements, types)) {
      const last = ranges.at(-1)
      if (last === undefined || range.low > last.high) ranges.push(range)
      else if (range.high > last.high) last.high = range.high
    }
    const boxes = elements.flatMap((element, index) => (isBox(element) ? { element, index } : []))
    const ends = (side: 0 | 1): Int32Array =>
      Int32Array.from(
        [
          ...ranges.flatMap(({ low, high }) => splitWords(side === 0 ? low : high, this.width)),
          ...boxes.flatMap(({ element }) =>
            element.ranges.flatMap((one, i) => splitWords(one[side], this.partWords[i]!)),
          ),
        ],
        word => word ^ SIGN,
      )
    this.lows = ends(0)
    this.highs = ends(1)
    this.elements = Int32Array.from([...ranges, ...boxes], ({ index }) => index)
    this.rangeCount = ranges.length
    this.endsUs = elements.some(({ endsUs }) => endsUs !== undefined)
      ? Float64Array.from(this.elements, index => elements[index]!.endsUs ?? Number.POSITIVE_INFINITY)
      : null
  }

  /** @param key - words with {@link SIGN} flipped @returns the index of an element that holds the key, or -1 */
  find(key: Int32Array, now: Float64Array): number {
    const { width, lows, highs, elements } = this
    let low = 0
    for (let high = this.rangeCount; low < high;) {
      const middle = (low + high) >> 1
      if (compare(key, 0, lows, middle * width, width) < 0) high = middle
      else low = middle + 1
    }
    if (low > 0 && compare(key, 0, highs, (low - 1) * width, width) <= 0 && this.isLive(low - 1, now))
      return elements[low - 1]!
    for (let box = this.rangeCount; box < elements.length; box++)
      if (this.isInBox(key, box) && this.isLive(box, now)) return elements[box]!
    return -1
  }

  private isLive(at: number, now: Float64Array): boolean {
    return this.endsUs === null || this.endsUs[at]! > now[0]!
  }

  private isInBox(key: Int32Array, box: number): boolean {
    for (let part = 0, from = 0; part < this.partWords.length; from += this.partWords[part++]!) {
      const at = box * this.width + from
      const count = this.partWords[part]!
      if (compare(key, from, this.lows, at, count) < 0 || compare(key, from, this.highs, at, count) > 0)
        return false
    }
    return true
  }
}
