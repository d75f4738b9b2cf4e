/** Runs stacks in one virtual time, which advances only on request, from one deadline to the next. */
import { Prng } from '../base/prng.ts'
import { type Duration, ManualClock, requireTime } from '../base/time.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { Runtime, StackEvent } from '../streams/runtime.ts'
import { CheckedRuntime } from './runtime.ts'

/** Maximum turns at one instant before a livelock is assumed. */
const TURNS_MAX = 100_000

export class Lockstep {
  /** The arena shared by all stacks that have none of their own. */
  readonly arena: Arena
  readonly clock: ManualClock
  readonly runtimes: Runtime[] = []

  constructor(arena: Arena, startUs = 0) {
    this.arena = arena
    this.clock = new ManualClock(startUs)
  }

  /** Adds a stack. @param seed - seed for all its randomness */
  add(seed: number, onEvent: (event: StackEvent) => void = () => {}, arena: Arena = this.arena): Runtime {
    const random = new Prng(seed)
    const runtime = new CheckedRuntime({ arena, clock: this.clock, random, identity: random, onEvent })
    this.runtimes.push(runtime)
    return runtime
  }

  /** Runs the stacks in turn until all are idle at this instant. @throws Error if they never become idle */
  settle(): void {
    for (let left = TURNS_MAX; left > 0; left--) if (!this.turn()) return
    throw new Error(`the stacks do not come to rest at ${this.clock.now()} us`)
  }

  /** @returns whether work is left. A stack that has had its turn may have got new work from a later one */
  private turn(): boolean {
    const { runtimes } = this
    let more = false
    for (let i = 0; i < runtimes.length; i++) if (runtimes[i]!.turn()) more = true
    for (let i = 0; i < runtimes.length && !more; i++) more = !runtimes[i]!.scheduler.idle
    return more
  }

  /** The earliest of all deadlines; infinity if there is none. */
  nextDeadline(): number {
    return Math.min(...this.runtimes.map(({ timers }) => timers.pollAt() ?? Number.POSITIVE_INFINITY))
  }

  /** Advances to the next deadline, and runs the work due then. @returns false if no deadline falls by `end` */
  step(end: number = Number.MAX_VALUE): boolean {
    const at = this.nextDeadline()
    if (at > end) return false
    this.moveTo(at)
    return true
  }

  /** Advances time by `delay`, running the work of every deadline on the way. */
  advance(delay: Duration): void {
    requireTime('advance', delay, 'duration')
    const end = this.clock.now() + delay
    while (this.step(end));
    this.moveTo(end)
  }

  /** Jumps to `at`, and runs the work that is due then. */
  moveTo(at: number): void {
    this.clock.advance(Math.max(0, at - this.clock.now()) as Duration)
    this.settle()
  }

  /** Closes all open streams, including those linked below a multiplexer. */
  close(): void {
    for (const { streams } of this.runtimes) {
      for (const stream of streams) for (const id of stream.linked.keys()) stream.unlink(id)
      for (const stream of [...streams]) stream.close()
    }
    this.settle()
  }

  /** Closes everything. @throws AssertionError if any block was leaked */
  finish(): void {
    this.close()
    for (const { arena } of this.runtimes) arena.assertWhole()
  }
}
