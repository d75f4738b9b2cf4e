/**
 * The versions of all keys, in pages of plain memory: a store has millions of versions, and a garbage collector that
 * visited each would take longer than everything else. A page is written once, from start to end, and freed as a whole
 * when none of its versions is needed any more.
 */

import { assert } from '../../../stack/base/errors.ts'
import type { Budget, Steps } from '../../../stack/base/steps.ts'
import { allocUninitialized } from '../../base/alloc-uninitialized.ts'

/** The location of a version, as a comparable number. It may later be reused for another version. */
export type VersionPosition = number
export const NO_POSITION: VersionPosition = -1

/** Page size. A version that does not fit gets its own page. Untouched memory costs nothing. */
const PAGE_BYTES = 256 * 1024
const WORD = 8
/** Number of low bits of a `VersionPosition` that hold the word offset. The higher bits hold the page number. */
const PAGE_BITS = Math.log2(PAGE_BYTES / WORD)
const PAGE_WORDS = 2 ** PAGE_BITS
const OFFSET_MASK = PAGE_WORDS - 1
/** Maximum number of pages: 32 GiB in total. */
const PAGES_MAX = 2 ** (32 - PAGE_BITS)

/** Word offsets of a version's header fields, which precede its value. */
const CREATED = 0
const MODIFIED = 1
const CHANGES = 2
const LEASE = 3
/** Links to the previous and the next version. */
const PREVIOUS = 4
const NEXT = 5
/** This word's halves hold the key's number and the value's length. */
const SIZES = 6
const HEAD_WORDS = 7
/** Key number that marks a dropped version. */
const DROPPED = -1

interface Page {
  readonly bytes: Uint8Array
  readonly leases: BigInt64Array
  /** The page as doubles, for revisions, version positions and counts. A store needs centuries to reach 2^53. */
  readonly numbers: Float64Array
  readonly halves: Int32Array
  /** Number of words written, and of words in live versions. */
  used: number
  live: number
}

const wordCount = (valueBytes: number): number => HEAD_WORDS + Math.ceil(valueBytes / WORD)

export class Versions {
  private readonly pages: (Page | null)[] = []
  /** Numbers of freed pages, for reuse. */
  private readonly free: number[] = []
  private current = -1
  /** Pages that are less than half live. */
  private readonly sparse = new Set<number>()

  private pageOf(position: VersionPosition): Page {
    return this.pages[position >>> PAGE_BITS]!
  }

  /**
   * Adds a version with a copy of the value. {@link setRevisions} sets its other fields.
   * @param owner - the key's number
   * @param before - the previous version, or {@link NO_POSITION}
   */
  add(owner: number, value: Uint8Array, before: VersionPosition): VersionPosition {
    const at = this.allocate(wordCount(value.length))
    const page = this.pageOf(at)
    const word = at & OFFSET_MASK
    const { numbers, halves } = page
    numbers[word + PREVIOUS] = before
    numbers[word + NEXT] = NO_POSITION
    if (before !== NO_POSITION) this.setNext(before, at)
    halves[2 * (word + SIZES)] = owner
    halves[2 * (word + SIZES) + 1] = value.length
    page.bytes.set(value, (word + HEAD_WORDS) * WORD)
    return at
  }

  /** @param changes - 0 for a deletion */
  setRevisions(
    position: VersionPosition,
    created: number,
    modified: number,
    changes: number,
    lease: bigint,
  ): void {
    const { numbers, leases } = this.pageOf(position)
    const word = position & OFFSET_MASK
    numbers[word + CREATED] = created
    numbers[word + MODIFIED] = modified
    numbers[word + CHANGES] = changes
    leases[word + LEASE] = lease
  }

  private allocate(words: number): VersionPosition {
    if (words > PAGE_WORDS / 2) return this.newPage(words) * PAGE_WORDS
    let page = this.pages[this.current]
    if (page === undefined || page === null || page.used + words > PAGE_WORDS) {
      this.retire(this.current)
      this.current = this.newPage(PAGE_WORDS)
      page = this.pages[this.current]!
      page.used = page.live = 0
    }
    const at = this.current * PAGE_WORDS + page.used
    page.used += words
    page.live += words
    return at
  }

  /** @returns the new page's number; the whole page counts as used */
  private newPage(words: number): number {
    const bytes = allocUninitialized(words * WORD)
    const { buffer } = bytes
    const number = this.free.pop() ?? this.pages.length
    assert(number < PAGES_MAX, 'a store has no more memory than that')
    this.pages[number] = {
      bytes,
      leases: new BigInt64Array(buffer),
      numbers: new Float64Array(buffer),
      halves: new Int32Array(buffer),
      used: words,
      live: words,
    }
    return number
  }

  /** Memory used by all pages, in bytes. */
  get bytes(): number {
    return this.pages.reduce((sum, page) => sum + (page?.bytes.length ?? 0), 0)
  }

  modified(position: VersionPosition): number {
    return this.pageOf(position).numbers[(position & OFFSET_MASK) + MODIFIED]!
  }

  created(position: VersionPosition): number {
    return this.pageOf(position).numbers[(position & OFFSET_MASK) + CREATED]!
  }

  /** Returns a version's change count; 0 for a deletion. */
  changes(position: VersionPosition): number {
    return this.pageOf(position).numbers[(position & OFFSET_MASK) + CHANGES]!
  }

  lease(position: VersionPosition): bigint {
    return this.pageOf(position).leases[(position & OFFSET_MASK) + LEASE]!
  }

  previous(position: VersionPosition): VersionPosition {
    return this.pageOf(position).numbers[(position & OFFSET_MASK) + PREVIOUS]!
  }

  private setPrevious(position: VersionPosition, before: VersionPosition): void {
    this.pageOf(position).numbers[(position & OFFSET_MASK) + PREVIOUS] = before
  }

  private next(position: VersionPosition): VersionPosition {
    return this.pageOf(position).numbers[(position & OFFSET_MASK) + NEXT]!
  }

  private setNext(position: VersionPosition, after: VersionPosition): void {
    this.pageOf(position).numbers[(position & OFFSET_MASK) + NEXT] = after
  }

  owner(position: VersionPosition): number {
    return this.pageOf(position).halves[2 * ((position & OFFSET_MASK) + SIZES)]!
  }

  valueBytes(position: VersionPosition): number {
    return this.pageOf(position).halves[2 * ((position & OFFSET_MASK) + SIZES) + 1]!
  }

  /** @returns a view: it never changes, but holding it keeps the whole page alive */
  value(position: VersionPosition): Uint8Array {
    const start = ((position & OFFSET_MASK) + HEAD_WORDS) * WORD
    return this.pageOf(position).bytes.subarray(start, start + this.valueBytes(position))
  }

  /** Drops a version, and links its neighbours to each other. */
  drop(position: VersionPosition): void {
    const [before, after] = [this.previous(position), this.next(position)]
    if (before !== NO_POSITION) this.setNext(before, after)
    if (after !== NO_POSITION) this.setPrevious(after, before)
    const number = position >>> PAGE_BITS
    const page = this.pages[number]!
    page.live -= wordCount(this.valueBytes(position))
    page.halves[2 * ((position & OFFSET_MASK) + SIZES)] = DROPPED
    if (number !== this.current) this.retire(number)
  }

  /**
   * For a page that is no longer written to: frees it if no version is live, or marks it sparse if less than half is.
   */
  private retire(number: number): void {
    const page = this.pages[number]
    if (page === undefined || page === null || page.live * 2 >= page.used) return
    if (page.live > 0) this.sparse.add(number)
    else {
      this.sparse.delete(number)
      this.pages[number] = null
      this.free.push(number)
    }
  }

  /**
   * Moves live versions out of pages that are mostly empty.
   * @param moved - called with each version's old and new position
   */
  *compact(budget: Budget, moved: (from: VersionPosition, to: VersionPosition) => void): Steps<void> {
    for (const number of [...this.sparse]) {
      // Read these first: the page is freed with its last version.
      const { used, halves } = this.pages[number]!
      for (let word = 0; word < used;) {
        const sizes = 2 * (word + SIZES)
        const from = number * PAGE_WORDS + word
        word += wordCount(halves[sizes + 1]!)
        if (halves[sizes] === DROPPED) continue
        moved(from, this.move(from))
        if (budget.spend(halves[sizes + 1]!)) yield
      }
    }
  }

  private move(from: VersionPosition): VersionPosition {
    const after = this.next(from)
    const to = this.add(this.owner(from), this.value(from), this.previous(from))
    this.setRevisions(to, this.created(from), this.modified(from), this.changes(from), this.lease(from))
    this.setNext(to, after)
    if (after !== NO_POSITION) this.setPrevious(after, to)
    // Unlink the old copy: its neighbours now point to the new one.
    this.setPrevious(from, NO_POSITION)
    this.setNext(from, NO_POSITION)
    this.drop(from)
    return to
  }
}
