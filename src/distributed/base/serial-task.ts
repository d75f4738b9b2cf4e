/** A repeatable task that never runs concurrently with itself. If triggered while running, it runs once more. */
import type { TimeSource } from '../../stack/base/delay.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'

export class SerialTask {
  private readonly time: TimeSource
  private readonly action: () => Promise<void>
  private readonly later = new Timer(() => this.now())
  private isRunning = false
  private isAsked = false
  private isOver = false

  /** @param action - must not throw */
  constructor(time: TimeSource, action: () => Promise<void>) {
    this.time = time
    this.action = action
  }

  now(): void {
    this.isAsked = true
    if (!this.isRunning) void this.run()
  }

  /** Schedules a run in `ms` milliseconds, unless one is triggered sooner. */
  in(ms: number): void {
    if (!this.isOver) this.time.timers.arm(this.later, after(this.time.clock.now(), milliseconds(ms)))
  }

  end(): void {
    this.isOver = true
    this.time.timers.cancel(this.later)
  }

  private async run(): Promise<void> {
    this.isRunning = true
    while (this.isAsked && !this.isOver) {
      this.isAsked = false
      this.time.timers.cancel(this.later)
      await this.action()
    }
    this.isRunning = false
  }
}

/** Waits for `work`, for at most `ms` milliseconds. @param work - must not reject */
export const within = ({ clock, timers }: TimeSource, ms: number, work: Promise<unknown>): Promise<void> =>
  new Promise(resolve => {
    const late = new Timer(() => resolve())
    timers.arm(late, after(clock.now(), milliseconds(ms)))
    void work.then(() => {
      timers.cancel(late)
      resolve()
    })
  })
