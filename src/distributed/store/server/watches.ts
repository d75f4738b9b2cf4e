/** Notifies watches of changes as they happen. */
import { type History, type KeyRevision, rangeEnd } from '../state/history.ts'
import { RangeIndex } from '../state/range-index.ts'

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
 * chunks.
 */
const PUBLISHED_MAX = 4_096

export class Watches {
  private readonly keyWatches = new Map<string, Set<Watch>>()
  /** By number, which counts up. Watches of ranges are called in this order. */
  private readonly rangeWatches = new Map<number, Watch>()
  private readonly index = new RangeIndex()
  private nextNumber = 0

  get hasAny(): boolean {
    return this.rangeWatches.size + this.keyWatches.size > 0
  }

  /** Starts delivering changes. @returns a function that ends the watch */
  add(watch: Watch): () => void {
    if (watch.end !== '') return this.addRange(watch)
    const set = this.keyWatches.getOrInsert(watch.key, new Set())
    set.add(watch)
    return () => {
      if (set.delete(watch) && set.size === 0) this.keyWatches.delete(watch.key)
    }
  }

  private addRange(watch: Watch): () => void {
    const number = this.nextNumber++
    this.rangeWatches.set(number, watch)
    this.index.add(number, watch.key, rangeEnd(watch.key, watch.end))
    return () => {
      if (this.rangeWatches.delete(number)) this.index.remove(number, watch.key)
    }
  }

  end(): void {
    for (const watch of this.all) watch.onEnd?.()
  }

  /** Ends the watches that need the leader, after another member took over. */
  onStepDown(): void {
    for (const watch of this.all) if (watch.isOfMember !== true) watch.onEnd?.()
  }

  private get all(): Watch[] {
    return [this.rangeWatches.values(), ...this.keyWatches.values()].flatMap(set => [...set])
  }

  /** Reports the latest revision. */
  publish(history: History): void {
    const { revision } = history
    const positions = history.positionsAt(revision)
    if (positions.length > PUBLISHED_MAX) publishTo(this.rangeWatches.values(), history, revision)
    else if (this.rangeWatches.size > 0) this.publishIndexed(history, revision)
    if (this.keyWatches.size === 0) return
    for (const position of positions)
      for (const watch of this.keyWatches.get(history.keyOf(position)) ?? [])
        watch.onChanges(revision, [history.changeOf(position)])
  }

  /** Visits only the watches whose ranges have changed. */
  private publishIndexed(history: History, revision: bigint): void {
    const found = new Map<number, KeyRevision[]>()
    for (const position of history.positionsAt(revision)) {
      let change: KeyRevision | undefined
      const key = history.keyOf(position)
      for (const number of this.index.overlapping(key, rangeEnd(key, ''))) {
        change ??= history.changeOf(position)
        if (found.has(number)) found.get(number)!.push(change)
        else found.set(number, [change])
      }
    }
    const { nextNumber } = this
    for (const number of [...found.keys()].sort((a, b) => a - b))
      this.rangeWatches.get(number)?.onChanges(revision, found.get(number)!)
    if (this.nextNumber > nextNumber) publishTo(this.rangesFrom(nextNumber), history, revision)
  }

  /** The watches of ranges from a number on. Those that a watcher adds during a revision get that revision too. */
  private *rangesFrom(first: number): Iterable<Watch> {
    for (let number = first; number < this.nextNumber; number++)
      if (this.rangeWatches.has(number)) yield this.rangeWatches.get(number)!
  }

  /** Notifies the watches that the store jumped past `revision`. */
  skip(revision: bigint): void {
    for (const watch of this.all) watch.onBehind?.(revision)
  }
}

/** Tests each of these watches of ranges against each change of a revision. */
function publishTo(watches: Iterable<Watch>, history: History, revision: bigint): void {
  const isLarge = history.positionsAt(revision).length > PUBLISHED_MAX
  let changes: readonly KeyRevision[] | null = null
  for (const watch of watches)
    if (isLarge && watch.onBehind !== undefined) watch.onBehind(revision)
    else {
      changes ??= history.changesAt(revision)
      const isInRange = rangeTest(watch)
      const found = changes.filter(({ now }) => isInRange(now.key))
      if (found.length > 0) watch.onChanges(revision, found)
    }
}

/** @returns a function that tests whether a key is in the range */
export function rangeTest(range: { readonly key: string; readonly end: string }): (key: string) => boolean {
  const end = rangeEnd(range.key, range.end)
  return key => key >= range.key && (end === null || key < end)
}
