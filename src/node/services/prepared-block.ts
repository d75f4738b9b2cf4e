/**
 * Bytes that are built once and sent repeatedly. All messages share the same memory, so a bulk sender neither generates
 * nor copies data.
 */
import { assert } from '../../stack/base/errors.ts'
import { allocb, freemsg } from '../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../stack/streams/mblk/mblk.ts'
import { dupToSend, markSendOnly } from '../../stack/streams/mblk/only-sent.ts'

/** Most bytes in one block: the arena's largest, with no room for headers. */
export const PREPARED_BYTES_MAX = 65_536

export class PreparedBlock {
  readonly bytes: number
  private block: Mblk | null

  private constructor(block: Mblk) {
    this.block = block
    this.bytes = block.wptr - block.rptr
  }

  /**
   * Allocates and fills an arena block.
   * @param size - bytes, at most {@link PREPARED_BYTES_MAX}
   * @param write - called once to fill `size` bytes starting at `at`
   * @returns null if the arena has no block left
   */
  static make(
    arena: Arena,
    size: number,
    write: (bytes: Uint8Array, at: number, size: number) => void,
  ): PreparedBlock | null {
    assert(size > 0 && size <= PREPARED_BYTES_MAX, 'a prepared block has 1 to 65,536 bytes')
    const block = allocb(arena, size)
    if (block === null) return null
    write(block.dblk.bytes, block.rptr, size)
    block.wptr += size
    markSendOnly(block)
    return new PreparedBlock(block)
  }

  /**
   * Returns a message that views the block's first `size` bytes.
   * @returns owned; null when too many views exist
   */
  share(size = this.bytes): Mblk | null {
    const mp = dupToSend(this.block!)
    if (mp !== null && size < this.bytes) mp.wptr = mp.rptr + size
    return mp
  }

  /** Frees the memory once no message refers to it. Idempotent. */
  free(): void {
    if (this.block !== null) freemsg(this.block)
    this.block = null
  }
}
