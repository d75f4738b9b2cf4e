/** Election timing: when a member without a leader asks for votes, and until when it refuses to vote. */
import type { Random } from '../../../stack/base/prng.ts'
import { after, type Duration, type Instant } from '../../../stack/base/time.ts'
import type { RaftSettings } from './core-types.ts'

const NEVER = Number.POSITIVE_INFINITY as Instant
const NO_ROUND = -1
/** Silence before a member probes the leader, and the first pause between probes, in heartbeat intervals. */
const PROBE_WAIT = 1.25
const PROBE_PAUSE = 0.5
/** Probes before their pauses grow. A host reports a killed leader only when it has freed the leader's memory. */
const STEADY_PROBES = 6
/**
 * Longest random delay, in heartbeat intervals, so that members that lose the same leader do not ask for votes at the
 * same time.
 */
const LEADER_DOWN_JITTER = 0.25
/** Elections in a row that get the usual time. Each further one gets twice as long, up to the factor below. */
const STEADY_ELECTIONS = 2
const ELECTION_FACTOR_MAX = 16

export class ElectionClock {
  /** When this member starts a pre-vote. Randomized, so that members do not ask at the same time. */
  electionAt: Instant
  /**
   * Until this time the member votes for no other leader; the leader's reads rely on that. It also applies after a
   * start, since the member may have heard from a leader just before.
   */
  private leaseUntil: Instant
  /** When to probe whether a silent leader is still there. Never, unless the `loyalty` setting is given. */
  probeAt: Instant = NEVER
  /** When the leader's last message arrived. */
  leaderContactAt: Instant
  /** True if a probe has found the leader gone since then. */
  isLeaderDown = false
  private readonly settings: RaftSettings
  private readonly loyalty: Duration
  private readonly random: Random
  private hasWaited = false
  /** Probes sent since the leader was last heard from. */
  private probes = 0
  /** Elections that have begun since there last was a leader. */
  private elections = 0
  /** The latest round of the leader, or {@link NO_ROUND}. */
  private round = NO_ROUND

  constructor(settings: RaftSettings, random: Random, now: Instant) {
    this.settings = settings
    this.random = random
    this.loyalty = settings.loyalty ?? settings.electionTimeout
    this.leaseUntil = after(now, this.loyalty)
    this.electionAt = this.leaseUntil
    this.leaderContactAt = now
    this.reset(now)
  }

  /**
   * @param round - of the leader's message. The leader counts its lease from the start of a round, so only the first
   * message of a round prolongs loyalty. Null prolongs it in any case
   */
  onLeaderMessage(now: Instant, round: number | null): void {
    if (round === null || round > this.round) this.leaseUntil = after(now, this.loyalty)
    this.round = Math.max(this.round, round ?? 0)
    this.leaderContactAt = now
    this.hasWaited = this.isLeaderDown = false
    this.reset(now)
    this.probes = 0
    this.probeIn(PROBE_WAIT, now)
  }

  /** Forgets the failed elections, and the rounds of the former leader, which have the times of another clock. */
  newLeader(): void {
    this.round = NO_ROUND
    this.elections = 0
  }

  /**
   * Counts an election. It takes two writes, the candidate's and then the voter's. With fixed timeouts, members with
   * slow disks would begin the next election before each one has ended.
   */
  newElection(): void {
    this.elections++
  }

  private get timeout(): Duration {
    const factor = Math.min(ELECTION_FACTOR_MAX, 2 ** Math.max(0, this.elections - STEADY_ELECTIONS))
    return (factor * this.settings.electionTimeout) as Duration
  }

  /** True from the first probe until the next message of a leader. */
  get isProbing(): boolean {
    return this.probes > 0
  }

  /** Schedules the next probe. The intervals grow, so that probes do not pile up at a leader that is only stalled. */
  probed(now: Instant): void {
    this.probeIn(PROBE_PAUSE * 2 ** Math.max(0, ++this.probes - STEADY_PROBES), now)
  }

  private probeIn(heartbeats: number, now: Instant): void {
    const { heartbeat, loyalty } = this.settings
    if (loyalty !== undefined) this.probeAt = after(now, Math.ceil(heartbeats * heartbeat) as Duration)
  }

  /**
   * The leader is gone, so bring the election forward, but not before `leaseUntil`, on which the leader's reads rely.
   */
  onLeaderDown(now: Instant): void {
    const jitter = Math.ceil(this.random.unit() * this.settings.heartbeat * LEADER_DOWN_JITTER)
    this.hasWaited = this.isLeaderDown = true
    this.electionAt = Math.min(this.electionAt, Math.max(now, this.leaseUntil) + jitter) as Instant
  }

  isInLeaderLease(now: Instant): boolean {
    return now < this.leaseUntil
  }

  /** Gives a leader, old or new, time to make contact. */
  reset(now: Instant): void {
    this.schedule(now, 1, 2)
  }

  /** Schedules a retry after asking for votes, since the answers may be lost. */
  onVotesRequested(now: Instant): void {
    this.schedule(now, 0.5, 1)
  }

  /**
   * Schedules an early retry after a lost election: another member asked at the same time, or a voter still had a
   * leader.
   */
  lost(now: Instant): void {
    this.schedule(now, 0.1, 0.6, this.loyalty)
  }

  private schedule(now: Instant, min: number, max: number, of = this.timeout): void {
    const share = min + this.random.unit() * (max - min)
    this.electionAt = after(now, Math.ceil(share * of) as Duration)
  }

  isDue(now: Instant): boolean {
    if (now < this.electionAt) return false
    const { heartbeat } = this.settings
    if (this.hasWaited || now <= this.electionAt + heartbeat) return true
    // This member was stalled, so the leader's messages may be waiting unread.
    this.hasWaited = true
    this.electionAt = after(now, heartbeat)
    return false
  }
}
