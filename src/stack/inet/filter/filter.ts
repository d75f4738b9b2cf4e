/**
 * A packet filter: one rule set and one connection table. `ip-hooks.ts` puts it into IP, `module.ts` on a link.
 * An accepting verdict is cached in its connection, with the counters that it adds to, unless a statement on its way
 * could decide otherwise for the next packet. So a known connection costs the same with any number of rules.
 *
 * docs/guides/filter.md lists the differences from Linux. These smaller ones also apply:
 *
 * - The elements of a set cannot have a `counter`. An element gets its `limit` from the rule that adds it.
 * - Ranges with timeouts must not overlap within a set.
 * - A `counter` between `sport 22` and `dport 22` counts after the first match. nft 1.0.6 merges the two matches, and
 *   moves the counter.
 * - If several UDP datagrams arrive as one GSO packet, the filter evaluates each datagram separately.
 * - For a forwarded datagram in fragments, lengths and counters cover the whole datagram only if the rules use `ct`.
 */

import { sumCounters } from '../../base/counters.ts'
import { StackError } from '../../base/errors.ts'
import { after, seconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { readMessage } from '../../streams/mblk/pullup.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { protocolHosts } from '../../transport/custom.ts'
import {
  chosenTransports,
  type FilterGap,
  packetFilters,
  type TransportUse,
} from '../../transport/rpc-transport.ts'
import { MSG_FILTERED, MSG_STATE_SHIFT } from '../ip/filter-hooks.ts'
import { type FilterOffer, sharings } from '../ip/sharing.ts'
import { ACCEPT, DROP, FilterProgram, PATH_INPUT, REJECT } from './compile.ts'
import { TrackingTable } from './connection-table.ts'
import { type FilterCounters, makeFilterCounters } from './counters.ts'
import type { DynamicSet } from './dynamic-set.ts'
import { Evaluation } from './evaluate.ts'
import {
  CT_INVALID,
  CT_NEW,
  CT_RELATED,
  CT_UNTRACKED,
  F_CT_DIRECTION,
  F_CT_STATE,
  F_IN_LINK,
  linkNameWords,
} from './fields.ts'
import { FIRST_DROPPED, FIRST_PASSED_ON, FIRST_UNSEEN, FragmentVerdicts } from './fragments.ts'
import { FIRST_FRAGMENT, FilteredPacket, LATER_FRAGMENT, READ_BYTES_MAX, UNFRAGMENTED } from './packet.ts'
import { fieldsText, loadFields } from './packet-fields.ts'
import { RateLimiter } from './rate-limiter.ts'
import { canSendReject } from './reject-reply.ts'
import { type ListedChain, listedChains, ruleSetText } from './rules/print.ts'
import { type RuleChange, readCommands } from './rules/read-commands.ts'
import type { RuleSet, RuleStatement } from './rules/rule-set.ts'
import { type RuleTally, tallyRules } from './rules/tally.ts'
import { FilterSteering, openSets, shareLimits } from './siblings.ts'
import { type FilterTraceLine, FilterTraces } from './traces.ts'
import { Tracker } from './tracker.ts'
import { transportGap } from './transport-gap.ts'
import { type LinkBelow, rulesForUnseen, summarize } from './unseen-traffic.ts'
import { VerdictCache } from './verdict-cache.ts'

/** Result of {@link RuleFilter.judge} for a fragment that has to wait for another of its datagram. */
export const HOLD = -1

// Local constants, as in `packet.ts`.
const ACCEPTED = ACCEPT
const NO_FRAGMENT = UNFRAGMENTED
const CONNECTIONS_DEFAULT = 65_536
const CONNECTIONS_MIN = 16
const CONNECTIONS_MAX = 4_194_304
/** Entries of each table that are checked for expiry in a second. */
const SWEEP_ENTRIES = 8_192
const LOG_LINES = { rate: 10, seconds: 1, burst: 50 }
/** The limit that Linux has for ICMP errors. Resets count too. */
const REJECT_RATE = { rate: 1_000, seconds: 1, burst: 50 }

/** Value of `ct direction` for a packet without a connection. It is neither direction. */
const NO_DIRECTION = 0xff
/** Bits of a packet's way that hold the path. The others hold both links. */
const PATH_BITS = 3
export const pathOf = (pathKey: number): number => pathKey & PATH_BITS
export const inLinkOf = (pathKey: number): number => (pathKey >> 2) & 511

/** A link as rules see it. */
export interface FilteredLink {
  /** Below 512, and unique among the links of one filter. 0 for no link. */
  readonly id: number
  readonly name: Int32Array
  readonly isLoopback: boolean
}

export function filteredLink(id: number, name: string, isLoopback = false): FilteredLink {
  return { id, name: linkNameWords(name), isLoopback }
}
export const NO_LINK = filteredLink(0, '')

export interface FilterListing {
  /** The rule set in the syntax of nft. */
  readonly rules: string
  readonly chains: readonly ListedChain[]
  readonly connections: { readonly tracked: number; readonly capacity: number }
  readonly counters: Readonly<FilterCounters>
}

/** The part of a listing that packets have changed. @sealed */
export type FilterTally = RuleTally & Pick<FilterListing, 'connections' | 'counters'>

export class RuleFilter {
  readonly counters: FilterCounters
  /** The packet that was judged last, and the run of the rules over it. @internal */
  declare readonly packet: FilteredPacket
  /** @internal */
  readonly evaluation: Evaluation
  /** Set while an ICMP error of this stack is judged. It is related even if the packet that caused it was new. */
  isOwnError = false
  /** The links whose packets this filter judges. */
  links: () => readonly LinkBelow[] = () => []
  private readonly traces = new FilterTraces()
  private readonly runtime: Runtime
  private readonly name: string
  private readonly tracker: Tracker
  /** With `declare`, as in `verdict-cache.ts`. */
  declare private readonly verdicts: VerdictCache
  private readonly fragments: FragmentVerdicts
  private readonly gathered = new Uint8Array(READ_BYTES_MAX)
  private readonly logLimit = new RateLimiter(LOG_LINES)
  private readonly rejectLimit = new RateLimiter(REJECT_RATE)
  private readonly timer = new Timer(() => this.tick())
  private steering: FilterSteering | null = null
  private rules: RuleSet = new Map()
  private program = new FilterProgram(this.rules)
  private dynamicSets: readonly DynamicSet[] = []

  /**
   * @param connections - capacity of the connection table
   * @param name - the filters of this name on the node's other processors share their limits and dynamic sets with it
   * @throws StackError `ERR_BAD_CONFIG`
   */
  constructor(runtime: Runtime, connections: number = CONNECTIONS_DEFAULT, name = '') {
    if (!Number.isInteger(connections) || connections < CONNECTIONS_MIN || connections > CONNECTIONS_MAX)
      throw new StackError(
        'ERR_BAD_CONFIG',
        `filter: connections must be ${CONNECTIONS_MIN} to ${CONNECTIONS_MAX}`,
      )
    this.counters = makeFilterCounters(runtime.drops)
    this.runtime = runtime
    this.name = name
    this.packet = new FilteredPacket(runtime.arena.bytes)
    const table = new TrackingTable(connections, runtime.identity, this.counters)
    this.tracker = new Tracker(table, protocolHosts.get(runtime)?.withPorts)
    this.verdicts = new VerdictCache(this.tracker, runtime.arena.bytes, this.counters)
    this.fragments = new FragmentVerdicts(runtime.identity, this.counters)
    this.evaluation = new Evaluation(runtime.recent, this.counters, statement => this.log(statement))
    packetFilters.set(runtime, (packetFilters.get(runtime) ?? new Set()).add(this))
  }

  /**
   * Runs commands of nft: all of them, or none. Connections stay, and so do the counters and limits of rules that stay.
   * @param source - name of the text in messages
   * @param replaces - begin with an empty rule set
   * @throws StackError `ERR_BAD_CONFIG` with line and column
   */
  change(text: string, source: string, replaces = false): void {
    this.prepare(text, source, replaces)()
  }

  /** Checks commands as {@link change} does. @returns a function that lets them take effect; it must be the next change */
  prepare(text: string, source: string, replaces: boolean): () => void {
    const change = readCommands(text, source, replaces ? new Map() : this.rules, this.runtime.clock.now())
    const program = new FilterProgram(change.rules)
    this.refuseUnseen(program)
    return () => this.install(change, program)
  }

  private install({ rules, deferred }: RuleChange, program: FilterProgram): void {
    // These steps allocate memory. If there is none, the former rules must stay as they are.
    if (this.runtime.siblings !== null) shareLimits(rules, this.runtime.siblings, this.name)
    this.dynamicSets = openSets(rules, this.runtime, this.name)
    this.program = program
    this.rules = rules
    for (const change of deferred) change(this.runtime.clock.now())
    this.forgetVerdicts()
    this.fragments.clearCounters()
    this.tick()
    const gap = this.gap()
    if (gap !== null) this.runtime.event('warn', 'filter.transport', gap.text)
  }

  /** @throws StackError `ERR_BAD_CONFIG` if a rule is for traffic that bypasses this filter @internal */
  refuseUnseen(program: FilterProgram = this.program): void {
    const found = [...rulesForUnseen(program, this.links()).values()]
    if (found.length === 0) return
    const { text, advice } = summarize(found)
    throw new StackError('ERR_BAD_CONFIG', text, { hint: advice })
  }

  /** Compares the rules' verdicts on the node's chosen transport with those on TCP. */
  gap(use?: TransportUse): FilterGap | null {
    const transport = chosenTransports.get(this.runtime)
    return transport === undefined
      ? null
      : transportGap(this.program, transport, use ?? transport, this.name !== '')
  }

  /** @param others - the tallies of the same filter on other processors, which are added */
  list(hasHandles = false, others: readonly FilterTally[] = []): FilterListing {
    return {
      rules: ruleSetText(this.rules, this.runtime.clock.now(), hasHandles, others),
      chains: this.chains(),
      connections: sumCounters([this.connections, ...others.map(({ connections }) => connections)]),
      counters: sumCounters([this.counters, ...others.map(({ counters }) => counters)]),
    }
  }

  tally(): FilterTally {
    const { connections, counters } = this
    return { ...tallyRules(this.rules), connections, counters }
  }

  private get connections(): FilterListing['connections'] {
    const { count: tracked, capacity } = this.tracker.table
    return { tracked, capacity }
  }

  chains(): FilterListing['chains'] {
    return listedChains(this.rules)
  }

  /** Lets each packet be judged by the processor that tracks its connection, if the node has several. */
  joinSiblings(offer: FilterOffer): void {
    const sharing = sharings.get(this.runtime)
    if (sharing !== undefined) this.steering = new FilterSteering(sharing, this.name, this.tracker, offer)
  }

  forgetVerdicts(): void {
    this.verdicts.reset(this.program)
  }

  close(): void {
    packetFilters.get(this.runtime)?.delete(this)
    this.runtime.drops.release(this.counters)
    this.steering?.close()
    this.runtime.timers.cancel(this.timer)
    this.fragments.expire(Number.POSITIVE_INFINITY)
  }

  /** Whether any chain has a hook. Otherwise no packet is looked at. */
  get isActive(): boolean {
    return !this.program.isEmpty
  }

  /**
   * Decides about a packet. Afterwards the caller calls {@link releaseFragments} if it may be a fragment.
   * @param mp - borrowed
   * @param offset - position of the IP header in the message
   * @param size - length of the packet in bytes; the message has at least `offset + size`
   * @param notUnicast - the packet is a broadcast or goes to a group
   * @returns `ACCEPT`, `DROP`, `REJECT` if an answer is due, or {@link HOLD}
   */
  judge(
    mp: Mblk,
    offset: number,
    size: number,
    path: number,
    from: FilteredLink,
    to: FilteredLink,
    notUnicast: boolean,
  ): number {
    const pathKey = path | (from.id << 2) | (to.id << 11)
    if (this.program.hasUntracked || !this.verdicts.acceptsPlain(mp, offset, size, pathKey))
      return this.read(mp, offset, size) ? this.decide(mp, pathKey, from, to, notUnicast) : DROP
    this.packet.fragment = NO_FRAGMENT
    return ACCEPTED
  }

  private decide(
    mp: Mblk,
    pathKey: number,
    from: FilteredLink,
    to: FilteredLink,
    notUnicast: boolean,
  ): number {
    const { packet, program, tracker } = this
    const path = pathKey & PATH_BITS
    if (packet.fragment === LATER_FRAGMENT) return this.filterFragment(mp, pathKey)
    if (this.steering !== null) {
      if (path === PATH_INPUT && mp.flag === MSG_FILTERED) return ACCEPT
      if (program.isStateful && !from.isLoopback && this.steering.steerIfUntracked(packet, mp, path, pathKey))
        return this.recordSteered(pathKey)
    }
    const size = packet.fragment === UNFRAGMENTED ? packet.size : this.datagramSize(pathKey)
    if (size === HOLD) return HOLD
    const early = program.untracked[path]!
    if (early.length > 0) {
      this.load(from, notUnicast, size)
      const verdict = this.evaluation.run(program, early, path, packet.family, to.name)
      if (verdict !== ACCEPT) return this.conclude(verdict, pathKey, false)
    }
    let state = tracker.track(packet)
    // Linux looks a packet on the loopback up only once. A second time, the entry that it has removed is missing.
    if (tracker.isAborted && to.isLoopback) mp.flag = state << MSG_STATE_SHIFT
    else if (state === CT_INVALID && from.isLoopback && mp.flag >> MSG_STATE_SHIFT !== 0)
      state = tracker.adopt(mp.flag >> MSG_STATE_SHIFT)
    if (packet.fragment === UNFRAGMENTED && this.verdicts.accepts(packet, pathKey, state)) return ACCEPT
    if (early.length === 0) this.load(from, notUnicast, size)
    return this.evaluate(state, pathKey, to)
  }

  /** Keeps the fragment that was just judged. @param mp - consumed @param resume - offers it to the filter again */
  hold(mp: Mblk, resume: (mp: Mblk) => void): void {
    this.fragments.hold(mp, this.tracker.nowSeconds, resume)
  }

  /** If the last packet was a first fragment, resumes those that waited for it. */
  releaseFragments(): void {
    if (this.packet.fragment === FIRST_FRAGMENT) this.fragments.release()
  }

  /** Starts a trace; see {@link FilterTraces.start}. */
  trace(matches: string, report: (line: FilterTraceLine) => void): () => void {
    const stop = this.traces.start(matches, report)
    this.forgetVerdicts()
    return stop
  }

  private read(mp: BorrowedMblk, offset: number, size: number): boolean {
    const at = mp.rptr + offset
    this.packet.size = size
    const isRead = this.packet.read(mp.bytes, at, Math.min(mp.wptr, at + size), false)
    // The tracker reads beyond the header of ICMP, so a chain is gathered for that too.
    if (isRead && (mp.cont === null || !this.packet.isIcmp)) return true
    const length = Math.min(size, READ_BYTES_MAX)
    readMessage(mp, offset, this.gathered, 0, length, 'stack')
    if (this.packet.read(this.gathered, 0, length, false)) return true
    this.packet.fragment = UNFRAGMENTED
    this.counters.malformed++
    return false
  }

  /** Sends the other fragments after a packet that another processor has got. @returns `DROP`, for the copy here */
  private recordSteered(pathKey: number): number {
    if (this.packet.fragment === UNFRAGMENTED) return DROP
    this.fragments.record(this.packet, pathKey, this.tracker.nowSeconds, FIRST_PASSED_ON)
    this.fragments.release()
    return DROP
  }

  /** Linux reassembles for rules that ask for a state. @returns the length that a first fragment stands for, or `HOLD` */
  private datagramSize(pathKey: number): number {
    const { packet, program, fragments, tracker } = this
    if (!program.isStateful) return packet.size
    if (program.readsLength) {
      const end = fragments.takeEnd(packet, pathKey, tracker.nowSeconds)
      return end === 0 ? HOLD : packet.sizeUpTo(Math.max(end, packet.fragmentEnd))
    }
    this.evaluation.onCount = fragments.recordCounters(packet, pathKey, tracker.nowSeconds)
    return packet.sizeUpTo(packet.fragmentEnd)
  }

  private filterFragment(mp: BorrowedMblk, pathKey: number): number {
    const { packet, program, fragments, tracker } = this
    const first = fragments.find(packet, pathKey, tracker.nowSeconds)
    if (first === FIRST_PASSED_ON && this.steering!.steerToNext(mp, pathKey)) return DROP
    if (program.isStateful && program.readsLength) {
      const end = fragments.filteredEnd(packet, pathKey, tracker.nowSeconds)
      if (end === 0) return HOLD
      if (packet.fragmentEnd > end) {
        this.counters.malformed++
        return DROP
      }
    }
    if (first === FIRST_UNSEEN || first === FIRST_PASSED_ON) return HOLD
    fragments.count(program.counters, packet.fragmentBytes)
    const isAccepted = first !== FIRST_DROPPED && this.packet.fragmentOffset >= first
    this.counters[
      isAccepted ? 'accepted' : first === FIRST_DROPPED ? 'fragment-of-dropped' : 'fragment-overlaps-header'
    ]++
    return isAccepted ? ACCEPT : DROP
  }

  /** Prepares a run of the rules over the packet, which has no connection yet. */
  private load(from: FilteredLink, notUnicast: boolean, size: number): void {
    const { evaluation } = this
    const { fields } = evaluation
    loadFields(fields, this.packet, notUnicast, this.program.isStateful, size)
    for (let i = 0; i < 4; i++) fields[F_IN_LINK + i] = from.name[i]!
    fields[F_CT_STATE] = CT_INVALID
    fields[F_CT_DIRECTION] = NO_DIRECTION
    evaluation.matchedRules = this.traces.running.length > 0 ? [] : null
  }

  /** Runs the rules over a packet whose fields are loaded and whose connection is looked up. */
  private evaluate(tracked: number, pathKey: number, to: FilteredLink): number {
    const { packet, tracker, evaluation, program } = this
    const { fields } = evaluation
    const path = pathKey & PATH_BITS
    const state = this.isOwnError ? CT_RELATED : tracked
    fields[F_CT_STATE] = state
    if (state === CT_INVALID) this.counters['state-invalid']++
    else if (state !== CT_UNTRACKED) fields[F_CT_DIRECTION] = tracker.direction
    const verdict = evaluation.run(program, program.tracked[path]!, path, packet.family, to.name)
    if (
      verdict === ACCEPT &&
      tracker.entry !== 0 &&
      !evaluation.isVolatile &&
      evaluation.matchedRules === null
    )
      this.verdicts.store(packet, pathKey, tracked, evaluation.counted)
    const isNew = verdict === ACCEPT && state === CT_NEW && tracker.entry === 0 && !tracker.isAborted
    // Rules that ask for no state need no connection either.
    const isFull = isNew && !tracker.confirm(packet) && program.isStateful
    return this.conclude(isFull ? DROP : verdict, pathKey, isFull)
  }

  /** Counts, traces and remembers the verdict of the rules. @param isFull - the connection table caused it */
  private conclude(verdict: number, pathKey: number, isFull: boolean): number {
    const { packet, evaluation, counters } = this
    if (evaluation.matchedRules !== null) this.traces.report(evaluation, verdict, isFull, this.runtime.recent)
    evaluation.onCount = null
    const fragmentVerdict = verdict === ACCEPT ? packet.fragmentOffset : FIRST_DROPPED
    if (packet.fragment !== UNFRAGMENTED)
      this.fragments.record(packet, pathKey, this.tracker.nowSeconds, fragmentVerdict)
    if (verdict === REJECT) return this.reject()
    if (verdict === ACCEPT) counters.accepted++
    else if (isFull) counters['connection-table-full']++
    else if (evaluation.isByPolicy) counters['dropped-by-policy']++
    else counters['dropped-by-rule']++
    return verdict
  }

  private reject(): number {
    this.counters.rejected++
    if (
      canSendReject(this.packet, this.evaluation.fields, this.evaluation.rejection) &&
      this.rejectLimit.matches(this.runtime.recent, 0)
    )
      return REJECT
    this.counters['answers-suppressed']++
    return DROP
  }

  private log(statement: RuleStatement): void {
    if (statement.kind !== 'log') return
    if (!this.logLimit.matches(this.runtime.recent, 0)) this.counters['log-suppressed']++
    else
      this.runtime.event(
        statement.level,
        'filter.log',
        `${statement.prefix.trimEnd()} ${fieldsText(this.evaluation.fields)}`.trimStart(),
      )
  }

  /** Runs every second: advances the time of the connections, and removes what has expired. */
  private tick(): void {
    const { runtime, tracker } = this
    runtime.refresh()
    const now = runtime.clock.now()
    tracker.nowSeconds = Math.floor(now / 1_000_000) | 0
    tracker.table.sweep(tracker.nowSeconds, SWEEP_ENTRIES)
    this.fragments.expire(this.isActive ? tracker.nowSeconds : Number.POSITIVE_INFINITY)
    for (const set of this.dynamicSets) set.sweep(runtime.recent, SWEEP_ENTRIES)
    if (this.isActive) runtime.timers.arm(this.timer, after(now, seconds(1)))
    else runtime.timers.cancel(this.timer)
  }
}
