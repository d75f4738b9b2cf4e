/** Starts a failed program again, as Docker's policy `on-failure` does. */
import { outsideIncarnations, type ProgramIncarnation } from './incarnation.ts'
import type { RestartPolicy } from './options.ts'
import { asError, withMessage } from './report.ts'

/** Running time after which a failure is no part of a crash loop, in ms. */
const STABLE_MS = 10_000
/** Delay at which the doubling stops, in ms. */
const DELAY_MAX_MS = 60_000

interface SupervisedHost {
  log(line: string): void
  /** Starts the program after a delay, if `isWanted` then returns true. */
  startAfter(ms: number, isWanted: () => boolean): void
}

export class ProgramSupervisor {
  restarts = 0
  /** The error that ended the latest start, if any. */
  failure: Error | undefined
  private hasLoaded = false
  private consecutiveFailures = 0
  /** The failed incarnation, while its restart is pending. */
  private pending: ProgramIncarnation | undefined
  private readonly policy: RestartPolicy
  private readonly host: SupervisedHost

  constructor(policy: RestartPolicy, host: SupervisedHost) {
    this.policy = policy
    this.host = host
  }

  /** @param loading - resolves when the program has loaded */
  watch(incarnation: ProgramIncarnation, loading: Promise<unknown>): void {
    this.cancel()
    this.failure = undefined
    incarnation.onFatal = thrown =>
      void (incarnation.isDead || outsideIncarnations(() => this.onFailure(incarnation, asError(thrown))))
    loading.then(
      () => (this.hasLoaded = true),
      () => {},
    )
  }

  /** Drops a pending restart, since a fault keeps the host down. */
  cancel(): void {
    this.pending = undefined
  }

  /** The last error of a program that has never loaded. Without it, a short test would miss a crash loop. */
  get loadError(): Error | undefined {
    return this.hasLoaded ? undefined : this.failure
  }

  private onFailure(incarnation: ProgramIncarnation, error: Error): void {
    const { after, limit } = this.policy
    // The simulator's own refusals are no faults of the program.
    if ((error as NodeJS.ErrnoException).code === 'ERR_NOT_SUPPORTED') return incarnation.fail(error)
    if (incarnation.machine.clock.now() - incarnation.startUs >= STABLE_MS * 1_000)
      this.consecutiveFailures = 0
    if (this.consecutiveFailures === limit) {
      const loop = `it failed again after ${limit} restarts in a row. If that is expected, raise "restart.limit"`
      return incarnation.fail(withMessage(error, `${error.message} (${loop})`))
    }
    const ms = Math.min(after * 2 ** this.consecutiveFailures++, Math.max(after, DELAY_MAX_MS))
    this.failure = error
    this.pending = incarnation
    incarnation.end('crash')
    this.host.log(`putnext: restart in ${ms / 1_000} s, after ${error.name}: ${error.message}`)
    this.host.startAfter(ms, () => this.pending === incarnation)
  }
}
