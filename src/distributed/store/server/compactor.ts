/** Discards a store's old revisions. */
import type { SnapshotterOptions } from '../replication/snapshots.ts'
import type { StoreState } from '../state/state.ts'

export interface CompactorOptions extends Pick<SnapshotterOptions, 'onUpkeepFailed'> {
  /** Number of revisions to keep, as long as their values total under 256 MiB. Default: 100,000. */
  readonly historyRevisions?: number | undefined
}

/** The store that is maintained. */
interface MaintainedStore {
  readonly state: StoreState
  /** Whether this member leads. A follower compacts only when a command in the log says so. */
  isLeader(): boolean
  /** Discards the history before a revision. */
  compact(revision: bigint): Promise<unknown>
}

const HISTORY_REVISIONS = 100_000
/** Compaction starts when the history exceeds its limit by this factor. */
const HISTORY_SLACK = 1.1
/** Most bytes of the keys' earlier values; above this, half of the revisions are dropped. */
const HISTORY_BYTES = 256 * 1024 * 1024

export class Compactor {
  private readonly target: MaintainedStore
  private readonly historyRevisions: number
  private readonly onFailed: (error: Error) => void
  /** Whether an automatic compaction is in progress. */
  private isBusy = false

  constructor(
    target: MaintainedStore,
    { historyRevisions = HISTORY_REVISIONS, onUpkeepFailed = () => {} }: CompactorOptions,
  ) {
    this.onFailed = onUpkeepFailed
    this.target = target
    this.historyRevisions = historyRevisions
  }

  /** Called when commands were applied. */
  runIfDue(): void {
    if (this.isBusy || !this.target.isLeader()) return
    const { revision, compacted, pastBytes, isCompacting } = this.target.state.history
    if (Number(revision - compacted) > this.historyRevisions * HISTORY_SLACK)
      this.begin(revision - BigInt(this.historyRevisions))
    else if (pastBytes > HISTORY_BYTES && !isCompacting) this.begin(revision - (revision - compacted) / 2n)
  }

  /** A failed compaction is retried at the next check. */
  private begin(revision: bigint): void {
    this.isBusy = true
    this.compact(revision)
      .catch(error => this.onFailed(error))
      .finally(() => {
        this.isBusy = false
      })
  }

  async compact(revision: bigint): Promise<void> {
    await this.target.compact(revision)
  }
}
