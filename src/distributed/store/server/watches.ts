/** Notifies watches of changes as they happen. */
import { type History, type KeyRevision, rangeEnd } from '../state/history.ts'

export interface Watch {
  readonly key: string
  /** End of the watched range, as in `Range`. */
  readonly end: string
  /** Called with the changes of one revision, in order, none left out. */
  readonly onChanges: (revision: bigint, changes: readonly KeyRevision[]) => void
  /**
   * If given, called instead of `onChanges` when the revision jumps, or when a revision has very many changes (range
   * watches only). The watcher must then read the history from `revision` on.
   */
  readonly onBehind?: (revision: bigint) => void
  /** Called when no more changes will come: the store has closed, or this member is no longer the leader. */
  readonly onEnd?: () => void
  /** If true, the watch continues when another member leads, and gets changes as this member applies them. */
  readonly isOfMember?: boolean
}

/**
 * Maximum changes per revision that are pushed to watches with `onBehind`. Such watches read larger revisions in
 * pieces.
 */
const PUBLISHED_MAX = 4_096

export class Watches {
  private readonly ofKeys = new Map<string, Set<Watch>>()
  private readonly ofRanges = new Set<Watch>()

  get hasSome(): boolean {
    return this.ofRanges.size + this.ofKeys.size > 0
  }

  /** Starts delivering changes. @returns a function that ends the watch */
  add(watch: Watch): () => void {
    const set = watch.end === '' ? this.setOf(watch.key) : this.ofRanges
    set.add(watch)
    return () => {
      if (set.delete(watch) && watch.end === '' && set.size === 0) this.ofKeys.delete(watch.key)
    }
  }

  private setOf(key: string): Set<Watch> {
    const found = this.ofKeys.get(key) ?? new Set()
    this.ofKeys.set(key, found)
    return found
  }

  end(): void {
    for (const watch of this.all) watch.onEnd?.()
  }

  /** Ends the watches that need the leader, after another member took over. */
  follow(): void {
    for (const watch of this.all) if (watch.isOfMember !== true) watch.onEnd?.()
  }

  private get all(): Watch[] {
    return [this.ofRanges, ...this.ofKeys.values()].flatMap(set => [...set])
  }

  /** Reports the latest revision. */
  publish(history: History): void {
    const { revision } = history
    const places = history.placesAt(revision)
    let changes: readonly KeyRevision[] | null = null
    for (const watch of this.ofRanges)
      if (places.length > PUBLISHED_MAX && watch.onBehind !== undefined) watch.onBehind(revision)
      else {
        changes ??= history.changesAt(revision)
        const isInRange = rangeTest(watch)
        const found = changes.filter(({ now }) => isInRange(now.key))
        if (found.length > 0) watch.onChanges(revision, found)
      }
    if (this.ofKeys.size === 0) return
    for (const place of places)
      for (const watch of this.ofKeys.get(history.keyOf(place)) ?? [])
        watch.onChanges(revision, [history.changeOf(place)])
  }

  /** Notifies the watches that the store jumped past `revision`. */
  skip(revision: bigint): void {
    for (const watch of this.all) watch.onBehind?.(revision)
  }
}

/** @returns a function that tests whether a key is in the range */
export function rangeTest(range: { readonly key: string; readonly end: string }): (key: string) => boolean {
  const end = rangeEnd(range.key, range.end)
  return key => key >= range.key && (end === null || key < end)
}
