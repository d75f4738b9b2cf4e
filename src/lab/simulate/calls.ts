/** Finds the calls that a test forgot to await. Its hosts end with it, so their checks would never run. */
import type { Untyped } from './patches.ts'

/** `await` calls the `then` of a subclass, but not that of a plain promise. */
class WatchedPromise<T> extends Promise<T> {
  onAwait: (() => void) | undefined

  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  override then(...handlers: Untyped[]): Promise<Untyped> {
    this.onAwait?.()
    return super.then(...handlers)
  }
}

export class TestCalls {
  readonly running = new Map<Promise<unknown>, string>()
  /** Errors are made at the call, so that they show its line. */
  private readonly unawaited = new Set<Error>()

  watch<T>(call: string, promise: Promise<T>): Promise<T> {
    const notAwaited = new Error(`the test did not await ${call}. For work in the background, add .catch(…)`)
    const watched = new WatchedPromise<T>((resolve, reject) => promise.then(resolve, reject))
    this.running.set(promise, call)
    this.unawaited.add(notAwaited)
    watched.onAwait = () => this.unawaited.delete(notAwaited)
    promise
      .then(watched.onAwait, error => {
        // The test may await the result only after the fault that it causes.
        if (error?.code === 'ERR_HANGUP') Promise.prototype.then.call(watched, undefined, () => {})
      })
      .then(() => this.running.delete(promise))
    return watched
  }

  check(): void {
    for (const notAwaited of this.unawaited) throw notAwaited
  }
}
