/** Lets a store's old revisions and old log go. */
import type { CommandLog } from '../journal/command-log.ts'
import type { SavedPart } from '../protocol/store-types.ts'
import { savedParts } from '../state/saved.ts'
import type { StoreState } from '../state/state.ts'
import { damageOf, type Pause } from './scrubber.ts'

export interface UpkeepOptions {
  /** Revisions whose values are kept, if these have less than 256 MiB; 100,000 by default. */
  readonly historyRevisions?: number | undefined
  /** Bytes of log after which a snapshot is made; 64 MiB by default. A large store waits for as much as its last snapshot had. */
  readonly snapshotBytes?: number | undefined
  /**
   * Called if a snapshot or a compaction fails: it is tried again, and the log grows meanwhile. Also if the disk has lost what was stored, which is
   * saved anew then.
   */
  readonly onUpkeepFailed?: ((error: Error) => void) | undefined
}

/** The store that is maintained. */
interface Kept {
  readonly log: CommandLog
  readonly state: StoreState
  /** A follower cannot drop revisions by itself: the leader's log says when. */
  leads(): boolean
  /** The last entry that the state has. */
  applied(): { readonly index: number; readonly term: number }
  encode(part: SavedPart): Uint8Array
  /** Forgets what keys were before a revision. */
  compact(revision: bigint): Promise<unknown>
  /** Adds an entry that changes nothing. */
  touch(): Promise<unknown>
}

const HISTORY_REVISIONS = 100_000
/** Compaction begins at so many times that. */
const HISTORY_SPARE = 1.1
/** Most bytes of the keys' earlier values; above this, half of the revisions are dropped. */
const HISTORY_BYTES = 256 * 1024 * 1024
export const SNAPSHOT_BYTES = 64 * 1024 * 1024

export class Upkeep {
  private readonly kept: Kept
  private readonly historyRevisions: number
  private readonly snapshotBytes: number
  private readonly onFailed: (error: Error) => void
  private loggedBytes = 0
  private savedBytes = 0
  private last: Promise<unknown> = Promise.resolve()
  /** Begun by itself, and not done. */
  private readonly busy = new Set<'compact' | 'save'>()

  constructor(
    kept: Kept,
    {
      historyRevisions = HISTORY_REVISIONS,
      snapshotBytes = SNAPSHOT_BYTES,
      onUpkeepFailed = () => {},
    }: UpkeepOptions,
  ) {
    this.onFailed = onUpkeepFailed
    this.kept = kept
    this.historyRevisions = historyRevisions
    this.snapshotBytes = snapshotBytes
  }

  /** Counts bytes added to the log. */
  logged(bytes: number): void {
    this.loggedBytes += bytes
  }

  /** Called when commands were applied. */
  look(): void {
    const { revision, compacted, pastBytes, isCompacting } = this.kept.state.history
    if (!this.kept.leads()) {
      // The leader's log says what goes.
    } else if (Number(revision - compacted) > this.historyRevisions * HISTORY_SPARE)
      this.begin('compact', () => this.compact(revision - BigInt(this.historyRevisions)))
    else if (pastBytes > HISTORY_BYTES && !isCompacting)
      this.begin('compact', () => this.compact(revision - (revision - compacted) / 2n))
    if (this.loggedBytes >= Math.max(this.snapshotBytes, this.savedBytes))
      this.begin('save', () => this.save())
  }

  /** A failed task is tried again: at the next check, or when the log has grown as much again. */
  private begin(what: 'compact' | 'save', act: () => Promise<void>): void {
    if (this.busy.has(what)) return
    this.busy.add(what)
    act()
      .catch(error => this.onFailed(error))
      .finally(() => this.busy.delete(what))
  }

  async compact(revision: bigint): Promise<void> {
    await this.kept.compact(revision)
  }

  /** Makes a snapshot, so that the store starts faster and the log becomes short. Transactions go on meanwhile. */
  save(): Promise<void> {
    const { log, state } = this.kept
    return this.inTurn(async () => {
      const info = this.kept.applied()
      const members = log.membersAt(info.index)
      const parts = savedParts(state.save(), members)
      this.loggedBytes = this.savedBytes = 0
      const release = state.history.hold()
      try {
        await log.journal.saveSnapshot(info, this.encoded(parts))
      } finally {
        release()
      }
      await log.compact()
    })
  }

  /** Rereads the disk, and saves anew what has rotted there. */
  async scrub(pause: Pause): Promise<void> {
    const damage = await damageOf(this.kept.log.journal, pause)
    if (damage === null) return
    this.onFailed(damage)
    // A snapshot takes the place of an older one alone.
    if (this.kept.leads()) await this.kept.touch()
    await this.save()
  }

  private *encoded(parts: Iterable<SavedPart>): Generator<Uint8Array> {
    for (const part of parts) {
      const bytes = this.kept.encode(part)
      this.savedBytes += bytes.length
      yield bytes
    }
  }

  private async inTurn(act: () => Promise<unknown>): Promise<void> {
    const done = this.last.then(act)
    this.last = done.catch(() => {})
    await done
  }

  /** Resolves when what was begun is done. */
  async end(): Promise<void> {
    await this.last
  }
}
