/** Large buffers that never change again. The encoder links them into messages without a copy. */
import { ADOPT_BYTES, adopt, makeReadOnly } from '../../../stack/streams/mblk/alloc.ts'
import type { Arena } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'

const constants = new WeakSet<Uint8Array>()

/** @param bytes - must never change again, so no program may get them @returns `bytes` */
export function markConstant(bytes: Uint8Array): Uint8Array {
  if (bytes.length >= ADOPT_BYTES) constants.add(bytes)
  return bytes
}

/** @returns an owned block; null if the bytes must be copied */
export function blockOfConstant(arena: Arena, bytes: Uint8Array): Mblk | null {
  const block = bytes.length >= ADOPT_BYTES && constants.has(bytes) ? adopt(arena, bytes) : null
  // A repeated call sends the same buffer again.
  if (block !== null) makeReadOnly(block)
  return block
}
