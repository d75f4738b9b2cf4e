/** Turns a large buffer that a layer has made for itself into a block, instead of copying it into the arena. */
import { type Arena, HEADROOM_BYTES, SUPER_BLOCK_BYTES } from './arena.ts'
import type { Mblk } from './mblk.ts'

/** Length below which a copy is cheaper than a block outside the arena, in bytes. */
export const ADOPT_BYTES = 32 * 1024
/** Largest chunk, in bytes. A module must be able to copy a block into one from `allocb`. */
const CHUNK_BYTES_MAX = SUPER_BLOCK_BYTES - HEADROOM_BYTES
const CHUNK_BYTES = 64 * 1024
/** Most adopted memory, as a part of the arena's size. TCP's memory limits count only the arena's blocks. */
const ARENA_PART = 1 / 4

class AdoptedBytes {
  bytes = 0
  readonly release = (_: Uint8Array, length: number): void => {
    this.bytes -= length
  }
}

const byArena = new WeakMap<Arena, AdoptedBytes>()

/**
 * @param bytes - the caller never changes them again. Modules may, unless the caller uses {@link makeReadOnly}
 * @returns an owned block; null if the caller must copy the bytes, because they are few or too many are adopted
 */
export function adopt(arena: Arena, bytes: Uint8Array, start = 0, end = bytes.length): Mblk | null {
  const length = end - start
  if (length < ADOPT_BYTES) return null
  if (!byArena.has(arena)) byArena.set(arena, new AdoptedBytes())
  const adopted = byArena.get(arena)!
  if (adopted.bytes + length > arena.bytes.length * ARENA_PART) return null
  const mp = arena.wrap(bytes, adopted.release, start, end, length)
  if (mp === null) return null
  mp.wptr = end
  adopted.bytes += length
  return mp
}

/** Bytes for the next block of a buffer that has `rest` bytes left. The end stays long enough to be adopted. */
export const nextBlockBytes = (rest: number): number =>
  rest <= CHUNK_BYTES_MAX ? rest : Math.min(CHUNK_BYTES, rest - ADOPT_BYTES)

/** Makes an adopted block count as shared for its lifetime, so that a module copies it before writing to it. */
export function makeReadOnly({ dblk }: Mblk): void {
  dblk.ref++
  dblk.outsideRefs++
}
