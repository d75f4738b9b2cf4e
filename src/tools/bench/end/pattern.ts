/** The test data, and the digest that both ends use to verify it. */
import type { ReadonlyBytes } from '../../../stack/base/checksum.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { allocb, dupb, freeb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import {
  type Arena,
  FRAME_BLOCK_BYTES,
  HEADER_BLOCK_BYTES,
  HEADROOM_BYTES,
  SUPER_BLOCK_BYTES,
} from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'

/** Default maximum of message bytes per block. */
const PART_BYTES = 64 * 1024
/** Message bytes per block when blocks are packet-sized. */
export const FRAME_PART_BYTES = FRAME_BLOCK_BYTES - HEADROOM_BYTES
/** Total size of the blocks sent in rotation. Exceeds the inner CPU caches, as a real program's data does. */
const POOL_BYTES = 4 * 1024 * 1024
const SEED = 4

/** Pseudo-random bytes, so that no two regions of the pool match by chance. @param size - a multiple of 4 */
export function patternBytes(size: number, seed = SEED): Uint8Array {
  const words = new Int32Array(size >> 2)
  const random = new Prng(seed)
  for (let i = 0; i < words.length; i++) words[i] = random.int32()
  return new Uint8Array(words.buffer)
}

/** Size in bytes of the block needed for `part` bytes of a message. */
const blockBytes = (part: number): number =>
  [HEADER_BLOCK_BYTES, FRAME_BLOCK_BYTES].find(size => size >= part + HEADROOM_BYTES) ?? SUPER_BLOCK_BYTES

/** Equal-sized messages prebuilt in arena blocks. Each is sent repeatedly as views (`dupb`), without copying. */
export class MessagePool {
  private readonly blocks: readonly Mblk[]
  private readonly perMessage: number
  private next = 0

  private constructor(blocks: readonly Mblk[], perMessage: number) {
    this.blocks = blocks
    this.perMessage = perMessage
  }

  /**
   * @param partBytes - maximum message bytes per block
   * @param most - maximum number of messages; defaults to a full pool, or fewer if the arena is short of blocks
   * @returns null if there are too few blocks for even one message
   */
  static fill(
    arena: Arena,
    bytes: number,
    pattern: Uint8Array,
    partBytes = PART_BYTES,
    most = POOL_BYTES,
  ): MessagePool | null {
    const perMessage = Math.ceil(bytes / partBytes)
    // Use equal-sized parts, because a small last part would be copied.
    const part = Math.ceil(bytes / perMessage)
    const messages = Math.max(1, Math.min(most, Math.floor(POOL_BYTES / (blockBytes(part) * perMessage))))
    const blocks: Mblk[] = []
    let at = 0
    for (let i = 0; i < messages * perMessage; i++) {
      const length = i % perMessage === perMessage - 1 ? bytes - part * (perMessage - 1) : part
      if (at + length > pattern.length) at = 0
      const bp = allocb(arena, length, HEADROOM_BYTES)
      if (bp === null) {
        // Keep only half of the available blocks: other code needs blocks too.
        const completeMessages = Math.floor(blocks.length / perMessage)
        for (const each of blocks.splice(Math.ceil(completeMessages / 2) * perMessage)) freeb(each)
        break
      }
      // This copy happens during setup, off the data path, so it is not counted.
      bp.dblk.bytes.set(pattern.subarray(at, at + length), bp.rptr)
      bp.wptr += length
      at += length
      blocks.push(bp)
    }
    return blocks.length === 0 ? null : new MessagePool(blocks, perMessage)
  }

  /** The next message. @returns null if `dupb` cannot allocate a view of its blocks */
  message(): Mblk | null {
    let first: Mblk | null = null
    let last: Mblk | null = null
    for (let i = 0; i < this.perMessage; i++) {
      const view = dupb(this.blocks[this.next]!)
      if (view === null) {
        if (first !== null) freemsg(first)
        return null
      }
      if (++this.next === this.blocks.length) this.next = 0
      if (last === null) first = view
      else last.cont = view
      last = view
    }
    return first
  }

  /** Frees the blocks. Blocks in flight stay alive until they are acknowledged. */
  close(): void {
    for (const bp of this.blocks) freeb(bp)
  }
}

/** Message sizes for the verified transfer, chosen so that alignments and segment boundaries all vary. */
export const CHECK_SIZES: readonly number[] = [
  1, 63, 512, 1_000, 1_461, 4_096, 16_384, 65_536, 100_001, 1_048_576,
]
export const CHECK_ROUNDS = 4
export const CHECK_BYTES = CHECK_ROUNDS * CHECK_SIZES.reduce((sum, size) => sum + size, 0)

/**
 * An order-sensitive 64-bit digest that matches `tcp-load digest`: a 32-bit FNV-1a and a 32-bit base-31 polynomial
 * hash.
 */
export class Digest {
  bytes = 0
  private fnv = 0x811c9dc5 | 0
  private polynomial = 0

  add(bytes: ReadonlyBytes, start: number, end: number): void {
    let { fnv, polynomial } = this
    for (let i = start; i < end; i++) {
      const byte = bytes[i]!
      fnv = Math.imul(fnv ^ byte, 0x01000193)
      polynomial = (Math.imul(polynomial, 31) + byte) | 0
    }
    this.fnv = fnv
    this.polynomial = polynomial
    this.bytes += end - start
  }

  /** 16 hexadecimal digits. */
  text(): string {
    const hex = (value: number): string => (value >>> 0).toString(16).padStart(8, '0')
    return hex(this.fnv) + hex(this.polynomial)
  }
}
