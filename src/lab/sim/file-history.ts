/** The changes of one file since its last sync. A power loss returns to a moment among them. */
import type { Random } from '../../stack/base/prng.ts'
import type { SparseBytes } from './sparse-bytes.ts'

/** Most changes that are remembered, and most bytes that they may have replaced. Beyond these, the oldest go. */
const CHANGES_MAX = 1_024
const REPLACED_BYTES_MAX = 32 * 2 ** 20

/** A write or a change of size. */
export interface UnsyncedChange {
  /** Orders the changes and syncs of a file. */
  readonly serial: number
  readonly sizeBefore: number
  /** The smallest size that a part of the change leaves. Only a write that extends the file has parts. */
  readonly sizeMin: number
  readonly size: number
  readonly replaced?: { readonly position: number; readonly bytes: SparseBytes }
}

export interface CrashPoint {
  readonly size: number
  /** The smallest size that a change up to this moment has left. */
  readonly cutAt: number
  /** The changes after this moment, newest first. */
  readonly later: readonly UnsyncedChange[]
}

/** Returns true if a change skips no size: it is an append, or a write inside the file. */
const isGradual = ({ sizeBefore, sizeMin, size }: UnsyncedChange): boolean =>
  size >= sizeBefore && sizeMin <= sizeBefore + 1

export class FileHistory {
  private changes: UnsyncedChange[] = []
  private replacedBytes = 0
  /** Number of older changes for which the first one stands. */
  private dropped = 0

  get isEmpty(): boolean {
    return this.changes.length === 0
  }

  /** The smallest size that a change has left; infinite without one. */
  get smallestSize(): number {
    return this.changes.reduce((least, { size }) => Math.min(least, size), Number.POSITIVE_INFINITY)
  }

  add(change: UnsyncedChange): void {
    const { changes } = this
    changes.push(change)
    this.replacedBytes += change.replaced?.bytes.length ?? 0
    while (changes.length > CHANGES_MAX || (changes.length > 1 && this.replacedBytes > REPLACED_BYTES_MAX)) {
      const [oldest, next] = [changes.shift()!, changes[0]!]
      this.replacedBytes -= oldest.replaced?.bytes.length ?? 0
      this.dropped++
      // Appends are merged, so that a log of any length can end anywhere.
      if (isGradual(oldest) && isGradual(next))
        changes[0] = { ...next, sizeBefore: oldest.sizeBefore, sizeMin: oldest.sizeMin }
    }
  }

  /**
   * Forgets the changes before a sync. Appends beyond the range that it covers stay in doubt.
   * @param size - the file's size when the sync began
   * @returns the size that is durable now
   */
  settle(serial: number, size: number, rangeEnd: number): number {
    const earlier = this.changes.filter(change => change.serial < serial)
    const later = this.changes.slice(earlier.length)
    const firstAppend = earlier[earlier.findLastIndex(change => !isGradual(change)) + 1]
    const durable = Math.min(size, Math.max(rangeEnd, firstAppend?.sizeBefore ?? size))
    this.clear()
    if (durable < size) this.add({ serial, sizeBefore: durable, sizeMin: durable + 1, size })
    for (const change of later) this.add(change)
    return durable
  }

  clear(): void {
    this.changes = []
    this.replacedBytes = this.dropped = 0
  }

  /**
   * Chooses the last sync, the present, or in two cases of three a moment during the changes.
   * @returns undefined for the last sync
   */
  choose(random: Random, sizeNow: number): CrashPoint | undefined {
    const { changes, dropped } = this
    const choice = random.below(6)
    if (choice === 0) return undefined
    const isNow = choice === 1 || this.isEmpty
    const count = isNow ? changes.length : Math.max(0, random.below(dropped + changes.length) - dropped) + 1
    const { sizeMin, size } = isNow ? { sizeMin: sizeNow, size: sizeNow } : changes[count - 1]!
    return {
      size: sizeMin === size || random.below(4) === 0 ? size : sizeMin + random.below(size - sizeMin),
      cutAt: Math.min(size, ...changes.slice(0, count).map(change => change.size)),
      later: changes.slice(count).reverse(),
    }
  }
}
