/** Chooses which thread of a real server runs next, and for how long. */
import type { Random } from '../../../stack/base/prng.ts'

/** Longest first slice, in the steps of native-shims/server-work.c. PostgreSQL updates a row in about that many. */
const FIRST_SLICE_STEPS = 128
/** Each further slice of the same work may be this many times longer, so that long work needs few turns. */
const SLICE_GROWTH = 4
const SLICE_STEPS_MAX = 2 ** 30

export interface DueThread {
  /** Position in the order of creation. The server's first process has 1. */
  readonly serial: number
  /** A new thread has had no turn yet, and a busy one was stopped in the middle of its work. */
  readonly kind: 'new' | 'busy' | 'woken'
}

export interface ServerTurn<Thread> {
  readonly thread: Thread
  /** Steps after which the thread is interrupted; 0 for never. */
  readonly slice: number
}

/**
 * A new thread always runs first and undisturbed, since its parent may poll memory until it has started. PostgreSQL
 * does that for a parallel worker.
 * @param due - oldest first
 */
export const oldestFirst = <Thread extends DueThread>(due: readonly Thread[]): ServerTurn<Thread> => ({
  thread: due.find(thread => thread.kind === 'new') ?? due[0]!,
  slice: 0,
})

/** Interleaves the work of a server's processes, in an order that the seed chooses. */
export class Interleaving {
  private readonly random: Random
  /** Longest next slice of each busy thread, by its serial. */
  private readonly bounds = new Map<number, number>()

  constructor(random: Random) {
    this.random = random
  }

  /** @param due - oldest first */
  next<Thread extends DueThread>(due: readonly Thread[]): ServerTurn<Thread> {
    // The first process starts the new ones. It runs last, so that none of them meets a lock of interrupted work.
    const candidates = due.filter(thread => thread.serial !== 1)
    if (candidates.length < 2 || candidates.some(thread => thread.kind === 'new')) {
      this.bounds.clear()
      return oldestFirst(candidates.length > 0 ? candidates : due)
    }
    const thread = candidates[this.random.below(candidates.length)]!
    const bound = (thread.kind === 'busy' && this.bounds.get(thread.serial)) || FIRST_SLICE_STEPS
    this.bounds.set(thread.serial, Math.min(bound * SLICE_GROWTH, SLICE_STEPS_MAX))
    return { thread, slice: 1 + this.random.below(bound) }
  }
}
