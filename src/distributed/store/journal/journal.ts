/**
 * The journal of one state machine: entries, votes and snapshots in a folder. While one flush is under way, new records
 * are collected for the next, so that many callers share a sync. An entry is never reported as durable before it is.
 */

import { assert, StackError } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import type { Clock } from '../../../stack/base/time.ts'
import type { Timers } from '../../../stack/base/timers.ts'
import type { Disk, DiskLock } from '../../../stack/machine/disk.ts'
import { isTemporaryFile } from '../../base/whole-file.ts'
import { Batch, type LogState } from './batch.ts'
import type { Finding } from './cases.ts'
import { type Entry, type EntryData, readEntries } from './entries.ts'
import { fileName, fileNumbers } from './files.ts'
import { putVote, VOTE_BYTES, type Vote, writeHeader } from './header.ts'
import { ENTRY_HEAD_BYTES, type LogEnd, type LogIndex } from './log-index.ts'
import type { JournalMark } from './mark.ts'
import { Marker } from './marker.ts'
import { KIND_CLOSED, KIND_ENTRY, KIND_SNAPSHOT, KIND_TRUNCATE, KIND_VOTE, putU64 } from './record.ts'
import { type RecoveryResult, recover, recoveryError } from './recover.ts'
import { completeReset } from './reset.ts'
import { Segments } from './segments.ts'
import { readSnapshot, type SnapshotInfo, type SnapshotParts, saveSnapshot } from './snapshot.ts'

/** Options of {@link Journal.open}. */
export interface JournalOptions {
  readonly disk: Disk
  readonly folder: string
  /** Name of the journal's owner. It cannot be opened under another name. */
  readonly owner: string
  /** Source of a new journal's salt, which distinguishes its records from those of other journals. */
  readonly random: Random
  /** Whether to create a new journal if the folder has none. */
  readonly found?: boolean
  /** Size of a new segment: 16 MiB by default. A larger flush gets a larger one. */
  readonly segmentBytes?: number | undefined
  /**
   * Clock and timers for writing the mark file (`mark.ts`) when the log is idle. Without them, it is written only on a
   * clean close.
   */
  readonly clock?: Clock | undefined
  readonly timers?: Timers | undefined
}

export const SEGMENT_BYTES = 16 * 1024 * 1024
/** Largest entry, with room for a whole transaction. */
export const ENTRY_BYTES_MAX = 8 * 1024 * 1024

/**
 * A write-ahead log in a folder, which holds the entries, votes and snapshots of one state machine. Concurrent callers
 * share one disk sync (group commit). Create or recover a journal with {@link Journal.open}.
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { Journal } from 'putnext/journal'
 * import { checkNodeConfig, Node } from 'putnext/node'
 *
 * const folder = mkdtempSync('/tmp/journal-')
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
 * const options = { disk: node.disk, folder, owner: 'n1', random: node.runtime.identity, found: true }
 * const journal = await Journal.open(options)
 * journal.append(1, new TextEncoder().encode('first'))
 * await journal.flush()
 * await journal.close()
 *
 * const again = await Journal.open(options)
 * for await (const { index, term, data } of again.read()) console.log(index, term, new TextDecoder().decode(data))
 * await again.close()
 * await node.close()
 * rmSync(folder, { recursive: true })
 * ```
 * Output:
 * ```text
 * 1 1 first
 * ```
 */
export class Journal {
  private readonly recoveryFindings: Finding[]
  private readonly options: JournalOptions
  private readonly lock: DiskLock
  private readonly salt: number
  private readonly index: LogIndex
  private readonly segments: Segments
  private readonly marker: Marker
  private missing: LogEnd | null
  private wasTruncated: boolean
  private latestSnapshot: SnapshotInfo | null
  private batch: Batch
  private spare: Batch
  /** The flush in progress, and the last entry that it makes durable. */
  private flushing: Promise<void> | null = null
  private nextDurable = 0
  private durable: number
  private failure: StackError | null = null
  private isClosed = false

  private constructor(options: JournalOptions, lock: DiskLock, found: RecoveryResult) {
    const { disk, folder } = options
    this.options = options
    this.lock = lock
    this.recoveryFindings = [...found.findings]
    this.salt = found.salt ?? options.random.int32()
    this.index = found.index
    this.segments = new Segments(disk, folder, options.segmentBytes ?? SEGMENT_BYTES)
    this.marker = new Marker({ ...options, mark: () => this.mark() })
    this.missing = found.mark?.isLost === true ? found.mark : found.index.lost
    this.wasTruncated = found.mark?.isTruncated === true
    this.latestSnapshot = found.snapshot
    this.durable = this.lastIndex
    this.batch = new Batch(this.salt, found.last, this.state())
    this.spare = new Batch(this.salt, found.last, this.state())
  }

  /**
   * Opens or creates a journal.
   * @throws StackError `ERR_BUSY` if another process has it open. With the ID of a case in `cases.ts`: `ERR_NOT_FOUND`,
   * `ERR_DAMAGED`, `ERR_BAD_CONFIG` if it has another owner, `ERR_NOT_SUPPORTED` if a later version wrote it
   */
  static async open(options: JournalOptions): Promise<Journal> {
    const { disk, folder, owner } = options
    if (options.found === true) await disk.makeFolder(folder)
    const lock = await disk.lock(`${folder}/lock`)
    let journal: Journal | null = null
    try {
      await completeReset(disk, folder)
      // A previous process may have died before the current directory entries were durable.
      await disk.syncFolder(folder)
      const found = await recover(disk, folder, owner)
      if (found.salt === null && options.found !== true)
        throw recoveryError('J1', `there is no journal in ${folder}`)
      journal = new Journal(options, lock, found)
      await journal.resume(found)
      return journal
    } catch (error) {
      await (journal === null ? lock.release() : journal.abandon())
      throw error
    }
  }

  private async resume({ segments, at, torn, unsure, snapshot }: RecoveryResult): Promise<void> {
    const { disk, folder } = this.options
    for (const name of (await disk.list(folder)).filter(isTemporaryFile)) {
      await disk.remove(`${folder}/${name}`)
      this.recoveryFindings.push({ id: 'J9', text: name })
    }
    await this.segments.open(segments, at)
    if (segments.length === 0) await this.nextSegment(this.batch)
    // After a failed sync, reads may return data that is not on disk. So rewrite everything not proven durable (J3).
    if (unsure !== null) await this.segments.rewrite(unsure.bytes, unsure.at)
    // Zero the torn tail, or every later recovery would find it after the new records.
    if (torn > 0) {
      this.wasTruncated ||= this.recoveryFindings.some(({ id }) => id === 'J4')
      if (!this.wasTruncated || (await this.marker.write()))
        await this.segments.rewrite(new Uint8Array(torn), at)
    }
    if (snapshot !== null && this.restartAfter(snapshot))
      this.recoveryFindings.push({ id: 'J13', text: fileName('snapshot', snapshot.index) })
    await this.flush()
    this.marker.flushed()
    for (const name of await this.removeOld()) this.recoveryFindings.push({ id: 'J12', text: name })
  }

  /** Findings of the recovery when the journal was opened. */
  get findings(): readonly Finding[] {
    return this.recoveryFindings
  }

  /** The journal's ID: 32 random bits chosen at its creation. */
  get number(): number {
    return this.salt >>> 0
  }

  /** Index of the last entry; 0 if there is none yet. */
  get lastIndex(): number {
    return this.index.lastIndex
  }

  /** Entries up to this one survive any crash. */
  get durableIndex(): number {
    return this.durable
  }

  /** Entries up to this one are no longer in the log. */
  get baseIndex(): number {
    return this.index.baseIndex
  }

  /** The latest vote that {@link keepVote} has recorded. */
  get vote(): Vote {
    return this.index.vote
  }

  /** The description of the stored snapshot; null if there is none. */
  get snapshot(): SnapshotInfo | null {
    return this.latestSnapshot
  }

  /**
   * The last entry that the log had before its disk lost data. While it is set, this member lacks entries that others
   * may rely on. Null once the log has an entry at least as recent.
   */
  get lost(): LogEnd | null {
    const { missing } = this
    if (missing === null) return null
    const term = this.termAt(this.lastIndex) ?? 0
    if (term > missing.term || (term === missing.term && this.lastIndex >= missing.index)) this.missing = null
    return this.missing
  }

  /**
   * Whether recovery discarded the last flush, on this or an earlier open. That flush was either incomplete, or
   * corrupted after this member had reported it as durable.
   */
  get isCut(): boolean {
    return this.wasTruncated
  }

  /** Records that the log again has all entries that others may rely on. */
  healed(): void {
    if (!this.wasTruncated) return
    this.wasTruncated = false
    this.marker.flushed()
  }

  /**
   * Returns the Raft term of the entry at `index`.
   * @returns null for an entry that the log does not have
   */
  termAt(index: number): number | null {
    return this.index.termAt(index)
  }

  /** Appends an entry. It is durable when the next {@link flush} resolves. @returns its index */
  append(term: number, data: EntryData): number {
    if (data.length > ENTRY_BYTES_MAX)
      throw new StackError('ERR_MSG_TOO_LONG', `an entry has ${ENTRY_BYTES_MAX} bytes at most`)
    const index = this.lastIndex + 1
    const bodyBytes = ENTRY_HEAD_BYTES + data.length
    const { batch } = this
    const start = this.begin(bodyBytes)
    putU64(batch.bytes, start, index)
    putU64(batch.bytes, start + 8, term)
    if ('copyTo' in data) data.copyTo(batch.bytes, start + ENTRY_HEAD_BYTES)
    else batch.bytes.set(data, start + ENTRY_HEAD_BYTES)
    batch.seal(KIND_ENTRY, bodyBytes)
    this.index.add(term, batch.addLocation(start + ENTRY_HEAD_BYTES, start + bodyBytes))
    return index
  }

  /** Discards all entries from `index` on. */
  truncate(index: number): void {
    assert(index > this.baseIndex, 'an entry that a snapshot holds is never void')
    this.index.truncate(index)
    this.capDurableBelow(index)
    this.putWords(KIND_TRUNCATE, index, 0)
  }

  /** Records a Raft vote. It is durable when the next {@link flush} resolves. */
  keepVote(vote: Vote): void {
    const start = this.begin(VOTE_BYTES)
    putVote(this.batch.bytes, start, vote)
    this.batch.seal(KIND_VOTE, VOTE_BYTES)
    this.index.vote = vote
  }

  /** Restarts the log after a snapshot that is ahead of it or conflicts with it. */
  private restartAfter({ index, term }: SnapshotInfo): boolean {
    if (this.termAt(index) === term) return false
    this.index.restartAfter(index, term)
    this.capDurableBelow(index + 1)
    this.putWords(KIND_SNAPSHOT, index, term)
    return true
  }

  private capDurableBelow(index: number): void {
    this.durable = Math.min(this.durable, index - 1)
    this.nextDurable = Math.min(this.nextDurable, index - 1)
  }

  private putWords(kind: number, first: number, second: number): void {
    const start = this.begin(16)
    putU64(this.batch.bytes, start, first)
    putU64(this.batch.bytes, start + 8, second)
    this.batch.seal(kind, 16)
  }

  private begin(bodyBytes: number): number {
    if (this.failure !== null) throw this.failure
    if (this.isClosed) throw closedError(this.options.folder)
    return this.batch.begin(bodyBytes)
  }

  /** Resolves when everything appended before the call is durable. After an error, the journal must be reopened. */
  flush(): Promise<void> {
    const done = this.flushed()
    if (this.batch.count > 0) this.batch.start()
    return done
  }

  /** Like {@link flush}, but does not start one: for records that are not urgent. */
  flushed(): Promise<void> {
    const { batch } = this
    if (this.failure !== null) return Promise.reject(this.failure)
    if (batch.count === 0) return this.flushing ?? Promise.resolve()
    // Callers in the same turn share a flush.
    batch.done ??= batch.started.then(() => this.flushing).then(() => this.write(batch))
    return batch.done
  }

  private write(batch: Batch): Promise<void> {
    if (this.failure !== null) return Promise.reject(this.failure)
    assert(this.flushing === null && batch === this.batch, 'flushes are written one after the other')
    this.batch = this.spare
    this.spare = batch
    this.batch.resetAfter(batch, this.state())
    this.nextDurable = this.lastIndex
    this.flushing = this.put(batch).then(
      () => {
        this.flushing = null
        assert(this.nextDurable >= this.durable, 'a flush takes no durable entry back')
        assert(this.nextDurable <= this.lastIndex, 'only an entry of the log is durable')
        this.durable = this.nextDurable
        this.marker.flushed()
      },
      (cause: Error) => {
        this.failure = new StackError(
          cause instanceof StackError && cause.code === 'ERR_DISK_FULL' ? cause.code : 'ERR_HOST',
          `the journal in ${this.options.folder} ended: ${cause.message}`,
          {
            cause,
            hint: 'open it anew: what is durable is found then',
          },
        )
        // Callers waiting for the next flush get the failure too.
        this.batch.start()
        throw this.failure
      },
    )
    return this.flushing
  }

  private async put(batch: Batch): Promise<void> {
    if (!this.segments.hasRoom(batch.size)) await this.nextSegment(batch)
    const at = await this.segments.write(batch.bytes.subarray(0, batch.size))
    batch.setLocations(this.segments.current, at)
  }

  /** @param batch - the first batch for the new segment */
  private nextSegment({ stateBefore: before, previousCrc, sequence, count }: Batch): Promise<void> {
    const { owner } = this.options
    const segment = this.segments.current + 1
    const first = sequence - count + 1
    return this.segments.next(
      writeHeader({ ...before, salt: this.salt, owner, segment, sequence: first, previous: previousCrc }),
    )
  }

  private mark(): JournalMark | null {
    const { batch, salt, lost } = this
    if (this.failure !== null || this.flushing !== null || batch.count > 0) return null
    const { index, term, vote } = this.state()
    return {
      index: lost?.index ?? index,
      term: lost?.term ?? term,
      vote,
      isLost: lost !== null,
      isTruncated: this.wasTruncated,
      salt,
      owner: this.options.owner,
      segment: this.segments.current,
      at: this.segments.at,
      sequence: batch.sequence + 1,
      previous: batch.crc,
    }
  }

  private state(): LogState {
    return { index: this.lastIndex, term: this.termAt(this.lastIndex) ?? 0, vote: this.vote }
  }

  /**
   * Yields the durable entries from `first` on, in order.
   * @param isWhole - false if the caller may stop early and needs no read-ahead
   */
  read(first = this.baseIndex + 1, isWhole = true): AsyncGenerator<Entry> {
    const { index, segments, salt } = this
    return readEntries({ index, segments, salt, last: () => this.durable }, first, isWhole)
  }

  /** Yields the stored state of the state machine at {@link snapshot}. */
  readSnapshot(): AsyncGenerator<Uint8Array> {
    assert(this.latestSnapshot !== null, 'there is a snapshot')
    return readSnapshot(this.options.disk, this.pathOf(this.latestSnapshot.index))
  }

  /**
   * Stores a snapshot, our own or another member's. The entries that it covers can then be dropped with
   * {@link compact}. A snapshot that is not newer than the last one is ignored.
   */
  async saveSnapshot(info: SnapshotInfo, parts: SnapshotParts): Promise<void> {
    if (info.index <= (this.latestSnapshot?.index ?? 0)) return
    const { disk, folder, owner } = this.options
    const header = { ...info, owner, salt: this.salt, vote: this.vote, segment: 0, sequence: 0, previous: 0 }
    await saveSnapshot(disk, folder, header, parts)
    // The leader's snapshot may have overtaken our own meanwhile.
    if (info.index <= (this.latestSnapshot?.index ?? 0)) return
    this.latestSnapshot = info
    this.restartAfter(info)
    await this.flush()
  }

  /** Drops entries up to `index`, which a snapshot holds. Later ones stay for lagging members. */
  async compact(index = this.latestSnapshot?.index ?? 0): Promise<void> {
    assert(index <= (this.latestSnapshot?.index ?? 0), 'what goes is in a snapshot')
    this.index.dropThrough(index)
    // A snapshot above the latest is just being stored.
    await this.removeOld(this.latestSnapshot?.index ?? 0)
  }

  /** Removes old segments, and unused snapshots with an index below `limit`. @returns the names of the removed files */
  private async removeOld(limit = Number.POSITIVE_INFINITY): Promise<string[]> {
    const { disk, folder } = this.options
    const removed: string[] = []
    for (const number of fileNumbers('snapshot', await disk.list(folder)))
      if (number < limit && number !== this.latestSnapshot?.index) {
        await disk.remove(this.pathOf(number))
        removed.push(fileName('snapshot', number))
      }
    const first = this.index.locationOf(this.baseIndex + 1)?.segment ?? -1
    const segments = await this.segments.removeBefore(first === -1 ? this.segments.current : first)
    return [...removed, ...segments.map(number => fileName('log', number))]
  }

  private pathOf(snapshot: number): string {
    return `${this.options.folder}/${fileName('snapshot', snapshot)}`
  }

  /** Closes the journal cleanly, making everything appended durable. Nothing can be appended afterwards. */
  async close(): Promise<void> {
    if (this.isClosed) return
    try {
      if (this.failure === null) {
        // Write the closing record in a separate flush, so that it proves all earlier records durable.
        const last = this.flush()
        this.isClosed = true
        await last
        this.batch.begin(0)
        this.batch.seal(KIND_CLOSED, 0)
        await this.flush()
        await this.marker.write()
      }
    } finally {
      await this.abandon()
    }
  }

  /** Calls {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Releases the files as if the process had died. */
  async abandon(): Promise<void> {
    this.isClosed = true
    this.failure ??= closedError(this.options.folder)
    this.batch.start()
    await this.marker.close()
    await this.segments.close().finally(() => this.lock.release())
  }
}

const closedError = (folder: string): StackError =>
  new StackError('ERR_STREAM_CLOSED', `the journal in ${folder} is closed`)
