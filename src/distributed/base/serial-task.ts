/** A repeatable task that never runs concurrently with itself. If triggered while running, it runs once more. */
import type { TimeSource } from '../../stack/base/delay.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'

export class SerialTask {
  private readonly time: TimeSource
  private readonly action: () => Promise<void>
  private readonly timer = new Timer(() => this.trigger())
  private isRunning = false
  private isRequested = false
  private isClosed = false

  /** @param action - must not throw */
  constructor(time: TimeSource, action: () => Promise<void>) {
    this.time = time
    this.action = action
  }

  trigger(): void {
    this.isRequested = true
    if (!this.isRunning) void this.run()
  }

  /** Schedules a run in `ms` milliseconds, unless one is triggered sooner. */
  schedule(ms: number): void {
    if (!this.isClosed) this.time.timers.arm(this.timer, after(this.time.clock.now(), milliseconds(ms)))
  }

  end(): void {
    this.isClosed = true
    this.time.timers.cancel(this.timer)
  }

  private async run(): Promise<void> {
    this.isRunning = true
    while (this.isRequested && !this.isClosed) {
      this.isRequested = false
      this.time.timers.cancel(this.timer)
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
