/**
 * How a leader continues when only half of the voters are reachable: that half plus a quorum device (src/distributed/store/device)
 * is a majority.
 * A membership entry lists the reachable members, called *holders*. Half of the voters may commit if all of them are
 * holders, as soon as the device knows the holders. Any two such halves have a member in common, so the device never
 * votes for a half that lacks a commit. The index of the membership entry is the subterm. The device must be notified
 * of each subterm only once, and not at all while a majority of the voters answers.
 */
import type { Instant } from '../../../stack/base/time.ts'
import { type Answer, type Holding, type Question, QuestionKind, Verdict } from '../device/witness-types.ts'
import { quorumValue } from './quorum.ts'
import type { RaftState } from './raft-state.ts'
import type { Members, Witness } from './raft-types.ts'
import type { Replication } from './replication.ts'

/**
 * Silence after which a voter counts as missing, in election timeouts. Short enough to act before the others start an
 * election.
 */
const MISSING_TIMEOUTS = 0.5
/** Round trip from which a voter that answers counts as missing. After two timeouts the leader would step down. */
const DISTANT_TIMEOUTS = 1.5
/** Interval between checks of the device, in election timeouts, so that its failure is known before it is needed. */
const PROBE_TIMEOUTS = 10

export class WitnessTracker {
  private readonly self: RaftState
  private readonly replication: Replication
  private readonly firstIndex: number
  private pendingRequest: Question | null = null
  /** The log's last index when the device was found empty; null if it is not known to be empty. */
  private emptyAt: number | null = null
  private probeAt = 0
  private backOffUntil = 0
  /** Number of the device that this state refers to. */
  private number: number | null = null
  /** The number of a device that did not answer. */
  private unresponsiveNumber: number | null = null
  /** The number of a device that has shown that it knows the members. */
  private readyNumber: number | null = null

  constructor(self: RaftState, replication: Replication, firstIndex: number) {
    this.self = self
    this.replication = replication
    this.firstIndex = firstIndex
  }

  get isSilent(): boolean {
    const { witness } = this.members
    return witness !== null && witness.number === this.unresponsiveNumber
  }

  /** False while a new device is empty, and so cannot vote. */
  get isReady(): boolean {
    return this.members.witness?.number === this.readyNumber
  }

  private get members(): Members {
    return this.self.membership.latest.members
  }

  /**
   * @param activeSince - the time from which silence counts
   * @returns the new holders, or an empty list to return to a plain majority; null if nothing changes
   */
  review(now: Instant, activeSince: Instant): readonly bigint[] | null {
    const { voters, leaving, witness } = this.members
    const since = now - MISSING_TIMEOUTS * this.self.settings.electionTimeout
    if (witness === null || activeSince > since) return null
    const round = now - DISTANT_TIMEOUTS * this.self.settings.electionTimeout
    const responsive = new Set(
      [...voters, ...leaving].filter(id => this.replication.isResponsive(id, since, round)),
    )
    const isEnough = (holders: readonly bigint[]): boolean =>
      quorumValue(
        voters,
        leaving,
        id => (responsive.has(id) ? 1 : 0),
        id => holders.includes(id),
      ) >= 1
    if (isEnough([])) return witness.holders.length > 0 || this.needsRenewal(witness) ? [] : null
    return isEnough(witness.holders) || !isEnough([...responsive]) ? null : [...responsive]
  }

  /**
   * Whether a new membership entry is needed. An empty device is initialized only with an entry written after it was
   * found empty: a member that has such an entry was not elected with the device's vote meanwhile.
   */
  private needsRenewal({ since }: Witness): boolean {
    return this.emptyAt !== null && since <= this.emptyAt
  }

  /**
   * Switches to a new device, and forgets the previous device's past and pending answers. A new device is empty, and
   * cannot vote until the leader has noticed that.
   */
  private begin(number: number): void {
    this.number = number
    this.pendingRequest = this.emptyAt = null
    this.probeAt = this.backOffUntil = 0
  }

  /** Sends the device any request that is due. */
  sendIfDue(now: Instant): void {
    const { witness } = this.members
    if (witness === null) return
    if (witness.number !== this.number) this.begin(witness.number)
    if (now < this.backOffUntil) return
    const hold = this.holding(witness)
    if (hold !== null) {
      if (
        this.pendingRequest?.kind === QuestionKind.HOLD &&
        this.pendingRequest.hold.last.subterm === witness.since
      )
        return
      this.pendingRequest = { kind: QuestionKind.HOLD, hold }
    } else if (this.pendingRequest === null && now >= this.probeAt)
      this.pendingRequest = { kind: QuestionKind.LOOK }
    else return
    this.probeAt = now + PROBE_TIMEOUTS * this.self.settings.electionTimeout
    this.self.outbox.queryDevice(this.pendingRequest)
  }

  /** @returns the update to send to the device; null until the holders have the membership entry */
  private holding({ holders, since }: Witness): Holding | null {
    const { replication, self } = this
    const { voters, leaving } = this.members
    const reported = { leader: self.id, last: { term: self.term, subterm: since } }
    if (holders.length > 0) {
      const isHeld = replication.quorumIndexWith(holders) >= Math.max(since, this.firstIndex)
      return isHeld && replication.holders !== holders ? { ...reported, holders, isWhole: false } : null
    }
    const isComplete = this.emptyAt !== null && since > this.emptyAt && leaving.length === 0
    return isComplete && replication.isOnAllMembers(since)
      ? { ...reported, holders: voters, isWhole: isComplete }
      : null
  }

  /** @param reply - null if the device did not answer */
  receiveReply(request: Question, reply: Answer | null, now: Instant): void {
    if (request !== this.pendingRequest) return
    this.pendingRequest = null
    this.unresponsiveNumber = reply === null ? (this.members.witness?.number ?? null) : null
    if (reply?.verdict === Verdict.EMPTY) this.emptyAt ??= this.self.log.lastIndex
    if (reply?.verdict === Verdict.YES) this.readyNumber = this.number
    if (request.kind !== QuestionKind.HOLD) return
    const { isWhole: isComplete, last, holders } = request.hold
    if (reply?.verdict !== Verdict.YES) this.backOffUntil = now + this.self.settings.heartbeat
    else if (isComplete) this.emptyAt = null
    else if (last.subterm === this.members.witness?.since) this.replication.holders = holders
  }
}
