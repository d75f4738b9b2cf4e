/** Which entries a log has, where they lie, and what was voted: what its records say, one after the other. */
import type { Vote } from './header.ts'
import { readVote } from './header.ts'
import {
  type JournalRecord,
  KIND_ENTRY,
  KIND_LOST,
  KIND_SNAPSHOT,
  KIND_TRUNCATE,
  KIND_VOTE,
  u64,
} from './record.ts'

/** In front of an entry's data: its index and term. */
export const ENTRY_HEAD_BYTES = 16

const UNKNOWN_TERM = -1

/** The last entry of a log, or of a part of it. */
export interface LogEnd {
  readonly index: number
  readonly term: number
}

/** Where an entry's data lies. */
export interface EntryPlace {
  readonly segment: number
  readonly start: number
  readonly end: number
}

export class LogIndex {
  vote: Vote = { term: 0, candidate: 0n }
  /** The entry before the first: 0 at the beginning of a log, else the last one that went into a snapshot. */
  baseIndex = 0
  private baseTerm = 0
  /** The last entry that a damaged log had, in whose place this one began. */
  lost: LogEnd | null = null
  private readonly terms: number[] = []
  private readonly places: EntryPlace[] = []

  /** 0 for none yet. */
  get lastIndex(): number {
    return this.baseIndex + this.places.length
  }

  /** @returns null for an entry that is not held, and is not the one before the first */
  termAt(index: number): number | null {
    if (index === this.baseIndex) return this.baseTerm
    return this.terms[index - this.baseIndex - 1] ?? null
  }

  placeOf(index: number): EntryPlace | null {
    return this.places[index - this.baseIndex - 1] ?? null
  }

  add(term: number, place: EntryPlace): void {
    this.terms.push(term)
    this.places.push(place)
  }

  /** Entries from `index` on are void. */
  truncate(index: number): void {
    if (index <= this.baseIndex) {
      // Only in old segments, of which the first are gone: a snapshot holds what took the place of these.
      this.baseIndex = index - 1
      this.baseTerm = UNKNOWN_TERM
    }
    this.terms.length = this.places.length = Math.min(this.places.length, index - this.baseIndex - 1)
  }

  /** A snapshot takes the place of all entries up to `index`; what does not follow from it is void. */
  startBehind(index: number, term: number): void {
    const known = this.termAt(index)
    if (known === term) this.forget(index)
    else {
      this.terms.length = this.places.length = 0
      this.baseIndex = index
      this.baseTerm = term
    }
  }

  /** Entries up to `index` are no longer held. */
  forget(index: number): void {
    const term = this.termAt(index)
    if (term === null || index <= this.baseIndex) return
    this.terms.splice(0, index - this.baseIndex)
    this.places.splice(0, index - this.baseIndex)
    this.baseIndex = index
    this.baseTerm = term
  }

  /**
   * Does what a record says.
   * @returns false if it does not fit to those before
   */
  replay(record: JournalRecord, bytes: Uint8Array, segment: number): boolean {
    const { kind, start, end } = record
    if (kind === KIND_VOTE) this.vote = readVote(bytes, start)
    else if (kind === KIND_ENTRY) {
      if (u64(bytes, start) !== this.lastIndex + 1) return false
      this.add(u64(bytes, start + 8), { segment, start: start + ENTRY_HEAD_BYTES, end })
    } else if (kind === KIND_TRUNCATE) this.truncate(u64(bytes, start))
    else if (kind === KIND_LOST) this.lost = { index: u64(bytes, start), term: u64(bytes, start + 8) }
    else if (kind === KIND_SNAPSHOT) this.startBehind(u64(bytes, start), u64(bytes, start + 8))
    return true
  }
}
