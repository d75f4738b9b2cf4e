/**
 * Arenas of ended nodes, reused by later nodes in any world: allocating an arena costs more than a whole short run. Old
 * content is never seen, since a node reads only what it wrote.
 */
import { takeArenaMemory } from '../../stack/memory/arenas.ts'
import { Arena } from '../../stack/streams/mblk/arena.ts'

/** Maximum arenas kept: enough for the nodes of two large labs. */
const POOL_MAX = 32
/** Maximum memory that a kept arena has touched, in bytes. The rest of its slab takes only addresses. */
const TOUCHED_BYTES_MAX = 8 * 1024 * 1024

/** The oldest is first. */
const pool: Arena[] = []

/** @returns null if none of this size is kept */
function takePooled(sizeBytes: number): Arena | null {
  const at = pool.findIndex(({ bytes }) => bytes.length === (sizeBytes & ~63))
  return at === -1 ? null : pool.splice(at, 1)[0]!
}

/** Takes the arenas that a lab lacks before its nodes fill the heap, while a collection is still cheap. */
export function reserveArenas(sizesBytes: readonly number[]): void {
  const found = sizesBytes.map(sizeBytes => takePooled(sizeBytes) ?? takeArenaMemory(sizeBytes))
  pool.push(...found.map(one => (one instanceof Arena ? one : new Arena({ memory: one }))))
  pool.splice(0, pool.length - Math.max(POOL_MAX, found.length))
}

export function takeArena(sizeBytes: number): Arena {
  const arena = takePooled(sizeBytes)
  if (arena === null) return new Arena({ memory: takeArenaMemory(sizeBytes) })
  // The new node's metrics must not show the work of the last one.
  for (const sizeClass of arena.classes) sizeClass.peak = sizeClass.exhausted = 0
  for (const count of Object.values(arena.copies)) count.bytes = count.calls = 0
  return arena
}

/** Keeps only the memory, and zeroes it: a user's module may mark a message, or read bytes that it did not write. */
export function renewArenas(): void {
  for (const [at, { bytes, classes }] of pool.entries()) {
    for (const { base, fresh, blockBytes } of classes) bytes.fill(0, base, base + fresh * blockBytes)
    pool[at] = new Arena({ memory: bytes })
  }
}

/** @param arena - all its blocks must have been freed */
export function recycleArena(arena: Arena): void {
  arena.forgetHolders()
  const touchedBytes = arena.classes.reduce((sum, { fresh, blockBytes }) => sum + fresh * blockBytes, 0)
  if (touchedBytes <= TOUCHED_BYTES_MAX && pool.push(arena) > POOL_MAX) pool.shift()
}
