/**
 * Arenas of ended nodes, reused by later nodes in any world: allocating an arena costs more than a whole short run. Old
 * content is never seen, since a node reads only what it wrote.
 */
import { Arena } from '../../stack/streams/index.ts'

/** Maximum arenas kept: enough for the nodes of two large labs. */
const KEPT_MAX = 32
/** Maximum size of a kept arena, in bytes. Larger ones are rare and too costly to keep. */
const KEPT_BYTES_MAX = 8 * 1024 * 1024

const kept: Arena[] = []

export function takeArena(sizeBytes: number): Arena {
  const at = kept.findIndex(({ bytes }) => bytes.length === (sizeBytes & ~63))
  return at === -1 ? new Arena({ sizeBytes }) : kept.splice(at, 1)[0]!
}

/** @param arena - all its blocks must have been freed */
export function keepArena(arena: Arena): void {
  if (arena.bytes.length <= KEPT_BYTES_MAX && kept.length < KEPT_MAX) kept.push(arena)
}
