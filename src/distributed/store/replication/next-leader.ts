/**
 * Holds back the answer to "who leads?" during an election. The client of the winner then has its answer at once, and
 * need not ask again and again.
 */
import type { TimeSource } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'

/** Longest time that an answer is held back, in ms. Well below the timeout of a client's question. */
const HELD_MS = 50

export class NextLeader {
  private readonly time: TimeSource
  private readonly timer = new Timer(() => this.release())
  private waiting: Promise<void> | null = null
  private resolve = (): void => {}

  constructor(time: TimeSource) {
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
