/**
 * The connections that a filter knows: a hash table of fixed size. When it is full, a new connection replaces the
 * oldest one that is not assured, so a flood of first packets pushes out only its own entries.
 * The hash is multilinear in 16-bit words with secret factors. That family is strongly universal (Dietzfelbinger,
 * STACS 1996), so a sender cannot choose keys that collide, and it costs a fraction of SipHash.
 */
import type { Random } from '../../base/prng.ts'
import type { FilterCounters } from './counters.ts'
import type { FilteredPacket } from './packet.ts'

/** Words of an entry. The lower of its two ends is first, so that both directions have one key. */
const LOWER = 0
const HIGHER = 1
const PORTS = 2
/** Protocol, family, and for ICMP the type. 0 in a free entry. */
const KIND = 3
const NEXT = 4
/** Second at which the entry expires. */
const EXPIRES = 5
const STATE = 6
/** For each direction, the last acknowledgment number; during the handshake, the one that will be expected. */
const ACKED = 7
/** Without TCP: the value of `EXPIRES` from which a conversation counts as a stream, and is assured. */
const STREAM_FROM = ACKED
/** Eight words for `verdict-cache.ts`. */
const VERDICT = 9
const SLOT = 17
/** The first three words of both IPv6 addresses, of the lower and the higher end in turn. */
const UPPER_WORDS = 18
const UPPER_END = 24
/** Neighbours in the queue of entries that may be replaced. It is a ring, and entry 0 is its head. */
const OLDER = 24
const NEWER = 25
const NOT_QUEUED = -1
/** Even, so that the lowest bit of an entry is free for a side or a direction. */
const ENTRY_WORDS = 26

/** Bit of `STATE`: a conversation goes on, so the entry is spared once when its turn to be replaced comes. */
const IN_USE = 0x100

/** For other files. V8 would load each constant from its module every time if it were exported itself. */
export const ENTRY = {
  ADDRESS: LOWER,
  PORTS,
  KIND,
  EXPIRES,
  STATE,
  ACKED,
  STREAM_FROM,
  VERDICT,
  UPPER_WORDS,
  IN_USE,
} as const

/** Most entries that are spared for one new connection. */
const SPARED_MAX = 1_024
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
  /** With several processors: `Sharing.tracked`, and the number of this table's filter. */
  shared: { readonly tracked: Int32Array; readonly filter: number } | null = null
  private readonly heads: Int32Array
  private readonly shift: number
  private readonly factors: Int32Array
  private readonly counters: FilterCounters
  /** The key of the last {@link find}, laid out as an entry. */
  private readonly key = new Int32Array(ENTRY_WORDS)
  private depth = 0
  /** The last entry that was ever used, the first free one, and the last one that the sweep looked at. */
  private top = 0
  private free = 0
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
    const { key, words } = this
    const { source, destination } = packet
    const isV6 = packet.family === 6
    let order = source === destination ? 0 : source > destination ? 1 : -1
    if (isV6 && order === 0) order = this.order6(packet)
    if (order === 0) order = (ports >>> 16) - (ports & 0xffff)
    if (order === 0 && isReply) order = 1
    const side = order > 0 ? 1 : 0
    const lower = side === 1 ? destination : source
    const higher = side === 1 ? source : destination
    const ordered = side === 1 ? (ports << 16) | (ports >>> 16) : ports
    const kindWord = kind | (packet.family << 24) | ((side === 1) === isReply ? 0 : sideBit)
    const slot = this.slotOf(lower, higher, ordered, kindWord, isV6 ? this.load6(packet, side) : 0)
    this.side = side
    let depth = 0
    for (let entry = this.heads[slot]!; entry !== 0; entry = words[entry + NEXT]!, depth++)
      if (
        words[entry + PORTS] === ordered &&
        words[entry + LOWER] === lower &&
        words[entry + HIGHER] === higher &&
        words[entry + KIND] === kindWord &&
        (!isV6 || this.isSame6(entry))
      ) {
        if (depth > 0) this.moveToFront(entry)
        return entry
      }
    key[KIND] = kindWord
    key[PORTS] = ordered
    key[LOWER] = lower
    key[HIGHER] = higher
    key[SLOT] = slot
    this.depth = depth
    return 0
  }

  /** @param rest - the share of further words in the hash */
  private slotOf(lower: number, higher: number, ports: number, kind: number, rest: number): number {
    const { factors } = this
    const hash =
      (Math.imul(lower & 0xffff, factors[0]!) +
        Math.imul(lower >>> 16, factors[1]!) +
        Math.imul(higher & 0xffff, factors[2]!) +
        Math.imul(higher >>> 16, factors[3]!) +
        Math.imul(ports & 0xffff, factors[4]!) +
        Math.imul(ports >>> 16, factors[5]!) +
        Math.imul(kind & 0xffff, factors[6]!) +
        Math.imul(kind >>> 16, factors[7]!) +
        factors[20]! +
        rest) |
      0
    // Scramble the sum, or keys in arithmetic progression would crowd into few slots under an unlucky factor.
    return Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d) >>> this.shift
  }

  private order6(packet: FilteredPacket): number {
    let order = 0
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
    for (let i = 0, own = side, other = 1 - side; i < 3; i++, own += 2, other += 2) {
      const source = packet.sourceWord(i)
      const destination = packet.destinationWord(i)
      key[UPPER_WORDS + own] = source
      key[UPPER_WORDS + other] = destination
      hash = (hash + mix(source, factors, 8 + 2 * own) + mix(destination, factors, 8 + 2 * other)) | 0
    }
    return hash
  }

  private isSame6(entry: number): boolean {
    const { words, key } = this
    let differs = 0
    for (let i = UPPER_WORDS; i < UPPER_END; i++) differs |= words[entry + i]! ^ key[i]!
    return differs === 0
  }

  /** False if no processor has the key that the last {@link find} missed. */
  get mayBeOnOtherProcessor(): boolean {
    return this.countShared(this.key, 0, 0) > 0
  }

  /** Changes the number of entries that all processors have with the hash of a key. @returns the number before */
  private countShared(words: Int32Array, entry: number, change: number): number {
    const { tracked, filter } = this.shared!
    let hash = filter ^ words[entry + KIND]!
    for (let i = LOWER; i <= PORTS; i++)
      hash = Math.imul(hash ^ (hash >>> 15) ^ words[entry + i]!, 0x2c1b3c6d)
    return Atomics.add(tracked, hash >>> Math.clz32(tracked.length - 1), change)
  }

  /** Adds the key that the last {@link find} missed. @returns 0 if there is no room */
  add(): number {
    const { words, key } = this
    if (this.depth >= CHAIN_MAX || (this.count === this.capacity && !this.evict())) return 0
    let entry = this.free
    if (entry !== 0) this.free = words[entry + NEXT]!
    else entry = this.top += ENTRY_WORDS
    for (let i = 0; i < ENTRY_WORDS; i++) words[entry + i] = key[i]!
    this.link(entry)
    this.enqueue(entry)
    this.count++
    if (this.shared !== null) this.countShared(words, entry, 1)
    this.counters['connections-created']++
    return entry
  }

  /** Keeps busy connections ahead of the entries of a flood in their slot. */
  private moveToFront(entry: number): void {
    this.unlink(entry)
    this.link(entry)
  }

  private link(entry: number): void {
    const slot = this.words[entry + SLOT]!
    this.words[entry + NEXT] = this.heads[slot]!
    this.heads[slot] = entry
  }

  private unlink(entry: number): void {
    const { words, heads } = this
    const slot = words[entry + SLOT]!
    if (heads[slot] === entry) heads[slot] = words[entry + NEXT]!
    else {
      let before = heads[slot]!
      while (words[before + NEXT] !== entry) before = words[before + NEXT]!
      words[before + NEXT] = words[entry + NEXT]!
    }
  }

  remove(entry: number): void {
    const { words } = this
    this.unlink(entry)
    this.dequeue(entry)
    if (this.shared !== null) this.countShared(words, entry, -1)
    words[entry + KIND] = 0
    words[entry + NEXT] = this.free
    this.free = entry
    this.count--
  }

  /** Removes the expired ones among the next `count` entries. */
  sweep(nowSeconds: number, count: number): void {
    const { words } = this
    for (let left = Math.min(count, this.top / ENTRY_WORDS); left > 0 && this.count > 0; left--) {
      const entry = this.sweepHand >= this.top ? ENTRY_WORDS : this.sweepHand + ENTRY_WORDS
      this.sweepHand = entry
      if (words[entry + KIND] !== 0 && words[entry + EXPIRES]! <= nowSeconds) this.expire(entry)
    }
  }

  expire(entry: number): void {
    this.counters['connections-expired']++
    this.remove(entry)
  }

  /** Sets whether an entry is safe from replacement. */
  setAssured(entry: number, isAssured: boolean): void {
    if (isAssured) this.dequeue(entry)
    else if (this.words[entry + NEWER] === NOT_QUEUED) this.enqueue(entry)
  }

  private enqueue(entry: number): void {
    const { words } = this
    const youngest = words[OLDER]!
    words[entry + OLDER] = youngest
    words[entry + NEWER] = 0
    words[youngest + NEWER] = entry
    words[OLDER] = entry
  }

  private dequeue(entry: number): void {
    const { words } = this
    const older = words[entry + OLDER]!
    const younger = words[entry + NEWER]!
    if (younger === NOT_QUEUED) return
    words[older + NEWER] = younger
    words[younger + OLDER] = older
    words[entry + NEWER] = NOT_QUEUED
  }

  private evict(): boolean {
    const { words } = this
    let oldest = words[NEWER]!
    for (let spared = 0; oldest !== 0 && (words[oldest + STATE]! & IN_USE) !== 0; oldest = words[NEWER]!) {
      // A stream is assured only here, so that its packets need not check.
      const isStream = words[oldest + EXPIRES]! >= words[oldest + STREAM_FROM]!
      if (!isStream && spared++ === SPARED_MAX) break
      words[oldest + STATE]! &= ~IN_USE
      this.dequeue(oldest)
      if (!isStream) this.enqueue(oldest)
    }
    if (oldest === 0) return false
    this.counters['connections-evicted']++
    this.remove(oldest)
    return true
  }
}
