/**
 * A store's parts in transactions over several stores, as its log records them: its yes votes, its own decisions, and
 * the decisions it has received. The folder `commit` has the code that decides.
 */

import {
  type Change,
  CommandKind,
  type Commit,
  type Decide,
  type DecisionRecord,
  type Holder,
  type Prepare,
  type SiteState,
  type StorePlace,
  TXN_ID_BYTES,
  type TxnDone,
} from '../protocol/store-types.ts'
import { type StoreState, txnName } from '../state/state.ts'
import type { Commands } from './commands.ts'

/**
 * Maximum delay before flushing records that no client waits for, in ms: another store's decision, and the record that
 * all participants have received ours.
 */
const DECIDE_FLUSH_MS = 10
const FORGET_FLUSH_MS = 50

/**
 * The addresses of another store are logged as the participants of a commit that changes nothing. Its id is this tag,
 * which ends in the format's version, and then that store's id.
 */
const ADDRESSES_TAG = Buffer.from('address1')
const NO_CHANGE: Change = { txn: { compares: [], success: [], failure: [] }, holder: null, request: null }

function addressesId(cluster: bigint): Uint8Array {
  const id = new Uint8Array(TXN_ID_BYTES)
  id.set(ADDRESSES_TAG)
  new DataView(id.buffer).setBigInt64(ADDRESSES_TAG.length, cluster)
  return id
}

const isAddressesId = (id: Uint8Array): boolean => ADDRESSES_TAG.every((byte, at) => id[at] === byte)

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

  /** Prepared parts of transactions that other stores coordinate, whose decision this store does not know yet. */
  get prepared(): readonly Prepare[] {
    return [...this.state.prepared.values()]
  }

  /** Transactions that this store decided to commit, and that some participants may not know of yet. */
  get committed(): readonly Commit[] {
    return [...this.state.committed.values()].filter(({ id }) => !isAddressesId(id))
  }

  hasCommitted(id: Uint8Array): boolean {
    return this.state.committed.has(txnName(id))
  }

  /** Another store's decision. @returns null if this store has not received it */
  outcomeOf(id: Uint8Array): boolean | null {
    return this.state.decisions.outcomeOf(txnName(id))
  }

  /** Outcomes of other stores' transactions. */
  get decided(): readonly DecisionRecord[] {
    return this.state.decisions.all()
  }

  /** Votes yes. @throws StoreRefusal to vote no */
  async prepare(prepare: Prepare): Promise<void> {
    // Skip the check for a repeated request: it must get the same answer, even if the lease has expired meanwhile.
    if (!this.state.prepared.has(txnName(prepare.id))) this.checkTime(prepare.change.holder)
    await this.commands.propose({ kind: CommandKind.PREPARE, prepare })
  }

  /** Checks that a read-only part is still valid. @throws StoreRefusal */
  check(change: Change): void {
    this.checkTime(change.holder)
    this.state.check(change)
  }

  async decide(decide: Decide): Promise<void> {
    await this.commands.proposeLater({ kind: CommandKind.DECIDE, decide }, DECIDE_FLUSH_MS)
  }

  /**
   * Decides to commit, and applies this store's part.
   * @throws StoreRefusal if that fails; the transaction is then aborted
   */
  async commit(commit: Commit): Promise<TxnDone> {
    if (!this.state.prepared.has(txnName(commit.id))) this.checkTime(commit.change.holder)
    const { revision, txn } = await this.commands.propose({ kind: CommandKind.COMMIT, commit })
    return { revision, result: txn! }
  }

  /** This store's state in transactions that have no coordinator, which the stores decide among themselves. */
  get sites(): readonly SiteState[] {
    return [...this.state.sites.values()]
  }

  /** @throws StoreRefusal if this store's part cannot be done, or the transaction is already decided */
  async saveSite(site: SiteState): Promise<void> {
    this.checkTime(site.prepare?.change.holder ?? null)
    await this.commands.propose({ kind: CommandKind.SITE, site })
  }

  siteOf(id: Uint8Array): SiteState | undefined {
    return this.state.sites.get(txnName(id))
  }

  /** The outcome of a transaction; undefined if it is no longer known, or not yet. */
  decisionOf(id: Uint8Array): DecisionRecord | undefined {
    return this.state.decisions.get(txnName(id))
  }

  /** Whether a new transaction cannot have this id. */
  isTaken(id: Uint8Array): boolean {
    const { decisions, sites } = this.state
    return isAddressesId(id) || this.hasCommitted(id) || decisions.has(txnName(id)) || sites.has(txnName(id))
  }

  get latestDecided(): Uint8Array {
    return this.state.decisions.latest
  }

  /** Whether this store still has every decision that it recorded after that of this transaction. */
  hasDecisionsAfter(id: Uint8Array): boolean {
    return this.state.decisions.hasAllAfter(txnName(id))
  }

  /** Whether that store takes part in a transaction that is unfinished here. */
  involves(cluster: bigint): boolean {
    return [
      ...this.prepared.flatMap(({ coordinator, others }) => [coordinator, ...others]),
      ...this.committed.flatMap(({ participants }) => participants),
      ...this.sites.flatMap(({ sites }) => sites),
      ...this.decided.flatMap(({ byHand }) => byHand?.coordinator ?? []),
    ].some(storeAddress => storeAddress.cluster === cluster && cluster !== 0n)
  }

  /** The stores whose addresses are logged, the oldest first. */
  get knownStores(): bigint[] {
    const records = [...this.state.committed.values()].filter(({ id }) => isAddressesId(id))
    return records.map(({ participants }) => participants[0]!.cluster)
  }

  addressesOf(cluster: bigint): readonly StorePlace[] {
    return this.state.committed.get(txnName(addressesId(cluster)))?.participants ?? []
  }

  async saveAddresses(cluster: bigint, stores: readonly StorePlace[]): Promise<void> {
    await this.commit({ id: addressesId(cluster), change: NO_CHANGE, participants: stores, atMs: 0 })
  }

  forgetAddresses(cluster: bigint): Promise<void> {
    return this.forget(addressesId(cluster))
  }

  /** Replaces the record of this store's own commit by a decision, for a client that may still ask. */
  async keepOnlyDecision(id: Uint8Array): Promise<void> {
    const decide = { id, participant: this.state.cluster, isCommitted: true, byHand: false }
    const decided = this.commands.proposeLater({ kind: CommandKind.DECIDE, decide }, FORGET_FLUSH_MS)
    await Promise.all([decided, this.forget(id)])
  }

  async forget(id: Uint8Array): Promise<void> {
    await this.commands.proposeLater({ kind: CommandKind.FORGET, forgotten: id }, FORGET_FLUSH_MS)
  }
}
