/**
 * The connections that a filter knows: a hash table of fixed size. When it is full, a new connection replaces the
 * oldest one that is not assured, so a flood of first packets pushes out only its own entries.
 * The hash is multilinear in 16-bit pieces with secret factors. That family is strongly universal (Dietzfelbinger,
 * STACS 1996), so a sender cannot choose keys that collide, and it costs a fraction of SipHash.
 */
import type { Random } from '../../base/prng.ts'
import type { FilterCounters } from './counters.ts'
import type { FilteredPacket } from './packet.ts'

/** Words of an entry. The lower of its two ends is first, so that both directions have one key. */
const NEXT = 0
/** Protocol, family, and for ICMP the type. 0 in a free entry. */
const KIND = 1
const PORTS = 2
const LOWER = 3
const HIGHER = 4
/** Second at which the entry expires. */
export const EXPIRES = 5
export const STATE = 6
/** For each direction, the last acknowledgment number; during the handshake, the one that will be expected. */
export const ACKED = 7
/** For each direction, {@link VERDICT_WORDS} of a cached verdict. */
export const VERDICT = 9
export const VERDICT_WORDS = 4
const SLOT = 17
/** The first three words of both IPv6 addresses. */
const UPPER_WORDS = 18
const ENTRY_WORDS = 24

/** Bit of `STATE`: the entry is never replaced. */
export const ASSURED = 0x100

/** Entries that a full table looks at for one that it can replace. */
const EVICTION_ENTRIES = 128
/** Longest chain of one slot. Random keys come nowhere near it. */
const CHAIN_MAX = 32

const mix = (word: number, factors: Int32Array, at: number): number =>
  (Math.imul(word & 0xffff, factors[at]!) + Math.imul(word >>> 16, factors[at + 1]!)) | 0

/** An entry is named by the position of its first word; 0 means none. */
export class TrackingTable {
  readonly words: Int32Array
  readonly capacity: number
  count = 0
  /** 1 if the packet of the last {@link find} came from the higher end, else 0. */
  side = 0
  private readonly heads: Int32Array
  private readonly shift: number
  private readonly factors: Int32Array
  private readonly counters: FilterCounters
  /** The key of the last {@link find}, laid out as an entry. */
  private readonly key = new Int32Array(ENTRY_WORDS)
  private depth = 0
  /** The last entry that was ever used, the first free one, and the last ones that eviction and sweep looked at. */
  private top = 0
  private free = 0
  private evictionHand = 0
  private sweepHand = 0

  constructor(capacity: number, random: Random, counters: FilterCounters) {
    this.capacity = capacity
    this.words = new Int32Array((capacity + 1) * ENTRY_WORDS)
    this.shift = Math.clz32(2 * capacity - 1)
    this.heads = new Int32Array(2 ** (32 - this.shift))
    this.factors = Int32Array.from({ length: 21 }, () => random.int32())
    this.counters = counters
  }

  /**
   * @param kind - not 0, and below 2^24
   * @param ports - source port in the upper half, destination port in the lower
   * @param sideBit - a bit that is added to `kind` if the sender is the higher end, or with `isReply` the lower one
   */
  find(packet: FilteredPacket, kind: number, ports: number, sideBit: number, isReply: boolean): number {
    const { key, factors, words } = this
    const { source, destination } = packet
    const isV6 = packet.family === 6
    let order = source === destination ? 0 : source > destination ? 1 : -1
    if (isV6) order = this.order6(packet, order)
    if (order === 0) order = (ports >>> 16) - (ports & 0xffff)
    if (order === 0 && isReply) order = 1
    const side = order > 0 ? 1 : 0
    const lower = side === 1 ? destination : source
    const higher = side === 1 ? source : destination
    const ordered = side === 1 ? (ports << 16) | (ports >>> 16) : ports
    const whole = kind | (packet.family << 24) | ((side === 1) === isReply ? 0 : sideBit)
    let hash =
      (mix(lower, factors, 0) + mix(higher, factors, 2) + mix(ordered, factors, 4) + mix(whole, factors, 6)) |
      0
    if (isV6) hash = (hash + this.load6(packet, side)) | 0
    // Scramble the sum, or keys in arithmetic progression would crowd into few slots under an unlucky factor.
    hash = (hash + factors[20]!) | 0
    const slot = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d) >>> this.shift
    this.side = side
    let depth = 0
    for (let entry = this.heads[slot]!; entry !== 0; entry = words[entry + NEXT]!, depth++)
      if (
        words[entry + PORTS] === ordered &&
        words[entry + LOWER] === lower &&
        words[entry + HIGHER] === higher &&
        words[entry + KIND] === whole &&
        (!isV6 || this.isSame6(entry))
      )
        return entry
    key[KIND] = whole
    key[PORTS] = ordered
    key[LOWER] = lower
    key[HIGHER] = higher
    key[SLOT] = slot
    this.depth = depth
    return 0
  }

  private order6(packet: FilteredPacket, ofLastWords: number): number {
    let order = ofLastWords
    for (let i = 0; i < 3 && order === 0; i++) {
      const source = packet.sourceWord(i)
      const destination = packet.destinationWord(i)
      order = source === destination ? 0 : source > destination ? 1 : -1
    }
    return order
  }

  /** @returns the share of these words in the hash */
  private load6(packet: FilteredPacket, side: number): number {
    const { key, factors } = this
    let hash = 0
    for (let i = 0; i < 3; i++) {
      key[UPPER_WORDS + 3 * side + i] = packet.sourceWord(i)
      key[UPPER_WORDS + 3 - 3 * side + i] = packet.destinationWord(i)
    }
    for (let i = 0; i < 6; i++) hash = (hash + mix(key[UPPER_WORDS + i]!, factors, 8 + 2 * i)) | 0
    return hash
  }

  private isSame6(entry: number): boolean {
    for (let i = UPPER_WORDS; i < ENTRY_WORDS; i++) if (this.words[entry + i] !== this.key[i]) return false
    return true
  }

  /** Adds the key that the last {@link find} missed. @returns 0 if there is no room */
  add(nowSeconds: number): number {
    const { words, key, heads } = this
    if (this.depth >= CHAIN_MAX || (this.count === this.capacity && !this.evict(nowSeconds))) return 0
    let entry = this.free
    if (entry !== 0) this.free = words[entry + NEXT]!
    else entry = this.top += ENTRY_WORDS
    for (let i = 0; i < ENTRY_WORDS; i++) words[entry + i] = key[i]!
    words[entry + NEXT] = heads[key[SLOT]!]!
    heads[key[SLOT]!] = entry
    this.count++
    this.counters['connections-created']++
    return entry
  }

  remove(entry: number): void {
    const { words, heads } = this
    const slot = words[entry + SLOT]!
    if (heads[slot] === entry) heads[slot] = words[entry + NEXT]!
    else {
      let before = heads[slot]!
      while (words[before + NEXT] !== entry) before = words[before + NEXT]!
      words[before + NEXT] = words[entry + NEXT]!
    }
    words[entry + KIND] = 0
    words[entry + NEXT] = this.free
    this.free = entry
    this.count--
  }

  /** Removes the expired ones among the next `count` entries. */
  sweep(nowSeconds: number, count: number): void {
    const { words } = this
    for (let left = Math.min(count, this.top / ENTRY_WORDS); left > 0 && this.count > 0; left--) {
      const entry = this.after(this.sweepHand)
      this.sweepHand = entry
      if (words[entry + KIND] !== 0 && words[entry + EXPIRES]! <= nowSeconds) this.expire(entry)
    }
  }

  expire(entry: number): void {
    this.counters['connections-expired']++
    this.remove(entry)
  }

  private after(entry: number): number {
    return entry >= this.top ? ENTRY_WORDS : entry + ENTRY_WORDS
  }

  private evict(nowSeconds: number): boolean {
    const { words } = this
    for (let left = EVICTION_ENTRIES; left > 0; left--) {
      const entry = this.after(this.evictionHand)
      this.evictionHand = entry
      const isExpired = words[entry + EXPIRES]! <= nowSeconds
      if (!isExpired && (words[entry + STATE]! & ASSURED) !== 0) continue
      this.counters[isExpired ? 'connections-expired' : 'connections-evicted']++
      this.remove(entry)
      return true
    }
    return false
  }
}
