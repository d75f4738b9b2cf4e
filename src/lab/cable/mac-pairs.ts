/**
 * The MAC addresses of the packets that are in the modules of one end. A bridge or macvlan behind an end brings many
 * pairs of them. Each packet carries the number of its pair in `nextHop`, so a module may hold or reorder packets, or
 * send one back.
 */
import type { ReadonlyBytes } from '../../stack/base/checksum.ts'

const MAC_BYTES = 6
const PAIR_BYTES = 2 * MAC_BYTES
/** Pairs that are remembered; a power of two. A new one replaces the oldest. */
export const PAIRS = 4_096
/** Largest number of a pair: a multiple of {@link PAIRS} that is still a small integer. */
const NUMBER_MAX = 2 ** 29
/** Offset of the pair of the latest unicast frame, behind all others. */
const LATEST = PAIRS * PAIR_BYTES

/** A frame's direction, as the offset of its destination in a pair. A pair has the far address first. */
export const [SENT, RECEIVED] = [0, MAC_BYTES]

const isGroup = (firstByte: number): boolean => (firstByte & 1) !== 0
const offsetOf = (number: number): number => (number % PAIRS) * PAIR_BYTES

export class MacPairs {
  private readonly pairs = new Uint8Array(LATEST + PAIR_BYTES)
  /** By slot: the number of the pair in it. */
  private readonly numbers = new Int32Array(PAIRS)
  /** By hash: the number of the last pair that had it. */
  private readonly hashed = new Int32Array(PAIRS)
  private newest = 0
  /** Number of the pair whose packet is entering the modules; 0 between packets. */
  current = 0

  /** @param far - with `near`: the addresses for packets that modules make before any frame has come */
  constructor(far: Uint8Array, near: Uint8Array) {
    this.pairs.set(far, LATEST)
    this.pairs.set(near, LATEST + MAC_BYTES)
  }

  /** Remembers the addresses of the frame that begins at `at`. @returns the number of their pair */
  read(bytes: ReadonlyBytes, at: number, way: number): number {
    const { pairs } = this
    let hash = 0
    for (let i = 0; i < PAIR_BYTES; i++) hash = (Math.imul(hash, 251) + bytes[at + turned(i, way)]!) | 0
    hash = (hash ^ (hash >>> 15)) & (PAIRS - 1)
    let number = this.hashed[hash]!
    if (!this.holds(number, bytes, at, way)) {
      number = this.newest = (this.newest % NUMBER_MAX) + 1
      this.hashed[hash] = number
      this.numbers[number % PAIRS] = number
      for (let i = 0; i < PAIR_BYTES; i++) pairs[offsetOf(number) + i] = bytes[at + turned(i, way)]!
    }
    if (!isGroup(bytes[at]!))
      for (let i = 0; i < PAIR_BYTES; i++) pairs[LATEST + i] = bytes[at + turned(i, way)]!
    return number
  }

  private holds(number: number, bytes: ReadonlyBytes, at: number, way: number): boolean {
    if (number === 0 || this.numbers[number % PAIRS] !== number) return false
    const offset = offsetOf(number)
    for (let i = 0; i < PAIR_BYTES; i++)
      if (this.pairs[offset + i] !== bytes[at + turned(i, way)]) return false
    return true
  }

  /**
   * Writes the addresses of a frame. A packet that a module has made has no number: it gets the pair of the packet that
   * caused it, or else that of the latest unicast frame.
   * @returns false if the pair is forgotten
   */
  write(bytes: Uint8Array, at: number, way: number, nextHop: number): boolean {
    const { pairs } = this
    const number = nextHop > 0 ? nextHop : this.current
    if (number !== 0 && this.numbers[number % PAIRS] !== number) return false
    const offset = number === 0 ? LATEST : offsetOf(number)
    const back = MAC_BYTES - way
    // The answer to a multicast cannot come from the group's address.
    const source = (isGroup(pairs[offset + back]!) ? LATEST : offset) + back
    for (let i = 0; i < MAC_BYTES; i++) {
      bytes[at + i] = pairs[offset + way + i]!
      bytes[at + MAC_BYTES + i] = pairs[source + i]!
    }
    return true
  }
}

/** The offset in a frame of the byte that a pair has at `i`. */
const turned = (i: number, way: number): number => (i + way) % PAIR_BYTES
