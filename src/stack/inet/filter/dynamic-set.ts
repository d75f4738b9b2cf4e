/** A set whose elements rules add and timeouts remove: a hash table of fixed size, with a token bucket per element. */
import type { Random } from '../../base/prng.ts'
import { SipHash } from '../../base/siphash.ts'
import { SIGN } from './fields.ts'
import type { SetElement } from './rules/set-element.ts'
import { type RuleValueType, wordCount } from './rules/value-types.ts'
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

/** Words of the table's state. `USED` is the highest element so far, `HAND` the one that was swept last. */
const LOCK = 0
const COUNT = 1
const USED = 2
const FREE = 3
const HAND = 4
const HASH_KEY = 5
const STATE_WORDS = 9

/** A processor spins for the lock, then naps. After five seconds of naps its holder has ended, and it takes over. */
const LOCK_SPINS = 1_000
const LOCK_NAPS = 50_000
const NAP_MS = 0.1

/** Elements are numbered from 1; 0 means none. Keys are words with {@link SIGN} flipped. */
export class DynamicSet {
  times: Float64Array = new Float64Array(0)
  private readonly types: readonly RuleValueType[]
  private readonly width: number
  private readonly size: number
  private readonly timeoutMs: number
  private hasher: SipHash | null = null
  private heads: Int32Array = new Int32Array(0)
  private next: Int32Array = new Int32Array(0)
  private hashes: Int32Array = new Int32Array(0)
  private keys: Int32Array = new Int32Array(0)
  private state: Int32Array = new Int32Array(STATE_WORDS)
  private isShared = false

  /** @param timeoutMs - timeout of elements that have none of their own; 0 for never */
  constructor(types: readonly RuleValueType[], size: number, timeoutMs: number) {
    this.types = types
    this.width = types.reduce((sum, type) => sum + wordCount(type), 0)
    this.size = size
    this.timeoutMs = timeoutMs
  }

  /** Number of elements, including expired ones that are not removed yet. */
  get count(): number {
    return this.state[COUNT]!
  }

  /**
   * Allocates the table, unless it exists. Until then the set is empty, so checking rules takes no memory.
   * @param allocate - may return memory that the same set on other processors has too
   */
  open(random: Random, allocate: (bytes: number) => ArrayBufferLike): void {
    if (this.hasher !== null) return
    const [slots, rows] = [2 ** (32 - Math.clz32(this.size)), this.size + 1]
    const memory = allocate(8 * rows * TIME_WORDS + 4 * (STATE_WORDS + slots + rows * (2 + this.width)))
    this.isShared = !(memory instanceof ArrayBuffer)
    this.times = new Float64Array(memory, 0, rows * TIME_WORDS)
    const behind = (last: ArrayBufferView, words: number): Int32Array =>
      new Int32Array(memory, last.byteOffset + last.byteLength, words)
    this.state = behind(this.times, STATE_WORDS)
    this.heads = behind(this.state, slots)
    this.next = behind(this.heads, rows)
    this.hashes = behind(this.next, rows)
    this.keys = behind(this.hashes, rows * this.width)
    // The first processor to write a word of the key decides it.
    for (let at = HASH_KEY; at < STATE_WORDS; at++)
      Atomics.compareExchange(this.state, at, 0, random.int32() | 1)
    this.hasher = new SipHash(this.state, HASH_KEY)
  }

  find(key: Int32Array, now: Float64Array): number {
    if (this.count === 0) return 0
    const slot = this.lock(key)
    const element = this.lookUpLive(key, slot, now)
    this.unlock()
    return element
  }

  /**
   * Finds or adds an element.
   * @param timeoutMs - 0 for the set's own
   * @param restarts - restart the timeout of an element that exists
   * @returns 0 if the set is full
   */
  add(key: Int32Array, now: Float64Array, timeoutMs: number, restarts: boolean): number {
    const slot = this.lock(key)
    const known = this.lookUpLive(key, slot, now)
    const element = known !== 0 ? known : this.insert(key, slot, now)
    if (element !== 0 && (known === 0 || restarts)) {
      const ms = timeoutMs === 0 ? this.timeoutMs : timeoutMs
      this.times[element * TIME_WORDS + TIMEOUT_MS] = ms
      this.times[element * TIME_WORDS + EXPIRES] = ms === 0 ? Number.POSITIVE_INFINITY : now[0]! + ms * 1_000
    }
    this.unlock()
    return element
  }

  delete(key: Int32Array): void {
    const element = this.lookUp(key, this.lock(key))
    if (element !== 0) this.remove(element)
    this.unlock()
  }

  clear(): void {
    this.lock(null)
    this.heads.fill(0)
    this.state.fill(0, COUNT, HASH_KEY)
    this.unlock()
  }

  /** Removes the expired ones among the next `count` elements. */
  sweep(now: Float64Array, count: number): void {
    this.lock(null)
    this.removeExpired(now, count)
    this.unlock()
  }

  hasElement(element: SetElement, nowUs: number): boolean {
    return this.find(this.keyOf(element), Float64Array.of(nowUs)) !== 0
  }

  addElement(element: SetElement, nowUs: number): void {
    const added = this.add(this.keyOf(element), Float64Array.of(nowUs), element.timeoutMs ?? 0, true)
    if (added !== 0 && element.expiresMs !== undefined)
      this.times[added * TIME_WORDS + EXPIRES] = nowUs + element.expiresMs * 1_000
  }

  deleteElement(element: SetElement): void {
    this.delete(this.keyOf(element))
  }

  /** The elements that have not expired, for display. It follows no chain, and so needs no lock. */
  elements(nowUs: number): SetElement[] {
    const found: SetElement[] = []
    for (let element = 1; element <= this.state[USED]!; element++) {
      const expires = this.times[element * TIME_WORDS + EXPIRES]!
      const timeoutMs = this.times[element * TIME_WORDS + TIMEOUT_MS]!
      if (expires === 0 || expires <= nowUs) continue
      const words = [...this.keys.subarray(element * this.width, (element + 1) * this.width)].map(
        word => word ^ SIGN,
      )
      const text = this.types
        .map(type => valueText(joinWords(words.splice(0, wordCount(type))), type))
        .join(' . ')
      const expiresMs = Math.min(timeoutMs, (expires - nowUs) / 1_000)
      found.push({ ranges: [], text, ...(timeoutMs === 0 ? {} : { timeoutMs, expiresMs }) })
    }
    return found
  }

  private keyOf({ ranges }: SetElement): Int32Array {
    const words = ranges.flatMap(([value], i) => splitWords(value, wordCount(this.types[i]!)))
    return Int32Array.from(words, word => word ^ SIGN)
  }

  /** @returns the slot of the key, which is hashed before, so that the lock is held briefly */
  private lock(key: Int32Array | null): number {
    const slot = key === null || this.hasher === null ? 0 : this.hasher.hash(key, this.width)
    for (let left = this.isShared ? LOCK_SPINS + LOCK_NAPS : 0; left > 0; left--) {
      if (Atomics.exchange(this.state, LOCK, 1) === 0) break
      if (left <= LOCK_NAPS) Atomics.wait(this.state, LOCK, 1, NAP_MS)
    }
    return slot & (this.heads.length - 1)
  }

  private unlock(): void {
    if (this.isShared) Atomics.store(this.state, LOCK, 0)
  }

  private removeExpired(now: Float64Array, count: number): void {
    const { state } = this
    for (let left = Math.min(count, state[USED]!); left > 0; left--) {
      const hand = state[HAND]! >= state[USED]! ? 1 : state[HAND]! + 1
      const expires = this.times[hand * TIME_WORDS + EXPIRES]!
      state[HAND] = hand
      if (expires !== 0 && expires <= now[0]!) this.remove(hand)
    }
  }

  private lookUpLive(key: Int32Array, slot: number, now: Float64Array): number {
    const element = this.lookUp(key, slot)
    if (element === 0 || this.times[element * TIME_WORDS + EXPIRES]! > now[0]!) return element
    this.remove(element)
    return 0
  }

  private lookUp(key: Int32Array, slot: number): number {
    if (this.count === 0) return 0
    const { keys, width } = this
    for (let element = this.heads[slot]!; element !== 0; element = this.next[element]!) {
      let i = 0
      while (i < width && keys[element * width + i] === key[i]) i++
      if (i === width) return element
    }
    return 0
  }

  private insert(key: Int32Array, slot: number, now: Float64Array): number {
    const { state } = this
    if (this.count === this.size) this.removeExpired(now, SWEEP_ELEMENTS)
    if (this.count === this.size) return 0
    const element = state[FREE] !== 0 ? state[FREE]! : ++state[USED]!
    if (element === state[FREE]) state[FREE] = this.next[element]!
    for (let i = 0; i < this.width; i++) this.keys[element * this.width + i] = key[i]!
    this.times[element * TIME_WORDS + BUCKET] = Number.NEGATIVE_INFINITY
    this.times[element * TIME_WORDS + BUCKET + 1] = 0
    this.hashes[element] = slot
    this.next[element] = this.heads[slot]!
    this.heads[slot] = element
    state[COUNT]!++
    return element
  }

  private remove(element: number): void {
    const { heads, next, state } = this
    const slot = this.hashes[element]!
    if (heads[slot] === element) heads[slot] = next[element]!
    else {
      let before = heads[slot]!
      while (next[before] !== element) before = next[before]!
      next[before] = next[element]!
    }
    this.times[element * TIME_WORDS + EXPIRES] = 0
    next[element] = state[FREE]!
    state[FREE] = element
    state[COUNT]!--
  }
}
