/** Remembers modules that threw and were removed from their streams, so that a fixed version can take their place. */
import type { AnyQueue } from './module.ts'

type Stream = AnyQueue['stream']

/** Most failed modules remembered for one stream; the oldest are forgotten first. */
const FALLEN_MAX = 24
const NONE: readonly AnyQueue[] = []
const fallen = new WeakMap<Stream, readonly AnyQueue[]>()

/** @returns the read queues of the stream's failed modules, in the order in which they threw */
export function fallenOn(stream: Stream): readonly AnyQueue[] {
  return fallen.get(stream) ?? NONE
}

/** @param read - read queue of the instance that was just removed */
export function noteFallen(read: AnyQueue): void {
  fallen.set(read.stream, [...fallenOn(read.stream), read].slice(-FALLEN_MAX))
}

/** Forgets failed modules that have a successor, or were pushed again. */
export function forgetFallen(stream: Stream, isGone: (read: AnyQueue) => boolean): void {
  if (fallen.has(stream))
    fallen.set(
      stream,
      fallenOn(stream).filter(read => !isGone(read)),
    )
}

/**
 * The queue that is now above a removed instance's position. Its original neighbour may have been removed or replaced
 * too.
 */
export function standingAbove(read: AnyQueue): AnyQueue {
  let above = read.next!
  while (above.removed) above = above.next!
  return above
}
