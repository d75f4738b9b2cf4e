/** Makes snapshots of a state as its log grows, and when its files are found corrupt. */
import type { CommandLog } from '../journal/command-log.ts'
import { findDamage, type Pause } from './scrubber.ts'
import { staggerFactor } from './staggered.ts'

export const SNAPSHOT_BYTES = 64 * 1024 * 1024
/** A replay may cost as much as restoring the last snapshot, or one of this size. */
const REPLAY_COST_MIN = 1024 * 1024

export interface SnapshotterOptions {
  /**
   * Log size after which a snapshot is made, in bytes. Default: 64 MiB, or the size of the last snapshot if that is
   * larger. The members of a group make theirs up to 30 % earlier.
   */
  readonly snapshotBytes?: number | undefined
  /**
   * Called if a snapshot or compaction fails. The operation is retried, and the log grows meanwhile. Also called if
   * stored data is found corrupt; the state is then saved again.
   */
  readonly onUpkeepFailed?: ((error: Error) => void) | undefined
}

export interface CapturedState {
  readonly parts: Iterable<Uint8Array>
  readonly release?: () => void
}

export interface SnapshotSource {
  readonly log: CommandLog
  /** Size of the snapshot that the state was read from, in bytes. */
  readonly savedBytes: number
  /** Index of the last applied entry. */
  applied(): number
  /** Resolves when a command that is applied in part has ended. @returns null if there is none */
  paused?(): Promise<void> | null
  /**
   * The state as it is now. Its parts are read while further commands are applied, and `release` is called then.
   * @param members - as `CommandLog.membersAt`
   * @returns null if the state must not be saved
   */
  take(members: Uint8Array | null): CapturedState | null | Promise<CapturedState | null>
  /** As `PlainState.replayCost`. */
  replayCost?(): number
  /** Adds an entry that changes nothing. @returns null if this member does not lead */
  touch(): Promise<unknown> | null
}

export class Snapshotter {
  private readonly source: SnapshotSource
  private readonly snapshotBytes: number
  private readonly onFailed: (error: Error) => void
  private loggedBytes = 0
  /** The replay's cost when the last snapshot was begun. */
  private savedCost = 0
  private savedBytes: number
  private last: Promise<unknown> = Promise.resolve()
  private isSaving = false

  constructor(
    saved: SnapshotSource,
    { snapshotBytes = SNAPSHOT_BYTES, onUpkeepFailed = () => {} }: SnapshotterOptions,
  ) {
    this.source = saved
    this.savedBytes = saved.savedBytes
    this.snapshotBytes = snapshotBytes
    this.onFailed = onUpkeepFailed
  }

  /** Counts bytes added to the log. */
  countLogged(bytes: number): void {
    this.loggedBytes += bytes
  }

  /** Called when commands were applied. A failed snapshot is retried once the log has grown by the same amount again. */
  snapshotIfDue(): void {
    const share = staggerFactor(this.source.log.position)
    const isLong = this.loggedBytes >= Math.max(this.snapshotBytes, this.savedBytes) * share
    const isDear = this.replayCost - this.savedCost >= Math.max(REPLAY_COST_MIN, this.savedBytes) * share
    if (this.isSaving || !(isLong || isDear)) return
    this.isSaving = true
    this.save()
      .catch(error => this.onFailed(error))
      .finally(() => {
        this.isSaving = false
      })
  }

  private get replayCost(): number {
    return this.source.replayCost?.() ?? 0
  }

  /**
   * Makes a snapshot, which speeds up the next start and shortens the log. Commands continue meanwhile.
   * @param isNeeded - asked once the earlier snapshots are done
   */
  save(isNeeded = (): boolean => true): Promise<void> {
    const { log } = this.source
    return this.serialize(async () => {
      const paused = this.source.paused?.()
      if (paused) await paused
      if (!isNeeded()) return
      const index = this.source.applied()
      const info = { index, term: log.journal.termAt(index)! }
      // Before `take`, which may throw.
      this.loggedBytes = 0
      this.savedCost = this.replayCost
      const taking = this.source.take(log.membersAt(index))
      const taken = taking instanceof Promise ? await taking : taking
      if (taken === null) return
      this.savedBytes = 0
      try {
        await log.journal.saveSnapshot(info, this.counted(taken.parts))
      } finally {
        taken.release?.()
      }
      await log.compact()
    })
  }

  /** Replaces the entries up to `index` with a snapshot, also for lagging members. */
  async supersede(index: number): Promise<void> {
    const { journal } = this.source.log
    const isCovered = (): boolean => index <= (journal.snapshot?.index ?? 0)
    if (!isCovered()) await this.save()
    await this.serialize(async () => isCovered() && journal.compact(index))
  }

  /** Rereads the files, and saves the state again if they are corrupt. */
  async scrub(pause: Pause): Promise<void> {
    const damage = await findDamage(this.source.log.journal, pause)
    if (damage === null) return
    this.onFailed(damage)
    // Append an entry first, since the new snapshot must have a higher index than the corrupt one.
    await this.source.touch()
    await this.save()
  }

  private *counted(parts: Iterable<Uint8Array>): Generator<Uint8Array> {
    for (const bytes of parts) {
      this.savedBytes += bytes.length
      yield bytes
    }
  }

  private async serialize(action: () => Promise<unknown>): Promise<void> {
    const done = this.last.then(action)
    this.last = done.catch(() => {})
    await done
  }

  /** Resolves when all started operations are done. */
  async end(): Promise<void> {
    await this.last
  }
}
