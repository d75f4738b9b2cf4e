/** Two stacks with promises between them, joined by a wire that can be made a bad one: what the campaigns of RPC run on. */

import { judgeRecovery, type RecoveryBounds, type Survivor } from '../../src/distributed/campaign/recovery.ts'
import { type StackSide, Stacks } from '../../src/lab/sim/stacks.ts'
import { after, milliseconds } from '../../src/stack/base/time.ts'
import { Timer } from '../../src/stack/base/timers.ts'
import { impairModule } from '../../src/stack/driver/index.ts'

export interface WorldOptions {
  readonly seed: number
  /** What both directions of the wire do to packets; see `impair`. Without it the wire is perfect. */
  readonly impair?: Readonly<Record<string, unknown>>
  /** Client and server are one stack, and nothing is lost. */
  readonly isLoopback?: boolean
  readonly arenaBytes?: number
  /** Looks whether freed memory is written to: costs a pass over each block. */
  readonly poison?: boolean
}

const TURNS_MAX = 1_000_000
/** Deadlines that are nearer to each other than this are met together: microseconds. */
const STEP_US = 100

export class World extends Stacks {
  constructor({ seed, impair, isLoopback = false, arenaBytes, poison = false }: WorldOptions) {
    const arena = { poison, ...(arenaBytes === undefined ? {} : { sizeBytes: arenaBytes }) }
    super({ seed, isLoopback, arena, ...(impair === undefined ? {} : { impair: [impair, impair] }) })
  }

  /** What the wire did, of both directions. */
  get wireCounters(): Record<string, number> {
    const sum: Record<string, number> = {}
    for (const { link } of this.sides) {
      const impair = link?.find('impair')
      const counters = impair?.info.counters?.(impair.state) ?? {}
      for (const [name, value] of Object.entries(counters)) sum[name] = (sum[name] ?? 0) + value
    }
    return sum
  }

  /** Changes what both directions of the wire do to packets. The world must have been made with `impair`. */
  impair(options: Readonly<Record<string, unknown>>): void {
    for (const { link } of this.sides)
      impairModule.configure!(link!.find('impair'), { direction: 'out', ...options })
  }

  /** Lets time pass until a promise settles. @throws Error if that takes longer than `limitMs` */
  async outcome<T>(promise: Promise<T>, limitMs = 600_000): Promise<T> {
    let isSettled = false
    void Promise.allSettled([promise]).then(() => (isSettled = true))
    if (await this.pass(limitMs, () => isSettled)) return promise
    throw new Error(`a promise has not settled in ${limitMs} ms`)
  }

  /** The campaigns' last phase. @returns a problem for each survivor that does not work again in time */
  judgeRecovery(survivors: readonly Survivor[], bounds: RecoveryBounds): Promise<string[]> {
    const world = this
    const time = {
      get nowMs() {
        return world.nowMs
      },
      delay: (ms: number) => this.delay(ms),
      until: <T>(promise: Promise<T>, limitMs?: number) => this.outcome(promise, limitMs),
    }
    return judgeRecovery(time, survivors, bounds)
  }

  /** Something to be done at its time, by the run queue. */
  at(delayMs: number, action: () => void, side: StackSide = this.client): Timer {
    const timer = new Timer(action)
    side.runtime.timers.arm(timer, after(this.clock.now(), milliseconds(delayMs)))
    return timer
  }

  /** Kept after some virtual time. */
  delay(delayMs: number, side: StackSide = this.client): Promise<void> {
    return new Promise(resolve => this.at(delayMs, resolve, side))
  }

  /** Runs stacks and promises until both are still. */
  async rest(): Promise<void> {
    this.settle()
    for (let i = 0; i < TURNS_MAX; i++) {
      await new Promise(resolve => setImmediate(resolve))
      if (this.runtimes.every(({ scheduler }) => scheduler.idle) && this.nextDeadline() > this.clock.now())
        return
      this.settle()
    }
    throw new Error(`promises made work for ${TURNS_MAX} turns`)
  }

  /**
   * Lets time pass, with everything that is due on the way.
   * @param isDone - ends it early
   * @returns whether `isDone` was so
   */
  async pass(limitMs: number, isDone: () => boolean = () => false): Promise<boolean> {
    const end = this.clock.now() + limitMs * 1_000
    await this.rest()
    while (!isDone()) {
      const next = Math.max(this.nextDeadline(), this.clock.now() + STEP_US)
      this.moveTo(Math.min(next, end))
      await this.rest()
      if (next > end) return isDone()
    }
    return true
  }

  /** Memory of the arena in use, in blocks. */
  get memory(): { readonly blocks: number } {
    return { blocks: this.arena.blocksInUse }
  }

  /** Closes everything and checks that every block came home. @throws AssertionError */
  override async finish(): Promise<void> {
    await this.rest()
    for (const { stack } of this.sides) stack.close()
    await this.rest()
    super.finish()
  }
}
