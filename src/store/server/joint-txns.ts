/**
 * A store's parts in transactions over several stores, as its log records them: its yes votes, its own decisions, and
 * the decisions it has received. The folder `commit` has the code that decides.
 */

import {
  type Change,
  CommandKind,
  type Commit,
  type Decide,
  type Decided,
  type Holder,
  type Prepare,
  type SiteState,
  type TxnDone,
} from '../protocol/store-types.ts'
import { type StoreState, txnName } from '../state/state.ts'
import type { Commands } from './commands.ts'

/**
 * Delay before writing records that no client waits for, unless another write comes first: another store's decision,
 * and the note that all have received ours.
 */
const DECIDED_MS = 10
const FORGOTTEN_MS = 50

export class JointTxns {
  private readonly state: StoreState
  private readonly commands: Commands
  private readonly checkTime: (holder: Holder | null) => void

  /** @param checkTime - throws StoreRefusal if a lease has expired */
  constructor(state: StoreState, commands: Commands, checkTime: (holder: Holder | null) => void) {
    this.state = state
    this.commands = commands
    this.checkTime = checkTime
  }

  /** Parts of transactions that other stores coordinate, and have not decided as far as this one knows. */
  get prepared(): readonly Prepare[] {
    return [...this.state.prepared.values()]
  }

  /** Transactions that this store decided to commit, and not all participants may know of. */
  get committed(): readonly Commit[] {
    return [...this.state.committed.values()]
  }

  hasCommitted(id: Uint8Array): boolean {
    return this.state.committed.has(txnName(id))
  }

  /** Another store's decision. @returns null if this store has not received it */
  outcomeOf(id: Uint8Array): boolean | null {
    return this.state.decisions.outcomeOf(txnName(id))
  }

  /** Outcomes of other stores' transactions. */
  get decided(): readonly Decided[] {
    return this.state.decisions.all()
  }

  /** Votes yes. @throws StoreRefusal no */
  async prepare(prepare: Prepare): Promise<void> {
    // A repeated request gets the same answer, even if the lease has expired since.
    if (!this.state.prepared.has(txnName(prepare.id))) this.checkTime(prepare.change.holder)
    await this.commands.propose({ kind: CommandKind.PREPARE, prepare })
  }

  /** Whether a part that only reads could be done now. @throws StoreRefusal */
  check(change: Change): void {
    this.checkTime(change.holder)
    this.state.check(change)
  }

  async decide(decide: Decide): Promise<void> {
    await this.commands.proposeLater({ kind: CommandKind.DECIDE, decide }, DECIDED_MS)
  }

  /** Decides to commit, and does this store's part. @throws StoreRefusal it could not: aborted */
  async commit(commit: Commit): Promise<TxnDone> {
    if (!this.state.prepared.has(txnName(commit.id))) this.checkTime(commit.change.holder)
    const { revision, txn } = await this.commands.propose({ kind: CommandKind.COMMIT, commit })
    return { revision, result: txn! }
  }

  /** Transactions that this store decides with others. */
  get sites(): readonly SiteState[] {
    return [...this.state.sites.values()]
  }

  /** @throws StoreRefusal its part cannot be done, or it is decided */
  async keepSite(site: SiteState): Promise<void> {
    this.checkTime(site.prepare?.change.holder ?? null)
    await this.commands.propose({ kind: CommandKind.SITE, site })
  }

  siteOf(id: Uint8Array): SiteState | undefined {
    return this.state.sites.get(txnName(id))
  }

  /** The outcome of a transaction; undefined if it is no longer known, or not yet. */
  decisionOf(id: Uint8Array): Decided | undefined {
    return this.state.decisions.get(txnName(id))
  }

  async forget(id: Uint8Array): Promise<void> {
    await this.commands.proposeLater({ kind: CommandKind.FORGET, forgotten: id }, FORGOTTEN_MS)
  }
}
