/**
 * Runs an election member on a node, adding a clock, a disk and links to the core. Each step is durable before its
 * messages are sent.
 * Members use datagrams, so that even a one-way link is useful. No sender waits for an answer: all messages are
 * repeated until the election is over.
 */

import { crc32c } from '../../../stack/base/crc32c.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { CallerGate, type Callers } from '../../../stack/socket/caller-gate.ts'
import { RpcServer, type SocketHost } from '../../rpc/index.ts'
import type { Envelope } from '../../store/commit/sites.ts'
import { type ElectionMessage, restartMember, startMember } from './election.ts'
import { ElectionFile, type StoredElection } from './election-file.ts'
import {
  electionV1Service,
  type ProgressReply,
  type ProgressRequest,
  ReceiveStatus,
  STEPS,
  type Step,
  StepKind,
  type Vote,
  VoteKind,
} from './election-types.ts'
import { markStep } from './marks.ts'
import { idleMember, type PacedMember, type PacedStep, receivePaced, tick, wake } from './pace.ts'
import { ElectionPeers } from './peers.ts'
import { createRule, type RuleName } from './rules.ts'
import { ELECTION_PORT, NOMINATION_MS } from './settings.ts'
import { type StepReport, stepsBetween } from './step-reports.ts'
import { NO_MEMBER, readVote, writeVote } from './votes.ts'

export interface ElectionOptions {
  readonly disk: Disk
  readonly directory: string
  /** This node's name, which must be one of {@link members}. */
  readonly name: string
  /** Names and addresses, in the same order on all nodes. */
  readonly members: Readonly<Record<string, string>>
  readonly port?: number
  readonly from?: Callers | undefined
  readonly rule?: RuleName
  /** The node's own name by default; null for no nominee. */
  readonly nominee?: string | null
  /** Time in ms to collect nominations in the first round. */
  readonly patienceMs?: number
}

/** Most votes that may wait for the disk; further ones are dropped, as on a bad link. */
const WAITING_MAX = 1_024
/** Retry delay in ms after a disk error. */
const RETRY_MS = 1_000

/** How long a starting member tries to learn the result of the last election. */
const QUERY_MS = 10_000

interface State {
  /** Election number, starting at 1. 0 before the first. */
  readonly election: number
  readonly paced: PacedMember
}

export class ElectionServer {
  private readonly host: SocketHost
  private readonly options: ElectionOptions
  private readonly names: readonly string[]
  private readonly self: number
  private readonly group: number
  private readonly rule: RuleName
  private readonly pace
  private readonly peers: ElectionPeers
  private readonly server: RpcServer
  private readonly timer = new Timer(() => void this.change(state => this.onTimer(state)))
  private readonly steps: Step[] = []
  private onStep: ((step: Step) => void) | null = null
  private file: ElectionFile | null = null
  private state: State
  /** A Lamport clock. */
  private time = 0
  private waiting = 0
  private lastChange: Promise<void> = Promise.resolve()
  private isClosed = false

  private constructor(host: SocketHost, options: ElectionOptions) {
    const { members, name, rule = 'largest', patienceMs = NOMINATION_MS, port = ELECTION_PORT } = options
    this.host = host
    this.options = options
    this.names = Object.keys(members)
    this.self = this.names.indexOf(name)
    this.rule = rule
    this.group = crc32c(new TextEncoder().encode(JSON.stringify([this.names, rule]))) >>> 0
    this.pace = { timeout: milliseconds(patienceMs) }
    this.peers = new ElectionPeers(host, Object.values(members), port)
    this.server = new RpcServer(host, {
      gate: new CallerGate(host, {
        noun: 'the election',
        place: 'services.election',
        from: options.from,
        members: () => Object.values(members),
      }),
      onError: error => this.logEvent('error', 'election.failed', (error as Error).message),
    })
    this.state = this.initialState(0)
  }

  /** @throws StackError as `ElectionFile.open`, and if the port is taken */
  static async start(host: SocketHost, options: ElectionOptions): Promise<ElectionServer> {
    const member = new ElectionServer(host, options)
    try {
      await member.open()
      await member.server.listen({ port: options.port ?? ELECTION_PORT })
      return member
    } catch (error) {
      await member.close()
      throw error
    }
  }

  private async open(): Promise<void> {
    const { disk, directory } = this.options
    this.file = await ElectionFile.open(disk, directory, this.toStored(this.state))
    this.state = this.fromStored(await this.file.read())
    this.server.add(
      electionV1Service({
        send: vote => this.receiveVote(vote),
        call: () => this.call(),
        progress: request => this.progress(request),
      }),
    )
    const { election, paced } = this.state
    const { round, winner } = paced.member.kept
    if (round > 0 && winner === null) {
      this.record(election, [{ kind: StepKind.GOES_ON, round, who: NO_MEMBER, by: NO_MEMBER, members: 0 }])
      void this.change(state => this.onTimer(state))
    }
    // Ask the other members for the result, in case this member missed an election.
    else this.queryWinner()
  }

  /** Restores the state saved on disk. @throws StackError `ERR_BAD_CONFIG` */
  private fromStored({ election, group, ...stored }: StoredElection): State {
    if (group !== this.group)
      throw new StackError(
        'ERR_BAD_CONFIG',
        `${this.options.directory} is of an election with other members, or by another rule`,
        { hint: 'give the new group a folder of its own, on each of its nodes' },
      )
    const { paced } = this.initialState(election)
    return { election, paced: { ...paced, member: restartMember({ ...paced.member, kept: stored }) } }
  }

  private toStored({ election, paced }: State): StoredElection {
    return { election, group: this.group, ...paced.member.kept }
  }

  private initialState(election: number): State {
    const { names, self, options, host } = this
    const nominee = options.nominee === undefined ? self : names.indexOf(options.nominee ?? '')
    const rule = createRule(this.rule, names.length, election)
    const member = startMember(self, names.length, rule, nominee === NO_MEMBER ? null : nominee)
    return { election, paced: idleMember(member, host.runtime.clock.now()) }
  }

  // ---- what happens

  /** Serializes state changes. Each starts only once the previous one's promises are durable. */
  private change(action: (state: State) => State & Pick<PacedStep, 'sendAfterKept'>): Promise<void> {
    this.waiting++
    const done = this.lastChange.then(() => this.applyChange(action))
    this.lastChange = done.catch(error => this.onSaveError(error as Error)).finally(() => this.waiting--)
    return done
  }

  private async applyChange(
    action: (state: State) => State & Pick<PacedStep, 'sendAfterKept'>,
  ): Promise<void> {
    if (this.isClosed) return
    const was = this.state
    const { election, paced, sendAfterKept } = action(was)
    const stored = this.toStored({ election, paced })
    if (JSON.stringify(stored) !== JSON.stringify(this.toStored(was))) await this.file!.write(stored)
    if (this.isClosed) return
    this.state = { election, paced }
    const member = election === was.election ? was.paced.member : this.initialState(election).paced.member
    this.record(election, stepsBetween(member, paced.member))
    for (const envelope of sendAfterKept) this.send(election, envelope)
    this.arm()
  }

  /**
   * Handles a step that could not be saved. Its messages were not sent, so the member keeps its old state and retries.
   */
  private onSaveError(error: Error): void {
    this.logEvent('error', 'election.not-saved', error.message)
    this.arm(RETRY_MS)
  }

  private arm(minMs = 0): void {
    const { clock, timers } = this.host.runtime
    const { pollAt } = this.state.paced
    if (this.isClosed) return
    if (pollAt === null) timers.cancel(this.timer)
    else {
      timers.arm(this.timer, Math.max(pollAt, after(clock.now(), milliseconds(minMs))) as Instant)
    }
  }

  private onTimer({ election, paced }: State): State & PacedStep {
    const now = this.host.runtime.clock.now()
    const action = paced.pollAt === null ? wake : tick
    return { election, ...action(paced, now, this.pace) }
  }

  /** True if this member is in an election that has no winner yet. */
  get isUnderWay(): boolean {
    return isInProgress(this.state)
  }

  /** Begins an election, unless one is under way. @returns its number */
  async call(): Promise<number> {
    await this.change(state => {
      return isInProgress(state)
        ? { ...state, sendAfterKept: [] }
        : this.onTimer(this.initialState(state.election + 1))
    })
    // The number may be that of the last election, whose winner the caller would take for a new one.
    if (this.isClosed) throw new StackError('ERR_HANGUP', 'the member has stopped', { mayHaveRun: true })
    return this.state.election
  }

  private receiveVote(vote: Vote): ReceiveStatus {
    const { names, self } = this
    const isOther = vote.from >= 0 && vote.from < names.length && vote.from !== self
    if (vote.group !== this.group || vote.to !== self || !isOther) return ReceiveStatus.OTHER_GROUP
    if (this.waiting >= WAITING_MAX) return ReceiveStatus.NOT_READY
    this.time = Math.max(this.time, vote.time)
    void this.change(state => this.afterVote(state, vote)).catch(() => {})
    return ReceiveStatus.RECEIVED
  }

  private afterVote(state: State, vote: Vote): State & PacedStep {
    const { winner } = state.paced.member.kept
    const unchanged = { ...state, sendAfterKept: [] }
    if (vote.election < state.election) {
      // The sender is still in an earlier election, so send it the current winner, if there is one.
      const message = { kind: 'elected' as const, winner: winner ?? 0 }
      return winner === null
        ? unchanged
        : { ...state, sendAfterKept: [{ from: this.self, to: vote.from, message }] }
    }
    const message = readVote(vote, this.names.length)
    if (message === null || vote.election === 0) return unchanged
    const { election, paced } = vote.election > state.election ? this.initialState(vote.election) : state
    const envelope = { from: vote.from, to: this.self, message }
    return { election, ...receivePaced(paced, envelope, this.host.runtime.clock.now(), this.pace) }
  }

  // ---- outgoing messages

  private send(election: number, { to, message }: Envelope<ElectionMessage>): void {
    this.peers.send(to, { ...this.envelope(to, election), ...writeVote(message) })
  }

  private envelope(to: number, election: number): Pick<Vote, 'group' | 'election' | 'from' | 'to' | 'time'> {
    return { group: this.group, election, from: this.self, to, time: this.time }
  }

  /** Sends a vote that predates all elections, so that any member that knows a winner answers. */
  private queryWinner(): void {
    const probe = {
      kind: VoteKind.NOMINATE,
      round: 1,
      who: NO_MEMBER,
      agreedRound: 0,
      hears: 0,
      isOver: false,
    }
    for (const to of this.names.keys())
      if (to !== this.self) this.peers.send(to, { ...this.envelope(to, 0), ...probe }, QUERY_MS)
  }

  private record(election: number, reports: readonly StepReport[]): void {
    for (const one of reports) {
      const step = { ...one, election, member: this.self, time: ++this.time }
      this.steps.push(step)
      if (this.steps.length > STEPS) this.steps.shift()
      this.onStep?.(step)
      markStep(this.host.runtime, this.group, step, this.names)
      if (one.kind === StepKind.HAS_QUORUM || one.kind === StepKind.HEARS_WINNER)
        this.logEvent('info', 'election.won', `election ${election}: ${this.names[one.who]}`)
    }
  }

  private progress({ time, after: last }: ProgressRequest): ProgressReply {
    this.time = Math.max(this.time, time)
    const { names, self, rule, steps } = this
    const { election, paced } = this.state
    const { round, winner } = paced.member.kept
    const wanted = steps.filter(step => step.time > last)
    return { names, self, rule, election, round, winner: winner ?? NO_MEMBER, steps: wanted }
  }

  private logEvent(level: 'info' | 'error', name: string, text: string): void {
    this.host.runtime.event(level, name, text)
  }

  /** @param onStep - called with all earlier steps, then with each new one as soon as it is durable */
  watch(onStep: (step: Step) => void): void {
    for (const step of this.steps) onStep(step)
    this.onStep = onStep
  }

  /** Names of the members, in their order. */
  get members(): readonly string[] {
    return this.names
  }

  // ---- the end

  async close(): Promise<void> {
    this.stop()
    await this.server.close()
    await this.lastChange
    await this.file?.close()
  }

  /** Stops abruptly, as if the process had died. */
  abandon(): void {
    this.stop()
    void this.server.close()
  }

  private stop(): void {
    this.isClosed = true
    this.host.runtime.timers.cancel(this.timer)
    this.peers.close()
  }
}

function isInProgress({ paced }: State): boolean {
  const { round, winner } = paced.member.kept
  return round > 0 && winner === null
}
