/**
 * A participant of two-phase commits. After a yes vote its part stays locked until the decision arrives, even across
 * restarts. It periodically asks the coordinator, or the other participants if the coordinator does not answer. The
 * answers are kept for operators who have to decide by hand.
 */
import { refuseIf } from '../protocol/refusal.ts'
import { type Decide, Outcome, type Prepare, type StorePlace } from '../protocol/store-types.ts'
import type { Store } from '../server/store.ts'
import { txnName } from '../state/state.ts'
import type { PeerAt } from './store-peer.ts'

export interface ParticipantOptions {
  readonly store: () => Store
  readonly peerAt: PeerAt
  readonly wallMs: () => number
}

/** A transaction whose outcome must be requested from the coordinator. */
interface Question {
  readonly id: Uint8Array
  readonly coordinator: StorePlace
  readonly others: readonly StorePlace[]
}

const ANSWERS = {
  [Outcome.UNDECIDED]: 'the coordinator has not decided yet',
  [Outcome.COMMITTED]: 'the coordinator committed it',
  [Outcome.ABORTED]: 'the coordinator aborted it',
  [Outcome.MOVED]: "another store answers at the coordinator's address",
  [Outcome.ELSEWHERE]: 'no member of the coordinator leads, or it is being opened',
}

export class Participant {
  private readonly options: ParticipantOptions
  /** Results of the last queries, by transaction. */
  private evidence = new Map<string, string>()
  private readonly asking = new Set<bigint>()

  constructor(options: ParticipantOptions) {
    this.options = options
  }

  /** Votes yes. @throws StoreRefusal to vote no */
  async prepare(prepare: Prepare): Promise<void> {
    await this.storeFor(prepare.participant).joint.prepare({ ...prepare, atMs: this.options.wallMs() })
  }

  /** @throws StoreRefusal if a read-only part is no longer valid */
  async check({ participant, change }: Prepare): Promise<void> {
    const store = this.storeFor(participant)
    const confirmed = store.confirm()
    if (confirmed !== null) await confirmed
    store.joint.check(change)
  }

  /** @throws StoreRefusal */
  async decide(decide: Decide): Promise<void> {
    await this.storeFor(decide.participant).joint.decide(decide)
  }

  private storeFor(cluster: bigint): Store {
    const store = this.options.store()
    refuseIf(store.cluster !== cluster, 'moved')
    return store
  }

  evidenceOf(id: Uint8Array): string {
    return this.evidence.get(txnName(id)) ?? 'the coordinator was not asked yet'
  }

  /**
   * Queries the coordinators of all undecided transactions concurrently, and applies their decisions. Called
   * periodically.
   */
  askAgain(): void {
    const { prepared, decided } = this.options.store().joint
    const byCluster = new Map<bigint, Question[]>()
    const ask = (question: Question): void => {
      const { cluster } = question.coordinator
      byCluster.set(cluster, [...(byCluster.get(cluster) ?? []), question])
    }
    // Transactions that stores decide among themselves have no coordinator.
    for (const prepare of prepared) if (prepare.coordinator.cluster !== 0n) ask(prepare)
    for (const { id, byHand } of decided)
      if (byHand !== null && !byHand.isContradicted && byHand.coordinator.cluster !== 0n)
        ask({ id, coordinator: byHand.coordinator, others: [] })
    const names = new Set([...byCluster.values()].flat().map(({ id }) => txnName(id)))
    this.evidence = new Map([...this.evidence].filter(([name]) => names.has(name)))
    for (const [cluster, questions] of byCluster) void this.askOne(cluster, questions)
  }

  /** Queries one coordinator. If a query gets no answer, the remaining ones wait for the next attempt. */
  private async askOne(cluster: bigint, questions: readonly Question[]): Promise<void> {
    if (this.asking.has(cluster)) return
    this.asking.add(cluster)
    try {
      for (const question of questions)
        if (!(await this.askCoordinator(question)) && !(await this.askOthers(question))) {
          const evidence = this.evidenceOf(question.id)
          for (const { id } of questions) this.evidence.set(txnName(id), evidence)
          return
        }
    } catch {
      // The store is being reopened; the next round retries.
    } finally {
      this.asking.delete(cluster)
    }
  }

  /** @returns whether the coordinator answered */
  private async askCoordinator({ id, coordinator }: Question): Promise<boolean> {
    const outcome = await this.outcomeAt(coordinator, id, coordinator.cluster)
    if (typeof outcome === 'string') {
      this.evidence.set(txnName(id), `the coordinator could not be asked: ${outcome}`)
      return false
    }
    this.evidence.set(txnName(id), ANSWERS[outcome])
    await this.applyOutcome(id, outcome)
    return outcome !== Outcome.MOVED && outcome !== Outcome.ELSEWHERE
  }

  /** @returns whether another participant knew the decision */
  private async askOthers({ id, coordinator, others }: Question): Promise<boolean> {
    const answers = await Promise.all(others.map(place => this.outcomeAt(place, id, coordinator.cluster)))
    const at = answers.findIndex(answer => answer === Outcome.COMMITTED || answer === Outcome.ABORTED)
    if (at === -1) return false
    const outcome = answers[at] as Outcome
    const what = outcome === Outcome.COMMITTED ? 'committed' : 'aborted'
    this.evidence.set(txnName(id), `${others[at]!.name} learned that it was ${what}`)
    await this.applyOutcome(id, outcome)
    return true
  }

  /** @returns the outcome, or a text that says why there is none */
  private async outcomeAt(place: StorePlace, id: Uint8Array, coordinator: bigint): Promise<Outcome | string> {
    try {
      return await (await this.options.peerAt(place)).outcome({ id, coordinator })
    } catch (error) {
      return (error as Error).message
    }
  }

  private async applyOutcome(id: Uint8Array, outcome: Outcome): Promise<void> {
    if (outcome !== Outcome.COMMITTED && outcome !== Outcome.ABORTED) return
    const store = this.options.store()
    const isCommitted = outcome === Outcome.COMMITTED
    await store.joint.decide({ id, participant: store.cluster, isCommitted, byHand: false })
  }
}
