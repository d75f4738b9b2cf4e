/**
 * The memory for the arenas of a lab in real time. V8 starts a full collection after every 64 MiB of new buffers, and
 * in a large lab each takes long. So only the first arenas get a buffer each, and later ones are cut from slabs.
 */

/** Arenas that get a buffer each, counting those of restarts. */
const SINGLES = 32
/** Size of a slab, in bytes. Only the pages that were used are resident, until the last of the slab's nodes has ended. */
const SLAB_BYTES = 512 * 1024 * 1024
/** Arenas of more bytes gain too little by a slab. */
const ARENA_BYTES_MAX = 32 * 1024 * 1024

export class ArenaMemory {
  private taken = 0
  private rest = new Uint8Array(0)

  /**
   * No part is handed out twice, because late callbacks of a dead node could write to it.
   * @param bytes - a multiple of 64
   * @returns zeroed memory
   */
  take(bytes: number): Uint8Array {
    if (++this.taken <= SINGLES || bytes > ARENA_BYTES_MAX) return new Uint8Array(bytes)
    if (this.rest.length < bytes) this.rest = new Uint8Array(SLAB_BYTES - (SLAB_BYTES % bytes))
    const memory = this.rest.subarray(0, bytes)
    this.rest = this.rest.subarray(bytes)
    return memory
  }
}
