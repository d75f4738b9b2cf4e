/**
 * The coordinator of two-phase commits with presumed abort. Each participant makes its yes vote durable before sending
 * it. The coordinator makes a commit durable, together with its own part, before announcing it. It writes nothing for
 * an abort: a query for an unknown transaction is answered with "aborted". Read-only parts are checked once all other
 * parts are locked, and need no decision.
 *
 * If a client generated the id, it may ask for the outcome after the commit is forgotten. The coordinator then lists
 * itself as a participant, so that a leader of any version records the decision first.
 */

import type { TimeSource } from '../../../stack/base/delay.ts'
import type { MarkTarget } from '../../../stack/base/mark.ts'
import type { Random } from '../../../stack/base/prng.ts'
import { Timer } from '../../../stack/base/timers.ts'
import { PeerTooOldError } from '../../../stack/base/too-old.ts'
import { asAborted, refuseIf, StoreRefusal } from '../protocol/refusal.ts'
import {
  type Change,
  type Commit,
  type ConclusionRequest,
  Outcome,
  type OutcomeRequest,
  type Part,
  type Prepare,
  type StorePlace,
  type Together,
  TXN_ID_BYTES,
  type TxnDone,
  type TxnReply,
} from '../protocol/store-types.ts'
import { txnLabel } from '../server/marks.ts'
import type { Store } from '../server/store.ts'
import { isReadOnly } from '../state/execute.ts'
import { txnName } from '../state/state.ts'
import { formatAddresses, txnMark } from './marks.ts'
import type { ParticipantOptions } from './participant.ts'
import type { StorePeer } from './store-peer.ts'

export interface CoordinatorOptions extends ParticipantOptions, TimeSource {
  readonly random: Random
}

export class Coordinator {
  private readonly options: CoordinatorOptions
  /** Undecided transactions. Those from before a restart are aborted. */
  private readonly open = new Set<string>()
  /** For each committed transaction, the participants that have not received the decision. */
  private readonly unconfirmed = new Map<string, readonly StorePlace[]>()
  private readonly sending = new Set<string>()
  /** Commits to announce in the next turn, so that the waiting client gets its answer first. */
  private unsent: Commit[] = []
  private readonly announceTimer = new Timer(() => {
    const commits = this.unsent
    this.unsent = []
    for (const commit of commits) void this.sendToAll(commit)
  })

  constructor(options: CoordinatorOptions) {
    this.options = options
  }

  /** Commits all parts or none. @param clientsId - the transaction's id, if the client has generated it */
  async together({ coordinator, own, parts }: Together, clientsId?: Uint8Array): Promise<TxnReply> {
    const { random } = this.options
    const clusters = new Set([coordinator, ...parts.map(({ store }) => store)].map(({ cluster }) => cluster))
    if (clusters.size <= parts.length) return { isDone: false, refusal: 'store-twice' }
    const id = clientsId ?? Uint8Array.from({ length: TXN_ID_BYTES }, () => random.below(256))
    const writers = parts.filter(({ change }) => !isReadOnly(change.txn))
    const readers = parts.filter(({ change }) => isReadOnly(change.txn))
    const name = txnName(id)
    if (this.open.has(name)) return { isDone: false, refusal: 'decided' }
    this.open.add(name)
    this.watcher?.mark(
      txnMark(
        id,
        `coordinates "${txnLabel(own.txn).text}", and asks ${formatAddresses(parts.map(({ store }) => store))} to prepare`,
        'asked',
      ),
    )
    const votes: string[] = []
    const isQueryable = clientsId !== undefined
    const plan = {
      id,
      coordinator,
      own,
      writers,
      readers,
      votes,
      isQueryable,
      stage: 'new' as Plan['stage'],
    }
    try {
      return { isDone: true, done: await this.decide(plan) }
    } catch (cause) {
      if (!(cause instanceof StoreRefusal)) throw cause
      // After a disk error or a leader change a proposed commit may be durable anyway, so announce no abort.
      // Participants ask for the outcome once the store is back.
      const error = plan.stage === 'proposed' ? cause : asAborted(cause)
      if (!error.mayHaveRun && plan.stage !== 'new') {
        this.watcher?.mark(txnMark(id, `decides to abort: ${error.reason}`, 'decided', votes))
        for (const { store } of writers) void this.sendOutcome(store, id, false)
      }
      return { isDone: false, refusal: error.reason }
    } finally {
      this.open.delete(name)
    }
  }

  /** @throws StoreRefusal if the transaction is aborted */
  private async decide(plan: Plan): Promise<TxnDone> {
    const { id, coordinator, own, writers, readers, votes } = plan
    const store = this.options.store()
    // Participants would ask that other store, which would report the transaction as aborted.
    refuseIf(coordinator.cluster !== store.cluster, 'moved')
    refuseIf(store.joint.isTaken(id), 'decided')
    plan.stage = 'voting'
    const { leadership } = store
    const atMs = this.options.wallMs()
    const stores = writers.map(part => part.store)
    const question = (participant: bigint, change: Change): Prepare => {
      const otherStores = stores.filter(({ cluster }) => cluster !== participant)
      return { id, participant, coordinator, others: otherStores, change, atMs }
    }
    await this.collectVotes(plan, writers, (peer, part) =>
      peer.prepare(question(part.store.cluster, part.change)),
    )
    // Lock the local writes too, before other stores validate their reads. Otherwise two transactions could each read
    // what the other changes.
    const isLocked = readers.length > 0 && !isReadOnly(own.txn)
    if (isLocked) await store.joint.prepare(question(store.cluster, own))
    try {
      await this.collectVotes(plan, readers, (peer, part) =>
        peer.check(question(part.store.cluster, part.change)),
      )
    } catch (error) {
      if (isLocked)
        await store.joint.decide({ id, participant: store.cluster, isCommitted: false, byHand: false })
      throw error
    }
    const isRecorded = plan.isQueryable && (writers.length > 0 || !isReadOnly(own.txn))
    const commit = { id, change: own, participants: isRecorded ? [...stores, coordinator] : stores, atMs }
    // Refuse if another member has led meanwhile: not knowing this transaction, it may have reported it as aborted.
    refuseIf(store.leadership !== leadership, 'not-leader')
    plan.stage = 'proposed'
    const done = await store.joint.commit(commit)
    this.watcher?.mark(txnMark(id, 'decides to commit, and has that on its disk', 'decided', votes))
    if (commit.participants.length > 0) {
      const { clock, timers } = this.options
      this.unsent.push(commit)
      if (!this.announceTimer.armed) timers.arm(this.announceTimer, clock.now())
    }
    return done
  }

  /** @throws StoreRefusal for the first no vote */
  private async collectVotes(
    plan: Plan,
    parts: readonly Part[],
    request: (peer: StorePeer, part: Part) => string | Promise<string>,
  ): Promise<void> {
    const replies = await Promise.all(
      parts.map(async part => {
        let reply: string | null = null
        try {
          reply = await request(await this.options.peerAt(part.store), part)
        } catch (error) {
          // No answer counts as a no.
          if (error instanceof StoreRefusal && (error.mayHaveRun || error.reason === 'no-link'))
            reply = error.told
          if (error instanceof PeerTooOldError) reply = 'store-upgrade'
        }
        this.markVote(plan, part.store, reply)
        return reply ?? 'unreachable'
      }),
    )
    const refusal = replies.find(reply => reply !== '')
    if (refusal === undefined) return
    throw new StoreRefusal(refusal)
  }

  private get watcher(): MarkTarget['watcher'] | undefined {
    return this.options.marks?.watcher
  }

  /** @param reply - empty for yes; null if none came */
  private markVote({ id, votes }: Plan, { address, cluster }: StorePlace, reply: string | null): void {
    const { watcher } = this
    if (watcher == null) return
    const step = `counted ${cluster}`
    if (reply === null)
      watcher.mark({ ...txnMark(id, `gets no vote from ${address}`, step, ['asked']), misses: address })
    else
      watcher.mark(
        txnMark(id, `has the ${reply === '' ? 'yes' : 'no'} of ${address}`, step, [`voted ${cluster}`]),
      )
    // The vote that spoils a transaction comes first among the causes.
    if (reply === '') votes.push(step)
    else votes.unshift(step)
  }

  /** Resends all commits that some participant has not received. Called periodically. */
  resendOutcomes(): void {
    for (const commit of this.options.store().joint.committed) void this.sendToAll(commit)
  }

  /** Sends a commit to its participants. Once all have received it, none will ask for it, so it is forgotten. */
  private async sendToAll(commit: Commit): Promise<void> {
    const { id, participants } = commit
    const name = txnName(id)
    if (this.sending.has(name)) return
    this.sending.add(name)
    try {
      const left = this.unconfirmedBy(commit)
      const outcome = await Promise.all(left.map(storeAddress => this.sendOutcome(storeAddress, id, true)))
      const still = left.filter((_, at) => !outcome[at])
      this.unconfirmed.set(name, still)
      if (still.length > 0) return
      const { joint, cluster } = this.options.store()
      const isQueryable = participants.some(storeAddress => storeAddress.cluster === cluster)
      await (isQueryable ? joint.keepOnlyDecision(id) : joint.forget(id))
      this.unconfirmed.delete(name)
    } catch {
      // The store is being reopened: the commit is announced again later.
    } finally {
      this.sending.delete(name)
    }
  }

  private async sendOutcome(
    storeAddress: StorePlace,
    id: Uint8Array,
    isCommitted: boolean,
  ): Promise<boolean> {
    try {
      const peer = await this.options.peerAt(storeAddress)
      const decide = { id, participant: storeAddress.cluster, isCommitted, byHand: false }
      return (await peer.decide(decide)) === ''
    } catch {
      return false
    }
  }

  /** The participants that have not received a commit. */
  unconfirmedBy({ id, participants }: Commit): readonly StorePlace[] {
    const { cluster } = this.options.store()
    return (
      this.unconfirmed.get(txnName(id)) ??
      participants.filter(storeAddress => storeAddress.cluster !== cluster)
    )
  }

  /**
   * The outcome for a client that got no reply. A transaction that is unknown here is recorded as aborted, since its
   * request may still arrive.
   * @returns `MOVED` if this store cannot know
   */
  async conclude({ id, cluster, since }: ConclusionRequest): Promise<Outcome> {
    const { joint, cluster: own } = this.options.store()
    const name = txnName(id)
    if (cluster !== own) return Outcome.MOVED
    if (this.open.has(name)) return Outcome.UNDECIDED
    if (joint.hasCommitted(id)) return Outcome.COMMITTED
    if (!joint.isTaken(id) && joint.hasDecisionsAfter(since)) {
      this.open.add(name)
      await joint
        .decide({ id, participant: own, isCommitted: false, byHand: false })
        .finally(() => this.open.delete(name))
    }
    const isCommitted = joint.outcomeOf(id)
    if (isCommitted !== null) return isCommitted ? Outcome.COMMITTED : Outcome.ABORTED
    return joint.isTaken(id) ? Outcome.UNDECIDED : Outcome.MOVED
  }

  /** The outcome of a transaction that this store coordinates, or whose decision it has received. */
  outcome(request: OutcomeRequest): Outcome {
    const store = this.options.store()
    const outcome = this.outcomeIn(store, request)
    if (outcome === Outcome.COMMITTED || outcome === Outcome.ABORTED) {
      const isPresumed = outcome === Outcome.ABORTED && request.coordinator === store.cluster
      const text = outcome === Outcome.COMMITTED ? 'answers "committed"' : 'answers "aborted"'
      this.watcher?.mark(
        txnMark(
          request.id,
          isPresumed ? `${text}: it has no record of a commit` : text,
          `answered ${store.cluster}`,
        ),
      )
    }
    return outcome
  }

  private outcomeIn(store: Store, { id, coordinator }: OutcomeRequest): Outcome {
    if (coordinator !== store.cluster) {
      const outcome = store.joint.outcomeOf(id)
      return outcome === null ? Outcome.MOVED : outcome ? Outcome.COMMITTED : Outcome.ABORTED
    }
    if (this.open.has(txnName(id))) return Outcome.UNDECIDED
    return store.joint.hasCommitted(id) ? Outcome.COMMITTED : Outcome.ABORTED
  }
}

interface Plan {
  readonly id: Uint8Array
  readonly coordinator: StorePlace
  readonly own: Change
  readonly writers: readonly Part[]
  readonly readers: readonly Part[]
  /** Names of the marks of the votes so far. */
  readonly votes: string[]
  /** Whether the client may ask for the outcome. */
  readonly isQueryable: boolean
  stage: 'new' | 'voting' | 'proposed'
}
