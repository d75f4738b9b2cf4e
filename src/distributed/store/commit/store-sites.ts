/**
 * Transactions that stores decide among themselves: a store runs one site per transaction. A site's state is written to
 * the store's log before its messages are sent, together with the locks of a yes vote and the changes of a commit. So
 * the protocol resumes when the store is reopened.
 */

import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { asAborted, type RefusalReason, StoreRefusal } from '../protocol/refusal.ts'
import {
  type Among,
  type Change,
  CommitProtocol,
  type Prepare,
  type SiteBody,
  type SiteMessage,
  type SiteState,
  type StorePlace,
  TXN_ID_BYTES,
} from '../protocol/store-types.ts'
import type { Store } from '../server/store.ts'
import { txnName } from '../state/state.ts'
import type { CoordinatorOptions } from './coordinator.ts'
import { receivedMark, receivedStep, stepMarks, timeoutMark, timeoutStep } from './marks.ts'
import {
  decisionIn,
  E3PC,
  isRestarted,
  type Outgoing,
  type SiteMachine,
  type SiteProtocol,
} from './site-machine.ts'
import { type SiteSet, setOf } from './sites.ts'

export interface StoreSitesOptions extends CoordinatorOptions {
  /** Textbook three-phase commit, from `src/distributed/lecture`. Without it, a store refuses that protocol. */
  readonly threePhase?: SiteProtocol | undefined
}

/** Least time without messages after which a site proceeds on its own, in ms. */
const IDLE_TIMEOUT_MS = 1_000
/** Least time that a site has for an answer before it counts as unreachable, in ms. */
const PROBE_MS = 500
/** Both times are at least this many times the longest that another site took to answer. */
const SLOWEST_FACTOR = 3
/** How long a client's call waits for a decision, in ms. Shorter than the client's call timeout. */
const DECISION_MS = 8_000

type SiteInfo = Pick<SiteState, 'id' | 'protocol' | 'sites' | 'self' | 'atMs'>

const UNDECIDED = 'undecided' satisfies RefusalReason

interface LiveSite {
  readonly info: SiteInfo
  machine: SiteMachine
  /** The change for each site. Only the site that began the transaction has them. */
  readonly changes: readonly Change[]
  /** Serializes this site's steps. */
  last: Promise<void>
  receivedAt: Instant
  /** The store, and its `leadership`, when this site was loaded. Another leader may have moved the site on since. */
  readonly loadedAt: readonly [store: Store, leadership: number]
  /** Longest time that another site took to answer, in ms. */
  slowestMs: number
  /** Time before which an answer to this site's last message may still be on its way. */
  replyDeadline: Instant
  /** Number of votes and requests for votes that are being sent, which may take a new connection. */
  voting: number
  /** Sites that have restarted in three-phase commit. They count as dead, although their stores answer. */
  restarted: SiteSet
  /** Sites that do not know the decision. */
  readonly uninformed: Set<number>
  isAnnouncing: boolean
  /** Why this site's own part cannot be done. */
  refusal: string
  readonly onDecided: (() => void)[]
}

const isDecided = ({ phase }: SiteMachine['kept']): boolean => phase === 'committed' || phase === 'aborted'
const isFinished = ({ machine }: LiveSite): boolean => isDecided(machine.kept)

export class StoreSites {
  private readonly options: StoreSitesOptions
  private readonly live = new Map<string, LiveSite>()

  constructor(options: StoreSitesOptions) {
    this.options = options
  }

  /**
   * Begins a transaction; the first part is this store's.
   * @param clientsId - the transaction's id, if the client has generated it
   * @returns why it is not committed; empty if it is
   */
  async among(among: Among, clientsId?: Uint8Array): Promise<string> {
    try {
      return await this.begin(among, clientsId)
    } catch (error) {
      // No other site was asked for its vote, so none can commit.
      if (error instanceof StoreRefusal) return asAborted(error).told
      throw error
    }
  }

  private async begin({ protocol, parts }: Among, clientsId?: Uint8Array): Promise<string> {
    const { random, wallMs } = this.options
    const sites = parts.map(({ store }) => store)
    if (new Set(sites.map(({ cluster }) => cluster)).size < sites.length) return 'store-twice'
    if (sites.length < 2)
      throw new StackError('ERR_BAD_ARGUMENT', 'at least two stores decide together', {
        hint: 'one store alone has txn()',
      })
    const id = clientsId ?? Uint8Array.from({ length: TXN_ID_BYTES }, () => random.below(256))
    const machine = this.protocol(protocol).start(0, parts.length, true)
    if (sites[0]!.cluster !== this.options.store().cluster) return 'moved'
    const connectedMs = await this.connect(sites.slice(1))
    const { joint } = this.options.store()
    if (joint.isTaken(id) || this.live.has(txnName(id))) return 'decided'
    const info = { id, protocol, sites, self: 0, atMs: wallMs() }
    const live = this.add(
      info,
      machine,
      parts.map(({ change }) => change),
    )
    live.slowestMs = connectedMs
    const decided = new Promise<void>(resolve => live.onDecided.push(resolve))
    await this.step(live, machine => machine.begin(), null, parts[0]!.change)
    await Promise.race([decided, this.pause(DECISION_MS)])
    if (!isFinished(live)) return UNDECIDED
    return live.machine.kept.phase === 'committed' ? '' : live.refusal
  }

  /**
   * Connects before any site votes, since a near site would give up while a distant one is being called.
   * @returns how long that took, in ms
   * @throws StoreRefusal if a store cannot be reached
   */
  private async connect(stores: readonly StorePlace[]): Promise<number> {
    const { clock, peerAt } = this.options
    const startedAt = clock.now()
    await Promise.all(stores.map(storeAddress => peerAt(storeAddress))).catch(error => {
      throw error instanceof StoreRefusal && error.reason === 'no-link' ? error : new StoreRefusal('aborted')
    })
    return Math.round((clock.now() - startedAt) / 1_000)
  }

  private protocol(which: CommitProtocol): SiteProtocol {
    const protocol = which === CommitProtocol.E3PC ? E3PC : this.options.threePhase
    if (protocol !== undefined) return protocol
    throw new StackError('ERR_BAD_ARGUMENT', 'this store does not run three-phase commit', {
      hint: 'use e3pc',
    })
  }

  private add(info: SiteInfo, machine: SiteMachine, changes: readonly Change[] = []): LiveSite {
    const otherSites = info.sites.map((_, at) => at).filter(at => at !== info.self)
    const store = this.options.store()
    const now = this.options.clock.now()
    const live: LiveSite = {
      info,
      machine,
      changes,
      last: Promise.resolve(),
      receivedAt: now,
      loadedAt: [store, store.leadership],
      slowestMs: 0,
      replyDeadline: now,
      voting: 0,
      restarted: 0,
      uninformed: new Set(otherSites),
      isAnnouncing: false,
      refusal: 'aborted',
      onDecided: [],
    }
    this.live.set(txnName(info.id), live)
    return live
  }

  /** @throws StoreRefusal `moved` if the message is for a different store */
  async receive({ from, to, change, body, ...rest }: SiteMessage): Promise<void> {
    const { id, protocol, sites } = rest
    const store = this.options.store()
    if (sites[to]?.cluster !== store.cluster || sites[from] === undefined) throw new StoreRefusal('moved')
    const info = { id, protocol, sites, self: to, atMs: this.options.wallMs() }
    const live = this.find(id)
    if (live === null && (await this.handleWithoutSite(info, from, body))) return
    const site =
      live ?? this.find(id) ?? this.add(info, this.protocol(protocol).start(to, sites.length, true))
    if (change !== null) site.slowestMs = Math.max(0, Math.min(body.attempt, DECISION_MS))
    if (isRestarted(body)) site.restarted |= setOf(from)
    else site.receivedAt = this.options.clock.now()
    // Unless its message carries the decision, the sender still has to be sent it.
    if (decisionIn(body) === null) site.uninformed.add(from)
    else site.uninformed.delete(from)
    if (isFinished(site)) void this.sendOutcome(site)
    else {
      const watcher = this.options.marks?.watcher
      watcher?.mark(receivedMark(info, from, body))
      await this.step(
        site,
        machine => machine.receive(from, body),
        watcher ? receivedStep(to, from, body) : null,
        change,
      )
    }
  }

  /**
   * Handles a message that needs no site: one about a transaction that has ended here, or a decision on one that never
   * arrived here. @returns whether the message was handled
   */
  private async handleWithoutSite(info: SiteInfo, from: number, body: SiteBody): Promise<boolean> {
    const { id } = info
    const store = this.options.store()
    const known = store.joint.decisionOf(id)
    const isCommitted = decisionIn(body)
    if (isCommitted === null) {
      // A manual decision for this store is not passed on to others.
      if (known?.byHand === null)
        void this.send(info, from, this.protocol(info.protocol).decision(known.isCommitted))
      return known !== undefined
    }
    if (known !== undefined && known.byHand !== null)
      await store.joint.decide({ id, participant: store.cluster, isCommitted, byHand: false })
    return true
  }

  /** Finds a site in memory, or restores it from the store. */
  private find(id: Uint8Array): LiveSite | null {
    const live = this.live.get(txnName(id))
    if (live !== undefined && this.isCurrent(live)) return live
    this.live.delete(txnName(id))
    const site = this.options.store().joint.siteOf(id)
    return site === undefined ? null : this.add(site, this.protocol(site.protocol).restart(site))
  }

  private isCurrent({ loadedAt: [store, leadership] }: LiveSite): boolean {
    return store === this.options.store() && store.leadership === leadership
  }

  /** Whether this store runs a site of the transaction, whose decision is not durable yet. */
  isUndecided(id: Uint8Array): boolean {
    return this.find(id) !== null && this.options.store().joint.outcomeOf(id) === null
  }

  /** @param cause - name of the mark that caused the step; null if there is none */
  private async step(
    live: LiveSite,
    action: (machine: SiteMachine) => readonly Outgoing[],
    cause: string | null,
    change: Change | null = null,
  ): Promise<void> {
    const step = live.last.then(() => this.commitStep(live, action, cause, change))
    live.last = step.catch(() => {})
    return step
  }

  /** Makes a step durable, then sends its messages. */
  private async commitStep(
    live: LiveSite,
    action: (machine: SiteMachine) => readonly Outgoing[],
    cause: string | null,
    change: Change | null,
  ): Promise<void> {
    const { info } = live
    if (!this.isCurrent(live)) throw new StoreRefusal('not-leader')
    const before = live.machine.kept
    const isNew = before.phase === 'idle'
    let outgoing = action(live.machine)
    try {
      if (isNew && live.machine.kept.phase === 'waiting' && !(await this.vote(live, change))) {
        // Repeat the step, this time voting no.
        live.machine = this.protocol(info.protocol).start(info.self, info.sites.length, false)
        outgoing = action(live.machine)
      }
      if (!isNew && !isSameRecord(before, live.machine.kept)) await this.persist(live, null)
      if (isNew && isFinished(live)) await this.refuse(live)
    } catch (error) {
      // Drop the in-memory site. It will resume from its state in the log.
      if (this.live.get(txnName(info.id)) === live) this.live.delete(txnName(info.id))
      throw error
    }
    const watcher = this.options.marks?.watcher
    if (watcher != null && !isDecided(before)) {
      const { phase } = live.machine.kept
      const decision = isFinished(live) ? this.protocol(info.protocol).decision(phase === 'committed') : null
      for (const mark of stepMarks(info, outgoing, decision, cause)) watcher.mark(mark)
    }
    if (isFinished(live) && !isNew) return this.end(live)
    for (const one of outgoing) void this.sendStep(live, one, isNew)
  }

  private async sendStep(live: LiveSite, { to, body }: Outgoing, isOfVote: boolean): Promise<void> {
    if (isOfVote) live.voting++
    const change = body.kind.endsWith('?') ? (live.changes[to] ?? null) : null
    // A request for a vote has no attempt yet, so that field carries how slow the other sites are.
    const sent = change === null ? body : { ...body, attempt: Math.round(live.slowestMs) }
    await this.measureReply(live, this.send(live.info, to, sent, change))
    if (isOfVote) live.voting--
  }

  /** Notes how long another site takes to answer, so that a distant one does not count as silent. */
  private async measureReply(live: LiveSite, reply: Promise<boolean>): Promise<boolean> {
    const { clock } = this.options
    const startedAt = clock.now()
    if (!(await reply)) return false
    live.slowestMs = Math.max(live.slowestMs, (clock.now() - startedAt) / 1_000)
    live.replyDeadline = after(clock.now(), milliseconds(SLOWEST_FACTOR * live.slowestMs))
    return true
  }

  /** @returns whether this site's part can be done; if so, it is now locked */
  private async vote(live: LiveSite, change: Change | null): Promise<boolean> {
    if (change === null) return false
    try {
      await this.persist(live, this.buildPrepare(live.info, change))
      return true
    } catch (error) {
      // A yes that may be in the log must not be followed by a no.
      if (!(error instanceof StoreRefusal) || error.mayHaveRun) throw error
      live.refusal = error.reason
      return false
    }
  }

  /** Aborts after a no vote. The other sites are not notified: none can commit without this site's yes vote. */
  private async refuse({ info: { id }, onDecided }: LiveSite): Promise<void> {
    const store = this.options.store()
    await store.joint.decide({ id, participant: store.cluster, isCommitted: false, byHand: false })
    this.live.delete(txnName(id))
    for (const wake of onDecided) wake()
  }

  private persist({ info, machine }: LiveSite, prepare: Prepare | null): Promise<void> {
    return this.options.store().joint.saveSite({ ...info, ...machine.kept, prepare })
  }

  private buildPrepare({ id, sites, atMs }: SiteInfo, change: Change): Prepare {
    const { cluster } = this.options.store()
    return {
      id,
      participant: cluster,
      coordinator: placeholderCoordinator(sites),
      others: [],
      change,
      atMs,
    }
  }

  private async send(
    { id, protocol, sites, self }: SiteInfo,
    to: number,
    body: SiteBody,
    change: Change | null = null,
  ): Promise<boolean> {
    try {
      const peer = await this.options.peerAt(sites[to]!)
      return (await peer.site({ id, protocol, sites, from: self, to, change, body })) === ''
    } catch {
      return false
    }
  }

  /** Wakes the callers that wait for the decision, and sends it to the sites that lack it. */
  private end(live: LiveSite): void {
    for (const wake of live.onDecided.splice(0)) wake()
    void this.sendOutcome(live)
  }

  private async sendOutcome(live: LiveSite): Promise<void> {
    const { info, machine, uninformed } = live
    if (live.isAnnouncing) return
    live.isAnnouncing = true
    const body = this.protocol(info.protocol).decision(machine.kept.phase === 'committed')
    await Promise.all(
      [...uninformed].map(async to => {
        if (await this.send(info, to, body)) uninformed.delete(to)
      }),
    )
    live.isAnnouncing = false
    if (uninformed.size > 0 || this.live.get(txnName(info.id)) !== live) return
    try {
      await this.options.store().joint.forget(info.id)
      this.live.delete(txnName(info.id))
    } catch {
      // The store is being reopened: the decision is sent again later.
    }
  }

  /** Resumes stalled sites. Called periodically. */
  resumeStalled(): void {
    for (const [name, live] of this.live) if (!this.isCurrent(live)) this.live.delete(name)
    for (const site of this.options.store().joint.sites)
      if (!this.live.has(txnName(site.id))) this.add(site, this.protocol(site.protocol).restart(site))
    const { random } = this.options
    for (const live of this.live.values())
      if (isFinished(live)) void this.sendOutcome(live)
      // Randomize, so that sites do not all take over at once: each new coordinator preempts the previous one.
      else if (this.isStalled(live) && random.below(2) === 0) void this.resume(live).catch(() => {})
  }

  private isStalled({ receivedAt, replyDeadline, voting }: LiveSite): boolean {
    const now = this.options.clock.now()
    return voting === 0 && now >= replyDeadline && now >= after(receivedAt, milliseconds(IDLE_TIMEOUT_MS))
  }

  private async resume(live: LiveSite): Promise<void> {
    const isRelying = live.info.protocol === CommitProtocol.THREE_PHASE
    const reached = isRelying ? await this.reachableSites(live) : 0
    const { clock, marks } = this.options
    const watcher = isFinished(live) ? null : marks?.watcher
    watcher?.mark(timeoutMark(live.info, Math.round((clock.now() - live.receivedAt) / 1_000), reached))
    await this.step(live, machine => machine.resume(reached), watcher ? timeoutStep(live.info.self) : null)
  }

  /** The sites that do not know the decision of a transaction that has ended here. */
  uninformedSites({ id, sites }: SiteState): readonly StorePlace[] {
    const unreported = this.live.get(txnName(id))?.uninformed
    return sites.filter((_, at) => unreported?.has(at))
  }

  private async reachableSites(live: LiveSite): Promise<SiteSet> {
    const { sites, self } = live.info
    const probeMs = Math.max(PROBE_MS, SLOWEST_FACTOR * live.slowestMs)
    const replies = await Promise.all(
      sites.map(
        async (storeAddress, at) =>
          at === self ||
          (await Promise.race([
            this.measureReply(live, this.isReachable(storeAddress)),
            this.pause(probeMs),
          ])),
      ),
    )
    return setOf(...replies.flatMap((exists, at) => (exists ? [at] : []))) & ~live.restarted
  }

  private async isReachable(storeAddress: StorePlace): Promise<boolean> {
    try {
      await (await this.options.peerAt(storeAddress)).status()
      return true
    } catch {
      return false
    }
  }

  private pause(ms: number): Promise<false> {
    return delay(this.options, ms).then(() => false)
  }
}

const isSameRecord = (a: SiteMachine['kept'], b: SiteMachine['kept']): boolean =>
  a.phase === b.phase && a.elected === b.elected && a.attempt === b.attempt

/** Builds a placeholder coordinator for a transaction that has none. Its cluster is 0, so it is never queried. */
function placeholderCoordinator(sites: readonly StorePlace[]): StorePlace {
  const name = sites.map(site => site.name).join(', ')
  return { cluster: 0n, name: name.length > 60 ? `${sites.length} stores` : name, address: '', port: 0 }
}
