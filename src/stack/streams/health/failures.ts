/**
 * The failures of users' code that status reports show. A failure lasts until the code that failed is replaced, until
 * its place is gone, or until it is dismissed.
 */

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
  /** What has failed, such as `congestion control` or `transport`. Left out for a module on a stream. */
  readonly noun?: string
}

const isSame = (one: Omit<ModuleFailure, 'count'>, other: Omit<ModuleFailure, 'count'>): boolean =>
  one.module === other.module && one.stream === other.stream && one.noun === other.noun

export class ModuleFailures {
  private failures: readonly ModuleFailure[] = []
  /** What has failed in each place: versions of the code, or the queues of a link's two directions. */
  private readonly sources = new WeakMap<ModuleFailure, readonly object[]>()

  /** The failures, oldest first. */
  list(): readonly ModuleFailure[] {
    return this.failures
  }

  note(failure: Omit<ModuleFailure, 'count'>): void {
    this.add(failure, this)
  }

  forget(isGone: (failure: ModuleFailure) => boolean): void {
    if (this.failures.some(isGone)) this.failures = this.failures.filter(one => !isGone(one))
  }

  /** @param source - what has failed @internal */
  add(failure: Omit<ModuleFailure, 'count'>, source: object): void {
    const former = this.failures.find(one => isSame(one, failure))
    const oldest = this.failures.length < FAILURES_MAX ? undefined : this.failures.find(one => !one.isStopped)
    const isStopped = failure.isStopped || !!former?.isStopped
    const added = { ...failure, isStopped, count: (former?.count ?? 0) + 1 }
    this.sources.set(added, [...new Set([...((former && this.sources.get(former)) ?? []), source])])
    this.failures = [...this.failures.filter(one => one !== (former ?? oldest)), added].slice(-FAILURES_MAX)
  }

  /** True if a failure of this source is listed. It allocates nothing. @internal */
  has(source: object): boolean {
    for (let i = 0; i < this.failures.length; i++)
      if (this.sources.get(this.failures[i]!)!.includes(source)) return true
    return false
  }

  /** Takes sources away that were replaced or removed. A failure ends with the last of its sources. @internal */
  end(isGone: (source: object, failure: ModuleFailure) => boolean): void {
    for (const one of this.failures)
      this.sources.set(
        one,
        this.sources.get(one)!.filter(source => !isGone(source, one)),
      )
    this.forget(one => this.sources.get(one)!.length === 0)
  }
}
