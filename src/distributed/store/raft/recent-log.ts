/** The log that the Raft core needs, and its implementation on a journal. */
import type { Vote } from '../journal/header.ts'
import type { Journal } from '../journal/journal.ts'
import type { LogEnd } from '../journal/log-index.ts'
import type { Entry } from './raft-types.ts'

/**
 * One member's log, with its latest entries in memory. Changes are visible immediately, and durable later. No method
 * returns a promise.
 */
export interface RaftLog {
  /** Index of the last entry; 0 if there is none yet. */
  readonly lastIndex: number
  /** Entries up to this one are in a snapshot only. */
  readonly baseIndex: number
  /** Entries up to this one survive any crash. */
  readonly durableIndex: number
  readonly vote: Vote
  /**
   * The last entry that the log had before its disk lost entries; set as long as some are still missing. Omitted by
   * logs that cannot detect a loss.
   */
  readonly lost?: LogEnd | null
  /**
   * Whether the log's tail may be missing, because a crash or the disk broke the last write. Set until {@link healed}.
   */
  readonly isCut?: boolean
  /** Called when the log again has all entries that others may rely on. */
  healed?(): void
  /** The term of the last vote that survives any crash. */
  readonly durableTerm: number
  /** @returns null for an entry that the log does not have; the term of `baseIndex` is known */
  termAt(index: number): number | null
  /** In Putnext's own groups, this is {@link RecentLog.append}. */
  /** @returns the index of the new entry */
  append(term: number, data: Uint8Array): number
  /** Discards all entries from `index` on, and lowers `durableIndex` to the entries that are left. */
  truncate(index: number): void
  keepVote(vote: Vote): void
  /**
   * Returns entries from `first` on, up to `bytes` in total but at least one.
   * @returns null if they are not in memory
   */
  entries(first: number, bytes: number): readonly Entry[] | null
}

/** Number of entries dropped from the front at once, since each drop moves the rest. */
const DROP_BATCH = 4_096

/**
 * A journal with its latest entries in memory: those not applied yet, and those that slightly lagging members may need.
 */
export class RecentLog implements RaftLog {
  readonly journal: Journal
  durableTerm: number
  /** Whether some data is not durable and no flush has been requested. */
  isDirty = false
  private readonly recent: Entry[] = []
  /** Index of the first entry in `recent`. */
  private first: number
  private bytes = 0
  /** Number and bytes of the first entries, which are no longer needed and wait to be dropped together. */
  private spareCount = 0
  private truncatedTo = Number.POSITIVE_INFINITY
  private spareBytes = 0
  private readonly retainedBytes: number

  private constructor(journal: Journal, retainedBytes: number, found: readonly Entry[]) {
    this.retainedBytes = retainedBytes
    this.journal = journal
    this.durableTerm = journal.vote.term
    this.first = journal.baseIndex + 1
    for (const entry of found) this.add(entry)
  }

  /** @param retainedBytes - bytes of applied entries to keep in memory */
  static async open(journal: Journal, retainedBytes: number, onLogged?: OnLogged): Promise<RecentLog> {
    const found: Entry[] = []
    for await (const { term, data } of journal.read()) found.push({ term, data })
    for (const [at, entry] of found.entries()) onLogged?.(journal.baseIndex + 1 + at, entry)
    return new RecentLog(journal, retainedBytes, found)
  }

  get lastIndex(): number {
    return this.journal.lastIndex
  }

  get baseIndex(): number {
    return this.journal.baseIndex
  }

  get durableIndex(): number {
    return this.journal.durableIndex
  }

  get vote(): Vote {
    return this.journal.vote
  }

  get lost(): LogEnd | null {
    return this.journal.lost
  }

  get isCut(): boolean {
    return this.journal.isCut
  }

  healed(): void {
    this.journal.healed()
  }

  termAt(index: number): number | null {
    return this.journal.termAt(index)
  }

  append(term: number, data: Uint8Array): number {
    // The journal comes first, since it may refuse the entry.
    const index = this.journal.append(term, data)
    this.isDirty = true
    this.add({ term, data })
    return index
  }

  private add(entry: Entry): void {
    this.recent.push(entry)
    this.bytes += entry.data.length
  }

  /** Returns the lowest last index that a truncation has left since the last call; infinite without one. */
  takeTruncated(): number {
    const { truncatedTo } = this
    this.truncatedTo = Number.POSITIVE_INFINITY
    return truncatedTo
  }

  truncate(index: number): void {
    this.truncatedTo = Math.min(this.truncatedTo, index - 1)
    this.isDirty = true
    this.journal.truncate(index)
    for (const { data } of this.recent.splice(Math.max(0, index - this.first))) this.bytes -= data.length
    this.first = Math.min(this.first, index)
  }

  keepVote(vote: Vote): void {
    this.isDirty = true
    this.journal.keepVote(vote)
  }

  entries(first: number, bytes: number): readonly Entry[] | null {
    if (first < this.first) return null
    const start = first - this.first
    let end = start
    for (let sum = 0; end < this.recent.length; end++) {
      sum += this.recent[end]!.data.length
      if (sum > bytes && end > start) break
    }
    return this.recent.slice(start, end)
  }

  dataAt(index: number): Uint8Array {
    return this.recent[index - this.first]!.data
  }

  /** First index in memory. Earlier entries are only on disk. */
  get firstIndex(): number {
    return this.first
  }

  /** @param applied - entries up to this one are no longer needed locally */
  trim(applied: number): void {
    const { retainedBytes: keptBytes } = this
    // The others may commit an entry before this disk has it, and until then it cannot be read back for a lagging one.
    const last = Math.min(applied, this.durableIndex)
    while (this.bytes - this.spareBytes > keptBytes && this.first + this.spareCount <= last)
      this.spareBytes += this.recent[this.spareCount++]!.data.length
    if (this.spareCount < DROP_BATCH && this.bytes < 2 * keptBytes) return
    this.recent.splice(0, this.spareCount)
    this.first += this.spareCount
    this.bytes -= this.spareBytes
    this.spareCount = this.spareBytes = 0
  }

  /** Like {@link entries}, but reads from disk. */
  async read(first: number, bytes: number): Promise<readonly Entry[]> {
    const found: Entry[] = []
    let sum = 0
    for await (const { term, data } of this.journal.read(first, false)) {
      sum += data.length
      if (sum > bytes && found.length > 0) break
      found.push({ term, data })
    }
    return found
  }
}

export type OnLogged = (index: number, entry: Entry) => void
