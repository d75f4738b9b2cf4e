/**
 * Holds back the answer to "who leads?" during an election. The client of the winner then has its answer at once, and
 * need not ask again and again.
 */
import { after, type Clock, milliseconds } from '../../../stack/base/time.ts'
import { Timer, type Timers } from '../../../stack/base/timers.ts'

/** Longest time that an answer is held back, in ms. Well below the timeout of a client's question. */
const HELD_MS = 50

interface Time {
  readonly clock: Clock
  readonly timers: Timers
}

export class NextLeader {
  private readonly time: Time
  private readonly timer = new Timer(() => this.release())
  private waiting: Promise<void> | null = null
  private resolve = (): void => {}

  constructor(time: Time) {
    this.time = time
  }

  /** Resolves at the next {@link release}, or after {@link HELD_MS} at the latest. All callers share one promise. */
  wait(): Promise<void> {
    const { clock, timers } = this.time
    this.waiting ??= new Promise(resolve => {
      this.resolve = resolve
      timers.arm(this.timer, after(clock.now(), milliseconds(HELD_MS)))
    })
    return this.waiting
  }

  release(): void {
    this.time.timers.cancel(this.timer)
    this.waiting = null
    this.resolve()
  }
}
