/**
 * Memory of nodes that ended, reused for those that start next, in the same world or another one. Allocating it anew
 * costs more than a whole short run. Its old content is never seen: a node reads only what it wrote.
 */
import { Arena } from '../streams/index.ts'

/** As many as two large labs have nodes. */
const KEPT_MAX = 32
/** Larger ones are rare, and too dear to keep. */
const KEPT_BYTES_MAX = 8 * 1024 * 1024

const kept: Arena[] = []

export function takeArena(sizeBytes: number): Arena {
  const at = kept.findIndex(({ bytes }) => bytes.length === (sizeBytes & ~63))
  return at === -1 ? new Arena({ sizeBytes }) : kept.splice(at, 1)[0]!
}

/** @param arena - of which every block came home */
export function keepArena(arena: Arena): void {
  if (arena.bytes.length <= KEPT_BYTES_MAX && kept.length < KEPT_MAX) kept.push(arena)
}
