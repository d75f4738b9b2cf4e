/** The modules of a stack that have failed. Status reports show them until they are replaced or dismissed. */

/** Most failures that a stack remembers. The oldest one that stops no stream is forgotten first. */
export const FAILURES_MAX = 256

/** The last failure of a module in one place. */
export interface ModuleFailure {
  readonly module: string
  /** The name of the link or other named stream. For connections and sockets, the name of their driver, such as `tcp`. */
  readonly stream: string
  readonly reason: string
  /** The file and line of the failure; null if they are unknown. */
  readonly place: string | null
  /** True if no data passes the module's position on a named stream. */
  readonly isStopped: boolean
  /** Number of failures there, such as one for each connection. */
  readonly count: number
  /** Present for a link's queue, whose failure lasts until the link gets another queue, and for its driver. */
  readonly kind?: 'queue' | 'driver'
}

export class ModuleFailures {
  private failures: readonly ModuleFailure[] = []

  /** The failures, oldest first. */
  list(): readonly ModuleFailure[] {
    return this.failures
  }

  note(failure: Omit<ModuleFailure, 'count'>): void {
    const former = this.failures.find(one => one.module === failure.module && one.stream === failure.stream)
    const oldest = this.failures.length < FAILURES_MAX ? undefined : this.failures.find(one => !one.isStopped)
    this.failures = [
      ...this.failures.filter(one => one !== (former ?? oldest)),
      { ...failure, isStopped: failure.isStopped || !!former?.isStopped, count: (former?.count ?? 0) + 1 },
    ].slice(-FAILURES_MAX)
  }

  forget(isGone: (failure: ModuleFailure) => boolean): void {
    if (this.failures.length > 0) this.failures = this.failures.filter(one => !isGone(one))
  }
}
