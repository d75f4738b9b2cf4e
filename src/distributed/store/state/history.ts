/** All values that keys had since the last compaction, by revision. */
import { assert, StackError } from '../../../stack/base/errors.ts'
import { Budget, runStepsSync, type Steps } from '../../../stack/base/steps.ts'
import { keyAfter } from '../protocol/bytes.ts'
import type { KeyValue, SavedOrder } from '../protocol/store-types.ts'
import { RevisionLog } from './revision-log.ts'
import { type KeyBounds, type Keyed, NOW, type PartialCount, SortedKeys } from './sorted-keys.ts'
import { NO_POSITION, type VersionPosition, Versions } from './versions.ts'

/**
 * One change of one key: its new and its previous value. `now.changes` is 0 for a deletion. Values are views of the
 * store's memory: copy one to keep it, see {@link owned}.
 */
export interface KeyRevision {
  readonly now: KeyValue
  readonly before: KeyValue | null
}

interface Key extends Keyed {
  readonly number: number
  /** The key's latest version, which may be a deletion. */
  latest: VersionPosition
}

/** A range of keys as in store.x, and the direction in which to visit it. */
export interface KeyScan {
  readonly key: string
  readonly end: string
  readonly isDescending: boolean
}

const EMPTY_BYTES = new Uint8Array(0)
/** Number of keys read per batch when iterating over all values. */
const BATCH_KEYS = 1_000

/** Interprets the `end` of a range: see store.x. */
export function rangeEnd(key: string, end: string): string | null {
  if (end === '') return `${key}\0`
  return end === '\0' ? null : end
}

const spanOf = (key: string, end: string): KeyBounds => ({ start: key, end: rangeEnd(key, end) })

export const exists = (value: KeyValue): boolean => value.changes > 0n

/** A copy that the caller may keep. */
export const owned = (value: KeyValue): KeyValue => ({ ...value, value: value.value.slice() })

export class History {
  /** Revision of the last change. An empty store is at 1, as in etcd. */
  revision = 1n
  /** `revision` as a number. */
  last = 1
  /** The compaction revision. Values at earlier revisions are gone; the changes of this revision are kept. */
  compacted = 0n
  /** Bytes of the keys' earlier values. */
  pastBytes = 0
  private readonly keys = new SortedKeys<Key>(
    (key, revision) => this.positionAt(key, revision) !== NO_POSITION,
  )
  /** Keys by their numbers. */
  private readonly keysByNumber: Key[] = []
  private readonly freeNumbers: number[] = []
  /** Others only read them. */
  readonly versions = new Versions()
  private readonly log = new RevisionLog()
  /** For each reader that defers compaction with {@link hold}, the value of `compacted` when it began. Oldest first. */
  private readonly holds = new Set<{ readonly compacted: bigint }>()
  /**
   * Revision up to which old versions have actually been freed. It lags behind `compacted` during a {@link hold} or a
   * multi-step compaction.
   */
  private freedRevision = 0n
  private isFreeing = false
  /** Number of versions that compactions have moved. */
  private moves = 0
  /** Runs the work of a compaction. Its progress is invisible to readers, so a store spreads it over turns. */
  run: (steps: Steps<void>) => unknown = runStepsSync
  /** The last key loaded, cached because a key's values are loaded consecutively. */
  private loaded: Key | null = null
  /** Changes of the transaction in progress. */
  private changes: VersionPosition[] = []

  /** Number of existing keys. */
  get count(): number {
    return this.keys.existing
  }

  /** Memory used by all versions, in bytes. */
  get bytes(): number {
    return this.versions.bytes
  }

  /** The revision that the changes made before the next {@link commit} will get. */
  get next(): bigint {
    return this.revision + 1n
  }

  /** The current value of a key. */
  get(key: string): KeyValue | null {
    const found = this.keys.get(key)
    return found === undefined ? null : this.existing(found.latest)
  }

  private existing(position: VersionPosition): KeyValue | null {
    return position === NO_POSITION || this.versions.changes(position) === 0 ? null : this.valueOf(position)
  }

  /** @param position - valid only until the next compaction is carried out; the returned value stays valid */
  valueOf(position: VersionPosition): KeyValue {
    const { versions } = this
    return {
      key: this.keysByNumber[versions.owner(position)]!.key,
      value: versions.value(position),
      createRevision: BigInt(versions.created(position)),
      modRevision: BigInt(versions.modified(position)),
      changes: BigInt(versions.changes(position)),
      lease: versions.lease(position),
    }
  }

  /** The version that a key had at a revision; {@link NO_POSITION} if it did not exist then. */
  private positionAt({ latest }: Key, revision: number): VersionPosition {
    const { versions } = this
    let position = latest
    if (revision <= this.last)
      while (position !== NO_POSITION && versions.modified(position) > revision)
        position = versions.previous(position)
    return position === NO_POSITION || versions.changes(position) === 0 ? NO_POSITION : position
  }

  /** Visits the keys that exist in a range, in order. @param visit - returns false to stop */
  visit(key: string, end: string, revision: bigint, visit: (value: KeyValue) => boolean): void {
    this.scan({ key, end, isDescending: false }, revision, Number.POSITIVE_INFINITY, position =>
      visit(this.valueOf(position)),
    )
  }

  /**
   * Visits part of a range without building its values; see {@link valueOf}.
   * @param max - maximum keys to examine, including deleted ones
   * @param visit - returns false to stop
   * @returns the rest of the range; null if there is none, or `visit` stopped
   */
  scan(
    range: KeyScan,
    revision: bigint,
    max: number,
    visit: (position: VersionPosition) => boolean,
  ): KeyScan | null {
    const last = Number(revision)
    let rest: KeyScan | null = null
    let count = 0
    this.visitKeys(range, last, found => {
      if (count++ === max) {
        rest = range.isDescending ? { ...range, end: keyAfter(found.key) } : { ...range, key: found.key }
        return false
      }
      const position = this.positionAt(found, last)
      return position === NO_POSITION || visit(position)
    })
    return rest
  }

  /** Counts the keys that exist in a range, or in its first part. @param max - about how many keys it may examine */
  countIn(key: string, end: string, revision: bigint, max: number): PartialCount {
    return this.keys.count(spanOf(key, end), Number(revision), max)
  }

  /** Visits at least the keys that exist at a revision. */
  private visitKeys(
    { key, end, isDescending }: KeyScan,
    revision: number,
    visit: (found: Key) => boolean,
  ): void {
    if (end !== '') return this.keys.visit(spanOf(key, end), visit, revision, isDescending)
    const found = this.keys.get(key)
    if (found !== undefined) visit(found)
  }

  /**
   * Revision of the latest change in a range, including deletions. Changes before the last compaction are forgotten: if
   * there may have been one, this returns the compaction's revision.
   */
  lastChangeIn(key: string, end: string): bigint {
    const { versions } = this
    const compacted = Number(this.compacted)
    let last = 0
    this.keys.visit(spanOf(key, end), ({ latest }) => {
      const modified = versions.modified(latest)
      // Ignore a compacted deletion that only remains because a reader has deferred compaction.
      const isKnown = versions.changes(latest) > 0 || modified >= compacted
      if (isKnown && modified > last) last = modified
      return true
    })
    return last > compacted || (last > 0 && end === '') ? BigInt(last) : this.compacted
  }

  /** The revision that created a key, as of the version before its latest. That version must exist. */
  createdBefore(key: string): bigint {
    const { versions } = this
    return BigInt(versions.created(versions.previous(this.keys.get(key)!.latest)))
  }

  /** Copies the value. @returns the lease that the key had; 0n for none */
  put(key: string, value: Uint8Array, lease: bigint): bigint {
    const { versions } = this
    const next = this.last + 1
    const known = this.keys.get(key) ?? this.newKey(key)
    const before = known.latest
    const changes = before === NO_POSITION ? 0 : versions.changes(before)
    const position = this.appendVersion(known, value)
    this.changes.push(position)
    versions.setRevisions(position, changes === 0 ? next : versions.created(before), next, changes + 1, lease)
    if (changes > 0) return versions.lease(before)
    this.keys.changed(known, 1, next)
    return 0n
  }

  /** @param key - must exist */
  remove(key: string): void {
    const known = this.keys.get(key)
    assert(known !== undefined && this.versions.changes(known.latest) > 0, 'only what exists is removed')
    this.removeKey(known!)
  }

  /** Removes the keys that exist in a range. @param onLeased - called for each that had a lease @returns how many */
  removeRange(key: string, end: string, onLeased: (key: string, lease: bigint) => void): number {
    const { versions, count } = this
    this.visitKeys({ key, end, isDescending: false }, NOW, found => {
      if (versions.changes(found.latest) === 0) return true
      const lease = versions.lease(found.latest)
      this.removeKey(found)
      if (lease !== 0n) onLeased(found.key, lease)
      return true
    })
    return count - this.count
  }

  private removeKey(key: Key): void {
    this.keys.changed(key, -1, this.last + 1)
    const position = this.appendVersion(key, EMPTY_BYTES)
    this.changes.push(position)
    this.versions.setRevisions(position, 0, this.last + 1, 0, 0n)
  }

  private newKey(key: string): Key {
    const number = this.freeNumbers.pop() ?? this.keysByNumber.length
    const entry: Key = { key, leaf: null, number, latest: NO_POSITION }
    this.keysByNumber[number] = entry
    this.keys.add(entry)
    return entry
  }

  /** Gives a key one more version. */
  private appendVersion(key: Key, value: Uint8Array): VersionPosition {
    const { latest } = key
    if (latest !== NO_POSITION) this.pastBytes += this.versions.valueBytes(latest)
    key.latest = this.versions.add(key.number, value, latest)
    return key.latest
  }

  /** Ends a transaction, whose changes share one revision. @returns whether there were any changes */
  commit(): boolean {
    const { changes } = this
    if (changes.length === 0) return false
    assert(this.versions.modified(changes[0]!) === this.last + 1, 'a change has the next revision')
    if (changes.length === 1) this.log.push(changes.pop()!)
    else {
      this.log.push(changes)
      this.changes = []
    }
    this.last++
    this.revision = BigInt(this.last)
    return true
  }

  /** The versions that a revision made, in the order of its changes. */
  positionsAt(revision: bigint): readonly VersionPosition[] {
    return this.log.at(Number(revision))
  }

  keyOf(position: VersionPosition): string {
    return this.keysByNumber[this.versions.owner(position)]!.key
  }

  changeOf(position: VersionPosition): KeyRevision {
    return { now: this.valueOf(position), before: this.existing(this.versions.previous(position)) }
  }

  /** The changes of a revision that is not compacted. */
  changesAt(revision: bigint): readonly KeyRevision[] {
    return this.positionsAt(revision).map(position => this.changeOf(position))
  }

  /** Forgets values from before `revision`. Those that are current at that revision stay. */
  compact(revision: bigint): void {
    assert(
      revision > this.compacted && revision <= this.revision,
      'compaction goes forward, to what is known',
    )
    this.compacted = revision
    this.freeCompacted()
  }

  /** Jumps to a later revision without changes, and compacts all history before it. */
  jump(revision: bigint): void {
    assert(revision > this.revision, 'a jump goes forward')
    this.revision = revision
    this.last = Number(revision)
    this.log.continueAt(this.last + 1)
    this.compact(revision)
  }

  /** Defers compactions for a reader that needs several turns. @returns a function that releases the hold */
  hold(): () => void {
    const hold = { compacted: this.compacted }
    this.holds.add(hold)
    return () => {
      this.holds.delete(hold)
      this.freeCompacted()
    }
  }

  /** Whether {@link pastBytes} still counts versions that are compacted. */
  get isCompacting(): boolean {
    return this.freedRevision < this.compacted
  }

  private get freeableRevision(): bigint {
    return this.holds.values().next().value?.compacted ?? this.compacted
  }

  private freeCompacted(): void {
    if (!this.isFreeing && this.freeableRevision > this.freedRevision) this.run(this.freeInSteps())
  }

  private *freeInSteps(): Steps<void> {
    const budget = new Budget()
    this.isFreeing = true
    for (
      let revision = this.freeableRevision;
      revision > this.freedRevision;
      revision = this.freeableRevision
    ) {
      // Only keys that changed since the last compaction have anything to forget.
      for (const position of this.log.removeBefore(Number(revision))) {
        this.freeVersions(position, true)
        if (budget.spend()) yield
      }
      for (const position of this.positionsAt(revision)) {
        this.freeVersions(position, false)
        if (budget.spend()) yield
      }
      yield* this.versions.compact(budget, (from, to) => this.onVersionMoved(from, to))
      this.freedRevision = revision
    }
    this.isFreeing = false
  }

  /** Drops a key's versions before `position`, and `position` itself if it is a deletion before the compacted revision. */
  private freeVersions(position: VersionPosition, isOlder: boolean): void {
    const { versions } = this
    for (let old = versions.previous(position); old !== NO_POSITION; old = versions.previous(position)) {
      this.pastBytes -= versions.valueBytes(old)
      versions.drop(old)
    }
    if (!isOlder || versions.changes(position) > 0) return
    const key = this.keysByNumber[versions.owner(position)]!
    if (key.latest === position) {
      key.latest = NO_POSITION
      this.keys.delete(key)
      this.freeNumbers.push(key.number)
    }
    versions.drop(position)
  }

  private onVersionMoved(from: VersionPosition, to: VersionPosition): void {
    const { versions } = this
    const key = this.keysByNumber[versions.owner(to)]!
    this.moves++
    if (key.latest === from) key.latest = to
    this.log.move(versions.modified(to), from, to)
  }

  /**
   * Yields all uncompacted versions by key, oldest first. Each must be read at once, since a compaction that is under
   * way may move it. The history may grow during the iteration, but must be held with {@link hold}.
   */
  *positions(revision: bigint, compacted: bigint): Generator<VersionPosition> {
    const [last, first] = [Number(revision), Number(compacted)]
    for (let start: string | null = ''; start !== null;) {
      const keys: Key[] = []
      this.keys.visit({ start, end: null }, key => keys.push(key) <= BATCH_KEYS)
      start = keys.length > BATCH_KEYS ? keys.pop()!.key : null
      for (const key of keys) {
        let positions = this.positionsOf(key, last, first)
        for (let i = 0; i < positions.length; i++) {
          const { moves } = this
          yield positions[i]!
          if (moves !== this.moves) positions = this.positionsOf(key, last, first)
        }
      }
    }
  }

  /** The values of {@link places}. */
  *values(revision = this.revision, compacted = this.compacted): Generator<KeyValue> {
    for (const position of this.positions(revision, compacted)) yield this.valueOf(position)
  }

  /**
   * The versions of a key up to a revision, oldest first, without compacted ones that only remain for a {@link hold}.
   */
  private positionsOf({ latest }: Key, last: number, compacted: number): VersionPosition[] {
    const { versions } = this
    const positions: VersionPosition[] = []
    for (let position = latest; position !== NO_POSITION; position = versions.previous(position)) {
      const modified = versions.modified(position)
      if (modified <= last && (modified >= compacted || versions.changes(position) > 0))
        positions.push(position)
      if (modified <= compacted && modified <= last) break
    }
    return positions.reverse()
  }

  /**
   * Yields the order of changes for each revision whose changes are not in key order. Needs a hold, like
   * {@link values}.
   */
  *orders(last = this.revision, compacted = this.compacted): Generator<SavedOrder> {
    for (let revision = Number(firstRetained(compacted)), end = Number(last); revision <= end; revision++) {
      if (!this.log.hasSeveral(revision)) continue
      const keys = this.log.at(revision).map(position => this.keyOf(position))
      if (keys.every((key, i) => i === 0 || keys[i - 1]! < key)) continue
      const positions = Array.from(keys, (_, i) => i)
      positions.sort((a, b) => (keys[a]! < keys[b]! ? -1 : 1))
      yield { revision: BigInt(revision), places: positions }
    }
  }

  /** Restores the order of the changes of a loaded revision. */
  restoreOrder({ revision, places: positions }: SavedOrder): void {
    const changes = this.positionsAt(revision)
    const arranged = [...changes]
    for (const [i, position] of positions.entries()) arranged[position] = changes[i]!
    this.log.set(Number(revision), arranged)
  }

  /** Prepares an empty history for {@link load}, which then gets another history's values in order. */
  begin(revision: bigint, compacted: bigint): void {
    if (compacted > revision)
      throw new StackError('ERR_DAMAGED', 'a snapshot is compacted beyond its last revision')
    this.revision = revision
    this.last = Number(revision)
    this.compacted = this.freedRevision = compacted
    const first = Number(firstRetained(compacted))
    this.log.continueAt(first)
    for (let i = first; i <= this.last; i++) this.log.push()
  }

  /** Loads one version, copying its value. @returns the lease of the key's previous version; 0n for none */
  load(now: KeyValue): bigint {
    const { versions } = this
    const key = this.loaded?.key === now.key ? this.loaded : this.newKey(now.key)
    const before = key.latest
    this.loaded = key
    this.appendVersion(key, now.value)
    versions.setRevisions(
      key.latest,
      Number(now.createRevision),
      Number(now.modRevision),
      Number(now.changes),
      now.lease,
    )
    const existed = before !== NO_POSITION && versions.changes(before) > 0
    if (exists(now) !== existed) this.keys.changed(key, existed ? -1 : 1, Number(now.modRevision))
    this.log.add(Number(now.modRevision), key.latest)
    return existed ? versions.lease(before) : 0n
  }
}

/** The first revision whose changes are known. An empty store is at 1. */
const firstRetained = (compacted: bigint): bigint => (compacted > 2n ? compacted : 2n)
