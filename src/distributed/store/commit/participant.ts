/**
 * A participant of two-phase commits. After a yes vote its part stays locked until the decision arrives, even across
 * restarts. It periodically asks the coordinator, or the other participants if the coordinator does not answer. The
 * answers are kept for operators who have to decide by hand.
 */

import type { MarkTarget } from '../../../stack/base/mark.ts'
import { refuseIf } from '../protocol/refusal.ts'
import { type Decide, Outcome, type Prepare, type StorePlace } from '../protocol/store-types.ts'
import type { Store } from '../server/store.ts'
import { txnName } from '../state/state.ts'
import { txnMark } from './marks.ts'
import type { PeerAt } from './store-peer.ts'

export interface ParticipantOptions {
  readonly store: () => Store
  readonly peerAt: PeerAt
  /** The time of day, shown to users who list open transactions. */
  readonly wallMs: () => number
  readonly marks?: MarkTarget
}

/** A transaction whose outcome must be requested from the coordinator. */
interface OutcomeQuery {
  readonly id: Uint8Array
  readonly coordinator: StorePlace
  readonly others: readonly StorePlace[]
}

const OUTCOME_TEXTS = {
  [Outcome.UNDECIDED]: 'the coordinator has not decided yet',
  [Outcome.COMMITTED]: 'the coordinator committed it',
  [Outcome.ABORTED]: 'the coordinator aborted it',
  [Outcome.MOVED]: "another store answers at the coordinator's address",
  [Outcome.OTHER_MEMBER]: 'no member of the coordinator leads, or it is being opened',
}

export class Participant {
  private readonly options: ParticipantOptions
  /** Results of the last queries, by transaction. */
  private lastResults = new Map<string, string>()
  private readonly querying = new Set<bigint>()

  constructor(options: ParticipantOptions) {
    this.options = options
  }

  /** Votes yes. @throws StoreRefusal to vote no */
  async prepare(prepare: Prepare): Promise<void> {
    try {
      await this.storeFor(prepare.participant).joint.prepare({ ...prepare, atMs: this.options.wallMs() })
    } catch (error) {
      this.markVote(prepare, `votes no: ${(error as Error).message}`)
      throw error
    }
    this.markVote(prepare, 'votes yes, and locks its part')
  }

  private markVote({ id, participant }: Prepare, text: string): void {
    this.options.marks?.watcher?.mark(txnMark(id, text, `voted ${participant}`, ['asked']))
  }

  /** @throws StoreRefusal if a read-only part is no longer valid */
  async check(prepare: Prepare): Promise<void> {
    try {
      const store = this.storeFor(prepare.participant)
      const confirmed = store.confirm()
      if (confirmed !== null) await confirmed
      store.joint.check(prepare.change)
    } catch (error) {
      this.markVote(prepare, `votes no: ${(error as Error).message}`)
      throw error
    }
    this.markVote(prepare, 'votes yes: the keys that were read are unchanged')
  }

  /** @throws StoreRefusal */
  async decide(decide: Decide): Promise<void> {
    await this.finish(this.storeFor(decide.participant), decide, null)
  }

  /** @param source - the store that answered a query; null if the decision came unasked */
  private finish(store: Store, decide: Decide, source: StorePlace | null): Promise<void> {
    const { id, isCommitted, byHand } = decide
    const watcher = this.options.marks?.watcher
    if (watcher != null && store.joint.outcomeOf(id) === null) {
      const text = `${isCommitted ? 'commits' : 'aborts'} its part${byHand ? ', as an operator has decided' : ''}`
      const cause = source === null ? 'decided' : `answered ${source.cluster}`
      watcher.mark(txnMark(id, text, `finished ${store.cluster}`, byHand ? [] : [cause]))
    }
    return store.joint.decide(decide)
  }

  private storeFor(cluster: bigint): Store {
    const store = this.options.store()
    refuseIf(store.cluster !== cluster, 'moved')
    return store
  }

  lastResultOf(id: Uint8Array): string {
    return this.lastResults.get(txnName(id)) ?? 'the coordinator was not asked yet'
  }

  /**
   * Queries the coordinators of all undecided transactions concurrently, and applies their decisions. Called
   * periodically.
   */
  retry(): void {
    const { prepared, decided } = this.options.store().joint
    const byCluster = new Map<bigint, OutcomeQuery[]>()
    const ask = (query: OutcomeQuery) => byCluster.getOrInsert(query.coordinator.cluster, []).push(query)
    // Transactions that stores decide among themselves have no coordinator.
    for (const prepare of prepared) if (prepare.coordinator.cluster !== 0n) ask(prepare)
    for (const { id, byHand } of decided)
      if (byHand !== null && !byHand.isContradicted && byHand.coordinator.cluster !== 0n)
        ask({ id, coordinator: byHand.coordinator, others: [] })
    const names = new Set([...byCluster.values()].flat().map(({ id }) => txnName(id)))
    this.lastResults = new Map([...this.lastResults].filter(([name]) => names.has(name)))
    for (const [cluster, queries] of byCluster) void this.resolveAll(cluster, queries)
  }

  /** Queries one coordinator. If a query gets no answer, the remaining ones wait for the next attempt. */
  private async resolveAll(cluster: bigint, queries: readonly OutcomeQuery[]): Promise<void> {
    if (this.querying.has(cluster)) return this.markBlocked(queries[0]!)
    this.querying.add(cluster)
    try {
      for (const query of queries)
        if (!(await this.queryCoordinator(query)) && !(await this.queryParticipants(query))) {
          const evidence = this.lastResultOf(query.id)
          this.markBlocked(query)
          for (const { id } of queries) this.lastResults.set(txnName(id), evidence)
          return
        }
    } catch {
      // The store is being reopened; the next round retries.
    } finally {
      this.querying.delete(cluster)
    }
  }

  private markBlocked({ id, coordinator: { address }, others }: OutcomeQuery): void {
    const watcher = this.options.marks?.watcher
    if (watcher == null || this.options.store().joint.outcomeOf(id) !== null) return
    const reason = `${address} gives no decision${others.length > 0 ? ', and no other participant has one' : ''}`
    const cause = `voted ${this.options.store().cluster}`
    watcher.mark({
      ...txnMark(id, `is blocked with its keys locked: ${reason}`, 'blocked', [cause]),
      misses: address,
    })
  }

  /** @returns whether the coordinator answered */
  private async queryCoordinator({ id, coordinator }: OutcomeQuery): Promise<boolean> {
    const outcome = await this.queryOutcome(coordinator, id, coordinator.cluster)
    if (typeof outcome === 'string') {
      this.lastResults.set(txnName(id), `the coordinator could not be asked: ${outcome}`)
      return false
    }
    this.lastResults.set(txnName(id), OUTCOME_TEXTS[outcome])
    await this.applyOutcome(id, outcome, coordinator)
    return outcome !== Outcome.MOVED && outcome !== Outcome.OTHER_MEMBER
  }

  /** @returns whether another participant knew the decision */
  private async queryParticipants({ id, coordinator, others }: OutcomeQuery): Promise<boolean> {
    const replies = await Promise.all(
      others.map(storeAddress => this.queryOutcome(storeAddress, id, coordinator.cluster)),
    )
    const at = replies.findIndex(reply => reply === Outcome.COMMITTED || reply === Outcome.ABORTED)
    if (at === -1) return false
    const outcome = replies[at] as Outcome
    const outcomeText = outcome === Outcome.COMMITTED ? 'committed' : 'aborted'
    this.lastResults.set(txnName(id), `${others[at]!.name} learned that it was ${outcomeText}`)
    await this.applyOutcome(id, outcome, others[at]!)
    return true
  }

  /** @returns the outcome, or a text that says why there is none */
  private async queryOutcome(
    storeAddress: StorePlace,
    id: Uint8Array,
    coordinator: bigint,
  ): Promise<Outcome | string> {
    try {
      return await (await this.options.peerAt(storeAddress)).outcome({ id, coordinator })
    } catch (error) {
      return (error as Error).message
    }
  }

  private async applyOutcome(id: Uint8Array, outcome: Outcome, source: StorePlace): Promise<void> {
    if (outcome !== Outcome.COMMITTED && outcome !== Outcome.ABORTED) return
    const store = this.options.store()
    const isCommitted = outcome === Outcome.COMMITTED
    await this.finish(store, { id, participant: store.cluster, isCommitted, byHand: false }, source)
  }
}
