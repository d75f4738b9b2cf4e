/** A set whose elements rules add and timeouts remove: a hash table of fixed size, with a token bucket per element. */
import type { Random } from '../../base/prng.ts'
import { SipHash } from '../../base/siphash.ts'
import { SIGN } from './fields.ts'
import type { SetElement } from './rules/set-element.ts'
import { type RuleValueType, wordsOf } from './rules/value-types.ts'
import { joinWords, splitWords, valueText } from './rules/values.ts'

/** Capacity of a dynamic set that names none, as in nft. */
export const DYNAMIC_SET_SIZE = 65_535
/** Elements that a full set checks for expiry before it refuses a new one. */
const SWEEP_ELEMENTS = 64

/** Positions among an element's times. `EXPIRES` is 0 in a free element. */
const EXPIRES = 0
const TIMEOUT_MS = 1
export const BUCKET = 2
export const TIME_WORDS = 4

/** Elements are numbered from 1; 0 means none. Keys are words with {@link SIGN} flipped. */
export class DynamicSet {
  readonly hasTimeouts: boolean
  /** Number of elements, including expired ones that are not removed yet. */
  count = 0
  times = new Float64Array(0)
  private readonly types: readonly RuleValueType[]
  private readonly width: number
  private readonly size: number
  private readonly timeoutMs: number
  private hasher: SipHash | null = null
  private heads = new Int32Array(0)
  private next = new Int32Array(0)
  private hashes = new Int32Array(0)
  private keys = new Int32Array(0)
  private used = 0
  private free = 0
  private hand = 0

  /** @param timeoutMs - timeout of elements that have none of their own; 0 for never */
  constructor(types: readonly RuleValueType[], size: number, timeoutMs: number, hasTimeouts: boolean) {
    this.types = types
    this.width = types.reduce((sum, type) => sum + wordsOf(type), 0)
    this.size = size
    this.timeoutMs = timeoutMs
    this.hasTimeouts = hasTimeouts
  }

  /** Allocates the table, unless it exists. Until then the set is empty, so checking rules takes no memory. */
  open(random: Random): void {
    if (this.hasher !== null) return
    this.hasher = new SipHash(Int32Array.from({ length: 4 }, () => random.int32()))
    this.heads = new Int32Array(2 ** (32 - Math.clz32(this.size)))
    this.next = new Int32Array(this.size + 1)
    this.hashes = new Int32Array(this.size + 1)
    this.keys = new Int32Array((this.size + 1) * this.width)
    this.times = new Float64Array((this.size + 1) * TIME_WORDS)
  }

  find(key: Int32Array, now: Float64Array): number {
    const element = this.lookUp(key)
    if (element === 0 || this.times[element * TIME_WORDS + EXPIRES]! > now[0]!) return element
    this.remove(element)
    return 0
  }

  /**
   * Finds or adds an element.
   * @param timeoutMs - 0 for the set's own
   * @param restarts - restart the timeout of an element that exists
   * @returns 0 if the set is full
   */
  add(key: Int32Array, now: Float64Array, timeoutMs: number, restarts: boolean): number {
    const known = this.find(key, now)
    const element = known !== 0 ? known : this.insert(key, now)
    if (element === 0 || (known !== 0 && !restarts)) return element
    const ms = timeoutMs === 0 ? this.timeoutMs : timeoutMs
    this.times[element * TIME_WORDS + TIMEOUT_MS] = ms
    this.times[element * TIME_WORDS + EXPIRES] = ms === 0 ? Number.POSITIVE_INFINITY : now[0]! + ms * 1_000
    return element
  }

  delete(key: Int32Array): void {
    const element = this.lookUp(key)
    if (element !== 0) this.remove(element)
  }

  clear(): void {
    this.heads.fill(0)
    this.count = this.used = this.free = this.hand = 0
  }

  /** Removes the expired ones among the next `count` elements. */
  sweep(now: Float64Array, count: number): void {
    for (let left = Math.min(count, this.used); left > 0; left--) {
      this.hand = this.hand >= this.used ? 1 : this.hand + 1
      const expires = this.times[this.hand * TIME_WORDS + EXPIRES]!
      if (expires !== 0 && expires <= now[0]!) this.remove(this.hand)
    }
  }

  hasElement(element: SetElement): boolean {
    return this.lookUp(this.keyOf(element)) !== 0
  }

  addElement(element: SetElement, nowUs: number): void {
    const added = this.add(this.keyOf(element), Float64Array.of(nowUs), element.timeoutMs ?? 0, true)
    if (added !== 0 && element.expiresMs !== undefined)
      this.times[added * TIME_WORDS + EXPIRES] = nowUs + element.expiresMs * 1_000
  }

  deleteElement(element: SetElement): void {
    this.delete(this.keyOf(element))
  }

  /** The elements that have not expired, for display. */
  elements(nowUs: number): SetElement[] {
    const found: SetElement[] = []
    for (let element = 1; element <= this.used; element++) {
      const expires = this.times[element * TIME_WORDS + EXPIRES]!
      const timeoutMs = this.times[element * TIME_WORDS + TIMEOUT_MS]!
      if (expires === 0 || expires <= nowUs) continue
      const words = [...this.keys.subarray(element * this.width, (element + 1) * this.width)].map(
        word => word ^ SIGN,
      )
      const text = this.types
        .map(type => valueText(joinWords(words.splice(0, wordsOf(type))), type))
        .join(' . ')
      const expiresMs = Math.min(timeoutMs, (expires - nowUs) / 1_000)
      found.push({ ranges: [], text, ...(timeoutMs === 0 ? {} : { timeoutMs, expiresMs }) })
    }
    return found
  }

  private keyOf({ ranges }: SetElement): Int32Array {
    const words = ranges.flatMap(([value], i) => splitWords(value, wordsOf(this.types[i]!)))
    return Int32Array.from(words, word => word ^ SIGN)
  }

  private slotOf(key: Int32Array): number {
    return this.hasher!.hash(key, this.width) & (this.heads.length - 1)
  }

  private lookUp(key: Int32Array): number {
    if (this.count === 0) return 0
    const { keys, width } = this
    for (let element = this.heads[this.slotOf(key)]!; element !== 0; element = this.next[element]!) {
      let i = 0
      while (i < width && keys[element * width + i] === key[i]) i++
      if (i === width) return element
    }
    return 0
  }

  private insert(key: Int32Array, now: Float64Array): number {
    if (this.count === this.size) this.sweep(now, SWEEP_ELEMENTS)
    if (this.count === this.size) return 0
    const element = this.free !== 0 ? this.free : ++this.used
    if (element === this.free) this.free = this.next[element]!
    const slot = this.slotOf(key)
    for (let i = 0; i < this.width; i++) this.keys[element * this.width + i] = key[i]!
    this.times[element * TIME_WORDS + BUCKET] = Number.NEGATIVE_INFINITY
    this.times[element * TIME_WORDS + BUCKET + 1] = 0
    this.hashes[element] = slot
    this.next[element] = this.heads[slot]!
    this.heads[slot] = element
    this.count++
    return element
  }

  private remove(element: number): void {
    const { heads, next } = this
    const slot = this.hashes[element]!
    if (heads[slot] === element) heads[slot] = next[element]!
    else {
      let before = heads[slot]!
      while (next[before] !== element) before = next[before]!
      next[before] = next[element]!
    }
    this.times[element * TIME_WORDS + EXPIRES] = 0
    next[element] = this.free
    this.free = element
    this.count--
  }
}
