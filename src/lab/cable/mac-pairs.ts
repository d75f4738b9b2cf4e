/**
 * The MAC addresses and VLAN tags of the packets that are in the modules of one end. A bridge or macvlan behind an end
 * brings many pairs of addresses, and a pair counts once for each VLAN. Each packet carries the number of its pair in
 * `nextHop`, so a module may hold or reorder packets, or send one back.
 *
 * A packet that a module sends without `nextHop` gets the pair of the packet that is being handled. At any other time,
 * such as in a timer, it gets that of the latest unicast frame. A packet whose pair is forgotten is lost.
 */
import type { ReadonlyBytes } from '../../stack/base/checksum.ts'
import { TAG_BYTES, TAGS_MAX } from '../../stack/base/vlan.ts'

const MAC_BYTES = 6
const PAIR_BYTES = 2 * MAC_BYTES
/** A slot has the addresses, the size of the tags, and the tags. */
const [TAGS_SIZE, TAGS] = [PAIR_BYTES, PAIR_BYTES + 1]
const SLOT_BYTES = TAGS + TAGS_MAX * TAG_BYTES
/** Pairs that are remembered; a power of two. A new one replaces the oldest. */
export const PAIRS = 4_096
/** Largest number of a pair: a multiple of {@link PAIRS} that is still a small integer. */
const NUMBER_MAX = 2 ** 29
/** Offset of the pair of the latest unicast frame, behind all others. */
const LATEST = PAIRS * SLOT_BYTES

export const EVICTED = -1

/** A frame's direction, as the offset of its destination in a pair. A pair has the far address first. */
export const [SENT, RECEIVED] = [0, MAC_BYTES]

const isGroup = (firstByte: number): boolean => (firstByte & 1) !== 0
const offsetOf = (number: number): number => (number % PAIRS) * SLOT_BYTES

export class MacPairs {
  private readonly pairs = new Uint8Array(LATEST + SLOT_BYTES)
  /** By slot: the number of the pair in it. */
  private readonly numbers = new Int32Array(PAIRS)
  /** By hash: the number of the last pair that had it. */
  private readonly hashed = new Int32Array(PAIRS)
  private newest = 0
  /** Number of the pair whose packet is entering the modules; 0 between packets. */
  current = 0

  /** @param peerMac - with `near`: the addresses for packets that modules make before any frame has come */
  constructor(peerMac: Uint8Array, near: Uint8Array) {
    this.pairs.set(peerMac, LATEST)
    this.pairs.set(near, LATEST + MAC_BYTES)
  }

  /**
   * Remembers the addresses and tags of the frame that begins at `at`.
   * @param tags - size of its tags, in bytes
   * @returns the number of their pair
   */
  read(bytes: ReadonlyBytes, at: number, direction: number, tags = 0): number {
    let hash = 0
    for (let i = 0; i < PAIR_BYTES; i++)
      hash = (Math.imul(hash, 251) + bytes[at + frameOffset(i, direction)]!) | 0
    for (let i = 0; i < tags; i++) hash = (Math.imul(hash, 251) + bytes[at + PAIR_BYTES + i]!) | 0
    hash = (hash ^ (hash >>> 15)) & (PAIRS - 1)
    let number = this.hashed[hash]!
    if (!this.holds(number, bytes, at, direction, tags)) {
      number = this.newest = (this.newest % NUMBER_MAX) + 1
      this.hashed[hash] = number
      this.numbers[number % PAIRS] = number
      this.store(offsetOf(number), bytes, at, direction, tags)
    }
    if (!isGroup(bytes[at]!)) this.store(LATEST, bytes, at, direction, tags)
    return number
  }

  private store(offset: number, bytes: ReadonlyBytes, at: number, direction: number, tags: number): void {
    const { pairs } = this
    for (let i = 0; i < PAIR_BYTES; i++) pairs[offset + i] = bytes[at + frameOffset(i, direction)]!
    pairs[offset + TAGS_SIZE] = tags
    for (let i = 0; i < tags; i++) pairs[offset + TAGS + i] = bytes[at + PAIR_BYTES + i]!
  }

  private holds(number: number, bytes: ReadonlyBytes, at: number, direction: number, tags: number): boolean {
    const { pairs } = this
    const offset = offsetOf(number)
    if (number === 0 || this.numbers[number % PAIRS] !== number || pairs[offset + TAGS_SIZE] !== tags)
      return false
    for (let i = 0; i < PAIR_BYTES; i++)
      if (pairs[offset + i] !== bytes[at + frameOffset(i, direction)]) return false
    for (let i = 0; i < tags; i++) if (pairs[offset + TAGS + i] !== bytes[at + PAIR_BYTES + i]) return false
    return true
  }

  /**
   * Finds the slot of a packet's pair. A packet that a module has made has no number: it gets the pair of the packet
   * that caused it, or else that of the latest unicast frame.
   * @returns the slot's offset; {@link EVICTED} if another pair has taken it
   */
  find(nextHop: number): number {
    const number = nextHop > 0 ? nextHop : this.current
    if (number === 0) return LATEST
    return this.numbers[number % PAIRS] === number ? offsetOf(number) : EVICTED
  }

  /** Size of the tags in a slot, in bytes. */
  tagBytes(offset: number): number {
    return this.pairs[offset + TAGS_SIZE]!
  }

  /** Writes the addresses and tags of a slot into the frame that begins at `at`. */
  write(bytes: Uint8Array, at: number, direction: number, offset: number): void {
    const { pairs } = this
    const back = MAC_BYTES - direction
    // The answer to a multicast cannot come from the group's address.
    const source = (isGroup(pairs[offset + back]!) ? LATEST : offset) + back
    for (let i = 0; i < MAC_BYTES; i++) {
      bytes[at + i] = pairs[offset + direction + i]!
      bytes[at + MAC_BYTES + i] = pairs[source + i]!
    }
    for (let i = 0; i < this.tagBytes(offset); i++) bytes[at + PAIR_BYTES + i] = pairs[offset + TAGS + i]!
  }
}

/** The offset in a frame of the byte that a pair has at `i`. */
const frameOffset = (i: number, direction: number): number => (i + direction) % PAIR_BYTES
