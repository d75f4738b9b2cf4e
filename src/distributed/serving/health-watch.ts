/** Checks a service's health regularly, and distinguishes a lasting problem from a brief one. */
import type { TimeSource } from '../../stack/base/delay.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'

/** A problem is lasting once {@link FAILURE_THRESHOLD} of this many recent checks have failed, as with a flapping link. */
const RECENT_CHECKS = 8
const FAILURE_THRESHOLD = 3

export interface HealthWatchOptions {
  /** Interval between checks, in ms. */
  readonly intervalMs: number
  /** Returns a sentence while the service could not do its job. */
  check(): string | null
  /** Called when a problem appears or changes, and with null when it is over. */
  onChange(problem: string | null): void
  /** Called after each check. */
  onCheck(): void
}

export class HealthWatch {
  /** The result of the last check. */
  problem: string | null = null
  private readonly time: TimeSource
  private readonly options: HealthWatchOptions
  private readonly timer = new Timer(() => this.check())
  /** Whether each of the recent checks failed. */
  private readonly recent: boolean[] = []

  constructor(time: TimeSource, options: HealthWatchOptions) {
    this.time = time
    this.options = options
    time.timers.arm(this.timer, time.clock.now())
  }

  /** The current problem, if it is a reason to give way to another node. */
  get persistentProblem(): string | null {
    return this.problem !== null && this.recent.filter(Boolean).length >= FAILURE_THRESHOLD
      ? this.problem
      : null
  }

  private check(): void {
    const { time, options, problem: before } = this
    time.timers.arm(this.timer, after(time.clock.now(), milliseconds(options.intervalMs)))
    this.problem = options.check()
    if (this.recent.push(this.problem !== null) > RECENT_CHECKS) this.recent.shift()
    if (this.problem !== before) options.onChange(this.problem)
    options.onCheck()
  }

  end(): void {
    this.time.timers.cancel(this.timer)
  }
}
