/** The third parameter of a command. */
import { Prng } from '../../stack/base/prng.ts'
import type { StateMachineContext } from './definition.ts'

type Scheduler = StateMachineContext['schedule']

class CommandContext implements StateMachineContext {
  readonly nowMs: number
  readonly random: () => number
  readonly schedule: Scheduler

  constructor(nowMs: number, random: () => number, schedule: Scheduler) {
    this.nowMs = nowMs
    this.schedule = schedule
    this.random = random
  }

  /** A command that takes this for a second argument would otherwise go on with "[object Object]" or NaN. */
  [Symbol.toPrimitive](): never {
    throw new TypeError(
      "a command's third parameter is its context, not a second argument: pass several values as one object",
    )
  }
}

/** Makes the contexts of commands that run one after the other. They share their functions, since few commands call one. */
export class CommandContexts {
  private readonly newScheduler: () => Scheduler
  private seed = 0
  private prng: Prng | null = null
  private scheduler: Scheduler | null = null

  /** @param newScheduler - called when a command first schedules another */
  constructor(newScheduler: () => Scheduler) {
    this.newScheduler = newScheduler
  }

  next(nowMs: number, seed: number): StateMachineContext {
    this.seed = seed
    this.prng = this.scheduler = null
    return new CommandContext(nowMs, this.random, this.schedule)
  }

  /** The numbers that follow from a seed are part of the log's format: a replay must get them again. */
  private readonly random = (): number => {
    const prng = (this.prng ??= new Prng(this.seed))
    return ((prng.int32() >>> 5) * 2 ** 26 + (prng.int32() >>> 6)) / 2 ** 53
  }

  private readonly schedule: Scheduler = (...given) => (this.scheduler ??= this.newScheduler())(...given)
}

export const commandContext = (nowMs: number, seed: number, schedule: Scheduler): StateMachineContext =>
  new CommandContexts(() => schedule).next(nowMs, seed)
