/** The files of a copy that are on their way. */
import { StackError } from '../../../stack/base/errors.ts'
import { withChange } from './failure.ts'

/** Number of files copied concurrently. Small files are limited by latency, not bandwidth. */
const CONCURRENCY = 8

export class RunningCopies {
  /** The first error that ends the whole copy; null without one. */
  failure: unknown = null
  private readonly running = new Set<Promise<void>>()

  /** @returns once another file may start */
  async waitForSlot(): Promise<void> {
    while (this.running.size >= CONCURRENCY) await Promise.race(this.running)
  }

  start(work: Promise<void>): void {
    const running = work.catch(error => {
      // A file whose outcome is unknown must not be hidden by an earlier failure.
      const mayHaveRun = error instanceof StackError && error.mayHaveRun
      this.failure = mayHaveRun ? withChange(this.failure ?? error, true) : (this.failure ?? error)
    })
    this.running.add(running)
    void running.then(() => this.running.delete(running))
  }

  /** @returns once all files have ended, in whatever way */
  async idle(): Promise<void> {
    await Promise.all(this.running)
  }
}
