/**
 * Implements the arena's {@link Memory} with the shim's memmove and checksum. Only long runs are worth the native call.
 */
import type { ShimMemory } from '../host/shim.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import { type Memory, portableMemory, SHORT_BYTES } from '../streams/mblk/copy.ts'

/** Length in bytes below which a call into C costs more than it saves. */
const NATIVE_BYTES = 256

/**
 * @param arenaId - the shim's number for `arena`
 * @returns what to assign to `arena.memory`
 */
export function shimMemory(shim: ShimMemory, arena: Arena, arenaId: number): Memory {
  return {
    move(to, toOffset, from, fromOffset, length) {
      const isWithinArena = to === arena.bytes && from === arena.bytes
      if (isWithinArena && length <= SHORT_BYTES && length >= 4 && Math.abs(toOffset - fromOffset) >= length)
        copyWords(arena.view, toOffset, fromOffset, length)
      else if (length < NATIVE_BYTES) portableMemory.move(to, toOffset, from, fromOffset, length)
      else if (isWithinArena) shim.copyWithin(arenaId, toOffset, fromOffset, length)
      else shim.copyBytes(to, toOffset, from as Uint8Array, fromOffset, length)
    },
    sum(bytes, start, end, sum) {
      if (end - start < NATIVE_BYTES) return portableMemory.sum(bytes, start, end, sum)
      if (bytes === arena.bytes) return shim.checksum(arenaId, start, end - start, sum)
      return shim.checksumBytes(bytes as Uint8Array, start, end - start, sum)
    },
  }
}

/** Copies a header faster than `copyWithin`, which calls into V8. @param length - at least 4; the ranges must not overlap */
function copyWords(view: DataView, to: number, from: number, length: number): void {
  const last = length - 4
  for (let i = 0; i < last; i += 4) view.setInt32(to + i, view.getInt32(from + i, true), true)
  view.setInt32(to + last, view.getInt32(from + last, true), true)
}
