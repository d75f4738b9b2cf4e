/** Runs long computations in steps so that they do not block a node. The event loop runs between steps. */
import { after, type Clock, milliseconds } from './time.ts'
import { Timer, type Timers } from './timers.ts'

/** A computation that yields wherever it may be interrupted. */
export type Steps<T> = Generator<void, T, void>

/** Work per step, in bytes read or written. Takes a few milliseconds. */
const STEP_BYTES = 1024 * 1024
/** Fixed cost per item, in bytes of work. */
export const ITEM_BYTES = 256
/** Pause between turns. Not zero, because a zero-delay timer could fire before any packet is read. */
const PAUSE = milliseconds(1)
/** Time budget per event loop turn. No new step starts once it is spent. */
const TURN = milliseconds(2)

/** Counts the work of a step. */
export class Budget {
  private bytes = 0

  /** Counts one item. @returns whether it is time to yield */
  spend(bytes = 0): boolean {
    this.bytes += ITEM_BYTES + bytes
    if (this.bytes < STEP_BYTES) return false
    this.bytes = 0
    return true
  }
}

interface Time {
  readonly clock: Clock
  readonly timers: Timers
}

/** Runs a node's computations round-robin, so that many computations block the node no longer than a single one. */
export class Pacer {
  private static readonly byTimers = new WeakMap<Timers, Pacer>()
  private readonly time: Time
  /** Pending computations. Each call runs one step and returns whether more remain. */
  private readonly tasks = new Set<() => boolean>()
  private readonly timer = new Timer(() => this.turn())

  private constructor(time: Time) {
    this.time = time
  }

  static forNode(time: Time): Pacer {
    return Pacer.byTimers.getOrInsertComputed(time.timers, () => new Pacer(time))
  }

  /**
   * Runs the first step synchronously, since most computations need only one.
   * @param isCancelled - checked before each later step; if true, `finally` blocks run and the promise is rejected
   */
  run<T>(steps: Steps<T>, isCancelled?: () => boolean): T | Promise<T> {
    const first = steps.next()
    return first.done === true ? first.value : this.runLater(steps, isCancelled)
  }

  /** Like {@link run}, but queues the first step too. */
  runLater<T>(steps: Steps<T>, isCancelled?: () => boolean): Promise<T> {
    return new Promise((resolve, reject) => {
      this.tasks.add(() => {
        try {
          const step = isCancelled?.() === true ? steps.throw(new Error('context canceled')) : steps.next()
          if (step.done !== true) return true
          resolve(step.value)
        } catch (error) {
          reject(error)
        }
        return false
      })
      this.arm()
    })
  }

  private arm(): void {
    const { clock, timers } = this.time
    if (!this.timer.armed) timers.arm(this.timer, after(clock.now(), PAUSE))
  }

  private turn(): void {
    const { clock, timers } = this.time
    const end = after(clock.now(), TURN)
    for (const task of [...this.tasks]) {
      this.tasks.delete(task)
      if (task()) this.tasks.add(task)
      if (clock.now() >= end) break
    }
    timers.cancel(this.timer)
    if (this.tasks.size > 0) this.arm()
  }
}

/** Runs all steps now. */
export function runStepsSync<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** Items that are sorted in one step. */
const RUN_ITEMS = 4_096
/** Items that are merged in one step. */
const MERGED_ITEMS = 16_384

/** A stable merge sort. @returns a new list */
export function* sortInSteps<T>(items: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  if (items.length <= RUN_ITEMS) return [...items].sort(compare)
  const middle = items.length >>> 1
  const left = yield* sortInSteps(items.slice(0, middle), compare)
  yield
  const right = yield* sortInSteps(items.slice(middle), compare)
  const merged: T[] = []
  for (let l = 0, r = 0; merged.length < items.length;) {
    const isLeft = r === right.length || (l < left.length && compare(left[l]!, right[r]!) <= 0)
    if (merged.push(isLeft ? left[l++]! : right[r++]!) % MERGED_ITEMS === 0) yield
  }
  return merged
}
