/** The in-memory index of a log, built by replaying its records: the entries, their locations, and the vote. */
import { readVote, type Vote } from './header.ts'
import {
  type JournalRecord,
  KIND_ENTRY,
  KIND_LOST,
  KIND_SNAPSHOT,
  KIND_TRUNCATE,
  KIND_VOTE,
  u64,
} from './record.ts'

/** Size of the index and term that precede an entry's data. */
export const ENTRY_HEAD_BYTES = 16

const UNKNOWN_TERM = -1

/** The last entry of a log, or of a part of it. */
export interface LogEnd {
  readonly index: number
  readonly term: number
}

/** Where an entry's data lies. */
export interface EntryLocation {
  readonly segment: number
  readonly start: number
  readonly end: number
}

export class LogIndex {
  vote: Vote = { term: 0, candidate: 0n }
  /** Index before the first entry: 0 for a new log, otherwise the last entry compacted into a snapshot. */
  baseIndex = 0
  private baseTerm = 0
  /** The last entry of the damaged log that this one replaced. */
  lost: LogEnd | null = null
  private readonly terms: number[] = []
  private readonly locations: EntryLocation[] = []

  /** Index of the last entry; 0 if there is none yet. */
  get lastIndex(): number {
    return this.baseIndex + this.locations.length
  }

  /** @returns null unless `index` is in the log or is `baseIndex` */
  termAt(index: number): number | null {
    if (index === this.baseIndex) return this.baseTerm
    return this.terms[index - this.baseIndex - 1] ?? null
  }

  locationOf(index: number): EntryLocation | null {
    return this.locations[index - this.baseIndex - 1] ?? null
  }

  add(term: number, location: EntryLocation): void {
    this.terms.push(term)
    this.locations.push(location)
  }

  /** Discards all entries from `index` on. */
  truncate(index: number): void {
    if (index <= this.baseIndex) {
      // Truncating below the base happens only in replay, when earlier segments were already removed. A snapshot holds
      // the entries that replaced the truncated ones.
      this.baseIndex = index - 1
      this.baseTerm = UNKNOWN_TERM
    }
    this.terms.length = this.locations.length = Math.min(this.locations.length, index - this.baseIndex - 1)
  }

  /**
   * Replaces all entries up to `index` with a snapshot. Later entries are kept only if the entry at `index` has `term`.
   */
  restartAfter(index: number, term: number): void {
    const known = this.termAt(index)
    if (known === term) this.dropThrough(index)
    else {
      this.terms.length = this.locations.length = 0
      this.baseIndex = index
      this.baseTerm = term
    }
  }

  /** Drops the entries up to `index`. */
  dropThrough(index: number): void {
    const term = this.termAt(index)
    if (term === null || index <= this.baseIndex) return
    this.terms.splice(0, index - this.baseIndex)
    this.locations.splice(0, index - this.baseIndex)
    this.baseIndex = index
    this.baseTerm = term
  }

  /**
   * Applies a record.
   * @returns false if it is inconsistent with the earlier records
   */
  replay(record: JournalRecord, bytes: Uint8Array, segment: number): boolean {
    const { kind, start, end } = record
    if (kind === KIND_VOTE) this.vote = readVote(bytes, start)
    else if (kind === KIND_ENTRY) {
      if (u64(bytes, start) !== this.lastIndex + 1) return false
      this.add(u64(bytes, start + 8), { segment, start: start + ENTRY_HEAD_BYTES, end })
    } else if (kind === KIND_TRUNCATE) this.truncate(u64(bytes, start))
    else if (kind === KIND_LOST) this.lost = { index: u64(bytes, start), term: u64(bytes, start + 8) }
    else if (kind === KIND_SNAPSHOT) this.restartAfter(u64(bytes, start), u64(bytes, start + 8))
    return true
  }
}
