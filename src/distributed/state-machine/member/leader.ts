/**
 * What the leader of a state machine does besides answering calls: it begins the machine, learns what the members can
 * run, has them compare their states, and hands over if its own is not trusted. Each leadership has its own instance.
 */
import { delay, pause } from '../../../stack/base/delay.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { ENGINE } from '../../host/engine.ts'
import type { MemberLog } from '../../store/raft/member-log.ts'
import type { Member } from '../../store/raft/raft-types.ts'
import { leadEntry } from '../entries.ts'
import { isHalt } from '../faults.ts'
import { MachineV1Client } from '../machine-types.ts'
import { describeMember } from '../refusal.ts'
import type { AppliedMachine } from './applied.ts'
import { LeaderAvailability } from './leader-availability.ts'
import { Negotiation } from './negotiation.ts'
import type { Peers } from './peers.ts'
import type { QueryRunner } from './query-runner.ts'
import { WaitingQueries } from './waiting-queries.ts'

/** Pause before a member that has not reached a checkpoint is asked again, in ms. */
const REPORT_INTERVAL_MS = 5
/** Pause between attempts to hand over, in ms. */
const HAND_OVER_MS = 500
/** In election timeouts: how long Raft may take to find a stopped member silent, and how long calls are refused. */
const STOPPING_TIMEOUTS = 2
const DRAIN_TIMEOUTS = 0.25

export interface LeaderOptions {
  readonly runtime: Runtime
  readonly name: string
  readonly applied: AppliedMachine
  readonly raft: Pick<MemberLog, 'core' | 'transferTo' | 'lastIndex' | 'isSilent'>
  readonly peers: Peers
  readonly queryRunner: QueryRunner
  /** The time for entries. */
  readonly time: { readonly nowMs: number; readonly hasTime: boolean }
  /** Number of members that must vote before the machine begins. */
  readonly founders: number
  readonly electionMs: number
}

export class MachineLeader {
  /** True while this member has a fault, and a majority has one too, so that no other leader would serve. */
  hasNoSuccessor = false
  readonly negotiation: Negotiation
  readonly waiting: WaitingQueries
  readonly availability: LeaderAvailability
  private readonly options: LeaderOptions
  /** The level in this leader's last `leadEntry`. */
  private announcedLevel = 0
  private comparing: Promise<void> | null = null
  /** The voters that have announced that they stop, and until when they count as gone. */
  private readonly stopping = new Map<bigint, Instant>()
  private drainUntil = 0 as Instant
  private handOverAt = 0 as Instant
  private isClosed = false

  constructor(options: LeaderOptions) {
    this.options = options
    this.waiting = new WaitingQueries(options.runtime, options.applied, options.queryRunner)
    this.availability = new LeaderAvailability(options)
    this.negotiation = new Negotiation(options, entry => this.propose(entry))
  }

  /** Call it after entries were applied, and a few times a second. */
  advance(): void {
    const { runtime, applied, raft, founders, time } = this.options
    const { applier, log } = applied
    if (this.isClosed || !log.isLeading || log.cluster === 0n) return
    const abort = applied.loading.abortEntry(runtime.clock.now() / 1_000)
    if (abort !== null) void this.propose(abort)
    this.waiting.advance()
    if (applied.fault === null) this.hasNoSuccessor = false
    else if (runtime.clock.now() >= this.handOverAt) void this.handOver()
    if (isHalt(applier.fault)) return
    if (applier.version === 0 && raft.core.members.voters.length < founders) return
    this.negotiation.advance()
    if (applier.version === 0 && !this.negotiation.isSettled) return
    if (!time.hasTime) return
    if (log.level > this.announcedLevel) {
      this.announcedLevel = log.level
      void this.propose(leadEntry(time.nowMs, this.options.name, log.level, log.cluster, ENGINE))
    }
    const checkpoint =
      this.comparing !== null || applier.version === 0
        ? null
        : applier.checkpointEntry(this.options.time.nowMs)
    if (checkpoint !== null) this.comparing = this.compare(checkpoint)
  }

  /** True while a majority is stopping. No comparison could follow further commands, so no member could save them. */
  get isDraining(): boolean {
    return this.options.runtime.clock.now() < this.drainUntil
  }

  /**
   * Compares the states now, for a member that stops and wants to save its own.
   * @returns the entry up to which that member must apply the log; 0 if it should ask again
   */
  async compareForStop(member: bigint): Promise<number> {
    const { applied, raft } = this.options
    const { applier, log } = applied
    if (!raft.core.members.all.some(({ id }) => id === member)) return 0
    this.noteStop(member)
    while (this.comparing !== null) await this.comparing
    if (this.isClosed) return 0
    const hasAppliedAll = raft.lastIndex === log.committedIndex && !applier.isPaused
    const isNeeded = applier.version > 0 && !(applier.isAgreed && hasAppliedAll)
    const checkpoint = isNeeded ? applier.checkpointEntry(this.options.time.nowMs, true) : null
    if (checkpoint !== null) await (this.comparing = this.compare(checkpoint, true))
    if (this.isClosed) return 0
    this.noteStop(member)
    log.announceCommit()
    return log.committedIndex
  }

  private noteStop(member: bigint): void {
    const { runtime, raft, electionMs } = this.options
    const now = runtime.clock.now()
    const { voters } = raft.core.members
    for (const [id, until] of this.stopping) if (until < now) this.stopping.delete(id)
    this.stopping.set(member, after(now, milliseconds(STOPPING_TIMEOUTS * electionMs)))
    const staying = voters.filter(id => !this.stopping.has(id) && !raft.isSilent(id))
    if (2 * staying.length <= voters.length)
      this.drainUntil = after(now, milliseconds(DRAIN_TIMEOUTS * electionMs))
  }

  /** @returns the entry's index; null if this member has stopped leading, which ends this instance */
  private async propose(entry: Uint8Array): Promise<number | null> {
    try {
      return this.isClosed ? null : (await this.options.applied.log.propose(entry)).index
    } catch {
      // A leader refuses entries while it tries to hand over, and may stay the leader.
      this.announcedLevel = 0
      return null
    }
  }

  private get voters(): readonly Member[] {
    const { all, voters } = this.options.raft.core.members
    return all.filter(({ id }) => voters.includes(id))
  }

  /** The voters whose majority decides. A member that goes on with the quorum device decides as in a group of one. */
  private get decidingVoters(): readonly Member[] {
    const { applied, raft } = this.options
    const holders = raft.core.members.witness?.holders ?? []
    // It must not end a dispute with the absent member in its own favour.
    if (holders.length === 0 || applied.fault !== null) return this.voters
    return this.voters.filter(({ id }) => holders.includes(id))
  }

  /** @param isUrgent - whether silent members are left out */
  private async compare(checkpoint: Uint8Array, isUrgent = false): Promise<void> {
    const { runtime, applied, raft, electionMs } = this.options
    const index = await this.propose(checkpoint)
    if (index !== null) {
      applied.log.announceCommit()
      const voters = this.decidingVoters
      const reports: Uint8Array[] = []
      const round = new AbortController()
      const responsive = voters.filter(({ id }) => !isUrgent || !raft.isSilent(id))
      const requests = responsive.map(async voter => {
        const report = await this.fetchReport(voter, index, round.signal)
        if (report !== null) reports.push(report)
      })
      await Promise.race([Promise.all(requests), pause(runtime, electionMs, round.signal)])
      round.abort()
      const verdict = applied.applier.verdictEntry(reports, voters.length)
      if (verdict !== null && (await this.propose(verdict)) !== null) applied.log.announceCommit()
    }
    this.comparing = null
  }

  /** @returns null if the member does not answer in time */
  private async fetchReport(member: Member, index: number, round: AbortSignal): Promise<Uint8Array | null> {
    const { runtime, applied, raft, peers } = this.options
    if (member.id === raft.core.id) return applied.applier.report(index)
    const request = { cluster: applied.log.cluster, member: member.id, index }
    while (!round.aborted && !this.isClosed) {
      const report = await peers
        .call(member, rpc => new MachineV1Client(rpc).report(request))
        .catch(() => null)
      if (report === null || report.length > 0) return report
      await delay(runtime, REPORT_INTERVAL_MS)
    }
    return null
  }

  private async handOver(): Promise<void> {
    const { runtime, name, raft, peers } = this.options
    this.handOverAt = Number.POSITIVE_INFINITY as Instant
    const { voters } = this
    let [faulty, isOffered] = [1, false]
    const consider = async (member: Member): Promise<void> => {
      const reply = await peers.call(member, rpc => describeMember(rpc, name)).catch(() => null)
      if (reply?.group.self !== member.id || this.isClosed) return
      if (reply.fault !== '') faulty++
      else if (!isOffered && raft.core.successors(runtime.clock.now()).includes(member.id)) {
        isOffered = true
        raft.transferTo(member.id)
      }
    }
    // The transfer throws if the leadership or the members have changed meanwhile.
    await Promise.allSettled(voters.filter(({ id }) => id !== raft.core.id).map(consider))
    this.hasNoSuccessor = !isOffered && 2 * faulty > voters.length
    this.handOverAt = after(runtime.clock.now(), milliseconds(HAND_OVER_MS))
  }

  end(): void {
    this.isClosed = true
    this.waiting.end()
  }
}
