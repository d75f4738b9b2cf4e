/**
 * Arenas of ended nodes, reused by later nodes in any world: allocating an arena costs more than a whole short run. Old
 * content is never seen, since a node reads only what it wrote.
 */
import { takeArenaMemory } from '../../stack/memory/arenas.ts'
import { Arena } from '../../stack/streams/mblk/arena.ts'

/** Maximum arenas kept: enough for the nodes of two large labs. */
const KEPT_MAX = 32
/** Maximum memory that a kept arena has touched, in bytes. The rest of its slab takes only addresses. */
const TOUCHED_BYTES_MAX = 8 * 1024 * 1024

/** The oldest is first. */
const kept: Arena[] = []

/** @returns null if none of this size is kept */
function takeKept(sizeBytes: number): Arena | null {
  const at = kept.findIndex(({ bytes }) => bytes.length === (sizeBytes & ~63))
  return at === -1 ? null : kept.splice(at, 1)[0]!
}

/** Takes the arenas that a lab lacks before its nodes fill the heap, while a collection is still cheap. */
export function reserveArenas(sizesBytes: readonly number[]): void {
  const found = sizesBytes.map(sizeBytes => takeKept(sizeBytes) ?? takeArenaMemory(sizeBytes))
  kept.push(...found.map(one => (one instanceof Arena ? one : new Arena({ memory: one }))))
  kept.splice(0, kept.length - Math.max(KEPT_MAX, found.length))
}

export function takeArena(sizeBytes: number): Arena {
  const arena = takeKept(sizeBytes)
  if (arena === null) return new Arena({ memory: takeArenaMemory(sizeBytes) })
  // The new node's metrics must not show the work of the last one.
  for (const sizeClass of arena.classes) sizeClass.peak = sizeClass.exhausted = 0
  for (const count of Object.values(arena.copies)) count.bytes = count.calls = 0
  return arena
}

/** Keeps only the memory, and zeroes it: a user's module may mark a message, or read bytes that it did not write. */
export function renewArenas(): void {
  for (const [at, { bytes, classes }] of kept.entries()) {
    for (const { base, fresh, blockBytes } of classes) bytes.fill(0, base, base + fresh * blockBytes)
    kept[at] = new Arena({ memory: bytes })
  }
}

/** @param arena - all its blocks must have been freed */
export function keepArena(arena: Arena): void {
  arena.forgetHolders()
  const touchedBytes = arena.classes.reduce((sum, { fresh, blockBytes }) => sum + fresh * blockBytes, 0)
  if (touchedBytes <= TOUCHED_BYTES_MAX && kept.push(arena) > KEPT_MAX) kept.shift()
}
