/** A job that a node repeats for as long as it runs. */
import { backoff } from '../../../../../stack/base/delay.ts'
import type { StackError } from '../../../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../../../stack/base/time.ts'
import { Timer } from '../../../../../stack/base/timers.ts'
import type { Runtime } from '../../../../../stack/streams/runtime.ts'

/** Pause after a failure, in ms. It doubles with each further one. */
const RETRY_MS = 1_000
const RETRY_MS_MAX = 60_000

/** Repeats a job on the runtime's timers, and retries it after failures. */
export class RepeatedJob {
  private readonly runtime: Runtime
  private readonly event: string
  private readonly job: () => Promise<number>
  private readonly timer = new Timer(() => void this.run())
  private failures = 0
  private lastFailure = ''
  private isStopped = false

  /** @param event - name of the warning @param job - resolves to the time until its next run, in ms */
  constructor(runtime: Runtime, event: string, job: () => Promise<number>) {
    this.runtime = runtime
    this.event = event
    this.job = job
  }

  async run(): Promise<void> {
    const { runtime } = this
    let pauseMs: number
    try {
      pauseMs = await this.job()
      this.failures = 0
      this.lastFailure = ''
    } catch (error) {
      const { message, hint } = error as StackError
      // The first failure is common while nodes start together.
      if (!this.isStopped && this.failures > 0 && message !== this.lastFailure) {
        this.lastFailure = message
        runtime.event('warn', this.event, hint === undefined ? message : `${message}; ${hint}`)
      }
      pauseMs = backoff(RETRY_MS, RETRY_MS_MAX, this.failures++) * (1 - runtime.random.unit() / 2)
    }
    if (!this.isStopped)
      runtime.timers.arm(this.timer, after(runtime.clock.now(), milliseconds(Math.ceil(pauseMs))))
  }

  stop(): void {
    this.isStopped = true
    this.runtime.timers.cancel(this.timer)
  }
}
