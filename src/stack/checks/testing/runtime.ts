/** The base for tests of modules: a runtime with a manual clock, seeded randomness and a poisoned arena. */

import type { Duration, ManualClock } from '../../base/time.ts'
import { Arena, type ArenaOptions } from '../../streams/mblk/arena.ts'
import type { Runtime, StackEvent } from '../../streams/runtime.ts'
import { Lockstep } from '../lockstep.ts'

/** A runtime with a manual clock, and the functions that drive it. {@link makeTestRuntime} returns one. @sealed */
export interface TestRuntime {
  readonly runtime: Runtime
  readonly arena: Arena
  readonly clock: ManualClock
  /** The events that the runtime has logged so far. */
  readonly events: StackEvent[]
  /** Runs until idle at this instant. Throws after very many turns, which means that a queue enables itself forever. */
  settle(): void
  /** Runs until idle, then advances the clock by `delay`, running until idle at every deadline on the way. */
  advance(delay: Duration): void
  /** Closes all open streams and checks that no block was leaked. Call it at the end of each test. */
  finish(): void
}

/** Options of {@link makeTestRuntime}. */
export interface TestRuntimeOptions {
  /** Seed of the runtime's random numbers. Default: 1. */
  readonly seed?: number
  /** An existing arena to use. `arenaOptions` has no effect then. */
  readonly arena?: Arena
  readonly arenaOptions?: ArenaOptions
}

/**
 * Creates a runtime for testing modules. Its clock moves only when the test advances it, and its random numbers are
 * seeded. By default its arena has 8 MiB and detects writes to freed blocks.
 */
export function makeTestRuntime(options: TestRuntimeOptions = {}): TestRuntime {
  const arena =
    options.arena ?? new Arena({ sizeBytes: 8 * 1024 * 1024, poison: true, ...options.arenaOptions })
  const time = new Lockstep(arena)
  const events: StackEvent[] = []
  const runtime = time.add(options.seed ?? 1, event => events.push(event))
  return {
    runtime,
    arena,
    clock: time.clock,
    events,
    settle: () => time.settle(),
    advance: delay => {
      // Settle first, so that earlier messages are handled, and their timers start, before the clock moves.
      time.settle()
      time.advance(delay)
    },
    finish: () => time.finish(),
  }
}
